-- The functions that return the rows of a system view or catalog.
CREATE FUNCTION pg_timezone_names(OUT name text, OUT abbrev text, OUT utc_offset interval,
    OUT is_dst boolean) RETURNS SETOF record
AS $$ SELECT name, abbrev, utc_offset, is_dst FROM pg_catalog.pg_timezone_names $$;
CREATE FUNCTION pg_timezone_abbrevs(OUT abbrev text, OUT utc_offset interval, OUT is_dst boolean) RETURNS
    SETOF record
AS $$ SELECT abbrev, utc_offset, is_dst FROM pg_catalog.pg_timezone_abbrevs $$;
CREATE FUNCTION pg_hba_file_rules(OUT line_number integer, OUT type text, OUT database text[],
    OUT user_name text[], OUT address text, OUT netmask text, OUT auth_method text, OUT options text[],
    OUT error text) RETURNS SETOF record
AS $$ SELECT line_number, type, database, user_name, address, netmask, auth_method, options, error FROM
    pg_catalog.pg_hba_file_rules $$;
CREATE FUNCTION pg_ident_file_mappings(OUT line_number integer, OUT map_name text, OUT sys_name text,
    OUT pg_username text, OUT error text) RETURNS SETOF record
AS $$ SELECT line_number, map_name, sys_name, pg_username, error FROM pg_catalog.pg_ident_file_mappings $$;
CREATE FUNCTION pg_available_extension_versions(OUT name name, OUT version text, OUT superuser boolean,
    OUT trusted boolean, OUT relocatable boolean, OUT schema name, OUT requires name[], OUT comment text)
    RETURNS SETOF record
AS $$ SELECT name, version, superuser, trusted, relocatable, schema, requires, comment FROM
    pg_catalog.pg_available_extension_versions $$;
CREATE FUNCTION pg_show_all_file_settings(OUT sourcefile text, OUT sourceline integer, OUT seqno integer,
    OUT name text, OUT setting text, OUT applied boolean, OUT error text) RETURNS SETOF record
AS $$ SELECT sourcefile, sourceline, seqno, name, setting, applied, error FROM
    pg_catalog.pg_file_settings $$;
CREATE FUNCTION pg_prepared_xact(OUT transaction xid, OUT gid text, OUT prepared timestamptz,
    OUT ownerid oid, OUT dbid oid) RETURNS SETOF record
AS $$ SELECT x.transaction, x.gid, x.prepared, r.oid, d.oid FROM pg_catalog.pg_prepared_xacts x LEFT JOIN
    pg_catalog.pg_roles r ON r.rolname = x.owner LEFT JOIN pg_catalog.pg_database d ON d.datname =
    x.database $$;
CREATE FUNCTION pg_tablespace_databases(oid) RETURNS SETOF oid
AS $$ SELECT oid FROM pg_catalog.pg_database WHERE dattablespace = $1 $$;

-- Only ICU has versions, and its built-in collations show the present one.
CREATE FUNCTION pg_collation_actual_version(oid) RETURNS text
AS $$ SELECT icu.collversion FROM pg_catalog.pg_collation c, pg_catalog.pg_collation icu WHERE c.oid = $1
    AND c.collprovider = 'i' AND icu.collname = 'und-x-icu' AND icu.collnamespace =
    'pg_catalog'::regnamespace $$;
CREATE FUNCTION pg_database_collation_actual_version(oid) RETURNS text
AS $$ SELECT icu.collversion FROM pg_catalog.pg_database d, pg_catalog.pg_collation icu WHERE d.oid = $1 AND
    d.datcollversion IS NOT NULL AND icu.collname = 'und-x-icu' AND icu.collnamespace =
    'pg_catalog'::regnamespace $$;

CREATE FUNCTION query_to_xml(query text, nulls boolean, tableforest boolean, targetns text) RETURNS xml
VOLATILE LANGUAGE internal AS 'map_to_xml';
CREATE FUNCTION table_to_xml(tbl regclass, nulls boolean, tableforest boolean, targetns text) RETURNS xml
LANGUAGE internal AS 'map_to_xml';

-- Dumps of PostgreSQL 12 and earlier write SIMILAR TO with this function.
CREATE FUNCTION similar_escape(text, text) RETURNS text IMMUTABLE CALLED ON NULL INPUT
AS $$ SELECT pg_catalog.similar_to_escape($1, coalesce($2, E'\\')) $$;

CREATE FUNCTION "like"(text, text) RETURNS boolean IMMUTABLE AS $$ SELECT $1 LIKE $2 $$;
CREATE FUNCTION "like"(bytea, bytea) RETURNS boolean IMMUTABLE AS $$ SELECT $1 LIKE $2 $$;
CREATE FUNCTION notlike(text, text) RETURNS boolean IMMUTABLE AS $$ SELECT $1 NOT LIKE $2 $$;
CREATE FUNCTION notlike(bytea, bytea) RETURNS boolean IMMUTABLE AS $$ SELECT $1 NOT LIKE $2 $$;

CREATE FUNCTION pg_sequence_parameters(sequence_oid oid, OUT start_value bigint, OUT minimum_value bigint,
    OUT maximum_value bigint, OUT increment bigint, OUT cycle_option boolean, OUT cache_size bigint,
    OUT data_type oid) LANGUAGE plpgsql
AS $$ BEGIN
    SELECT seqstart, seqmin, seqmax, seqincrement, seqcycle, seqcache, seqtypid
        INTO start_value, minimum_value, maximum_value, increment, cycle_option, cache_size, data_type
        FROM pg_catalog.pg_sequence WHERE seqrelid = sequence_oid;
    IF NOT FOUND THEN
        RAISE undefined_table USING MESSAGE = pg_catalog.format('sequence with OID %s does not exist', sequence_oid);
    END IF;
    IF NOT pg_catalog.has_sequence_privilege(sequence_oid, 'SELECT, UPDATE, USAGE') THEN
        RAISE insufficient_privilege USING MESSAGE = pg_catalog.format('permission denied for sequence %s',
            (SELECT relname FROM pg_catalog.pg_class WHERE oid = sequence_oid));
    END IF;
END $$;

-- An engine keeps no WAL files. Monitors take the sum of the sizes, so the current segment is listed as an empty file.
CREATE FUNCTION pg_ls_waldir(OUT name text, OUT size bigint, OUT modification timestamptz)
    RETURNS SETOF record VOLATILE
AS $$ SELECT pg_catalog.pg_walfile_name(coalesce(pg_catalog.pg_last_wal_replay_lsn(), pg_catalog.pg_current_wal_lsn())), 0::bigint,
    pg_catalog.now() $$;

-- As in PostgreSQL, the name is computed, and the file need not exist. It stands for the segment that has the byte
-- before the position. The timeline is 1, as IDENTIFY_SYSTEM says, and wal_segment_size is 16 MB.
CREATE FUNCTION pg_walfile_name(pg_lsn) RETURNS text IMMUTABLE
AS $$ SELECT pg_catalog.upper(pg_catalog.concat('00000001', pg_catalog.lpad(pg_catalog.to_hex(segment / 256), 8, '0'),
    pg_catalog.lpad(pg_catalog.to_hex(segment % 256), 8, '0')))
    FROM (SELECT pg_catalog.div(($1 - '0/0'::pg_lsn + 18446744073709551615) % 18446744073709551616,
        16777216)::bigint) AS counted (segment) $$;
CREATE FUNCTION pg_walfile_name_offset(lsn pg_lsn, OUT file_name text, OUT file_offset integer) IMMUTABLE
AS $$ SELECT pg_catalog.pg_walfile_name($1), (($1 - '0/0'::pg_lsn) % 16777216)::integer $$;
