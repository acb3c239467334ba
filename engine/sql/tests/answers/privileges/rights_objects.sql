create role rights_anna;
--> CREATE ROLE

create role rights_bert;
--> CREATE ROLE

-- Schemas.
create schema rights_s;
--> CREATE SCHEMA

create table rights_s.t (a int);
--> CREATE TABLE

grant select on rights_s.t to rights_anna;
--> GRANT

set role rights_anna;
--> SET

select * from rights_s.t;
--! 42501 permission denied for schema rights_s

create table rights_s.mine (a int);
--! 42501 permission denied for schema rights_s

create schema rights_of_anna;
--! 42501 permission denied for database postgres

reset role;
--> RESET

grant usage on schema rights_s to rights_anna;
--> GRANT

set role rights_anna;
--> SET

select * from rights_s.t;

create table rights_s.mine (a int);
--! 42501 permission denied for schema rights_s

create view rights_s.v as select 1;
--! 42501 permission denied for schema rights_s

create function rights_s.f() returns int language sql as 'select 1';
--! 42501 permission denied for schema rights_s

create type rights_s.e as enum ('a');
--! 42501 permission denied for schema rights_s

create sequence rights_s.q;
--! 42501 permission denied for schema rights_s

reset role;
--> RESET

grant create on schema rights_s to rights_anna;
--> GRANT

set role rights_anna;
--> SET

create table rights_s.mine (id serial primary key, a int);
--> CREATE TABLE

create view rights_s.v as select * from rights_s.mine;
--> CREATE VIEW

create function rights_s.f() returns int language sql as 'select 1';
--> CREATE FUNCTION

create type rights_s.e as enum ('a');
--> CREATE TYPE

create domain rights_s.d as int;
--> CREATE DOMAIN

reset role;
--> RESET

select relname, relowner::regrole from pg_class where relnamespace = 'rights_s'::regnamespace order by 1;
--> mine|rights_anna
--> mine_id_seq|rights_anna
--> mine_pkey|rights_anna
--> t|postgres
--> v|rights_anna

select proowner::regrole, proacl from pg_proc where proname = 'f' and pronamespace = 'rights_s'::regnamespace;
--> rights_anna|-

select typname, typowner::regrole from pg_type where typname in ('e', 'd', '_e') and typnamespace = 'rights_s'::regnamespace order by 1;
--> _e|rights_anna
--> d|rights_anna
--> e|rights_anna

select nspacl from pg_namespace where nspname = 'rights_s';
--> {postgres=UC/postgres,rights_anna=UC/postgres}

set role rights_bert;
--> SET

drop table rights_s.mine;
--! 42501 permission denied for schema rights_s

reset role;
--> RESET

grant usage on schema rights_s to rights_bert;
--> GRANT

set role rights_bert;
--> SET

drop table rights_s.mine;
--! 42501 must be owner of table mine

drop view rights_s.v;
--! 42501 must be owner of view v

drop function rights_s.f();
--! 42501 must be owner of function rights_s.f

drop type rights_s.e;
--! 42501 must be owner of type rights_s.e

drop domain rights_s.d;
--! 42501 must be owner of type rights_s.d

drop sequence rights_s.mine_id_seq;
--! 42501 must be owner of sequence mine_id_seq

drop index rights_s.mine_pkey;
--! 42501 must be owner of index mine_pkey

drop schema rights_s;
--! 42501 must be owner of schema rights_s

alter table rights_s.mine rename to other;
--! 42501 must be owner of table mine

alter view rights_s.v rename to other;
--! 42501 must be owner of view v

alter function rights_s.f() rename to other;
--! 42501 must be owner of function f

alter type rights_s.e rename to other;
--! 42501 must be owner of type rights_s.e

alter type rights_s.e add value 'b';
--! 42501 must be owner of type rights_s.e

alter domain rights_s.d set not null;
--! 42501 must be owner of type rights_s.d

alter sequence rights_s.mine_id_seq restart;
--! 42501 must be owner of sequence mine_id_seq

alter schema rights_s rename to other;
--! 42501 must be owner of schema rights_s

alter index rights_s.mine_pkey rename to other;
--! 42501 must be owner of index mine_pkey

create or replace view rights_s.v as select 1 as id, 2 as a;
--! 42501 permission denied for schema rights_s

create or replace function rights_s.f() returns int language sql as 'select 2';
--! 42501 permission denied for schema rights_s

alter table rights_s.mine owner to rights_bert;
--! 42501 must be owner of table mine

reset role;
--> RESET

-- Whoever owns the schema drops what is in it.
create schema authorization rights_bert;
--> CREATE SCHEMA

select nspname, nspowner::regrole, nspacl from pg_namespace where nspname = 'rights_bert';
--> rights_bert|rights_bert|-

grant all on schema rights_bert to rights_anna;
--> GRANT

set role rights_anna;
--> SET

create table rights_bert.annas (a int);
--> CREATE TABLE

reset role;
--> RESET

set role rights_bert;
--> SET

alter table rights_bert.annas add b int;
--! 42501 must be owner of table annas

drop table rights_bert.annas;
--> DROP TABLE

reset role;
--> RESET

drop schema rights_bert;
--> DROP SCHEMA

-- Owners.
alter table rights_s.mine owner to rights_bert;
--> ALTER TABLE

select relname, relowner::regrole from pg_class where relnamespace = 'rights_s'::regnamespace order by 1;
--> mine|rights_bert
--> mine_id_seq|rights_bert
--> mine_pkey|rights_bert
--> t|postgres
--> v|rights_anna

alter sequence rights_s.mine_id_seq owner to rights_anna;
--! 0A000 cannot change owner of sequence "mine_id_seq"
--. DETAIL: Sequence "mine_id_seq" is linked to table "mine".

alter table rights_s.mine owner to rights_nobody;
--! 42704 role "rights_nobody" does not exist

set role rights_bert;
--> SET

alter table rights_s.mine owner to rights_anna;
--! 42501 must be member of role "rights_anna"

reset role;
--> RESET

grant rights_anna to rights_bert;
--> GRANT ROLE

set role rights_bert;
--> SET

alter table rights_s.mine owner to rights_anna;
--> ALTER TABLE

reset role;
--> RESET

revoke rights_anna from rights_bert;
--> REVOKE ROLE

-- Types.
revoke usage on type rights_s.e from public;
--> REVOKE

revoke usage on domain rights_s.d from public;
--> REVOKE

revoke usage on domain rights_s.e from public;
--! 42809 "e" is not a domain

grant create on schema rights_s to rights_bert;
--> GRANT

set role rights_bert;
--> SET

create table rights_s.typed (e rights_s.e);
--! 42501 permission denied for type rights_s.e

create table rights_s.typed (e rights_s.e[]);
--! 42501 permission denied for type rights_s.e

create table rights_s.typed (d rights_s.d);
--! 42501 permission denied for type rights_s.d

create function rights_s.g(rights_s.e) returns int language sql as 'select 1';
--! 42501 permission denied for type rights_s.e

select 'a'::rights_s.e;
--> a

reset role;
--> RESET

grant usage on type rights_s.e to rights_bert;
--> GRANT

select typacl from pg_type where typname = 'e' and typnamespace = 'rights_s'::regnamespace;
--> {rights_anna=U/rights_anna,rights_bert=U/rights_anna}

set role rights_bert;
--> SET

create table rights_s.typed (e rights_s.e);
--> CREATE TABLE

reset role;
--> RESET

-- Sequences.
create sequence rights_s.q;
--> CREATE SEQUENCE

set role rights_bert;
--> SET

select nextval('rights_s.q');
--! 42501 permission denied for sequence q

select last_value from rights_s.q;
--! 42501 permission denied for sequence q

select setval('rights_s.q', 5);
--! 42501 permission denied for sequence q

reset role;
--> RESET

grant usage on sequence rights_s.q to rights_bert;
--> GRANT

grant insert on sequence rights_s.q to rights_bert;
--! 0LP01 invalid privilege type INSERT for sequence

grant select on sequence rights_s.mine to rights_bert;
--! 42809 "mine" is not a sequence

set role rights_bert;
--> SET

select nextval('rights_s.q');
--> 1

select currval('rights_s.q');
--> 1

select last_value from rights_s.q;
--! 42501 permission denied for sequence q

select setval('rights_s.q', 5);
--! 42501 permission denied for sequence q

reset role;
--> RESET

grant all on sequence rights_s.q to rights_bert;
--> GRANT

select relacl from pg_class where oid = 'rights_s.q'::regclass;
--> {postgres=rwU/postgres,rights_bert=rwU/postgres}

set role rights_bert;
--> SET

select setval('rights_s.q', 5);
--> 5

reset role;
--> RESET

-- A serial column draws with the rights of who inserts, an identity column for everybody.
create table rights_s.serials (id serial, a int);
--> CREATE TABLE

create table rights_s.identities (id int generated always as identity, a int);
--> CREATE TABLE

grant insert on rights_s.serials, rights_s.identities to rights_bert;
--> GRANT

set role rights_bert;
--> SET

insert into rights_s.serials (a) values (1);
--! 42501 permission denied for sequence serials_id_seq

insert into rights_s.serials (id, a) values (1, 1);
--> INSERT 0 1

insert into rights_s.identities (a) values (1);
--> INSERT 0 1

reset role;
--> RESET

grant usage on all sequences in schema rights_s to rights_bert;
--> GRANT

set role rights_bert;
--> SET

insert into rights_s.serials (a) values (1);
--> INSERT 0 1

reset role;
--> RESET

-- Foreign keys.
create table rights_s.parent (id int primary key, other int unique);
--> CREATE TABLE

insert into rights_s.parent values (1, 1);
--> INSERT 0 1

set role rights_bert;
--> SET

create table rights_s.child (id int references rights_s.parent);
--! 42501 permission denied for table parent

reset role;
--> RESET

grant references (id) on rights_s.parent to rights_bert;
--> GRANT

set role rights_bert;
--> SET

create table rights_s.child (id int references rights_s.parent (other));
--! 42501 permission denied for table parent

create table rights_s.child (id int references rights_s.parent);
--> CREATE TABLE

insert into rights_s.child values (1);
--> INSERT 0 1

insert into rights_s.child values (2);
--! 23503 insert or update on table "child" violates foreign key constraint "child_id_fkey"
--. DETAIL: Key (id)=(2) is not present in table "parent".

select * from rights_s.parent;
--! 42501 permission denied for table parent

reset role;
--> RESET

-- Triggers.
create function rights_s.fired() returns trigger language plpgsql as 'begin return new; end';
--> CREATE FUNCTION

revoke execute on function rights_s.fired() from public;
--> REVOKE

set role rights_bert;
--> SET

create trigger x before insert on rights_s.parent for each row execute function rights_s.fired();
--! 42501 permission denied for table parent

reset role;
--> RESET

grant trigger on rights_s.parent to rights_bert;
--> GRANT

set role rights_bert;
--> SET

create trigger x before insert on rights_s.parent for each row execute function rights_s.fired();
--! 42501 permission denied for function rights_s.fired

reset role;
--> RESET

grant execute on function rights_s.fired() to rights_bert;
--> GRANT

set role rights_bert;
--> SET

create trigger x before insert on rights_s.parent for each row execute function rights_s.fired();
--> CREATE TRIGGER

drop trigger x on rights_s.parent;
--! 42501 must be owner of relation parent

reset role;
--> RESET

-- Temporary tables.
set role rights_bert;
--> SET

create temp table rights_temp (a int);
--> CREATE TABLE

insert into rights_temp values (1);
--> INSERT 0 1

select * from rights_temp;
--> 1

drop table rights_temp;
--> DROP TABLE

reset role;
--> RESET

-- What belongs to a role keeps it.
drop role rights_anna;
--! 2BP01 role "rights_anna" cannot be dropped because some objects depend on it
--. DETAIL: privileges for schema rights_s
--. DETAIL: privileges for table rights_s.t
--. DETAIL: owner of sequence rights_s.mine_id_seq
--. DETAIL: owner of table rights_s.mine
--. DETAIL: owner of view rights_s.v
--. DETAIL: owner of function rights_s.f()
--. DETAIL: owner of type rights_s.e
--. DETAIL: owner of type rights_s.d

grant select on rights_s.identities to rights_anna;
--> GRANT

reassign owned by rights_anna to rights_bert;
--> REASSIGN OWNED

select relname, relowner::regrole from pg_class where relnamespace = 'rights_s'::regnamespace order by 1;
--> child|rights_bert
--> identities|postgres
--> identities_id_seq|postgres
--> mine|rights_bert
--> mine_id_seq|rights_bert
--> mine_pkey|rights_bert
--> parent|postgres
--> parent_other_key|postgres
--> parent_pkey|postgres
--> q|postgres
--> serials|postgres
--> serials_id_seq|postgres
--> t|postgres
--> typed|rights_bert
--> v|rights_bert

drop role rights_anna;
--! 2BP01 role "rights_anna" cannot be dropped because some objects depend on it
--. DETAIL: privileges for schema rights_s
--. DETAIL: privileges for table rights_s.t
--. DETAIL: privileges for table rights_s.identities

drop owned by rights_anna;
--> DROP OWNED

drop role rights_anna;
--> DROP ROLE

drop owned by rights_bert;
--> DROP OWNED

select relname, relowner::regrole from pg_class where relnamespace = 'rights_s'::regnamespace order by 1;
--> identities|postgres
--> identities_id_seq|postgres
--> parent|postgres
--> parent_other_key|postgres
--> parent_pkey|postgres
--> q|postgres
--> serials|postgres
--> serials_id_seq|postgres
--> t|postgres

drop role rights_bert;
--> DROP ROLE

drop schema rights_s cascade;
--> DROP SCHEMA
--. NOTICE: drop cascades to 6 other objects
--. DETAIL: drop cascades to table rights_s.t
--. DETAIL: drop cascades to sequence rights_s.q
--. DETAIL: drop cascades to table rights_s.serials
--. DETAIL: drop cascades to table rights_s.identities
--. DETAIL: drop cascades to table rights_s.parent
--. DETAIL: drop cascades to function rights_s.fired()
