//! Pieces of SQL that several system views share. Each macro expands to a string literal, for `concat!`.

/// Turns a condition into the standard's `yes_or_no`. An unknown condition gives NO.
macro_rules! yes_or_no {
    ($($condition:expr),+) => { concat!("(CASE WHEN (", $($condition,)+ ") IS NOT TRUE THEN 'NO' ELSE 'YES' END)::varchar(3)") };
}

/// Spells out a catalog's code. Any other code gives NULL.
macro_rules! spelled {
    ($value:expr; $($code:literal => $word:literal),+) => {
        concat!("(CASE ", $value, $(" WHEN '", $code, "' THEN '", $word, "'",)+ " END)")
    };
}

/// Joins the `pg_namespace` row, under the name `$alias`, of the schema whose OID is `$oid`.
macro_rules! schema_of {
    ($oid:literal as $alias:literal) => {
        concat!(" JOIN pg_namespace ", $alias, " ON ", $alias, ".oid = ", $oid, " ")
    };
}

/// Tests whether the user has the privileges of the owner of the `pg_class` row `$relation`.
macro_rules! owns {
    ($relation:literal) => {
        concat!("pg_has_role(", $relation, ".relowner, 'USAGE')")
    };
}

/// Tests whether the user owns a relation, or has a privilege on it or on one of its columns. With `beyond_select`, SELECT does not
/// count. `has_any_column_privilege` also sees grants on the whole relation, so the last test needs only the other privileges.
macro_rules! may_use {
    ($relation:literal) => {
        may_use!($relation, "INSERT, REFERENCES, SELECT, UPDATE")
    };
    ($relation:literal beyond_select) => {
        may_use!($relation, "INSERT, REFERENCES, UPDATE")
    };
    ($relation:literal, $of_columns:literal) => {
        concat!(
            "(",
            owns!($relation),
            " OR has_any_column_privilege(",
            $relation,
            ".oid, '",
            $of_columns,
            "') OR has_table_privilege(",
            $relation,
            ".oid, 'DELETE, TRIGGER, TRUNCATE'))"
        )
    };
}

/// Tests whether the user owns a relation, or has a privilege on its `pg_attribute` row `$column`.
macro_rules! may_use_column {
    ($relation:literal, $column:literal) => {
        concat!(
            "(",
            owns!($relation),
            " OR has_column_privilege(",
            $relation,
            ".oid, ",
            $column,
            ".attnum, 'INSERT, REFERENCES, SELECT, UPDATE'))"
        )
    };
}

/// Tests that a relation is not a temporary one of another session.
macro_rules! is_reachable {
    ($relation:literal) => {
        concat!("NOT pg_is_other_temp_schema(", $relation, ".relnamespace)")
    };
}
