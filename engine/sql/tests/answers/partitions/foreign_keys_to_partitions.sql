create table pk (a int, b int, c text, primary key (a, b)) partition by list (a);
--> CREATE TABLE

create table pk1 partition of pk for values in (1);
--> CREATE TABLE

create table pk2 (c text, b int not null, a int not null);
--> CREATE TABLE

alter table pk attach partition pk2 for values in (2, 3);
--> ALTER TABLE

insert into pk values (1, 1, 'x'), (1, 2, 'y'), (2, 1, 'z'), (3, 1, 'w');
--> INSERT 0 4

-- Also run with partitions.
create table fk (x int, y int, foreign key (x, y) references pk on update cascade on delete restrict);
--> CREATE TABLE

insert into fk values (1, 1), (2, 1), (null, 5);
--> INSERT 0 3

insert into fk values (4, 1);
--! 23503 insert or update on table "fk" violates foreign key constraint "fk_x_y_fkey"
--. DETAIL: Key (x, y)=(4, 1) is not present in table "pk".

insert into fk values (2, 9);
--! 23503 insert or update on table "fk" violates foreign key constraint "fk_x_y_fkey"
--. DETAIL: Key (x, y)=(2, 9) is not present in table "pk".

delete from pk where a = 1 and b = 2;
--> DELETE 1

update pk set b = 7 where a = 2;
--> UPDATE 1

select * from fk order by 1, 2;
--> 1|1
--> 2|7
--> -|5

truncate pk1;
--! 0A000 cannot truncate a table referenced in a foreign key constraint
--. DETAIL: Table "fk" references "pk1".
--. HINT: Truncate table "fk" at the same time, or use TRUNCATE ... CASCADE.

drop table pk1;
--! 2BP01 cannot drop table pk1 because other objects depend on it
--. DETAIL: constraint fk_x_y_fkey on table fk depends on table pk1
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

delete from fk where x = 2;
--> DELETE 1

alter table pk detach partition pk2;
--> ALTER TABLE

insert into fk values (2, 7);
--! 23503 insert or update on table "fk" violates foreign key constraint "fk_x_y_fkey"
--. DETAIL: Key (x, y)=(2, 7) is not present in table "pk".

select conname, confrelid::regclass from pg_constraint where conrelid = 'fk'::regclass and conparentid = 0;
--> fk_x_y_fkey|pk

-- Also run with partitions.
create table fk2 (a int, b int);
--> CREATE TABLE

insert into fk2 values (1, 1), (8, 8);
--> INSERT 0 2

alter table fk2 add foreign key (a, b) references pk;
--! 23503 insert or update on table "fk2" violates foreign key constraint "fk2_a_b_fkey"
--. DETAIL: Key (a, b)=(8, 8) is not present in table "pk".

drop table pk;
--! 2BP01 cannot drop table pk because other objects depend on it
--. DETAIL: constraint fk_x_y_fkey on table fk depends on table pk
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop table pk cascade;
--> DROP TABLE
--. NOTICE: drop cascades to constraint fk_x_y_fkey on table fk

insert into fk values (100, 100);
--> INSERT 0 1

-- Rows that follow a key move to the partition that they belong to then.
-- Also run with partitions.
create table lord (a int primary key, b text);
--> CREATE TABLE

create table vassal (b text default 'own', a int references lord on update cascade on delete set default)
    partition by list (a);
--> CREATE TABLE

create table vassal_1 partition of vassal for values in (1);
--> CREATE TABLE

create table vassal_2 (a int, b text);
--> CREATE TABLE

alter table vassal attach partition vassal_2 for values in (2, 3);
--> ALTER TABLE

create table vassal_rest partition of vassal default;
--> CREATE TABLE

insert into lord values (1, 'one'), (2, 'two'), (4, 'four');
--> INSERT 0 3

insert into vassal values ('x', 1), ('y', 2), ('z', 4);
--> INSERT 0 3

create function tell_vassal() returns trigger language plpgsql as $$
begin
    insert into told (what) values (concat_ws(' ', tg_table_name, tg_when, tg_op, old, new));
    return coalesce(new, old);
end $$;
--> CREATE FUNCTION

-- Also run with partitions.
create table told (n serial, what text);
--> CREATE TABLE

create trigger first before insert or update or delete on vassal for each row execute function tell_vassal();
--> CREATE TRIGGER

create trigger last after insert or update or delete on vassal for each row execute function tell_vassal();
--> CREATE TRIGGER

update lord set a = 3 where a = 1;
--> UPDATE 1

select tableoid::regclass, a, b from vassal order by b;
--> vassal_2|3|x
--> vassal_2|2|y
--> vassal_rest|4|z

select what from told order by n;
--> vassal_1 BEFORE UPDATE (x,1) (x,3)
--> vassal_1 BEFORE DELETE (x,1)
--> vassal_2 BEFORE INSERT (3,x)
--> vassal_1 AFTER DELETE (x,1)
--> vassal_2 AFTER INSERT (3,x)

delete from lord where a = 3;
--> DELETE 1

select tableoid::regclass, a, b from vassal order by b;
--> vassal_rest|-|x
--> vassal_2|2|y
--> vassal_rest|4|z

update vassal set a = null where a = 2;
--> UPDATE 1

select tableoid::regclass, a, b from vassal order by b;
--> vassal_rest|-|x
--> vassal_rest|-|y
--> vassal_rest|4|z

select what from told where n > 5 order by n;
--> vassal_2 BEFORE UPDATE (3,x) (,x)
--> vassal_2 BEFORE DELETE (3,x)
--> vassal_rest BEFORE INSERT (x,)
--> vassal_2 AFTER DELETE (3,x)
--> vassal_rest AFTER INSERT (x,)
--> vassal_2 BEFORE UPDATE (2,y) (,y)
--> vassal_2 BEFORE DELETE (2,y)
--> vassal_rest BEFORE INSERT (y,)
--> vassal_2 AFTER DELETE (2,y)
--> vassal_rest AFTER INSERT (y,)

drop table lord, vassal;
--> DROP TABLE

-- SET DEFAULT means the defaults of the table that the key was made for, wherever the row lies.
create table referred (a int, b int, primary key (a, b));
--> CREATE TABLE

create table refers (a int default 3, b int default 9) partition by list (a);
--> CREATE TABLE

create table refers_1 partition of refers for values in (1, 2);
--> CREATE TABLE

create table refers_3 (a int, b int);
--> CREATE TABLE

alter table refers attach partition refers_3 for values in (3);
--> ALTER TABLE

alter table refers add foreign key (a, b) references referred on delete set default on update set default;
--> ALTER TABLE

insert into referred values (1, 1), (3, 9), (3, 8);
--> INSERT 0 3

insert into refers values (1, 1), (3, 8);
--> INSERT 0 2

delete from referred where a = 1;
--> DELETE 1

update referred set b = 7 where b = 8;
--> UPDATE 1

select tableoid::regclass, * from refers;
--> refers_3|3|9
--> refers_3|3|9

select conrelid::regclass, conname from pg_constraint where contype = 'f' and conname like 'refers%' order by 1;
--> refers|refers_a_b_fkey
--> refers_1|refers_a_b_fkey
--> refers_3|refers_a_b_fkey

-- A key of a partitioned table goes with all that its partitions have of it.
alter table refers_1 drop constraint refers_a_b_fkey;
--! 42P16 cannot drop inherited constraint "refers_a_b_fkey" of relation "refers_1"

alter table refers drop constraint refers_a_b_fkey;
--> ALTER TABLE

select count(*) from pg_constraint where contype = 'f' and conname like 'refers%';
--> 0
