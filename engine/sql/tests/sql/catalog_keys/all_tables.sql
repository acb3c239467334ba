-- pg_dump: tables, types, indexes, columns
select c.oid, d.refobjid, tc.oid, am.amname from pg_class c
left join pg_depend d on c.relkind = 'S' and d.classid = 'pg_class'::regclass and d.objid = c.oid and d.objsubid = 0
and d.refclassid = 'pg_class'::regclass and d.deptype in ('a', 'i') left join pg_am am on c.relam = am.oid
left join pg_class tc on c.reltoastrelid = tc.oid and tc.relkind = 't' where c.relkind in ('r', 'S', 'v', 'c', 'm', 'f', 'p');

select oid, case when typrelid = 0 then ' '::"char" else (select relkind from pg_class where oid = typrelid) end,
typelem <> 0 and (select typarray from pg_type te where oid = pg_type.typelem) = oid from pg_type;

select t.relname, c.conname, inh.inhparent,
(select array_agg(attnum order by attnum) from pg_attribute where attrelid = i.indexrelid and attstattarget >= 0)
from unnest(array(select oid from pg_class where relkind = 'r')) as src(tbloid) join pg_index i on src.tbloid = i.indrelid
join pg_class t on t.oid = i.indexrelid join pg_class t2 on t2.oid = i.indrelid
left join pg_constraint c on i.indrelid = c.conrelid and i.indexrelid = c.conindid and c.contype in ('p', 'u', 'x')
left join pg_inherits inh on inh.inhrelid = indexrelid;

select a.attrelid, a.attname, t.typstorage from unnest(array(select oid from pg_class where relkind = 'r')) as src(tbloid)
join pg_attribute a on src.tbloid = a.attrelid left join pg_type t on a.atttypid = t.oid where a.attnum > 0;

-- Prisma: the columns of a schema
select info.table_name, info.column_name, pg_get_expr(def.adbin, def.adrelid) from information_schema.columns info
join pg_attribute att on att.attname = info.column_name
join (select pg_class.oid, relname, pg_namespace.nspname as namespace from pg_class
join pg_namespace on pg_namespace.oid = pg_class.relnamespace and pg_namespace.nspname = any ('{app}') where reltype > 0) as oid
on oid.oid = att.attrelid and relname = info.table_name and namespace = info.table_schema
left join pg_attrdef def on def.adrelid = att.attrelid and def.adnum = att.attnum and table_schema = namespace
where table_schema = any ('{app}');
