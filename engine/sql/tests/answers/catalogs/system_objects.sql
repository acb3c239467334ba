-- The catalogs describe themselves and the built-in functions, and tools can pass the results back.
select attrelid::regclass::text, string_agg(attname, ' ' order by attnum) filter (where not attnotnull)
  from pg_attribute where attnum > 0 and attrelid in ('pg_class'::regclass, 'pg_index'::regclass, 'pg_type'::regclass, 'pg_cursors'::regclass)
  group by attrelid order by attrelid::regclass::text collate "C";
--> pg_class|relacl reloptions relpartbound
--> pg_cursors|name statement is_holdable is_binary is_scrollable creation_time
--> pg_index|indexprs indpred
--> pg_type|typdefaultbin typdefault typacl

select relname, relkind, relam, relisshared, relhasindex and not relisshared from pg_class
  where relnamespace = 11 and relname in ('pg_class', 'pg_database', 'pg_settings') order by relname;
--> pg_class|r|2|f|t
--> pg_database|r|2|t|f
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

-- The ACLs of system relations say who may read them, and dumps omit them.
select relname, has_table_privilege('public', oid, 'select'), has_table_privilege('public', oid, 'update'),
    has_table_privilege('pg_read_all_stats', oid, 'select'),
    array(select grantee || ' ' || privilege_type from aclexplode(relacl) where grantee <> relowner order by 1)
  from pg_class where relnamespace = 11
    and relname in ('pg_class', 'pg_hba_file_rules', 'pg_settings', 'pg_shadow', 'pg_shmem_allocations', 'pg_tables')
  order by relname;
--> pg_class|t|f|t|{"0 SELECT"}
--> pg_hba_file_rules|f|f|f|{}
--> pg_settings|t|t|t|{"0 SELECT","0 UPDATE"}
--> pg_shadow|f|f|f|{}
--> pg_shmem_allocations|f|f|t|{"3375 SELECT"}
--> pg_tables|t|f|t|{"0 SELECT"}

select count(*) from pg_class c left join pg_init_privs p on (p.objoid, p.classoid, p.objsubid) = (c.oid, 1259, 0)
  where relnamespace = 11 and relkind in ('r', 'v') and (relacl::text = initprivs::text) is not true;
--> 0
