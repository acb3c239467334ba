-- A call sees the settings that its statement has changed before it.
create schema first_tenant create table orders (n int default 1);
--> CREATE SCHEMA

create schema second_tenant create table orders (n text default 'two');
--> CREATE SCHEMA

insert into first_tenant.orders default values;
--> INSERT 0 1

insert into second_tenant.orders default values;
--> INSERT 0 1

create function report() returns text language plpgsql as $$ begin return (select n::text from orders); end $$;
--> CREATE FUNCTION

create function pinned() returns text language plpgsql set search_path = first_tenant as $$
begin return answers.report(); end $$;
--> CREATE FUNCTION

select set_config('search_path', s || '_tenant', true), report(), pinned()
from unnest('{first,second,second,first}'::text[]) s;
--> first_tenant|1|1
--> second_tenant|two|1
--> second_tenant|two|1
--> first_tenant|1|1

select report();
--! 42P01 relation "orders" does not exist

create function shown(t timestamptz) returns text language plpgsql as $$ begin return t; end $$;
--> CREATE FUNCTION

select set_config('timezone', z, true), shown('2020-01-01Z') from unnest('{UTC,UTC,Asia/Tokyo}'::text[]) z;
--> UTC|2020-01-01 00:00:00+00
--> UTC|2020-01-01 00:00:00+00
--> Asia/Tokyo|2020-01-01 09:00:00+09

select shown('2020-01-01Z');
--> 2020-01-01 00:00:00+00

-- An SQL function reads 'now' again in each transaction.
create function is_fresh() returns bool language sql as $$ select 1; select 'now'::timestamptz = now() $$;
--> CREATE FUNCTION

select is_fresh();
--> t

select is_fresh();
--> t

do $$ begin for i in 1..3 loop assert is_fresh(); commit; end loop; end $$;
--> DO

-- Later calls enter the same settings as the first, and leave them again.
create function in_tokyo(t timestamptz) returns text language plpgsql set timezone = 'Asia/Tokyo' as $$
begin return shown(t) || ' ' || current_setting('timezone'); end $$;
--> CREATE FUNCTION

create function own_path(n int) returns text language plpgsql security definer set search_path = first_tenant as $$
begin return current_schema || ' ' || current_setting('search_path') || case when n = 3 then answers.report() else '' end; end $$;
--> CREATE FUNCTION

select in_tokyo('2020-01-01Z'), shown('2020-01-01Z') from generate_series(1, 3);
--> 2020-01-01 09:00:00+09 Asia/Tokyo|2020-01-01 00:00:00+00
--> 2020-01-01 09:00:00+09 Asia/Tokyo|2020-01-01 00:00:00+00
--> 2020-01-01 09:00:00+09 Asia/Tokyo|2020-01-01 00:00:00+00

select own_path(n), current_schema from generate_series(1, 4) n;
--> first_tenant first_tenant|answers
--> first_tenant first_tenant|answers
--> first_tenant first_tenant1|answers
--> first_tenant first_tenant|answers

-- A statement shows the search path and role that it has set itself.
select current_schema, set_config('search_path', 'first_tenant', true), current_schema, current_schemas(false);
--> answers|first_tenant|first_tenant|{first_tenant}

select current_user = session_user, set_config('role', 'pg_monitor', true), current_user;
--> t|pg_monitor|pg_monitor

select current_schema, current_user = session_user;
--> answers|t
