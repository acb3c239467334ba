-- psql: \d
select c.oid, n.nspname, c.relname from pg_class c left join pg_namespace n on n.oid = c.relnamespace
where c.relname operator(pg_catalog.~) '^(order_items)$' collate pg_catalog.default
and n.nspname operator(pg_catalog.~) '^(app)$' collate pg_catalog.default;

select c.relchecks, c.relkind, c.relhastriggers, tc.reloptions, am.amname from pg_class c
left join pg_class tc on c.reltoastrelid = tc.oid left join pg_am am on c.relam = am.oid where c.oid = 'app.order_items'::regclass;

select a.attname, format_type(a.atttypid, a.atttypmod),
(select pg_get_expr(d.adbin, d.adrelid, true) from pg_attrdef d where d.adrelid = a.attrelid and d.adnum = a.attnum and a.atthasdef),
(select c.collname from pg_collation c, pg_type t where c.oid = a.attcollation and t.oid = a.atttypid and a.attcollation <> t.typcollation)
from pg_attribute a where a.attrelid = 'app.order_items'::regclass and a.attnum > 0 and not a.attisdropped;

select c2.relname, pg_get_indexdef(i.indexrelid, 0, true), pg_get_constraintdef(con.oid, true) from pg_class c, pg_class c2, pg_index i
left join pg_constraint con on conrelid = i.indrelid and conindid = i.indexrelid and contype in ('p', 'u', 'x')
where c.oid = 'app.order_items'::regclass and c.oid = i.indrelid and i.indexrelid = c2.oid;

select conname, conrelid::regclass from pg_constraint c
where confrelid in (select pg_partition_ancestors('app.order_items') union all values ('app.order_items'::regclass))
and contype = 'f' and conparentid = 0;

select c.oid::regclass from pg_class c, pg_inherits i where c.oid = i.inhrelid and i.inhparent = 'app.events'::regclass;

-- JDBC: getColumns, getIndexInfo, getImportedKeys
select * from (select n.nspname, c.relname, a.attname, t.typtype, row_number() over (partition by a.attrelid order by a.attnum),
pg_get_expr(def.adbin, def.adrelid), dsc.description from pg_namespace n join pg_class c on c.relnamespace = n.oid
join pg_attribute a on a.attrelid = c.oid join pg_type t on a.atttypid = t.oid
left join pg_attrdef def on a.attrelid = def.adrelid and a.attnum = def.adnum
left join pg_description dsc on c.oid = dsc.objoid and a.attnum = dsc.objsubid
left join pg_class dc on dc.oid = dsc.classoid and dc.relname = 'pg_class'
left join pg_namespace dn on dc.relnamespace = dn.oid and dn.nspname = 'pg_catalog'
where c.relkind in ('r', 'p', 'v', 'f', 'm') and a.attnum > 0 and not a.attisdropped
and n.nspname like 'app' and c.relname like 'order_items') c where attname like '%';

select ct.relname, ci.relname, am.amname, (information_schema._pg_expandarray(i.indkey)).n from pg_class ct
join pg_namespace n on ct.relnamespace = n.oid join pg_index i on ct.oid = i.indrelid join pg_class ci on ci.oid = i.indexrelid
join pg_am am on ci.relam = am.oid where n.nspname = 'app' and ct.relname = 'order_items';

select pkc.relname, pka.attname, fka.attname, pos.n, con.conname, pkic.relname
from pg_namespace pkn, pg_class pkc, pg_attribute pka, pg_namespace fkn, pg_class fkc, pg_attribute fka, pg_constraint con,
generate_series(1, 32) pos(n), pg_class pkic
where pkn.oid = pkc.relnamespace and pkc.oid = pka.attrelid and pka.attnum = con.confkey[pos.n] and con.confrelid = pkc.oid
and fkn.oid = fkc.relnamespace and fkc.oid = fka.attrelid and fka.attnum = con.conkey[pos.n] and con.conrelid = fkc.oid
and con.contype = 'f' and (pkic.relkind = 'i' or pkic.relkind = 'I') and pkic.oid = con.conindid
and fkn.nspname = 'app' and fkc.relname = 'order_items';

-- Rails: foreign keys, the sequence of a primary key
select t2.oid::regclass::text, a1.attname, a2.attname, c.conname from pg_constraint c join pg_class t1 on c.conrelid = t1.oid
join pg_class t2 on c.confrelid = t2.oid join pg_attribute a1 on a1.attnum = c.conkey[1] and a1.attrelid = t1.oid
join pg_attribute a2 on a2.attnum = c.confkey[1] and a2.attrelid = t2.oid join pg_namespace t3 on c.connamespace = t3.oid
where c.contype = 'f' and t1.relname = 'order_items' and t3.nspname = any (current_schemas(false) || '{app}');

select attr.attname, nsp.nspname, seq.relname from pg_class seq, pg_attribute attr, pg_depend dep, pg_constraint cons, pg_namespace nsp
where seq.oid = dep.objid and seq.relkind = 'S' and attr.attrelid = dep.refobjid and attr.attnum = dep.refobjsubid
and attr.attrelid = cons.conrelid and attr.attnum = cons.conkey[1] and seq.relnamespace = nsp.oid and cons.contype = 'p'
and dep.classid = 'pg_class'::regclass and dep.refobjid = 'app.order_items'::regclass;

-- Django: columns, constraints
select a.attname, pg_get_expr(ad.adbin, ad.adrelid), co.collname from pg_attribute a
left join pg_attrdef ad on a.attrelid = ad.adrelid and a.attnum = ad.adnum left join pg_collation co on a.attcollation = co.oid
join pg_type t on a.atttypid = t.oid join pg_class c on a.attrelid = c.oid join pg_namespace n on c.relnamespace = n.oid
where c.relkind in ('f', 'm', 'p', 'r', 'v') and c.relname = 'order_items' and n.nspname not in ('pg_catalog', 'pg_toast');

select c.conname, array(select attname from unnest(c.conkey) with ordinality cols(colid, arridx)
join pg_attribute ca on cols.colid = ca.attnum where ca.attrelid = c.conrelid order by cols.arridx),
(select fkc.relname || '.' || fka.attname from pg_attribute fka join pg_class fkc on fka.attrelid = fkc.oid
where fka.attrelid = c.confrelid and fka.attnum = c.confkey[1])
from pg_constraint c join pg_class cl on c.conrelid = cl.oid where cl.relname = 'order_items';

-- SQLAlchemy: columns, indexes
select a.attname, d.description, (select s.seqstart from pg_sequence s where a.attidentity <> ''
and s.seqrelid = pg_get_serial_sequence(a.attrelid::regclass::text, a.attname)::regclass::oid)
from pg_class c left join pg_attribute a on c.oid = a.attrelid and a.attnum > 0 and not a.attisdropped
left join pg_description d on d.objoid = a.attrelid and d.objsubid = a.attnum join pg_namespace n on n.oid = c.relnamespace
where c.relkind = any (array['r', 'p', 'v']) and n.nspname = 'app' and c.relname in ('order_items', 'customers');

select i.indexrelid::regclass, cols.names from pg_index i join pg_class c on i.indexrelid = c.oid
left join (select idx.indexrelid, array_agg(a.attname order by a.attnum) as names
from (select indexrelid, indrelid, unnest(indkey) as attnum from pg_index where indrelid in ('app.order_items'::regclass)) idx
left join pg_attribute a on a.attnum = idx.attnum and a.attrelid = idx.indrelid group by idx.indexrelid) cols
on i.indexrelid = cols.indexrelid where i.indrelid in ('app.order_items'::regclass);

-- The system views
select * from information_schema.columns where table_schema = 'app' and table_name = 'order_items';

select * from information_schema.columns where table_name = 'customers';

select * from information_schema.tables where table_schema = 'app' and table_name = 'order_items';

select tc.constraint_name, kcu.column_name, ccu.table_name, rc.delete_rule from information_schema.table_constraints tc
join information_schema.key_column_usage kcu on tc.constraint_name = kcu.constraint_name and tc.table_schema = kcu.table_schema
join information_schema.constraint_column_usage ccu on ccu.constraint_name = tc.constraint_name
join information_schema.referential_constraints rc on rc.constraint_name = tc.constraint_name
where tc.constraint_type = 'FOREIGN KEY' and tc.table_name = 'order_items';

select * from information_schema.constraint_column_usage where table_name = 'order_items';

select * from information_schema.constraint_table_usage where table_name = 'order_items';

select * from information_schema.triggers where event_object_table = 'order_items';

select * from information_schema.table_privileges where table_name = 'order_items';

select * from pg_indexes where schemaname = 'app' and tablename = 'order_items';

select * from pg_tables where schemaname = 'other';

select * from pg_sequences where sequencename = 'order_items_id_seq';

select relname, indexrelname from pg_stat_user_indexes where relname = 'order_items';

select attname from pg_stats where schemaname = 'other' and tablename = 'order_items';

-- Migrations and drivers
select conrelid from pg_constraint where conname = 'small';

select conname from pg_constraint where conrelid = 'app.customers'::regclass or confrelid = 'app.customers'::regclass;

select e.enumlabel from pg_enum e join pg_type t on t.oid = e.enumtypid where t.typname = 'mood';

select relname from pg_class c where relname = 'order_items' and exists (select from pg_index i where i.indrelid = c.oid);

select relname, (select count(*) from pg_attribute a where a.attrelid = c.oid) from pg_class c where relname = 'notes'
and (select count(*) from pg_constraint k where k.conrelid = c.oid) > 0;

select p.proname from pg_proc p join pg_namespace n on n.oid = p.pronamespace where n.nspname = 'app';
