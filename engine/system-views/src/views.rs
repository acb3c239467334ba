//! The system views that are defined in SQL: `pg_views` and similar views, and the core of `information_schema`.

use sextant_catalog::query_layer::INFORMATION_SCHEMA;
pub(super) use sextant_catalog::query_layer::SystemView;

const PG: &str = "pg_catalog";
pub(super) const STANDARD: &str = INFORMATION_SCHEMA.0;

/// The views in dependency order.
pub const ALL: &[SystemView] = &[
    (
        12_000,
        PG,
        "pg_roles",
        "SELECT rolname, rolsuper, rolinherit, rolcreaterole, rolcreatedb, rolcanlogin, rolreplication, rolconnlimit, \
         '********'::text AS rolpassword, rolvaliduntil, rolbypassrls, s.setconfig AS rolconfig, oid \
         FROM pg_authid LEFT JOIN pg_db_role_setting s ON oid = s.setrole AND s.setdatabase = 0",
    ),
    (
        12_005,
        PG,
        "pg_shadow",
        "SELECT rolname AS usename, oid AS usesysid, rolcreatedb AS usecreatedb, rolsuper AS usesuper, \
         rolreplication AS userepl, rolbypassrls AS usebypassrls, rolpassword AS passwd, rolvaliduntil AS valuntil, \
         s.setconfig AS useconfig \
         FROM pg_authid LEFT JOIN pg_db_role_setting s ON oid = s.setrole AND s.setdatabase = 0 WHERE rolcanlogin",
    ),
    (
        12_014,
        PG,
        "pg_user",
        "SELECT usename, usesysid, usecreatedb, usesuper, userepl, usebypassrls, '********'::text AS passwd, valuntil, \
         useconfig FROM pg_shadow",
    ),
    (
        12_010,
        PG,
        "pg_group",
        "SELECT rolname AS groname, oid AS grosysid, \
         ARRAY(SELECT member FROM pg_auth_members WHERE roleid = oid) AS grolist FROM pg_authid WHERE NOT rolcanlogin",
    ),
    (
        12_028,
        PG,
        "pg_views",
        "SELECT n.nspname AS schemaname, c.relname AS viewname, pg_get_userbyid(c.relowner) AS viewowner, \
         pg_get_viewdef(c.oid) AS definition \
         FROM pg_class c LEFT JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind = 'v'",
    ),
    (
        12_038,
        PG,
        "pg_matviews",
        "SELECT n.nspname AS schemaname, c.relname AS matviewname, pg_get_userbyid(c.relowner) AS matviewowner, \
         NULL::name AS tablespace, c.relhasindex AS hasindexes, c.relispopulated AS ispopulated, \
         pg_get_viewdef(c.oid) AS definition \
         FROM pg_class c LEFT JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind = 'm'",
    ),
    (
        12_018,
        PG,
        "pg_policies",
        "SELECT n.nspname AS schemaname, c.relname AS tablename, p.polname AS policyname, \
         CASE WHEN p.polpermissive THEN 'PERMISSIVE' ELSE 'RESTRICTIVE' END AS permissive, \
         CASE WHEN p.polroles = '{0}' THEN '{public}'::name[] \
         ELSE ARRAY(SELECT rolname FROM pg_authid WHERE oid = ANY (p.polroles) ORDER BY rolname) END AS roles, \
         CASE p.polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' WHEN 'w' THEN 'UPDATE' WHEN 'd' THEN 'DELETE' \
         WHEN '*' THEN 'ALL' END AS cmd, \
         pg_get_expr(p.polqual, p.polrelid) AS qual, pg_get_expr(p.polwithcheck, p.polrelid) AS with_check \
         FROM pg_policy p JOIN pg_class c ON c.oid = p.polrelid LEFT JOIN pg_namespace n ON n.oid = c.relnamespace",
    ),
    (
        12_023,
        PG,
        "pg_rules",
        "SELECT n.nspname AS schemaname, c.relname AS tablename, r.rulename, pg_get_ruledef(r.oid) AS definition \
         FROM pg_rewrite r JOIN pg_class c ON c.oid = r.ev_class LEFT JOIN pg_namespace n ON n.oid = c.relnamespace \
         WHERE r.rulename <> '_RETURN'",
    ),
    (
        12_033,
        PG,
        "pg_tables",
        "SELECT n.nspname AS schemaname, c.relname AS tablename, pg_get_userbyid(c.relowner) AS tableowner, \
         NULL::name AS tablespace, c.relhasindex AS hasindexes, c.relhasrules AS hasrules, \
         c.relhastriggers AS hastriggers, c.relrowsecurity AS rowsecurity \
         FROM pg_class c LEFT JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind IN ('r', 'p')",
    ),
    (
        12_043,
        PG,
        "pg_indexes",
        "SELECT n.nspname AS schemaname, c.relname AS tablename, i.relname AS indexname, NULL::name AS tablespace, \
         pg_get_indexdef(i.oid) AS indexdef \
         FROM pg_index x JOIN pg_class c ON c.oid = x.indrelid JOIN pg_class i ON i.oid = x.indexrelid \
         LEFT JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind IN ('r', 'm', 'p') AND i.relkind IN ('i', 'I')",
    ),
    (
        12_048,
        PG,
        "pg_sequences",
        "SELECT n.nspname AS schemaname, c.relname AS sequencename, pg_get_userbyid(c.relowner) AS sequenceowner, \
         s.seqtypid::regtype AS data_type, s.seqstart AS start_value, s.seqmin AS min_value, s.seqmax AS max_value, \
         s.seqincrement AS increment_by, s.seqcycle AS cycle, s.seqcache AS cache_size, \
         CASE WHEN has_sequence_privilege(c.oid, 'SELECT, USAGE') THEN pg_sequence_last_value(c.oid::regclass) END AS last_value \
         FROM pg_sequence s JOIN pg_class c ON c.oid = s.seqrelid LEFT JOIN pg_namespace n ON n.oid = c.relnamespace \
         WHERE NOT pg_is_other_temp_schema(c.relnamespace)",
    ),
    (13_212, STANDARD, "information_schema_catalog_name", "SELECT current_database() AS catalog_name"),
    (
        13_236,
        STANDARD,
        "schemata",
        "SELECT current_database() AS catalog_name, nspname AS schema_name, pg_get_userbyid(nspowner) AS schema_owner, \
         NULL::name AS default_character_set_catalog, NULL::name AS default_character_set_schema, \
         NULL::name AS default_character_set_name, NULL::varchar AS sql_path FROM pg_namespace n \
         WHERE pg_has_role(n.nspowner, 'USAGE') OR has_schema_privilege(n.oid, 'CREATE, USAGE')",
    ),
    (
        13_240,
        STANDARD,
        "tables",
        "SELECT current_database() AS table_catalog, n.nspname AS table_schema, c.relname AS table_name, \
         (CASE WHEN c.relpersistence = 't' THEN 'LOCAL TEMPORARY' WHEN c.relkind IN ('r', 'p') THEN 'BASE TABLE' \
         WHEN c.relkind = 'v' THEN 'VIEW' WHEN c.relkind = 'f' THEN 'FOREIGN' END)::varchar AS table_type, \
         NULL::name AS self_referencing_column_name, NULL::varchar AS reference_generation, \
         NULL::name AS user_defined_type_catalog, NULL::name AS user_defined_type_schema, \
         NULL::name AS user_defined_type_name, \
         (CASE WHEN c.relkind IN ('r', 'p') OR c.relkind IN ('v', 'f') AND pg_relation_is_updatable(c.oid, false) & 8 = 8 \
         THEN 'YES' ELSE 'NO' END)::varchar(3) AS is_insertable_into, \
         'NO'::varchar(3) AS is_typed, NULL::varchar AS commit_action \
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind IN ('r', 'v', 'f', 'p') \
         AND NOT pg_is_other_temp_schema(c.relnamespace) AND (pg_has_role(c.relowner, 'USAGE') \
         OR has_table_privilege(c.oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER') \
         OR has_any_column_privilege(c.oid, 'SELECT, INSERT, UPDATE, REFERENCES'))",
    ),
    (
        13_245,
        STANDARD,
        "views",
        "SELECT current_database() AS table_catalog, n.nspname AS table_schema, c.relname AS table_name, \
         (CASE WHEN pg_has_role(c.relowner, 'USAGE') THEN pg_get_viewdef(c.oid) END)::varchar AS view_definition, \
         (CASE WHEN 'check_option=cascaded' = ANY (c.reloptions) THEN 'CASCADED' \
         WHEN 'check_option=local' = ANY (c.reloptions) THEN 'LOCAL' ELSE 'NONE' END)::varchar AS check_option, \
         (CASE WHEN pg_relation_is_updatable(c.oid, false) & 20 = 20 THEN 'YES' ELSE 'NO' END)::varchar(3) AS is_updatable, \
         (CASE WHEN pg_relation_is_updatable(c.oid, false) & 8 = 8 THEN 'YES' ELSE 'NO' END)::varchar(3) \
         AS is_insertable_into, \
         (CASE WHEN EXISTS (SELECT 1 FROM pg_trigger WHERE tgrelid = c.oid AND tgtype & 81 = 81) \
         THEN 'YES' ELSE 'NO' END)::varchar(3) AS is_trigger_updatable, \
         (CASE WHEN EXISTS (SELECT 1 FROM pg_trigger WHERE tgrelid = c.oid AND tgtype & 73 = 73) \
         THEN 'YES' ELSE 'NO' END)::varchar(3) AS is_trigger_deletable, \
         (CASE WHEN EXISTS (SELECT 1 FROM pg_trigger WHERE tgrelid = c.oid AND tgtype & 69 = 69) \
         THEN 'YES' ELSE 'NO' END)::varchar(3) AS is_trigger_insertable_into \
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind = 'v' \
         AND NOT pg_is_other_temp_schema(c.relnamespace) AND (pg_has_role(c.relowner, 'USAGE') \
         OR has_table_privilege(c.oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER') \
         OR has_any_column_privilege(c.oid, 'SELECT, INSERT, UPDATE, REFERENCES'))",
    ),
    (
        13_255,
        STANDARD,
        "table_constraints",
        "SELECT current_database() AS constraint_catalog, nc.nspname AS constraint_schema, c.conname AS constraint_name, \
         current_database() AS table_catalog, nr.nspname AS table_schema, r.relname AS table_name, \
         (CASE c.contype WHEN 'c' THEN 'CHECK' WHEN 'f' THEN 'FOREIGN KEY' WHEN 'p' THEN 'PRIMARY KEY' \
         WHEN 'u' THEN 'UNIQUE' END)::varchar AS constraint_type, \
         (CASE WHEN c.condeferrable THEN 'YES' ELSE 'NO' END)::varchar(3) AS is_deferrable, \
         (CASE WHEN c.condeferred THEN 'YES' ELSE 'NO' END)::varchar(3) AS initially_deferred, \
         'YES'::varchar(3) AS enforced, (CASE WHEN c.contype = 'u' THEN 'YES' END)::varchar(3) AS nulls_distinct \
         FROM pg_constraint c JOIN pg_class r ON r.oid = c.conrelid JOIN pg_namespace nr ON nr.oid = r.relnamespace \
         JOIN pg_namespace nc ON nc.oid = c.connamespace WHERE c.contype IN ('c', 'f', 'p', 'u') \
         AND NOT pg_is_other_temp_schema(r.relnamespace) AND (pg_has_role(r.relowner, 'USAGE') \
         OR has_table_privilege(r.oid, 'INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER') \
         OR has_any_column_privilege(r.oid, 'INSERT, UPDATE, REFERENCES')) \
         UNION ALL SELECT current_database(), n.nspname, \
         (n.oid::text || '_' || r.oid::text || '_' || a.attnum::text || '_not_null')::name, current_database(), n.nspname, \
         r.relname, 'CHECK', 'NO', 'NO', 'YES', NULL \
         FROM pg_attribute a JOIN pg_class r ON r.oid = a.attrelid JOIN pg_namespace n ON n.oid = r.relnamespace \
         WHERE a.attnotnull AND a.attnum > 0 AND NOT a.attisdropped AND r.relkind IN ('r', 'p') \
         AND NOT pg_is_other_temp_schema(r.relnamespace) AND (pg_has_role(r.relowner, 'USAGE') \
         OR has_table_privilege(r.oid, 'INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER') \
         OR has_any_column_privilege(r.oid, 'INSERT, UPDATE, REFERENCES'))",
    ),
    (
        13_260,
        STANDARD,
        "key_column_usage",
        "SELECT current_database() AS constraint_catalog, nc.nspname AS constraint_schema, c.conname AS constraint_name, \
         current_database() AS table_catalog, nr.nspname AS table_schema, r.relname AS table_name, \
         a.attname AS column_name, p.n::int4 AS ordinal_position, \
         (CASE WHEN c.contype = 'f' THEN array_position(x.indkey, c.confkey[p.n]) + 1 END)::int4 \
         AS position_in_unique_constraint \
         FROM pg_constraint c CROSS JOIN LATERAL unnest(c.conkey) WITH ORDINALITY AS p(attnum, n) \
         JOIN pg_class r ON r.oid = c.conrelid JOIN pg_namespace nr ON nr.oid = r.relnamespace \
         JOIN pg_namespace nc ON nc.oid = c.connamespace \
         JOIN pg_attribute a ON a.attrelid = c.conrelid AND a.attnum = p.attnum \
         LEFT JOIN pg_index x ON x.indexrelid = c.conindid WHERE c.contype IN ('f', 'p', 'u') \
         AND NOT pg_is_other_temp_schema(r.relnamespace) \
         AND (pg_has_role(r.relowner, 'USAGE') OR has_column_privilege(r.oid, a.attnum, 'SELECT, INSERT, UPDATE, REFERENCES'))",
    ),
    (
        13_265,
        STANDARD,
        "constraint_column_usage",
        "SELECT current_database() AS table_catalog, nr.nspname AS table_schema, r.relname AS table_name, \
         a.attname AS column_name, current_database() AS constraint_catalog, nc.nspname AS constraint_schema, \
         c.conname AS constraint_name \
         FROM (SELECT conname, connamespace, conrelid, unnest(conkey) FROM pg_constraint WHERE contype IN ('c', 'p', 'u') \
         UNION ALL SELECT conname, connamespace, confrelid, unnest(confkey) FROM pg_constraint WHERE contype = 'f') \
         AS c(conname, connamespace, relid, attnum) JOIN pg_class r ON r.oid = c.relid \
         JOIN pg_namespace nr ON nr.oid = r.relnamespace JOIN pg_namespace nc ON nc.oid = c.connamespace \
         JOIN pg_attribute a ON a.attrelid = r.oid AND a.attnum = c.attnum WHERE pg_has_role(r.relowner, 'USAGE')",
    ),
    (
        13_270,
        STANDARD,
        "referential_constraints",
        "SELECT current_database() AS constraint_catalog, nc.nspname AS constraint_schema, c.conname AS constraint_name, \
         current_database() AS unique_constraint_catalog, ni.nspname AS unique_constraint_schema, \
         i.relname AS unique_constraint_name, \
         (CASE c.confmatchtype WHEN 'f' THEN 'FULL' WHEN 'p' THEN 'PARTIAL' ELSE 'NONE' END)::varchar AS match_option, \
         (CASE c.confupdtype WHEN 'c' THEN 'CASCADE' WHEN 'n' THEN 'SET NULL' WHEN 'd' THEN 'SET DEFAULT' \
         WHEN 'r' THEN 'RESTRICT' ELSE 'NO ACTION' END)::varchar AS update_rule, \
         (CASE c.confdeltype WHEN 'c' THEN 'CASCADE' WHEN 'n' THEN 'SET NULL' WHEN 'd' THEN 'SET DEFAULT' \
         WHEN 'r' THEN 'RESTRICT' ELSE 'NO ACTION' END)::varchar AS delete_rule \
         FROM pg_constraint c JOIN pg_namespace nc ON nc.oid = c.connamespace \
         JOIN pg_class r ON r.oid = c.conrelid \
         LEFT JOIN pg_class i ON i.oid = c.conindid LEFT JOIN pg_namespace ni ON ni.oid = i.relnamespace \
         WHERE c.contype = 'f' AND (pg_has_role(r.relowner, 'USAGE') \
         OR has_table_privilege(r.oid, 'INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER') \
         OR has_any_column_privilege(r.oid, 'INSERT, UPDATE, REFERENCES'))",
    ),
    (
        13_275,
        STANDARD,
        "check_constraints",
        "SELECT current_database() AS constraint_catalog, n.nspname AS constraint_schema, c.conname AS constraint_name, \
         substring(pg_get_constraintdef(c.oid) from 7)::varchar AS check_clause \
         FROM pg_constraint c JOIN pg_namespace n ON n.oid = c.connamespace \
         LEFT JOIN pg_class r ON r.oid = c.conrelid LEFT JOIN pg_type t ON t.oid = c.contypid \
         WHERE c.contype = 'c' AND pg_has_role(coalesce(r.relowner, t.typowner), 'USAGE') \
         UNION ALL SELECT current_database(), n.nspname, \
         (n.oid::text || '_' || r.oid::text || '_' || a.attnum::text || '_not_null')::name, a.attname::text || ' IS NOT NULL' \
         FROM pg_attribute a JOIN pg_class r ON r.oid = a.attrelid JOIN pg_namespace n ON n.oid = r.relnamespace \
         WHERE a.attnotnull AND a.attnum > 0 AND NOT a.attisdropped AND r.relkind IN ('r', 'p') AND pg_has_role(r.relowner, 'USAGE')",
    ),
    (
        13_280,
        STANDARD,
        "sequences",
        "SELECT current_database() AS sequence_catalog, n.nspname AS sequence_schema, c.relname AS sequence_name, \
         format_type(s.seqtypid, NULL)::varchar AS data_type, \
         (CASE s.seqtypid WHEN 21 THEN 16 WHEN 23 THEN 32 ELSE 64 END)::int4 AS numeric_precision, \
         2 AS numeric_precision_radix, 0 AS numeric_scale, s.seqstart::varchar AS start_value, \
         s.seqmin::varchar AS minimum_value, s.seqmax::varchar AS maximum_value, s.seqincrement::varchar AS increment, \
         (CASE WHEN s.seqcycle THEN 'YES' ELSE 'NO' END)::varchar(3) AS cycle_option \
         FROM pg_sequence s JOIN pg_class c ON c.oid = s.seqrelid JOIN pg_namespace n ON n.oid = c.relnamespace \
         WHERE NOT EXISTS (SELECT FROM pg_depend d WHERE d.classid = 1259 AND d.objid = c.oid AND d.deptype = 'i') \
         AND NOT pg_is_other_temp_schema(c.relnamespace) AND (pg_has_role(c.relowner, 'USAGE') OR has_sequence_privilege(s.seqrelid, 'SELECT, UPDATE, USAGE'))",
    ),
    (
        13_295,
        STANDARD,
        "triggers",
        "SELECT current_database() AS trigger_catalog, n.nspname AS trigger_schema, t.tgname AS trigger_name, \
         e.word::varchar AS event_manipulation, current_database() AS event_object_catalog, \
         n.nspname AS event_object_schema, c.relname AS event_object_table, \
         rank() OVER (PARTITION BY n.nspname, c.relname, e.mask, t.tgtype & 1, t.tgtype & 66 ORDER BY t.tgname)::int4 \
         AS action_order, \
         (CASE WHEN pg_has_role(c.relowner, 'USAGE') \
         THEN substring(pg_get_triggerdef(t.oid) from 'WHEN [(](.*)[)] EXECUTE FUNCTION') END)::varchar AS action_condition, \
         substring(pg_get_triggerdef(t.oid) from 'EXECUTE FUNCTION .*$')::varchar AS action_statement, \
         (CASE t.tgtype & 1 WHEN 1 THEN 'ROW' ELSE 'STATEMENT' END)::varchar AS action_orientation, \
         (CASE t.tgtype & 66 WHEN 2 THEN 'BEFORE' WHEN 64 THEN 'INSTEAD OF' ELSE 'AFTER' END)::varchar AS action_timing, \
         t.tgoldtable AS action_reference_old_table, t.tgnewtable AS action_reference_new_table, \
         NULL::name AS action_reference_old_row, NULL::name AS action_reference_new_row, NULL::timestamptz(2) AS created \
         FROM pg_trigger t JOIN pg_class c ON c.oid = t.tgrelid JOIN pg_namespace n ON n.oid = c.relnamespace \
         JOIN (VALUES (4, 'INSERT'), (8, 'DELETE'), (16, 'UPDATE')) AS e(mask, word) ON t.tgtype & e.mask > 0 \
         WHERE NOT pg_is_other_temp_schema(c.relnamespace) AND (pg_has_role(c.relowner, 'USAGE') \
         OR has_table_privilege(c.oid, 'INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER') \
         OR has_any_column_privilege(c.oid, 'INSERT, UPDATE, REFERENCES'))",
    ),
    (
        13_300,
        STANDARD,
        "enabled_roles",
        "SELECT rolname AS role_name FROM pg_authid WHERE pg_has_role(oid, 'USAGE')",
    ),
    (
        13_305,
        STANDARD,
        "applicable_roles",
        "SELECT a.rolname AS grantee, b.rolname AS role_name, \
         (CASE WHEN m.admin_option THEN 'YES' ELSE 'NO' END)::varchar(3) AS is_grantable \
         FROM (SELECT member, roleid, admin_option FROM pg_auth_members \
         UNION SELECT d.datdba, o.oid, false FROM pg_database d CROSS JOIN pg_authid o \
         WHERE o.rolname = 'pg_database_owner' AND d.datname = current_database()) m \
         JOIN pg_authid a ON a.oid = m.member JOIN pg_authid b ON b.oid = m.roleid WHERE pg_has_role(a.oid, 'USAGE')",
    ),
    (
        13_306,
        STANDARD,
        "administrable_role_authorizations",
        "SELECT grantee, role_name, is_grantable FROM information_schema.applicable_roles WHERE is_grantable = 'YES'",
    ),
];
