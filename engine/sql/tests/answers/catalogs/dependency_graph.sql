-- A function that only a domain, a default, a policy or a partition key uses cannot be dropped.
create function positive(int) returns bool immutable language sql as 'select $1 > 0';
--> CREATE FUNCTION

create domain amount as int check (positive(value));
--> CREATE DOMAIN

create domain price as amount;
--> CREATE DOMAIN

-- Also run with partitions.
create table item (id int primary key, cost price, note text);
--> CREATE TABLE

drop function positive;
--! 2BP01 cannot drop function positive(integer) because other objects depend on it
--. DETAIL: constraint amount_check depends on function positive(integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop function positive cascade;
--> DROP FUNCTION
--. NOTICE: drop cascades to constraint amount_check

insert into item values (1, -1, 'a') returning cost;
--> -1

drop domain amount;
--! 2BP01 cannot drop type amount because other objects depend on it
--. DETAIL: type price depends on type amount
--. DETAIL: column cost of table item depends on type price
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop domain amount cascade;
--> DROP DOMAIN
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to type price
--. DETAIL: drop cascades to column cost of table item

select * from item;
--> 1|a

create function bucket(int) returns int immutable language sql as 'select $1 % 2';
--> CREATE FUNCTION

create table parted (a int) partition by list (bucket(a));
--> CREATE TABLE

create table parted_0 partition of parted for values in (0);
--> CREATE TABLE

drop function bucket;
--! 2BP01 cannot drop function bucket(integer) because other objects depend on it
--. DETAIL: table parted depends on function bucket(integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop function bucket cascade;
--> DROP FUNCTION
--. NOTICE: drop cascades to table parted

select to_regclass('parted'), to_regclass('parted_0');
--> -|-

-- One statement drops objects that depend on each other, in any order.
-- Also run with partitions.
create table a (id int primary key, b int);
--> CREATE TABLE

-- Also run with partitions.
create table b (id int primary key, a int references a);
--> CREATE TABLE

alter table a add foreign key (b) references b;
--> ALTER TABLE

create view ab as select a.id, b.a from a join b on b.id = a.b;
--> CREATE VIEW

create view ab2 as select id from ab;
--> CREATE VIEW

drop table a, b;
--! 2BP01 cannot drop desired object(s) because other objects depend on them
--. DETAIL: view ab depends on table a
--. DETAIL: view ab2 depends on view ab
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop view ab, ab2;
--> DROP VIEW

drop table a;
--! 2BP01 cannot drop table a because other objects depend on it
--. DETAIL: constraint b_a_fkey on table b depends on table a
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop table b, a;
--> DROP TABLE

-- Function bodies depend on the columns, types and sequences that they use.
create type mood as enum ('sad', 'ok');
--> CREATE TYPE

create sequence tickets;
--> CREATE SEQUENCE

create table log (id bigint, m mood, note text);
--> CREATE TABLE

create procedure write_log(n text) begin atomic insert into log (id, note) values (nextval('tickets'), n); end;
--> CREATE PROCEDURE

create function sad_count() returns bigint return (select count(*) from log where m = 'sad');
--> CREATE FUNCTION

drop sequence tickets;
--! 2BP01 cannot drop sequence tickets because other objects depend on it
--. DETAIL: function write_log(text) depends on sequence tickets
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table log drop column note;
--! 2BP01 cannot drop column note of table log because other objects depend on it
--. DETAIL: function write_log(text) depends on column note of table log
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table log alter column note type varchar;
--! 0A000 cannot alter type of a column used by a function or procedure
--. DETAIL: function write_log(text) depends on column "note"

drop type mood;
--! 2BP01 cannot drop type mood because other objects depend on it
--. DETAIL: column m of table log depends on type mood
--. DETAIL: function sad_count() depends on type mood
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop table log;
--! 2BP01 cannot drop table log because other objects depend on it
--. DETAIL: function write_log(text) depends on table log
--. DETAIL: function sad_count() depends on table log
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

select pg_describe_object(classid, objid, objsubid), pg_describe_object(refclassid, refobjid, refobjsubid), deptype from pg_depend where objid in ('write_log'::regproc, 'sad_count'::regproc) order by 1, 2;
--> function sad_count()|column m of table log|n
--> function sad_count()|schema answers|n
--> function sad_count()|type mood|n
--> function write_log(text)|column id of table log|n
--> function write_log(text)|column note of table log|n
--> function write_log(text)|schema answers|n
--> function write_log(text)|sequence tickets|n

drop type mood cascade;
--> DROP TYPE
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to column m of table log
--. DETAIL: drop cascades to function sad_count()

call write_log('x');
--> CALL

select * from log;
--> 1|x

drop sequence tickets cascade;
--> DROP SEQUENCE
--. NOTICE: drop cascades to function write_log(text)

-- A composite type loses the fields whose type is dropped.
create domain code as text;
--> CREATE DOMAIN

create type entry as (n int, c code, z int);
--> CREATE TYPE

create table entries (e entry);
--> CREATE TABLE

insert into entries values ((1, 'x', 3));
--> INSERT 0 1

drop domain code;
--! 2BP01 cannot drop type code because other objects depend on it
--. DETAIL: column c of composite type entry depends on type code
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop domain code cascade;
--> DROP DOMAIN
--. NOTICE: drop cascades to column c of composite type entry

select e, (e).z from entries;
--> (1,3)|3

create view entry_z as select (e).z from entries;
--> CREATE VIEW

alter type entry drop attribute z;
--! 2BP01 cannot drop column z of composite type entry because other objects depend on it
--. DETAIL: view entry_z depends on column z of composite type entry
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter type entry drop attribute z cascade;
--> ALTER TYPE
--. NOTICE: drop cascades to view entry_z

select e from entries;
--> (1)

-- Triggers, policies, rules, statistics and generated columns.
create table t (id serial primary key, a int, b int generated always as (a * 2) stored, c int, d int, e int);
--> CREATE TABLE

create function nothing() returns trigger language plpgsql as 'begin return new; end';
--> CREATE FUNCTION

create trigger on_c before update of c on t for each row execute function nothing();
--> CREATE TRIGGER

create policy by_d on t using (d > 0);
--> CREATE POLICY

create rule keep_e as on update to t do also insert into log (id) values (new.e);
--> CREATE RULE

create statistics t_stats on c, d from t;
--> CREATE STATISTICS

create index t_cd on t (c) where d > 0;
--> CREATE INDEX

alter table t drop column a;
--! 2BP01 cannot drop column a of table t because other objects depend on it
--. DETAIL: column b of table t depends on column a of table t
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table t drop column c;
--! 2BP01 cannot drop column c of table t because other objects depend on it
--. DETAIL: trigger on_c on table t depends on column c of table t
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table t drop column d;
--! 2BP01 cannot drop column d of table t because other objects depend on it
--. DETAIL: policy by_d on table t depends on column d of table t
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table t drop column e;
--! 2BP01 cannot drop column e of table t because other objects depend on it
--. DETAIL: rule keep_e on table t depends on column e of table t
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table t alter column e type bigint;
--! 0A000 cannot alter type of a column used by a view or rule
--. DETAIL: rule keep_e on table t depends on column "e"

alter table log drop column id;
--! 2BP01 cannot drop column id of table log because other objects depend on it
--. DETAIL: rule keep_e on table t depends on column id of table log
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop function nothing;
--! 2BP01 cannot drop function nothing() because other objects depend on it
--. DETAIL: trigger on_c on table t depends on function nothing()
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop sequence t_id_seq;
--! 2BP01 cannot drop sequence t_id_seq because other objects depend on it
--. DETAIL: default value for column id of table t depends on sequence t_id_seq
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop index t_pkey;
--! 2BP01 cannot drop index t_pkey because constraint t_pkey on table t requires it
--. HINT: You can drop constraint t_pkey on table t instead.

select pg_describe_object(classid, objid, objsubid), pg_describe_object(refclassid, refobjid, refobjsubid), deptype from pg_depend where refobjid = 't'::regclass order by 1, 2, 3;
--> constraint t_pkey on table t|column id of table t|a
--> default value for column b of table t|column a of table t|n
--> default value for column b of table t|column b of table t|i
--> default value for column id of table t|column id of table t|a
--> index t_cd|column c of table t|a
--> index t_cd|column d of table t|a
--> policy by_d on table t|column d of table t|n
--> policy by_d on table t|table t|a
--> rule keep_e on table t|column e of table t|n
--> rule keep_e on table t|table t|a
--> sequence t_id_seq|column id of table t|a
--> statistics object t_stats|column c of table t|a
--> statistics object t_stats|column d of table t|a
--> trigger on_c on table t|column c of table t|n
--> trigger on_c on table t|table t|a
--> type t|table t|i

select i.type, i.schema, i.name, i.identity from pg_depend d, pg_identify_object(d.classid, d.objid, d.objsubid) i where d.refobjid = 't'::regclass and d.deptype = 'a' order by 1, 4;
--> default value|-|-|for answers.t.id
--> index|answers|t_cd|answers.t_cd
--> index|answers|t_cd|answers.t_cd
--> policy|-|-|by_d on answers.t
--> rule|-|-|keep_e on answers.t
--> sequence|answers|t_id_seq|answers.t_id_seq
--> statistics object|answers|t_stats|answers.t_stats
--> statistics object|answers|t_stats|answers.t_stats
--> table constraint|answers|-|t_pkey on answers.t
--> trigger|-|-|on_c on answers.t

alter table t drop column d cascade;
--> ALTER TABLE
--. NOTICE: drop cascades to policy by_d on table t

select count(*) from pg_statistic_ext where stxname = 't_stats';
--> 0

alter table t drop column a cascade;
--> ALTER TABLE
--. NOTICE: drop cascades to column b of table t

drop table log cascade;
--> DROP TABLE
--. NOTICE: drop cascades to rule keep_e on table t

insert into t (c, e) values (1, 2) returning *;
--> 1|1|2

-- Operators, casts, aggregates and collations.
create function near(int, int) returns bool immutable language sql as 'select abs($1 - $2) < 2';
--> CREATE FUNCTION

create operator === (leftarg = int, rightarg = int, function = near);
--> CREATE OPERATOR

-- Also run with partitions.
create table pairs (x int, y int, check (x === y));
--> CREATE TABLE

create view close_pairs as select * from pairs where x === 1;
--> CREATE VIEW

drop operator === (int, int);
--! 2BP01 cannot drop operator ===(integer,integer) because other objects depend on it
--. DETAIL: constraint pairs_check on table pairs depends on operator ===(integer,integer)
--. DETAIL: view close_pairs depends on operator ===(integer,integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop function near;
--! 2BP01 cannot drop function near(integer,integer) because other objects depend on it
--. DETAIL: operator ===(integer,integer) depends on function near(integer,integer)
--. DETAIL: constraint pairs_check on table pairs depends on operator ===(integer,integer)
--. DETAIL: view close_pairs depends on operator ===(integer,integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop function near cascade;
--> DROP FUNCTION
--. NOTICE: drop cascades to 3 other objects
--. DETAIL: drop cascades to operator ===(integer,integer)
--. DETAIL: drop cascades to constraint pairs_check on table pairs
--. DETAIL: drop cascades to view close_pairs

insert into pairs values (1, 9);
--> INSERT 0 1

create function plus(int, int) returns int immutable language sql as 'select $1 + $2';
--> CREATE FUNCTION

create aggregate total(int) (sfunc = plus, stype = int, initcond = '0');
--> CREATE AGGREGATE

create view totals as select total(x) from pairs;
--> CREATE VIEW

drop function plus;
--! 2BP01 cannot drop function plus(integer,integer) because other objects depend on it
--. DETAIL: function total(integer) depends on function plus(integer,integer)
--. DETAIL: view totals depends on function total(integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop aggregate total(int) cascade;
--> DROP AGGREGATE
--. NOTICE: drop cascades to view totals

create collation bytes from "C";
--> CREATE COLLATION

-- Also run with partitions.
create table names (n text collate bytes, o text);
--> CREATE TABLE

create index on names (o collate bytes);
--> CREATE INDEX

create domain label as text collate bytes;
--> CREATE DOMAIN

drop collation bytes;
--! 2BP01 cannot drop collation bytes because other objects depend on it
--. DETAIL: column n of table names depends on collation bytes
--. DETAIL: index names_o_idx depends on collation bytes
--. DETAIL: type label depends on collation bytes
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop collation bytes cascade;
--> DROP COLLATION
--. NOTICE: drop cascades to 3 other objects
--. DETAIL: drop cascades to column n of table names
--. DETAIL: drop cascades to index names_o_idx
--. DETAIL: drop cascades to type label

-- A schema takes its extensions along, and they take their users along.
create schema ext;
--> CREATE SCHEMA

create extension hstore schema ext;
--> CREATE EXTENSION

-- Also run with partitions.
create table tagged (id int, tags ext.hstore);
--> CREATE TABLE

drop extension hstore;
--! 2BP01 cannot drop extension hstore because other objects depend on it
--. DETAIL: column tags of table tagged depends on type ext.hstore
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop schema ext cascade;
--> DROP SCHEMA
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to extension hstore
--. DETAIL: drop cascades to column tags of table tagged

select count(*) from pg_extension where extname = 'hstore';
--> 0

select * from tagged;

-- Regclass constants are dependencies.
-- Also run with partitions.
create table target (id int);
--> CREATE TABLE

-- Also run with partitions.
create table pointer (r regclass default 'target', s regclass default 'target'::regclass);
--> CREATE TABLE

create view points as select 'target'::regclass as r;
--> CREATE VIEW

drop table target;
--! 2BP01 cannot drop table target because other objects depend on it
--. DETAIL: default value for column r of table pointer depends on table target
--. DETAIL: default value for column s of table pointer depends on table target
--. DETAIL: view points depends on table target
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table target rename to goal;
--> ALTER TABLE

insert into pointer default values returning *;
--> goal|goal

select * from points;
--> goal

select pg_describe_object('pg_class'::regclass, 0, 0), pg_describe_object('pg_class'::regclass, 'goal'::regclass, 1), pg_describe_object('pg_type'::regclass, 'int4'::regtype, 0), pg_describe_object('pg_namespace'::regclass, 'answers'::regnamespace, 0);
--> -|column id of table goal|type integer|schema answers

-- Not every role can drop an extension.
create role extension_owner;
--> CREATE ROLE

create role extension_user;
--> CREATE ROLE

grant create, usage on schema answers to extension_owner;
--> GRANT

do $$ begin execute format('grant create on database %I to extension_owner', current_database()); end $$;
--> DO

set role extension_owner;
--> SET

create extension citext;
--> CREATE EXTENSION

set role extension_user;
--> SET

drop extension citext;
--! 42501 must be owner of extension citext

set role extension_owner;
--> SET

drop extension citext;
--> DROP EXTENSION

reset role;
--> RESET

drop owned by extension_owner, extension_user;
--> DROP OWNED

drop role extension_owner, extension_user;
--> DROP ROLE
