//! The interval type. Months, days and microseconds are stored separately, because the lengths of months and days vary.

mod fields;
mod input;
mod output;
#[cfg(test)]
mod tests;

use std::cmp::Ordering;

use super::USECS_PER_DAY;
use crate::{SqlError, SqlResult, sqlstate};

pub use fields::IntervalFields;
pub(crate) use input::parse_interval;
pub(crate) use output::write_interval;

const MONTHS_PER_YEAR: i32 = 12;
/// The month length assumed when intervals are compared or a month is split into days.
const DAYS_PER_MONTH: i32 = 30;

/// A SQL interval value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Interval {
    /// The number of months. A year is stored as 12 months.
    pub months: i32,
    /// The number of calendar days, each of which may last 23 to 25 hours.
    pub days: i32,
    /// The time part, in microseconds.
    pub micros: i64,
}

pub(crate) fn out_of_range() -> SqlError {
    SqlError::new(sqlstate::DATETIME_OVERFLOW, "interval out of range")
}

/// Rounds seconds to microsecond precision, to discard floating-point noise.
fn to_micros(seconds: f64) -> f64 {
    (seconds * 1e6).round_ties_even() / 1e6
}

/// Truncates a float toward zero to a 32-bit integer, or fails with "interval out of range".
fn whole(f: f64) -> SqlResult<i32> {
    let fits = f.is_finite() && f >= f64::from(i32::MIN) && f < -f64::from(i32::MIN);
    if fits { Ok(f as i32) } else { Err(out_of_range()) }
}

impl Interval {
    /// The intervals `infinity` and `-infinity`. As in PostgreSQL, they are the extremes of all fields, so they need no rule for sorting.
    pub(crate) const INFINITY: Interval = Interval { months: i32::MAX, days: i32::MAX, micros: i64::MAX };
    pub(crate) const MINUS_INFINITY: Interval =
        Interval { months: i32::MIN, days: i32::MIN, micros: i64::MIN };

    pub(crate) fn infinite(is_positive: bool) -> Interval {
        if is_positive { Interval::INFINITY } else { Interval::MINUS_INFINITY }
    }

    /// Returns whether an infinite interval is positive, or `None` for a finite one.
    #[inline]
    #[must_use]
    pub fn infinite_sign(self) -> Option<bool> {
        (self == Interval::infinite(self.months > 0)).then_some(self.months > 0)
    }

    /// Fails if the result of finite operands has reached the fields of an infinite interval.
    pub(crate) fn finite(self) -> SqlResult<Interval> {
        if self.infinite_sign().is_some() { Err(out_of_range()) } else { Ok(self) }
    }

    /// Returns the sum of two values of which at least one is infinite, given their signs as [`Interval::infinite_sign`] returns them.
    pub(crate) fn infinite_sum(a: Option<bool>, b: Option<bool>) -> Option<SqlResult<Interval>> {
        let sign = a.or(b)?;
        Some(if b == Some(!sign) { Err(out_of_range()) } else { Ok(Interval::infinite(sign)) })
    }

    /// Creates an interval that has only a time part, in microseconds.
    #[must_use]
    pub const fn from_micros(micros: i64) -> Interval {
        Interval { months: 0, days: 0, micros }
    }

    /// Returns the total length in microseconds, assuming 30-day months and 24-hour days.
    pub(crate) fn total_micros(self) -> i128 {
        let days = i128::from(self.months) * i128::from(DAYS_PER_MONTH) + i128::from(self.days);
        days * i128::from(USECS_PER_DAY) + i128::from(self.micros)
    }

    /// Compares intervals as SQL does, treating a month as 30 days.
    pub(crate) fn compare(self, other: Interval) -> Ordering {
        self.total_micros().cmp(&other.total_micros())
    }

    fn zip(
        self,
        other: Interval,
        ints: fn(i32, i32) -> Option<i32>,
        longs: fn(i64, i64) -> Option<i64>,
    ) -> SqlResult<Interval> {
        let of = || {
            let (months, days) = (ints(self.months, other.months)?, ints(self.days, other.days)?);
            Some(Interval { months, days, micros: longs(self.micros, other.micros)? })
        };
        of().ok_or_else(out_of_range)?.finite()
    }

    pub(crate) fn add(self, other: Interval) -> SqlResult<Interval> {
        Interval::infinite_sum(self.infinite_sign(), other.infinite_sign())
            .unwrap_or_else(|| self.zip(other, i32::checked_add, i64::checked_add))
    }

    pub(crate) fn sub(self, other: Interval) -> SqlResult<Interval> {
        Interval::infinite_sum(self.infinite_sign(), other.infinite_sign().map(|sign| !sign))
            .unwrap_or_else(|| self.zip(other, i32::checked_sub, i64::checked_sub))
    }

    pub(crate) fn neg(self) -> SqlResult<Interval> {
        Interval::default().sub(self)
    }

    /// Scales each field with `by`. A fractional month carries into days, and a fractional day into the time part.
    pub(crate) fn scaled(self, by: impl Fn(f64) -> f64) -> SqlResult<Interval> {
        const SECONDS_PER_DAY: f64 = 86_400.0;
        let length = match self.infinite_sign() {
            Some(is_positive) => {
                if is_positive {
                    f64::INFINITY
                } else {
                    f64::NEG_INFINITY
                }
            }
            None => self.total_micros().signum() as f64,
        };
        if length.is_infinite() || by(0.0).is_nan() {
            return if by(length).is_nan() {
                Err(out_of_range())
            } else {
                Ok(Interval::infinite(by(length) > 0.0))
            };
        }
        let (months, days) = (by(f64::from(self.months)), by(f64::from(self.days)));
        let (whole_months, mut whole_days) = (whole(months)?, whole(days)?);
        let rest_days = to_micros((months - f64::from(whole_months)) * f64::from(DAYS_PER_MONTH));
        let rest_of_day = days - f64::from(whole_days) + rest_days - rest_days.trunc();
        let mut seconds = to_micros(rest_of_day * SECONDS_PER_DAY);
        if seconds.abs() >= SECONDS_PER_DAY {
            let more = (seconds / SECONDS_PER_DAY).trunc();
            whole_days = whole_days.checked_add(more as i32).ok_or_else(out_of_range)?;
            seconds -= more * SECONDS_PER_DAY;
        }
        let days = whole_days.checked_add(rest_days as i32).ok_or_else(out_of_range)?;
        let micros = (by(self.micros as f64) + seconds * 1e6).round_ties_even();
        if !micros.is_finite() || micros.abs() >= -(i64::MIN as f64) {
            return Err(out_of_range());
        }
        Ok(Interval { months: whole_months, days, micros: micros as i64 })
    }

    /// Implements `justify_hours`: converts each 24 hours into a day.
    pub(crate) fn justify_hours(self) -> SqlResult<Interval> {
        if self.infinite_sign().is_some() {
            return Ok(self);
        }
        let (more, mut micros) = (self.micros / USECS_PER_DAY, self.micros % USECS_PER_DAY);
        let mut days = i64::from(self.days) + more;
        if days > 0 && micros < 0 {
            (days, micros) = (days - 1, micros + USECS_PER_DAY);
        } else if days < 0 && micros > 0 {
            (days, micros) = (days + 1, micros - USECS_PER_DAY);
        }
        let days = i32::try_from(days).map_err(|_| out_of_range())?;
        Ok(Interval { days, micros, ..self })
    }

    /// Implements `justify_days`: converts each 30 days into a month.
    pub(crate) fn justify_days(self) -> SqlResult<Interval> {
        if self.infinite_sign().is_some() {
            return Ok(self);
        }
        let mut months = i64::from(self.months) + i64::from(self.days / DAYS_PER_MONTH);
        let mut days = self.days % DAYS_PER_MONTH;
        if months > 0 && days < 0 {
            (months, days) = (months - 1, days + DAYS_PER_MONTH);
        } else if months < 0 && days > 0 {
            (months, days) = (months + 1, days - DAYS_PER_MONTH);
        }
        let months = i32::try_from(months).map_err(|_| out_of_range())?;
        Ok(Interval { months, days, ..self })
    }

    /// Implements `justify_interval`: justifies hours and days so that all fields have the same sign.
    pub(crate) fn justify(self) -> SqlResult<Interval> {
        if self.infinite_sign().is_some() {
            return Ok(self);
        }
        let span = self.total_micros();
        let per_month = i128::from(USECS_PER_DAY) * i128::from(DAYS_PER_MONTH);
        // All fields derive from one total, so they share its sign.
        let months = i32::try_from(span / per_month).map_err(|_| out_of_range())?;
        let rest = span % per_month;
        let days = (rest / i128::from(USECS_PER_DAY)) as i32;
        Ok(Interval { months, days, micros: (rest % i128::from(USECS_PER_DAY)) as i64 })
    }
}
