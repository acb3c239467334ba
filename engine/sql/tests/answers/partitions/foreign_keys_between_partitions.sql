-- Errors name the declaring table, and the constraint that PostgreSQL derives for a referenced partition.
create table pk (a int, b int, primary key (a, b)) partition by list (a);
--> CREATE TABLE

create table pk2 partition of pk for values in (2) partition by hash (a);
--> CREATE TABLE

create table pk21 partition of pk2 for values with (modulus 1, remainder 0);
--> CREATE TABLE

create table pk1 (b int not null, a int not null);
--> CREATE TABLE

alter table pk attach partition pk1 for values in (1);
--> ALTER TABLE

create table fk (x bigint, y int, z int, constraint named foreign key (x, y) references pk deferrable) partition by range (x, z);
--> CREATE TABLE

create table fk1 partition of fk for values from (0, 0) to (1, 5);
--> CREATE TABLE

create table fk2 partition of fk for values from (1, 5) to (2, 5);
--> CREATE TABLE

create table fk3 partition of fk default;
--> CREATE TABLE

create table pk0 partition of pk for values in (0);
--> CREATE TABLE

insert into pk values (0, 1), (1, 1), (1, 2), (1, 3), (1, 4), (2, 1);
--> INSERT 0 6

insert into fk values (0, 1, 1), (1, 1, 1), (1, 2, 9), (1, 3, null), (2, 1, 9);
--> INSERT 0 5

insert into fk values (5000000000, 1, 1);
--! 23503 insert or update on table "fk3" violates foreign key constraint "named"
--. DETAIL: Key (x, y)=(5000000000, 1) is not present in table "pk".

delete from pk where a = 0;
--! 23503 update or delete on table "pk0" violates foreign key constraint "fk_x_y_fkey3" on table "fk"
--. DETAIL: Key (a, b)=(0, 1) is still referenced from table "fk".

delete from pk where (a, b) = (1, 1);
--! 23503 update or delete on table "pk1" violates foreign key constraint "fk_x_y_fkey" on table "fk"
--. DETAIL: Key (a, b)=(1, 1) is still referenced from table "fk".

delete from pk where (a, b) = (1, 2);
--! 23503 update or delete on table "pk1" violates foreign key constraint "fk_x_y_fkey" on table "fk"
--. DETAIL: Key (a, b)=(1, 2) is still referenced from table "fk".

delete from pk where (a, b) = (1, 3);
--! 23503 update or delete on table "pk1" violates foreign key constraint "fk_x_y_fkey" on table "fk"
--. DETAIL: Key (a, b)=(1, 3) is still referenced from table "fk".

delete from pk where (a, b) = (1, 4);
--> DELETE 1

delete from pk21;
--! 23503 update or delete on table "pk21" violates foreign key constraint "fk_x_y_fkey2" on table "fk"
--. DETAIL: Key (a, b)=(2, 1) is still referenced from table "fk".

update pk set a = 0, b = 7 where a = 2;
--! 23503 update or delete on table "pk" violates foreign key constraint "named" on table "fk"
--. DETAIL: Key (a, b)=(2, 1) is still referenced from table "fk".

alter table pk detach partition pk2;
--! 23503 removing partition "pk2" violates foreign key constraint "fk_x_y_fkey1"
--. DETAIL: Key (x, y)=(2, 1) is still referenced from table "fk".

alter table pk2 detach partition pk21;
--! 23503 removing partition "pk21" violates foreign key constraint "fk_x_y_fkey2"
--. DETAIL: Key (x, y)=(2, 1) is still referenced from table "fk".

-- A detached partition keeps the key as its own.
alter table fk detach partition fk3;
--> ALTER TABLE

do $$ begin delete from pk21; exception when foreign_key_violation then raise notice 'still referenced'; end $$;
--> DO
--. NOTICE: still referenced

-- Validation names the partition with the violating row.
create table many (x int, y int) partition by list (y);
--> CREATE TABLE

create table many1 partition of many for values in (1);
--> CREATE TABLE

create table many2 (y int, x int);
--> CREATE TABLE

alter table many attach partition many2 default;
--> ALTER TABLE

insert into many values (1, 1), (null, 1), (null, null), (2, 8);
--> INSERT 0 4

alter table many add foreign key (x, y) references pk;
--! 23503 insert or update on table "many2" violates foreign key constraint "many_x_y_fkey"
--. DETAIL: Key (x, y)=(2, 8) is not present in table "pk".

delete from many where y = 8;
--> DELETE 1

alter table many add foreign key (x, y) references pk match full;
--! 23503 insert or update on table "many1" violates foreign key constraint "many_x_y_fkey"
--. DETAIL: MATCH FULL does not allow mixing of null and nonnull key values.

alter table many add foreign key (x, y) references pk on update cascade;
--> ALTER TABLE

alter table many add w int, add foreign key (x, w) references pk match full;
--! 23503 insert or update on table "many1" violates foreign key constraint "many_x_w_fkey"
--. DETAIL: MATCH FULL does not allow mixing of null and nonnull key values.

alter table many add w int default 9, add foreign key (x, w) references pk;
--! 23503 insert or update on table "many1" violates foreign key constraint "many_x_w_fkey"
--. DETAIL: Key (x, w)=(1, 9) is not present in table "pk".

alter table many add w int, add foreign key (x, w) references pk;
--> ALTER TABLE

alter table pk alter b type numeric;
--> ALTER TABLE

truncate fk, fk3;
--> TRUNCATE TABLE

update pk set b = 6 where (a, b) = (1, 1);
--> UPDATE 1

select tableoid::regclass, * from many where x = 1;
--> many2|1|6|-

truncate pk cascade;
--> TRUNCATE TABLE
--. NOTICE: truncate cascades to table "fk"
--. NOTICE: truncate cascades to table "fk1"
--. NOTICE: truncate cascades to table "fk2"
--. NOTICE: truncate cascades to table "fk3"
--. NOTICE: truncate cascades to table "many"
--. NOTICE: truncate cascades to table "many1"
--. NOTICE: truncate cascades to table "many2"
