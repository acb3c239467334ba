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
