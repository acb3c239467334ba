//! Built-in casts (`pg_cast`): which casts exist, in which context each applies, and how values are converted.

use crate::datetime::cast_datetime;
use crate::datum::checked_float4;
use crate::geometry::convert::convert_shape;
use crate::json::Json;
use crate::string::char_byte;
use crate::text::{char_of_byte, output};
pub use crate::types::numeric_promotion_rank;
use crate::{
    Array, Bits, Datum, FormatContext, Multirange, Numeric, SqlError, SqlResult, SqlType, Text, TypeCategory,
    coerce_length, decode_text, extensions, hstore, network, oids, sqlstate, to_text, trim_blanks, xid,
};

/// The context in which a cast may be applied, like `pg_cast.castcontext`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Context {
    /// The cast is applied automatically in any expression.
    Implicit,
    /// The cast is applied automatically when a value is stored in a column.
    Assignment,
    /// The cast is applied only by an explicit CAST.
    Explicit,
}

/// The casts that the general rules in `context` do not cover.
const CASTS: &[(u32, u32, Context)] = {
    use Context::{Assignment as A, Explicit as E, Implicit as I};
    &[
        (oids::BOOL, oids::INT4, E),
        (oids::INT4, oids::BOOL, E),
        (oids::INT4, oids::CHAR, E),
        (oids::CHAR, oids::INT4, E),
        (oids::DATE, oids::TIMESTAMP, I),
        (oids::DATE, oids::TIMESTAMPTZ, I),
        (oids::TIMESTAMP, oids::TIMESTAMPTZ, I),
        (oids::TIMESTAMP, oids::DATE, A),
        (oids::TIMESTAMP, oids::TIME, A),
        (oids::TIMESTAMPTZ, oids::DATE, A),
        (oids::TIMESTAMPTZ, oids::TIMESTAMP, A),
        (oids::TIMESTAMPTZ, oids::TIME, A),
        (oids::TIMESTAMPTZ, oids::TIMETZ, A),
        (oids::TIME, oids::INTERVAL, I),
        (oids::TIME, oids::TIMETZ, I),
        (oids::TIMETZ, oids::TIME, A),
        (oids::INTERVAL, oids::TIME, A),
        (oids::BIT, oids::VARBIT, I),
        (oids::VARBIT, oids::BIT, I),
        (oids::INT4, oids::BIT, E),
        (oids::INT8, oids::BIT, E),
        (oids::BIT, oids::INT4, E),
        (oids::BIT, oids::INT8, E),
        (oids::INT4, oids::MONEY, A),
        (oids::INT8, oids::MONEY, A),
        (oids::NUMERIC, oids::MONEY, A),
        (oids::MONEY, oids::NUMERIC, A),
        (oids::TEXT, oids::REGCLASS, I),
        (oids::VARCHAR, oids::REGCLASS, I),
        (oids::CIDR, oids::INET, I),
        (oids::INET, oids::CIDR, A),
        (oids::MACADDR, oids::MACADDR8, I),
        (oids::MACADDR8, oids::MACADDR, I),
        (oids::JSON, oids::JSONB, A),
        (oids::JSONB, oids::JSON, A),
        (oids::JSONB, oids::BOOL, E),
        (oids::XID8, oids::XID, E),
        (oids::POINT, oids::BOX, A),
        (oids::LSEG, oids::POINT, E),
        (oids::PATH, oids::POLYGON, A),
        (oids::BOX, oids::POINT, E),
        (oids::BOX, oids::LSEG, E),
        (oids::BOX, oids::POLYGON, A),
        (oids::BOX, oids::CIRCLE, E),
        (oids::POLYGON, oids::POINT, E),
        (oids::POLYGON, oids::PATH, A),
        (oids::POLYGON, oids::BOX, E),
        (oids::POLYGON, oids::CIRCLE, E),
        (oids::CIRCLE, oids::POINT, E),
        (oids::CIRCLE, oids::BOX, E),
        (oids::CIRCLE, oids::POLYGON, E),
        // Releases showed privileges as text, so their views and queries apply string operators to them.
        (oids::ACLITEM, oids::TEXT, I),
        (oids::HSTORE, oids::JSON, E),
        (oids::HSTORE, oids::JSONB, E),
        (SqlType::TEXT_ARRAY.oid, oids::HSTORE, E),
    ]
};

/// Returns the most permissive context of the cast from `from` to `to`, or `None` if there is no such cast.
pub fn context(from: SqlType, to: SqlType) -> Option<Context> {
    use Context as C;
    let (f, t) = (from.oid, to.oid);
    if f == t || f == oids::UNKNOWN {
        return Some(C::Implicit);
    }
    if let (Some(a), Some(b)) = (numeric_promotion_rank(f), numeric_promotion_rank(t)) {
        return Some(if a < b { C::Implicit } else { C::Assignment });
    }
    if to.is_oid() && (numeric_promotion_rank(f).is_some_and(|r| r <= 3) || from.is_oid()) {
        return Some(C::Implicit);
    }
    if from.is_oid() && matches!(t, oids::INT4 | oids::INT8) {
        return Some(C::Assignment);
    }
    if from.range_family().is_some_and(|(_, multirange, _)| multirange.oid == t) {
        return Some(C::Explicit);
    }
    if f == oids::JSONB && numeric_promotion_rank(t).is_some() {
        return Some(C::Explicit);
    }
    if let Some((.., context)) = CASTS.iter().find(|(from, to, _)| (*from, *to) == (f, t)) {
        return Some(*context);
    }
    if let Some(cast) = extensions::cast_between(from, to) {
        return Some(cast.context);
    }
    if stacks_elements(from, to) {
        return Some(C::Assignment);
    }
    if let (Some(from), Some(to)) = (from.element(), to.element()) {
        return context(from, to);
    }
    match (from.category(), to.category()) {
        (TypeCategory::String, _) if t == oids::CSTRING => Some(C::Explicit),
        (_, TypeCategory::Pseudo) => None,
        (TypeCategory::Composite, TypeCategory::Composite) => None,
        (TypeCategory::String, TypeCategory::String) => {
            let narrow = matches!(t, oids::CHAR | oids::CITEXT) || (f, t) == (oids::CITEXT, oids::NAME);
            Some(if narrow { C::Assignment } else { C::Implicit })
        }
        // Every type can be cast to and from a string through its text form.
        (_, TypeCategory::String) => Some(C::Assignment),
        (TypeCategory::String, _) => Some(C::Explicit),
        _ => None,
    }
}

/// Whether a cast makes a nested array multidimensional. Only that form can be stored.
fn stacks_elements(from: SqlType, to: SqlType) -> bool {
    from.is_nested_array() && from.element().is_some_and(|inner| inner.oid == to.oid)
}

/// Casts a non-NULL value. With `explicit`, strings that are too long are truncated, as CAST does.
pub fn cast(
    value: &Datum,
    from: SqlType,
    to: SqlType,
    explicit: bool,
    f: &FormatContext<'_>,
) -> SqlResult<Datum> {
    let converted = match (value, to.oid) {
        (Datum::Array(_) | Datum::Custom(_) | Datum::Bytea(_) | Datum::Shape(_), _)
            if let Some(cast) = extensions::cast_between(from, to) =>
        {
            return coerce_length((cast.convert)(value, to)?, to, explicit);
        }
        (Datum::Custom(_), _) if from.oid == to.oid => return coerce_length(value.clone(), to, explicit),
        (Datum::Int4(n), oids::CHAR) if explicit => {
            let byte = i8::try_from(*n).map_err(|_| SqlError::out_of_range("\"char\""))?;
            return Ok(char_of_byte(byte as u8));
        }
        (Datum::Text(s), oids::INT4) if from.oid == oids::CHAR => {
            return Ok(Datum::Int4(i32::from(char_byte(s) as i8)));
        }
        (Datum::Oid(oid), oids::INT4) => Datum::Int4(oid.cast_signed()),
        // An xid is the lower 32 bits of an xid8.
        (Datum::Int8(n), oids::XID) if from.oid == oids::XID8 => Datum::Oid(xid::xid8_from_stored(*n) as u32),
        (Datum::Array(array), oids::HSTORE) => return hstore::from_text_array(array),
        (Datum::Text(s), oids::JSON | oids::JSONB) if from.oid == oids::HSTORE => {
            return decode_text(&hstore::json(&hstore::parse(s)?, false), to, f);
        }
        (Datum::Array(array), _) if stacks_elements(from, to) => {
            let stacked = Array::from_subarrays(to.element().unwrap_or(to), &array.items)?;
            return elements(&stacked, array.element, to, explicit, f);
        }
        (Datum::Array(array), oids::OIDVECTOR | oids::INT2VECTOR) if explicit => {
            return to_vector(array, from, to, f);
        }
        (Datum::Array(array), _) if !to.is_string() => return elements(array, from, to, explicit, f),
        (Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_) | Datum::Oid(_), _) if !to.is_string() => {
            let n = value.as_i64().unwrap_or_default();
            if n < 0 && from.oid == oids::INT8 && to.is_oid() {
                return Err(SqlError::out_of_range("OID"));
            }
            from_integer(n, to)?
        }
        (Datum::Float4(_) | Datum::Float8(_), _) if !to.is_string() => from_float(value, to)?,
        (Datum::Numeric(n), _) if !to.is_string() => from_numeric(n, to)?,
        (Datum::Bool(b), oids::INT4) => Datum::Int4(i32::from(*b)),
        (Datum::Bits(bits), oids::INT4 | oids::INT8) => {
            let n = bits.to_integer(if to.oid == oids::INT4 { 32 } else { 64 });
            let n = n.ok_or_else(|| SqlError::out_of_range(to.name()))?;
            if to.oid == oids::INT4 { Datum::Int4(n as i32) } else { Datum::Int8(n) }
        }
        (Datum::Money(cents), oids::NUMERIC) => numeric(Numeric::from_parts((*cents).into(), 2), to)?,
        (Datum::Inet(inet), oids::CIDR) => Datum::Inet(inet.network()),
        // Like text(inet), the cast always includes the netmask length.
        (Datum::Inet(_), _) if to.is_string() => Datum::text(to_text(value, SqlType::CIDR, f)),
        (Datum::MacAddr(address), oids::MACADDR8) => Datum::MacAddr8(network::macaddr_to_macaddr8(*address)),
        (Datum::MacAddr8(address), oids::MACADDR) => Datum::MacAddr(network::macaddr8_to_macaddr(*address)?),
        (Datum::Range(range), _) if to.multirange_element().is_some() => {
            Datum::Multirange(Multirange::new(range.element, vec![(**range).clone()]).into())
        }
        (Datum::Shape(shape), _) if to.category() == TypeCategory::Geometric && shape.ty().oid != to.oid => {
            return convert_shape(value, to);
        }
        (Datum::Jsonb(_), oids::JSON) => Datum::text(to_text(value, from, f)),
        (Datum::Jsonb(json), _) if !to.is_string() => from_json(json.root(), to)?,
        (Datum::Text(s), _) if to.is_string() => string_to_string(s, from, to),
        (Datum::Text(s), oids::BIT | oids::VARBIT) => decode_text(s, to.without_modifier(), f)?,
        (Datum::Text(s), _) => return decode_text(s, to, f),
        (Datum::Bool(b), _) if to.is_string() => Datum::text(if *b { "true" } else { "false" }),
        (_, _) if to.is_string() => Datum::text(output(value, from, f)),
        (_, _) if matches!(to.category(), TypeCategory::DateTime | TypeCategory::Timespan) => {
            cast_datetime(value, to, f.timezone())?
        }
        (same, _) => same.clone(),
    };
    match to.oid {
        _ if to.typmod < 0 && !matches!(to.oid, oids::NAME | oids::CHAR) => Ok(converted),
        oids::VARCHAR
        | oids::BPCHAR
        | oids::TIMESTAMP
        | oids::TIMESTAMPTZ
        | oids::TIME
        | oids::TIMETZ
        | oids::INTERVAL
        | oids::BIT
        | oids::VARBIT => coerce_length(converted, to, explicit),
        oids::NAME | oids::CHAR => decode_text(converted.as_str().unwrap_or_default(), to, f),
        _ => Ok(converted),
    }
}

/// Casts each element of an array.
fn elements(
    array: &Array,
    from: SqlType,
    to: SqlType,
    explicit: bool,
    f: &FormatContext<'_>,
) -> SqlResult<Datum> {
    let (Some(from), Some(to)) = (from.element(), to.element()) else { return Err(cannot(to)) };
    let convert = |item: &Datum| match item {
        Datum::Null => Ok(Datum::Null),
        item => cast(item, from, to, explicit, f),
    };
    let items = array.items.iter().map(convert).collect::<SqlResult<_>>()?;
    Ok(Datum::array(Array { element: to.without_modifier(), dims: array.dims.clone(), items }))
}

/// Casts an array to `oidvector` or `int2vector`. An `oidvector` starts at subscript 0 like every other, so that equal lists are equal
/// values. An `int2vector` keeps its bounds, as in PostgreSQL.
fn to_vector(array: &Array, from: SqlType, to: SqlType, f: &FormatContext<'_>) -> SqlResult<Datum> {
    if array.dims.len() > 1 || array.items.iter().any(Datum::is_null) {
        return Err(SqlError::new(
            sqlstate::DATATYPE_MISMATCH,
            format!("array is not a valid {}", to.name()),
        ));
    }
    let mut vector = Array { element: array.element, dims: array.dims.clone(), items: array.items.clone() };
    if to.oid == oids::OIDVECTOR {
        vector.dims.iter_mut().for_each(|dim| dim.lower = 0);
    }
    elements(&vector, from, to, true, f)
}

fn string_to_string(s: &Text, from: SqlType, to: SqlType) -> Datum {
    // char(n) loses its padding when it becomes another string type, except "char".
    if from.oid == oids::BPCHAR && !matches!(to.oid, oids::BPCHAR | oids::CHAR) {
        let trimmed = trim_blanks(s);
        if trimmed.len() < s.len() {
            return Datum::text(trimmed);
        }
    }
    Datum::Text(s.clone())
}

fn from_integer(n: i64, to: SqlType) -> SqlResult<Datum> {
    let range = || SqlError::out_of_range(to.name());
    Ok(match to.oid {
        oids::INT2 => Datum::Int2(n.try_into().map_err(|_| range())?),
        oids::INT4 => Datum::Int4(n.try_into().map_err(|_| range())?),
        oids::INT8 => Datum::Int8(n),
        oids::FLOAT4 => Datum::Float4(n as f32),
        oids::FLOAT8 => Datum::Float8(n as f64),
        oids::NUMERIC => numeric(Numeric::from(n), to)?,
        oids::BOOL => Datum::Bool(n != 0),
        oids::MONEY => Datum::Money(n.checked_mul(100).ok_or_else(|| SqlError::out_of_range("bigint"))?),
        oids::BIT => Datum::bits(Bits::from_integer(n, to.bit_length().unwrap_or(1))),
        _ if to.is_oid() => match (u32::try_from(n), i32::try_from(n)) {
            (Ok(oid), _) => Datum::Oid(oid),
            // A negative int4 is reinterpreted as unsigned, as in PostgreSQL.
            (_, Ok(n)) => Datum::Oid(n as u32),
            _ => return Err(SqlError::out_of_range("OID")),
        },
        _ => return Err(cannot(to)),
    })
}

fn numeric(n: Numeric, to: SqlType) -> SqlResult<Datum> {
    Ok(Datum::numeric(match to.precision_and_scale() {
        Some((p, s)) => n.apply_typmod(p, s)?,
        None => n,
    }))
}

fn from_float(value: &Datum, to: SqlType) -> SqlResult<Datum> {
    let f = match value {
        Datum::Float4(f) => f64::from(*f),
        Datum::Float8(f) => *f,
        _ => return Err(cannot(to)),
    };
    let whole = |low: f64, high: f64| {
        let rounded = f.round_ties_even();
        if rounded.is_nan() || rounded < low || rounded >= high {
            Err(SqlError::out_of_range(to.name()))
        } else {
            Ok(rounded as i64)
        }
    };
    Ok(match to.oid {
        oids::INT2 => Datum::Int2(whole(-32_768.0, 32_768.0)? as i16),
        oids::INT4 => Datum::Int4(whole(-2_147_483_648.0, 2_147_483_648.0)? as i32),
        oids::INT8 => Datum::Int8(whole(i64::MIN as f64, -(i64::MIN as f64))?),
        oids::FLOAT8 => Datum::Float8(f),
        oids::FLOAT4 => match value {
            Datum::Float4(f) => Datum::Float4(*f),
            _ => checked_float4(f as f32, f.is_infinite(), f == 0.0)?,
        },
        oids::NUMERIC => match value {
            Datum::Float4(f) if !f.is_finite() => numeric(Numeric::from_f64(f64::from(*f))?, to)?,
            // Round to six significant digits, the decimal precision of `real`.
            Datum::Float4(f) => numeric(Numeric::parse(&format!("{:.5e}", f)).map(Numeric::trim_scale)?, to)?,
            _ => numeric(Numeric::from_f64(f)?, to)?,
        },
        _ => return Err(cannot(to)),
    })
}

fn from_numeric(n: &Numeric, to: SqlType) -> SqlResult<Datum> {
    if to.oid == oids::FLOAT8
        && let Some(float) = n.short_to_f64()
    {
        return Ok(Datum::Float8(float));
    }
    let whole = || {
        if n.is_nan() || n.is_infinite() {
            let what = if n.is_nan() { "NaN" } else { "infinity" };
            let message = format!("cannot convert {what} to {}", to.name());
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        n.to_i64().ok_or_else(|| SqlError::out_of_range(to.name()))
    };
    Ok(match to.oid {
        oids::INT2 | oids::INT4 | oids::INT8 => from_integer(whole()?, to)?,
        // Convert through text, because the float input function reports out-of-range values.
        oids::FLOAT4 | oids::FLOAT8 => decode_text(&n.to_string(), to, &FormatContext::default())?,
        oids::NUMERIC => numeric(n.clone(), to)?,
        oids::MONEY => {
            let cents = n.mul(&Numeric::from(100i64))?.to_i64();
            Datum::Money(cents.ok_or_else(|| SqlError::out_of_range("bigint"))?)
        }
        _ => return Err(cannot(to)),
    })
}

/// Casts a jsonb scalar to boolean or to a numeric type.
fn from_json(json: Json<'_>, to: SqlType) -> SqlResult<Datum> {
    match json {
        Json::Bool(b) if to.oid == oids::BOOL => Ok(Datum::Bool(b)),
        Json::Number(n) if to.oid != oids::BOOL => from_numeric(&n.numeric(), to),
        other => {
            let kind = match other {
                Json::Number(_) => "numeric",
                other => other.type_name(),
            };
            let message = format!("cannot cast jsonb {kind} to type {}", to.name());
            Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
        }
    }
}

fn cannot(to: SqlType) -> SqlError {
    SqlError::new(sqlstate::CANNOT_COERCE, format!("cannot cast to type {}", to.name()))
}

/// Returns the common type of the branches of CASE, COALESCE, VALUES, UNION and similar constructs (PostgreSQL 15 manual, section
/// 10.5), or `None` if there is none.
#[must_use]
pub fn common_type(types: &[SqlType]) -> Option<SqlType> {
    let known: Vec<SqlType> = types.iter().copied().filter(|ty| ty.oid != oids::UNKNOWN).collect();
    let Some(first) = known.first() else { return Some(SqlType::TEXT) };
    if known.iter().all(|ty| ty.oid == first.oid) {
        // An untyped literal has no type modifier, so its presence drops the modifier of the result.
        let same = types.iter().all(|ty| ty.typmod == first.typmod);
        return Some(SqlType { typmod: if same { first.typmod } else { -1 }, ..*first });
    }
    let is_spatial =
        |ty: &SqlType| extensions::type_by_oid(ty.oid).is_some_and(|(of, _)| of.name == "postgis");
    if known.iter().any(|ty| {
        ty.category() != first.category() || ty.category() == TypeCategory::Other && !is_spatial(ty)
    }) {
        return None;
    }
    let mut best = SqlType { typmod: -1, ..*first };
    for ty in &known[1..] {
        let forward = context(best, *ty) == Some(Context::Implicit);
        // A string is not truncated to the length of a `name` in another branch.
        let truncates = best.oid == oids::NAME && !matches!(ty.oid, oids::NAME | oids::CHAR);
        let back = !truncates && context(*ty, best) == Some(Context::Implicit);
        if forward && !back && !best.is_preferred() {
            best = SqlType { typmod: -1, ..*ty };
        } else if !back {
            return None;
        }
    }
    Some(best)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `numeric_promotion_rank`")]
pub use self::numeric_promotion_rank as number_rank;

#[cfg(test)]
mod tests {
    use super::*;

    fn to(value: Datum, from: SqlType, to: SqlType) -> SqlResult<Datum> {
        cast(&value, from, to, true, &FormatContext::default())
    }

    #[test]
    fn contexts_are_those_of_pg_cast() {
        assert_eq!(context(SqlType::INT4, SqlType::INT8), Some(Context::Implicit));
        assert_eq!(context(SqlType::INT8, SqlType::INT4), Some(Context::Assignment));
        assert_eq!(context(SqlType::INT4, SqlType::TEXT), Some(Context::Assignment));
        assert_eq!(context(SqlType::TEXT, SqlType::INT4), Some(Context::Explicit));
        assert_eq!(context(SqlType::BPCHAR, SqlType::TEXT), Some(Context::Implicit));
        assert_eq!(context(SqlType::BOOL, SqlType::INT8), None);
        assert_eq!(context(SqlType::DATE, SqlType::INT4), None);
    }

    #[test]
    fn numbers_round_and_overflow_as_postgresql_does() {
        assert_eq!(to(Datum::Float8(2.5), SqlType::FLOAT8, SqlType::INT4).unwrap(), Datum::Int4(2));
        let n = Datum::numeric(Numeric::parse("2.5").unwrap());
        assert_eq!(to(n, SqlType::NUMERIC, SqlType::INT4).unwrap(), Datum::Int4(3));
        let e = to(Datum::Int8(1 << 40), SqlType::INT8, SqlType::INT4).unwrap_err();
        assert_eq!(
            (e.sqlstate, e.message.as_str()),
            (sqlstate::NUMERIC_OUT_OF_RANGE, "integer out of range")
        );
        assert!(to(Datum::Float8(9.3e18), SqlType::FLOAT8, SqlType::INT8).is_err());
        assert!(to(Datum::Float8(1e300), SqlType::FLOAT8, SqlType::FLOAT4).is_err());
    }

    #[test]
    fn padding_goes_and_comes() {
        let padded = Datum::text("a  ");
        let char3 = SqlType::BPCHAR.with_length(3);
        assert_eq!(to(padded.clone(), char3, SqlType::TEXT).unwrap(), Datum::text("a"));
        assert_eq!(to(Datum::text("a"), SqlType::TEXT, char3).unwrap(), padded);
        assert_eq!(to(Datum::text("abcd"), SqlType::TEXT, char3).unwrap(), Datum::text("abc"));
    }
}
