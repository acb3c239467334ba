-- DDL evaluates no function that the role may not call, and uses no type or schema that it may not use.
-- Not run in mode migrated: the functions of extensions have privileges only from catalog format 16 on.
create role ddl_tenant;
--> CREATE ROLE

grant usage, create on schema answers to ddl_tenant;
--> GRANT

create extension pgcrypto;
--> CREATE EXTENSION

revoke execute on function digest(text, text) from public;
--> REVOKE

create schema ddl_closed;
--> CREATE SCHEMA

create aggregate ddl_closed.total(order by int) (sfunc = int4pl, stype = int);
--> CREATE AGGREGATE

create type mood as enum ('ok');
--> CREATE TYPE

create function mood_of(int) returns mood immutable return 'ok'::mood;
--> CREATE FUNCTION

create function secret(text) returns text language plpgsql immutable as $$begin return 'secret'; end$$;
--> CREATE FUNCTION

revoke usage on type mood from public;
--> REVOKE

revoke execute on function secret from public;
--> REVOKE

set role ddl_tenant;
--> SET

create table t (a text);
--> CREATE TABLE

insert into t values ('a'), ('a');
--> INSERT 0 2

create unique index on t (digest(a, 'md5'));
--! 42501 permission denied for function digest

alter table t add c bytea default digest('b', 'md5');
--! 42501 permission denied for function digest

alter table t add g bytea generated always as (digest(a, 'sha1')) stored;
--! 42501 permission denied for function digest

alter table t alter a type bytea using digest(a, 'md5');
--! 42501 permission denied for function digest

alter table t add check (digest(a, 'md5') is null);
--! 42501 permission denied for function digest

create table q (a bytea) partition by list (a);
--> CREATE TABLE

create table q1 partition of q for values in (digest('a', 'md5'));
--! 42501 permission denied for function digest

create operator === (rightarg = int, function = mood_of);
--! 42501 permission denied for type mood

create aggregate g(int) (sfunc = int4pl, stype = int, finalfunc = mood_of);
--! 42501 permission denied for type mood

select ddl_closed.total() within group (order by 1);
--! 42501 permission denied for schema ddl_closed

create rule r as on delete to t do nothing;
--> CREATE RULE

comment on rule r on t is 'kept';
--> COMMENT

create unique index concurrently on t (secret(a));
--! 42501 permission denied for function secret

reset role;
--> RESET

set client_min_messages = warning;
--> SET

drop owned by ddl_tenant;
--> DROP OWNED

drop role ddl_tenant;
--> DROP ROLE

drop schema ddl_closed cascade;
--> DROP SCHEMA

drop extension pgcrypto;
--> DROP EXTENSION
