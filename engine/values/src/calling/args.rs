//! Typed accessors for function arguments. A function is only called with its declared argument types, so the accessors need not
//! report errors.

use crate::{Datum, Interval, Numeric, SqlError, SqlResult};

pub(crate) fn text(d: &Datum) -> &str {
    d.as_str().unwrap_or_default()
}

pub(crate) fn int(d: &Datum) -> i64 {
    d.as_i64().unwrap_or_default()
}

pub(crate) fn float(d: &Datum) -> f64 {
    match d {
        Datum::Float8(f) => *f,
        Datum::Float4(f) => f64::from(*f),
        _ => f64::NAN,
    }
}

pub(crate) fn bytes(d: &Datum) -> &[u8] {
    match d {
        Datum::Bytea(b) => b,
        _ => &[],
    }
}

pub(crate) fn interval(d: &Datum) -> Interval {
    match d {
        Datum::Interval(interval) => *interval,
        _ => Interval::default(),
    }
}

/// Returns the integer representation of a date, time, timestamp or money value.
pub(crate) fn raw_integer(d: &Datum) -> i64 {
    match d {
        Datum::Timestamp(n) | Datum::TimestampTz(n) | Datum::Time(n) | Datum::Money(n) => *n,
        Datum::Date(n) => i64::from(*n),
        _ => 0,
    }
}

pub(crate) fn numeric(d: &Datum) -> SqlResult<&Numeric> {
    match d {
        Datum::Numeric(n) => Ok(n),
        _ => Err(SqlError::internal("numeric function called with a non-numeric argument")),
    }
}

/// Converts a length or position to a SQL integer.
pub(crate) fn int4_from_usize(n: usize) -> SqlResult<Datum> {
    i32::try_from(n).map(Datum::Int4).map_err(|_| SqlError::out_of_range("integer"))
}
