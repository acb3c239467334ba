-- The catalogs describe themselves and the built-in functions, and tools can pass the results back.
select attrelid::regclass::text, string_agg(attname, ' ' order by attnum) filter (where not attnotnull)
  from pg_attribute where attnum > 0 and attrelid in ('pg_class'::regclass, 'pg_index'::regclass, 'pg_type'::regclass, 'pg_cursors'::regclass)
  group by attrelid order by attrelid::regclass::text collate "C";
--> pg_class|relacl reloptions relpartbound
--> pg_cursors|name statement is_holdable is_binary is_scrollable creation_time
--> pg_index|indexprs indpred
--> pg_type|typdefaultbin typdefault typacl

select relname, relkind, relam, relisshared, relhasindex from pg_class
  where relnamespace = 11 and relname in ('pg_class', 'pg_database', 'pg_settings') order by relname;
--> pg_class|r|2|f|t
--> pg_database|r|2|t|t
--> pg_settings|v|0|f|f

select count(*) from pg_class c where relnamespace = 11 and relhasindex <> exists (select from pg_index where indrelid = c.oid);
--> 0

select lanname, lanpltrusted, has_language_privilege(lanname, 'usage'), has_language_privilege(oid, 'usage') from pg_language order by lanname;
--> c|f|t|t
--> internal|f|t|t
--> plpgsql|t|t|t
--> sql|t|t|t

select count(*) from pg_proc where to_regprocedure(oid::regprocedure::text) is distinct from oid;
--> 0

select 'left(text, int)'::regprocedure, 'tsvector_update_trigger'::regproc, '-'::regclass::oid, '-'::regtype::oid;
--> "left"(text,integer)|tsvector_update_trigger|0|0

-- A search through all definitions also meets the built-in functions.
create function needle() returns int language sql as 'select 4711';
--> CREATE FUNCTION

select proname from pg_proc where prokind = 'f' and pg_get_functiondef(oid) like '%select 4711%';
--> needle

select translate(substring(pg_get_functiondef('lower(text)'::regprocedure) from '^.*STRICT'), E'\n', '/');
--> CREATE OR REPLACE FUNCTION pg_catalog.lower(text)/ RETURNS text/ LANGUAGE internal/ IMMUTABLE PARALLEL SAFE STRICT

select pg_get_functiondef('sum(int)'::regprocedure);
--! 42809 "sum" is an aggregate function
