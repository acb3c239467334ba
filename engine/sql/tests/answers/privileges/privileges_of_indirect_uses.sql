-- A statement needs the privileges on what it reaches through defaults, domains, cascades, views and partitions.
create role indirect_owner;
--> CREATE ROLE

create role indirect_tenant;
--> CREATE ROLE

create schema indirect_owned authorization indirect_owner;
--> CREATE SCHEMA

create schema indirect_own authorization indirect_tenant;
--> CREATE SCHEMA

grant usage on schema indirect_owned, indirect_own to public;
--> GRANT

set role indirect_owner;
--> SET

create function indirect_owned.secret() returns text language plpgsql security definer as $$begin return 'secret'; end$$;
--> CREATE FUNCTION

create function indirect_owned.key(text) returns text immutable return 'secret';
--> CREATE FUNCTION

create function indirect_owned.step(int, int) returns int language plpgsql as 'begin return $1 + $2; end';
--> CREATE FUNCTION

create aggregate indirect_owned.total(int) (sfunc = indirect_owned.step, stype = int, initcond = '0');
--> CREATE AGGREGATE

revoke all on function indirect_owned.secret, indirect_owned.key, indirect_owned.step from public;
--> REVOKE

create sequence indirect_owned.s;
--> CREATE SEQUENCE

create table indirect_owned.parent (a serial primary key);
--> CREATE TABLE

create table indirect_owned.child (a int references indirect_owned.parent);
--> CREATE TABLE

create table indirect_owned.counted (a serial, b int generated always as identity);
--> CREATE TABLE

grant truncate on indirect_owned.parent, indirect_owned.counted to indirect_tenant;
--> GRANT

grant insert on indirect_owned.counted to indirect_tenant;
--> GRANT

reset role;
--> RESET

create table indirect_own.parted (a int) partition by list (a);
--> CREATE TABLE

create table indirect_owned.part partition of indirect_own.parted default;
--> CREATE TABLE

alter table indirect_own.parted owner to indirect_tenant;
--> ALTER TABLE

alter table indirect_owned.part owner to indirect_owner;
--> ALTER TABLE

set role indirect_tenant;
--> SET

set search_path = indirect_own;
--> SET

create table t as select 1 as a;
--> SELECT 1

alter table t add b text default indirect_owned.secret();
--! 42501 permission denied for function secret

alter table t add b text default indirect_owned.key('a');
--! 42501 permission denied for function key

alter table t add b bigint default nextval('indirect_owned.s');
--! 42501 permission denied for sequence s

alter table t add b text generated always as (indirect_owned.key(a::text)) stored;
--! 42501 permission denied for function key

alter table t alter a type text using indirect_owned.secret();
--! 42501 permission denied for function secret

alter table t add check (indirect_owned.secret() > '');
--! 42501 permission denied for function secret

alter table t add b serial;
--> ALTER TABLE

create domain guarded as text check (indirect_owned.secret() > '');
--> CREATE DOMAIN

do $$declare x guarded := 'a'; begin end$$;
--! 42501 permission denied for function secret

create function accepts(text) returns bool language plpgsql as 'begin return true; end';
--> CREATE FUNCTION

create domain plain as text;
--> CREATE DOMAIN

create table of_domain as select 'a'::plain as a;
--> SELECT 1

alter domain plain add check (accepts(value));
--> ALTER DOMAIN

alter domain plain add check (indirect_owned.secret() > '');
--! 42501 permission denied for function secret

select indirect_owned.total(a) from t;
--> 1

insert into indirect_owned.counted (a) values (1);
--> INSERT 0 1

truncate indirect_owned.parent cascade;
--! 42501 permission denied for table child
--. NOTICE: truncate cascades to table "child"

truncate indirect_owned.counted restart identity;
--! 42501 must be owner of sequence counted_a_seq

create view v as table indirect_owned.child;
--> CREATE VIEW

do $$begin lock v; end$$;
--! 42501 permission denied for table child

create function fired() returns trigger language plpgsql as 'begin return new; end';
--> CREATE FUNCTION

create trigger fired before insert on parted for each row execute function fired();
--! 42501 permission denied for table part

create constraint trigger fired after insert on t from indirect_owned.child for each row execute function fired();
--! 42501 permission denied for table child

create index on parted (a);
--! 42501 permission denied for schema indirect_owned

alter table parted rename a to b;
--! 42501 must be owner of table part

merge into indirect_owned.child using (select 1) s on true when matched then do nothing;
--! 42501 permission denied for table child

create extension fuzzystrmatch;
--! 42501 permission denied to create extension "fuzzystrmatch"
--. HINT: Must have CREATE privilege on current database to create this extension.

create function discards() returns int language plpgsql as 'begin discard temp; return 1; end';
--> CREATE FUNCTION

create materialized view m as select discards();
--! 42501 cannot execute DISCARD within security-restricted operation

reset role;
--> RESET

set search_path = answers;
--> SET

set client_min_messages = warning;
--> SET

drop owned by indirect_owner, indirect_tenant cascade;
--> DROP OWNED

drop role indirect_owner, indirect_tenant;
--> DROP ROLE
