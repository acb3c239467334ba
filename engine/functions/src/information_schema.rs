//! The helper functions of `information_schema`, which derive the SQL standard's type attributes from a type OID and modifier.
//! Both the schema's views and drivers call them.

use sextant_values::{Datum, SqlResult, SqlType, function, oids};

use super::SessionFunction;

/// The offset that PostgreSQL adds to the modifiers of character and numeric types (`VARHDRSZ`).
const HEADER: i32 = 4;
/// The maximum length of a UTF-8 character in bytes.
const CHARACTER_BYTES: i32 = 4;
/// The default precision of fractional seconds.
const SECOND_DIGITS: i32 = 6;

/// Whether the function `name` belongs to `information_schema`.
pub fn is_information_schema_function(name: &str) -> bool {
    name == "_pg_expandarray" || ALL.iter().any(|function| function.name == name)
}

/// Applies `fact` to the type OID and the optional type modifier in the arguments.
fn of_type(a: &[Datum], fact: fn(u32, Option<i32>) -> Option<i32>) -> SqlResult<Datum> {
    let [ty, modifier] = [0, 1].map(|n| a[n].as_i64().unwrap_or_default());
    Ok(fact(ty as u32, Some(modifier as i32).filter(|modifier| *modifier >= 0))
        .map_or(Datum::Null, Datum::Int4))
}

fn characters(ty: u32, modifier: Option<i32>) -> Option<i32> {
    match ty {
        oids::BPCHAR | oids::VARCHAR => Some(modifier? - HEADER),
        oids::BIT | oids::VARBIT => modifier,
        _ => None,
    }
}

fn octets(ty: u32, modifier: Option<i32>) -> Option<i32> {
    let most = || characters(ty, modifier).map_or(1 << 30, |length| length.saturating_mul(CHARACTER_BYTES));
    matches!(ty, oids::TEXT | oids::BPCHAR | oids::VARCHAR).then(most)
}

fn precision(ty: u32, modifier: Option<i32>) -> Option<i32> {
    Some(match ty {
        oids::INT2 => 16,
        oids::INT4 => 32,
        oids::INT8 => 64,
        oids::FLOAT4 => 24,
        oids::FLOAT8 => 53,
        oids::NUMERIC => ((modifier? - HEADER) >> 16) & 0xffff,
        _ => return None,
    })
}

fn radix(ty: u32, _: Option<i32>) -> Option<i32> {
    if ty == oids::NUMERIC { Some(10) } else { precision(ty, None).map(|_| 2) }
}

fn scale(ty: u32, modifier: Option<i32>) -> Option<i32> {
    match ty {
        oids::INT2 | oids::INT4 | oids::INT8 => Some(0),
        oids::NUMERIC => Some((modifier? - HEADER) & 0xffff),
        _ => None,
    }
}

fn second_digits(ty: u32, modifier: Option<i32>) -> Option<i32> {
    let digits = match ty {
        oids::DATE => Some(0),
        oids::TIME | oids::TIMETZ | oids::TIMESTAMP | oids::TIMESTAMPTZ => modifier,
        oids::INTERVAL => modifier.map(|modifier| modifier & 0xffff).filter(|digits| *digits != 0xffff),
        _ => return None,
    };
    digits.or(Some(SECOND_DIGITS))
}

/// Returns the field qualifier of an interval type, such as `DAY TO SECOND(3)`, if it has one.
fn interval_fields(a: &[Datum]) -> Option<Datum> {
    let typmod = a[1].as_i64().filter(|_| a[0].as_i64() == Some(oids::INTERVAL.into()))? as i32;
    let spelled = SqlType { typmod, ..SqlType::INTERVAL }.name_with_modifier();
    Some(Datum::text(spelled.strip_prefix("interval ")?.to_ascii_uppercase()))
}

/// Returns the field `of_column` of a `pg_attribute` row, or the field `of_domain` of the `pg_type` row if the type is a domain.
fn below_domain(a: &[Datum], of_column: &str, of_domain: &str) -> SqlResult<Datum> {
    let field = |n: usize, name: &str| {
        let Datum::Record(row) = &a[n] else { return None };
        row.values.get(row.shape.fields.iter().position(|field| field.name == name)?).cloned()
    };
    let is_domain = field(1, "typtype").is_some_and(|kind| kind.as_str() == Some("d"));
    Ok(if is_domain { field(1, of_domain) } else { field(0, of_column) }.unwrap_or_default())
}

pub(super) static ALL: &[SessionFunction] = &[
    function!("_pg_char_max_length", [OID, INT4] -> INT4, |_, a| of_type(a, characters)),
    function!("_pg_char_octet_length", [OID, INT4] -> INT4, |_, a| of_type(a, octets)),
    function!("_pg_numeric_precision", [OID, INT4] -> INT4, |_, a| of_type(a, precision)),
    function!("_pg_numeric_precision_radix", [OID, INT4] -> INT4, |_, a| of_type(a, radix)),
    function!("_pg_numeric_scale", [OID, INT4] -> INT4, |_, a| of_type(a, scale)),
    function!("_pg_datetime_precision", [OID, INT4] -> INT4, |_, a| of_type(a, second_digits)),
    function!("_pg_interval_type", [OID, INT4] -> TEXT, |_, a| Ok(interval_fields(a).unwrap_or_default())),
    function!("_pg_truetypid", [ANY, ANY] -> OID, |_, a| below_domain(a, "atttypid", "typbasetype")),
    function!("_pg_truetypmod", [ANY, ANY] -> INT4, |_, a| below_domain(a, "atttypmod", "typtypmod")),
];
