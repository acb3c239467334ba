-- Also run with partitions.
create table parent (id int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table child (parent int references parent);
--> CREATE TABLE

insert into parent values (1), (2);
--> INSERT 0 2

insert into child values (1), (2);
--> INSERT 0 2

with gone as (delete from parent where id = 1 returning id) delete from child using gone where parent = id returning parent;
--> 1

with made as (insert into child values (5) returning parent) insert into parent select parent from made returning id;
--> 5

with one as (insert into child values (6)), other as (insert into parent values (6)) select 1;
--> 1

with one as (insert into child values (7)) select 1;
--! 23503 insert or update on table "child" violates foreign key constraint "child_parent_fkey"
--. DETAIL: Key (parent)=(7) is not present in table "parent".

with one as (insert into child values (7)) insert into parent values (8) returning id;
--! 23503 insert or update on table "child" violates foreign key constraint "child_parent_fkey"
--. DETAIL: Key (parent)=(7) is not present in table "parent".

with one as (delete from parent where id = 2) delete from child where parent = 5 returning parent;
--! 23503 update or delete on table "parent" violates foreign key constraint "child_parent_fkey" on table "child"
--. DETAIL: Key (id)=(2) is still referenced from table "child".

-- Also run with partitions.
create table places (a int unique deferrable, b text);
--> CREATE TABLE

insert into places values (1, 'one'), (2, 'two');
--> INSERT 0 2

with one as (update places set a = 2 where a = 1) update places set a = 1 where a = 2 returning b;
--> two

-- Also run with partitions.
create table total (n int);
--> CREATE TABLE

insert into total values (0);
--> INSERT 0 1

create function adding() returns trigger language plpgsql as $$ begin update total set n = n + (select count(*) from child); return null; end $$;
--> CREATE FUNCTION

create trigger adding after insert on parent for each row execute function adding();
--> CREATE TRIGGER

with made as (insert into parent values (9) returning id), more as (insert into child select id from made) update total set n = n + 100 returning n;
--> 100

select * from total;
--> 104

-- Also run with partitions.
create table log (n serial, said text);
--> CREATE TABLE

create function said() returns text language sql as 'with gone as (delete from log returning *) select string_agg(said, ''; '' order by said) from gone';
--> CREATE FUNCTION

create function begun() returns trigger language plpgsql as $$ begin insert into log (said) values (concat_ws(' ', tg_table_name, tg_when, tg_op)); return null; end $$;
--> CREATE FUNCTION

create function ended() returns trigger language plpgsql as $$ begin insert into log (said) select concat_ws(' ', tg_table_name, tg_level, tg_op, string_agg(o::text, '' order by o::text)) from olds o; return null; end $$;
--> CREATE FUNCTION

-- Also run with partitions.
create table a (id int primary key, above int references a on delete cascade);
--> CREATE TABLE

-- Also run with partitions.
create table b (name text primary key, a int references a on delete cascade on update cascade);
--> CREATE TABLE

create table c (b text references b on delete set null);
--> CREATE TABLE

create trigger begun before update or delete on b execute function begun();
--> CREATE TRIGGER

create trigger deleted after delete on a referencing old table as olds execute function ended();
--> CREATE TRIGGER

create trigger deleted after delete on b referencing old table as olds execute function ended();
--> CREATE TRIGGER

create trigger updated after update on b referencing old table as olds execute function ended();
--> CREATE TRIGGER

create trigger updated after update on c referencing old table as olds for each row execute function ended();
--> CREATE TRIGGER

insert into a values (1, null), (2, null), (3, null), (4, 3), (5, null);
--> INSERT 0 5

insert into b values ('x', 1), ('y', 1), ('z', 2), ('w', 5);
--> INSERT 0 4

insert into c values ('x');
--> INSERT 0 1

update a set id = 6 where id = 5;
--> UPDATE 1

select said();
--> b BEFORE UPDATE; b STATEMENT UPDATE (w,5)

delete from a where id < 3;
--> DELETE 2

select said();
--> a STATEMENT DELETE (1,)(2,); b BEFORE DELETE; b STATEMENT DELETE (x,1)(y,1)(z,2); c ROW UPDATE (x)

create trigger upserted after insert or update on a execute function begun();
--> CREATE TRIGGER

insert into a values (3) on conflict (id) do update set above = null;
--> INSERT 0 1

select said from log order by n;
--> a AFTER UPDATE
--> a AFTER INSERT
