//! The casts and functions of one vector that have vectorized code.

use sextant_values::{Interval, SqlType, USECS_PER_DAY, date_parts, oids};

use super::decimal::Decimals;
use super::vector::{Values, Vector};
use super::{RowFallback, VectorResult};

const SECOND: i64 = 1_000_000;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;
/// Dates within this many days of the year 2000 are finite and within the range of timestamps.
const DAYS_MAX: i64 = 10_000_000;
/// The range of timestamps starts more than this many days before the year 2000.
const DAYS_BEFORE_MAX: i64 = 2_000_000;

/// A strict function of one argument.
#[derive(Debug, Clone, Copy)]
pub(super) enum Function {
    ToDecimal,
    ToFloat,
    /// Converts dates to timestamps.
    ToTimestamp,
    /// Converts timestamps to dates.
    ToDate,
    /// Extracts the year of a date.
    Year,
    /// Extracts from a timestamp the number of whole `unit`s since the start of a `period`. Both are in microseconds.
    ClockField {
        unit: i64,
        period: i64,
    },
    /// Rounds a timestamp down to a multiple of this many microseconds.
    Truncate(i64),
    /// Adds this many microseconds to a timestamp.
    Shift(i64),
    /// Counts the characters of a text.
    Length,
}

impl Function {
    /// Returns the function for `extract` or `date_trunc` with a value of type `ty`.
    pub(super) fn of_time(name: &str, unit: &str, ty: SqlType) -> Option<Function> {
        Some(match (name, ty.oid, unit) {
            ("extract", oids::DATE, "year") => Function::Year,
            ("extract", oids::TIMESTAMP, "hour") => {
                Function::ClockField { unit: HOUR, period: USECS_PER_DAY }
            }
            ("extract", oids::TIMESTAMP, "minute") => Function::ClockField { unit: MINUTE, period: HOUR },
            ("date_trunc", oids::TIMESTAMP, "day") => Function::Truncate(USECS_PER_DAY),
            ("date_trunc", oids::TIMESTAMP, "hour") => Function::Truncate(HOUR),
            ("date_trunc", oids::TIMESTAMP, "minute") => Function::Truncate(MINUTE),
            ("date_trunc", oids::TIMESTAMP, "second") => Function::Truncate(SECOND),
            _ => return None,
        })
    }

    /// Returns the function that adds an interval to a value of type `ty`, or subtracts it, if the interval has the same length for
    /// all values.
    pub(super) fn of_shift(subtracts: bool, by: Interval, ty: SqlType) -> Option<Function> {
        let is_fixed =
            by.months == 0 && (ty.oid == oids::TIMESTAMP || ty.oid == oids::TIMESTAMPTZ && by.days == 0);
        let sign: i64 = if subtracts { -1 } else { 1 };
        let of_days = i64::from(by.days).checked_mul(sign * USECS_PER_DAY)?;
        let micros = by.micros.checked_mul(sign)?.checked_add(of_days)?;
        is_fixed.then_some(Function::Shift(micros))
    }

    pub(super) fn apply<'a>(self, of: &Vector<'_>) -> VectorResult<Vector<'a>> {
        let values = match (self, &of.values) {
            (Function::Length, Values::Texts(texts)) => {
                Values::Ints(texts.iter().map(|text| length(text) as i64).collect())
            }
            (_, Values::Ints(values)) => self.apply_to_ints(values)?,
            _ => return Err(RowFallback),
        };
        Ok(Vector::new(values, of.nulls.clone()))
    }

    fn apply_to_ints<'a>(self, values: &[i64]) -> VectorResult<Values<'a>> {
        let within = |most: i64| {
            values
                .iter()
                .all(|n| (-most..most).contains(n))
                .then(|| values.iter().copied())
                .ok_or(RowFallback)
        };
        let (days, times) = (|| within(DAYS_MAX), || within(DAYS_MAX * USECS_PER_DAY));
        let decimals = |values| Values::Decimals(Decimals { values, scale: 0, display_scale: vec![0] });
        Ok(match self {
            Function::ToDecimal => decimals(values.iter().map(|n| i128::from(*n)).collect()),
            Function::ToFloat => Values::Floats(values.iter().map(|n| *n as f64).collect()),
            Function::ToTimestamp => Values::Ints(days()?.map(|day| day * USECS_PER_DAY).collect()),
            Function::ToDate => Values::Ints(times()?.map(|time| time.div_euclid(USECS_PER_DAY)).collect()),
            Function::Truncate(unit) => {
                Values::Ints(times()?.map(|time| time - time.rem_euclid(unit)).collect())
            }
            Function::Shift(micros) => Values::Ints(shifted(values, micros)?),
            Function::ClockField { unit, period } => {
                decimals(times()?.map(|time| (time.rem_euclid(period) / unit).into()).collect())
            }
            Function::Year => {
                let year = |day: i64| match date_parts(day as i32) {
                    (year @ 1.., _, _) => Ok(i128::from(year)),
                    // Years BC need an adjustment because there is no year 0, so they fall back to the row executor.
                    _ => Err(RowFallback),
                };
                decimals(days()?.map(year).collect::<VectorResult<_>>()?)
            }
            Function::Length => return Err(RowFallback),
        })
    }
}

/// Adds `micros` to each finite timestamp.
fn shifted(times: &[i64], micros: i64) -> VectorResult<Vec<i64>> {
    let (range, mut are_in_range) = (-DAYS_BEFORE_MAX * USECS_PER_DAY..DAYS_MAX * USECS_PER_DAY, true);
    let shift = |time: &i64| match *time {
        i64::MIN | i64::MAX => *time,
        finite => {
            let sum = finite.saturating_add(micros);
            are_in_range &= range.contains(&sum);
            sum
        }
    };
    let sums: Vec<i64> = times.iter().map(shift).collect();
    if are_in_range { Ok(sums) } else { Err(RowFallback) }
}

/// Counts the bytes that start a character in UTF-8.
fn length(text: &[u8]) -> usize {
    if text.is_ascii() { text.len() } else { text.iter().filter(|byte| **byte & 0xc0 != 0x80).count() }
}
