-- Not run in mode migrated: the functions of extensions have privileges only from catalog format 16 on.
-- ON CONFLICT of a view cannot name a constraint of its table, which could lead to a hidden row.
create role team;
--> CREATE ROLE

grant usage on schema answers to team;
--> GRANT

-- Also run with partitions.
create table notes (owner text default 'boss', id int, note text, constraint notes_key unique (owner, id));
--> CREATE TABLE

insert into notes values ('boss', 1, 'secret');
--> INSERT 0 1

create view own_notes as select id, note from notes where owner = 'team';
--> CREATE VIEW

grant all on own_notes to team;
--> GRANT

create extension hstore;
--> CREATE EXTENSION

revoke execute on function hstore_to_json(hstore), hstore_to_jsonb(hstore), hstore(text[]) from public;
--> REVOKE

create schema closed;
--> CREATE SCHEMA

create type closed.kind as enum ('x');
--> CREATE TYPE

create function of_kind(closed.kind) returns int return 1;
--> CREATE FUNCTION

set role team;
--> SET

insert into own_notes values (1, 'x') on conflict on constraint notes_key do update set id = 1 returning *;
--! 42704 constraint "notes_key" for table "own_notes" does not exist

-- The casts of an extension need the privilege on their functions.
select 'a=>1'::hstore::json;
--! 42501 permission denied for function hstore_to_json

select 'a=>1'::hstore::jsonb;
--! 42501 permission denied for function hstore_to_jsonb

select array['a', '1']::hstore;
--! 42501 permission denied for function hstore

-- The types in a signature need USAGE on their schema.
select to_regprocedure('of_kind(closed.kind)');
--! 42501 permission denied for schema closed

reset role;
--> RESET

drop schema closed cascade;
--> DROP SCHEMA
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to type closed.kind
--. DETAIL: drop cascades to function of_kind(closed.kind)

drop owned by team;
--> DROP OWNED

drop role team;
--> DROP ROLE

-- Neither an aggregate, nor FROM CURRENT, nor lastval reaches what the role may not use directly.
create role indirect_user;
--> CREATE ROLE

grant all on schema answers to indirect_user;
--> GRANT

create extension "uuid-ossp";
--> CREATE EXTENSION

create aggregate before_revoke(text) (sfunc = uuid_generate_v5, stype = uuid, initcond = '00000000-0000-0000-0000-000000000000');
--> CREATE AGGREGATE

alter aggregate before_revoke(text) owner to indirect_user;
--> ALTER AGGREGATE

revoke execute on function uuid_generate_v5 from public;
--> REVOKE

create sequence short_lived;
--> CREATE SEQUENCE

select nextval('short_lived');
--> 1

drop sequence short_lived;
--> DROP SEQUENCE

set role indirect_user;
--> SET

create aggregate after_revoke(text) (sfunc = uuid_generate_v5, stype = uuid);
--! 42501 permission denied for function uuid_generate_v5

select before_revoke('a');
--! 42501 permission denied for function uuid_generate_v5

create function copies() returns int set data_directory from current return 1;
--! 42501 must be superuser or have privileges of pg_read_all_settings to examine "data_directory"

select lastval();
--! 55000 lastval is not yet defined in this session

reset role;
--> RESET

drop owned by indirect_user;
--> DROP OWNED

drop role indirect_user;
--> DROP ROLE

drop extension "uuid-ossp";
--> DROP EXTENSION

-- A database's owner is a member of pg_database_owner like any other, so NOINHERIT applies.
begin;
--> BEGIN

create role database_keeper noinherit;
--> CREATE ROLE

do $$ begin execute format('alter database %I owner to database_keeper', current_database()); end $$;
--> DO

select pg_has_role('database_keeper', 'pg_database_owner', 'usage'), pg_has_role('database_keeper', 'pg_database_owner', 'member'), has_schema_privilege('database_keeper', 'public', 'create');
--> f|t|f

set local session authorization database_keeper;
--> SET

set local role pg_database_owner;
--> SET

select has_schema_privilege('public', 'create');
--> t

rollback;
--> ROLLBACK

-- A SECURITY DEFINER function cannot store a role that only its caller may take.
create role definer_owner;
--> CREATE ROLE

create function as_owner(statement text) returns void security definer language plpgsql as 'begin execute statement; end';
--> CREATE FUNCTION

alter function as_owner owner to definer_owner;
--> ALTER FUNCTION

grant all on schema answers to definer_owner;
--> GRANT

select as_owner('alter role definer_owner set role definer_owner');
--! 42501 cannot set parameter "role" within security-definer function

select as_owner('create function takes_role() returns int set role definer_owner return 1');
--! 42501 cannot set parameter "role" within security-definer function

drop owned by definer_owner;
--> DROP OWNED

drop role definer_owner;
--> DROP ROLE

-- An index is built with the privileges of the table's owner.
create role index_owner;
--> CREATE ROLE

create function not_for_owner(i int) returns int immutable language plpgsql as 'begin return i; end';
--> CREATE FUNCTION

create table owned_rows as select 1 as i;
--> SELECT 1

create index on owned_rows (not_for_owner(i));
--> CREATE INDEX

alter table owned_rows owner to index_owner;
--> ALTER TABLE

revoke execute on function not_for_owner from public;
--> REVOKE

reindex table owned_rows;
--! 42501 permission denied for function not_for_owner

create index on owned_rows (not_for_owner(i + 1));
--! 42501 permission denied for function not_for_owner

create index concurrently on owned_rows (not_for_owner(i + 2));
--! 42501 permission denied for function not_for_owner

drop owned by index_owner;
--> DROP OWNED

drop role index_owner;
--> DROP ROLE
