-- migra and dumps of views over information_schema cast to its domains.
select 'pg_class'::information_schema.sql_identifier, 'CHECK'::text::information_schema.character_data,
  'YES'::varchar::information_schema.yes_or_no, '7'::information_schema.cardinal_number + 1,
  extract(microseconds from '2024-01-01 00:00:00.126+00'::information_schema.time_stamp),
  '{a,b}'::information_schema.sql_identifier[];
--> pg_class|CHECK|YES|8|130000|{a,b}

select 'a'::information_schema.sql_identifier(3);
--! 42601 type modifier is not allowed for type "information_schema.sql_identifier"

select 'a'::information_schema.identifier;
--! 42704 type "information_schema.identifier" does not exist

create domain address as text;
--> CREATE DOMAIN

create type spot as (x int, y int);
--> CREATE TYPE

-- Also run with partitions.
create table visitors (mail address, mails address[], seat spot, source information_schema.sql_identifier);
--> CREATE TABLE

create view visitor_columns as select column_name::text::information_schema.character_data as name
  from information_schema.columns where table_name = 'visitors'::information_schema.sql_identifier;
--> CREATE VIEW

select * from visitor_columns order by 1;
--> mail
--> mails
--> seat
--> source

-- pgAdmin and check_postgres read a column's collation and alignment.
select attname, attcollation, attalign from pg_attribute where attrelid = 'visitors'::regclass and attnum > 0 order by attnum;
--> mail|100|i
--> mails|100|i
--> seat|0|d
--> source|950|c

-- migra leaves out the functions in the language internal.
create type opening as range (subtype = time);
--> CREATE TYPE

select lanname, prosrc, prosqlbody from pg_proc join pg_language l on l.oid = prolang
  where proname in ('opening', 'opening_multirange') order by prosrc;
--> internal|multirange_constructor0|-
--> internal|multirange_constructor1|-
--> internal|multirange_constructor2|-
--> internal|range_constructor2|-
--> internal|range_constructor3|-

-- pgAdmin finds a language through its handler.
select lanname, proname, prorettype::regtype, laninline::regprocedure, lanvalidator::regprocedure
  from pg_language join pg_proc p on p.oid = lanplcallfoid;
--> plpgsql|plpgsql_call_handler|language_handler|plpgsql_inline_handler(internal)|plpgsql_validator(oid)

create role tool_queries_guide;
--> CREATE ROLE

create policy guided on visitors to tool_queries_guide using (true);
--> CREATE POLICY

create policy everyone on visitors using (true);
--> CREATE POLICY

select polname, refobjid::regrole, deptype from pg_shdepend join pg_policy p on p.oid = objid and classid = 'pg_policy'::regclass;
--> guided|tool_queries_guide|r

drop policy guided on visitors;
--> DROP POLICY

drop role tool_queries_guide;
--> DROP ROLE

-- check_postgres expects at least the lock of its own query.
select mode, granted from pg_locks join pg_database d on d.oid = database
  where pid = pg_backend_pid() and relation = 'pg_locks'::regclass and datname = current_database();
--> AccessShareLock|t

-- pgTAP prints the callers of the function that catches an error.
create function catcher() returns text language plpgsql as $$
declare place text;
begin
  raise exception 'failed';
exception when others then
  get stacked diagnostics place = pg_exception_context;
  return replace(place, E'\n', ' < ');
end $$;
--> CREATE FUNCTION

create function caller() returns text language plpgsql as $$
begin
  return catcher();
end $$;
--> CREATE FUNCTION

select catcher(), caller();
--> PL/pgSQL function catcher() line 4 at RAISE|PL/pgSQL function catcher() line 4 at RAISE < PL/pgSQL function caller() line 3 at RETURN

do $$ declare place text; begin get stacked diagnostics place = pg_exception_context; end $$;
--! 0Z002 GET STACKED DIAGNOSTICS cannot be used outside an exception handler

-- Pyrseas orders views by what their node trees mention, and leaves out the languages of extensions.
create view greetings as select mail, caller() from visitors where exists (select from visitor_columns);
--> CREATE VIEW

select distinct case m[1] when 'relid' then m[2]::oid::regclass::text else m[2]::oid::regproc::text end
  from pg_rewrite, regexp_matches(ev_action, ':(relid|funcid)\s+(\d+)', 'g') m
  where ev_class = 'greetings'::regclass and m[2]::oid <> ev_class order by 1;
--> caller
--> visitor_columns
--> visitors

select pg_describe_object(classid, objid, 0), pg_describe_object(refclassid, refobjid, 0)
  from pg_depend where classid = 'pg_language'::regclass and deptype = 'e';
--> language plpgsql|extension plpgsql

select (select count(*) from pg_depend where objid = l.oid and deptype = 'e'),
  (select count(*) from pg_depend where refobjid = e.oid and classid = 'pg_language'::regclass),
  (select count(*) from pg_depend where refclassid = 'pg_extension'::regclass and classid = 'pg_language'::regclass)
  from pg_language l, pg_extension e where lanname = 'plpgsql' and extname = 'plpgsql';
--> 1|1|1

-- PostgREST reads the origins of a materialized view's columns too.
create materialized view seats as select seat from visitors;
--> SELECT 0

select ev_action like '({QUERY %:relid ' || t || ' %:resorigtbl ' || t || ' :resorigcol 3 %'
  from pg_rewrite, cast('visitors'::regclass as oid) t where ev_class = 'seats'::regclass;
--> t

-- pg-diff reads the parameters of sequences with the function behind information_schema.sequences.
create sequence tens as smallint start 30 increment -10 minvalue -50 maxvalue 90 cycle cache 2;
--> CREATE SEQUENCE

select start_value, minimum_value, maximum_value, increment, cycle_option, cache_size, data_type::regtype
from (select oid from pg_class where relname = 'tens') s, lateral pg_sequence_parameters(s.oid) p;
--> 30|-50|90|-10|t|2|smallint

do $$ begin perform pg_sequence_parameters(1); exception when undefined_table then raise notice 'missing'; end $$;
--> DO
--. NOTICE: missing

create role sequence_visitor;
--> CREATE ROLE

set role sequence_visitor;
--> SET

select pg_sequence_parameters(oid) from pg_class where relname = 'tens';
--! 42501 permission denied for sequence tens

reset role;
--> RESET

grant update on sequence tens to sequence_visitor;
--> GRANT

set role sequence_visitor;
--> SET

select pg_sequence_parameters(oid) from pg_class where relname = 'tens';
--> (30,-50,90,-10,t,2,21)

reset role;
--> RESET

drop sequence tens;
--> DROP SEQUENCE

drop role sequence_visitor;
--> DROP ROLE

-- The functions behind the replication views find nothing on a server without replication.
select (select count(*) from pg_stat_get_wal_senders()), (select count(*) from pg_stat_get_subscription(null)),
  (select pid from pg_stat_get_wal_receiver()), pg_stat_get_subscription_stats(1);
--> 0|0|-|(1,0,0,)

-- pgCluu and check_postgres count WAL files, and pgCluu names the current one.
select count(*) from pg_ls_waldir() where name ~ '[.]ready$' and size >= 0 and modification <= now();
--> 0

select lsn, pg_walfile_name(lsn), file_name = pg_walfile_name(lsn), file_offset
from unnest('{0/0,0/1,0/1000000,0/1000001,1/0,AB/CD123456,FFFFFFFF/FFFFFFFF}'::pg_lsn[]) as given (lsn),
  pg_walfile_name_offset(lsn)
order by lsn;
--> 0/0|00000001FFFFFFFF000000FF|t|0
--> 0/1|000000010000000000000000|t|1
--> 0/1000000|000000010000000000000000|t|0
--> 0/1000001|000000010000000000000001|t|1
--> 1/0|0000000100000000000000FF|t|0
--> AB/CD123456|00000001000000AB000000CD|t|1193046
--> FFFFFFFF/FFFFFFFF|00000001FFFFFFFF000000FF|t|16777215
