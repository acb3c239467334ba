-- CREATEROLE reaches only the roles that are held WITH ADMIN, and deferred triggers run as the role that queued them.
create role manager createrole;
--> CREATE ROLE

create role outsider;
--> CREATE ROLE

grant usage on schema answers to public;
--> GRANT

set role manager;
--> SET

create role trainee;
--> CREATE ROLE

select admin_option, inherit_option, set_option from pg_auth_members where roleid = 'trainee'::regrole;
--> t|f|f

alter role trainee connection limit 3;
--> ALTER ROLE

alter role outsider connection limit 3;
--! 42501 permission denied to alter role
--. DETAIL: Only roles with the CREATEROLE attribute and the ADMIN option on role "outsider" may alter this role.

drop role outsider;
--! 42501 permission denied to drop role
--. DETAIL: Only roles with the CREATEROLE attribute and the ADMIN option on role "outsider" may drop this role.

grant outsider to manager;
--! 42501 permission denied to grant role "outsider"
--. DETAIL: Only roles with the ADMIN option on role "outsider" may grant this role.

grant pg_read_all_data to trainee;
--! 42501 permission denied to grant role "pg_read_all_data"
--. DETAIL: Only roles with the ADMIN option on role "pg_read_all_data" may grant this role.

create role builder createdb;
--! 42501 permission denied to create role
--. DETAIL: Only roles with the CREATEDB attribute may create roles with the CREATEDB attribute.

set createrole_self_grant = 'inherit, set';
--> SET

create role apprentice;
--> CREATE ROLE

select pg_has_role('apprentice', 'usage'), pg_has_role('trainee', 'usage');
--> t|f

drop role trainee;
--> DROP ROLE

reset role;
--> RESET

-- Also run with partitions.
create table events (n int);
--> CREATE TABLE

create function announce() returns trigger language plpgsql as $$ begin raise notice 'fired as %', current_user; return null; end $$;
--> CREATE FUNCTION

create constraint trigger announce after insert on events initially deferred for each row execute function announce();
--> CREATE TRIGGER

grant insert on events to outsider;
--> GRANT

begin;
--> BEGIN

set local role outsider;
--> SET

insert into events values (1);
--> INSERT 0 1

reset role;
--> RESET

commit;
--> COMMIT
--. NOTICE: fired as outsider

grant pg_maintain to outsider;
--> GRANT ROLE

select has_table_privilege('outsider', 'events', 'maintain'), relacl from pg_class where oid = 'events'::regclass;
--> t|{postgres=arwdDxtm/postgres,outsider=a/postgres}

create role team;
--> CREATE ROLE

grant team to manager with admin option;
--> GRANT ROLE

set role manager;
--> SET

grant team to outsider;
--> GRANT ROLE

reset role;
--> RESET

revoke team from manager;
--! 2BP01 dependent privileges exist
--. HINT: Use CASCADE to revoke them too.

revoke team from manager cascade;
--> REVOKE ROLE

select pg_has_role('outsider', 'team', 'member');
--> f

-- A dump has one grant for each grantor.
create role crew;
--> CREATE ROLE

grant crew to manager with admin option, inherit false, set false;
--> GRANT ROLE

grant crew to manager with inherit true granted by manager;
--> GRANT ROLE

select pg_has_role('manager', 'crew', 'set'), pg_has_role('manager', 'crew', 'usage'), pg_has_role('manager', 'crew', 'member with admin option');
--> t|t|t
