//! make_date(), make_time(), make_timestamp() and make_interval(), which build values from their fields.

use super::args::{float, int, text};
use super::{Function, ScalarBody};
use crate::datetime;
use crate::{
    Datum, Interval, SqlError, SqlResult, TimeZone, USECS_PER_DAY, function, make_date, sqlstate,
    unix_to_pg_micros,
};

fn overflow(message: String) -> SqlError {
    SqlError::new(sqlstate::DATETIME_OVERFLOW, message)
}

/// Builds a date from year, month and day. A negative year means BC.
fn date(a: &[Datum]) -> SqlResult<i32> {
    let (year, month, day) = (int(&a[0]), int(&a[1]), int(&a[2]));
    let calendar_year = if year < 0 { year + 1 } else { year };
    let parts = u32::try_from(month).ok().zip(u32::try_from(day).ok()).filter(|_| year != 0);
    let date = parts.and_then(|(month, day)| make_date(calendar_year, month, day));
    let date =
        date.ok_or_else(|| overflow(format!("date field value out of range: {year}-{month:02}-{day:02}")))?;
    datetime::checked_date(i64::from(date))
        .map_err(|_| overflow(format!("date out of range: {year}-{month:02}-{day:02}")))
}

/// Builds a time of day from hour, minute and seconds.
fn time(a: &[Datum]) -> SqlResult<i64> {
    let (hour, minute, seconds) = (int(&a[0]), int(&a[1]), float(&a[2]));
    let micros = (seconds * 1e6).round_ties_even();
    let exists = (0..=24).contains(&hour) && (0..=59).contains(&minute) && (0.0..=6e7).contains(&micros);
    let time = exists.then(|| (hour * 60 + minute) * 60_000_000 + micros as i64);
    if let Some(time) = time.filter(|time| *time <= USECS_PER_DAY) {
        return Ok(time);
    }
    Err(overflow(format!("time field value out of range: {hour}:{minute:02}:{}", shown_seconds(seconds))))
}

/// Formats seconds like C's `%02g`.
fn shown_seconds(seconds: f64) -> String {
    let text = seconds.to_string();
    if text.len() < 2 { format!("0{text}") } else { text }
}

fn timestamp(a: &[Datum]) -> SqlResult<i64> {
    datetime::date_plus_time(date(a)?, time(&a[3..])?)
}

fn in_zone(a: &[Datum], zone: &TimeZone) -> SqlResult<Datum> {
    timestamp(a).map(|local| Datum::TimestampTz(zone.to_utc(local)))
}

/// Builds an interval from years, months, weeks, days, hours, minutes and seconds.
fn length(a: &[Datum]) -> SqlResult<Datum> {
    let out = || overflow("interval out of range".to_owned());
    let sum = |one: i64, by: i64, other: i64| i32::try_from(one * by + other).map_err(|_| out());
    let months = sum(int(&a[0]), 12, int(&a[1]))?;
    let days = sum(int(&a[2]), 7, int(&a[3]))?;
    let seconds = (float(&a[6]) * 1e6).round_ties_even();
    if !seconds.is_finite() || seconds.abs() >= -(i64::MIN as f64) {
        return Err(out());
    }
    let minutes = int(&a[4]) * 60 + int(&a[5]);
    let micros = minutes.checked_mul(60_000_000).and_then(|micros| micros.checked_add(seconds as i64));
    Ok(Datum::Interval(Interval { months, days, micros: micros.ok_or_else(out)? }))
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("make_date", [INT4, INT4, INT4] -> DATE, |_, a| date(a).map(Datum::Date)),
    function!("make_time", [INT4, INT4, FLOAT8] -> TIME, |_, a| time(a).map(Datum::Time)),
    function!("make_timestamp", [INT4, INT4, INT4, INT4, INT4, FLOAT8] -> TIMESTAMP, |_, a| {
        timestamp(a).map(Datum::Timestamp)
    }),
    function!(stable "make_timestamptz", [INT4, INT4, INT4, INT4, INT4, FLOAT8] -> TIMESTAMPTZ, |cx, a| {
        in_zone(a, cx.timezone())
    }),
    function!(stable "make_timestamptz", [INT4, INT4, INT4, INT4, INT4, FLOAT8, TEXT] -> TIMESTAMPTZ, |_, a| {
        let name = text(&a[6]);
        // A numeric offset counts east of Greenwich here, as in a timestamp literal.
        let zone = match name.starts_with(['+', '-']) || name.starts_with(|c: char| c.is_ascii_digit()) {
            true => TimeZone::from_offset(name)?,
            false => TimeZone::from_name_or_abbreviation(name)?,
        };
        in_zone(a, &zone)
    }),
    function!("make_interval", [INT4, INT4, INT4, INT4, INT4, INT4, FLOAT8] -> INTERVAL, |_, a| length(a)),
    function!("to_timestamp", [FLOAT8] -> TIMESTAMPTZ, |_, a| match float(&a[0]) {
        f if f.is_nan() => Err(overflow("timestamp cannot be NaN".to_owned())),
        f if f.is_infinite() => Ok(Datum::TimestampTz(if f > 0.0 { i64::MAX } else { i64::MIN })),
        f if f.abs() < 9e12 => {
            let us = unix_to_pg_micros((f * 1e6).round_ties_even() as i64);
            datetime::checked_timestamp(us).map(Datum::TimestampTz)
        }
        f => Err(overflow(format!("timestamp out of range: \"{f}\""))),
    }),
];
