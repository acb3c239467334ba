create role r_plain;
--> CREATE ROLE

create role r_all superuser createdb createrole noinherit login replication bypassrls connection limit 3 valid until '2030-01-02 03:04:05+00';
--> CREATE ROLE

create user r_user;
--> CREATE ROLE

create group r_group;
--> CREATE ROLE

select rolname, rolsuper, rolinherit, rolcreaterole, rolcreatedb, rolcanlogin, rolreplication, rolbypassrls, rolconnlimit, rolpassword, rolvaliduntil = '2030-01-02 03:04:05+00', rolconfig from pg_roles where rolname like 'r\_%' order by 1;
--> r_all|t|f|t|t|t|t|t|3|********|t|-
--> r_group|f|t|f|f|f|f|f|-1|********|-|-
--> r_plain|f|t|f|f|f|f|f|-1|********|-|-
--> r_user|f|t|f|f|t|f|f|-1|********|-|-

create role r_plain;
--! 42710 role "r_plain" already exists

create role r_twice login nologin;
--! 42601 conflicting or redundant options

create role r_limit connection limit -2;
--! 22023 invalid connection limit: -2

create role pg_mine;
--! 42939 role name "pg_mine" is reserved
--. DETAIL: Role names starting with "pg_" are reserved.

create role public;
--! 42939 role name "public" is reserved

create role none;
--! 42939 role name "none" is reserved

create role r_when valid until 'yesteryear';
--! 22007 invalid input syntax for type timestamp with time zone: "yesteryear"

create role r_sys sysid 17;
--> CREATE ROLE
--. NOTICE: SYSID can no longer be specified

drop role r_sys;
--> DROP ROLE

alter role r_plain createrole login;
--> ALTER ROLE

alter role r_plain nocreaterole connection limit 7;
--> ALTER ROLE

select rolcreaterole, rolcanlogin, rolconnlimit from pg_authid where rolname = 'r_plain';
--> f|t|7

alter role r_none login;
--! 42704 role "r_none" does not exist

alter role pg_monitor login;
--! 42939 role name "pg_monitor" is reserved
--. DETAIL: Cannot alter reserved roles.

alter role r_plain valid until 'infinity';
--> ALTER ROLE

select rolvaliduntil from pg_roles where rolname = 'r_plain';
--> infinity

-- passwords are kept as verifiers
alter role r_user password 'secret';
--> ALTER ROLE

select rolpassword ~ '^SCRAM-SHA-256\$4096:[A-Za-z0-9+/=]{24}\$[A-Za-z0-9+/=]{44}:[A-Za-z0-9+/=]{44}$' from pg_authid where rolname = 'r_user';
--> t

alter role r_user password 'md5d2a46ed4e5b5cd2e26c3a3a5b6d7e8f9';
--> ALTER ROLE

select passwd from pg_shadow where usename = 'r_user';
--> md5d2a46ed4e5b5cd2e26c3a3a5b6d7e8f9

alter role r_user rename to r_person;
--> ALTER ROLE
--. NOTICE: MD5 password cleared because of role rename

select usename, passwd from pg_shadow where usename = 'r_person';
--> r_person|-

alter role r_person password '';
--> ALTER ROLE
--. NOTICE: empty string is not a valid password, clearing password

select rolpassword from pg_authid where rolname = 'r_person';
--> -

alter role r_person encrypted password 'SCRAM-SHA-256$4096:AAAAAAAAAAAAAAAAAAAAAA==$0hFf7JmoUbZnpYLPtWCNc0M9RYJpUfPDyT2bvNVX4VE=:u0fC3Bq9mqJCKl0D4D9qpsCx/cxXf5eX8Wc1jLbkzEk=';
--> ALTER ROLE

select rolpassword from pg_authid where rolname = 'r_person';
--> SCRAM-SHA-256$4096:AAAAAAAAAAAAAAAAAAAAAA==$0hFf7JmoUbZnpYLPtWCNc0M9RYJpUfPDyT2bvNVX4VE=:u0fC3Bq9mqJCKl0D4D9qpsCx/cxXf5eX8Wc1jLbkzEk=

alter role r_person password null;
--> ALTER ROLE

select passwd from pg_shadow where usename = 'r_person';
--> -

alter role r_person rename to r_plain;
--! 42710 role "r_plain" already exists

alter role r_person rename to pg_person;
--! 42939 role name "pg_person" is reserved
--. DETAIL: Role names starting with "pg_" are reserved.

alter role postgres rename to r_first;
--! 0A000 session user cannot be renamed

-- who is in which
grant r_group to r_person, r_plain;
--> GRANT ROLE

grant r_plain to r_group;
--! 0LP01 role "r_plain" is a member of role "r_group"

grant r_plain to r_plain;
--! 0LP01 role "r_plain" is a member of role "r_plain"

grant r_none to r_plain;
--! 42704 role "r_none" does not exist

grant r_group to public;
--! 42704 role "public" does not exist

grant r_group to r_person with admin option;
--> GRANT ROLE

select r.rolname, m.rolname, g.rolname, a.admin_option from pg_auth_members a join pg_roles r on r.oid = a.roleid join pg_roles m on m.oid = a.member join pg_roles g on g.oid = a.grantor where r.rolname like 'r\_%' order by 1, 2;
--> r_group|r_person|postgres|t
--> r_group|r_plain|postgres|f

revoke admin option for r_group from r_person;
--> REVOKE ROLE

select m.rolname, a.admin_option from pg_auth_members a join pg_roles r on r.oid = a.roleid join pg_roles m on m.oid = a.member join pg_roles g on g.oid = a.grantor where r.rolname = 'r_group' order by 1;
--> r_person|f
--> r_plain|f

revoke r_group from r_all;
--> REVOKE ROLE
--. WARNING: role "r_all" is not a member of role "r_group"

alter group r_group add user r_all;
--> ALTER ROLE

alter group r_group drop user r_plain;
--> ALTER ROLE

select groname, cardinality(grolist) from pg_group where groname = 'r_group';
--> r_group|2

create role r_in in role r_group, r_plain role r_person admin r_all;
--> CREATE ROLE

select r.rolname, m.rolname, a.admin_option from pg_auth_members a join pg_roles r on r.oid = a.roleid join pg_roles m on m.oid = a.member join pg_roles g on g.oid = a.grantor where 'r_in' in (r.rolname, m.rolname) order by 1, 2;
--> r_group|r_in|f
--> r_in|r_all|t
--> r_in|r_person|f
--> r_plain|r_in|f

select pg_has_role('r_person', 'r_in', 'member'), pg_has_role('r_person', 'r_plain', 'usage'), pg_has_role('r_plain', 'r_in', 'member'), pg_has_role('r_all', 'pg_monitor', 'usage'), pg_has_role('r_person', 'r_group', 'member with admin option');
--> t|t|f|t|f

-- settings that sessions begin with
alter role r_plain set work_mem = '1MB';
--> ALTER ROLE

alter role r_plain set search_path = a, "B c";
--> ALTER ROLE

alter role r_plain set work_mem to '2MB';
--> ALTER ROLE

alter role all in database postgres set statement_timeout = 0;
--> ALTER ROLE

select setdatabase = 0, setrole = 0, setconfig from pg_db_role_setting order by 1;
--> f|t|{statement_timeout=0}
--> t|f|{work_mem=2MB,"search_path=a, \"B c\""}

alter role r_plain reset work_mem;
--> ALTER ROLE

select rolconfig from pg_roles where rolname = 'r_plain';
--> {"search_path=a, \"B c\""}

alter role r_plain reset all;
--> ALTER ROLE

alter role all in database postgres reset all;
--> ALTER ROLE

select count(*) from pg_db_role_setting;
--> 0

alter role r_plain in database nowhere set work_mem = '1MB';
--! 3D000 database "nowhere" does not exist

comment on role r_plain is 'plain';
--> COMMENT

select shobj_description(oid, 'pg_authid') from pg_roles where rolname = 'r_plain';
--> plain

comment on role r_none is 'none';
--! 42704 role "r_none" does not exist

-- being another
select current_user, session_user, user, current_role;
--> postgres|postgres|postgres|postgres

set role r_plain;
--> SET

select current_user, session_user, user, current_role;
--> r_plain|postgres|r_plain|r_plain

create role r_more;
--! 42501 permission denied to create role

drop role r_group;
--! 42501 permission denied to drop role

alter role r_plain login;
--! 42501 permission denied

alter role r_plain password 'mine';
--> ALTER ROLE

alter role r_person password 'yours';
--! 42501 permission denied

alter role r_all login;
--! 42501 must be superuser to alter superuser roles or change superuser attribute

alter role r_plain set work_mem = '3MB';
--> ALTER ROLE

alter role r_person set work_mem = '3MB';
--! 42501 permission denied

grant r_group to r_plain;
--! 42501 must have admin option on role "r_group"

comment on role r_plain is 'mine';
--! 42501 must have CREATEROLE privilege

reset role;
--> RESET

select current_user;
--> postgres

set role r_none;
--! 22023 role "r_none" does not exist

set session authorization r_person;
--> SET

select current_user, session_user;
--> r_person|r_person

set role r_plain;
--> SET

set role r_in;
--> SET

select current_user, session_user;
--> r_in|r_person

set role r_all;
--! 42501 permission denied to set role "r_all"

set role none;
--> SET

select current_user, session_user;
--> r_person|r_person

set session authorization r_plain;
--> SET

select current_user, session_user;
--> r_plain|r_plain

set session authorization default;
--> SET

select current_user, session_user;
--> postgres|postgres

-- who may make roles may do so with all but superusers
alter role r_plain createrole;
--> ALTER ROLE

set role r_plain;
--> SET

create role r_made login createdb createrole;
--> CREATE ROLE

create role r_super superuser;
--! 42501 must be superuser to create superusers

create role r_repl replication;
--! 42501 must be superuser to create replication users

create role r_byp bypassrls;
--! 42501 must be superuser to create bypassrls users

alter role r_made nologin;
--> ALTER ROLE

alter role r_made bypassrls;
--! 42501 must be superuser to change bypassrls attribute

alter role r_made superuser;
--! 42501 must be superuser to alter superuser roles or change superuser attribute

alter role r_all nologin;
--! 42501 must be superuser to alter superuser roles or change superuser attribute

grant r_made to r_person;
--> GRANT ROLE

grant r_all to r_person;
--! 42501 must be superuser to alter superusers

drop role r_all;
--! 42501 must be superuser to drop superusers

drop role r_made;
--> DROP ROLE

drop role r_plain;
--! 55006 current user cannot be dropped

reset role;
--> RESET

drop role r_none;
--! 42704 role "r_none" does not exist

drop role if exists r_none;
--> DROP ROLE
--. NOTICE: role "r_none" does not exist, skipping

drop role current_user;
--! 22023 cannot use special role specifier in DROP ROLE

drop role pg_monitor;
--! 2BP01 cannot drop role pg_monitor because it is required by the database system

-- what is left of a role that is gone
drop role r_plain, r_all, r_person;
--> DROP ROLE

select m.rolname from pg_auth_members a join pg_roles r on r.oid = a.roleid join pg_roles m on m.oid = a.member join pg_roles g on g.oid = a.grantor where r.rolname like 'r\_%';
--> r_in

drop role r_group, r_in;
--> DROP ROLE

select count(*) from pg_roles where rolname like 'r\_%';
--> 0
