-- Each privilege check of PostgreSQL's manual refuses a role that lacks the privilege.
create role checks_owner;
--> CREATE ROLE

create role checks_tenant;
--> CREATE ROLE

create role checks_other;
--> CREATE ROLE

grant usage on schema answers to public;
--> GRANT

select has_function_privilege('checks_tenant', 'pg_stat_reset()', 'execute'), has_function_privilege('pg_stat_reset()', 'execute');
--> f|t

create schema checks_closed authorization checks_owner;
--> CREATE SCHEMA

create schema checks_open authorization checks_owner;
--> CREATE SCHEMA

create schema checks_own authorization checks_tenant;
--> CREATE SCHEMA

grant usage on schema checks_open to checks_tenant;
--> GRANT

set role checks_owner;
--> SET

create table checks_closed.t (a int primary key);
--> CREATE TABLE

create function checks_closed.f(int, int) returns bool language sql immutable as 'select true';
--> CREATE FUNCTION

create function checks_closed.rows() returns setof int language sql as 'select 1';
--> CREATE FUNCTION

create function checks_closed.step(int, int) returns int language sql immutable as 'select 1';
--> CREATE FUNCTION

create function checks_closed.fired() returns trigger language plpgsql as 'begin return new; end';
--> CREATE FUNCTION

create procedure checks_closed.p() language sql as 'select 1';
--> CREATE PROCEDURE

create aggregate checks_closed.total(int) (sfunc = checks_closed.step, stype = int);
--> CREATE AGGREGATE

create operator checks_closed.## (leftarg = int, rightarg = int, function = checks_closed.f);
--> CREATE OPERATOR

create operator checks_closed.!! (rightarg = int, function = int4abs);
--> CREATE OPERATOR

create type checks_closed.e as enum ('a');
--> CREATE TYPE

create domain checks_closed.d as int;
--> CREATE DOMAIN

create collation checks_closed.c (locale = 'C');
--> CREATE COLLATION

create sequence checks_closed.s;
--> CREATE SEQUENCE

create table checks_open.t (a int primary key, b int, secret text);
--> CREATE TABLE

insert into checks_open.t values (1, 1, 'hidden');
--> INSERT 0 1

create index t_b on checks_open.t (b);
--> CREATE INDEX

create statistics checks_open.st on a, b from checks_open.t;
--> CREATE STATISTICS

create table checks_open.readable (a int primary key, b int, secret text);
--> CREATE TABLE

insert into checks_open.readable values (1, 1, 'hidden');
--> INSERT 0 1

grant select (a) on checks_open.readable to checks_tenant;
--> GRANT

create table checks_open.writable (a int primary key, b int, secret text);
--> CREATE TABLE

insert into checks_open.writable values (1, 1, 'hidden');
--> INSERT 0 1

grant select (a), update (b), insert (a) on checks_open.writable to checks_tenant;
--> GRANT

create table checks_open.parted (a int) partition by list (a);
--> CREATE TABLE

create table checks_open.part partition of checks_open.parted for values in (1);
--> CREATE TABLE

create view checks_open.v as select * from checks_open.t;
--> CREATE VIEW

create materialized view checks_open.m as select * from checks_open.t;
--> SELECT 1

create sequence checks_open.s;
--> CREATE SEQUENCE

select nextval('checks_open.s');
--> 1

create type checks_open.e as enum ('a');
--> CREATE TYPE

create type checks_open.pair as (a int, b int);
--> CREATE TYPE

create domain checks_open.d as int;
--> CREATE DOMAIN

create collation checks_open.c (locale = 'C');
--> CREATE COLLATION

create function checks_open.f(int, int) returns bool language sql immutable as 'select true';
--> CREATE FUNCTION

create function checks_open.one(int) returns int language sql immutable as 'select 1';
--> CREATE FUNCTION

create function checks_open.step(int, int) returns int language sql immutable as 'select 1';
--> CREATE FUNCTION

create function checks_open.to_int(checks_open.e) returns int language sql immutable as 'select 1';
--> CREATE FUNCTION

create function checks_open.fired() returns trigger language plpgsql as 'begin return new; end';
--> CREATE FUNCTION

create procedure checks_open.p() language sql as 'select 1';
--> CREATE PROCEDURE

create aggregate checks_open.total(int) (sfunc = checks_open.step, stype = int);
--> CREATE AGGREGATE

create operator checks_open.## (leftarg = int, rightarg = int, function = checks_open.f);
--> CREATE OPERATOR

create cast (checks_open.e as int) with function checks_open.to_int;
--> CREATE CAST

create trigger fired before insert on checks_open.t for each row execute function checks_open.fired();
--> CREATE TRIGGER

create rule kept as on delete to checks_open.t do instead nothing;
--> CREATE RULE

create policy seen on checks_open.t using (true);
--> CREATE POLICY

revoke all on all routines in schema checks_open from public;
--> REVOKE

revoke all on type checks_open.pair from public;
--> REVOKE

revoke all on domain checks_open.d from public;
--> REVOKE

analyze checks_open.t, checks_open.readable;
--> ANALYZE

select lo_create(70001);
--> 70001

set session authorization checks_tenant;
--> SET

create table checks_own.t (a int, b int);
--> CREATE TABLE

create type checks_own.e as enum ('a');
--> CREATE TYPE

create function checks_own.f(int) returns bool language sql as 'select true';
--> CREATE FUNCTION

-- USAGE on a schema.
select * from checks_closed.t;
--! 42501 permission denied for schema checks_closed

select checks_closed.f(1, 1);
--! 42501 permission denied for schema checks_closed

select * from checks_closed.rows();
--! 42501 permission denied for schema checks_closed

select checks_closed.rows();
--! 42501 permission denied for schema checks_closed

select checks_closed.total(1);
--! 42501 permission denied for schema checks_closed

select checks_closed.total(1) over ();
--! 42501 permission denied for schema checks_closed

select checks_closed.missing();
--! 42501 permission denied for schema checks_closed

call checks_closed.p();
--! 42501 permission denied for schema checks_closed

select 1 operator(checks_closed.##) 1;
--! 42501 permission denied for schema checks_closed

select operator(checks_closed.!!) 1;
--! 42501 permission denied for schema checks_closed

select 'a'::checks_closed.e;
--! 42501 permission denied for schema checks_closed

select 'a' collate checks_closed.c;
--! 42501 permission denied for schema checks_closed

select nextval('checks_closed.s');
--! 42501 permission denied for schema checks_closed

select 'checks_closed.t'::regclass;
--! 42501 permission denied for schema checks_closed

select 'checks_closed.e'::regtype;
--! 42501 permission denied for schema checks_closed

select 'checks_closed.p'::regproc;
--! 42501 permission denied for schema checks_closed

select 'checks_closed.p()'::regprocedure;
--! 42501 permission denied for schema checks_closed

select to_regclass('checks_closed.t');
--! 42501 permission denied for schema checks_closed

select to_regproc('checks_closed.p');
--! 42501 permission denied for schema checks_closed

select has_table_privilege('checks_closed.t', 'select');
--! 42501 permission denied for schema checks_closed

select has_function_privilege('checks_closed.p()', 'execute');
--! 42501 permission denied for schema checks_closed

create trigger fired before insert on checks_own.t for each row execute function checks_closed.fired();
--! 42501 permission denied for schema checks_closed

create aggregate checks_own.total(int) (sfunc = checks_closed.step, stype = int);
--! 42501 permission denied for schema checks_closed

create operator checks_own.## (leftarg = int, rightarg = int, function = checks_closed.f);
--! 42501 permission denied for schema checks_closed

create view checks_own.v as select checks_closed.f(1, 1);
--! 42501 permission denied for schema checks_closed

create index on checks_own.t (checks_closed.f(a, b));
--! 42501 permission denied for schema checks_closed

alter table checks_own.t add check (checks_closed.f(a, b));
--! 42501 permission denied for schema checks_closed

create function checks_own.g() returns bool return checks_closed.f(1, 1);
--! 42501 permission denied for schema checks_closed

create function checks_own.g(checks_closed.e) returns bool return true;
--! 42501 permission denied for schema checks_closed

do $$declare a checks_closed.t%rowtype; begin end$$;
--! 42501 permission denied for schema checks_closed

do $$declare a checks_closed.t.a%type; begin end$$;
--! 42501 permission denied for schema checks_closed

set search_path = checks_closed;
--> SET

select f(1, 1);
--! 42883 function f(integer, integer) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select 1 ## 1;
--! 42883 operator does not exist: integer ## integer
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

select * from t;
--! 42P01 relation "t" does not exist

select 'a'::e;
--! 42704 type "e" does not exist

set search_path = answers;
--> SET

-- CREATE on a schema or database.
create table checks_open.new (a int);
--! 42501 permission denied for schema checks_open

create view checks_open.new as select 1;
--! 42501 permission denied for schema checks_open

create materialized view checks_open.new as select 1;
--! 42501 permission denied for schema checks_open

create sequence checks_open.new;
--! 42501 permission denied for schema checks_open

create type checks_open.new as enum ();
--! 42501 permission denied for schema checks_open

create domain checks_open.new as int;
--! 42501 permission denied for schema checks_open

create function checks_open.new() returns int return 1;
--! 42501 permission denied for schema checks_open

create aggregate checks_open.new(int) (sfunc = int4pl, stype = int);
--! 42501 permission denied for schema checks_open

create operator checks_open.@@@ (leftarg = int, rightarg = int, function = int4eq);
--! 42501 permission denied for schema checks_open

create collation checks_open.new (locale = 'C');
--! 42501 permission denied for schema checks_open

create statistics checks_open.new on a, b from checks_own.t;
--! 42501 permission denied for schema checks_open

create function pg_catalog.new() returns int return 1;
--! 42501 permission denied for schema pg_catalog

alter table checks_own.t set schema checks_open;
--! 42501 permission denied for schema checks_open

alter function checks_own.f set schema checks_open;
--! 42501 permission denied for schema checks_open

alter type checks_own.e set schema checks_open;
--! 42501 permission denied for schema checks_open

create schema checks_new;
--! 42501 permission denied for database postgres

-- Sextant words this error differently.
create extension citext;
--! 42501 permission denied to create extension "citext"
--. HINT: Must have CREATE privilege on current database to create this extension.

-- Privileges on tables and columns.
select * from checks_open.t;
--! 42501 permission denied for table t

select count(*) from checks_open.t;
--! 42501 permission denied for table t

select * from checks_open.v;
--! 42501 permission denied for view v

select * from checks_open.m;
--! 42501 permission denied for materialized view m

select * from checks_open.part;
--! 42501 permission denied for table part

select secret from checks_open.readable;
--! 42501 permission denied for table readable

select r from checks_open.readable r;
--! 42501 permission denied for table readable

select to_json(r.*) from checks_open.readable r;
--! 42501 permission denied for table readable

select xmin from checks_open.readable;
--! 42501 permission denied for table readable

select a from checks_open.readable order by secret;
--! 42501 permission denied for table readable

select a from checks_open.readable join (select 'hidden' as secret) s using (secret);
--! 42501 permission denied for table readable

select a from checks_open.readable natural join (select 'hidden' as secret) s;
--! 42501 permission denied for table readable

select a from checks_open.readable for update;
--! 42501 permission denied for table readable

select a from checks_open.readable for key share;
--! 42501 permission denied for table readable

explain select secret from checks_open.readable;
--! 42501 permission denied for table readable

insert into checks_open.readable values (2);
--! 42501 permission denied for table readable

update checks_open.readable set b = 2;
--! 42501 permission denied for table readable

delete from checks_open.readable;
--! 42501 permission denied for table readable

truncate checks_open.readable;
--! 42501 permission denied for table readable

insert into checks_open.writable values (2, 2);
--! 42501 permission denied for table writable

update checks_open.writable set secret = '';
--! 42501 permission denied for table writable

update checks_open.writable set b = length(secret);
--! 42501 permission denied for table writable

update checks_open.writable set b = 1 where secret = 'hidden';
--! 42501 permission denied for table writable

update checks_open.writable set b = 1 returning secret;
--! 42501 permission denied for table writable

insert into checks_open.writable values (1) on conflict (a) do update set secret = '';
--! 42501 permission denied for table writable

insert into checks_open.writable values (1) on conflict (a) do update set b = length(writable.secret);
--! 42501 permission denied for table writable

insert into checks_open.writable values (1) on conflict (a) do update set b = length(excluded.secret);
--! 42501 permission denied for table writable

merge into checks_open.t using (select 1) s on true when matched then do nothing;
--! 0A000 cannot execute MERGE on relation "t"
--. DETAIL: MERGE is not supported for relations with rules.

merge into checks_open.t using (select 1) s on false when not matched then do nothing;
--! 0A000 cannot execute MERGE on relation "t"
--. DETAIL: MERGE is not supported for relations with rules.

merge into checks_open.readable r using (select 1 as a) s on r.a = s.a when matched then update set b = 2;
--! 42501 permission denied for table readable

merge into checks_open.readable r using (select 1 as a) s on r.a = s.a when matched then delete;
--! 42501 permission denied for table readable

merge into checks_open.readable r using (select 1 as a) s on r.a = s.a when not matched then insert values (2);
--! 42501 permission denied for table readable

merge into checks_open.readable r using (select 1 as a) s on r.a = s.a when not matched then insert default values;
--! 42501 permission denied for table readable

merge into checks_open.writable r using (select 1 as a) s on r.a = s.a when matched then update set secret = '';
--! 42501 permission denied for table writable

merge into checks_open.writable r using (select 1 as a) s on r.a = s.a when matched then update set b = length(secret);
--! 42501 permission denied for table writable

merge into checks_open.writable r using (select 1 as a) s on r.a = s.a when matched and secret = 'hidden' then update set b = 1;
--! 42501 permission denied for table writable

merge into checks_open.writable r using (select 1 as a) s on r.secret = 'hidden' when matched then update set b = 1;
--! 42501 permission denied for table writable

merge into checks_open.writable r using (select 2 as a) s on r.a = s.a when not matched then insert values (2, 2);
--! 42501 permission denied for table writable

merge into checks_open.writable r using (select 1 as a) s on r.a = s.a when matched then update set b = 1 when not matched then insert values (2);
--> MERGE 1

merge into checks_own.t using checks_open.t s on true when matched then delete;
--! 42501 permission denied for table t

do $$begin lock checks_open.t in access share mode; end$$;
--! 42501 permission denied for table t

do $$begin lock checks_open.writable in exclusive mode; end$$;
--! 42501 permission denied for table writable

do $$begin lock checks_open.v in access share mode; end$$;
--! 42501 permission denied for view v

create table checks_own.new (like checks_open.t);
--! 42501 permission denied for table t

create table checks_own.new (a int references checks_open.readable);
--! 42501 permission denied for table readable

create table checks_own.new () inherits (checks_open.readable);
--! 42501 must be owner of table readable

create table checks_own.new partition of checks_open.parted for values in (2);
--! 42501 must be owner of table parted

create table checks_own.new as select * from checks_open.t;
--! 42501 permission denied for table t

create trigger new before insert on checks_open.writable for each row execute function suppress_redundant_updates_trigger();
--! 42501 permission denied for table writable

select count(*) from pg_stats where schemaname = 'checks_open' and attname = 'secret';
--> 0

select count(*) from pg_stats_ext where schemaname = 'checks_open';
--> 0

select count(*) from pg_authid;
--! 42501 permission denied for table pg_authid

select count(*) from pg_shadow;
--! 42501 permission denied for view pg_shadow

select count(*) from pg_largeobject;
--! 42501 permission denied for table pg_largeobject

select count(*) from pg_user_mapping;
--! 42501 permission denied for table pg_user_mapping

select count(*) from pg_hba_file_rules;
--! 42501 permission denied for view pg_hba_file_rules

select count(*) from pg_file_settings;
--! 42501 permission denied for view pg_file_settings

select distinct rolpassword from pg_roles;
--> ********

update pg_class set relname = relname where false;
--! 42501 permission denied for table pg_class

delete from pg_namespace where false;
--! 42501 permission denied for table pg_namespace

-- Sequences.
select nextval('checks_open.s');
--! 42501 permission denied for sequence s

select currval('checks_open.s');
--! 42501 permission denied for sequence s

select lastval();
--! 42501 permission denied for sequence s

select setval('checks_open.s', 5);
--! 42501 permission denied for sequence s

select last_value from checks_open.s;
--! 42501 permission denied for sequence s

select pg_sequence_last_value('checks_open.s');
--! 42501 permission denied for sequence s

select last_value from pg_sequences where schemaname = 'checks_open';
--> -

select nextval(oid) from pg_class where relname = 's' and relnamespace = 'checks_open'::regnamespace;
--! 42501 permission denied for sequence s

-- EXECUTE.
select checks_open.f(1, 1);
--! 42501 permission denied for function f

select checks_open.total(1);
--! 42501 permission denied for aggregate total

-- Sextant words this error differently.
select checks_open.total(1) over ();
--! 42501 permission denied for function total

select 1 operator(checks_open.##) 1;
--! 42501 permission denied for function f

select e::int from unnest(enum_range(null::checks_open.e)) e;
--! 42501 permission denied for function to_int

call checks_open.p();
--! 42501 permission denied for procedure p

create trigger fired before insert on checks_own.t for each row execute function checks_open.fired();
--! 42501 permission denied for function checks_open.fired

-- Sextant words this error differently.
create aggregate checks_own.total(int) (sfunc = checks_open.step, stype = int);
--! 42501 permission denied for function step

create operator checks_own.## (leftarg = int, rightarg = int, function = checks_open.f);
--! 42501 permission denied for function checks_open.f

create table checks_own.defaulted (a int default checks_open.one(1), b int check (checks_open.one(b) = 1));
--> CREATE TABLE

insert into checks_own.defaulted (b) values (1);
--! 42501 permission denied for function one

insert into checks_own.defaulted values (1, 1);
--! 42501 permission denied for function one

create table checks_own.generated (a int, b int generated always as (checks_open.one(a)) stored);
--> CREATE TABLE

insert into checks_own.generated values (1);
--! 42501 permission denied for function one

create table checks_own.indexed as select 1 as a;
--> SELECT 1

create index on checks_own.indexed (checks_open.one(a));
--! 42501 permission denied for function one

create index on checks_own.indexed (a) where checks_open.one(a) = 1;
--! 42501 permission denied for function one

create domain checks_own.checked as int check (checks_open.one(value) = 1);
--> CREATE DOMAIN

select 1::checks_own.checked;
--! 42501 permission denied for function one

create view checks_own.calling as select checks_open.one(1);
--> CREATE VIEW

select * from checks_own.calling;
--! 42501 permission denied for function one

-- USAGE on types.
create table checks_own.new (a checks_open.d);
--! 42501 permission denied for type checks_open.d

create table checks_own.new (a checks_open.d[]);
--! 42501 permission denied for type checks_open.d

create table checks_own.new of checks_open.pair;
--! 42501 permission denied for type checks_open.pair

create table checks_own.new as select null::checks_open.pair;
--! 42501 permission denied for type checks_open.pair

create view checks_own.new as select null::checks_open.pair;
--! 42501 permission denied for type checks_open.pair

alter table checks_own.t add c checks_open.d;
--! 42501 permission denied for type checks_open.d

alter table checks_own.t alter b type checks_open.d;
--! 42501 permission denied for type checks_open.d

create type checks_own.new as (a checks_open.d);
--! 42501 permission denied for type checks_open.d

create domain checks_own.new as checks_open.d;
--! 42501 permission denied for type checks_open.d

create function checks_own.new(checks_open.d) returns int return 1;
--! 42501 permission denied for type checks_open.d

create function checks_own.new() returns checks_open.d return 1;
--! 42501 permission denied for type checks_open.d

create aggregate checks_own.new(checks_open.d) (sfunc = int4pl, stype = int);
--! 42501 permission denied for type checks_open.d

create cast (checks_own.e as checks_open.pair) with inout;
--! 42501 permission denied for type checks_open.pair

-- Ownership.
alter table checks_open.t add c int;
--! 42501 must be owner of table t

alter table checks_open.t rename to u;
--! 42501 must be owner of table t

alter table checks_open.t rename a to c;
--! 42501 must be owner of table t

alter table checks_open.t owner to checks_tenant;
--! 42501 must be owner of table t

alter table checks_open.t disable row level security;
--! 42501 must be owner of table t

alter table checks_open.t disable trigger all;
--! 42501 must be owner of table t

alter table checks_open.t disable rule kept;
--! 42501 must be owner of table t

alter table checks_open.t set schema checks_own;
--! 42501 must be owner of table t

alter table checks_open.parted detach partition checks_open.part;
--! 42501 must be owner of table parted

alter table checks_own.t inherit checks_open.readable;
--! 42501 must be owner of table readable

create table checks_own.parted (a int primary key, b int, secret text) partition by list (a);
--> CREATE TABLE

alter table checks_own.parted attach partition checks_open.readable for values in (1);
--! 42501 must be owner of table readable

alter index checks_open.t_b rename to new;
--! 42501 must be owner of index t_b

alter index checks_open.t_b set (fillfactor = 50);
--! 42501 must be owner of index t_b

alter view checks_open.v set (security_invoker);
--! 42501 must be owner of view v

alter view checks_open.v alter a set default 1;
--! 42501 must be owner of view v

create or replace view checks_open.v as select * from checks_open.t;
--! 42501 permission denied for schema checks_open

alter materialized view checks_open.m rename to new;
--! 42501 must be owner of materialized view m

refresh materialized view checks_open.m;
--! 42501 must be owner of materialized view m

alter sequence checks_open.s restart;
--! 42501 must be owner of sequence s

-- Sextant words this error differently.
create sequence checks_own.s owned by checks_open.t.a;
--! 55000 sequence must have same owner as table it is linked to

alter type checks_open.e add value 'b';
--! 42501 must be owner of type checks_open.e

alter type checks_open.e rename value 'a' to 'b';
--! 42501 must be owner of type checks_open.e

-- Sextant words this error differently.
alter type checks_open.pair add attribute c int;
--! 42501 must be owner of table pair

alter type checks_open.e rename to new;
--! 42501 must be owner of type checks_open.e

alter domain checks_open.d set not null;
--! 42501 must be owner of type checks_open.d

alter domain checks_open.d add check (value > 0);
--! 42501 must be owner of type checks_open.d

-- Sextant words this error differently.
alter function checks_open.f security definer;
--! 42501 must be owner of function checks_open.f

alter function checks_open.f rename to new;
--! 42501 must be owner of function f

-- Sextant words this error differently.
alter aggregate checks_open.total(int) rename to new;
--! 42501 must be owner of function total

alter operator checks_open.## (int, int) owner to checks_tenant;
--! 42501 must be owner of operator ##

alter collation checks_open.c rename to new;
--! 42501 must be owner of collation c

-- Sextant words this error differently.
alter statistics checks_open.st set statistics 5;
--! 42501 must be owner of statistics object checks_open.st

alter schema checks_open rename to new;
--! 42501 must be owner of schema checks_open

alter schema checks_open owner to checks_tenant;
--! 42501 must be owner of schema checks_open

-- Sextant words this error differently.
alter trigger fired on checks_open.t rename to new;
--! 42501 must be owner of table t

-- Sextant words this error differently.
alter rule kept on checks_open.t rename to new;
--! 42501 must be owner of table t

alter policy seen on checks_open.t using (false);
--! 42501 must be owner of table t

alter large object 70001 owner to checks_tenant;
--! 42501 must be owner of large object 70001

create index on checks_open.t (a);
--! 42501 must be owner of table t

-- Sextant words this error differently.
create rule new as on insert to checks_open.t do instead nothing;
--! 42501 must be owner of table t

create policy new on checks_open.t using (true);
--! 42501 must be owner of table t

create statistics checks_own.new on a, b from checks_open.t;
--! 42501 must be owner of table t

create cast (checks_open.e as text) with inout;
--! 42501 must be owner of type checks_open.e or type text

reindex table checks_open.t;
--! 42501 must be owner of table t

reindex index checks_open.t_b;
--! 42501 must be owner of index t_b

reindex schema checks_open;
--! 42501 must be owner of schema checks_open

cluster checks_open.t using t_b;
--! 42501 must be owner of table t

vacuum checks_open.t;
--> VACUUM
--. WARNING: skipping "t" --- only table or database owner can vacuum it

analyze checks_open.t;
--> ANALYZE
--. WARNING: skipping "t" --- only table or database owner can analyze it

comment on table checks_open.t is '';
--! 42501 must be owner of table t

comment on column checks_open.t.a is '';
--! 42501 must be owner of relation t

comment on index checks_open.t_b is '';
--! 42501 must be owner of index t_b

-- Sextant words this error differently.
comment on function checks_open.f is '';
--! 42501 must be owner of function checks_open.f

comment on type checks_open.e is '';
--! 42501 must be owner of type checks_open.e

comment on schema checks_open is '';
--! 42501 must be owner of schema checks_open

comment on constraint t_pkey on checks_open.t is '';
--! 42501 must be owner of relation t

comment on trigger fired on checks_open.t is '';
--! 42501 must be owner of relation t

comment on rule kept on checks_open.t is '';
--! 42501 must be owner of relation t

comment on policy seen on checks_open.t is '';
--! 42501 must be owner of relation t

-- Sextant words this error differently.
comment on operator checks_open.## (int, int) is '';
--! 42501 must be owner of operator checks_open.##

-- Sextant words this error differently.
comment on cast (checks_open.e as int) is '';
--! 42501 must be owner of type checks_open.e or type integer

-- Sextant words this error differently.
comment on collation checks_open.c is '';
--! 42501 must be owner of collation checks_open.c

comment on large object 70001 is '';
--! 42501 must be owner of large object 70001

comment on role checks_other is '';
--! 42501 must have CREATEROLE privilege

comment on extension plpgsql is '';
--! 42501 must be owner of extension plpgsql

drop table checks_open.readable;
--! 42501 must be owner of table readable

drop view checks_open.v;
--! 42501 must be owner of view v

drop materialized view checks_open.m;
--! 42501 must be owner of materialized view m

drop index checks_open.t_b;
--! 42501 must be owner of index t_b

drop sequence checks_open.s;
--! 42501 must be owner of sequence s

drop type checks_open.pair;
--! 42501 must be owner of type checks_open.pair

drop domain checks_open.d;
--! 42501 must be owner of type checks_open.d

drop function checks_open.one;
--! 42501 must be owner of function checks_open.one

drop procedure checks_open.p;
--! 42501 must be owner of procedure checks_open.p

drop aggregate checks_open.total(int);
--! 42501 must be owner of aggregate checks_open.total

-- Sextant words this error differently.
drop operator checks_open.## (int, int);
--! 42501 must be owner of operator checks_open.##

-- Sextant words this error differently.
drop cast (checks_open.e as int);
--! 42501 must be owner of type checks_open.e or type integer

-- Sextant words this error differently.
drop collation checks_open.c;
--! 42501 must be owner of collation checks_open.c

-- Sextant words this error differently.
drop statistics checks_open.st;
--! 42501 must be owner of statistics object checks_open.st

drop trigger fired on checks_open.t;
--! 42501 must be owner of relation t

drop rule kept on checks_open.t;
--! 42501 must be owner of relation t

drop policy seen on checks_open.t;
--! 42501 must be owner of relation t

drop schema checks_open cascade;
--! 42501 must be owner of schema checks_open

grant select on checks_open.t to checks_tenant;
--! 42501 permission denied for table t

grant select (a) on checks_open.readable to checks_other;
--> GRANT
--. WARNING: no privileges were granted for column "a" of relation "readable"

grant create on schema checks_open to checks_tenant;
--> GRANT
--. WARNING: no privileges were granted for "checks_open"

grant execute on function checks_open.f to checks_tenant;
--! 42501 permission denied for function f

alter default privileges for role checks_owner grant all on tables to checks_tenant;
--! 42501 must be member of role "checks_owner"

alter table checks_own.t owner to checks_other;
--! 42501 must be member of role "checks_other"

alter function checks_own.f owner to checks_other;
--! 42501 must be member of role "checks_other"

drop owned by checks_owner;
--! 42501 permission denied to drop objects

reassign owned by checks_owner to checks_tenant;
--! 42501 permission denied to reassign objects

reassign owned by checks_tenant to checks_owner;
--! 42501 permission denied to reassign objects

-- Large objects.
select lo_get(70001);
--! 42501 permission denied for large object 70001

select lo_put(70001, 0, 'a');
--! 42501 permission denied for large object 70001

select lo_open(70001, 262144);
--! 42501 permission denied for large object 70001

select lo_unlink(70001);
--! 42501 must be owner of large object 70001

-- Roles and databases.
create role checks_new;
--! 42501 permission denied to create role

alter role checks_tenant superuser;
--! 42501 must be superuser to alter superuser roles or change superuser attribute

alter role checks_tenant createrole;
--! 42501 permission denied

alter role checks_tenant bypassrls;
--! 42501 must be superuser to change bypassrls attribute

alter role checks_tenant connection limit 5;
--! 42501 permission denied

alter role checks_tenant valid until 'infinity';
--! 42501 permission denied

alter role checks_other password 'a';
--! 42501 permission denied

alter role checks_other rename to checks_new;
--! 42501 permission denied to rename role

alter role checks_other set work_mem = '1MB';
--! 42501 permission denied

alter role all set work_mem = '1MB';
--! 42501 must be superuser to alter settings globally

drop role checks_other;
--! 42501 permission denied to drop role

grant checks_owner to checks_tenant;
--! 42501 must have admin option on role "checks_owner"

grant pg_read_all_data to checks_tenant;
--! 42501 must have admin option on role "pg_read_all_data"

set role checks_owner;
--! 42501 permission denied to set role "checks_owner"

select set_config('role', 'checks_owner', false);
--! 42501 permission denied to set role "checks_owner"

create database checks_new;
--! 42501 permission denied to create database

-- What only superusers may do.
create function checks_own.g(int) returns bool leakproof language sql as 'select true';
--! 42501 only superuser can define a leakproof function

alter function checks_own.f leakproof;
--! 42501 only superuser can define a leakproof function

create cast (checks_own.e as int) without function;
--! 42501 must be superuser to create a cast WITHOUT FUNCTION

create function checks_own.g() returns int language sql set session_replication_role = replica as 'select 1';
--! 42501 permission denied to set parameter "session_replication_role"

create function checks_own.g() returns int language sql set log_statement = 'none' as 'select 1';
--! 42501 permission denied to set parameter "log_statement"

alter function checks_own.f set temp_file_limit = -1;
--! 42501 permission denied to set parameter "temp_file_limit"

create function checks_own.event() returns event_trigger language plpgsql as 'begin end';
--> CREATE FUNCTION

create event trigger new on ddl_command_start execute function checks_own.event();
--! 42501 permission denied to create event trigger "new"
--. HINT: Must be superuser to create an event trigger.

create table checks_own.referencing (a int primary key references checks_own.referencing);
--> CREATE TABLE

-- Sextant words this error differently.
alter table checks_own.referencing disable trigger all;
--! 42501 permission denied: "RI_ConstraintTrigger_a_16520" is a system trigger

set session_replication_role = replica;
--! 42501 permission denied to set parameter "session_replication_role"

set temp_file_limit = -1;
--! 42501 permission denied to set parameter "temp_file_limit"

set log_statement = 'none';
--! 42501 permission denied to set parameter "log_statement"

set log_min_duration_statement = -1;
--! 42501 permission denied to set parameter "log_min_duration_statement"

set deadlock_timeout = '1s';
--! 42501 permission denied to set parameter "deadlock_timeout"

set lo_compat_privileges = on;
--! 42501 permission denied to set parameter "lo_compat_privileges"

reset log_statement;
--! 42501 permission denied to set parameter "log_statement"

select set_config('log_statement', 'none', false);
--! 42501 permission denied to set parameter "log_statement"

select set_config('log_statement', null, false);
--! 42501 permission denied to set parameter "log_statement"

do $$begin set log_statement = 'none'; end$$;
--! 42501 permission denied to set parameter "log_statement"

alter role checks_tenant set log_statement = 'none';
--! 42501 permission denied to set parameter "log_statement"

show data_directory;
--! 42501 must be superuser or have privileges of pg_read_all_settings to examine "data_directory"

select current_setting('hba_file');
--! 42501 must be superuser or have privileges of pg_read_all_settings to examine "hba_file"

select count(*) from pg_settings where name in ('data_directory', 'ssl_key_file');
--> 1

select pg_stat_reset();
--! 42501 permission denied for function pg_stat_reset

select pg_stat_reset_single_table_counters(0);
--! 42501 permission denied for function pg_stat_reset_single_table_counters

checkpoint;
--! 42501 must be superuser or have privileges of pg_checkpoint to do CHECKPOINT

-- information_schema shows only what the role has a privilege on.
select table_name from information_schema.tables where table_schema in ('checks_open', 'checks_closed') order by 1;
--> readable
--> writable

select table_name, column_name from information_schema.columns where table_schema = 'checks_open' order by 1, 2;
--> readable|a
--> writable|a
--> writable|b

select table_name from information_schema.views where table_schema = 'checks_open';

select routine_name from information_schema.routines where routine_schema = 'checks_open';

select routine_name, routine_definition from information_schema.routines where routine_schema = 'checks_closed' order by 1;
--> f|-
--> fired|-
--> p|-
--> rows|-
--> step|-
--> total|-

select count(*) from information_schema.parameters where specific_schema = 'checks_open';
--> 0

select schema_name from information_schema.schemata where schema_name like 'checks%' order by 1;
--> checks_open
--> checks_own

select sequence_name from information_schema.sequences where sequence_schema = 'checks_open';

select trigger_name from information_schema.triggers where trigger_schema = 'checks_open';

select constraint_name from information_schema.table_constraints where table_schema = 'checks_open' and constraint_type <> 'CHECK' order by 1;
--> writable_pkey

select constraint_name from information_schema.key_column_usage where table_schema = 'checks_open' order by 1;
--> readable_pkey
--> writable_pkey

select constraint_name from information_schema.constraint_column_usage where table_schema = 'checks_open';

select constraint_name from information_schema.constraint_table_usage where table_schema = 'checks_open';

select count(*) from information_schema.check_constraints where constraint_schema = 'checks_open';
--> 0

select count(*) from information_schema.referential_constraints where constraint_schema = 'checks_open';
--> 0

select domain_name from information_schema.domains where domain_schema = 'checks_open';

select user_defined_type_name from information_schema.user_defined_types where user_defined_type_schema = 'checks_open';

select attribute_name from information_schema.attributes where udt_schema = 'checks_open';

select view_name from information_schema.view_table_usage where view_schema = 'checks_open';

select view_name from information_schema.view_column_usage where view_schema = 'checks_open';

select table_name from information_schema.table_privileges where table_schema = 'checks_open';

select count(*) from information_schema.column_privileges where table_schema = 'checks_open';
--> 4

select count(*) from information_schema.routine_privileges where routine_schema = 'checks_open';
--> 0

select count(*) from information_schema.usage_privileges where object_schema = 'checks_open' and object_type <> 'COLLATION';
--> 0

select count(*) from information_schema.element_types where object_schema = 'checks_open';
--> 0

select role_name from information_schema.enabled_roles;
--> checks_tenant

reset session authorization;
--> RESET

-- Only the owner sees a definition in information_schema.
grant select on checks_open.v to checks_tenant;
--> GRANT

grant insert on checks_open.t to checks_tenant;
--> GRANT

set role checks_tenant;
--> SET

select view_definition from information_schema.views where table_schema = 'checks_open';
--> -

select trigger_name, action_condition from information_schema.triggers where trigger_schema = 'checks_open';
--> fired|-

reset role;
--> RESET

-- CREATEROLE does not lead to a superuser.
create role checks_super superuser;
--> CREATE ROLE

alter role checks_tenant createrole;
--> ALTER ROLE

set role checks_tenant;
--> SET

create role checks_new superuser;
--! 42501 must be superuser to create superusers

create role checks_new replication;
--! 42501 must be superuser to create replication users

create role checks_new bypassrls;
--! 42501 must be superuser to create bypassrls users

create role checks_new in role checks_super;
--! 42501 must be superuser to alter superusers

alter role checks_other superuser;
--! 42501 must be superuser to alter superuser roles or change superuser attribute

alter role checks_super password 'a';
--! 42501 must be superuser to alter superuser roles or change superuser attribute

alter role checks_super rename to checks_new;
--! 42501 must be superuser to rename superusers

alter role checks_super set work_mem = '1MB';
--! 42501 must be superuser to alter superusers

grant checks_super to checks_tenant;
--! 42501 must be superuser to alter superusers

alter group checks_super add user checks_tenant;
--! 42501 must be superuser to alter superuser roles or change superuser attribute

grant checks_other to checks_tenant granted by checks_super;
--! 42501 must be superuser to set grantor

drop role checks_super;
--! 42501 must be superuser to drop superusers

comment on role checks_super is '';
--! 42501 must be superuser

reset role;
--> RESET

set client_min_messages = warning;
--> SET

drop owned by checks_owner, checks_tenant cascade;
--> DROP OWNED

drop role checks_owner, checks_tenant, checks_other, checks_super;
--> DROP ROLE
