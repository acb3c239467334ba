//! Arithmetic on `pg_lsn` values.

use super::args::numeric;
use super::{CallContext, Function, ScalarBody};
use crate::lsn::{lsn_from_stored, lsn_to_datum};
use crate::{Datum, Numeric, SqlError, SqlResult, function, sqlstate};

fn of(d: &Datum) -> u64 {
    lsn_from_stored(d.as_i64().unwrap_or_default())
}

fn distance(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let distance = i128::from(of(&a[0])) - i128::from(of(&a[1]));
    Ok(Datum::numeric(Numeric::from_parts(distance, 0)))
}

/// Adds a byte count to an LSN, or subtracts it if `back` is set.
fn moved(from: u64, by: &Datum, back: bool) -> SqlResult<Datum> {
    let by = numeric(by)?;
    if by.is_nan() {
        let what = if back { "subtract NaN from" } else { "add NaN to" };
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, format!("cannot {what} pg_lsn")));
    }
    let from = Numeric::from_parts(i128::from(from), 0);
    at(&if back { from.sub(by) } else { from.add(by) })
}

/// Converts a numeric to `pg_lsn`.
fn at(number: &Numeric) -> SqlResult<Datum> {
    if number.is_nan() || number.is_infinite() {
        let what = if number.is_nan() { "NaN" } else { "infinity" };
        let message = format!("cannot convert {what} to pg_lsn");
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
    }
    let outside = |_| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "pg_lsn out of range");
    number.round(0).to_string().parse().map(lsn_to_datum).map_err(outside)
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("-", [PG_LSN, PG_LSN] -> NUMERIC, distance),
    function!("pg_wal_lsn_diff", [PG_LSN, PG_LSN] -> NUMERIC, distance),
    function!("+", [PG_LSN, NUMERIC] -> PG_LSN, |_, a| moved(of(&a[0]), &a[1], false)),
    function!("+", [NUMERIC, PG_LSN] -> PG_LSN, |_, a| moved(of(&a[1]), &a[0], false)),
    function!("-", [PG_LSN, NUMERIC] -> PG_LSN, |_, a| moved(of(&a[0]), &a[1], true)),
    function!("pg_lsn", [NUMERIC] -> PG_LSN, |_, a| at(numeric(&a[0])?)),
];
