-- The row types of system relations, and other details of the catalog's types.
-- Not run in mode migrated: range types need a later catalog format.
select pg_typeof(c), (c).relname, (c).relkind from pg_class c where oid = 'pg_type'::regclass;
--> pg_class|pg_type|r

select pg_typeof(a) from pg_stat_activity a limit 1;
--> pg_stat_activity

select pg_typeof(t) from pg_tables t limit 1;
--> pg_tables

select to_regtype('pg_catalog.pg_class'), to_regtype('pg_catalog.pg_locks[]'), 'pg_catalog._pg_type'::regtype, to_regtype('pg_catalog.pg_tables'), to_regtype('public.pg_class');
--> pg_class|pg_locks[]|pg_type[]|pg_tables|-

select (null::pg_catalog.pg_class).relreplident, (jsonb_populate_record(null::pg_namespace, '{"nspname": "x"}')).*;
--> -|-|x|-|-

do $$declare c pg_class%rowtype; k pg_catalog.pg_class.relreplident%type; s pg_settings; begin select * into c from pg_class where relname = 'pg_type'; k = c.relreplident; select * into s from pg_settings where name = 'work_mem'; raise notice '% % % %', c.relname, pg_typeof(c), pg_typeof(k), s.unit; end$$;
--> DO
--. NOTICE: pg_type pg_class "char" kB

create function setting(wanted text) returns setof pg_settings language sql as 'select * from pg_settings where name = wanted';
--> CREATE FUNCTION

select name, unit from setting('work_mem');
--> work_mem|kB

create function kind(c pg_class) returns "char" language sql as 'select c.relkind';
--> CREATE FUNCTION

select kind(c), c.kind from pg_class c where relname = 'pg_type';
--> r|r

select pg_get_function_arguments('kind'::regproc), pg_get_function_result('setting'::regproc);
--> c pg_class|SETOF pg_settings

create view kinds as select relname, kind(c), to_jsonb(c) ->> 'relnatts' as natts from pg_class c where relname = 'kinds';
--> CREATE VIEW

select * from kinds;
--> kinds|v|3

select pg_typeof(array_agg(n)), (array_agg(n))[1].nspname from pg_namespace n where nspname = 'public';
--> pg_namespace[]|public

select 'int2vector[]'::regtype, 'oidvector[]'::regtype::oid, to_regtype('oidvector[]'), ('{"1 2","3"}'::int2vector[])[1];
--> int2vector[]|1013|oidvector[]|1 2

select array['1 2'::int2vector, '3'], pg_typeof(array['1 2'::oidvector]);
--> {"1 2",3}|oidvector[]

create table t (id int primary key, v int);
--> CREATE TABLE

create type pair as (a int, b int);
--> CREATE TYPE

select udt_name, grantee = 'PUBLIC' from information_schema.udt_privileges where udt_schema = 'answers' order by 1, 2;
--> kinds|f
--> kinds|t
--> pair|f
--> pair|t
--> t|f
--> t|t

create type c_range as range (subtype = text, collation = "C");
--> CREATE TYPE

create type posix_range as range (subtype = text, collation = "POSIX");
--> CREATE TYPE

select rngtypid::regtype, rngcollation from pg_range where rngsubtype = 'text'::regtype order by 2;
--> c_range|950
--> posix_range|951

create table p (id int primary key) partition by range (id);
--> CREATE TABLE

create table p1 partition of p for values from (0) to (10);
--> CREATE TABLE

select relname from pg_statio_user_tables where schemaname = 'answers' order by 1;
--> p1
--> t

select indexrelname from pg_stat_user_indexes where schemaname = 'answers' order by 1;
--> p1_pkey
--> t_pkey

-- A CDATA section is a node of its own.
select xpath('/a/text()', x), xpath('/a', x), xpath('count(/a/node())', x), xpath('string(/a)', x), xpath('//processing-instruction()', x) from (select '<a>x<![CDATA[<y>]]><![CDATA[&]]>z<!-- <![CDATA[ --><b><![CDATA[]]></b></a>'::xml x) s;
--> {x,<![CDATA[<y>&]]>,z}|{"<a>x<![CDATA[<y>&]]>z<!-- <![CDATA[ --><b><![CDATA[]]></b></a>"}|{5}|{x&lt;y&gt;&amp;z}|{}

select * from xmltable('/r/a' passing '<r><a><![CDATA[1<2]]></a><a>x<![CDATA[y]]></a></r>' columns t text path '.', x xml path 'text()');
--> 1<2|<![CDATA[1<2]]>
--> xy|x<![CDATA[y]]>
