-- The queries for relations and their parts. `read.rs` describes the columns.

SELECT 'pg_class'::regclass::oid, c.oid, c.object, c.schema_object, true, c.name,
    'owner', pg_get_userbyid(c.relowner),
    'privileges', to_json(coalesce(c.relacl, acldefault(CASE c.relkind WHEN 'S' THEN 's' ELSE 'r' END::"char", c.relowner))::text[]),
    'comment', obj_description(c.oid, 'pg_class'),
    'persistence', CASE WHEN c.relpersistence = 'u' AND c.relkind <> 'S' THEN 'UNLOGGED' END,
    'options', (SELECT string_agg(o, ', ' ORDER BY o COLLATE "C") FROM unnest(c.reloptions) o),
    'access method', (SELECT amname FROM pg_am WHERE oid = c.relam AND amname <> 'heap'),
    'row type', nullif(c.reloftype, 0)::regtype,
    'row security', concat_ws(', ', CASE WHEN c.relrowsecurity THEN 'enabled' END, CASE WHEN c.relforcerowsecurity THEN 'forced' END),
    'parents', (SELECT string_agg(inhparent::regclass::text, ', ' ORDER BY inhseqno) FROM pg_inherits WHERE inhrelid = c.oid),
    'partition bound', pg_get_expr(c.relpartbound, c.oid),
    'partition key', CASE c.relkind WHEN 'p' THEN pg_get_partkeydef(c.oid) END,
    'query', CASE WHEN c.relkind IN ('v', 'm') THEN pg_get_viewdef(c.oid) END,
    'replica identity', CASE WHEN c.relkind IN ('r', 'p') THEN CASE c.relreplident
        WHEN 'd' THEN 'DEFAULT' WHEN 'f' THEN 'FULL' WHEN 'n' THEN 'NOTHING'
        ELSE (SELECT 'USING INDEX ' || indexrelid::regclass FROM pg_index WHERE indrelid = c.oid AND indisreplident) END END,
    'column order', CASE WHEN c.relkind IN ('r', 'p')
        THEN (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
              WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) END
FROM relations c WHERE c.relkind <> 'c';

SELECT 'pg_class'::regclass::oid, c.oid, c.object, c.schema_object, true, NULL,
    'type', s.seqtypid::regtype, 'start', s.seqstart, 'increment', s.seqincrement, 'minimum', s.seqmin, 'maximum', s.seqmax,
    'cache', s.seqcache, 'cycle', s.seqcycle::text,
    -- From PostgreSQL 15 on, the sequence of a column can take this from its table.
    'persistence', CASE WHEN c.relpersistence = 'u' AND d.objid IS NULL THEN 'UNLOGGED' END,
    'owning column', d.refobjid::regclass || '.' || (SELECT quote_ident(attname) FROM pg_attribute WHERE attrelid = d.refobjid AND attnum = d.refobjsubid)
FROM relations c JOIN pg_sequence s ON s.seqrelid = c.oid
LEFT JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.refclassid = 'pg_class'::regclass AND d.deptype IN ('a', 'i');

SELECT 0, 0, format('COLUMN %s.%I', c.name, a.attname), c.object, false, c.name,
    'type', CASE WHEN c.relkind <> 'v' THEN format_type(a.atttypid, a.atttypmod) END,
    'collation', CASE WHEN c.relkind NOT IN ('v', 'm') AND a.attcollation <> t.typcollation THEN o.name END,
    'constraint', CASE WHEN a.attnotnull THEN 'NOT NULL' END,
    -- A volume before version 18 stores virtual columns, so both kinds count as one.
    CASE a.attgenerated WHEN '' THEN 'default' ELSE 'generation' END, pg_get_expr(d.adbin, d.adrelid),
    -- Partitions show their parent's identity only from PostgreSQL 17 on.
    'identity', CASE WHEN NOT c.relispartition THEN CASE a.attidentity WHEN 'a' THEN 'ALWAYS' WHEN 'd' THEN 'BY DEFAULT' END END,
    'options', concat_ws(', ', 'statistics ' || nullif(a.attstattarget, -1),
        CASE WHEN c.relkind NOT IN ('v', 'c') THEN 'storage ' || nullif(a.attstorage, t.typstorage)::text END,
        'compression ' || nullif(a.attcompression::text, ''),
        -- PostgreSQL 15.20 gives every column a pg_attver, which differs between servers and is not dumped.
        CASE WHEN a.attoptions IS NOT NULL THEN (SELECT string_agg(o, ', ' ORDER BY o COLLATE "C") FROM unnest(a.attoptions) o
            WHERE split_part(o, '=', 1) <> 'pg_attver') END),
    'privileges', to_json(a.attacl::text[]),
    'comment', m.description
FROM relations c JOIN pg_attribute a ON a.attrelid = c.oid LEFT JOIN pg_type t ON t.oid = a.atttypid
LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum LEFT JOIN collations o ON o.oid = a.attcollation
LEFT JOIN pg_description m ON m.classoid = 'pg_class'::regclass AND m.objoid = a.attrelid AND m.objsubid = a.attnum
WHERE a.attnum > 0 AND NOT a.attisdropped AND c.relkind <> 'S';

-- NOT NULL counts as part of a column. The foreign keys that a server derives for partitions follow from their parent.
SELECT 'pg_constraint'::regclass::oid, k.oid, format('CONSTRAINT %I ON %s', k.conname, c.name), c.object, false, c.name,
    CASE k.contype WHEN 'c' THEN 'condition' WHEN 'x' THEN 'exclusion' ELSE 'definition' END,
    CASE k.contype WHEN 'c' THEN pg_get_expr(k.conbin, k.conrelid) ELSE pg_get_constraintdef(k.oid) END,
    'options', CASE k.contype WHEN 'c' THEN concat_ws(', ',
        CASE WHEN NOT k.convalidated AND k.conislocal THEN 'NOT VALID' END, CASE WHEN k.connoinherit THEN 'NO INHERIT' END) END,
    'referenced table', nullif(k.confrelid, 0)::regclass,
    'comment', obj_description(k.oid, 'pg_constraint')
FROM relations c JOIN pg_constraint k ON k.conrelid = c.oid
WHERE k.contype IN ('c', 'p', 'u', 'x') OR (k.contype = 'f' AND k.conparentid = 0);

-- Like a dump, this omits what a failed CREATE INDEX CONCURRENTLY has left.
SELECT 'pg_class'::regclass::oid, x.oid, 'INDEX ' || x.oid::regclass,
    coalesce('CONSTRAINT ' || quote_ident(k.conname) || ' ON ' || c.name, c.object), NOT i.indisunique, c.name,
    'table', c.name,
    'uniqueness', i.indisunique::text,
    'keys', 'USING ' || split_part(pg_get_indexdef(x.oid), ' ' || c.name || ' USING ', 2),
    'parent index', (SELECT inhparent::regclass FROM pg_inherits WHERE inhrelid = x.oid),
    'clustering', i.indisclustered::text,
    'comment', obj_description(x.oid, 'pg_class')
FROM relations c JOIN pg_index i ON i.indrelid = c.oid JOIN pg_class x ON x.oid = i.indexrelid
LEFT JOIN pg_constraint k ON k.conindid = x.oid AND k.contype IN ('p', 'u', 'x')
WHERE i.indisvalid OR x.relkind = 'I';

-- A partition's copy of a trigger matters only if its state differs from its parent's.
SELECT 'pg_trigger'::regclass::oid, t.oid, format('TRIGGER %I ON %s', t.tgname, c.name), c.object, false,
    format('%s old, %1$s new', c.name),
    'definition', regexp_replace(replace(pg_get_triggerdef(t.oid), ' FROM ' || t.tgconstrrelid::regclass || ' ', ' '),
        ' WHEN \(.*\) EXECUTE FUNCTION ', ' EXECUTE FUNCTION '),
    'condition', CASE t.tgparentid WHEN 0 THEN substring(pg_get_triggerdef(t.oid) FROM ' WHEN \((.*)\) EXECUTE FUNCTION ') END,
    'state', t.tgenabled,
    'comment', obj_description(t.oid, 'pg_trigger')
FROM relations c JOIN pg_trigger t ON t.tgrelid = c.oid LEFT JOIN pg_trigger p ON p.oid = t.tgparentid
WHERE NOT starts_with(t.tgname, 'sextant_migrate') AND NOT (t.tgisinternal AND t.tgconstraint <> 0)
    AND t.tgenabled IS DISTINCT FROM p.tgenabled;

SELECT 'pg_rewrite'::regclass::oid, r.oid, format('RULE %I ON %s', r.rulename, c.name), c.object, false, c.name,
    'event', CASE r.ev_type WHEN '2' THEN 'UPDATE' WHEN '3' THEN 'INSERT' ELSE 'DELETE' END,
    'action', substr(pg_get_ruledef(r.oid), strpos(pg_get_ruledef(r.oid), ' TO ' || c.name) + length(' TO ' || c.name)),
    'state', r.ev_enabled,
    'comment', obj_description(r.oid, 'pg_rewrite')
FROM relations c JOIN pg_rewrite r ON r.ev_class = c.oid WHERE r.ev_type <> '1';

SELECT 'pg_policy'::regclass::oid, p.oid, format('POLICY %I ON %s', p.polname, c.name), c.object, false, c.name,
    'command', CASE p.polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' WHEN 'w' THEN 'UPDATE' WHEN 'd' THEN 'DELETE' ELSE 'ALL' END,
    'kind', CASE WHEN p.polpermissive THEN 'PERMISSIVE' ELSE 'RESTRICTIVE' END,
    'roles', (SELECT string_agg(quote_ident(rolname), ', ' ORDER BY rolname::text COLLATE "C") FROM pg_roles WHERE oid = ANY (p.polroles)),
    'condition', pg_get_expr(p.polqual, p.polrelid),
    'check', pg_get_expr(p.polwithcheck, p.polrelid),
    'comment', obj_description(p.oid, 'pg_policy')
FROM relations c JOIN pg_policy p ON p.polrelid = c.oid;

-- In Sextant, a statistics object has no owner of its own.
SELECT 'pg_statistic_ext'::regclass::oid, s.oid, format('STATISTICS %s.%I', s.stxnamespace::regnamespace, s.stxname), c.object, true, c.name,
    'table', c.name,
    'kinds', s.stxkind::text,
    'expressions', substring(pg_get_statisticsobjdef(s.oid) FROM ' ON (.*) FROM '),
    'statistics target', nullif(s.stxstattarget, -1),
    'comment', obj_description(s.oid, 'pg_statistic_ext')
FROM relations c JOIN pg_statistic_ext s ON s.stxrelid = c.oid;
