-- DISABLE TRIGGER ALL turns off the end of a foreign key that is at the table.
-- Not run in mode dumped: rows violate a foreign key that was disabled, so PostgreSQL cannot restore its own dump either.
-- Also run with partitions.
create table p (id int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c (id int, p int references p on delete cascade on update cascade);
--> CREATE TABLE

insert into p values (1), (2), (3);
--> INSERT 0 3

insert into c values (1, 1), (2, 2), (3, 3);
--> INSERT 0 3

alter table c disable trigger user;
--> ALTER TABLE

insert into c values (9, 9);
--! 23503 insert or update on table "c" violates foreign key constraint "c_p_fkey"
--. DETAIL: Key (p)=(9) is not present in table "p".

alter table c disable trigger all;
--> ALTER TABLE

insert into c values (9, 9);
--> INSERT 0 1

update c set p = 8 where id = 9;
--> UPDATE 1

delete from p where id = 1;
--> DELETE 1

select * from c order by 1;
--> 2|2
--> 3|3
--> 9|8

alter table c enable trigger all;
--> ALTER TABLE

insert into c values (7, 7);
--! 23503 insert or update on table "c" violates foreign key constraint "c_p_fkey"
--. DETAIL: Key (p)=(7) is not present in table "p".

alter table p disable trigger all;
--> ALTER TABLE

delete from p where id = 2;
--> DELETE 1

update p set id = 4 where id = 3;
--> UPDATE 1

select * from c order by 1;
--> 2|2
--> 3|3
--> 9|8

insert into c values (7, 7);
--! 23503 insert or update on table "c" violates foreign key constraint "c_p_fkey"
--. DETAIL: Key (p)=(7) is not present in table "p".

truncate p;
--! 0A000 cannot truncate a table referenced in a foreign key constraint
--. DETAIL: Table "c" references "p".
--. HINT: Truncate table "c" at the same time, or use TRUNCATE ... CASCADE.

select count(*) from pg_description where objoid in (select oid from pg_constraint where conrelid = 'c'::regclass);
--> 0

-- A key that comes later is enabled.
-- Also run with partitions.
create table later (p int references p);
--> CREATE TABLE

insert into later values (4);
--> INSERT 0 1

delete from p;
--! 23503 update or delete on table "p" violates foreign key constraint "later_p_fkey" on table "later"
--. DETAIL: Key (id)=(4) is still referenced from table "later".

alter table p enable trigger all;
--> ALTER TABLE

begin;
--> BEGIN

alter table later disable trigger all;
--> ALTER TABLE

insert into later values (5);
--> INSERT 0 1

rollback;
--> ROLLBACK

insert into later values (5);
--! 23503 insert or update on table "later" violates foreign key constraint "later_p_fkey"
--. DETAIL: Key (p)=(5) is not present in table "p".

-- Also run with partitions.
create table tree (id int primary key, up int references tree deferrable initially deferred);
--> CREATE TABLE

alter table tree disable trigger all;
--> ALTER TABLE

insert into tree values (1, 2);
--> INSERT 0 1

alter table tree enable trigger all;
--> ALTER TABLE

insert into tree values (2, 3);
--! 23503 insert or update on table "tree" violates foreign key constraint "tree_up_fkey"
--. DETAIL: Key (up)=(3) is not present in table "tree".

-- Partitions have states of their own, for keys and for their table's triggers.
create table parts (id int primary key, p int references p) partition by list (id);
--> CREATE TABLE

create table part1 partition of parts for values in (1, 11, 21);
--> CREATE TABLE

create table part2 partition of parts for values in (2, 12, 22);
--> CREATE TABLE

-- Also run with partitions.
create table log (what text);
--> CREATE TABLE

create function note() returns trigger language plpgsql as $$ begin insert into log values (tg_name || ' ' || new.id); return new; end $$;
--> CREATE FUNCTION

create trigger noted after insert on parts for each row execute function note();
--> CREATE TRIGGER

alter table part1 disable trigger all;
--> ALTER TABLE

insert into parts values (1, 99);
--> INSERT 0 1

insert into parts values (2, 99);
--! 23503 insert or update on table "part2" violates foreign key constraint "parts_p_fkey"
--. DETAIL: Key (p)=(99) is not present in table "p".

insert into parts values (2, 4);
--> INSERT 0 1

alter table parts disable trigger all;
--> ALTER TABLE

insert into parts values (12, 99);
--> INSERT 0 1

alter table parts enable trigger all;
--> ALTER TABLE

insert into parts values (11, 99);
--! 23503 insert or update on table "part1" violates foreign key constraint "parts_p_fkey"
--. DETAIL: Key (p)=(99) is not present in table "p".

insert into parts values (11, 4);
--> INSERT 0 1

alter table only parts disable trigger noted;
--> ALTER TABLE

alter table part2 disable trigger noted;
--> ALTER TABLE

insert into parts values (21, 4), (22, 4);
--> INSERT 0 2

select * from log order by 1;
--> noted 11
--> noted 2
--> noted 21

-- Also run with partitions.
create table to_parts (id int references parts);
--> CREATE TABLE

insert into to_parts values (1), (2);
--> INSERT 0 2

alter table part1 disable trigger all;
--> ALTER TABLE

delete from parts where id = 1;
--> DELETE 1

delete from parts where id = 2 and false;
--> DELETE 0

-- session_replication_role.
truncate log;
--> TRUNCATE TABLE

-- Also run with partitions.
create table t (id int, p int references p on delete cascade);
--> CREATE TABLE

create trigger usual after insert on t for each row execute function note();
--> CREATE TRIGGER

create trigger always after insert on t for each row execute function note();
--> CREATE TRIGGER

create trigger copies after insert on t for each row execute function note();
--> CREATE TRIGGER

alter table t enable always trigger always, enable replica trigger copies;
--> ALTER TABLE

create rule ruled as on insert to t do also insert into log values ('rule ' || new.id);
--> CREATE RULE

create function put(id int, p int) returns int language plpgsql as $$ begin insert into t values (id, p); return id; end $$;
--> CREATE FUNCTION

select put(1, 4);
--> 1

set session_replication_role = replica;
--> SET

select put(2, 99);
--> 2

delete from p;
--> DELETE 1

select * from t order by 1;
--> 1|4
--> 2|99

set session_replication_role = local;
--> SET

select put(3, 99);
--! 23503 insert or update on table "t" violates foreign key constraint "t_p_fkey"
--. DETAIL: Key (p)=(99) is not present in table "p".

select put(4, null);
--> 4

select * from log order by 1;
--> always 1
--> always 2
--> always 4
--> copies 2
--> rule 1
--> rule 4
--> usual 1
--> usual 4

set session_replication_role = origin;
--> SET

-- Both are for superusers.
create role disabling_owner;
--> CREATE ROLE

grant all on schema answers to disabling_owner;
--> GRANT

set role disabling_owner;
--> SET

set session_replication_role = replica;
--! 42501 permission denied to set parameter "session_replication_role"

alter role disabling_owner set session_replication_role = replica;
--! 42501 permission denied to set parameter "session_replication_role"

create table own (id int primary key);
--> CREATE TABLE

alter table own disable trigger all;
--> ALTER TABLE

create table own_child (id int references own);
--> CREATE TABLE

alter table own_child disable trigger user;
--> ALTER TABLE

do $$ begin alter table own_child disable trigger all; exception when insufficient_privilege then raise 'refused'; end $$;
--! P0001 refused

do $$ begin alter table own disable trigger all; exception when insufficient_privilege then raise 'refused'; end $$;
--! P0001 refused

reset role;
--> RESET

drop owned by disabling_owner;
--> DROP OWNED

drop role disabling_owner;
--> DROP ROLE
