-- Not run in mode dumped: a dump does not contain the owners of extensions.
-- Not run in mode migrated: the format of release 0.2.0 has no place for them.
create role extension_maker;
--> CREATE ROLE

create role extension_heir;
--> CREATE ROLE

create role extension_other;
--> CREATE ROLE

do $$ begin execute format('grant create on database %I to extension_maker', current_database()); end $$;
--> DO

create schema tools authorization extension_other;
--> CREATE SCHEMA

grant usage, create on schema tools to extension_maker;
--> GRANT

grant usage, create on schema answers to extension_maker, extension_other;
--> GRANT

create extension pgcrypto;
--> CREATE EXTENSION

set role extension_maker;
--> SET

create extension fuzzystrmatch schema tools;
--> CREATE EXTENSION

create extension hstore schema answers;
--> CREATE EXTENSION

comment on extension hstore is 'pairs';
--> COMMENT

drop extension pgcrypto;
--! 42501 must be owner of extension pgcrypto

reset role;
--> RESET

select extname, extowner = 'extension_maker'::regrole, nullif(obj_description(oid, 'pg_extension'), (select comment from pg_available_extensions where name = extname)) from pg_extension order by 1;
--> fuzzystrmatch|t|-
--> hstore|t|pairs
--> pgcrypto|f|-
--> plpgsql|f|-

select e.extname, d.deptype from pg_shdepend d join pg_extension e on e.oid = d.objid and d.classid = 'pg_extension'::regclass where d.refobjid = 'extension_maker'::regrole order by 1;
--> fuzzystrmatch|o
--> hstore|o

-- Neither the owner of the schema nor a role that may create objects in it owns the extension.
set role extension_other;
--> SET

drop extension fuzzystrmatch;
--! 42501 must be owner of extension fuzzystrmatch

drop extension hstore cascade;
--! 42501 must be owner of extension hstore

comment on extension hstore is 'mine';
--! 42501 must be owner of extension hstore

alter extension hstore update;
--! 42501 must be owner of extension hstore

alter extension hstore set schema tools;
--! 42501 must be owner of extension hstore

reset role;
--> RESET

do $$ begin execute format('revoke create on database %I from extension_maker', current_database()); end $$;
--> DO

revoke all on schema tools, answers from extension_maker;
--> REVOKE

drop role extension_maker;
--! 2BP01 role "extension_maker" cannot be dropped because some objects depend on it
--. DETAIL: owner of extension fuzzystrmatch
--. DETAIL: owner of extension hstore

alter extension fuzzystrmatch set schema answers;
--> ALTER EXTENSION

reassign owned by extension_maker to extension_heir;
--> REASSIGN OWNED

select extname, extnamespace::regnamespace from pg_extension where extowner = 'extension_heir'::regrole order by 1;
--> fuzzystrmatch|answers
--> hstore|answers

drop role extension_maker;
--> DROP ROLE

-- Also run with partitions.
create table notes (pairs hstore);
--> CREATE TABLE

drop owned by extension_heir;
--! 2BP01 cannot drop desired object(s) because other objects depend on them
--. DETAIL: column pairs of table notes depends on type hstore
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop table notes;
--> DROP TABLE

begin;
--> BEGIN

drop owned by extension_heir;
--> DROP OWNED

select extname from pg_extension order by 1;
--> pgcrypto
--> plpgsql

rollback;
--> ROLLBACK

set role extension_heir;
--> SET

drop extension hstore;
--> DROP EXTENSION

reset role;
--> RESET

-- A new installation does not inherit the owner of the dropped one.
create extension hstore schema answers;
--> CREATE EXTENSION

select extname from pg_extension where extowner = 'extension_heir'::regrole;
--> fuzzystrmatch

drop owned by extension_heir;
--> DROP OWNED

-- An event trigger can only belong to a superuser.
alter role extension_heir superuser;
--> ALTER ROLE

create function ignore_event() returns event_trigger language plpgsql as 'begin end';
--> CREATE FUNCTION

create event trigger ignoring on sql_drop execute function ignore_event();
--> CREATE EVENT TRIGGER

alter event trigger ignoring owner to extension_heir;
--> ALTER EVENT TRIGGER

drop role extension_heir;
--! 2BP01 role "extension_heir" cannot be dropped because some objects depend on it
--. DETAIL: owner of event trigger ignoring

reassign owned by extension_heir to extension_other;
--! 42501 permission denied to change owner of event trigger "ignoring"
--. HINT: The owner of an event trigger must be a superuser.

drop owned by extension_heir, extension_other;
--> DROP OWNED

select count(*) from pg_event_trigger;
--> 0

drop role extension_heir, extension_other;
--> DROP ROLE
