//! The distance operators of `btree_gist`. Its operator classes are in [`crate::gist`].

use super::{EMPTY, ExtensionDefinition};
use crate::calling::args::{float, interval, raw_integer};
use crate::{Datum, Interval, SqlError, SqlResult, USECS_PER_DAY, function};

fn distance<T: TryFrom<u64>>(a: i64, b: i64, ty: &str) -> SqlResult<T> {
    T::try_from(a.abs_diff(b)).map_err(|_| SqlError::out_of_range(ty))
}

fn integers<T: TryFrom<u64>>(a: &[Datum], ty: &str) -> SqlResult<T> {
    let number = |value: &Datum| value.as_i64().unwrap_or_else(|| raw_integer(value));
    distance(number(&a[0]), number(&a[1]), ty)
}

fn floats(a: &[Datum], max: f64) -> SqlResult<f64> {
    let (one, other) = (float(&a[0]), float(&a[1]));
    let distance = (one - other).abs();
    if distance.is_nan() {
        return Ok(if one.is_nan() == other.is_nan() { 0.0 } else { f64::INFINITY });
    }
    if distance > max && one.is_finite() && other.is_finite() {
        return Err(SqlError::new(crate::sqlstate::NUMERIC_OUT_OF_RANGE, "value out of range: overflow"));
    }
    Ok(distance)
}

/// Returns the interval between two times or timestamps. It is the greatest interval if one of them is infinite.
fn moments(a: &[Datum]) -> SqlResult<Datum> {
    if a.iter().any(|value| matches!(raw_integer(value), i64::MIN | i64::MAX)) {
        return Ok(Datum::Interval(Interval { months: i32::MAX, days: i32::MAX, micros: i64::MAX }));
    }
    let micros: i64 = integers(a, "interval")?;
    let days = if matches!(a[0], Datum::Time(_)) { 0 } else { micros / USECS_PER_DAY };
    Ok(Datum::Interval(Interval { months: 0, days: days as i32, micros: micros - days * USECS_PER_DAY }))
}

fn intervals(a: &[Datum]) -> SqlResult<Datum> {
    let (one, other) = (interval(&a[0]), interval(&a[1]));
    let (high, low) = if one.compare(other).is_lt() { (other, one) } else { (one, other) };
    let difference = || {
        Some(Interval {
            months: high.months.checked_sub(low.months)?,
            days: high.days.checked_sub(low.days)?,
            micros: high.micros.checked_sub(low.micros)?,
        })
    };
    difference().map(Datum::Interval).ok_or_else(|| SqlError::out_of_range("interval"))
}

pub(super) static EXTENSION: ExtensionDefinition = ExtensionDefinition {
    number: 9,
    name: "btree_gist",
    version: "1.7",
    description: "lets GiST indexes and exclusion constraints include scalar columns",
    first_oid: 9400,
    functions: &[
        function!("int2_dist", [INT2, INT2] -> INT2, |_, a| integers(a, "smallint").map(Datum::Int2)),
        function!("int4_dist", [INT4, INT4] -> INT4, |_, a| integers(a, "integer").map(Datum::Int4)),
        function!("int8_dist", [INT8, INT8] -> INT8, |_, a| integers(a, "bigint").map(Datum::Int8)),
        function!("oid_dist", [OID, OID] -> OID, |_, a| integers(a, "OID").map(Datum::Oid)),
        function!("cash_dist", [MONEY, MONEY] -> MONEY, |_, a| integers(a, "money").map(Datum::Money)),
        function!("date_dist", [DATE, DATE] -> INT4, |_, a| integers(a, "integer").map(Datum::Int4)),
        function!("float4_dist", [FLOAT4, FLOAT4] -> FLOAT4, |_, a| Ok(Datum::Float4(floats(a, f32::MAX.into())? as f32))),
        function!("float8_dist", [FLOAT8, FLOAT8] -> FLOAT8, |_, a| floats(a, f64::MAX).map(Datum::Float8)),
        function!("time_dist", [TIME, TIME] -> INTERVAL, |_, a| moments(a)),
        function!("ts_dist", [TIMESTAMP, TIMESTAMP] -> INTERVAL, |_, a| moments(a)),
        function!("tstz_dist", [TIMESTAMPTZ, TIMESTAMPTZ] -> INTERVAL, |_, a| moments(a)),
        function!("interval_dist", [INTERVAL, INTERVAL] -> INTERVAL, |_, a| intervals(a)),
    ],
    operators: &[
        ("<->", "int2_dist"),
        ("<->", "int4_dist"),
        ("<->", "int8_dist"),
        ("<->", "oid_dist"),
        ("<->", "cash_dist"),
        ("<->", "date_dist"),
        ("<->", "float4_dist"),
        ("<->", "float8_dist"),
        ("<->", "time_dist"),
        ("<->", "ts_dist"),
        ("<->", "tstz_dist"),
        ("<->", "interval_dist"),
    ],
    ..EMPTY
};
