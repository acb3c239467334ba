//! The `*_usage` views of `information_schema`, and its other small views.

use super::views::{STANDARD, SystemView};

/// These views depend on those of [`super::typed_views`].
pub const ALL: &[SystemView] = &[
    (
        13_430,
        STANDARD,
        "view_table_usage",
        "SELECT DISTINCT current_database() AS view_catalog, nv.nspname AS view_schema, v.relname AS view_name, \
         current_database() AS table_catalog, nt.nspname AS table_schema, t.relname AS table_name FROM pg_rewrite w JOIN pg_class \
         v ON v.oid = w.ev_class JOIN pg_namespace nv ON nv.oid = v.relnamespace JOIN pg_depend d ON d.classid = 2618 AND d.objid \
         = w.oid AND d.refclassid = 1259 AND d.refobjid <> v.oid JOIN pg_class t ON t.oid = d.refobjid JOIN pg_namespace nt ON \
         nt.oid = t.relnamespace WHERE v.relkind = 'v' AND t.relkind IN ('r', 'v', 'f', 'p') AND pg_has_role(t.relowner, 'USAGE')",
    ),
    (
        13_431,
        STANDARD,
        "view_column_usage",
        "SELECT DISTINCT current_database() AS view_catalog, nv.nspname AS view_schema, v.relname AS view_name, \
         current_database() AS table_catalog, nt.nspname AS table_schema, t.relname AS table_name, a.attname AS column_name FROM \
         pg_rewrite w JOIN pg_class v ON v.oid = w.ev_class JOIN pg_namespace nv ON nv.oid = v.relnamespace JOIN pg_depend d ON \
         d.classid = 2618 AND d.objid = w.oid AND d.refclassid = 1259 AND d.refobjid <> v.oid JOIN pg_class t ON t.oid = \
         d.refobjid JOIN pg_namespace nt ON nt.oid = t.relnamespace JOIN pg_attribute a ON a.attrelid = t.oid AND a.attnum = \
         d.refobjsubid WHERE v.relkind = 'v' AND t.relkind IN ('r', 'v', 'f', 'p') AND pg_has_role(t.relowner, 'USAGE')",
    ),
    (
        13_432,
        STANDARD,
        "constraint_table_usage",
        "SELECT current_database() AS table_catalog, nr.nspname AS table_schema, r.relname AS table_name, current_database() AS \
         constraint_catalog, nc.nspname AS constraint_schema, c.conname AS constraint_name \
         FROM (SELECT conname, connamespace, conrelid FROM pg_constraint WHERE contype IN ('p', 'u') \
         UNION ALL SELECT conname, connamespace, confrelid FROM pg_constraint WHERE contype = 'f') \
         AS c(conname, connamespace, relid) JOIN pg_namespace nc ON nc.oid = c.connamespace JOIN pg_class r ON r.oid = c.relid \
         JOIN pg_namespace nr ON nr.oid = r.relnamespace WHERE pg_has_role(r.relowner, 'USAGE')",
    ),
    (
        13_433,
        STANDARD,
        "column_udt_usage",
        "SELECT udt_catalog, udt_schema, udt_name, table_catalog, table_schema, table_name, column_name FROM \
         information_schema.columns WHERE EXISTS (SELECT FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace \
         WHERE n.nspname = udt_schema AND t.typname = udt_name AND pg_has_role(t.typowner, 'USAGE'))",
    ),
    (
        13_434,
        STANDARD,
        "column_domain_usage",
        "SELECT domain_catalog, domain_schema, domain_name, table_catalog, table_schema, table_name, column_name FROM \
         information_schema.columns WHERE EXISTS (SELECT FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace \
         WHERE n.nspname = domain_schema AND t.typname = domain_name AND pg_has_role(t.typowner, 'USAGE'))",
    ),
    (
        13_435,
        STANDARD,
        "character_sets",
        "SELECT NULL::name AS character_set_catalog, NULL::name AS character_set_schema, 'UTF8'::name AS character_set_name, \
         'UCS'::name AS character_repertoire, 'UTF8'::name AS form_of_use, current_database() AS default_collate_catalog, \
         NULL::name AS default_collate_schema, NULL::name AS default_collate_name",
    ),
    (
        13_436,
        STANDARD,
        "domain_udt_usage",
        "SELECT current_database() AS udt_catalog, nb.nspname AS udt_schema, b.typname AS udt_name, current_database() AS \
         domain_catalog, n.nspname AS domain_schema, t.typname AS domain_name FROM pg_type t JOIN pg_namespace n ON n.oid = \
         t.typnamespace JOIN pg_type b ON b.oid = t.typbasetype JOIN pg_namespace nb ON nb.oid = b.typnamespace WHERE t.typtype = 'd' \
         AND pg_has_role(b.typowner, 'USAGE')",
    ),
    (
        13_437,
        STANDARD,
        "domain_constraints",
        "SELECT current_database() AS constraint_catalog, n.nspname AS constraint_schema, c.conname AS constraint_name, \
         current_database() AS domain_catalog, n.nspname AS domain_schema, t.typname AS domain_name, 'NO'::varchar(3) AS \
         is_deferrable, 'NO'::varchar(3) AS initially_deferred FROM pg_constraint c JOIN pg_type t ON t.oid = c.contypid JOIN \
         pg_namespace n ON n.oid = t.typnamespace WHERE has_type_privilege(t.oid, 'USAGE')",
    ),
    (
        13_438,
        STANDARD,
        "triggered_update_columns",
        "SELECT current_database() AS trigger_catalog, n.nspname AS trigger_schema, t.tgname AS trigger_name, current_database() AS \
         event_object_catalog, n.nspname AS event_object_schema, c.relname AS event_object_table, a.attname AS event_object_column \
         FROM pg_trigger t JOIN pg_class c ON c.oid = t.tgrelid JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_attribute a ON \
         a.attrelid = c.oid AND a.attnum = ANY (t.tgattr) WHERE NOT pg_is_other_temp_schema(c.relnamespace) \
         AND (pg_has_role(c.relowner, 'USAGE') OR has_column_privilege(c.oid, \
         a.attnum, 'INSERT, UPDATE, REFERENCES'))",
    ),
    (
        13_439,
        STANDARD,
        "collations",
        "SELECT current_database() AS collation_catalog, n.nspname AS collation_schema, c.collname AS collation_name, \
         'NO PAD'::varchar AS pad_attribute FROM pg_collation c JOIN pg_namespace n ON n.oid = c.collnamespace",
    ),
    (
        13_440,
        STANDARD,
        "collation_character_set_applicability",
        "SELECT current_database() AS collation_catalog, n.nspname AS collation_schema, c.collname AS collation_name, NULL::name AS \
         character_set_catalog, NULL::name AS character_set_schema, 'UTF8'::name AS character_set_name FROM pg_collation c JOIN \
         pg_namespace n ON n.oid = c.collnamespace",
    ),
    (
        13_441,
        STANDARD,
        "foreign_data_wrappers",
        "SELECT current_database() AS foreign_data_wrapper_catalog, w.fdwname AS foreign_data_wrapper_name, \
         pg_get_userbyid(w.fdwowner) AS authorization_identifier, NULL::varchar AS library_name, \
         'c'::varchar AS foreign_data_wrapper_language FROM pg_foreign_data_wrapper w WHERE \
         (pg_has_role(w.fdwowner, 'USAGE') OR has_foreign_data_wrapper_privilege(w.oid, 'USAGE'))",
    ),
    (
        13_442,
        STANDARD,
        "foreign_data_wrapper_options",
        "SELECT current_database() AS foreign_data_wrapper_catalog, w.fdwname AS foreign_data_wrapper_name, \
         o.option_name::name AS option_name, o.option_value::varchar AS option_value FROM \
         pg_foreign_data_wrapper w, pg_options_to_table(w.fdwoptions) o WHERE (pg_has_role(w.fdwowner, \
         'USAGE') OR has_foreign_data_wrapper_privilege(w.oid, 'USAGE'))",
    ),
    (
        13_443,
        STANDARD,
        "foreign_servers",
        "SELECT current_database() AS foreign_server_catalog, s.srvname AS foreign_server_name, \
         current_database() AS foreign_data_wrapper_catalog, w.fdwname AS foreign_data_wrapper_name, \
         s.srvtype::varchar AS foreign_server_type, s.srvversion::varchar AS foreign_server_version, \
         pg_get_userbyid(s.srvowner) AS authorization_identifier FROM pg_foreign_server s JOIN \
         pg_foreign_data_wrapper w ON w.oid = s.srvfdw WHERE (pg_has_role(s.srvowner, 'USAGE') OR \
         has_server_privilege(s.oid, 'USAGE'))",
    ),
    (
        13_444,
        STANDARD,
        "foreign_server_options",
        "SELECT current_database() AS foreign_server_catalog, s.srvname AS foreign_server_name, \
         o.option_name::name AS option_name, o.option_value::varchar AS option_value FROM pg_foreign_server \
         s, pg_options_to_table(s.srvoptions) o WHERE (pg_has_role(s.srvowner, 'USAGE') OR \
         has_server_privilege(s.oid, 'USAGE'))",
    ),
    (
        13_445,
        STANDARD,
        "foreign_tables",
        concat!(
            "SELECT current_database() AS foreign_table_catalog, n.nspname AS foreign_table_schema, c.relname \
             AS foreign_table_name, current_database() AS foreign_server_catalog, s.srvname AS \
             foreign_server_name FROM pg_foreign_table t JOIN pg_class c ON c.oid = t.ftrelid JOIN pg_namespace \
             n ON n.oid = c.relnamespace JOIN pg_foreign_server s ON s.oid = t.ftserver WHERE ",
            may_use!("c"),
        ),
    ),
    (
        13_446,
        STANDARD,
        "foreign_table_options",
        concat!(
            "SELECT current_database() AS foreign_table_catalog, n.nspname AS foreign_table_schema, c.relname \
             AS foreign_table_name, o.option_name::name AS option_name, o.option_value::varchar AS option_value \
             FROM pg_foreign_table t JOIN pg_class c ON c.oid = t.ftrelid JOIN pg_namespace n ON n.oid = \
             c.relnamespace, pg_options_to_table(t.ftoptions) o WHERE ",
            may_use!("c"),
        ),
    ),
    (
        13_447,
        STANDARD,
        "column_options",
        concat!(
            "SELECT current_database() AS table_catalog, n.nspname AS table_schema, c.relname AS table_name, \
             a.attname AS column_name, o.option_name::name AS option_name, o.option_value::varchar AS \
             option_value FROM pg_foreign_table t JOIN pg_class c ON c.oid = t.ftrelid JOIN pg_namespace n ON \
             n.oid = c.relnamespace JOIN pg_attribute a ON a.attrelid = c.oid, \
             pg_options_to_table(a.attfdwoptions) o WHERE a.attnum > 0 AND ",
            may_use_column!("c", "a"),
        ),
    ),
    (
        13_448,
        STANDARD,
        "user_mappings",
        "SELECT (CASE m.umuser WHEN 0 THEN 'PUBLIC' ELSE m.usename END)::name AS authorization_identifier, \
         current_database() AS foreign_server_catalog, s.srvname AS foreign_server_name FROM \
         pg_user_mappings m JOIN pg_foreign_server s ON s.oid = m.srvid WHERE (pg_has_role(s.srvowner, \
         'USAGE') OR has_server_privilege(s.oid, 'USAGE'))",
    ),
    (
        13_449,
        STANDARD,
        "user_mapping_options",
        "SELECT (CASE m.umuser WHEN 0 THEN 'PUBLIC' ELSE m.usename END)::name AS authorization_identifier, \
         current_database() AS foreign_server_catalog, s.srvname AS foreign_server_name, \
         o.option_name::name AS option_name, o.option_value::varchar AS option_value FROM pg_user_mappings \
         m JOIN pg_foreign_server s ON s.oid = m.srvid, pg_options_to_table(m.umoptions) o WHERE \
         (pg_has_role(s.srvowner, 'USAGE') OR has_server_privilege(s.oid, 'USAGE'))",
    ),
];
