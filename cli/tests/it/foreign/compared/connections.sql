\set VERBOSITY sqlstate
\connect :far
create table notes (id int unique deferrable initially deferred);
insert into notes values (1);
create view slow as select pg_sleep(60)::text as slept;
create procedure end_foreign_sessions() language plpgsql as $$ begin
    loop
        perform pg_terminate_backend(pid) from pg_stat_activity where application_name = 'postgres_fdw';
        exit when not found;
        perform pg_sleep(0.01), pg_stat_clear_snapshot();
    end loop;
end $$;

\connect :near
create extension postgres_fdw;
create server far foreign data wrapper postgres_fdw options (host '127.0.0.1', port :'far_port', dbname 'far');
import foreign schema public from server far into public;
create user mapping for postgres server far;
import foreign schema missing from server far into public;
import foreign schema public except (slow) from server far into public;
import foreign schema public limit to (slow) from server far into public;

-- A timeout also ends the remote statement, and the transaction can continue.
begin;
insert into notes values (2);
savepoint a;
set local statement_timeout = 300;
select * from slow;
rollback to a;
select count(*) from notes;
commit;

-- A remote commit that fails aborts the local transaction.
create table here (n int);
begin;
insert into here values (1);
insert into notes values (1);
commit;
select count(*) from here;

select count(*) from notes;
select * from postgres_fdw_get_connections();
select postgres_fdw_disconnect('far');
select postgres_fdw_disconnect_all();

-- A lost connection is replaced between transactions.
select count(*) from notes;
\setenv FAR :far
\! psql -Xq -c "call end_foreign_sessions()" "$FAR"
select count(*) from notes;

-- Only a superuser may connect without a password that the server asks for.
create role visitor;
grant select on notes to visitor;
grant usage on foreign server far to visitor;
create view shown as select * from notes;
grant select on shown to visitor;
set role visitor;
select count(*) from notes;
select count(*) from shown;
create user mapping for visitor server far options (user 'postgres');
select count(*) from notes;
alter user mapping for visitor server far options (password 'not asked for');
select count(*) from notes;
alter user mapping for visitor server far options (password_required 'false');
alter user mapping for visitor server far options (sslkey 'key.pem');
select usename, umoptions from pg_user_mappings order by 1;
select * from pg_user_mapping;
reset role;
alter user mapping for visitor server far options (password_required 'false');
set role visitor;
select count(*) from notes;
delete from notes;
alter user mapping for visitor server far options (set user 'other');
reset role;
drop owned by visitor;
drop role visitor;

alter server far options (wrong 'x');
alter server far options (fetch_size '0');
alter server far options (password 'x');
alter server far options (set dbname 'missing');
select count(*) from notes;
drop extension postgres_fdw;
set client_min_messages = warning;
drop extension postgres_fdw cascade;
select count(*) from pg_foreign_server;
