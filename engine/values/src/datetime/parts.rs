//! Field extraction from dates, times and intervals, for EXTRACT and date_part().

use super::unit::Unit;
use super::{EPOCH_DAYS, Interval, TimeTz, TimeZone, USECS_PER_DAY, date_parts, is_infinite, make_date};
use crate::{SqlResult, SqlType};

/// The value of an extracted field.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum ExtractedField {
    /// A decimal number, as an unscaled integer and a scale.
    Number(i128, u32),
    /// A Julian day number and the microseconds into that day.
    Julian(i64, i64),
    /// The field is infinite because the input is. True means +infinity.
    Infinite(bool),
    /// The field is undefined for infinite input, so the result is NULL.
    Unknown,
}

/// 2000-01-01 as a Julian day.
const JULIAN_EPOCH: i64 = 2_451_545;

fn whole(n: i64) -> ExtractedField {
    ExtractedField::Number(i128::from(n), 0)
}

/// Returns the ISO 8601 year and week number. Weeks start on Monday, and week 1 contains the year's first Thursday.
pub(crate) fn iso_week(date: i32) -> (i64, i64) {
    let thursday = date - (date + 5).rem_euclid(7) + 3;
    let year = date_parts(thursday).0;
    let first = make_date(year, 1, 1).unwrap_or(thursday);
    (year, i64::from(thursday - first) / 7 + 1)
}

/// Converts an astronomical year to the displayed year: there is no year 0, so 1 BC is -1.
fn shown_year(year: i64) -> i64 {
    if year > 0 { year } else { year - 1 }
}

/// Returns the century (`of` = 100) or millennium (`of` = 1000) of a year. The first one starts in year 1.
fn period_of_year(year: i64, of: i64) -> i64 {
    if year > 0 { (year + of - 1) / of } else { -((of - shown_year(year) - 1) / of) }
}

/// Extracts a calendar field from a date. Returns `None` for other units.
fn of_date(unit: Unit, date: i32) -> Option<ExtractedField> {
    let (year, month, day) = date_parts(date);
    // 2000-01-01 was a Saturday.
    let weekday = (i64::from(date) + 6).rem_euclid(7);
    Some(whole(match unit {
        Unit::Day => i64::from(day),
        Unit::Month => i64::from(month),
        Unit::Quarter => (i64::from(month) + 2) / 3,
        Unit::Week => iso_week(date).1,
        Unit::Year => shown_year(year),
        Unit::Decade => year.div_euclid(10),
        Unit::Century => period_of_year(year, 100),
        Unit::Millennium => period_of_year(year, 1000),
        Unit::IsoYear => shown_year(iso_week(date).0),
        Unit::WeekDay => weekday,
        Unit::IsoWeekDay => (weekday + 6) % 7 + 1,
        Unit::YearDay => i64::from(date - make_date(year, 1, 1).unwrap_or(date)) + 1,
        _ => return None,
    }))
}

/// Extracts a time-of-day field. Returns `None` for other units.
fn of_time(unit: Unit, time: i64) -> Option<ExtractedField> {
    Some(match unit {
        Unit::Hour => whole(time / 3_600_000_000),
        Unit::Minute => whole(time / 60_000_000 % 60),
        Unit::Second => ExtractedField::Number(i128::from(time % 60_000_000), 6),
        Unit::Millisecond => ExtractedField::Number(i128::from(time % 60_000_000), 3),
        Unit::Microsecond => whole(time % 60_000_000),
        _ => return None,
    })
}

fn of_offset(unit: Unit, offset: i32) -> Option<ExtractedField> {
    Some(whole(i64::from(match unit {
        Unit::Timezone => offset,
        Unit::TimezoneHour => offset / 3600,
        Unit::TimezoneMinute => offset / 60 % 60,
        _ => return None,
    })))
}

/// Extracts a field from an infinite date: monotonically increasing fields are infinite, and the others are NULL.
fn of_infinity(unit: Unit, positive: bool) -> ExtractedField {
    let grows =
        [Unit::Year, Unit::Decade, Unit::Century, Unit::Millennium, Unit::IsoYear, Unit::Julian, Unit::Epoch];
    if grows.contains(&unit) { ExtractedField::Infinite(positive) } else { ExtractedField::Unknown }
}

/// Extracts a field from a timestamp, or from a timestamptz if `zone` is given.
pub(crate) fn timestamp_part(word: &str, us: i64, zone: Option<&TimeZone>) -> SqlResult<ExtractedField> {
    let name = if zone.is_some() { SqlType::TIMESTAMPTZ.name() } else { SqlType::TIMESTAMP.name() };
    let unit = Unit::from_name(word, name)?;
    let has_zone =
        zone.is_some() || !matches!(unit, Unit::Timezone | Unit::TimezoneHour | Unit::TimezoneMinute);
    if is_infinite(us) && has_zone {
        return Ok(of_infinity(unit, us > 0));
    }
    let local = zone.map_or(us, |zone| zone.to_local(us));
    let (days, time) = (local.div_euclid(USECS_PER_DAY), local.rem_euclid(USECS_PER_DAY));
    let part = match unit {
        Unit::Epoch => {
            Some(ExtractedField::Number(i128::from(us) + i128::from(EPOCH_DAYS * USECS_PER_DAY), 6))
        }
        Unit::Julian => Some(ExtractedField::Julian(days + JULIAN_EPOCH, time)),
        _ => of_date(unit, days as i32).or_else(|| of_time(unit, time)),
    };
    let part = part.or_else(|| zone.and_then(|zone| of_offset(unit, zone.offset_at(us))));
    part.ok_or_else(|| Unit::unsupported(word, name))
}

/// Extracts a field from a date.
pub(crate) fn date_part(word: &str, date: i32) -> SqlResult<ExtractedField> {
    let unit = Unit::from_name(word, SqlType::DATE.name())?;
    let part = match unit {
        Unit::Epoch | Unit::Julian => Some(whole(0)),
        _ => of_date(unit, 0),
    };
    if part.is_none() {
        return Err(Unit::unsupported(word, SqlType::DATE.name()));
    }
    Ok(match (date, unit) {
        (i32::MIN | i32::MAX, _) => of_infinity(unit, date > 0),
        (_, Unit::Epoch) => whole((i64::from(date) + EPOCH_DAYS) * 86_400),
        (_, Unit::Julian) => whole(i64::from(date) + JULIAN_EPOCH),
        _ => of_date(unit, date).unwrap_or(ExtractedField::Unknown),
    })
}

/// Extracts a field from a time, or from a timetz if `zone` is given.
pub(crate) fn time_part(word: &str, time: i64, zone: Option<TimeTz>) -> SqlResult<ExtractedField> {
    let name = if zone.is_some() { SqlType::TIMETZ.name() } else { SqlType::TIME.name() };
    let unit = Unit::from_name(word, name)?;
    let part = match unit {
        Unit::Epoch => Some(ExtractedField::Number(i128::from(zone.map_or(time, TimeTz::utc_micros)), 6)),
        _ => of_time(unit, time).or_else(|| of_offset(unit, -zone?.west)),
    };
    part.ok_or_else(|| Unit::unsupported(word, name))
}

/// Extracts a field from an interval.
pub(crate) fn interval_part(word: &str, interval: Interval) -> SqlResult<ExtractedField> {
    let Interval { months, days, micros } = interval;
    let unit = Unit::from_name(word, SqlType::INTERVAL.name())?;
    let (years, rest) = (i64::from(months / 12), i64::from(months % 12));
    let part = match unit {
        Unit::Day => Some(whole(i64::from(days))),
        Unit::Month => Some(whole(rest)),
        Unit::Week => Some(whole(i64::from(days / 7))),
        Unit::Quarter => Some(whole(rest / 3 + 1)),
        Unit::Year => Some(whole(years)),
        Unit::Decade => Some(whole(years / 10)),
        Unit::Century => Some(whole(years / 100)),
        Unit::Millennium => Some(whole(years / 1000)),
        // A year counts as 365.25 days and a month as 30 days.
        Unit::Epoch => {
            let quarters = i128::from(years) * 1461 + i128::from(rest) * 120 + i128::from(days) * 4;
            Some(ExtractedField::Number(quarters * i128::from(USECS_PER_DAY / 4) + i128::from(micros), 6))
        }
        _ => of_time(unit, micros),
    };
    let part = part.ok_or_else(|| Unit::unsupported(word, SqlType::INTERVAL.name()))?;
    // The other fields oscillate.
    let grows = matches!(
        unit,
        Unit::Hour | Unit::Day | Unit::Year | Unit::Decade | Unit::Century | Unit::Millennium | Unit::Epoch
    );
    Ok(match interval.infinite_sign() {
        Some(is_positive) if grows => ExtractedField::Infinite(is_positive),
        Some(_) => ExtractedField::Unknown,
        None => part,
    })
}
