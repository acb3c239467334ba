-- Commands for a whole database, and CASCADE, reach the objects of other roles only as far as PostgreSQL lets them.
create role wd_ann;
--> CREATE ROLE

create role wd_bob;
--> CREATE ROLE

create role wd_cat;
--> CREATE ROLE

create role wd_lead in role wd_ann, wd_cat;
--> CREATE ROLE

grant all on schema answers to public;
--> GRANT

set role wd_ann;
--> SET

create table own (id int primary key);
--> CREATE TABLE

insert into own values (1);
--> INSERT 0 1

alter table own cluster on own_pkey;
--> ALTER TABLE

set role wd_bob;
--> SET

create table other (id int primary key);
--> CREATE TABLE

insert into other values (1);
--> INSERT 0 1

alter table other cluster on other_pkey;
--> ALTER TABLE

reset role;
--> RESET

create table before as select oid, relname, pg_relation_filenode(oid) as node from pg_class where relname in ('own', 'other') and relnamespace = 'answers'::regnamespace;
--> SELECT 2

grant select on before to public;
--> GRANT

set role wd_ann;
--> SET

set client_min_messages = error;
--> SET

analyze;
--> ANALYZE

select relname, reltuples > 0 from pg_class where oid in ('own'::regclass, 'other'::regclass) and relname = 'own';
--> own|t

cluster;
--> CLUSTER

select relname, node <> pg_relation_filenode(oid) from before order by 1;
--> other|f
--> own|t

vacuum full;
--> VACUUM

select relname, node <> pg_relation_filenode(oid) from before order by 1;
--> other|f
--> own|t

reindex schema answers;
--! 42501 must be owner of schema answers

-- A policy that uses an object of the role keeps that object, unless CASCADE is given.
create function allowed(int) returns bool language sql return true;
--> CREATE FUNCTION

grant select on own to wd_bob;
--> GRANT

set role wd_bob;
--> SET

create policy by_function on other as restrictive using (allowed(id));
--> CREATE POLICY

create policy by_table on other as restrictive using (id in (table own));
--> CREATE POLICY

create view guarded with (security_barrier) as select * from other where allowed(id);
--> CREATE VIEW

set role wd_ann;
--> SET

drop owned by current_user;
--! 2BP01 cannot drop desired object(s) because other objects depend on them
--- DETAIL: policy by_table on table other depends on table own
--. DETAIL: policy by_function on table other depends on function allowed(integer)
--. DETAIL: view guarded depends on function allowed(integer)
--+ DETAIL: policy by_table on table other depends on table own
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop function allowed;
--! 2BP01 cannot drop function allowed(integer) because other objects depend on it
--. DETAIL: policy by_function on table other depends on function allowed(integer)
--. DETAIL: view guarded depends on function allowed(integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop table own;
--! 2BP01 cannot drop table own because other objects depend on it
--. DETAIL: policy by_table on table other depends on table own
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table own drop id;
--! 2BP01 cannot drop column id of table own because other objects depend on it
--. DETAIL: policy by_table on table other depends on column id of table own
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

select polname from pg_policy where polrelid = 'other'::regclass order by 1;
--> by_function
--> by_table

drop owned by current_user cascade;
--> DROP OWNED

select polname from pg_policy where polrelid = 'other'::regclass order by 1;

select to_regclass('guarded');
--> -

-- Privileges on the database stay unless the current role could revoke them.
reset role;
--> RESET

do $$begin execute format('grant create on database %I to wd_ann', current_database()); end$$;
--> DO

set role wd_ann;
--> SET

drop owned by current_user;
--> DROP OWNED

select has_database_privilege(current_database(), 'create');
--> t

-- A table goes with its partitions, whoever owns them, but not with its children.
create table whole (id int) partition by list (id);
--> CREATE TABLE

create table parent (id int);
--> CREATE TABLE

reset role;
--> RESET

create table part partition of whole default;
--> CREATE TABLE

create table child () inherits (parent);
--> CREATE TABLE

alter table part owner to wd_bob;
--> ALTER TABLE

alter table child owner to wd_bob;
--> ALTER TABLE

set role wd_lead;
--> SET

reassign owned by wd_ann to wd_cat;
--> REASSIGN OWNED

select tablename, tableowner from pg_tables where tablename in ('whole', 'part', 'parent', 'child') and schemaname = 'answers' order by 1;
--> child|wd_bob
--> parent|wd_cat
--> part|wd_bob
--> whole|wd_cat

drop owned by wd_cat;
--! 2BP01 cannot drop desired object(s) because other objects depend on them
--. DETAIL: table child depends on table parent
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop table whole;
--> DROP TABLE

select to_regclass('part'), to_regclass('child');
--> -|child

-- GRANT and REVOKE of several roles check each of them.
reset role;
--> RESET

grant wd_cat to wd_ann with admin option;
--> GRANT ROLE

set role wd_ann;
--> SET

grant wd_cat, wd_lead to wd_bob;
--! 42501 must have admin option on role "wd_lead"

revoke wd_cat, wd_ann from wd_lead;
--! 42501 must have admin option on role "wd_ann"

alter group wd_ann drop user wd_lead;
--! 42501 permission denied

reset role;
--> RESET

drop owned by wd_ann, wd_bob, wd_cat, wd_lead cascade;
--> DROP OWNED

drop role wd_ann, wd_bob, wd_cat, wd_lead;
--> DROP ROLE
