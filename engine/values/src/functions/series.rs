//! generate_series for numbers and timestamps. A numeric series ends when the next value would overflow its type.

use super::args::{interval, raw_integer};
use super::{CallContext, Rows, SetReturningFunction, one_column};
use crate::datetime::{self, is_infinite};
use crate::{Datum, Numeric, SqlError, SqlResult, compare, function, operators, sqlstate};

/// Generates the values from `a[0]` to `a[1]`, in steps of `a[2]` or by default `one`.
fn series(a: &[Datum], one: Datum) -> SqlResult<Rows> {
    for (value, what) in a.iter().zip(["start value", "stop value", "step size"]) {
        if matches!(value, Datum::Numeric(n) if n.is_nan()) {
            return Err(invalid(format!("{what} cannot be NaN")));
        }
        if matches!(value, Datum::Numeric(n) if n.is_infinite()) {
            return Err(invalid(format!("{what} cannot be infinity")));
        }
    }
    let (stop, step) = (a[1].clone(), a.get(2).cloned().unwrap_or(one));
    let is_downward = match &step {
        Datum::Numeric(n) if n.is_zero() => return Err(zero()),
        Datum::Numeric(n) => n.is_negative(),
        step => match step.as_i64().unwrap_or_default() {
            0 => return Err(zero()),
            n => n < 0,
        },
    };
    let ty = match &step {
        Datum::Numeric(_) => crate::SqlType::NUMERIC,
        _ => crate::SqlType::INT8,
    };
    let mut next = Some(a[0].clone());
    Ok(Box::new(std::iter::from_fn(move || {
        let value = next.take()?;
        let order = compare(&value, &stop, ty)?;
        if (is_downward && order.is_lt()) || (!is_downward && order.is_gt()) {
            return None;
        }
        next = (operators::ADD.run)(&value, &step).ok();
        Some(Ok(vec![value]))
    })))
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn zero() -> SqlError {
    invalid("step size cannot equal zero".to_owned())
}

fn numeric(a: &[Datum]) -> SqlResult<Rows> {
    series(a, Datum::numeric(Numeric::from(1_i64)))
}

/// Generates a timestamp series by repeatedly adding the step. For timestamptz, the addition uses the time zone `a[3]`, or the session's.
fn timestamps(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Rows> {
    let (start, stop, step) = (raw_integer(&a[0]), raw_integer(&a[1]), interval(&a[2]));
    if step.total_micros() == 0 {
        return Err(zero());
    }
    if step.infinite_sign().is_some() {
        return Err(invalid("step size cannot be infinite".to_owned()));
    }
    let is_downward = step.total_micros() < 0;
    let named =
        a.get(3).and_then(Datum::as_str).map(crate::TimeZone::from_name_or_abbreviation).transpose()?;
    let zone = named.or_else(|| matches!(a[0], Datum::TimestampTz(_)).then(|| cx.timezone().clone()));
    let mut next = Some(Ok(start));
    Ok(Box::new(std::iter::from_fn(move || {
        let us = match next.take()? {
            Ok(us) if (is_downward && us < stop) || (!is_downward && us > stop) => return None,
            Ok(us) => us,
            Err(error) => return Some(Err(error)),
        };
        if !is_infinite(us) {
            next = Some(match &zone {
                Some(zone) => datetime::timestamptz_plus_interval(us, step, zone),
                None => datetime::timestamp_plus_interval(us, step),
            });
        }
        Some(Ok(vec![if zone.is_some() { Datum::TimestampTz(us) } else { Datum::Timestamp(us) }]))
    })))
}

impl SetReturningFunction {
    /// Whether this is `generate_series(integer, integer)`, whose rows a caller can count out itself.
    #[must_use]
    pub fn is_integer_series(&self) -> bool {
        std::ptr::eq(self, ROWS.as_ptr())
    }

    /// Like [`SetReturningFunction::is_integer_series`], for `generate_series(bigint, bigint)`.
    #[must_use]
    pub fn is_bigint_series(&self) -> bool {
        std::ptr::eq(self, &ROWS[2])
    }
}

/// [`SetReturningFunction::is_integer_series`] and its sibling refer to entries by their positions.
pub(super) static ROWS: &[SetReturningFunction] = &[
    one_column(function!("generate_series", [INT4, INT4] -> INT4, |_, a| series(a, Datum::Int4(1)))),
    one_column(function!("generate_series", [INT4, INT4, INT4] -> INT4, |_, a| series(a, Datum::Int4(1)))),
    one_column(function!("generate_series", [INT8, INT8] -> INT8, |_, a| series(a, Datum::Int8(1)))),
    one_column(function!("generate_series", [INT8, INT8, INT8] -> INT8, |_, a| series(a, Datum::Int8(1)))),
    one_column(function!("generate_series", [NUMERIC, NUMERIC] -> NUMERIC, |_, a| numeric(a))),
    one_column(function!("generate_series", [NUMERIC, NUMERIC, NUMERIC] -> NUMERIC, |_, a| numeric(a))),
    one_column(function!("generate_series", [TIMESTAMP, TIMESTAMP, INTERVAL] -> TIMESTAMP, timestamps)),
    one_column(
        function!(stable "generate_series", [TIMESTAMPTZ, TIMESTAMPTZ, INTERVAL] -> TIMESTAMPTZ, timestamps),
    ),
    one_column(
        function!("generate_series", [TIMESTAMPTZ, TIMESTAMPTZ, INTERVAL, TEXT] -> TIMESTAMPTZ, timestamps),
    ),
];

#[cfg(test)]
mod tests {
    use super::*;

    fn count(a: &[Datum]) -> usize {
        series(a, Datum::Int4(1)).unwrap().count()
    }

    #[test]
    fn a_series_ends_at_its_stop_or_where_its_type_ends() {
        let four = |a: i32, b: i32, step: i32| count(&[Datum::Int4(a), Datum::Int4(b), Datum::Int4(step)]);
        assert_eq!((four(1, 5, 2), four(5, 1, -2), four(1, 0, 1), four(0, 1, -1)), (3, 3, 0, 0));
        assert_eq!(four(i32::MAX - 1, i32::MAX, 1), 2);
        assert_eq!(four(i32::MIN, i32::MAX, i32::MAX), 3);
        assert!(series(&[Datum::Int4(1), Datum::Int4(2), Datum::Int4(0)], Datum::Int4(1)).is_err());
    }
}
