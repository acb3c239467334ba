create schema other;
--> CREATE SCHEMA

create table t (id serial primary key, a int, b text default 'x', unique (a));
--> CREATE TABLE

insert into t (a) values (1), (2);
--> INSERT 0 2

create view v as select a, b from t;
--> CREATE VIEW

alter table t set schema other;
--> ALTER TABLE

select * from t;
--! 42P01 relation "t" does not exist

select * from other.t order by id;
--> 1|1|x
--> 2|2|x

insert into other.t (a) values (3) returning id;
--> 3

select * from v order by a;
--> 1|x
--> 2|x
--> 3|x

alter table other.t set schema nowhere;
--! 3F000 schema "nowhere" does not exist

create table t (id int);
--> CREATE TABLE

alter table other.t set schema answers2;
--! 3F000 schema "answers2" does not exist

create schema answers2;
--> CREATE SCHEMA

alter table other.t set schema answers2;
--> ALTER TABLE

alter schema answers2 rename to answers3;
--> ALTER SCHEMA

insert into answers3.t (a) values (4) returning id;
--> 4

select a from v order by a;
--> 1
--> 2
--> 3
--> 4

alter schema nothing rename to x;
--! 3F000 schema "nothing" does not exist

alter schema other rename to answers3;
--! 42P06 schema "answers3" already exists

alter schema other rename to pg_other;
--! 42939 unacceptable schema name "pg_other"
--. DETAIL: The prefix "pg_" is reserved for system schemas.

alter view v set schema other;
--> ALTER VIEW

select count(*) from other.v;
--> 4

alter index answers3.t_a_key rename to t_a_unique;
--> ALTER INDEX

insert into answers3.t (a) values (4);
--! 23505 duplicate key value violates unique constraint "t_a_unique"
--. DETAIL: Key (a)=(4) already exists.

alter table answers3.t drop constraint t_a_unique;
--> ALTER TABLE

alter sequence answers3.t_id_seq set schema other;
--! 0A000 cannot move an owned sequence into another schema
--- DETAIL: Sequence "t_id_seq" is linked to table "t".

alter table t set (fillfactor = 50);
--> ALTER TABLE

alter table t reset (fillfactor);
--> ALTER TABLE

alter table t set (nothing = 50);
--! 22023 unrecognized parameter "nothing"

alter table t alter id set statistics 100;
--> ALTER TABLE

alter table t alter id set storage plain;
--> ALTER TABLE

alter table t set logged;
--> ALTER TABLE

alter table t add column made int generated always as (id + 1) stored;
--> ALTER TABLE

insert into t values (1) returning *;
--> 1|2

alter table t alter made drop expression;
--> ALTER TABLE

insert into t values (1, 5) returning *;
--> 1|5

alter table t alter made drop expression;
--! 55000 column "made" of relation "t" is not a stored generated column

alter table t alter made drop expression if exists;
--> ALTER TABLE
--. NOTICE: column "made" of relation "t" is not a stored generated column, skipping

drop schema other;
--! 2BP01 cannot drop schema other because other objects depend on it
--. DETAIL: view other.v depends on schema other
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop schema answers3 cascade;
--> DROP SCHEMA
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to table answers3.t
--. DETAIL: drop cascades to view other.v

select count(*) from other.v;
--! 42P01 relation "other.v" does not exist

drop schema other;
--> DROP SCHEMA

-- A key's index has the name of its constraint, which no other constraint of the table has.
-- Also run with partitions.
create table named (a int constraint named_a_key check (a > 0));
--> CREATE TABLE

alter table named add unique (a);
--> ALTER TABLE

alter table named add unique (a);
--> ALTER TABLE

select conname from pg_constraint where conrelid = 'named'::regclass order by 1;
--> named_a_key
--> named_a_key1
--> named_a_key2

-- Also run with partitions.
create table keyed (a int constraint keyed_pkey check (a > 0));
--> CREATE TABLE

alter table keyed add primary key (a);
--> ALTER TABLE

select conname from pg_constraint where conrelid = 'keyed'::regclass order by 1;
--> keyed_pkey
--> keyed_pkey1
