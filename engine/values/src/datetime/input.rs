//! Input functions for dates, times and timestamps.

use super::fields::{DateTimeParseError, Fields, SpecialValue, Zone};
use super::{EPOCH_DAYS, TimeTz, TimeZone, USECS_PER_DAY, checked_timestamp, iso, token};
use crate::{FormatContext, SqlError, SqlResult, sqlstate};

/// The earliest date that PostgreSQL supports: Julian day 0, which is 4714-11-24 BC.
pub(super) const FIRST_DAY: i64 = -2_451_545;
/// The exclusive upper bound of dates: the day after 5874897-12-31.
pub(super) const END_OF_DATES: i64 = 2_145_031_949;
/// The exclusive upper bound of timestamps, in days: the day after 294276-12-31.
pub(super) const END_OF_TIMESTAMPS: i64 = 106_751_983;

/// A parsed date/time literal, before conversion to a specific type.
enum ParsedDateTime {
    Infinity(bool),
    Now,
    Epoch,
    Point { days: i64, time: i64, zone: Option<Zone> },
}

fn interpret(text: &str, type_name: &str, f: &FormatContext<'_>) -> SqlResult<ParsedDateTime> {
    if let Some((days, time, offset)) = iso::timestamp(text.as_bytes()) {
        return Ok(ParsedDateTime::Point { days, time, zone: offset.map(Zone::Offset) });
    }
    let lower = text.trim().to_ascii_lowercase();
    let point = || {
        let fields = Fields::read(
            &token::tokens(&lower).ok_or(DateTimeParseError::Syntax)?,
            f.styles.date_order,
            false,
        )?;
        match fields.named {
            Some(SpecialValue::Infinity) => return Ok(ParsedDateTime::Infinity(true)),
            Some(SpecialValue::MinusInfinity) => return Ok(ParsedDateTime::Infinity(false)),
            Some(SpecialValue::Epoch) => return Ok(ParsedDateTime::Epoch),
            None if fields.now => return Ok(ParsedDateTime::Now),
            None => {}
        }
        let days = match fields.relative {
            Some(distance) => today(f) + distance,
            None => fields.days()?,
        };
        Ok(ParsedDateTime::Point { days, time: fields.time()?, zone: fields.zone })
    };
    point().or_else(|fault: DateTimeParseError| fault.into_sql_error(text, type_name))
}

fn today(f: &FormatContext<'_>) -> i64 {
    f.timezone().to_local(f.now()).div_euclid(USECS_PER_DAY)
}

fn out_of_range(kind: &str, text: &str) -> SqlError {
    SqlError::new(sqlstate::DATETIME_OVERFLOW, format!("{kind} out of range: \"{text}\""))
}

pub(crate) fn parse_date(text: &str, f: &FormatContext<'_>) -> SqlResult<i32> {
    let days = match interpret(text, "date", f)? {
        ParsedDateTime::Infinity(up) => return Ok(if up { i32::MAX } else { i32::MIN }),
        ParsedDateTime::Point { days, .. } => days,
        ParsedDateTime::Now => today(f),
        ParsedDateTime::Epoch => -EPOCH_DAYS,
    };
    let known = (FIRST_DAY..END_OF_DATES).contains(&days);
    i32::try_from(days).ok().filter(|_| known).ok_or_else(|| out_of_range("date", text))
}

fn instant(days: i64, time: i64) -> Option<i64> {
    days.checked_mul(USECS_PER_DAY)?.checked_add(time)
}

/// Parses a timestamp; a zone in the text is ignored, as PostgreSQL does.
pub(crate) fn parse_timestamp(text: &str, f: &FormatContext<'_>) -> SqlResult<i64> {
    match interpret(text, "timestamp", f)? {
        ParsedDateTime::Infinity(up) => Ok(if up { i64::MAX } else { i64::MIN }),
        ParsedDateTime::Point { days, time, .. } => instant(days, time)
            .and_then(|us| checked_timestamp(us).ok())
            .ok_or_else(|| out_of_range("timestamp", text)),
        ParsedDateTime::Now => Ok(f.timezone().to_local(f.now())),
        ParsedDateTime::Epoch => Ok(-EPOCH_DAYS * USECS_PER_DAY),
    }
}

/// Parses a timestamptz. Input without a zone uses the session's time zone.
pub(crate) fn parse_timestamptz(text: &str, f: &FormatContext<'_>) -> SqlResult<i64> {
    match interpret(text, "timestamp with time zone", f)? {
        ParsedDateTime::Infinity(up) => Ok(if up { i64::MAX } else { i64::MIN }),
        ParsedDateTime::Point { days, time, zone: named } => {
            let local = instant(days, time).ok_or_else(|| out_of_range("timestamp", text))?;
            let utc = match named {
                Some(Zone::Offset(offset)) => local.saturating_sub(i64::from(offset) * 1_000_000),
                Some(Zone::Named(named)) => named.to_utc(local),
                None => f.timezone().to_utc(local),
            };
            checked_timestamp(utc).map_err(|_| out_of_range("timestamp", text))
        }
        ParsedDateTime::Now => Ok(f.now()),
        ParsedDateTime::Epoch => Ok(-EPOCH_DAYS * USECS_PER_DAY),
    }
}

/// Parses a time of day. A leading date and a zone are ignored.
pub(crate) fn parse_time(text: &str, f: &FormatContext<'_>) -> SqlResult<i64> {
    if let Some((time, [])) = iso::time(text.as_bytes()) {
        return Ok(time);
    }
    time_of_day(text, "time", f).map(|time| time.time)
}

/// Parses a timetz. Input without a zone uses today's offset of the session's time zone.
pub(crate) fn parse_timetz(text: &str, f: &FormatContext<'_>) -> SqlResult<TimeTz> {
    time_of_day(text, "time with time zone", f)
}

fn time_of_day(text: &str, type_name: &str, f: &FormatContext<'_>) -> SqlResult<TimeTz> {
    let lower = text.trim().to_ascii_lowercase();
    let read = || {
        let fields = Fields::read(
            &token::tokens(&lower).ok_or(DateTimeParseError::Syntax)?,
            f.styles.date_order,
            true,
        )?;
        if fields.now {
            let now = f.now();
            let time = f.timezone().to_local(now).rem_euclid(USECS_PER_DAY);
            return Ok(TimeTz { time, west: -f.timezone().offset_at(now) });
        }
        if !fields.has_time() || fields.named.is_some() {
            return Err(DateTimeParseError::Syntax);
        }
        let time = fields.time()?;
        let day = match fields.relative {
            None if fields.has_complete_date() => fields.days()?,
            distance => today(f) + distance.unwrap_or(0),
        };
        // The date only selects the offset, so one beyond the range of timestamps may be moved into it.
        let day = day.clamp(-100_000_000, 100_000_000);
        let offset_in = |zone: &TimeZone| zone.offset_at(zone.to_utc(day * USECS_PER_DAY + time));
        let offset = match &fields.zone {
            Some(Zone::Offset(offset)) => *offset,
            // Reject a named zone without a date: daylight saving time makes its offset ambiguous.
            Some(Zone::Named(zone)) if !zone.is_offset() && !fields.has_complete_date() => {
                return Err(DateTimeParseError::Syntax);
            }
            Some(Zone::Named(zone)) => offset_in(zone),
            None => offset_in(f.timezone()),
        };
        Ok(TimeTz { time, west: -offset })
    };
    read().or_else(|fault: DateTimeParseError| fault.into_sql_error(text, type_name))
}
