-- A command that acts on many objects checks each of them.
create role mo_ann;
--> CREATE ROLE

create role mo_bob;
--> CREATE ROLE

create role mo_cat;
--> CREATE ROLE

create schema mo;
--> CREATE SCHEMA

grant all on schema mo to public;
--> GRANT

set search_path = mo;
--> SET

set role mo_ann;
--> SET

create table a1 (id int primary key);
--> CREATE TABLE

create sequence a2;
--> CREATE SEQUENCE

create function a3() returns int language sql return 1;
--> CREATE FUNCTION

create procedure a4() language sql as '';
--> CREATE PROCEDURE

set role mo_bob;
--> SET

create table b1 (id int);
--> CREATE TABLE

create sequence b2;
--> CREATE SEQUENCE

create function b3() returns int language sql return 1;
--> CREATE FUNCTION

create procedure b4() language sql as '';
--> CREATE PROCEDURE

revoke all on function b3 from public;
--> REVOKE

-- ALL ... IN SCHEMA fails at an object on which the role has no privilege, and warns of one that it cannot pass on.
set role mo_ann;
--> SET

grant select on all tables in schema mo to mo_cat;
--! 42501 permission denied for table b1

revoke select on all tables in schema mo from mo_bob;
--! 42501 permission denied for table b1

grant usage on all sequences in schema mo to mo_cat;
--! 42501 permission denied for sequence b2

grant execute on all functions in schema mo to mo_cat;
--! 42501 permission denied for function b3

grant execute on all procedures in schema mo to mo_cat;
--> GRANT
--. WARNING: no privileges were granted for "b4"

revoke execute on all routines in schema mo from public;
--! 42501 permission denied for function b3

grant select (id) on all tables in schema mo to mo_cat;
--! 42501 permission denied for column "id" of relation "b1"

set role mo_bob;
--> SET

grant select on b1 to mo_ann;
--> GRANT

grant update on b1 to mo_cat;
--> GRANT

set role mo_ann;
--> SET

grant all on all tables in schema mo to mo_cat;
--> GRANT
--. WARNING: no privileges were granted for "b1"

revoke all on all tables in schema mo from mo_cat, mo_bob cascade;
--> REVOKE
--. WARNING: no privileges could be revoked for "b1"
--- WARNING: no privileges could be revoked for column "tableoid" of relation "b1"
--- WARNING: no privileges could be revoked for column "cmax" of relation "b1"
--- WARNING: no privileges could be revoked for column "xmax" of relation "b1"
--- WARNING: no privileges could be revoked for column "cmin" of relation "b1"
--- WARNING: no privileges could be revoked for column "xmin" of relation "b1"
--- WARNING: no privileges could be revoked for column "ctid" of relation "b1"
--- WARNING: no privileges could be revoked for column "id" of relation "b1"

select relname, relacl from pg_class where relnamespace = 'mo'::regnamespace and relkind = 'r' order by 1;
--> a1|{mo_ann=arwdDxt/mo_ann}
--> b1|{mo_bob=arwdDxt/mo_bob,mo_ann=r/mo_bob,mo_cat=w/mo_bob}

reset role;
--> RESET

create schema mo_closed;
--> CREATE SCHEMA

create table mo_closed.t ();
--> CREATE TABLE

alter table mo_closed.t owner to mo_ann;
--> ALTER TABLE

set role mo_ann;
--> SET

grant select on all tables in schema mo_closed to mo_cat;
--! 42501 permission denied for schema mo_closed

alter default privileges in schema mo_closed grant select on tables to mo_cat;
--> ALTER DEFAULT PRIVILEGES

alter default privileges for role mo_ann, mo_bob grant select on tables to mo_cat;
--! 42501 must be member of role "mo_bob"

-- REVOKE ... CASCADE follows only the grants that rest on the revoked one.
grant select on a1 to mo_bob, mo_cat with grant option;
--> GRANT

set role mo_bob;
--> SET

grant select on a1 to public;
--> GRANT

revoke select on a1 from mo_cat cascade;
--> REVOKE

set role mo_ann;
--> SET

revoke select on a1 from mo_bob;
--! 2BP01 dependent privileges exist
--. HINT: Use CASCADE to revoke them too.

revoke select on a1 from mo_bob cascade;
--> REVOKE

select relacl from pg_class where oid = 'a1'::regclass;
--> {mo_ann=arwdDxt/mo_ann,mo_cat=r*/mo_ann}

-- TRUNCATE checks each named table and each referencing one, but not children.
grant references on a1 to mo_bob;
--> GRANT

insert into a1 values (1);
--> INSERT 0 1

set role mo_bob;
--> SET

alter table b1 add foreign key (id) references a1;
--> ALTER TABLE

insert into b1 values (1);
--> INSERT 0 1

set role mo_ann;
--> SET

truncate a1, b1;
--! 42501 permission denied for table b1

truncate a1 cascade;
--! 42501 permission denied for table b1
--. NOTICE: truncate cascades to table "b1"

reset role;
--> RESET

alter table b1 add n serial;
--> ALTER TABLE

grant truncate on b1 to mo_ann;
--> GRANT

set role mo_ann;
--> SET

truncate a1 restart identity cascade;
--! 42501 must be owner of sequence b1_n_seq
--. NOTICE: truncate cascades to table "b1"

truncate a1 cascade;
--> TRUNCATE TABLE
--. NOTICE: truncate cascades to table "b1"

-- DROP and LOCK check each named object.
drop table a1, b1;
--! 42501 must be owner of table b1

drop sequence a2, b2;
--! 42501 must be owner of sequence b2

drop function a3, b3;
--! 42501 must be owner of function b3

drop schema mo_closed, mo cascade;
--! 42501 must be owner of schema mo_closed

do 'begin lock a1, b1; end';
--> DO

drop role mo_cat;
--! 42501 permission denied to drop role

-- Maintenance skips the tables of other roles.
vacuum a1, b1;
--> VACUUM
--. WARNING: skipping "b1" --- only table or database owner can vacuum it

analyze a1, b1;
--> ANALYZE
--. WARNING: skipping "b1" --- only table or database owner can analyze it

vacuum full b1;
--> VACUUM
--. WARNING: skipping "b1" --- only table or database owner can vacuum it

reindex schema mo;
--! 42501 must be owner of schema mo

reindex table b1;
--! 42501 must be owner of table b1

cluster b1;
--! 42501 must be owner of table b1

-- A parent's owner reaches the children of other roles only where PostgreSQL lets it.
reset role;
--> RESET

create table parent (id int, v int);
--> CREATE TABLE

create table child () inherits (parent);
--> CREATE TABLE

alter table parent owner to mo_ann;
--> ALTER TABLE

alter table child owner to mo_bob;
--> ALTER TABLE

create table whole (id int, v int) partition by list (id);
--> CREATE TABLE

create table part partition of whole for values in (1);
--> CREATE TABLE

alter table whole owner to mo_ann;
--> ALTER TABLE

alter table part owner to mo_bob;
--> ALTER TABLE

alter table child enable row level security;
--> ALTER TABLE

alter table part enable row level security;
--> ALTER TABLE

create policy p on child as restrictive using (v > 0);
--> CREATE POLICY

create policy p on part as restrictive using (v > 0);
--> CREATE POLICY

set role mo_ann;
--> SET

alter table parent add w int;
--! 42501 must be owner of table child

alter table parent alter v set default 1;
--! 42501 must be owner of table child

alter table parent alter v set not null;
--! 42501 must be owner of table child

alter table parent alter v drop not null;
--! 42501 must be owner of table child

alter table parent alter id type bigint;
--! 42501 must be owner of table child

alter table parent add check (v > 0);
--! 42501 must be owner of table child

alter table parent rename v to x;
--! 42501 must be owner of table child

alter table parent alter v set statistics 5;
--! 42501 must be owner of table child

alter table parent alter v set storage plain;
--! 42501 must be owner of table child

alter table whole add w int;
--! 42501 must be owner of table part

alter table whole alter v set default 1;
--! 42501 must be owner of table part

alter table whole alter v set not null;
--! 42501 must be owner of table part

alter table whole alter v type bigint;
--! 42501 must be owner of table part

alter table whole add check (v > 0);
--! 42501 must be owner of table part

alter table whole rename v to x;
--! 42501 must be owner of table part

alter table whole add primary key (id);
--! 42501 must be owner of table part

alter table whole add foreign key (id) references a1;
--> ALTER TABLE

alter table whole disable row level security;
--> ALTER TABLE

alter table parent no force row level security;
--> ALTER TABLE

drop policy p on part;
--! 42501 must be owner of relation part

alter table child no inherit parent;
--! 42501 must be owner of table child

alter table whole attach partition b1 for values in (2);
--! 42501 must be owner of table b1

create index on whole (v);
--> CREATE INDEX

reindex table whole;
--> REINDEX

analyze whole;
--> ANALYZE
--. WARNING: skipping "part" --- only table or database owner can analyze it

analyze parent;
--> ANALYZE

vacuum whole;
--> VACUUM
--. WARNING: skipping "part" --- only table or database owner can vacuum it

cluster whole using whole_v_idx;
--> CLUSTER

create function noop() returns trigger language plpgsql as 'begin return new; end';
--> CREATE FUNCTION

create trigger noop before insert on whole for each row execute function noop();
--! 42501 permission denied for table part

reset role;
--> RESET

create trigger guard before insert on whole for each row execute function noop();
--> CREATE TRIGGER

alter table parent add constraint positive check (v > 0);
--> ALTER TABLE

alter table parent add constraint later check (v < 9) not valid;
--> ALTER TABLE

set role mo_ann;
--> SET

alter table whole disable trigger guard;
--> ALTER TABLE

alter trigger guard on whole rename to other;
--> ALTER TRIGGER

alter table parent drop constraint positive;
--! 42501 must be owner of table child

alter table parent rename constraint later to sooner;
--! 42501 must be owner of table child

truncate parent, whole;
--> TRUNCATE TABLE

grant select on whole, parent to mo_cat;
--> GRANT

select has_table_privilege('mo_cat', 'part', 'select'), has_table_privilege('mo_cat', 'child', 'select');
--> f|f

select relname, relrowsecurity, (select count(*) from pg_policy where polrelid = c.oid) from pg_class c where relname in ('part', 'child') and relnamespace = 'mo'::regnamespace order by 1;
--> child|t|1
--> part|t|1

-- ALTER TYPE ... CASCADE needs the typed tables.
create type shape as (a int);
--> CREATE TYPE

set role mo_bob;
--> SET

create table shaped of shape;
--> CREATE TABLE

set role mo_ann;
--> SET

alter type shape add attribute b int cascade;
--! 42501 must be owner of table shaped

alter type shape rename attribute a to c cascade;
--! 42501 must be owner of table shaped

alter type shape alter attribute a type bigint cascade;
--! 42501 must be owner of table shaped

alter type shape drop attribute a cascade;
--! 42501 must be owner of table shaped

-- A publication needs each of its tables, and a superuser for a schema or all tables.
reset role;
--> RESET

do $$begin execute format('grant create on database %I to mo_ann', current_database()); end$$;
--> DO

set role mo_ann;
--> SET

set client_min_messages = error;
--> SET

create publication mo_p for table a1, b1;
--! 42501 must be owner of table b1

create publication mo_p for table parent;
--! 42501 must be owner of table child

create publication mo_p for tables in schema mo;
--! 42501 must be superuser to create FOR TABLES IN SCHEMA publication

create publication mo_p for all tables;
--! 42501 must be superuser to create FOR ALL TABLES publication

create publication mo_p for table only parent, whole;
--> CREATE PUBLICATION

alter publication mo_p add table b1;
--! 42501 must be owner of table b1

alter publication mo_p set table a1, b1;
--! 42501 must be owner of table b1

alter publication mo_p set table parent;
--! 42501 must be owner of table child

alter publication mo_p add tables in schema mo;
--! 42501 must be superuser to add or set schemas

alter publication mo_p set tables in schema mo;
--! 42501 must be superuser to add or set schemas

-- CREATE SCHEMA checks each of its elements.
create schema mo_new create view v as select 1 grant update on mo.b2 to mo_ann;
--! 42501 permission denied for sequence b2

create schema mo_new authorization mo_bob;
--! 42501 must be member of role "mo_bob"

reset role;
--> RESET

drop schema mo, mo_closed cascade;
--> DROP SCHEMA

drop owned by mo_ann, mo_bob, mo_cat;
--> DROP OWNED

drop role mo_ann, mo_bob, mo_cat;
--> DROP ROLE
