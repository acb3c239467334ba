-- The start of every query in `objects.sql`, `relations.sql` and `exact.sql`. A server may keep pg_cron in another database.
WITH schemas AS (
    SELECT *, format('SCHEMA %I', nspname) AS object FROM pg_namespace
    WHERE nspname = 'pg_catalog' OR NOT (starts_with(nspname, 'pg_') OR nspname IN ('information_schema', 'sextant_migrate')
        OR (nspname = 'cron' AND EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_cron')))
), relations AS (
    SELECT c.*, format('%I.%I', n.nspname, c.relname) AS name, n.object AS schema_object, format('%s %I.%I', CASE c.relkind
        WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' WHEN 'S' THEN 'SEQUENCE' WHEN 'f' THEN 'FOREIGN TABLE' WHEN 'c' THEN 'TYPE'
        ELSE 'TABLE' END, n.nspname, c.relname) AS object
    FROM schemas n JOIN pg_class c ON c.relnamespace = n.oid WHERE c.oid >= 16384 AND c.relkind NOT IN ('i', 'I', 't')
), collations AS (
    SELECT oid, format('%s.%I', collnamespace::regnamespace, collname) AS name FROM pg_collation WHERE collname <> 'default'
)
