create role rights_anna;
--> CREATE ROLE

create role rights_bert;
--> CREATE ROLE

create schema rights_later;
--> CREATE SCHEMA

grant usage, create on schema rights_later to rights_anna, rights_bert;
--> GRANT

alter default privileges for role rights_anna grant select on tables to rights_bert;
--> ALTER DEFAULT PRIVILEGES

alter default privileges for role rights_anna in schema rights_later grant insert on tables to public;
--> ALTER DEFAULT PRIVILEGES

alter default privileges for role rights_anna revoke execute on functions from public;
--> ALTER DEFAULT PRIVILEGES

alter default privileges for role rights_anna in schema rights_later grant usage on sequences to rights_bert;
--> ALTER DEFAULT PRIVILEGES

alter default privileges for role rights_anna grant usage on schemas to rights_bert;
--> ALTER DEFAULT PRIVILEGES

alter default privileges for role rights_anna in schema rights_later grant usage on schemas to rights_bert;
--! 0LP01 cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS

alter default privileges for role rights_anna grant execute on tables to rights_bert;
--! 0LP01 invalid privilege type EXECUTE for relation

alter default privileges for role rights_anna grant select (a) on tables to rights_bert;
--! 0LP01 default privileges cannot be set for columns

select defaclrole::regrole, defaclnamespace::regnamespace, defaclobjtype, defaclacl from pg_default_acl order by 1, 2, 3;
--> rights_anna|-|f|{rights_anna=X/rights_anna}
--> rights_anna|-|n|{rights_anna=UC/rights_anna,rights_bert=U/rights_anna}
--> rights_anna|-|r|{rights_anna=arwdDxt/rights_anna,rights_bert=r/rights_anna}
--> rights_anna|rights_later|S|{rights_bert=U/rights_anna}
--> rights_anna|rights_later|r|{=a/rights_anna}

set role rights_anna;
--> SET

create table rights_later.t (id serial, a int);
--> CREATE TABLE

create function rights_later.f() returns int language sql as 'select 1';
--> CREATE FUNCTION

create view rights_later.v as select 1 as a;
--> CREATE VIEW

reset role;
--> RESET

select relname, relacl from pg_class where relnamespace = 'rights_later'::regnamespace order by 1;
--> t|{=a/rights_anna,rights_anna=arwdDxt/rights_anna,rights_bert=r/rights_anna}
--> t_id_seq|{rights_anna=rwU/rights_anna,rights_bert=U/rights_anna}
--> v|{=a/rights_anna,rights_anna=arwdDxt/rights_anna,rights_bert=r/rights_anna}

select proacl from pg_proc where pronamespace = 'rights_later'::regnamespace;
--> {rights_anna=X/rights_anna}

set role rights_bert;
--> SET

select count(*) from rights_later.t;
--> 0

insert into rights_later.t (a) values (1);
--> INSERT 0 1

select rights_later.f();
--! 42501 permission denied for function f

alter default privileges for role rights_anna grant select on tables to rights_bert;
--! 42501 must be member of role "rights_anna"

alter default privileges grant select on tables to rights_anna;
--> ALTER DEFAULT PRIVILEGES

create table rights_later.u (a int);
--> CREATE TABLE

reset role;
--> RESET

select relacl from pg_class where oid = 'rights_later.u'::regclass;
--> {rights_anna=r/rights_bert,rights_bert=arwdDxt/rights_bert}

alter default privileges for role rights_bert revoke select on tables from rights_anna;
--> ALTER DEFAULT PRIVILEGES

alter default privileges for role rights_anna grant execute on functions to public;
--> ALTER DEFAULT PRIVILEGES

select defaclrole::regrole, defaclnamespace::regnamespace, defaclobjtype, defaclacl from pg_default_acl order by 1, 2, 3;
--> rights_anna|-|n|{rights_anna=UC/rights_anna,rights_bert=U/rights_anna}
--> rights_anna|-|r|{rights_anna=arwdDxt/rights_anna,rights_bert=r/rights_anna}
--> rights_anna|rights_later|S|{rights_bert=U/rights_anna}
--> rights_anna|rights_later|r|{=a/rights_anna}

drop role rights_anna;
--! 2BP01 role "rights_anna" cannot be dropped because some objects depend on it
--. DETAIL: privileges for schema rights_later
--- DETAIL: owner of default privileges on new relations belonging to role rights_anna
--- DETAIL: owner of default privileges on new relations belonging to role rights_anna in schema rights_later
--- DETAIL: owner of default privileges on new sequences belonging to role rights_anna in schema rights_later
--- DETAIL: owner of default privileges on new schemas belonging to role rights_anna
--. DETAIL: owner of sequence rights_later.t_id_seq
--. DETAIL: owner of table rights_later.t
--. DETAIL: owner of function rights_later.f()
--. DETAIL: owner of view rights_later.v
--. DETAIL: privileges for table rights_later.u
--+ DETAIL: owner of default privileges on new relations belonging to role rights_anna
--+ DETAIL: owner of default privileges on new relations belonging to role rights_anna in schema rights_later
--+ DETAIL: owner of default privileges on new schemas belonging to role rights_anna
--+ DETAIL: owner of default privileges on new sequences belonging to role rights_anna in schema rights_later

drop owned by rights_anna;
--> DROP OWNED

select count(*) from pg_default_acl;
--> 0

drop owned by rights_bert;
--> DROP OWNED

drop schema rights_later;
--> DROP SCHEMA

drop role rights_anna, rights_bert;
--> DROP ROLE
