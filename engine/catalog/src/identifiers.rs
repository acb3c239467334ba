//! Parses, quotes and generates SQL identifiers, and resolves built-in type names from syntax trees.

use sextant_parser::ast::{Expr, ExprKind, Literal, ObjectName, TypeName};
use sextant_values::{IntervalFields, SqlError, SqlResult, SqlType, oids, sqlstate};

use crate::LocalName;
use crate::query_layer::INFORMATION_SCHEMA;

/// An object name with its optional schema.
pub type QualifiedName = (Option<String>, String);

/// The maximum length of an identifier in bytes.
pub(crate) const NAME_BYTES_MAX: usize = 63;

/// Returns an identifier as it must be written in SQL, quoted if necessary.
pub fn quote_if_needed(name: &str) -> String {
    sextant_parser::quote_identifier(name).into_owned()
}

/// Returns the schema, if specified, and the object name of a parsed name. The caller must check its database.
pub fn to_qualified_name(name: &ObjectName) -> QualifiedName {
    let name = LocalName::ignoring_database(name);
    (name.schema().map(str::to_owned), name.name().to_owned())
}

/// Splits a qualified name such as `s."T"` into its parts, as regclass input does. Returns `None` on invalid syntax.
pub fn split_qualified_name(text: &str) -> Option<Vec<String>> {
    let mut names = Vec::new();
    let mut rest = text.trim();
    loop {
        let (name, behind) = match rest.strip_prefix('"') {
            Some(quoted) => {
                // A quote inside a quoted identifier is doubled.
                let bytes = quoted.as_bytes();
                let mut end = quoted.find('"')?;
                while bytes.get(end + 1) == Some(&b'"') {
                    end += 2 + quoted[end + 2..].find('"')?;
                }
                (quoted[..end].replace("\"\"", "\""), &quoted[end + 1..])
            }
            None => {
                let end = rest.find(|c: char| c == '.' || c.is_whitespace()).unwrap_or(rest.len());
                (rest[..end].to_ascii_lowercase(), &rest[end..])
            }
        };
        if name.is_empty() {
            return None;
        }
        names.push(name);
        let behind = behind.trim_start();
        if behind.is_empty() {
            return Some(names);
        }
        rest = behind.strip_prefix('.')?.trim_start();
    }
}

fn invalid_name() -> SqlError {
    SqlError::new(sqlstate::INVALID_NAME, "invalid name syntax")
}

/// Splits a name that was given as text, and truncates its parts as the parser does with those in SQL.
pub(crate) fn name_parts(text: &str) -> SqlResult<Vec<String>> {
    let mut parts = split_qualified_name(text).ok_or_else(invalid_name)?;
    for part in &mut parts {
        part.truncate(part.floor_char_boundary(NAME_BYTES_MAX));
    }
    Ok(parts)
}

/// Like [`name_parts`], for an object that is in no schema.
pub(crate) fn unqualified_name(text: &str) -> SqlResult<String> {
    let [name] = <[String; 1]>::try_from(name_parts(text)?).map_err(|_| invalid_name())?;
    Ok(name)
}

/// Splits a signature such as `f(int, text)` into the name and the list of types, which is empty without parentheses.
pub(crate) fn split_signature(text: &str) -> (&str, &str) {
    let mut is_quoted = false;
    let open = text.bytes().position(|byte| {
        is_quoted ^= byte == b'"';
        byte == b'(' && !is_quoted
    });
    match open {
        Some(at) => (&text[..at], text[at + 1..].trim_end().strip_suffix(')').unwrap_or_default()),
        None => (text, ""),
    }
}

/// Splits a setting value such as `a, "B, c"` into identifiers, folding unquoted ones to lower case.
pub fn split_identifier_list(value: &str) -> Vec<String> {
    let (mut names, mut name, mut quoted) = (Vec::new(), String::new(), false);
    let mut chars = value.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '"' if quoted && chars.peek() == Some(&'"') => name.extend(chars.next()),
            '"' => quoted = !quoted,
            ',' if !quoted => names.push(std::mem::take(&mut name)),
            c if !quoted && c.is_whitespace() => {}
            c if quoted => name.push(c),
            c => name.push(c.to_ascii_lowercase()),
        }
    }
    names.push(name);
    names
}

/// Returns the schemas in a `search_path` value, with `$user` expanded. A leading pg_catalog is left out, because it
/// is searched first anyway.
#[must_use]
pub fn search_path(value: &str, user: &str) -> Vec<String> {
    let names = split_identifier_list(value)
        .into_iter()
        .map(|name| if name == "$user" { user.to_owned() } else { name });
    names.filter(|name| !name.is_empty()).skip_while(|name| name == "pg_catalog").collect()
}

/// Generates candidate names for an unnamed object: `t_a_key`, `t_a_key1` and so on. If a name would be too long, the longer of
/// `first` and `second` is truncated, as in PostgreSQL.
pub fn default_name_candidates(first: &str, second: &str, label: &str) -> impl Iterator<Item = String> {
    (0usize..).map(move |n| {
        let number = if n == 0 { String::new() } else { n.to_string() };
        let mut parts = [first, second];
        let room = NAME_BYTES_MAX - label.len() - number.len() - if second.is_empty() { 1 } else { 2 };
        while parts[0].len() + parts[1].len() > room {
            let longer = usize::from(parts[0].len() <= parts[1].len());
            parts[longer] = &parts[longer][..parts[longer].floor_char_boundary(parts[longer].len() - 1)];
        }
        let between = if second.is_empty() { "" } else { "_" };
        format!("{}{between}{}_{label}{number}", parts[0], parts[1])
    })
}

/// Returns a name without quotes, for use in messages.
pub fn display_name(name: &ObjectName) -> String {
    name.parts.join(".")
}

/// Resolves a type name to a built-in type. Returns `None` if it can only name a user-defined type. The caller must
/// check the name's database.
pub fn resolve_builtin_type(name: &TypeName) -> SqlResult<Option<SqlType>> {
    let rare = [(name.set_of, "SETOF"), (name.of_column, "%TYPE")];
    if let Some((_, what)) = rare.iter().find(|(there, _)| *there) {
        return Err(SqlError::unsupported(what));
    }
    let schema = LocalName::ignoring_database(&name.name).schema();
    if schema == Some(INFORMATION_SCHEMA.0) {
        return information_schema_type(name);
    }
    if !matches!(schema, None | Some("pg_catalog")) {
        return Ok(None);
    }
    let Some(ty) = SqlType::from_name(name.name.name()) else {
        // The parser qualifies types spelled with keywords, such as INTERVAL, with pg_catalog, so they are never user-defined.
        // The row types of system relations begin with `pg_`.
        return match schema.filter(|_| !name.name.name().trim_start_matches('_').starts_with("pg_")) {
            Some(_) => Err(SqlError::unsupported(format!("type {}", name.name.name()))),
            None => Ok(None),
        };
    };
    let ty = if ty.oid == oids::INTERVAL { interval(name)? } else { with_modifiers(ty, &name.modifiers)? };
    apply_array_bounds(ty, name).map(Some)
}

/// Resolves a domain of `information_schema` to its base type, which the columns of that schema's views have.
fn information_schema_type(name: &TypeName) -> SqlResult<Option<SqlType>> {
    let ty = match name.name.name() {
        "sql_identifier" => SqlType::NAME,
        "character_data" => SqlType::VARCHAR,
        "cardinal_number" => SqlType::INT4,
        "yes_or_no" => with_numeric_modifiers(SqlType::VARCHAR, &[3])?,
        "time_stamp" => with_numeric_modifiers(SqlType::TIMESTAMPTZ, &[2])?,
        _ => return Ok(None),
    };
    if !name.modifiers.is_empty() {
        return Err(modifier_not_allowed_error(&format!("{}.{}", INFORMATION_SCHEMA.0, name.name.name())));
    }
    apply_array_bounds(ty, name).map(Some)
}

/// Returns the array type of `ty` if the type name has brackets, and otherwise `ty`. Bounds and dimensions are ignored, as in
/// PostgreSQL.
pub fn apply_array_bounds(ty: SqlType, name: &TypeName) -> SqlResult<SqlType> {
    if name.array_bounds.is_empty() || ty.is_array() && !ty.is_int2vector_or_oidvector() {
        return Ok(ty);
    }
    ty.array().ok_or_else(|| {
        let message = format!("could not find array type for data type {}", ty.name());
        SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
    })
}

/// Resolves an interval type name such as `interval`, `interval(3)` or `interval day to second`.
fn interval(name: &TypeName) -> SqlResult<SqlType> {
    use sextant_parser::ast::IntervalFields as F;
    let fields = name.interval.map(|fields| match fields {
        F::Year => "year",
        F::Month => "month",
        F::Day => "day",
        F::Hour => "hour",
        F::Minute => "minute",
        F::Second => "second",
        F::YearToMonth => "year to month",
        F::DayToHour => "day to hour",
        F::DayToMinute => "day to minute",
        F::DayToSecond => "day to second",
        F::HourToMinute => "hour to minute",
        F::HourToSecond => "hour to second",
        F::MinuteToSecond => "minute to second",
    });
    let digits = name.modifiers.first().map(modifier).transpose()?;
    let invalid = |n: i64| refused(format!("INTERVAL({n}) precision must not be negative"));
    let digits = digits.map(|n| u64::try_from(n).map_err(|_| invalid(n))).transpose()?;
    Ok(match (fields, digits) {
        (None, None) => SqlType::INTERVAL,
        (fields, digits) => IntervalFields::interval_type(fields, digits),
    })
}

/// Applies the modifiers of a type name to a built-in type other than `interval`.
pub fn with_modifiers(ty: SqlType, modifiers: &[Expr]) -> SqlResult<SqlType> {
    if modifiers.is_empty() {
        return Ok(ty);
    }
    if let Some(named) = ty.named_modifiers() {
        let word = |expr: &Expr| match &expr.kind {
            ExprKind::Column(names) if names.len() == 1 => Ok(names.concat()),
            _ => modifier_text(expr),
        };
        let words = modifiers.iter().map(word).collect::<SqlResult<Vec<_>>>()?;
        return Ok(SqlType { typmod: (named.parse)(ty, &words)?, ..ty });
    }
    with_numeric_modifiers(ty, &modifiers.iter().map(modifier).collect::<SqlResult<Vec<i64>>>()?)
}

/// Like [`with_modifiers`], for at least one number.
pub fn with_numeric_modifiers(ty: SqlType, numbers: &[i64]) -> SqlResult<SqlType> {
    if let Some(typmod) = ty.descriptor().and_then(|descriptor| (descriptor.parse_modifier)(ty, numbers)) {
        return Ok(SqlType { typmod: typmod?, ..ty });
    }
    match (ty.oid, numbers) {
        (oids::VARCHAR | oids::BPCHAR, [length]) => with_length(ty, *length),
        (oids::NUMERIC, [precision]) => with_precision(*precision, 0),
        (oids::NUMERIC, [precision, scale]) => with_precision(*precision, *scale),
        (oids::NUMERIC, _) => Err(refused("invalid NUMERIC type modifier".to_owned())),
        (oids::BIT | oids::VARBIT, [length]) => with_bits(ty, *length),
        (oids::TIMESTAMP | oids::TIMESTAMPTZ | oids::TIME | oids::TIMETZ, [digits]) => {
            let digits = u64::try_from(*digits);
            digits
                .map(|digits| ty.with_time_precision(digits))
                .map_err(|_| refused("invalid type modifier".to_owned()))
        }
        (oids::VARCHAR | oids::BPCHAR | oids::BIT | oids::VARBIT, _)
        | (oids::TIMESTAMP | oids::TIMESTAMPTZ | oids::TIME | oids::TIMETZ, _) => {
            Err(refused("invalid type modifier".to_owned()))
        }
        _ => Err(modifier_not_allowed_error(ty.catalog_name())),
    }
}

pub fn modifier_not_allowed_error(name: &str) -> SqlError {
    SqlError::syntax(format!("type modifier is not allowed for type \"{name}\""))
}

fn modifier_text(expr: &Expr) -> SqlResult<String> {
    match &expr.kind {
        ExprKind::Literal(Literal::Integer(number)) => Ok(number.to_string()),
        ExprKind::Literal(Literal::Number(text) | Literal::String(text)) => Ok(text.clone()),
        _ => Err(SqlError::syntax("type modifiers must be simple constants or identifiers")),
    }
}

fn modifier(expr: &Expr) -> SqlResult<i64> {
    modifier_text(expr)?.trim().parse().map_err(|_| refused("invalid type modifier".to_owned()))
}

fn with_length(ty: SqlType, length: i64) -> SqlResult<SqlType> {
    let name = if ty.oid == oids::BPCHAR { "char" } else { "varchar" };
    match u32::try_from(length) {
        Ok(1..=10_485_760) => Ok(ty.with_length(length as u32)),
        Err(_) | Ok(0) if length < 1 => Err(refused(format!("length for type {name} must be at least 1"))),
        _ => Err(refused(format!("length for type {name} cannot exceed 10485760"))),
    }
}

fn with_bits(ty: SqlType, length: i64) -> SqlResult<SqlType> {
    const BITS_MAX: i64 = 83_886_080;
    let name = if ty.oid == oids::BIT { "bit" } else { "varbit" };
    match length {
        1..=BITS_MAX => Ok(SqlType { typmod: length as i32, ..ty }),
        ..1 => Err(refused(format!("length for type {name} must be at least 1"))),
        _ => Err(refused(format!("length for type {name} cannot exceed {BITS_MAX}"))),
    }
}

fn with_precision(precision: i64, scale: i64) -> SqlResult<SqlType> {
    let range = |n: i64| u16::try_from(n).ok();
    let Some(p) = range(precision).filter(|p| (1..=1000).contains(p)) else {
        return Err(refused(format!("NUMERIC precision {precision} must be between 1 and 1000")));
    };
    if !(-1000..=1000).contains(&scale) {
        return Err(refused(format!("NUMERIC scale {scale} must be between -1000 and 1000")));
    }
    Ok(SqlType::NUMERIC.with_precision(p, scale as i16))
}

fn refused(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_split_at_dots_outside_quotes() {
        for (text, names) in [
            ("t", Some(&["t"][..])),
            (" S . T ", Some(&["s", "t"])),
            ("\"A.b\".\"c\"\"d\"", Some(&["A.b", "c\"d"])),
            ("\"a\"\"\"", Some(&["a\""])),
            ("", None),
            ("a.", None),
            ("a b", None),
            ("\"a", None),
        ] {
            let split = split_qualified_name(text);
            let split: Option<Vec<&str>> = split.as_ref().map(|all| all.iter().map(String::as_str).collect());
            assert_eq!(split.as_deref(), names, "{text}");
        }
    }

    #[test]
    fn made_up_names_are_short_enough() {
        let names: Vec<String> = default_name_candidates("t", "a", "key").take(2).collect();
        assert_eq!(names, ["t_a_key", "t_a_key1"]);
        let first = |a: &str, b: &str, label| default_name_candidates(a, b, label).next().unwrap();
        assert_eq!(first("t", "", "pkey"), "t_pkey");
        // The expected names are those that PostgreSQL 15 generates.
        let (a, b) = ("a".repeat(40), "b".repeat(30));
        assert_eq!(first(&a, &b, "key"), format!("{}_{}_key", "a".repeat(29), "b".repeat(29)));
        assert_eq!(first(&"é".repeat(40), "", "check").len(), 62);
    }

    #[test]
    fn modifiers_are_checked_as_postgresql_does() {
        let of = |text: &str| {
            let name = sextant_parser::parse_types(text).unwrap().remove(0);
            resolve_builtin_type(&name)
                .map(|ty| ty.map(SqlType::name_with_modifier))
                .map_err(|error| error.message.clone())
        };
        for (text, wanted) in [
            ("char", Ok(Some("character(1)"))),
            ("\"char\"", Ok(Some("\"char\""))),
            ("varchar(10)", Ok(Some("character varying(10)"))),
            ("numeric(5, 2)", Ok(Some("numeric(5,2)"))),
            ("float(10)", Ok(Some("real"))),
            ("timestamp(3)", Ok(Some("timestamp(3) without time zone"))),
            ("timestamp with time zone", Ok(Some("timestamp with time zone"))),
            ("time(3) with time zone", Ok(Some("time(3) with time zone"))),
            ("interval(3)", Ok(Some("interval(3)"))),
            ("interval day to second(2)", Ok(Some("interval day to second(2)"))),
            ("interval hour", Ok(Some("interval hour"))),
            ("bit", Ok(Some("bit(1)"))),
            ("bit varying(5)", Ok(Some("bit varying(5)"))),
            ("bit(0)", Err("length for type bit must be at least 1")),
            ("mood", Ok(None)),
            ("s.text", Ok(None)),
            ("varchar(0)", Err("length for type varchar must be at least 1")),
            ("char(99999999)", Err("length for type char cannot exceed 10485760")),
            ("numeric(0)", Err("NUMERIC precision 0 must be between 1 and 1000")),
            ("text(3)", Err("type modifier is not allowed for type \"text\"")),
            ("int[]", Ok(Some("integer[]"))),
            ("varchar(3)[][4]", Ok(Some("character varying(3)[]"))),
        ] {
            assert_eq!(of(text), wanted.map(|ty| ty.map(str::to_owned)).map_err(str::to_owned), "{text}");
        }
    }
}
