-- Functions that administrators and their tools call.
create table "xml:items" (id int, "a b" text, tags int[], at timestamp, data bytea, body xml);
--> CREATE TABLE

insert into "xml:items" values (1, '<&>', '{1,2}', '2020-01-02 03:04:05', 'ab', '<a/>'), (2, null, null, null, null, null);
--> INSERT 0 2

select table_name, (xpath('/row/n/text()', query_to_xml(format('select count(*) as n from %I.%I', table_schema, table_name), false, true, '')))[1]::text::int
from information_schema.tables where table_schema = 'answers' and table_name = 'xml:items';
--> xml:items|2

select to_json(query_to_xml('select * from "xml:items" order by id', nulls, forest, namespace)::text)
from (values (true, false, ''), (false, true, 'urn:shop')) styles (nulls, forest, namespace) order by nulls;
--> "<row xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xmlns=\"urn:shop\">\n  <id>1</id>\n  <a_x0020_b>&lt;&amp;&gt;</a_x0020_b>\n  <tags><element>1</element><element>2</element></tags>\n  <at>2020-01-02T03:04:05</at>\n  <data>YWI=</data>\n  <body><a/></body>\n</row>\n\n<row xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xmlns=\"urn:shop\">\n  <id>2</id>\n</row>\n\n"
--> "<table xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\">\n\n<row>\n  <id>1</id>\n  <a_x0020_b>&lt;&amp;&gt;</a_x0020_b>\n  <tags><element>1</element><element>2</element></tags>\n  <at>2020-01-02T03:04:05</at>\n  <data>YWI=</data>\n  <body><a/></body>\n</row>\n\n<row>\n  <id>2</id>\n  <a_x0020_b xsi:nil=\"true\"/>\n  <tags xsi:nil=\"true\"/>\n  <at xsi:nil=\"true\"/>\n  <data xsi:nil=\"true\"/>\n  <body xsi:nil=\"true\"/>\n</row>\n\n</table>\n"

delete from "xml:items" where id = 1;
--> DELETE 1

select to_json(table_to_xml('"xml:items"', false, false, '')::text), to_json(table_to_xml('"xml:items"', false, true, '')::text);
--> "<_x0078_ml_x003A_items xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\">\n\n<row>\n  <id>2</id>\n</row>\n\n</_x0078_ml_x003A_items>\n"|"<_x0078_ml_x003A_items xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\">\n  <id>2</id>\n</_x0078_ml_x003A_items>\n\n"

select to_json(query_to_xml('select 1 where false', true, false, '')::text), query_to_xml(null, true, true, '') is null;
--> "<table xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\">\n\n</table>\n"|t

select query_to_xml('delete from "xml:items" returning id', true, true, '');
--! 0A000 DELETE is not allowed in a non-volatile function

select query_to_xml('select * from missing', true, true, '');
--! 42P01 relation "missing" does not exist

select * from pg_timezone_names() where name = 'Asia/Tokyo';
--> Asia/Tokyo|JST|09:00:00|f

select count(*) > 100 from (select pg_timezone_abbrevs()) abbreviations;
--> t

select name, relocatable from pg_available_extension_versions() where name = 'plpgsql';
--> plpgsql|f

select count(*) from pg_prepared_xact();
--> 0

select pg_stat_get_last_vacuum_time(0), pg_stat_get_db_xact_commit(0), pg_stat_get_mod_since_analyze(0), pg_stat_get_backend_pid(-1);
--> -|0|0|-

select pg_collation_actual_version(oid) = collversion from pg_collation where collname in ('C', 'de-x-icu') order by collname;
--> -
--> t

select pg_terminate_backend(0, 100), pg_terminate_backend(pid => 0, timeout => 1);
--> f|f
--. WARNING: PID 0 is not a PostgreSQL backend process
--. WARNING: PID 0 is not a PostgreSQL backend process

select pg_terminate_backend(0, -1);
--! 22003 "timeout" must not be negative

select dexp(0), dlog1(1), dlog10(100), dround(1.6), dtrunc(1.6), numeric_div_trunc(7, 2), numeric_sqrt(4), textlen('äb'),
"timestamp"(date '2020-01-02', time '03:04'), "like"('ab', 'a%'), notlike('ab', 'a%'), ishorizontal(point '1,2', point '3,2'),
isperp(lseg '0,0,1,0', lseg '0,0,0,1');
--> 1|0|2|2|1|3|2.000000000000000|2|2020-01-02 03:04:00|t|f|t|t

-- Also run with partitions.
create table codes (code text check (code ~ similar_escape('(a|b)%', null)));
--> CREATE TABLE

insert into codes values ('ax');
--> INSERT 0 1

insert into codes values ('x');
--! 23514 new row for relation "codes" violates check constraint "codes_code_check"
--. DETAIL: Failing row contains (x).

-- A definition keeps both a later built-in function and a user's function of the same name.
create function dround(anyelement) returns text language sql as $$select 'own'$$;
--> CREATE FUNCTION

create function notlike(anyelement, anyelement) returns text language sql as $$select 'own'$$;
--> CREATE FUNCTION

create view both_kinds as select dround(1.6::float8) a, dround(true) b, notlike('a'::text, 'b'::text) c, notlike(1, 2) d;
--> CREATE VIEW

select * from both_kinds;
--> 2|own|t|own
