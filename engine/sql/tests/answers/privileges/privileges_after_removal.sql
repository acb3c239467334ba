-- DROP OWNED also revokes privileges on large objects, and DROP ROLE sees those of its own transaction.
create role removed_reader;
--> CREATE ROLE

select lo_from_bytea(9101, 'secret');
--> 9101

grant select on large object 9101 to removed_reader;
--> GRANT

drop owned by removed_reader;
--> DROP OWNED

set role removed_reader;
--> SET

select lo_get(9101);
--! 42501 permission denied for large object 9101

reset role;
--> RESET

begin;
--> BEGIN

grant select on large object 9101 to removed_reader;
--> GRANT

drop role removed_reader;
--! 2BP01 role "removed_reader" cannot be dropped because some objects depend on it
--. DETAIL: privileges for large object 9101

rollback;
--> ROLLBACK

-- A regclass constant does not find a relation in a schema that the role may not use.
create schema unusable;
--> CREATE SCHEMA

create sequence unusable.counter;
--> CREATE SEQUENCE

grant all on unusable.counter to removed_reader;
--> GRANT

create schema readers authorization removed_reader;
--> CREATE SCHEMA

create function readers.noop() returns trigger language plpgsql as 'begin return new; end';
--> CREATE FUNCTION

create type readers.mood as enum ('good');
--> CREATE TYPE

revoke usage on type readers.mood from public;
--> REVOKE

set role removed_reader;
--> SET

set search_path = unusable, readers;
--> SET

select nextval('counter');
--! 42P01 relation "counter" does not exist

select has_type_privilege('mood[]', 'usage');
--> f

-- A partition gets its parent's triggers only if the role may execute their functions.
create table parent (i int) partition by list (i);
--> CREATE TABLE

create table loose (i int);
--> CREATE TABLE

create trigger noop before insert on parent for each row execute function noop();
--> CREATE TRIGGER

reset role;
--> RESET

revoke execute on function readers.noop from public;
--> REVOKE

set role removed_reader;
--> SET

do $$ begin create table part partition of parent default; exception when insufficient_privilege then raise notice 'refused'; end $$;
--> DO
--. NOTICE: refused

do $$ begin alter table parent attach partition loose default; exception when insufficient_privilege then raise notice 'refused'; end $$;
--> DO
--. NOTICE: refused

reset role;
--> RESET

drop schema readers, unusable cascade;
--> DROP SCHEMA
--. NOTICE: drop cascades to 5 other objects
--. DETAIL: drop cascades to sequence counter
--. DETAIL: drop cascades to function noop()
--. DETAIL: drop cascades to type mood
--. DETAIL: drop cascades to table parent
--. DETAIL: drop cascades to table loose

select lo_unlink(9101);
--> 1

drop role removed_reader;
--> DROP ROLE

-- The objects of a predefined role can be neither reassigned nor dropped.
drop owned by pg_database_owner;
--! 2BP01 cannot drop objects owned by role pg_database_owner because they are required by the database system

reassign owned by pg_monitor to current_user;
--! 2BP01 cannot reassign ownership of objects owned by role pg_monitor because they are required by the database system
