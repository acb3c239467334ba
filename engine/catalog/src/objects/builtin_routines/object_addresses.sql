-- Converts between the OIDs of an object and its names, which are the same in a restored database.
--
-- pg_get_object_address tries the objects that have the last name, and takes the one for which
-- pg_identify_object_as_address returns the given address. So the two cannot disagree.

CREATE FUNCTION pg_identify_object_as_address(classid oid, objid oid, objsubid integer,
    OUT type text, OUT object_names text[], OUT object_args text[]) LANGUAGE plpgsql AS $$
DECLARE
    own record := pg_catalog.pg_identify_object(classid, objid, objsubid);
    relation oid;
    part text;
    types oid[];
BEGIN
    type := own.type;
    IF own.identity IS NULL THEN RETURN; END IF;
    object_names := pg_catalog.parse_ident(own.schema) || pg_catalog.parse_ident(own.name);
    object_args := '{}';
    CASE (pg_catalog.pg_identify_object('pg_catalog.pg_class'::regclass, classid, 0)).name
    WHEN 'pg_class' THEN
        object_names := pg_catalog.parse_ident(own.identity);
    WHEN 'pg_type' THEN
        object_names := ARRAY[own.identity];
    WHEN 'pg_proc' THEN
        SELECT proname, proargtypes::oid[] INTO part, types FROM pg_catalog.pg_proc WHERE oid = objid;
    WHEN 'pg_operator' THEN
        SELECT oprname, ARRAY[oprleft, oprright] INTO part, types
        FROM pg_catalog.pg_operator WHERE oid = objid;
    WHEN 'pg_cast' THEN
        SELECT ARRAY[castsource, casttarget] INTO types FROM pg_catalog.pg_cast WHERE oid = objid;
    WHEN 'pg_constraint' THEN
        SELECT conrelid, conname, ARRAY[contypid] INTO relation, part, types
        FROM pg_catalog.pg_constraint WHERE oid = objid;
    WHEN 'pg_attrdef' THEN
        SELECT adrelid, attname INTO relation, part FROM pg_catalog.pg_attrdef
        JOIN pg_catalog.pg_attribute ON attrelid = adrelid AND attnum = adnum WHERE oid = objid;
    WHEN 'pg_trigger' THEN
        SELECT tgrelid, tgname INTO relation, part FROM pg_catalog.pg_trigger WHERE oid = objid;
    WHEN 'pg_rewrite' THEN
        SELECT ev_class, rulename INTO relation, part FROM pg_catalog.pg_rewrite WHERE oid = objid;
    WHEN 'pg_policy' THEN
        SELECT polrelid, polname INTO relation, part FROM pg_catalog.pg_policy WHERE oid = objid;
    WHEN 'pg_opclass', 'pg_opfamily' THEN
        object_names := pg_catalog.split_part(own.identity, ' ', -1) || object_names;
    WHEN 'pg_user_mapping' THEN
        SELECT ARRAY[usename::text], ARRAY[srvname::text] INTO object_names, object_args
        FROM pg_catalog.pg_user_mappings WHERE umid = objid;
    WHEN 'pg_publication_rel' THEN
        SELECT prrelid, ARRAY[pubname::text] INTO relation, object_args FROM pg_catalog.pg_publication_rel r
        JOIN pg_catalog.pg_publication p ON p.oid = prpubid WHERE r.oid = objid;
    WHEN 'pg_publication_namespace' THEN
        SELECT nspname, ARRAY[pubname::text] INTO part, object_args FROM pg_catalog.pg_publication_namespace s
        JOIN pg_catalog.pg_publication p ON p.oid = pnpubid JOIN pg_catalog.pg_namespace n ON n.oid = pnnspid
        WHERE s.oid = objid;
    ELSE NULL;
    END CASE;
    IF relation <> 0 THEN
        object_names := pg_catalog.parse_ident(
            (pg_catalog.pg_identify_object('pg_catalog.pg_class'::regclass, relation, 0)).identity);
    END IF;
    IF part IS NOT NULL THEN object_names := object_names || part; END IF;
    object_args := object_args || ARRAY(
        SELECT (pg_catalog.pg_identify_object('pg_catalog.pg_type'::regclass, one, 0)).identity
        FROM pg_catalog.unnest(types) one WHERE one <> 0);
    IF type IN ('cast', 'domain constraint') THEN
        object_names := object_args[1:1];
        object_args := ARRAY[coalesce(part, object_args[2])];
    END IF;
END $$;

CREATE FUNCTION pg_get_object_address(type text, object_names text[], object_args text[],
    OUT classid oid, OUT objid oid, OUT objsubid integer) LANGUAGE plpgsql AS $$
DECLARE
    names text[] := ARRAY(SELECT pg_catalog.unnest(object_names));
    args text[] := ARRAY(SELECT pg_catalog.unnest(object_args));
    given integer := pg_catalog.cardinality(names);
    key text := names[given];
    kind record;
    address record;
    candidates text;
    schema text;
BEGIN
    -- A kind has a catalog, a column to search, and a number of names that follow its schema.
    SELECT * INTO kind FROM (VALUES
        ('{table,index,sequence,view,materialized view,foreign table}'::text[], 'pg_class', 'relname', 1),
        ('{table column,foreign table column}', 'pg_class', NULL, 2),
        ('{default value}', 'pg_attrdef', NULL, 2),
        ('{table constraint}', 'pg_constraint', 'conname', 2),
        ('{trigger}', 'pg_trigger', 'tgname', 2),
        ('{rule}', 'pg_rewrite', 'rulename', 2),
        ('{policy}', 'pg_policy', 'polname', 2),
        ('{function,procedure,aggregate}', 'pg_proc', 'proname', 1),
        ('{operator}', 'pg_operator', 'oprname', 1),
        ('{operator class}', 'pg_opclass', 'opcname', 1),
        ('{operator family}', 'pg_opfamily', 'opfname', 1),
        ('{collation}', 'pg_collation', 'collname', 1),
        ('{statistics object}', 'pg_statistic_ext', 'stxname', 1),
        ('{text search configuration}', 'pg_ts_config', 'cfgname', 1),
        ('{text search dictionary}', 'pg_ts_dict', 'dictname', 1),
        ('{text search parser}', 'pg_ts_parser', 'prsname', 1),
        ('{text search template}', 'pg_ts_template', 'tmplname', 1),
        ('{publication relation}', 'pg_publication_rel', 'prrelid', 1),
        ('{publication namespace}', 'pg_publication_namespace', NULL, 0),
        ('{type}', 'pg_type', 'oid', 0),
        ('{cast}', 'pg_cast', 'castsource', 0),
        ('{domain constraint}', 'pg_constraint', 'contypid', 0),
        ('{schema}', 'pg_namespace', 'nspname', 0),
        ('{role}', 'pg_authid', NULL, 0),
        ('{database}', 'pg_database', 'datname', 0),
        ('{language}', 'pg_language', 'lanname', 0),
        ('{extension}', 'pg_extension', 'extname', 0),
        ('{event trigger}', 'pg_event_trigger', 'evtname', 0),
        ('{publication}', 'pg_publication', 'pubname', 0),
        ('{subscription}', 'pg_subscription', 'subname', 0),
        ('{foreign-data wrapper}', 'pg_foreign_data_wrapper', 'fdwname', 0),
        ('{server}', 'pg_foreign_server', 'srvname', 0),
        ('{user mapping}', 'pg_user_mapping', NULL, 0)
    ) kinds (types, catalog, searched, depth) WHERE type = ANY (types);
    IF NOT FOUND THEN
        RAISE invalid_parameter_value USING MESSAGE = 'unsupported object type "' || type || '"';
    ELSIF given < greatest(kind.depth, 1) THEN
        RAISE invalid_parameter_value
        USING MESSAGE = 'name list length must be at least ' || greatest(kind.depth, 1);
    ELSIF pg_catalog.array_position(names || args, NULL) > 0 THEN
        RAISE invalid_parameter_value USING MESSAGE = 'name or argument lists may not contain nulls';
    END IF;
    classid := ('pg_catalog.' || kind.catalog)::regclass;

    -- Relations and types are resolved as in SQL, and replaced by their full names.
    IF kind.depth = 2 OR kind.catalog IN ('pg_class', 'pg_publication_rel') THEN
        objid := (SELECT pg_catalog.string_agg(pg_catalog.quote_ident(one), '.')
                  FROM pg_catalog.unnest(names[:given - kind.depth + 1]) one)::regclass;
        address := pg_catalog.pg_identify_object_as_address('pg_catalog.pg_class'::regclass, objid, 0);
        names := address.object_names || names[given - kind.depth + 2:];
        IF kind.searched = 'prrelid' THEN
            key := objid;
        ELSIF kind.depth = 1 AND address.type <> type THEN
            RAISE wrong_object_type USING MESSAGE = pg_catalog.format(
                '"%s" is not %s %s', key, CASE type WHEN 'index' THEN 'an' ELSE 'a' END, type);
        ELSIF kind.depth = 1 THEN
            objsubid := 0;
            RETURN;
        END IF;
    ELSIF type IN ('type', 'cast', 'domain constraint') THEN
        key := key::regtype::oid;
        names := ARRAY[(pg_catalog.pg_identify_object('pg_catalog.pg_type'::regclass, key::oid, 0)).identity];
    END IF;
    IF kind.catalog IN ('pg_proc', 'pg_operator', 'pg_cast') THEN
        args := ARRAY(
            SELECT (pg_catalog.pg_identify_object('pg_catalog.pg_type'::regclass, one::regtype, 0)).identity
            FROM pg_catalog.unnest(args) one);
    END IF;

    candidates := CASE
        WHEN kind.searched IS NOT NULL THEN
            pg_catalog.format('oid, 0 FROM pg_catalog.%I WHERE %I = %L', kind.catalog, kind.searched, key)
        WHEN type = 'role' THEN 'oid, 0 FROM pg_catalog.pg_roles WHERE rolname = $1'
        WHEN type = 'user mapping' THEN 'umid, 0 FROM pg_catalog.pg_user_mappings WHERE usename = $1'
        WHEN type = 'publication namespace' THEN 'oid, 0 FROM pg_catalog.pg_publication_namespace'
        WHEN type = 'default value' THEN 'oid, 0 FROM pg_catalog.pg_attrdef WHERE adrelid = ' || objid
        ELSE 'attrelid, attnum FROM pg_catalog.pg_attribute WHERE attname = $1 AND attrelid = ' || objid END;
    FOREACH schema IN ARRAY NULL::text || pg_catalog.current_schemas(true)::text[] LOOP
        FOR objid, objsubid IN EXECUTE 'SELECT ' || candidates USING key LOOP
            address := pg_catalog.pg_identify_object_as_address(classid, objid, objsubid);
            IF address.type = type AND address.object_args = args
                AND address.object_names IN (names, names[:given - 1] || schema || key) THEN
                RETURN;
            END IF;
        END LOOP;
        EXIT WHEN kind.depth <> 1;
    END LOOP;
    RAISE '% "%" does not exist', type, pg_catalog.array_to_string(object_names, '.')
    USING ERRCODE = CASE kind.catalog
        WHEN 'pg_proc' THEN '42883' WHEN 'pg_operator' THEN '42883' WHEN 'pg_class' THEN '42703'
        WHEN 'pg_namespace' THEN '3F000' WHEN 'pg_database' THEN '3D000' ELSE '42704' END;
END $$;
