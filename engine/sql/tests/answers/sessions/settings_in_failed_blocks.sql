create function replays() returns void language plpgsql set session_replication_role = replica as $$
begin begin set session_replication_role = origin; perform 1/0; exception when others then null; end; end $$;
--> CREATE FUNCTION

begin;
--> BEGIN

select replays();

commit;
--> COMMIT

-- The value of a SET clause ends with the call, although a failed block has set the same setting.
show session_replication_role;
--> origin

do $$ begin set local app.tenant = 'local'; begin set app.tenant = 'failed'; perform 1/0; exception when others then null; end;
raise notice '%', current_setting('app.tenant'); end $$;
--> DO
--. NOTICE: local

show app.tenant;

do $$ begin begin set app.tenant = 'kept'; exception when others then null; end;
begin begin set app.tenant = 'inner'; exception when others then null; end; perform 1/0; exception when others then null; end; end $$;
--> DO

show app.tenant;
--> kept

create function switches(how text) returns void language plpgsql set app.tenant = 'clause' set search_path = pg_temp as $$
begin execute format('set %s app.tenant = inside; set %1$s search_path = answers, public', how); end $$;
--> CREATE FUNCTION

begin;
--> BEGIN

select switches('local');

select current_setting('app.tenant'), current_setting('search_path');
--> kept|answers, public

-- A SET without LOCAL overrides the SET clause at once.
select answers.switches('session');

select current_setting('app.tenant'), current_setting('search_path');
--> inside|answers, public

rollback;
--> ROLLBACK

select current_setting('app.tenant'), current_setting('search_path');
--> kept|answers, public

create role settings_reader;
--> CREATE ROLE

-- Also run with partitions.
create table secured (n int);
--> CREATE TABLE

insert into secured values (1), (2);
--> INSERT 0 2

alter table secured enable row level security;
--> ALTER TABLE

create policy first_only on secured using (n = 1);
--> CREATE POLICY

grant usage on schema answers to settings_reader;
--> GRANT

grant select on secured to settings_reader;
--> GRANT

create function unfiltered() returns bigint language sql set row_security = off as 'select count(*) from secured';
--> CREATE FUNCTION

create function filtered() returns bigint language sql set row_security = on as 'select count(*) from secured';
--> CREATE FUNCTION

create function drops_privileges() returns void language plpgsql set role = none as 'begin set role settings_reader; end';
--> CREATE FUNCTION

begin;
--> BEGIN

select drops_privileges();

select current_user;
--> settings_reader

commit;
--> COMMIT

select unfiltered();
--! 42501 query would be affected by row-level security policy for table "secured"

select count(*) from secured;
--> 1

set row_security = off;
--> SET

select filtered();
--> 1

select count(*) from secured;
--! 42501 query would be affected by row-level security policy for table "secured"

reset row_security;
--> RESET

reset role;
--> RESET

drop owned by settings_reader;
--> DROP OWNED

drop role settings_reader;
--> DROP ROLE

create function misnamed() returns int language sql set "work_mem=64" = '' as 'select 1';
--! 42704 unrecognized configuration parameter "work_mem=64"
