-- A serial column that becomes an identity column owns two sequences.
-- Also run with partitions.
create table s (id serial);
--> CREATE TABLE

alter table s alter id drop default;
--> ALTER TABLE

alter table s alter id add generated always as identity;
--> ALTER TABLE

alter table s alter id restart 50;
--> ALTER TABLE

insert into s default values returning id;
--> 50

create schema moved;
--> CREATE SCHEMA

alter table s set schema moved;
--> ALTER TABLE

select sequencename from pg_sequences where schemaname = 'moved' order by 1;
--> s_id_seq
--> s_id_seq1

drop sequence moved.s_id_seq;
--> DROP SEQUENCE

-- Also run with partitions.
create table shares (n int default nextval('moved.s_id_seq1'));
--> CREATE TABLE

alter table moved.s alter id drop identity;
--! 2BP01 cannot drop sequence moved.s_id_seq1 because other objects depend on it
--. DETAIL: default value for column n of table shares depends on sequence moved.s_id_seq1
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop table shares;
--> DROP TABLE

alter table moved.s alter id drop identity;
--> ALTER TABLE

-- ON CONFLICT ON CONSTRAINT follows a rename.
create table u (id int constraint k unique, n int);
--> CREATE TABLE

insert into u values (1, 1);
--> INSERT 0 1

-- Also run with partitions.
create table feed (id int);
--> CREATE TABLE

create function bump() returns int begin atomic with i as (insert into u values (1, 0) on conflict on constraint k do update set n = u.n + 1 returning n) select n from i; end;
--> CREATE FUNCTION

create rule r as on insert to feed do also insert into u values (new.id, 9) on conflict on constraint k do nothing;
--> CREATE RULE

alter table u rename constraint k to k2;
--> ALTER TABLE

alter table u add constraint k unique (n);
--> ALTER TABLE

alter index k2 rename to k3;
--> ALTER INDEX

select bump();
--> 2

insert into feed values (1);
--> INSERT 0 1

drop function bump;
--> DROP FUNCTION

alter table u drop constraint k3;
--! 2BP01 cannot drop constraint k3 on table u because other objects depend on it
--. DETAIL: rule r on table feed depends on constraint k3 on table u
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- A new column type must keep index expressions immutable, and resolves their calls again.
create function w(int) returns int immutable return $1;
--> CREATE FUNCTION

create table r (at timestamp, i int, a text default null, b text default 5, c text default '5');
--> CREATE TABLE

create index on r (date(at));
--> CREATE INDEX

create unique index on r (w(i));
--> CREATE INDEX

alter table r alter at type timestamptz;
--! 42P17 functions in index expression must be marked IMMUTABLE

alter table r alter i type bigint;
--! 42883 function w(bigint) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

create function w(bigint) returns int immutable return 0;
--> CREATE FUNCTION

alter table r alter i type bigint;
--> ALTER TABLE

insert into r (i) values (1), (2);
--! 23505 duplicate key value violates unique constraint "r_w_idx"
--- DETAIL: Key (w(i))=(0) already exists.
--+ DETAIL: Key (answers.w(i))=(0) already exists.

alter table r alter a type int using a::int, alter b type int using b::int;
--> ALTER TABLE

alter table r alter c type int using c::int;
--! 42804 default for column "c" cannot be cast automatically to type integer

insert into r default values returning a, b;
--> -|5

-- An SQL function checks its result again.
create function first_b() returns int language sql as 'select b from r';
--> CREATE FUNCTION

alter table r alter b type text;
--> ALTER TABLE

do $$ begin perform first_b(); exception when invalid_function_definition then raise notice '%', sqlerrm; end $$;
--> DO
--. NOTICE: return type mismatch in function declared to return integer

-- An index follows a function that is dropped and created again.
create function h(int) returns int immutable language sql as 'select $1 % 10';
--> CREATE FUNCTION

create function f(int) returns int immutable language sql as 'select answers.h($1)';
--> CREATE FUNCTION

create table x (i int);
--> CREATE TABLE

create unique index on x (f(i));
--> CREATE INDEX

do $$ begin drop function h; create function h(int) returns int immutable language sql as 'select $1'; end $$;
--> DO

insert into x values (1), (11);
--> INSERT 0 2

-- Changes that would break something else.
create table p (a int);
--> CREATE TABLE

create table q (a int);
--> CREATE TABLE

create table child () inherits (p, q);
--> CREATE TABLE
--. NOTICE: merging multiple inherited definitions of column "a"

alter table p rename a to b;
--! 42P16 cannot rename inherited column "a"

alter table p alter a type bigint;
--! 42P16 cannot alter inherited column "a" of relation "child"

alter table x rename i to xmin;
--! 42701 column name "xmin" conflicts with a system column name

create type moved.x as enum ();
--> CREATE TYPE

alter table x set schema moved;
--! 42710 type "x" already exists in schema "moved"

alter table moved.s rename to x;
--! 42710 type "x" already exists

create view v as select c from r;
--> CREATE VIEW

create or replace view v as select c collate "POSIX" from r;
--! 42P16 cannot change collation of view column "c" from "default" to "POSIX"

create or replace view v as select 'a' c;
--> CREATE VIEW

create table booked (during int4range, active bool, exclude using gist (during with &&) where (active));
--> CREATE TABLE

alter table booked drop active;
--! 2BP01 cannot drop column active of table booked because other objects depend on it
--. DETAIL: constraint booked_during_excl on table booked depends on column active of table booked
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- A date in a composite literal keeps its meaning.
create type stay as (since date);
--> CREATE TYPE

set datestyle = 'iso, dmy';
--> SET

create view stays as select '(01/02/2020)'::stay a, '{(01/02/2020)}'::stay[] b;
--> CREATE VIEW

reset datestyle;
--> RESET

select * from stays;
--> (2020-02-01)|{(2020-02-01)}

-- Copies of a table.
create domain positive as int check (value > 0);
--> CREATE DOMAIN

create table o (a positive primary key, b int constraint small check (b < 9) no inherit);
--> CREATE TABLE

create statistics o_stat on a, b from o;
--> CREATE STATISTICS

comment on index o_pkey is 'key';
--> COMMENT

comment on constraint small on o is 'check';
--> COMMENT

create table l (first int, like o including all);
--> CREATE TABLE

select stxname, stxkeys from pg_statistic_ext where stxrelid = 'l'::regclass;
--> l_a_b_stat|2 3

select connoinherit, obj_description(oid, 'pg_constraint'), obj_description('l_pkey'::regclass, 'pg_class') from pg_constraint where conrelid = 'l'::regclass and contype = 'c';
--> t|check|key

create table c as select *, a::int c, b::positive d from o;
--> SELECT 0

select atttypid::regtype from pg_attribute where attrelid = 'c'::regclass and attnum > 0 order by attnum;
--> positive
--> integer
--> integer
--> positive

insert into c values (0);
--! 23514 value for domain positive violates check constraint "positive_check"

-- Temporary objects.
set search_path = pg_temp, answers;
--> SET

create table stay (n int);
--> CREATE TABLE

select row(1)::stay, relpersistence from pg_class where oid = 'stay'::regclass;
--> (1)|t

alter table c set schema pg_temp;
--! 0A000 cannot move objects into or out of temporary schemas

alter table stay set schema moved;
--! 0A000 cannot move objects into or out of temporary schemas

drop table stay;
--> DROP TABLE

set search_path = answers;
--> SET

-- Names that are taken.
create sequence stay;
--! 42P07 relation "stay" already exists

create table z as select 1 xmin;
--! 42701 column name "xmin" conflicts with a system column name

alter index o_pkey rename to small;
--! 42710 constraint "small" for relation "o" already exists

-- A dump has the triggers of only those relations that report some.
create function skip() returns trigger language plpgsql as 'begin return null; end';
--> CREATE FUNCTION

create trigger skip instead of insert on v for each row execute function skip();
--> CREATE TRIGGER

select relhastriggers from pg_class where oid = 'v'::regclass;
--> t
