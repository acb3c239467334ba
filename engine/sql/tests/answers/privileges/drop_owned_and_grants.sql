-- DROP OWNED revokes only what the current role could revoke with REVOKE, and REASSIGN OWNED checks each object.
create role dg_owner;
--> CREATE ROLE

create role dg_ann;
--> CREATE ROLE

create role dg_bob;
--> CREATE ROLE

create role dg_cat;
--> CREATE ROLE

create role dg_boss in role dg_owner, dg_ann;
--> CREATE ROLE

create role dg_lead in role dg_bob, dg_cat;
--> CREATE ROLE

-- PostgreSQL repeats a warning for each column.
set client_min_messages = error;
--> SET

grant all on schema answers to public;
--> GRANT

set role dg_owner;
--> SET

create table t (a int, b int);
--> CREATE TABLE

create function f() returns int language sql return 1;
--> CREATE FUNCTION

create type e as enum ('a');
--> CREATE TYPE

select lo_create(70001);
--> 70001

grant select, update on t to dg_ann;
--> GRANT

grant execute on function f to dg_ann;
--> GRANT

grant usage on type e to dg_ann;
--> GRANT

grant select on large object 70001 to dg_ann;
--> GRANT

alter default privileges grant select on tables to dg_ann;
--> ALTER DEFAULT PRIVILEGES

alter default privileges in schema answers grant usage on sequences to dg_ann;
--> ALTER DEFAULT PRIVILEGES

reset role;
--> RESET

create view acls as select relname::text, relacl::text from pg_class where relnamespace = 'answers'::regnamespace and relname = 't' union all select attname, attacl::text from pg_attribute where attrelid = 't'::regclass and attacl is not null union all select 'f', proacl::text from pg_proc where oid = 'f'::regproc union all select 'e', typacl::text from pg_type where oid = 'e'::regtype union all select 'lo', lomacl::text from pg_largeobject_metadata where oid = 70001 union all select 'default ' || defaclobjtype::text, defaclacl::text from pg_default_acl where pg_get_userbyid(defaclrole) = 'dg_owner' order by 1;
--> CREATE VIEW

grant select on acls to public;
--> GRANT

set role dg_ann;
--> SET

drop owned by current_user;
--> DROP OWNED

table acls;
--> e|{=U/dg_owner,dg_owner=U/dg_owner,dg_ann=U/dg_owner}
--> f|{=X/dg_owner,dg_owner=X/dg_owner,dg_ann=X/dg_owner}
--> lo|{dg_owner=rw/dg_owner,dg_ann=r/dg_owner}
--> t|{dg_owner=arwdDxt/dg_owner,dg_ann=rw/dg_owner}

drop owned by dg_owner;
--! 42501 permission denied to drop objects

drop owned by current_user, dg_bob;
--! 42501 permission denied to drop objects

reassign owned by dg_owner to dg_ann;
--! 42501 permission denied to reassign objects

reassign owned by dg_ann to dg_owner;
--! 42501 permission denied to reassign objects

set role dg_boss;
--> SET

drop owned by dg_ann;
--> DROP OWNED

table acls;
--> e|{=U/dg_owner,dg_owner=U/dg_owner}
--> f|{=X/dg_owner,dg_owner=X/dg_owner}
--> lo|{dg_owner=rw/dg_owner}
--> t|{dg_owner=arwdDxt/dg_owner}

-- A grant that another role passed on is that role's to revoke.
set role dg_owner;
--> SET

grant select on t to dg_bob with grant option;
--> GRANT

grant update on t to dg_cat;
--> GRANT

set role dg_bob;
--> SET

grant select on t to dg_cat, dg_ann;
--> GRANT

set role dg_lead;
--> SET

drop owned by dg_cat;
--> DROP OWNED

table acls;
--> e|{=U/dg_owner,dg_owner=U/dg_owner}
--> f|{=X/dg_owner,dg_owner=X/dg_owner}
--> lo|{dg_owner=rw/dg_owner}
--> t|{dg_owner=arwdDxt/dg_owner,dg_bob=r*/dg_owner,dg_cat=w/dg_owner,dg_ann=r/dg_bob}

-- A role's DROP OWNED keeps the grants that it has made to others.
set role dg_bob;
--> SET

drop owned by current_user;
--> DROP OWNED

table acls;
--> e|{=U/dg_owner,dg_owner=U/dg_owner}
--> f|{=X/dg_owner,dg_owner=X/dg_owner}
--> lo|{dg_owner=rw/dg_owner}
--> t|{dg_owner=arwdDxt/dg_owner,dg_bob=r*/dg_owner,dg_cat=w/dg_owner,dg_ann=r/dg_bob}

set role dg_boss;
--> SET

drop owned by dg_ann;
--> DROP OWNED

table acls;
--> e|{=U/dg_owner,dg_owner=U/dg_owner}
--> f|{=X/dg_owner,dg_owner=X/dg_owner}
--> lo|{dg_owner=rw/dg_owner}
--> t|{dg_owner=arwdDxt/dg_owner,dg_bob=r*/dg_owner,dg_cat=w/dg_owner,dg_ann=r/dg_bob}

-- A privilege on a column only.
set role dg_owner;
--> SET

revoke all on t from dg_bob, dg_cat cascade;
--> REVOKE

grant select (a) on t to dg_cat;
--> GRANT

reset role;
--> RESET

drop owned by dg_cat;
--> DROP OWNED

table acls;
--> e|{=U/dg_owner,dg_owner=U/dg_owner}
--> f|{=X/dg_owner,dg_owner=X/dg_owner}
--> lo|{dg_owner=rw/dg_owner}
--> t|{dg_owner=arwdDxt/dg_owner}

-- Memberships stay.
set role dg_lead;
--> SET

drop owned by current_user;
--> DROP OWNED

select pg_has_role('dg_bob', 'member');
--> t

-- Without CASCADE, another role's view keeps its table.
set role dg_ann;
--> SET

create table base (a int);
--> CREATE TABLE

grant select on base to dg_bob;
--> GRANT

set role dg_bob;
--> SET

create view on_base as table base;
--> CREATE VIEW

set role dg_ann;
--> SET

drop owned by current_user;
--! 2BP01 cannot drop table base because other objects depend on it
--. DETAIL: view on_base depends on table base
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop owned by current_user cascade;
--> DROP OWNED

-- The new owner needs CREATE on the schema of a function, and nothing changes if one object is refused.
reset role;
--> RESET

create schema dg_closed;
--> CREATE SCHEMA

create function dg_closed.g() returns int language sql return 1;
--> CREATE FUNCTION

create table dg_closed.u ();
--> CREATE TABLE

alter table dg_closed.u owner to dg_bob;
--> ALTER TABLE

alter function dg_closed.g owner to dg_bob;
--> ALTER FUNCTION

set role dg_lead;
--> SET

reassign owned by dg_bob to dg_cat;
--! 42501 permission denied for schema dg_closed

select tableowner from pg_tables where schemaname = 'dg_closed';
--> dg_bob

reset role;
--> RESET

drop function dg_closed.g;
--> DROP FUNCTION

set role dg_lead;
--> SET

reassign owned by dg_bob to dg_cat;
--> REASSIGN OWNED

select tableowner from pg_tables where schemaname = 'dg_closed';
--> dg_cat

-- A publication needs CREATE on the database, and one of all tables a superuser.
reset role;
--> RESET

create publication dg_some;
--> CREATE PUBLICATION

alter publication dg_some owner to dg_bob;
--> ALTER PUBLICATION

set role dg_lead;
--> SET

reassign owned by dg_bob to dg_cat;
--! 42501 permission denied for database postgres

reset role;
--> RESET

drop publication dg_some;
--> DROP PUBLICATION

-- A server needs USAGE on its wrapper.
create foreign data wrapper dg_wrapper;
--> CREATE FOREIGN DATA WRAPPER

create server dg_server foreign data wrapper dg_wrapper;
--> CREATE SERVER

alter server dg_server owner to dg_bob;
--> ALTER SERVER

set role dg_lead;
--> SET

reassign owned by dg_bob to dg_cat;
--! 42501 permission denied for foreign-data wrapper dg_wrapper

-- A user mapping goes with its role's DROP OWNED.
reset role;
--> RESET

create user mapping for dg_ann server dg_server;
--> CREATE USER MAPPING

create user mapping for public server dg_server;
--> CREATE USER MAPPING

set role dg_ann;
--> SET

drop owned by current_user;
--> DROP OWNED

select usename from pg_user_mappings where srvname = 'dg_server' order by 1;
--> public

reset role;
--> RESET

drop foreign data wrapper dg_wrapper cascade;
--> DROP FOREIGN DATA WRAPPER

-- A schema needs CREATE on the database, and goes with the objects of others only under CASCADE.
alter schema dg_closed owner to dg_bob;
--> ALTER SCHEMA

set role dg_lead;
--> SET

reassign owned by dg_bob to dg_cat;
--! 42501 permission denied for database postgres

drop owned by dg_bob;
--! 2BP01 cannot drop schema dg_closed because other objects depend on it
--. DETAIL: table dg_closed.u depends on schema dg_closed
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop owned by dg_bob cascade;
--> DROP OWNED

reset role;
--> RESET

drop view acls;
--> DROP VIEW

drop owned by dg_owner, dg_ann, dg_bob, dg_cat, dg_boss, dg_lead;
--> DROP OWNED

drop role dg_owner, dg_ann, dg_bob, dg_cat, dg_boss, dg_lead;
--> DROP ROLE
