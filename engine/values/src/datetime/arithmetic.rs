//! Sums and differences of dates, times, timestamps and intervals.

use super::calendar::{civil_from_days, days_in_month, plus_months};
use super::{EPOCH_DAYS, Interval, TimeZone, USECS_PER_DAY, checked_timestamp, is_infinite};
use crate::{SqlError, SqlResult, sqlstate};

fn out_of_range() -> SqlError {
    SqlError::new(sqlstate::DATETIME_OVERFLOW, "timestamp out of range")
}

/// Adds an interval to a timestamp. Months are added first, and the day is clamped to the end of the resulting month.
pub(crate) fn timestamp_plus_interval(us: i64, by: Interval) -> SqlResult<i64> {
    if let Some(is_positive) = by.infinite_sign() {
        let end = if is_positive { i64::MAX } else { i64::MIN };
        return if is_infinite(us) && us != end { Err(out_of_range()) } else { Ok(end) };
    }
    if is_infinite(us) {
        return Ok(us);
    }
    let mut days = us.div_euclid(USECS_PER_DAY);
    if by.months != 0 {
        days = plus_months(days, by.months);
    }
    let days = i128::from(days) + i128::from(by.days);
    let sum =
        days * i128::from(USECS_PER_DAY) + i128::from(us.rem_euclid(USECS_PER_DAY)) + i128::from(by.micros);
    i64::try_from(sum).map_err(|_| out_of_range()).and_then(checked_timestamp)
}

/// Adds an interval to a timestamptz. Months and days are added in the local time of `zone`, so adding a day keeps the time of
/// day.
pub(crate) fn timestamptz_plus_interval(utc: i64, by: Interval, zone: &TimeZone) -> SqlResult<i64> {
    if by.infinite_sign().is_some() {
        return timestamp_plus_interval(utc, by);
    }
    let mut utc = utc;
    for step in [Interval { days: 0, micros: 0, ..by }, Interval { months: 0, micros: 0, ..by }] {
        if step != Interval::default() {
            utc = zone.to_utc(timestamp_plus_interval(zone.to_local(utc), step)?);
        }
    }
    timestamp_plus_interval(utc, Interval::from_micros(by.micros))
}

/// Returns `a - b` if one of the timestamps is infinite.
pub(crate) fn infinite_difference(a: i64, b: i64) -> Option<SqlResult<Interval>> {
    Interval::infinite_sum(is_infinite(a).then_some(a > 0), is_infinite(b).then_some(b < 0))
}

/// Subtracts timestamp `b` from `a`. The result has whole 24-hour periods as days.
pub(crate) fn timestamp_difference(a: i64, b: i64) -> SqlResult<Interval> {
    if let Some(difference) = infinite_difference(a, b) {
        return difference;
    }
    let micros = a.checked_sub(b).ok_or_else(super::interval::out_of_range)?;
    Interval::from_micros(micros).justify_hours()
}

/// Adds microseconds to a time of day, wrapping around at midnight.
pub(crate) fn time_plus(time: i64, micros: i64) -> i64 {
    (time + micros % USECS_PER_DAY).rem_euclid(USECS_PER_DAY)
}

/// Combines a date and a time of day into a timestamp.
pub(crate) fn date_plus_time(date: i32, time: i64) -> SqlResult<i64> {
    match super::date_to_timestamp(date)? {
        us if is_infinite(us) => Ok(us),
        us => us.checked_add(time).ok_or_else(out_of_range).and_then(checked_timestamp),
    }
}

/// Returns `a - b` in years, months and days, like SQL's `age(a, b)`.
#[must_use]
pub fn age(a: i64, b: i64) -> Interval {
    if let Some(Ok(difference)) = infinite_difference(a, b) {
        return difference;
    }
    let (late, early) = if a < b { (b, a) } else { (a, b) };
    let split = |us: i64| {
        let (year, month, day) = civil_from_days(us.div_euclid(USECS_PER_DAY) + EPOCH_DAYS);
        (year * 12 + i64::from(month) - 1, i64::from(day), us.rem_euclid(USECS_PER_DAY))
    };
    let ((months, day, time), (months_before, day_before, time_before)) = (split(late), split(early));
    let (mut months, mut days, mut micros) = (months - months_before, day - day_before, time - time_before);
    if micros < 0 {
        (days, micros) = (days - 1, micros + USECS_PER_DAY);
    }
    while days < 0 {
        // Borrow a month, using the length of the month of the earlier date.
        days +=
            i64::from(days_in_month(months_before.div_euclid(12), months_before.rem_euclid(12) as u32 + 1));
        months -= 1;
    }
    let sign = if a < b { -1 } else { 1 };
    Interval { months: (sign * months) as i32, days: (sign * days) as i32, micros: sign * micros }
}

/// Implements `date_bin`: returns the start of the bin that contains the timestamp, for bins of length `stride` aligned at
/// `origin`.
pub(crate) fn date_bin(stride: Interval, us: i64, origin: i64) -> SqlResult<i64> {
    if is_infinite(us) {
        return Ok(us);
    }
    if is_infinite(origin) {
        return Err(SqlError::new(sqlstate::DATETIME_OVERFLOW, "origin out of range"));
    }
    if stride.infinite_sign().is_some() {
        return Err(SqlError::new(
            sqlstate::DATETIME_OVERFLOW,
            "timestamps cannot be binned into infinite intervals",
        ));
    }
    if stride.months != 0 {
        return Err(SqlError::new(
            sqlstate::FEATURE_NOT_SUPPORTED,
            "timestamps cannot be binned into intervals containing months or years",
        ));
    }
    let stride = i64::try_from(stride.total_micros()).map_err(|_| super::interval::out_of_range())?;
    if stride <= 0 {
        return Err(SqlError::new(sqlstate::DATETIME_OVERFLOW, "stride must be greater than zero"));
    }
    let since = us.checked_sub(origin).ok_or_else(super::interval::out_of_range)?;
    since
        .checked_sub(since.rem_euclid(stride))
        .and_then(|since| origin.checked_add(since))
        .ok_or_else(out_of_range)
        .and_then(checked_timestamp)
}
