-- The SET of a trigger's function counts, too.
create schema routine_settings;
--> CREATE SCHEMA

create table routine_settings.log (path text);
--> CREATE TABLE

-- Also run with partitions.
create table log (path text);
--> CREATE TABLE

create table t (a int, b int);
--> CREATE TABLE

create function logged() returns trigger language plpgsql set search_path = routine_settings as $$ begin insert into log values (current_setting('search_path')); return new; end $$;
--> CREATE FUNCTION

create trigger logged before update on t for each row when (new.a > old.a) execute function logged();
--> CREATE TRIGGER

insert into t values (1, 1);
--> INSERT 0 1

update t set a = 2;
--> UPDATE 1

select (select count(*) from log), * from routine_settings.log;
--> 0|routine_settings

-- WHEN follows its columns.
alter table t rename a to renamed;
--> ALTER TABLE

update t set renamed = 3;
--> UPDATE 1

update t set renamed = 0;
--> UPDATE 1

select count(*) from routine_settings.log;
--> 2

alter table t alter renamed type bigint;
--! 0A000 cannot alter type of a column used in a trigger definition
--. DETAIL: trigger logged on table t depends on column "renamed"

-- Styles.
create function in_tokyo() returns text language sql set timezone = 'Asia/Tokyo' set intervalstyle = 'iso_8601' as $$ select timestamptz '2020-01-01 0:0+0' || ' ' || interval '1 day' $$;
--> CREATE FUNCTION

select in_tokyo(), timestamptz '2020-01-01 0:0+0';
--> 2020-01-01 09:00:00+09 P1D|2020-01-01 00:00:00+00

-- What a statement sets counts for the next one, also in the caller.
create function to_tokyo() returns void language sql as $$ set local timezone = 'Asia/Tokyo' $$;
--> CREATE FUNCTION

do $$ begin perform to_tokyo(); raise '%', timestamptz '2020-01-01 0:0+0'; end $$;
--! P0001 2020-01-01 09:00:00+09

do $$ begin perform set_config('search_path', 'routine_settings', true); raise '%', (select count(*) from log); end $$;
--! P0001 2

do $$ begin set local bytea_output = escape; raise '%', '\x01'::bytea; end $$;
--! P0001 \001

create function fixed() returns int language sql stable as $$ set local timezone = 'UTC'; select 1 $$;
--> CREATE FUNCTION

select fixed();
--! 0A000 SET is not allowed in a non-volatile function

drop schema routine_settings cascade;
--> DROP SCHEMA
--. NOTICE: drop cascades to table routine_settings.log

-- A partition's foreign key names the one that it comes from.
-- Also run with partitions.
create table r (id int primary key);
--> CREATE TABLE

create table p (id int references r) partition by list (id);
--> CREATE TABLE

create table p1 partition of p default;
--> CREATE TABLE

select c.conrelid::regclass, c.conislocal, above.conrelid::regclass from pg_constraint as c left join pg_constraint as above on above.oid = c.conparentid where c.confrelid = 'r'::regclass order by 2;
--> p1|f|p
--> p|t|-

-- A role that a function takes is the caller's, too, unless the block fails.
create role routine_settings_role;
--> CREATE ROLE

create function become() returns void language plpgsql as $$ begin perform set_config('role', 'routine_settings_role', true); end $$;
--> CREATE FUNCTION

do $$ begin perform become(); raise '%', current_user; end $$;
--! P0001 routine_settings_role

do $$ begin begin perform become(); raise 'undone'; exception when others then null; end; raise '%', current_user; end $$;
--! P0001 postgres

drop role routine_settings_role;
--> DROP ROLE

do $$ begin begin begin set local bytea_output = escape; exception when others then null; end; raise 'undone'; exception when others then raise '%', '\x01'::bytea; end; end $$;
--! P0001 \x01

-- A routine's own path ends with it, whatever it has set since.
create function outer_path() returns text language plpgsql set search_path = answers as $$ begin perform inner_path(); return (select count(*) from log) || current_setting('search_path'); end $$;
--> CREATE FUNCTION

create function inner_path() returns void language plpgsql set search_path = public as $$ begin set local search_path = pg_catalog; end $$;
--> CREATE FUNCTION

select outer_path();
--> 0answers

create function own_path() returns text language sql set search_path = "Tenant", '$user', public as $$ select current_setting('search_path') $$;
--> CREATE FUNCTION

select own_path(), substring(pg_get_functiondef('own_path'::regproc) from 'SET [^\n]*');
--> "Tenant", "$user", public|SET search_path TO 'Tenant', '$user', 'public'

alter function own_path() set search_path = '';
--> ALTER FUNCTION

select own_path(), substring(pg_get_functiondef('own_path'::regproc) from 'SET [^\n]*');
--> ""|SET search_path TO ''

set work_mem = '5MB';
--> SET

alter function own_path() reset all set work_mem from current;
--> ALTER FUNCTION

select proconfig from pg_proc where proname = 'own_path' and pronargs = 0;
--> {work_mem=5MB}

create schema aside;
--> CREATE SCHEMA

create table aside.only_there (n int);
--> CREATE TABLE

create function finds_aside() returns bigint language sql set search_path = aside as 'select count(*) from only_there';
--> CREATE FUNCTION

select finds_aside();
--> 0

-- Also run with partitions.
create table not_aside (n int);
--> CREATE TABLE

create function misses_public() returns bigint language sql set search_path = aside as 'select count(*) from not_aside';
--! 42P01 relation "not_aside" does not exist
