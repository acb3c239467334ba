//! The views of `information_schema` that show which routines a definition uses, and what routines and generated columns use.

use super::views::{STANDARD, SystemView};

pub const ALL: &[SystemView] = &[
    (
        13_470,
        STANDARD,
        "check_constraint_routine_usage",
        "SELECT DISTINCT current_database() AS constraint_catalog, nc.nspname AS constraint_schema, \
         c.conname AS constraint_name, current_database() AS specific_catalog, np.nspname AS \
         specific_schema, (p.proname || '_' || p.oid::text)::name AS specific_name FROM pg_constraint c \
         JOIN pg_namespace nc ON nc.oid = c.connamespace JOIN pg_depend d ON d.classid = 2606 AND d.objid = \
         c.oid JOIN pg_proc p ON d.refclassid = 1255 AND p.oid = d.refobjid JOIN pg_namespace np ON np.oid \
         = p.pronamespace WHERE c.contype = 'c' AND pg_has_role(p.proowner, 'USAGE')",
    ),
    (
        13_471,
        STANDARD,
        "column_column_usage",
        "SELECT DISTINCT current_database() AS table_catalog, nt.nspname AS table_schema, t.relname AS \
         table_name, a.attname AS column_name, g.attname AS dependent_column FROM pg_attrdef e JOIN \
         pg_attribute g ON g.attrelid = e.adrelid AND g.attnum = e.adnum JOIN pg_depend d ON d.classid = \
         2604 AND d.objid = e.oid AND d.refobjid = e.adrelid AND d.refobjsubid <> e.adnum JOIN pg_class t \
         ON d.refclassid = 1259 AND t.oid = d.refobjid JOIN pg_namespace nt ON nt.oid = t.relnamespace JOIN \
         pg_attribute a ON a.attrelid = t.oid AND a.attnum = d.refobjsubid WHERE g.attgenerated <> '' AND \
         pg_has_role(t.relowner, 'USAGE')",
    ),
    (
        13_472,
        STANDARD,
        "routine_column_usage",
        "SELECT DISTINCT current_database() AS specific_catalog, np.nspname AS specific_schema, (p.proname \
         || '_' || p.oid::text)::name AS specific_name, current_database() AS routine_catalog, np.nspname \
         AS routine_schema, p.proname AS routine_name, current_database() AS table_catalog, nt.nspname AS \
         table_schema, t.relname AS table_name, a.attname AS column_name FROM pg_proc p JOIN pg_namespace \
         np ON np.oid = p.pronamespace JOIN pg_depend d ON d.classid = 1255 AND d.objid = p.oid JOIN \
         pg_class t ON d.refclassid = 1259 AND t.oid = d.refobjid JOIN pg_namespace nt ON nt.oid = \
         t.relnamespace JOIN pg_attribute a ON a.attrelid = t.oid AND a.attnum = d.refobjsubid WHERE \
         t.relkind IN ('r', 'v', 'f', 'p') AND pg_has_role(t.relowner, 'USAGE')",
    ),
    (
        13_473,
        STANDARD,
        "routine_routine_usage",
        "SELECT DISTINCT current_database() AS specific_catalog, np.nspname AS specific_schema, (p.proname \
         || '_' || p.oid::text)::name AS specific_name, current_database() AS routine_catalog, nu.nspname \
         AS routine_schema, (u.proname || '_' || u.oid::text)::name AS routine_name FROM pg_proc p JOIN \
         pg_namespace np ON np.oid = p.pronamespace JOIN pg_depend d ON d.classid = 1255 AND d.objid = \
         p.oid JOIN pg_proc u ON d.refclassid = 1255 AND u.oid = d.refobjid JOIN pg_namespace nu ON nu.oid \
         = u.pronamespace WHERE p.prokind NOT IN ('a', 'w') AND u.prokind NOT IN ('a', 'w') AND \
         pg_has_role(u.proowner, 'USAGE')",
    ),
    (
        13_474,
        STANDARD,
        "routine_sequence_usage",
        "SELECT DISTINCT current_database() AS specific_catalog, np.nspname AS specific_schema, (p.proname \
         || '_' || p.oid::text)::name AS specific_name, current_database() AS routine_catalog, np.nspname \
         AS routine_schema, p.proname AS routine_name, current_database() AS sequence_catalog, nt.nspname \
         AS sequence_schema, t.relname AS sequence_name FROM pg_proc p JOIN pg_namespace np ON np.oid = \
         p.pronamespace JOIN pg_depend d ON d.classid = 1255 AND d.objid = p.oid JOIN pg_class t ON \
         d.refclassid = 1259 AND t.oid = d.refobjid JOIN pg_namespace nt ON nt.oid = t.relnamespace WHERE \
         t.relkind = 'S' AND pg_has_role(t.relowner, 'USAGE')",
    ),
    (
        13_475,
        STANDARD,
        "routine_table_usage",
        "SELECT DISTINCT current_database() AS specific_catalog, np.nspname AS specific_schema, (p.proname \
         || '_' || p.oid::text)::name AS specific_name, current_database() AS routine_catalog, np.nspname \
         AS routine_schema, p.proname AS routine_name, current_database() AS table_catalog, nt.nspname AS \
         table_schema, t.relname AS table_name FROM pg_proc p JOIN pg_namespace np ON np.oid = \
         p.pronamespace JOIN pg_depend d ON d.classid = 1255 AND d.objid = p.oid JOIN pg_class t ON \
         d.refclassid = 1259 AND t.oid = d.refobjid JOIN pg_namespace nt ON nt.oid = t.relnamespace WHERE \
         t.relkind IN ('r', 'v', 'f', 'p') AND pg_has_role(t.relowner, 'USAGE')",
    ),
    (
        13_476,
        STANDARD,
        "view_routine_usage",
        "SELECT DISTINCT current_database() AS table_catalog, nt.nspname AS table_schema, t.relname AS \
         table_name, current_database() AS specific_catalog, np.nspname AS specific_schema, (p.proname || \
         '_' || p.oid::text)::name AS specific_name FROM pg_rewrite w JOIN pg_class t ON t.oid = w.ev_class \
         JOIN pg_namespace nt ON nt.oid = t.relnamespace JOIN pg_depend d ON d.classid = 2618 AND d.objid = \
         w.oid JOIN pg_proc p ON d.refclassid = 1255 AND p.oid = d.refobjid JOIN pg_namespace np ON np.oid \
         = p.pronamespace WHERE t.relkind = 'v' AND pg_has_role(p.proowner, 'USAGE')",
    ),
    // Sextant has no CREATE TRANSFORM, so this view is empty.
    (
        13_477,
        STANDARD,
        "transforms",
        "SELECT NULL::name AS udt_catalog, NULL::name AS udt_schema, NULL::name AS udt_name, NULL::name AS \
         specific_catalog, NULL::name AS specific_schema, NULL::name AS specific_name, NULL::name AS \
         group_name, NULL::varchar AS transform_type WHERE false",
    ),
];
