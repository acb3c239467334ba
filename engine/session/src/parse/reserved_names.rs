//! Keeps the names by which stored definitions refer to objects out of users' SQL. They find an object by its OID, and so would
//! bypass the USAGE privilege on its schema.

use sextant_catalog::stored_expr::is_oid_based_name;
use sextant_values::{SqlError, SqlResult};

const RESERVED_NAME: &str = "42939";

/// Fails with 42939 if `sql` contains such a name. `backslashes` means that plain strings have backslash escapes.
pub fn refuse_reserved_names(sql: &str, backslashes: bool) -> SqlResult<()> {
    // Most statements need not be read twice: such a name has a quoted part that starts in one of these ways, or has Unicode escapes.
    let is_suspect = |(at, _): (usize, &str)| {
        let rest = &sql[at + 1..];
        rest.starts_with(|first: char| first.is_ascii_digit() || first == '+')
            || rest.starts_with("pg_class.")
            || sql[..at].ends_with('&')
    };
    if !sql.match_indices('"').any(is_suspect) {
        return Ok(());
    }
    match sextant_parser::identifiers_in(sql, backslashes)
        .windows(2)
        .find(|parts| is_oid_based_name(&parts[0], &parts[1]))
    {
        Some(parts) => {
            let message =
                format!("the name \"{}\".\"{}\" is reserved for stored definitions", parts[0], parts[1]);
            Err(SqlError::new(RESERVED_NAME, message).hint("Refer to the object by its schema and name."))
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use crate::parse::{parse, parse_with_backslashes};

    #[test]
    fn an_object_cannot_be_named_by_its_oid() {
        let padded = format!(r#"select pg_proc."{:0>63}x"()"#, 17);
        for sql in [
            r#"select pg_proc."17"()"#,
            r#"select PG_PROC /* */ . "+17"()"#,
            r#"select pg_proc.U&"\0031\0037"()"#,
            r#"select 'x'::pg_type."17""#,
            r#"select 'x' collate pg_collation."17""#,
            r#"table "pg_class.17".t"#,
            &padded,
        ] {
            assert_eq!(parse(sql).err().map(|error| error.sqlstate), Some("42939"), "{sql}");
        }
        for declaration in
            [r#"pg_type."17""#, r#""pg_class.17".t%rowtype"#, r#"text collate pg_collation."17""#]
        {
            let parsed =
                crate::routine_body::parse_plpgsql_block(&format!("declare v {declaration}; begin end"));
            assert_eq!(parsed.err().map(|error| error.sqlstate), Some("42939"), "{declaration}");
        }
        assert!(parse_with_backslashes(r#"select '\'', pg_proc."17"()"#).is_err());
        assert!(parse(r#"select "t1"."17", 'pg_proc."17"' from pg_proc "t1""#).is_ok());
    }
}
