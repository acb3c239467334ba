-- The queries for all objects other than relations. `read.rs` describes the columns.

SELECT 'pg_namespace'::regclass::oid, n.oid, n.object, NULL, true, NULL,
    'owner', pg_get_userbyid(n.nspowner),
    'privileges', to_json(coalesce(n.nspacl, acldefault('n', n.nspowner))::text[]),
    'comment', nullif(obj_description(n.oid, 'pg_namespace'), 'standard public schema')
FROM schemas n WHERE n.nspname <> 'pg_catalog';

-- Each server has its own version of an extension and of its comment, and a dump does not keep the owner.
SELECT 'pg_extension'::regclass::oid, oid, format('EXTENSION %I', extname), NULL, true, NULL,
    'schema', extnamespace::regnamespace
FROM pg_extension WHERE extname NOT IN ('plpgsql', 'pg_cron');

SELECT 'pg_type'::regclass::oid, t.oid, format('TYPE %I.%I', n.nspname, t.typname), n.object, true, NULL,
    'kind', CASE t.typtype WHEN 'c' THEN 'composite' WHEN 'd' THEN 'domain' WHEN 'e' THEN 'enum' WHEN 'r' THEN 'range' ELSE 'base' END,
    'owner', pg_get_userbyid(t.typowner),
    'privileges', to_json(coalesce(t.typacl, acldefault('T', t.typowner))::text[]),
    'comment', obj_description(t.oid, 'pg_type'),
    'labels', (SELECT string_agg(quote_literal(enumlabel), ', ' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid),
    'column order', (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
                     WHERE attrelid = t.typrelid AND attnum > 0 AND NOT attisdropped),
    'base type', CASE t.typtype WHEN 'd' THEN format_type(t.typbasetype, t.typtypmod) ELSE r.rngsubtype::regtype::text END,
    'collation', o.name,
    'constraint', CASE WHEN t.typnotnull THEN 'NOT NULL' END,
    'default', pg_get_expr(t.typdefaultbin, 0)
FROM schemas n JOIN pg_type t ON t.typnamespace = n.oid LEFT JOIN pg_class c ON c.oid = t.typrelid
LEFT JOIN pg_range r ON r.rngtypid = t.oid LEFT JOIN collations o ON o.oid = coalesce(r.rngcollation, t.typcollation)
WHERE t.oid >= 16384 AND t.typtype <> 'm' AND NOT (t.typtype = 'b' AND t.typcategory = 'A') AND (t.typrelid = 0 OR c.relkind = 'c');

SELECT 'pg_constraint'::regclass::oid, k.oid, format('CONSTRAINT %I ON DOMAIN %I.%I', k.conname, n.nspname, t.typname),
    format('TYPE %I.%I', n.nspname, t.typname), false, format('(SELECT NULL::%s) d (value)', format_type(t.typbasetype, t.typtypmod)),
    'condition', substring(pg_get_constraintdef(k.oid) FROM '^CHECK \((.*)\)'),
    'options', CASE WHEN NOT k.convalidated THEN 'NOT VALID' END,
    'comment', obj_description(k.oid, 'pg_constraint')
FROM schemas n JOIN pg_type t ON t.typnamespace = n.oid JOIN pg_constraint k ON k.contypid = t.oid WHERE k.contype = 'c';

-- An overload can change which routine a call finds.
SELECT 'pg_proc'::regclass::oid, p.oid,
    format('%s %I.%I(%s)', CASE p.prokind WHEN 'p' THEN 'PROCEDURE' WHEN 'a' THEN 'AGGREGATE' ELSE 'FUNCTION' END,
        n.nspname, p.proname, oidvectortypes(p.proargtypes)),
    n.object, count(*) OVER (PARTITION BY p.proname) = 1, quote_ident(p.proname),
    'owner', pg_get_userbyid(p.proowner),
    'privileges', to_json(coalesce(p.proacl, acldefault('f', p.proowner))::text[]),
    'comment', obj_description(p.oid, 'pg_proc'),
    'arguments', pg_get_function_arguments(p.oid),
    'result', pg_get_function_result(p.oid),
    'language', CASE WHEN p.prokind <> 'a' THEN l.lanname END,
    'body', CASE WHEN p.prokind <> 'a' AND pg_get_function_sqlbody(p.oid) IS NULL THEN p.prosrc END,
    'SQL body', pg_get_function_sqlbody(p.oid),
    'parallel safety', CASE p.proparallel WHEN 's' THEN 'SAFE' WHEN 'r' THEN 'RESTRICTED' ELSE 'UNSAFE' END,
    'options', CASE WHEN p.prokind <> 'a' THEN concat_ws(' ', CASE p.provolatile WHEN 'i' THEN 'IMMUTABLE' WHEN 's' THEN 'STABLE' END,
        CASE WHEN p.proisstrict THEN 'STRICT' END, CASE WHEN p.prosecdef THEN 'SECURITY DEFINER' END,
        CASE WHEN p.proleakproof THEN 'LEAKPROOF' END, 'COST ' || p.procost, 'ROWS ' || nullif(p.prorows, 0)) END,
    -- Lists are stored with the quotes and spaces of the session that set them.
    'settings', (SELECT regexp_replace(replace(
                     string_agg(lower(split_part(s, '=', 1)) || substr(s, strpos(s, '=')), '; ' ORDER BY lower(s) COLLATE "C"),
                     '"', ''), ' *, *', ', ', 'g')
                 FROM unnest(p.proconfig) s),
    'aggregation', CASE p.prokind WHEN 'a' THEN concat_ws(', ', a.aggkind, a.aggtransfn, a.aggtranstype::regtype, quote_nullable(a.agginitval),
        a.aggfinalfn, a.aggfinalextra, a.aggcombinefn, a.aggmtransfn, a.aggminvtransfn, a.aggmfinalfn, quote_nullable(a.aggminitval)) END
FROM schemas n JOIN pg_proc p ON p.pronamespace = n.oid LEFT JOIN pg_language l ON l.oid = p.prolang
LEFT JOIN pg_aggregate a ON a.aggfnoid::oid = p.oid
WHERE p.oid >= 16384 OR n.nspname <> 'pg_catalog';

-- PostgreSQL fills in commutators and negators by itself, and Sextant does not.
SELECT 'pg_operator'::regclass::oid, o.oid,
    format('OPERATOR %I.%s(%s, %s)', n.nspname, o.oprname, o.oprleft::regtype, o.oprright::regtype), n.object, false, NULL,
    'owner', pg_get_userbyid(o.oprowner),
    'function', o.oprcode::oid::regprocedure,
    'comment', obj_description(o.oid, 'pg_operator')
FROM schemas n JOIN pg_operator o ON o.oprnamespace = n.oid WHERE o.oid >= 16384 AND o.oprcode::oid <> 0;

SELECT 'pg_cast'::regclass::oid, oid, format('CAST (%s AS %s)', castsource::regtype, casttarget::regtype), NULL, false, NULL,
    'function', CASE castmethod WHEN 'f' THEN castfunc::regprocedure::text WHEN 'i' THEN 'INOUT' END,
    'context', CASE castcontext WHEN 'i' THEN 'IMPLICIT' WHEN 'a' THEN 'ASSIGNMENT' END,
    'comment', obj_description(oid, 'pg_cast')
FROM pg_cast WHERE oid >= 16384;

-- The column for the locale depends on the version. PostgreSQL 16 and later store it as a language tag.
SELECT 'pg_collation'::regclass::oid, o.oid, format('COLLATION %I.%I', n.nspname, o.collname), n.object, true, NULL,
    'owner', pg_get_userbyid(o.collowner),
    'provider', o.collprovider,
    'locale', replace(coalesce(to_jsonb(o) ->> 'colllocale', to_jsonb(o) ->> 'colliculocale', o.collcollate), '_', '-'),
    'determinism', o.collisdeterministic::text,
    'comment', obj_description(o.oid, 'pg_collation')
FROM schemas n JOIN pg_collation o ON o.collnamespace = n.oid WHERE o.oid >= 16384 AND n.nspname <> 'pg_catalog';

SELECT 'pg_ts_dict'::regclass::oid, d.oid, format('TEXT SEARCH DICTIONARY %I.%I', n.nspname, d.dictname), n.object, true, NULL,
    'owner', pg_get_userbyid(d.dictowner),
    'template', (SELECT tmplname FROM pg_ts_template WHERE oid = d.dicttemplate),
    'options', replace(d.dictinitoption, '"', ''),
    'comment', obj_description(d.oid, 'pg_ts_dict')
FROM schemas n JOIN pg_ts_dict d ON d.dictnamespace = n.oid WHERE d.oid >= 16384;

SELECT 'pg_ts_config'::regclass::oid, g.oid, format('TEXT SEARCH CONFIGURATION %I.%I', n.nspname, g.cfgname), n.object, true, NULL,
    'owner', pg_get_userbyid(g.cfgowner),
    'mappings', (SELECT string_agg(maptokentype || ' ' || mapdict::regdictionary, ', ' ORDER BY maptokentype, mapseqno)
                 FROM pg_ts_config_map WHERE mapcfg = g.oid),
    'comment', obj_description(g.oid, 'pg_ts_config')
FROM schemas n JOIN pg_ts_config g ON g.cfgnamespace = n.oid WHERE g.oid >= 16384;

-- The state is added later, because the migration may have disabled the trigger.
SELECT 'pg_event_trigger'::regclass::oid, oid, 'EVENT TRIGGER ' || quote_ident(evtname), NULL, false, NULL,
    'owner', pg_get_userbyid(evtowner),
    'event', evtevent,
    'tags', array_to_string(evttags, ', '),
    'function', evtfoid::regprocedure,
    'comment', obj_description(oid, 'pg_event_trigger')
FROM pg_event_trigger WHERE NOT starts_with(evtname, 'sextant_migrate');

SELECT 'pg_default_acl'::regclass::oid, d.oid,
    format('DEFAULT PRIVILEGES FOR ROLE %I%s ON %s', pg_get_userbyid(d.defaclrole), ' IN ' || n.object, CASE d.defaclobjtype
        WHEN 'r' THEN 'TABLES' WHEN 'S' THEN 'SEQUENCES' WHEN 'f' THEN 'FUNCTIONS' WHEN 'T' THEN 'TYPES' WHEN 'n' THEN 'SCHEMAS'
        ELSE 'LARGE OBJECTS' END),
    n.object, false, NULL,
    'privileges', to_json(d.defaclacl::text[])
FROM pg_default_acl d LEFT JOIN schemas n ON n.oid = d.defaclnamespace WHERE d.defaclnamespace = 0 OR n.oid IS NOT NULL;

SELECT 'pg_language'::regclass::oid, oid, format('LANGUAGE %I', lanname), NULL, true, NULL,
    'privileges', to_json(coalesce(lanacl, acldefault('l', lanowner))::text[])
FROM pg_language WHERE lanpltrusted OR oid >= 16384;

-- Sextant cannot create these, so their names are enough.
SELECT class::regclass::oid, oid, object, NULL, true, NULL FROM (
    SELECT 'pg_foreign_data_wrapper' AS class, oid, format('FOREIGN DATA WRAPPER %I', fdwname) AS object FROM pg_foreign_data_wrapper
    UNION ALL SELECT 'pg_foreign_server', oid, format('SERVER %I', srvname) FROM pg_foreign_server
    UNION ALL SELECT 'pg_am', oid, format('ACCESS METHOD %I', amname) FROM pg_am
    UNION ALL SELECT 'pg_opclass', oid, format('OPERATOR CLASS %s.%I', opcnamespace::regnamespace, opcname) FROM pg_opclass
    UNION ALL SELECT 'pg_opfamily', oid, format('OPERATOR FAMILY %s.%I', opfnamespace::regnamespace, opfname) FROM pg_opfamily
    UNION ALL SELECT 'pg_conversion', oid, format('CONVERSION %s.%I', connamespace::regnamespace, conname) FROM pg_conversion
    UNION ALL SELECT 'pg_transform', oid, format('TRANSFORM FOR %s', trftype::regtype) FROM pg_transform
    UNION ALL SELECT 'pg_ts_parser', oid, format('TEXT SEARCH PARSER %s.%I', prsnamespace::regnamespace, prsname) FROM pg_ts_parser
    UNION ALL SELECT 'pg_ts_template', oid, format('TEXT SEARCH TEMPLATE %s.%I', tmplnamespace::regnamespace, tmplname) FROM pg_ts_template
) others WHERE oid >= 16384;
