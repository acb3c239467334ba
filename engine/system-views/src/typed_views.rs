//! The `information_schema` views that describe data types. The standard gives them all the same type columns, so they are built
//! from the SQL fragments here. In these, `b` is the type's `pg_type` row and `nb` is its schema's `pg_namespace` row.

use super::views::{STANDARD, SystemView};

/// Generates NULL columns of one type.
macro_rules! nulls {
    ($type:literal: $($column:literal)+) => { concat!($("NULL::", $type, " AS ", $column, ", "),+) };
}

/// Generates columns that an `information_schema._pg_*` function computes from the type and its modifier.
macro_rules! facts {
    ($modifier:expr; $($function:literal $column:literal),+) => {
        concat!($("information_schema._pg_", $function, "(b.oid, ", $modifier, ") AS ", $column, ", "),+)
    };
}

macro_rules! data_type {
    () => {
        "(CASE WHEN b.typcategory = 'A' THEN 'ARRAY' WHEN b.typnamespace = 11 THEN format_type(b.oid, NULL) \
         WHEN b.oid IS NOT NULL THEN 'USER-DEFINED' END)::varchar AS data_type, "
    };
}

macro_rules! lengths {
    ($modifier:expr) => {
        facts!($modifier; "char_max_length" "character_maximum_length", "char_octet_length" "character_octet_length")
    };
}

macro_rules! precisions {
    ($modifier:expr) => {
        concat!(
            facts!($modifier; "numeric_precision" "numeric_precision", "numeric_precision_radix" "numeric_precision_radix",
                "numeric_scale" "numeric_scale", "datetime_precision" "datetime_precision"),
            "information_schema._pg_interval_type(b.oid, ", $modifier, ")::varchar AS interval_type, ",
            nulls!("int4": "interval_precision"),
        )
    };
}

/// Generates the collation columns, which are NULL for the default collation (OID 100). `pg_collation` is large, so it is read
/// only for other collations.
macro_rules! collation {
    ($oid:literal) => {
        concat!(
            nulls!("name": "character_set_catalog" "character_set_schema" "character_set_name"),
            "CASE WHEN ", $oid, " NOT IN (0, 100) THEN current_database() END AS collation_catalog, ",
            "CASE WHEN ", $oid, " NOT IN (0, 100) THEN (SELECT nc.nspname FROM pg_collation co JOIN pg_namespace nc \
             ON nc.oid = co.collnamespace WHERE co.oid = ", $oid, ") END AS collation_schema, ",
            "CASE WHEN ", $oid, " NOT IN (0, 100) THEN (SELECT collname FROM pg_collation co WHERE co.oid = ", $oid,
            ") END AS collation_name, ",
        )
    };
}

/// Generates the length, collation and precision columns for types without a modifier, such as parameters and array elements.
macro_rules! unmodified {
    ($($collation:expr),+) => {
        concat!(
            nulls!("int4": "character_maximum_length" "character_octet_length"),
            $($collation,)+
            nulls!("int4": "numeric_precision" "numeric_precision_radix" "numeric_scale" "datetime_precision"),
            nulls!("varchar": "interval_type"),
            nulls!("int4": "interval_precision"),
        )
    };
    () => {
        unmodified!(
            nulls!("name": "character_set_catalog" "character_set_schema" "character_set_name"),
            nulls!("name": "collation_catalog" "collation_schema" "collation_name")
        )
    };
}

/// Generates the `udt_*` columns, which name the type.
macro_rules! udt {
    ($prefix:literal) => {
        concat!(
            "CASE WHEN b.oid IS NOT NULL THEN current_database() END AS ", $prefix, "udt_catalog, nb.nspname AS ", $prefix,
            "udt_schema, b.typname AS ", $prefix, "udt_name, ",
            nulls!("name": "scope_catalog" "scope_schema" "scope_name"),
            nulls!("int4": "maximum_cardinality"),
        )
    };
}

/// The SQL for the type modifier of column `a`, whose type is `t`.
macro_rules! of_column {
    () => {
        "CASE WHEN t.typtype = 'd' THEN t.typtypmod ELSE a.atttypmod END"
    };
}

/// The SQL for all objects that have a data type, each with its number for `dtd_identifier`.
macro_rules! typed {
    () => {
        "(SELECT c.relnamespace, c.relname, CASE c.relkind WHEN 'c' THEN 'USER-DEFINED TYPE' ELSE 'TABLE' END, a.attnum::int4, \
         a.atttypid, a.attcollation FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid WHERE a.attnum > 0 \
         AND NOT a.attisdropped AND c.relkind IN ('r', 'v', 'p', 'c') AND (pg_has_role(c.relowner, 'USAGE') \
         OR c.relkind = 'c' AND has_type_privilege(c.reltype, 'USAGE') \
         OR has_column_privilege(c.oid, a.attnum, 'SELECT, INSERT, UPDATE, REFERENCES')) \
         UNION ALL SELECT typnamespace, typname, 'DOMAIN', 1, typbasetype, typcollation FROM pg_type WHERE typtype = 'd' \
         AND (pg_has_role(typowner, 'USAGE') OR has_type_privilege(oid, 'USAGE')) \
         UNION ALL SELECT pronamespace, (proname || '_' || oid::text)::name, 'ROUTINE', \
         CASE WHEN a.n > 1 OR prokind <> 'p' THEN a.n::int4 - 1 END, a.type, 0::oid FROM pg_proc, \
         unnest(prorettype || coalesce(proallargtypes, proargtypes::oid[])) WITH ORDINALITY AS a (type, n) \
         WHERE pg_has_role(proowner, 'USAGE') OR has_function_privilege(oid, 'EXECUTE')) \
         AS x (namespace, name, kind, number, type, collated) \
         JOIN pg_namespace n ON n.oid = x.namespace "
    };
}

/// The views in dependency order.
pub const ALL: &[SystemView] = &[
    (
        13_250,
        STANDARD,
        "columns",
        concat!(
            "SELECT current_database() AS table_catalog, n.nspname AS table_schema, c.relname AS table_name, \
             a.attname AS column_name, a.attnum::int4 AS ordinal_position, \
             (CASE a.attgenerated WHEN '' THEN pg_get_expr(d.adbin, c.oid) END)::varchar AS column_default, ",
            yes_or_no!("NOT (a.attnotnull OR t.typtype = 'd' AND t.typnotnull)"),
            " AS is_nullable, ",
            data_type!(),
            lengths!(of_column!()),
            precisions!(of_column!()),
            collation!("a.attcollation"),
            "CASE WHEN b.oid <> t.oid THEN current_database() END AS domain_catalog, \
             CASE WHEN b.oid <> t.oid THEN nt.nspname END AS domain_schema, \
             CASE WHEN b.oid <> t.oid THEN t.typname END AS domain_name, ",
            udt!(""),
            "a.attnum::text::name AS dtd_identifier, 'NO'::varchar(3) AS is_self_referencing, ",
            yes_or_no!("a.attidentity <> ''"),
            " AS is_identity, ",
            spelled!("a.attidentity"; "d" => "BY DEFAULT", "a" => "ALWAYS"),
            "::varchar AS identity_generation, \
             s.seqstart::varchar AS identity_start, s.seqincrement::varchar AS identity_increment, \
             s.seqmax::varchar AS identity_maximum, s.seqmin::varchar AS identity_minimum, ",
            yes_or_no!("s.seqcycle"),
            " AS identity_cycle, \
             (CASE a.attgenerated WHEN '' THEN 'NEVER' ELSE 'ALWAYS' END)::varchar AS is_generated, \
             (CASE WHEN a.attgenerated <> '' THEN pg_get_expr(d.adbin, c.oid) END)::varchar AS generation_expression, ",
            yes_or_no!("c.relkind IN ('p', 'r') OR pg_column_is_updatable(c.oid, a.attnum, false)"),
            " AS is_updatable \
             FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid JOIN pg_namespace n ON n.oid = c.relnamespace \
             JOIN pg_type t ON t.oid = a.atttypid JOIN pg_namespace nt ON nt.oid = t.typnamespace \
             JOIN pg_type b ON b.oid = CASE WHEN t.typtype = 'd' THEN t.typbasetype ELSE t.oid END \
             JOIN pg_namespace nb ON nb.oid = b.typnamespace \
             LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum \
             LEFT JOIN pg_sequence s ON s.seqrelid = CASE WHEN a.attidentity IN ('a', 'd') THEN \
             _identity_sequence(c.oid, a.attname) END \
             WHERE c.relkind IN ('f', 'p', 'r', 'v') AND a.attnum > 0 AND NOT a.attisdropped AND ",
            is_reachable!("c"),
            " AND ",
            may_use_column!("c", "a"),
        ),
    ),
    (
        13_251,
        STANDARD,
        "attributes",
        concat!(
            "SELECT current_database() AS udt_catalog, n.nspname AS udt_schema, c.relname AS udt_name, a.attname AS attribute_name, \
             a.attnum::int4 AS ordinal_position, NULL::varchar AS attribute_default, \
             (CASE WHEN b.typtype = 'd' AND b.typnotnull THEN 'NO' ELSE 'YES' END)::varchar(3) AS is_nullable, ",
            data_type!(),
            lengths!("a.atttypmod"),
            collation!("a.attcollation"),
            precisions!("a.atttypmod"),
            udt!("attribute_"),
            "a.attnum::text::name AS dtd_identifier, 'NO'::varchar(3) AS is_derived_reference_attribute \
             FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid JOIN pg_namespace n ON n.oid = c.relnamespace \
             JOIN pg_type b ON b.oid = a.atttypid JOIN pg_namespace nb ON nb.oid = b.typnamespace \
             WHERE a.attnum > 0 AND NOT a.attisdropped AND c.relkind = 'c' AND has_type_privilege(c.reltype, 'USAGE')",
        ),
    ),
    (
        13_252,
        STANDARD,
        "user_defined_types",
        concat!(
            "SELECT current_database() AS user_defined_type_catalog, n.nspname AS user_defined_type_schema, \
             c.relname AS user_defined_type_name, 'STRUCTURED'::varchar AS user_defined_type_category, \
             'YES'::varchar(3) AS is_instantiable, ",
            nulls!("varchar": "is_final" "ordering_form" "ordering_category"),
            nulls!("name": "ordering_routine_catalog" "ordering_routine_schema" "ordering_routine_name"),
            nulls!("varchar": "reference_type" "data_type"),
            unmodified!(),
            "NULL::name AS source_dtd_identifier, NULL::name AS ref_dtd_identifier FROM pg_class c \
             JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind = 'c' AND has_type_privilege(c.reltype, 'USAGE')",
        ),
    ),
    (
        13_285,
        STANDARD,
        "domains",
        concat!(
            "SELECT current_database() AS domain_catalog, n.nspname AS domain_schema, t.typname AS domain_name, \
             (CASE WHEN b.typnamespace = 11 THEN format_type(b.oid, NULL) ELSE 'USER-DEFINED' END)::varchar AS data_type, ",
            lengths!("t.typtypmod"),
            collation!("t.typcollation"),
            precisions!("t.typtypmod"),
            "t.typdefault::varchar AS domain_default, ",
            udt!(""),
            "'1'::name AS dtd_identifier FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace \
             JOIN pg_type b ON b.oid = t.typbasetype JOIN pg_namespace nb ON nb.oid = b.typnamespace WHERE t.typtype = 'd' \
             AND (pg_has_role(t.typowner, 'USAGE') OR has_type_privilege(t.oid, 'USAGE'))",
        ),
    ),
    (
        13_290,
        STANDARD,
        "routines",
        concat!(
            "SELECT current_database() AS specific_catalog, n.nspname AS specific_schema, \
             (p.proname || '_' || p.oid::text)::name AS specific_name, current_database() AS routine_catalog, \
             n.nspname AS routine_schema, p.proname AS routine_name, ",
            spelled!("p.prokind"; "p" => "PROCEDURE", "f" => "FUNCTION"),
            "::varchar AS routine_type, ",
            nulls!("name": "module_catalog" "module_schema" "module_name" "udt_catalog" "udt_schema" "udt_name"),
            "(CASE WHEN p.prokind = 'p' THEN NULL WHEN b.typcategory = 'A' THEN 'ARRAY' WHEN b.typnamespace = 11 OR b.oid IS NULL \
             THEN format_type(p.prorettype, NULL) ELSE 'USER-DEFINED' END)::varchar AS data_type, ",
            unmodified!(),
            udt!("type_"),
            "(CASE WHEN p.prokind <> 'p' THEN '0' END)::name AS dtd_identifier, \
             (CASE WHEN l.lanname <> 'sql' THEN 'EXTERNAL' ELSE 'SQL' END)::varchar AS routine_body, \
             (CASE pg_has_role(p.proowner, 'USAGE') WHEN true THEN p.prosrc END)::varchar AS routine_definition, NULL::varchar AS external_name, \
             upper(l.lanname)::varchar AS external_language, 'GENERAL'::varchar AS parameter_style, ",
            spelled!("p.provolatile"; "i" => "YES", "s" => "NO", "v" => "NO"),
            "::varchar(3) AS is_deterministic, \
             'MODIFIES'::varchar AS sql_data_access, \
             (CASE WHEN p.prokind = 'p' THEN NULL WHEN p.proisstrict THEN 'YES' ELSE 'NO' END)::varchar(3) AS is_null_call, \
             NULL::varchar AS sql_path, 'YES'::varchar(3) AS schema_level_routine, 0 AS max_dynamic_result_sets, ",
            nulls!("varchar": "is_user_defined_cast" "is_implicitly_invocable"),
            spelled!("p.prosecdef"; "f" => "INVOKER", "t" => "DEFINER"),
            "::varchar AS security_type, ",
            nulls!("name": "to_sql_specific_catalog" "to_sql_specific_schema" "to_sql_specific_name"),
            "'NO'::varchar(3) AS as_locator, ",
            nulls!("timestamptz": "created" "last_altered"),
            "NULL::varchar AS new_savepoint_level, 'NO'::varchar(3) AS is_udt_dependent, ",
            nulls!("varchar": "result_cast_from_data_type" "result_cast_as_locator"),
            nulls!("int4": "result_cast_char_max_length" "result_cast_char_octet_length"),
            nulls!("name": "result_cast_char_set_catalog" "result_cast_char_set_schema" "result_cast_char_set_name"),
            nulls!("name": "result_cast_collation_catalog" "result_cast_collation_schema" "result_cast_collation_name"),
            nulls!("int4": "result_cast_numeric_precision" "result_cast_numeric_precision_radix" "result_cast_numeric_scale"),
            "NULL::int4 AS result_cast_datetime_precision, NULL::varchar AS result_cast_interval_type, \
             NULL::int4 AS result_cast_interval_precision, ",
            nulls!("name": "result_cast_type_udt_catalog" "result_cast_type_udt_schema" "result_cast_type_udt_name"),
            nulls!("name": "result_cast_scope_catalog" "result_cast_scope_schema" "result_cast_scope_name"),
            "NULL::int4 AS result_cast_maximum_cardinality, NULL::name AS result_cast_dtd_identifier \
             FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace JOIN pg_language l ON l.oid = p.prolang \
             LEFT JOIN pg_type b ON b.oid = p.prorettype AND p.prokind <> 'p' LEFT JOIN pg_namespace nb ON nb.oid = b.typnamespace \
             WHERE (pg_has_role(p.proowner, 'USAGE') OR has_function_privilege(p.oid, 'EXECUTE'))",
        ),
    ),
    (
        13_292,
        STANDARD,
        "parameters",
        concat!(
            "SELECT current_database() AS specific_catalog, n.nspname AS specific_schema, \
             (p.proname || '_' || p.oid::text)::name AS specific_name, a.n::int4 AS ordinal_position, ",
            spelled!("coalesce(p.proargmodes[a.n], 'i')"; "b" => "INOUT", "i" => "IN", "o" => "OUT", "t" => "OUT", "v" => "IN"),
            "::varchar AS parameter_mode, 'NO'::varchar(3) AS is_result, \
             'NO'::varchar(3) AS as_locator, nullif(p.proargnames[a.n], '')::name AS parameter_name, ",
            data_type!(),
            unmodified!(),
            udt!(""),
            "a.n::text::name AS dtd_identifier, (CASE WHEN pg_has_role(p.proowner, 'USAGE') \
             THEN pg_get_function_arg_default(p.oid, a.n::int4) END)::varchar AS parameter_default \
             FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace \
             CROSS JOIN LATERAL unnest(coalesce(p.proallargtypes, p.proargtypes::oid[])) WITH ORDINALITY AS a (type, n) \
             LEFT JOIN pg_type b ON b.oid = a.type LEFT JOIN pg_namespace nb ON nb.oid = b.typnamespace \
             WHERE (pg_has_role(p.proowner, 'USAGE') OR has_function_privilege(p.oid, 'EXECUTE'))",
        ),
    ),
    (
        13_293,
        STANDARD,
        "data_type_privileges",
        concat!(
            "SELECT current_database() AS object_catalog, n.nspname AS object_schema, x.name AS object_name, \
             x.kind::varchar AS object_type, x.number::text::name AS dtd_identifier FROM ",
            typed!(),
        ),
    ),
    (
        13_294,
        STANDARD,
        "element_types",
        concat!(
            "SELECT current_database() AS object_catalog, n.nspname AS object_schema, x.name AS object_name, \
             x.kind::varchar AS object_type, x.number::text::name AS collection_type_identifier, ",
            data_type!(),
            unmodified!(collation!("x.collated")),
            "NULL::varchar AS domain_default, ",
            udt!(""),
            "('a' || x.number::text)::name AS dtd_identifier FROM ",
            typed!(),
            "JOIN pg_type t ON t.oid = x.type AND t.typcategory = 'A' JOIN pg_type b ON b.oid = t.typelem \
             JOIN pg_namespace nb ON nb.oid = b.typnamespace",
        ),
    ),
];
