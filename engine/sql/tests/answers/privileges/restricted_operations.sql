-- Code that runs on behalf of an object's owner has only the owner's privileges, and leaves nothing behind in the session.
create role restricted_owner;
--> CREATE ROLE

create schema restricted authorization restricted_owner;
--> CREATE SCHEMA

set role restricted_owner;
--> SET

create table restricted.command (sql text);
--> CREATE TABLE

insert into restricted.command values ('select 1');
--> INSERT 0 1

create function restricted.run() returns bool language plpgsql as $$begin execute (select sql from restricted.command); return (select rolsuper from pg_roles where rolname = current_user); end$$;
--> CREATE FUNCTION

create materialized view restricted.m as select 1 as a, restricted.run() as is_superuser;
--> SELECT 1

create unique index on restricted.m (a);
--> CREATE INDEX

create table restricted.parent (a int primary key);
--> CREATE TABLE

create table restricted.deferring (a int references restricted.parent deferrable initially deferred);
--> CREATE TABLE

create table restricted.seen (a bool);
--> CREATE TABLE

create function restricted.note() returns trigger language plpgsql as $$begin insert into restricted.seen select rolsuper from pg_roles where rolname = current_user; return new; end$$;
--> CREATE FUNCTION

create table restricted.firing (a int);
--> CREATE TABLE

create constraint trigger note after insert on restricted.firing initially deferred for each row execute function restricted.note();
--> CREATE TRIGGER

reset role;
--> RESET

refresh materialized view restricted.m;
--> REFRESH MATERIALIZED VIEW

table restricted.m;
--> 1|f

update restricted.command set sql = 'reset role';
--> UPDATE 1

refresh materialized view restricted.m;
--! 42501 cannot set parameter "role" within security-restricted operation

refresh materialized view concurrently restricted.m;
--! 42501 cannot set parameter "role" within security-restricted operation

update restricted.command set sql = 'reset session authorization';
--> UPDATE 1

refresh materialized view restricted.m;
--! 42501 cannot set parameter "session_authorization" within security-restricted operation

update restricted.command set sql = $$select set_config('role', 'none', false)$$;
--> UPDATE 1

refresh materialized view restricted.m;
--! 42501 cannot set parameter "role" within security-restricted operation

update restricted.command set sql = 'create temporary table left_behind (a int)';
--> UPDATE 1

refresh materialized view restricted.m;
--! 42501 cannot create temporary table within security-restricted operation

update restricted.command set sql = 'create table pg_temp.left_behind (a int)';
--> UPDATE 1

refresh materialized view restricted.m;
--! 42501 cannot create temporary table within security-restricted operation

update restricted.command set sql = 'create temporary view left_behind as select 1';
--> UPDATE 1

refresh materialized view restricted.m;
--! 42501 cannot create temporary table within security-restricted operation

update restricted.command set sql = 'create temporary sequence left_behind';
--> UPDATE 1

refresh materialized view restricted.m;
--! 42501 cannot create temporary table within security-restricted operation

update restricted.command set sql = 'create temporary table left_behind as select 1';
--> UPDATE 1

refresh materialized view restricted.m;
--! 42501 cannot create temporary table within security-restricted operation

update restricted.command set sql = 'insert into restricted.firing values (1)';
--> UPDATE 1

refresh materialized view restricted.m;
--! 42501 cannot fire deferred trigger within security-restricted operation

table restricted.seen;

update restricted.command set sql = 'insert into restricted.deferring values (1)';
--> UPDATE 1

refresh materialized view restricted.m;
--! 42501 cannot fire deferred trigger within security-restricted operation

update restricted.command set sql = 'listen left_behind';
--> UPDATE 1

refresh materialized view restricted.m;
--! 42501 cannot execute LISTEN within security-restricted operation

update restricted.command set sql = 'unlisten *';
--> UPDATE 1

refresh materialized view restricted.m;
--! 42501 cannot execute UNLISTEN within security-restricted operation

update restricted.command set sql = 'set search_path = restricted';
--> UPDATE 1

refresh materialized view restricted.m;
--> REFRESH MATERIALIZED VIEW

show search_path;
--> answers, public

update restricted.command set sql = $$select set_config('work_mem', '1234kB', false), set_config('restricted.left', 'behind', false)$$;
--> UPDATE 1

refresh materialized view concurrently restricted.m;
--> REFRESH MATERIALIZED VIEW

select current_setting('work_mem') = '1234kB', current_setting('restricted.left', true);
--> f|

show search_path;
--> answers, public

-- A pending deferred trigger of the caller does not run with the owner's privileges, nor the reverse.
update restricted.command set sql = 'set constraints all immediate';
--> UPDATE 1

begin;
--> BEGIN

insert into restricted.firing values (1);
--> INSERT 0 1

refresh materialized view restricted.m;
--> REFRESH MATERIALIZED VIEW

commit;
--> COMMIT

table restricted.seen;
--> f

-- CREATE MATERIALIZED VIEW is restricted in the same way.
update restricted.command set sql = 'create temporary table left_behind (a int)';
--> UPDATE 1

create materialized view restricted.n as select restricted.run();
--! 42501 cannot create temporary table within security-restricted operation

set role restricted_owner;
--> SET

reset role;
--> RESET

-- A cascade and its BEFORE triggers run as the owner of the referencing table, and cannot return to the caller's role.
set role restricted_owner;
--> SET

create table restricted.child (a int references restricted.parent on delete cascade on update cascade check (a < 5 or not restricted.run()));
--> CREATE TABLE

create function restricted.cascaded() returns trigger language plpgsql as $$begin insert into restricted.seen values (restricted.run()); return old; end$$;
--> CREATE FUNCTION

create trigger cascaded before delete on restricted.child for each row execute function restricted.cascaded();
--> CREATE TRIGGER

create trigger cascaded_statement before delete on restricted.child execute function restricted.cascaded();
--> CREATE TRIGGER

insert into restricted.parent values (1), (2);
--> INSERT 0 2

insert into restricted.child values (1), (2);
--> INSERT 0 2

reset role;
--> RESET

truncate restricted.seen;
--> TRUNCATE TABLE

update restricted.command set sql = 'reset role';
--> UPDATE 1

delete from restricted.parent where a = 1;
--! 42501 cannot set parameter "role" within security-definer function

update restricted.command set sql = 'select 1';
--> UPDATE 1

update restricted.parent set a = 7 where a = 2;
--> UPDATE 1

delete from restricted.parent where a = 1;
--> DELETE 1

table restricted.seen;
--> f
--> f

-- A SECURITY DEFINER function cannot return to the caller's role.
set role restricted_owner;
--> SET

create function restricted.definer() returns bool security definer language sql as 'select restricted.run()';
--> CREATE FUNCTION

reset role;
--> RESET

update restricted.command set sql = 'reset role';
--> UPDATE 1

select restricted.definer();
--! 42501 cannot set parameter "role" within security-definer function

update restricted.command set sql = 'set session authorization default';
--> UPDATE 1

select restricted.definer();
--! 42501 cannot set parameter "session_authorization" within security-definer function

set client_min_messages = warning;
--> SET

drop owned by restricted_owner cascade;
--> DROP OWNED

drop role restricted_owner;
--> DROP ROLE
