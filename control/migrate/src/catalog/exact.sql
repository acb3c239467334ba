-- What a dump shows beyond `objects.sql` and `relations.sql`, because a migration cannot compare it. `read.rs` describes the columns.

SELECT 0, 0, format('COLUMN %s.%I', c.name, a.attname), c.object, false, c.name,
    'security label', l.label,
    'inheritance', CASE WHEN NOT a.attislocal AND NOT c.relispartition THEN 'inherited only' END,
    'generated column', CASE a.attgenerated WHEN 'v' THEN 'VIRTUAL' END,
    'foreign options', (SELECT string_agg(o, ', ' ORDER BY o COLLATE "C") FROM unnest(a.attfdwoptions) o),
    'access list', a.attacl::text
FROM relations c JOIN pg_attribute a ON a.attrelid = c.oid
LEFT JOIN pg_seclabel l ON l.classoid = 'pg_class'::regclass AND l.objoid = a.attrelid AND l.objsubid = a.attnum
WHERE a.attnum > 0 AND NOT a.attisdropped AND c.relkind <> 'S'
    AND (l.label IS NOT NULL OR NOT a.attislocal OR a.attgenerated = 'v' OR a.attfdwoptions IS NOT NULL OR cardinality(a.attacl) > 0);

SELECT 0, 0, format('COLUMN %s.%I', c.name, a.attname), c.object, false, c.name,
    'NOT NULL constraint', format('%I %s', k.conname, pg_get_constraintdef(k.oid)),
    'comment on NOT NULL', obj_description(k.oid, 'pg_constraint')
FROM relations c JOIN pg_constraint k ON k.conrelid = c.oid JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = k.conkey[1]
WHERE k.contype = 'n' AND (k.conislocal OR c.relispartition);

SELECT 0, 0, format('CONSTRAINT %I ON %s', k.conname, c.name), c.object, false, c.name,
    'inheritance', CASE WHEN NOT k.conislocal THEN 'inherited only' END,
    'enforcement', CASE WHEN to_jsonb(k) ->> 'conenforced' = 'false' THEN 'NOT ENFORCED' END
FROM relations c JOIN pg_constraint k ON k.conrelid = c.oid WHERE k.contype = 'c';

-- A dump repeats the grants in their order.
SELECT 0, 0, object, NULL, true, NULL,
    'access list', (SELECT string_agg(item, ' ' ORDER BY n) FROM unnest(acl::text[]) WITH ORDINALITY u (item, n)
                    WHERE item <> ALL (acldefault(kind::"char", owner)::text[]))
FROM (
    SELECT object, relacl AS acl, CASE relkind WHEN 'S' THEN 's' ELSE 'r' END AS kind, relowner AS owner FROM relations WHERE relkind <> 'c'
    UNION ALL SELECT object, nspacl, 'n', nspowner FROM schemas WHERE nspname <> 'pg_catalog'
    UNION ALL SELECT format('TYPE %I.%I', n.nspname, t.typname), t.typacl, 'T', t.typowner
        FROM schemas n JOIN pg_type t ON t.typnamespace = n.oid WHERE t.oid >= 16384
    UNION ALL SELECT format('%s %I.%I(%s)', CASE p.prokind WHEN 'p' THEN 'PROCEDURE' WHEN 'a' THEN 'AGGREGATE' ELSE 'FUNCTION' END,
            n.nspname, p.proname, oidvectortypes(p.proargtypes)), p.proacl, 'f', p.proowner
        FROM schemas n JOIN pg_proc p ON p.pronamespace = n.oid WHERE p.oid >= 16384
) granted WHERE acl IS NOT NULL;

SELECT 0, 0, c.object, NULL, true, NULL, 'persistence', 'UNLOGGED' FROM relations c WHERE c.relkind = 'S' AND c.relpersistence = 'u';

SELECT 0, 0, 'INDEX ' || a.attrelid::regclass, NULL, true, NULL,
    'statistics targets', string_agg(a.attnum || ': ' || a.attstattarget, ', ' ORDER BY a.attnum)
FROM relations c JOIN pg_index i ON i.indrelid = c.oid JOIN pg_attribute a ON a.attrelid = i.indexrelid
WHERE i.indisvalid AND i.indexprs IS NOT NULL AND a.attstattarget >= 0 GROUP BY a.attrelid;

SELECT 0, 0, format('%s %I.%I(%s)', CASE p.prokind WHEN 'p' THEN 'PROCEDURE' ELSE 'FUNCTION' END, n.nspname, p.proname,
        oidvectortypes(p.proargtypes)), NULL, true, NULL,
    'settings', array_to_string(p.proconfig, '; ')
FROM schemas n JOIN pg_proc p ON p.pronamespace = n.oid WHERE p.oid >= 16384 AND p.proconfig IS NOT NULL;

SELECT 0, 0, format('OPERATOR %I.%s(%s, %s)', n.nspname, o.oprname, o.oprleft::regtype, o.oprright::regtype), NULL, true, NULL,
    'commutator', nullif(o.oprcom, 0)::regoperator,
    'negator', nullif(o.oprnegate, 0)::regoperator,
    'options', concat_ws(', ', CASE WHEN o.oprcanhash THEN 'HASHES' END, CASE WHEN o.oprcanmerge THEN 'MERGES' END)
FROM schemas n JOIN pg_operator o ON o.oprnamespace = n.oid WHERE o.oid >= 16384 AND o.oprcode::oid <> 0;

SELECT 0, 0, format('EXTENSION %I', extname), NULL, true, NULL,
    'version', extversion,
    'comment', obj_description(oid, 'pg_extension')
FROM pg_extension WHERE extname <> 'plpgsql';

SELECT 0, 0, format('FOREIGN DATA WRAPPER %I', fdwname), NULL, true, NULL,
    'owner', pg_get_userbyid(fdwowner),
    'handler', nullif(fdwhandler, 0)::regproc,
    'validator', nullif(fdwvalidator, 0)::regproc,
    'options', (SELECT string_agg(o, ', ' ORDER BY o COLLATE "C") FROM unnest(fdwoptions) o),
    'privileges', to_json(coalesce(fdwacl, acldefault('F', fdwowner))::text[]),
    'comment', obj_description(oid, 'pg_foreign_data_wrapper')
FROM pg_foreign_data_wrapper WHERE oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_foreign_data_wrapper'::regclass AND deptype = 'e');

SELECT 0, 0, format('SERVER %I', s.srvname), NULL, true, NULL,
    'owner', pg_get_userbyid(s.srvowner),
    'wrapper', (SELECT fdwname FROM pg_foreign_data_wrapper WHERE oid = s.srvfdw),
    'type', s.srvtype,
    'version', s.srvversion,
    'options', (SELECT string_agg(o, ', ' ORDER BY o COLLATE "C") FROM unnest(s.srvoptions) o),
    'privileges', to_json(coalesce(s.srvacl, acldefault('S', s.srvowner))::text[]),
    'comment', obj_description(s.oid, 'pg_foreign_server')
FROM pg_foreign_server s;

SELECT 0, 0, format('USER MAPPING FOR %I SERVER %I', usename, srvname), format('SERVER %I', srvname), true, NULL,
    'secret options', (SELECT md5(string_agg(o, ', ' ORDER BY o COLLATE "C")) FROM unnest(umoptions) o)
FROM pg_user_mappings;

SELECT 0, 0, c.object, NULL, true, NULL,
    'server', (SELECT srvname FROM pg_foreign_server WHERE oid = f.ftserver),
    'foreign options', (SELECT string_agg(o, ', ' ORDER BY o COLLATE "C") FROM unnest(f.ftoptions) o),
    'column order', (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
                     WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)
FROM relations c JOIN pg_foreign_table f ON f.ftrelid = c.oid;

SELECT 0, 0, format('PUBLICATION %I', p.pubname), NULL, true, NULL,
    'owner', pg_get_userbyid(p.pubowner),
    'options', (to_jsonb(p) - '{oid,pubname,pubowner}'::text[])::text,
    'tables', (SELECT string_agg(t, ', ' ORDER BY t COLLATE "C") FROM (
        SELECT concat(r.prrelid::regclass, ' (' || (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
                WHERE attrelid = r.prrelid AND attnum = ANY (r.prattrs::int2[])) || ')', ' WHERE ' || pg_get_expr(r.prqual, r.prrelid))
        FROM pg_publication_rel r WHERE r.prpubid = p.oid) listed (t)),
    'schemas', (SELECT string_agg(pnnspid::regnamespace::text, ', ' ORDER BY pnnspid::regnamespace::text COLLATE "C")
                FROM pg_publication_namespace WHERE pnpubid = p.oid),
    'comment', obj_description(p.oid, 'pg_publication')
FROM pg_publication p WHERE NOT starts_with(p.pubname, 'sextant_migrate');

-- A branch has its parent's subscriptions disabled, which a dump does not show.
SELECT 0, 0, format('SUBSCRIPTION %I', s.subname), NULL, true, NULL,
    'owner', pg_get_userbyid(s.subowner),
    'secret options', md5(s.subconninfo),
    'options', (to_jsonb(s) - '{oid,subdbid,subname,subowner,subenabled,subconninfo,subskiplsn}'::text[])::text,
    'comment', obj_description(s.oid, 'pg_subscription')
FROM pg_subscription s JOIN pg_database d ON d.oid = s.subdbid WHERE d.datname = current_database();
