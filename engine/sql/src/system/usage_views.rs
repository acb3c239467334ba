//! The views of information_schema that say what uses what.

use super::views::{STANDARD, SystemView};

/// They build on those of [`super::views`].
pub(crate) const ALL: &[SystemView] = &[
    (
        13_430,
        STANDARD,
        "view_table_usage",
        "SELECT DISTINCT current_database() AS view_catalog, nv.nspname AS view_schema, v.relname AS view_name, \
         current_database() AS table_catalog, nt.nspname AS table_schema, t.relname AS table_name FROM pg_rewrite w JOIN pg_class \
         v ON v.oid = w.ev_class JOIN pg_namespace nv ON nv.oid = v.relnamespace JOIN pg_depend d ON d.classid = 2618 AND d.objid \
         = w.oid AND d.refclassid = 1259 AND d.refobjid <> v.oid JOIN pg_class t ON t.oid = d.refobjid JOIN pg_namespace nt ON \
         nt.oid = t.relnamespace WHERE v.relkind = 'v' AND t.relkind IN ('r', 'v', 'p') AND pg_has_role(t.relowner, 'USAGE')",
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
         d.refobjsubid WHERE v.relkind = 'v' AND t.relkind IN ('r', 'v', 'p') AND pg_has_role(t.relowner, 'USAGE')",
    ),
    (
        13_432,
        STANDARD,
        "constraint_table_usage",
        "SELECT current_database() AS table_catalog, nr.nspname AS table_schema, r.relname AS table_name, current_database() AS \
         constraint_catalog, nc.nspname AS constraint_schema, c.conname AS constraint_name FROM pg_constraint c JOIN pg_namespace \
         nc ON nc.oid = c.connamespace JOIN pg_class r ON r.oid = CASE WHEN c.contype = 'f' THEN c.confrelid ELSE c.conrelid END \
         JOIN pg_namespace nr ON nr.oid = r.relnamespace WHERE c.contype IN ('f', 'p', 'u') AND pg_has_role(r.relowner, 'USAGE')",
    ),
    (
        13_433,
        STANDARD,
        "column_udt_usage",
        "SELECT udt_catalog, udt_schema, udt_name, table_catalog, table_schema, table_name, column_name FROM \
         information_schema.columns",
    ),
    (
        13_434,
        STANDARD,
        "column_domain_usage",
        "SELECT domain_catalog, domain_schema, domain_name, table_catalog, table_schema, table_name, column_name FROM \
         information_schema.columns WHERE domain_name IS NOT NULL",
    ),
    (
        13_435,
        STANDARD,
        "character_sets",
        "SELECT NULL::name AS character_set_catalog, NULL::name AS character_set_schema, 'UTF8'::name AS character_set_name, \
         'UCS'::name AS character_repertoire, 'UTF8'::name AS form_of_use, current_database() AS default_collate_catalog, \
         NULL::name AS default_collate_schema, NULL::name AS default_collate_name",
    ),
];
