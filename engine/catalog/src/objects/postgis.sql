-- The members of the extension postgis that are ordinary objects. Its types and most of its functions are built in.

CREATE TYPE @extschema@.geometry_dump AS (path integer[], geom @extschema@.geometry);

-- Coordinate systems

-- A script cannot contain INSERT.
CREATE TABLE @extschema@.spatial_ref_sys AS
SELECT srid, auth_name::varchar(256), auth_srid, srtext::varchar(2048), proj4text::varchar(2048)
FROM @extschema@._postgis_reference_systems();
ALTER TABLE @extschema@.spatial_ref_sys ADD PRIMARY KEY (srid), ADD CHECK (srid > 0 AND srid <= 998999);

-- Returns a definition that _st_transform reads, or NULL for an unknown SRID. The rows of built-in systems are only descriptions.
CREATE FUNCTION @extschema@._postgis_srid_definition(wanted integer) RETURNS text STABLE STRICT PARALLEL SAFE LANGUAGE plpgsql AS $$
DECLARE
    entry record;
BEGIN
    IF @extschema@._postgis_is_builtin_srid(wanted) THEN
        RETURN 'EPSG:' || wanted;
    END IF;
    -- A function with a static query could not be part of any index key. This way, only a key that needs the table is refused.
    EXECUTE 'SELECT * FROM @extschema@.spatial_ref_sys WHERE srid = $1' INTO entry USING wanted;
    RETURN CASE
        WHEN upper(entry.auth_name) IN ('EPSG', 'ESRI') AND @extschema@._postgis_is_builtin_srid(entry.auth_srid) THEN 'EPSG:' || entry.auth_srid
        WHEN entry.srid IS NOT NULL THEN coalesce(nullif(btrim(entry.proj4text), ''), entry.srtext, '')
    END;
END $$;

CREATE FUNCTION @extschema@._st_transform_by_table(geom @extschema@.geometry, to_srid integer) RETURNS @extschema@.geometry
    IMMUTABLE STRICT PARALLEL SAFE LANGUAGE plpgsql AS $$
DECLARE
    from_proj text := @extschema@._postgis_srid_definition(@extschema@.st_srid(geom));
    to_proj text := @extschema@._postgis_srid_definition(to_srid);
BEGIN
    IF from_proj IS NULL OR to_proj IS NULL THEN
        RAISE EXCEPTION 'Cannot find SRID (%) in spatial_ref_sys',
            CASE WHEN from_proj IS NULL THEN @extschema@.st_srid(geom) ELSE to_srid END USING ERRCODE = 'XX000';
    END IF;
    RETURN @extschema@._st_transform(geom, from_proj, to_proj, to_srid);
END $$;

-- Built-in systems need no table, so they also work where a query cannot run.
CREATE FUNCTION @extschema@.st_transform(@extschema@.geometry, integer) RETURNS @extschema@.geometry
    IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT coalesce(@extschema@._st_transform($1, $2), @extschema@._st_transform_by_table($1, $2))';
CREATE FUNCTION @extschema@.st_transform(geom @extschema@.geometry, to_proj text) RETURNS @extschema@.geometry
    IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT @extschema@._st_transform($1, @extschema@._postgis_srid_definition(@extschema@.st_srid($1)), $2, 0)';
CREATE FUNCTION @extschema@.st_transform(geom @extschema@.geometry, from_proj text, to_proj text) RETURNS @extschema@.geometry
    IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT @extschema@._st_transform($1, $2, $3, 0)';
CREATE FUNCTION @extschema@.st_transform(geom @extschema@.geometry, from_proj text, to_srid integer) RETURNS @extschema@.geometry
    IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT @extschema@._st_transform($1, $2, @extschema@._postgis_srid_definition($3), $3)';

-- The lists of spatial columns

-- Returns what a check of the form `accessor(column) = value` demands. AddGeometryColumn can create such checks.
CREATE FUNCTION @extschema@._postgis_checked_value(relation oid, attribute smallint, accessor text) RETURNS text
    STABLE STRICT PARALLEL SAFE LANGUAGE sql AS $$
    SELECT min(substring(pg_catalog.pg_get_constraintdef(k.oid) FROM '\m' || accessor || '\([^()]+\) = ''?(\w+)'))
    FROM pg_catalog.pg_constraint k
    WHERE k.conrelid = relation AND k.contype = 'c' AND attribute = ANY (k.conkey)
$$;

CREATE VIEW @extschema@.geometry_columns AS
SELECT current_database()::varchar(256) AS f_table_catalog,
    n.nspname AS f_table_schema,
    c.relname AS f_table_name,
    a.attname AS f_geometry_column,
    coalesce(
        @extschema@.postgis_typmod_dims(a.atttypmod), @extschema@._postgis_checked_value(c.oid, a.attnum, '(?:st_)?ndims')::integer, 2
    ) AS coord_dimension,
    coalesce(
        nullif(@extschema@.postgis_typmod_srid(a.atttypmod), 0),
        @extschema@._postgis_checked_value(c.oid, a.attnum, '(?:st_)?srid')::integer,
        0
    ) AS srid,
    regexp_replace(
        coalesce(
            nullif(upper(@extschema@.postgis_typmod_type(a.atttypmod)), 'GEOMETRY'),
            @extschema@._postgis_checked_value(c.oid, a.attnum, 'geometrytype'),
            'GEOMETRY'
        ),
        'ZM?$', ''
    )::varchar(30) AS type
FROM pg_catalog.pg_attribute a
    JOIN pg_catalog.pg_class c ON c.oid = a.attrelid
    JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE a.atttypid = '@extschema@.geometry'::regtype AND NOT a.attisdropped AND c.relkind IN ('r', 'v', 'm', 'f', 'p')
    AND NOT pg_catalog.pg_is_other_temp_schema(n.oid) AND pg_catalog.has_table_privilege(c.oid, 'SELECT');

CREATE VIEW @extschema@.geography_columns AS
SELECT current_database() AS f_table_catalog,
    n.nspname AS f_table_schema,
    c.relname AS f_table_name,
    a.attname AS f_geography_column,
    @extschema@.postgis_typmod_dims(a.atttypmod) AS coord_dimension,
    @extschema@.postgis_typmod_srid(a.atttypmod) AS srid,
    @extschema@.postgis_typmod_type(a.atttypmod) AS type
FROM pg_catalog.pg_attribute a
    JOIN pg_catalog.pg_class c ON c.oid = a.attrelid
    JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE a.atttypid = '@extschema@.geography'::regtype AND NOT a.attisdropped AND c.relkind IN ('r', 'v', 'm', 'f', 'p')
    AND NOT pg_catalog.pg_is_other_temp_schema(n.oid) AND pg_catalog.has_table_privilege(c.oid, 'SELECT');

-- geometry_columns was once a table, and some tools still write to it.
CREATE FUNCTION @extschema@._postgis_ignore_write() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER ignore_writes INSTEAD OF INSERT OR UPDATE OR DELETE ON @extschema@.geometry_columns
    FOR EACH ROW EXECUTE FUNCTION @extschema@._postgis_ignore_write();

GRANT SELECT ON @extschema@.spatial_ref_sys, @extschema@.geometry_columns, @extschema@.geography_columns TO PUBLIC;

CREATE FUNCTION @extschema@.find_srid(varchar, varchar, varchar) RETURNS integer STABLE STRICT PARALLEL SAFE LANGUAGE plpgsql AS $$
DECLARE
    -- Without a schema, the table's name may be qualified.
    is_qualified boolean := $1 = '' AND strpos($2, '.') > 0;
    schema_name text := CASE WHEN is_qualified THEN split_part($2, '.', 1) ELSE $1 END;
    table_name text := CASE WHEN is_qualified THEN substr($2, strpos($2, '.') + 1) ELSE $2 END;
    result integer;
BEGIN
    SELECT g.srid INTO result FROM @extschema@.geometry_columns g
    WHERE (schema_name = '' OR g.f_table_schema = schema_name) AND g.f_table_name = table_name AND g.f_geometry_column = $3;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'find_srid() - could not find the corresponding SRID - is the geometry registered in the GEOMETRY_COLUMNS table?  Is there an uppercase/lowercase mismatch?';
    END IF;
    RETURN result;
END $$;

-- Changing spatial columns

-- Returns the given schema, or for an empty name the one in which the search path finds the table.
CREATE FUNCTION @extschema@._postgis_table_schema(schema_name text, table_name text) RETURNS text STABLE STRICT LANGUAGE plpgsql AS $$
DECLARE
    result text;
BEGIN
    IF schema_name <> '' THEN
        IF NOT EXISTS (SELECT FROM pg_catalog.pg_namespace n WHERE n.nspname = schema_name) THEN
            RAISE EXCEPTION 'Schema % is not a valid schemaname', quote_literal(schema_name);
        END IF;
        RETURN schema_name;
    END IF;
    SELECT n.nspname INTO result FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
    WHERE c.oid = pg_catalog.to_regclass(quote_ident(table_name));
    IF NOT FOUND THEN
        RAISE EXCEPTION 'Table % does not occur in the search_path', quote_literal(table_name);
    END IF;
    RETURN result;
END $$;

CREATE FUNCTION @extschema@._postgis_geometry_column(
    schema_name text, table_name text, column_name text, OUT relation oid, OUT attribute smallint, OUT modifier integer
) STABLE STRICT LANGUAGE plpgsql AS $$
BEGIN
    SELECT a.attrelid, a.attnum, a.atttypmod INTO relation, attribute, modifier FROM pg_catalog.pg_attribute a
    WHERE a.attrelid = pg_catalog.to_regclass(format('%I.%I', schema_name, table_name)) AND a.attname = column_name
        AND a.atttypid = '@extschema@.geometry'::regtype AND NOT a.attisdropped;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'column not found in geometry_columns table';
    END IF;
END $$;

CREATE FUNCTION @extschema@.addgeometrycolumn(
    catalog_name varchar, schema_name varchar, table_name varchar, column_name varchar, new_srid_in integer, new_type varchar,
    new_dim integer, use_typmod boolean DEFAULT true
) RETURNS text STRICT LANGUAGE plpgsql AS $$
DECLARE
    new_srid integer := greatest(new_srid_in, 0);
    base_type text := regexp_replace(upper(new_type), 'Z?M?$', '');
    written_suffix text := substr(upper(new_type), length(base_type) + 1);
    suffix text := CASE new_dim WHEN 2 THEN '' WHEN 3 THEN CASE written_suffix WHEN 'M' THEN 'M' ELSE 'Z' END WHEN 4 THEN 'ZM' END;
    real_schema text;
    addition text;
BEGIN
    IF base_type ~ '^(CIRCULARSTRING|COMPOUNDCURVE|MULTICURVE|CURVEPOLYGON|MULTISURFACE|POLYHEDRALSURFACE|TRIANGLE|TIN)$' THEN
        RAISE EXCEPTION 'the geometry type % is not supported', base_type USING ERRCODE = '0A000';
    END IF;
    IF base_type !~ '^((MULTI)?(POINT|LINESTRING|POLYGON)|GEOMETRY(COLLECTION)?)$' OR suffix IS NULL OR written_suffix NOT IN ('', suffix) THEN
        RAISE EXCEPTION 'Invalid type name "%(%)"', new_type, new_dim
            USING HINT = 'Use a type such as POINT or MULTIPOLYGON with 2, 3 or 4 dimensions, or one such as POINTM with 3.';
    END IF;
    IF new_srid > 0 AND NOT EXISTS (SELECT FROM @extschema@.spatial_ref_sys s WHERE s.srid = new_srid) THEN
        RAISE EXCEPTION 'AddGeometryColumn() - invalid SRID';
    END IF;
    real_schema := @extschema@._postgis_table_schema(schema_name, table_name);
    addition := format('ALTER TABLE %I.%I ADD COLUMN %I ', real_schema, table_name, column_name) || '@extschema@.geometry';
    IF use_typmod THEN
        EXECUTE addition || format('(%s, %s)', base_type || suffix, new_srid);
    ELSE
        EXECUTE addition
            || format(' CONSTRAINT %I CHECK (@extschema@.st_srid(%I) = %s)', 'enforce_srid_' || column_name, column_name, new_srid)
            || format(' CONSTRAINT %I CHECK (@extschema@.st_ndims(%I) = %s)', 'enforce_dims_' || column_name, column_name, new_dim)
            || CASE base_type WHEN 'GEOMETRY' THEN '' ELSE format(
                ' CONSTRAINT %I CHECK (@extschema@.geometrytype(%I) = %L OR %I IS NULL)',
                'enforce_geotype_' || column_name, column_name, base_type || CASE suffix WHEN 'M' THEN 'M' ELSE '' END, column_name
            ) END;
    END IF;
    RETURN format('%s.%s.%s SRID:%s TYPE:%s DIMS:%s ', real_schema, table_name, column_name, new_srid, new_type, new_dim);
END $$;
CREATE FUNCTION @extschema@.addgeometrycolumn(
    schema_name varchar, table_name varchar, column_name varchar, new_srid integer, new_type varchar, new_dim integer,
    use_typmod boolean DEFAULT true
) RETURNS text STRICT LANGUAGE sql AS $$ SELECT @extschema@.addgeometrycolumn('', $1, $2, $3, $4, $5, $6, $7) $$;
CREATE FUNCTION @extschema@.addgeometrycolumn(
    table_name varchar, column_name varchar, new_srid integer, new_type varchar, new_dim integer, use_typmod boolean DEFAULT true
) RETURNS text STRICT LANGUAGE sql AS $$ SELECT @extschema@.addgeometrycolumn('', '', $1, $2, $3, $4, $5, $6) $$;

CREATE FUNCTION @extschema@.dropgeometrycolumn(catalog_name varchar, schema_name varchar, table_name varchar, column_name varchar)
    RETURNS text STRICT LANGUAGE plpgsql AS $$
DECLARE
    real_schema text := @extschema@._postgis_table_schema(schema_name, table_name);
BEGIN
    PERFORM @extschema@._postgis_geometry_column(real_schema, table_name, column_name);
    EXECUTE format('ALTER TABLE %I.%I DROP COLUMN %I', real_schema, table_name, column_name);
    RETURN format('%s.%s.%s effectively removed.', real_schema, table_name, column_name);
END $$;
CREATE FUNCTION @extschema@.dropgeometrycolumn(schema_name varchar, table_name varchar, column_name varchar)
    RETURNS text STRICT LANGUAGE sql AS $$ SELECT @extschema@.dropgeometrycolumn('', $1, $2, $3) $$;
CREATE FUNCTION @extschema@.dropgeometrycolumn(table_name varchar, column_name varchar)
    RETURNS text STRICT LANGUAGE sql AS $$ SELECT @extschema@.dropgeometrycolumn('', '', $1, $2) $$;

CREATE FUNCTION @extschema@.dropgeometrytable(catalog_name varchar, schema_name varchar, table_name varchar)
    RETURNS text STRICT LANGUAGE plpgsql AS $$
DECLARE
    real_schema text := coalesce(nullif(schema_name, ''), current_schema()::text);
BEGIN
    EXECUTE format('DROP TABLE IF EXISTS %I.%I', real_schema, table_name);
    RETURN format('%s.%s dropped.', real_schema, table_name);
END $$;
CREATE FUNCTION @extschema@.dropgeometrytable(schema_name varchar, table_name varchar)
    RETURNS text STRICT LANGUAGE sql AS $$ SELECT @extschema@.dropgeometrytable('', $1, $2) $$;
CREATE FUNCTION @extschema@.dropgeometrytable(table_name varchar)
    RETURNS text STRICT LANGUAGE sql AS $$ SELECT @extschema@.dropgeometrytable('', '', $1) $$;

-- The first parameter has this spelling in PostGIS.
CREATE FUNCTION @extschema@.updategeometrysrid(
    catalogn_name varchar, schema_name varchar, table_name varchar, column_name varchar, new_srid_in integer
) RETURNS text STRICT LANGUAGE plpgsql AS $$
DECLARE
    new_srid integer := greatest(new_srid_in, 0);
    real_schema text := @extschema@._postgis_table_schema(schema_name, table_name);
    target text := format('%I.%I', real_schema, table_name);
    relabelled text := format('@extschema@.st_setsrid(%I, %s)', column_name, new_srid);
    check_name text := 'enforce_srid_' || column_name;
    col record;
BEGIN
    SELECT * INTO col FROM @extschema@._postgis_geometry_column(real_schema, table_name, column_name);
    IF new_srid > 0 AND NOT EXISTS (SELECT FROM @extschema@.spatial_ref_sys s WHERE s.srid = new_srid) THEN
        RAISE EXCEPTION 'invalid SRID: % not found in spatial_ref_sys', new_srid;
    END IF;
    IF @extschema@._postgis_checked_value(col.relation, col.attribute, '(?:st_)?srid') IS NULL THEN
        EXECUTE format(
            'ALTER TABLE %s ALTER COLUMN %I TYPE @extschema@.geometry(%s, %s) USING %s',
            target, column_name, @extschema@.postgis_typmod_type(col.modifier), new_srid, relabelled
        );
    ELSE
        EXECUTE format('ALTER TABLE %s DROP CONSTRAINT %I', target, check_name);
        EXECUTE format('UPDATE %s SET %I = %s', target, column_name, relabelled);
        EXECUTE format('ALTER TABLE %s ADD CONSTRAINT %I CHECK (@extschema@.st_srid(%I) = %s)', target, check_name, column_name, new_srid);
    END IF;
    RETURN format('%s.%s.%s SRID changed to %s', real_schema, table_name, column_name, new_srid);
END $$;
CREATE FUNCTION @extschema@.updategeometrysrid(varchar, varchar, varchar, integer)
    RETURNS text STRICT LANGUAGE sql AS $$ SELECT @extschema@.updategeometrysrid('', $1, $2, $3, $4) $$;
CREATE FUNCTION @extschema@.updategeometrysrid(varchar, varchar, integer)
    RETURNS text STRICT LANGUAGE sql AS $$ SELECT @extschema@.updategeometrysrid('', '', $1, $2, $3) $$;

-- Estimated extents

-- Reads a small table entirely, and about 100,000 rows of a large one. The last argument leaves out the table's children.
CREATE FUNCTION @extschema@.st_estimatedextent(text, text, text, boolean) RETURNS @extschema@.box2d STABLE STRICT LANGUAGE plpgsql AS $$
DECLARE
    relation regclass := (CASE $1 WHEN '' THEN '' ELSE quote_ident($1) || '.' END || quote_ident($2))::regclass;
    sampling text;
    result @extschema@.box2d;
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_attribute a WHERE a.attrelid = relation AND a.attname = $3 AND NOT a.attisdropped) THEN
        RAISE EXCEPTION 'attribute "%" does not exist', $3 USING ERRCODE = 'XX000';
    END IF;
    SELECT format('TABLESAMPLE SYSTEM (%s) REPEATABLE (0)', 1e7 / c.reltuples) INTO sampling
    FROM pg_catalog.pg_class c WHERE c.oid = relation AND c.relkind IN ('r', 'm', 'p') AND c.reltuples > 2e5;
    EXECUTE format(
        'SELECT @extschema@.st_extent(%I::@extschema@.geometry) FROM %s %s %s', $3, CASE WHEN $4 THEN 'ONLY' END, relation, sampling
    ) INTO result;
    RETURN result;
END $$;
CREATE FUNCTION @extschema@.st_estimatedextent(text, text, text) RETURNS @extschema@.box2d
    STABLE STRICT LANGUAGE sql AS $$ SELECT @extschema@.st_estimatedextent($1, $2, $3, false) $$;
CREATE FUNCTION @extschema@.st_estimatedextent(text, text) RETURNS @extschema@.box2d
    STABLE STRICT LANGUAGE sql AS $$ SELECT @extschema@.st_estimatedextent('', $1, $2, false) $$;
