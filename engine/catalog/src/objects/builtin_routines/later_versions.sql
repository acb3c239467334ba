-- Functions of PostgreSQL 16 to 18.

CREATE FUNCTION pg_basetype(regtype) RETURNS regtype
AS $$ WITH RECURSIVE chain (oid, base) AS (SELECT oid, typbasetype FROM pg_catalog.pg_type WHERE oid = $1::oid
    UNION ALL SELECT t.oid, t.typbasetype FROM chain JOIN pg_catalog.pg_type t ON t.oid = chain.base)
    SELECT oid::regtype FROM chain WHERE base = 0 $$;

CREATE FUNCTION pg_get_sequence_data(sequence_oid regclass, OUT last_value bigint, OUT is_called boolean)
RETURNS record LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    IF EXISTS (SELECT FROM pg_catalog.pg_class c WHERE c.oid = sequence_oid::oid AND c.relkind = 'S'
        AND NOT pg_catalog.pg_is_other_temp_schema(c.relnamespace)
        AND pg_catalog.has_schema_privilege(c.relnamespace, 'USAGE')
        AND pg_catalog.has_table_privilege(c.oid, 'SELECT'))
    THEN
        EXECUTE pg_catalog.format('SELECT last_value, is_called FROM %s', sequence_oid) INTO last_value, is_called;
    END IF;
END $$;

CREATE FUNCTION _pg_restore_relation_stats(json) RETURNS boolean LANGUAGE internal VOLATILE AS 'restore_relation_stats';
CREATE FUNCTION _pg_restore_attribute_stats(json) RETURNS boolean LANGUAGE internal VOLATILE AS 'restore_attribute_stats';
CREATE FUNCTION pg_clear_relation_stats(schemaname text, relname text) RETURNS void
LANGUAGE internal VOLATILE AS 'clear_relation_stats';
CREATE FUNCTION pg_clear_attribute_stats(schemaname text, relname text, attname text, inherited boolean) RETURNS void
LANGUAGE internal VOLATILE AS 'clear_attribute_stats';
