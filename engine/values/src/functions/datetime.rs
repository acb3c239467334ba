//! Functions and operators for dates, times, timestamps and intervals.

use super::args::{float, int, interval, raw_integer, text};
use super::{CallContext, Function, ScalarBody};
use crate::datetime::{self, ExtractedField, TimeTz, is_infinite};
use crate::{Datum, Interval, Numeric, SqlError, SqlResult, TimeZone, age, function, sqlstate};

fn overflow(message: &str) -> SqlError {
    SqlError::new(sqlstate::DATETIME_OVERFLOW, message)
}

fn timetz(d: &Datum) -> TimeTz {
    match d {
        Datum::TimeTz(time) => *time,
        _ => TimeTz { time: 0, west: 0 },
    }
}

/// Adds an interval to a date/time value, with the result type that SQL specifies.
fn plus(cx: &CallContext<'_>, to: &Datum, by: Interval) -> SqlResult<Datum> {
    match to {
        Datum::Date(date) => {
            datetime::timestamp_plus_interval(datetime::date_to_timestamp(*date)?, by).map(Datum::Timestamp)
        }
        Datum::Timestamp(us) => datetime::timestamp_plus_interval(*us, by).map(Datum::Timestamp),
        Datum::TimestampTz(us) => {
            datetime::timestamptz_plus_interval(*us, by, cx.timezone()).map(Datum::TimestampTz)
        }
        Datum::Time(_) | Datum::TimeTz(_) if by.infinite_sign().is_some() => {
            Err(overflow("cannot add infinite interval to time"))
        }
        Datum::Time(time) => Ok(Datum::Time(datetime::time_plus(*time, by.micros))),
        Datum::TimeTz(TimeTz { time, west }) => {
            Ok(Datum::TimeTz(TimeTz { time: datetime::time_plus(*time, by.micros), west: *west }))
        }
        _ => Ok(Datum::Null),
    }
}

fn later(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    match a {
        [Datum::Interval(by), to] => plus(cx, to, *by),
        _ => plus(cx, &a[0], interval(&a[1])),
    }
}

fn earlier(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    plus(cx, &a[0], interval(&a[1]).neg()?)
}

/// Adds days to a date. An infinite date is unchanged.
fn days_later(date: &Datum, days: i64) -> SqlResult<Datum> {
    match date {
        Datum::Date(date) if !matches!(*date, i32::MIN | i32::MAX) => {
            datetime::checked_date(i64::from(*date) + days).map(Datum::Date)
        }
        infinite => Ok(infinite.clone()),
    }
}

/// Combines a date and a time, given in either order, into a timestamp or timestamptz.
fn joined(a: &[Datum]) -> SqlResult<Datum> {
    let (date, time) =
        if let Datum::Date(date) = a[0] { (date, &a[1]) } else { (raw_integer(&a[1]) as i32, &a[0]) };
    match time {
        Datum::TimeTz(time) => datetime::date_plus_time(date, time.utc_micros()).map(Datum::TimestampTz),
        time => datetime::date_plus_time(date, raw_integer(time)).map(Datum::Timestamp),
    }
}

fn difference(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    datetime::timestamp_difference(raw_integer(&a[0]), raw_integer(&a[1])).map(Datum::Interval)
}

/// Implements two-argument `age`. A timestamptz is first converted to the session's local time.
fn age_of(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let local = |d: &Datum| match d {
        Datum::TimestampTz(us) => cx.timezone().to_local(*us),
        d => raw_integer(d),
    };
    let (a, b) = (local(&a[0]), local(&a[1]));
    datetime::infinite_difference(a, b).unwrap_or_else(|| Ok(age(a, b))).map(Datum::Interval)
}

fn part(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<ExtractedField> {
    let word = text(&a[0]);
    match &a[1] {
        Datum::Date(date) => datetime::date_part(word, *date),
        Datum::Timestamp(us) => datetime::timestamp_part(word, *us, None),
        Datum::TimestampTz(us) => datetime::timestamp_part(word, *us, Some(cx.timezone())),
        Datum::Time(time) => datetime::time_part(word, *time, None),
        Datum::TimeTz(time) => datetime::time_part(word, time.time, Some(*time)),
        other => datetime::interval_part(word, interval(other)),
    }
}

fn extract(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    Ok(Datum::numeric(match part(cx, a)? {
        ExtractedField::Number(value, scale) => Numeric::from_parts(value, scale),
        ExtractedField::Julian(day, 0) => Numeric::from(day),
        ExtractedField::Julian(day, micros) => {
            let fraction = Numeric::from(micros).div(&Numeric::from(crate::USECS_PER_DAY))?;
            Numeric::from(day).add(&fraction)
        }
        ExtractedField::Infinite(true) => Numeric::INFINITY,
        ExtractedField::Infinite(false) => Numeric::MINUS_INFINITY,
        ExtractedField::Unknown => return Ok(Datum::Null),
    }))
}

fn date_part(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    // `date_part` treats a date as a timestamp at midnight.
    let part = match &a[1] {
        Datum::Date(date) => {
            datetime::timestamp_part(text(&a[0]), datetime::date_to_timestamp(*date)?, None)?
        }
        _ => part(cx, a)?,
    };
    Ok(Datum::Float8(match part {
        ExtractedField::Number(value, scale) => value as f64 / 10f64.powi(scale as i32),
        ExtractedField::Julian(day, micros) => day as f64 + micros as f64 / crate::USECS_PER_DAY as f64,
        ExtractedField::Infinite(true) => f64::INFINITY,
        ExtractedField::Infinite(false) => f64::NEG_INFINITY,
        ExtractedField::Unknown => return Ok(Datum::Null),
    }))
}

/// Resolves the zone argument of AT TIME ZONE, which is a name or an interval offset.
fn zone_of(d: &Datum) -> SqlResult<TimeZone> {
    let Datum::Interval(offset) = d else { return TimeZone::from_name_or_abbreviation(text(d)) };
    if offset.months != 0 || offset.days != 0 {
        let mut shown = String::new();
        datetime::write_interval(*offset, crate::IntervalStyle::Postgres, &mut shown);
        let message = format!("interval time zone \"{shown}\" must not include months or days");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }
    let seconds = i32::try_from(offset.micros / 1_000_000)
        .map_err(|_| SqlError::new(sqlstate::DATETIME_OVERFLOW, "time zone displacement out of range"))?;
    Ok(TimeZone::at_offset(seconds))
}

fn at_zone(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    in_zone(&zone_of(&a[0])?, &a[1])
}

fn at_local(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    in_zone(cx.formatting.timezone(), &a[0])
}

fn in_zone(zone: &TimeZone, value: &Datum) -> SqlResult<Datum> {
    let checked = |us| if datetime::is_infinite(us) { Ok(us) } else { datetime::checked_timestamp(us) };
    Ok(match value {
        Datum::Timestamp(us) => Datum::TimestampTz(checked(zone.to_utc(*us))?),
        Datum::TimestampTz(us) => Datum::Timestamp(checked(zone.to_local(*us))?),
        other => {
            let west = -zone.offset_at(crate::now_micros());
            let local = timetz(other).utc_micros() - i64::from(west) * 1_000_000;
            Datum::TimeTz(TimeTz { time: local.rem_euclid(crate::USECS_PER_DAY), west })
        }
    })
}

/// Implements `date_add` and `date_subtract`, whose optional third argument replaces the session's time zone.
fn add_in_zone(cx: &CallContext<'_>, a: &[Datum], subtracts: bool) -> SqlResult<Datum> {
    let by = if subtracts { interval(&a[1]).neg()? } else { interval(&a[1]) };
    let zone = a.get(2).map_or_else(|| Ok(cx.timezone().clone()), zone_of)?;
    datetime::timestamptz_plus_interval(raw_integer(&a[0]), by, &zone).map(Datum::TimestampTz)
}

/// Implements OVERLAPS. The end of a period may be given as an interval, and one endpoint of each period may be NULL.
fn overlaps(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    // A time with a zone sorts by its UTC time and then by its zone.
    let key = |value: &Datum| match value {
        Datum::Time(n) | Datum::Timestamp(n) | Datum::TimestampTz(n) => Some((*n, 0)),
        Datum::TimeTz(of) => Some((of.time + i64::from(of.west) * 1_000_000, of.west)),
        _ => None,
    };
    let stretch = |start: &Datum, end: &Datum| {
        let (start, end) = match end {
            Datum::Interval(length) if !start.is_null() => (key(start), key(&plus(cx, start, *length)?)),
            end => (key(start), key(end)),
        };
        SqlResult::Ok(if start.is_none() || end.is_some() && start > end {
            (end, start)
        } else {
            (start, end)
        })
    };
    let (one, other) = (stretch(&a[0], &a[1])?, stretch(&a[2], &a[3])?);
    let order = |a: Option<(i64, i32)>, b: Option<(i64, i32)>| Some(a?.cmp(&b?));
    let Some(starts) = order(one.0, other.0) else { return Ok(Datum::Null) };
    let (first, second) = if starts.is_gt() { (other, one) } else { (one, other) };
    if starts.is_eq() {
        let known = first.1.is_some() && second.1.is_some();
        return Ok(if known { Datum::Bool(true) } else { Datum::Null });
    }
    Ok(match order(second.0, first.1) {
        None => Datum::Null,
        Some(order) if order.is_lt() => Datum::Bool(true),
        Some(_) if second.1.is_none() => Datum::Null,
        Some(_) => Datum::Bool(false),
    })
}

fn is_finite(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    Ok(Datum::Bool(match &a[0] {
        Datum::Date(date) => !matches!(*date, i32::MIN | i32::MAX),
        Datum::Interval(interval) => interval.infinite_sign().is_none(),
        other => !is_infinite(raw_integer(other)),
    }))
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("+", [DATE, INT4] -> DATE, |_, a| days_later(&a[0], int(&a[1]))),
    function!("+", [INT4, DATE] -> DATE, |_, a| days_later(&a[1], int(&a[0]))),
    function!("-", [DATE, INT4] -> DATE, |_, a| days_later(&a[0], -int(&a[1]))),
    function!("-", [DATE, DATE] -> INT4, |_, a| match (&a[0], &a[1]) {
        (Datum::Date(i32::MIN | i32::MAX), _) | (_, Datum::Date(i32::MIN | i32::MAX)) => {
            Err(overflow("cannot subtract infinite dates"))
        }
        (a, b) => Ok(Datum::Int4((raw_integer(a) - raw_integer(b)) as i32)),
    }),
    function!("+", [DATE, TIME] -> TIMESTAMP, |_, a| joined(a)),
    function!("+", [TIME, DATE] -> TIMESTAMP, |_, a| joined(a)),
    function!("+", [DATE, TIMETZ] -> TIMESTAMPTZ, |_, a| joined(a)),
    function!("+", [TIMETZ, DATE] -> TIMESTAMPTZ, |_, a| joined(a)),
    function!(stable "timestamptz", [DATE, TIME] -> TIMESTAMPTZ, |cx, a| match joined(a)? {
        Datum::Timestamp(us) => Ok(Datum::TimestampTz(cx.timezone().to_utc(us))),
        other => Ok(other),
    }),
    function!("timestamptz", [DATE, TIMETZ] -> TIMESTAMPTZ, |_, a| joined(a)),
    function!("+", [DATE, INTERVAL] -> TIMESTAMP, later),
    function!("+", [TIMESTAMP, INTERVAL] -> TIMESTAMP, later),
    function!(stable "+", [TIMESTAMPTZ, INTERVAL] -> TIMESTAMPTZ, later),
    function!("+", [TIME, INTERVAL] -> TIME, later),
    function!("+", [TIMETZ, INTERVAL] -> TIMETZ, later),
    function!("+", [INTERVAL, DATE] -> TIMESTAMP, later),
    function!("+", [INTERVAL, TIMESTAMP] -> TIMESTAMP, later),
    function!(stable "+", [INTERVAL, TIMESTAMPTZ] -> TIMESTAMPTZ, later),
    function!("+", [INTERVAL, TIME] -> TIME, later),
    function!("+", [INTERVAL, TIMETZ] -> TIMETZ, later),
    function!("-", [DATE, INTERVAL] -> TIMESTAMP, earlier),
    function!("-", [TIMESTAMP, INTERVAL] -> TIMESTAMP, earlier),
    function!(stable "-", [TIMESTAMPTZ, INTERVAL] -> TIMESTAMPTZ, earlier),
    function!("-", [TIME, INTERVAL] -> TIME, earlier),
    function!("-", [TIMETZ, INTERVAL] -> TIMETZ, earlier),
    function!("-", [TIMESTAMP, TIMESTAMP] -> INTERVAL, difference),
    function!("-", [TIMESTAMPTZ, TIMESTAMPTZ] -> INTERVAL, difference),
    function!("-", [TIME, TIME] -> INTERVAL, |_, a| {
        Ok(Datum::Interval(Interval::from_micros(raw_integer(&a[0]) - raw_integer(&a[1]))))
    }),
    function!("+", [INTERVAL, INTERVAL] -> INTERVAL, |_, a| {
        interval(&a[0]).add(interval(&a[1])).map(Datum::Interval)
    }),
    function!("-", [INTERVAL, INTERVAL] -> INTERVAL, |_, a| {
        interval(&a[0]).sub(interval(&a[1])).map(Datum::Interval)
    }),
    function!("-", [INTERVAL] -> INTERVAL, |_, a| interval(&a[0]).neg().map(Datum::Interval)),
    function!("*", [INTERVAL, FLOAT8] -> INTERVAL, |_, a| {
        interval(&a[0]).scaled(|part| part * float(&a[1])).map(Datum::Interval)
    }),
    function!("*", [FLOAT8, INTERVAL] -> INTERVAL, |_, a| {
        interval(&a[1]).scaled(|part| part * float(&a[0])).map(Datum::Interval)
    }),
    function!("/", [INTERVAL, FLOAT8] -> INTERVAL, |_, a| {
        if float(&a[1]) == 0.0 {
            return Err(SqlError::division_by_zero());
        }
        interval(&a[0]).scaled(|part| part / float(&a[1])).map(Datum::Interval)
    }),
    function!("age", [TIMESTAMP, TIMESTAMP] -> INTERVAL, age_of),
    function!("age", [TIMESTAMPTZ, TIMESTAMPTZ] -> INTERVAL, age_of),
    function!("justify_hours", [INTERVAL] -> INTERVAL, |_, a| interval(&a[0]).justify_hours().map(Datum::Interval)),
    function!("justify_days", [INTERVAL] -> INTERVAL, |_, a| interval(&a[0]).justify_days().map(Datum::Interval)),
    function!("justify_interval", [INTERVAL] -> INTERVAL, |_, a| interval(&a[0]).justify().map(Datum::Interval)),
    function!("extract", [TEXT, DATE] -> NUMERIC, extract),
    function!("extract", [TEXT, TIME] -> NUMERIC, extract),
    function!("extract", [TEXT, TIMETZ] -> NUMERIC, extract),
    function!("extract", [TEXT, TIMESTAMP] -> NUMERIC, extract),
    function!(stable "extract", [TEXT, TIMESTAMPTZ] -> NUMERIC, extract),
    function!("extract", [TEXT, INTERVAL] -> NUMERIC, extract),
    function!("date_part", [TEXT, DATE] -> FLOAT8, date_part),
    function!("date_part", [TEXT, TIME] -> FLOAT8, date_part),
    function!("date_part", [TEXT, TIMETZ] -> FLOAT8, date_part),
    function!("date_part", [TEXT, TIMESTAMP] -> FLOAT8, date_part),
    function!(stable "date_part", [TEXT, TIMESTAMPTZ] -> FLOAT8, date_part),
    function!("date_part", [TEXT, INTERVAL] -> FLOAT8, date_part),
    function!("date_trunc", [TEXT, TIMESTAMP] -> TIMESTAMP, |_, a| {
        datetime::truncate(text(&a[0]), raw_integer(&a[1])).map(Datum::Timestamp)
    }),
    function!(stable "date_trunc", [TEXT, TIMESTAMPTZ] -> TIMESTAMPTZ, |cx, a| {
        datetime::truncate_in_zone(text(&a[0]), raw_integer(&a[1]), cx.timezone()).map(Datum::TimestampTz)
    }),
    function!(stable "date_trunc", [TEXT, TIMESTAMPTZ, TEXT] -> TIMESTAMPTZ, |_, a| {
        let zone = TimeZone::from_name_or_abbreviation(text(&a[2]))?;
        datetime::truncate_in_zone(text(&a[0]), raw_integer(&a[1]), &zone).map(Datum::TimestampTz)
    }),
    function!("date_trunc", [TEXT, INTERVAL] -> INTERVAL, |_, a| {
        datetime::truncate_interval(text(&a[0]), interval(&a[1])).map(Datum::Interval)
    }),
    function!("date_bin", [INTERVAL, TIMESTAMP, TIMESTAMP] -> TIMESTAMP, |_, a| {
        datetime::date_bin(interval(&a[0]), raw_integer(&a[1]), raw_integer(&a[2])).map(Datum::Timestamp)
    }),
    function!("date_bin", [INTERVAL, TIMESTAMPTZ, TIMESTAMPTZ] -> TIMESTAMPTZ, |_, a| {
        datetime::date_bin(interval(&a[0]), raw_integer(&a[1]), raw_integer(&a[2])).map(Datum::TimestampTz)
    }),
    function!(stable "date_add", [TIMESTAMPTZ, INTERVAL] -> TIMESTAMPTZ, |cx, a| add_in_zone(cx, a, false)),
    function!("date_add", [TIMESTAMPTZ, INTERVAL, TEXT] -> TIMESTAMPTZ, |cx, a| add_in_zone(cx, a, false)),
    function!(stable "date_subtract", [TIMESTAMPTZ, INTERVAL] -> TIMESTAMPTZ, |cx, a| add_in_zone(cx, a, true)),
    function!("date_subtract", [TIMESTAMPTZ, INTERVAL, TEXT] -> TIMESTAMPTZ, |cx, a| add_in_zone(cx, a, true)),
    function!("timezone", [TEXT, TIMESTAMP] -> TIMESTAMPTZ, at_zone),
    function!("timezone", [TEXT, TIMESTAMPTZ] -> TIMESTAMP, at_zone),
    function!(stable "timezone", [TEXT, TIMETZ] -> TIMETZ, at_zone),
    function!(stable "timezone", [TIMESTAMP] -> TIMESTAMPTZ, at_local),
    function!(stable "timezone", [TIMESTAMPTZ] -> TIMESTAMP, at_local),
    function!(stable "timezone", [TIMETZ] -> TIMETZ, at_local),
    function!("timezone", [INTERVAL, TIMESTAMP] -> TIMESTAMPTZ, at_zone),
    function!("timezone", [INTERVAL, TIMESTAMPTZ] -> TIMESTAMP, at_zone),
    function!("timezone", [INTERVAL, TIMETZ] -> TIMETZ, at_zone),
    function!(nullable "overlaps", [TIMESTAMP, TIMESTAMP, TIMESTAMP, TIMESTAMP] -> BOOL, overlaps),
    function!(nullable "overlaps", [TIMESTAMP, INTERVAL, TIMESTAMP, INTERVAL] -> BOOL, overlaps),
    function!(nullable "overlaps", [TIMESTAMP, TIMESTAMP, TIMESTAMP, INTERVAL] -> BOOL, overlaps),
    function!(nullable "overlaps", [TIMESTAMP, INTERVAL, TIMESTAMP, TIMESTAMP] -> BOOL, overlaps),
    function!(nullable "overlaps", [TIMESTAMPTZ, TIMESTAMPTZ, TIMESTAMPTZ, TIMESTAMPTZ] -> BOOL, overlaps),
    function!(stable nullable "overlaps", [TIMESTAMPTZ, INTERVAL, TIMESTAMPTZ, INTERVAL] -> BOOL, overlaps),
    function!(stable nullable "overlaps", [TIMESTAMPTZ, TIMESTAMPTZ, TIMESTAMPTZ, INTERVAL] -> BOOL, overlaps),
    function!(stable nullable "overlaps", [TIMESTAMPTZ, INTERVAL, TIMESTAMPTZ, TIMESTAMPTZ] -> BOOL, overlaps),
    function!(nullable "overlaps", [TIME, TIME, TIME, TIME] -> BOOL, overlaps),
    function!(nullable "overlaps", [TIME, INTERVAL, TIME, INTERVAL] -> BOOL, overlaps),
    function!(nullable "overlaps", [TIME, TIME, TIME, INTERVAL] -> BOOL, overlaps),
    function!(nullable "overlaps", [TIME, INTERVAL, TIME, TIME] -> BOOL, overlaps),
    function!(nullable "overlaps", [TIMETZ, TIMETZ, TIMETZ, TIMETZ] -> BOOL, overlaps),
    function!("isfinite", [DATE] -> BOOL, is_finite),
    function!("isfinite", [TIMESTAMP] -> BOOL, is_finite),
    function!("isfinite", [TIMESTAMPTZ] -> BOOL, is_finite),
    function!("isfinite", [INTERVAL] -> BOOL, is_finite),
];
