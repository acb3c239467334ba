//! Output of dates, times and timestamps in the `DateStyle` formats.

use std::fmt::Write;

use super::calendar::civil_from_days;
use super::{EPOCH_DAYS, TimeTz, TimeZone, USECS_PER_DAY};
use crate::{DateOrder, DateStyle, FormatSettings};

/// Names of the days of the week, from Sunday.
pub(crate) const DAYS: [&str; 7] =
    ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];
/// Names of the months.
pub(crate) const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];

/// Writes a date in the session's `DateStyle`, for example `2026-11-22`. Appends ` BC` for years before 1.
pub(crate) fn write_date(date: i32, styles: &FormatSettings, out: &mut String) {
    match date {
        i32::MAX => out.push_str("infinity"),
        i32::MIN => out.push_str("-infinity"),
        _ => {
            write_day(i64::from(date), styles, styles.date_style == DateStyle::Postgres, out);
            write_era(i64::from(date), out);
        }
    }
}

fn write_day(date: i64, styles: &FormatSettings, dashes: bool, out: &mut String) {
    let (year, month, day) = civil_from_days(date + EPOCH_DAYS);
    let year = if year > 0 { year } else { 1 - year };
    let day_first = styles.date_order == DateOrder::Dmy;
    let sign = if dashes { '-' } else { '/' };
    // Writing to a String cannot fail.
    let _ = match styles.date_style {
        DateStyle::Iso => write!(out, "{year:04}-{month:02}-{day:02}"),
        DateStyle::German => write!(out, "{day:02}.{month:02}.{year:04}"),
        _ if day_first => write!(out, "{day:02}{sign}{month:02}{sign}{year:04}"),
        _ => write!(out, "{month:02}{sign}{day:02}{sign}{year:04}"),
    };
}

fn write_era(date: i64, out: &mut String) {
    if civil_from_days(date + EPOCH_DAYS).0 <= 0 {
        out.push_str(" BC");
    }
}

/// Writes a timestamp in the session's `DateStyle`, for example `2026-11-22 21:34:00.5`, followed by the zone if one is given.
pub(crate) fn write_timestamp(us: i64, zone: Option<&TimeZone>, styles: &FormatSettings, out: &mut String) {
    match us {
        i64::MAX => return out.push_str("infinity"),
        i64::MIN => return out.push_str("-infinity"),
        _ => {}
    }
    let local = zone.map_or(us, |z| z.to_local(us));
    let (date, time) = (local.div_euclid(USECS_PER_DAY), local.rem_euclid(USECS_PER_DAY));
    if styles.date_style == DateStyle::Postgres {
        let (year, month, day) = civil_from_days(date + EPOCH_DAYS);
        let month = &MONTHS[month as usize - 1][..3];
        // 2000-01-01 was a Saturday.
        let weekday = &DAYS[(date + 6).rem_euclid(7) as usize][..3];
        let _ = match styles.date_order {
            DateOrder::Dmy => write!(out, "{weekday} {day:02} {month} "),
            _ => write!(out, "{weekday} {month} {day:02} "),
        };
        write_time(time, out);
        let _ = write!(out, " {:04}", if year > 0 { year } else { 1 - year });
    } else {
        write_day(date, styles, false, out);
        out.push(' ');
        write_time(time, out);
    }
    if let Some(zone) = zone {
        if styles.date_style == DateStyle::Iso {
            write_offset(zone.offset_at(us), out);
        } else {
            let _ = write!(out, " {}", zone.abbreviation_at(us));
        }
    }
    write_era(date, out);
}

/// Writes a time of day as `21:34:00.5`.
pub(crate) fn write_time(time: i64, out: &mut String) {
    let seconds = time / 1_000_000;
    let _ = write!(out, "{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60);
    write_fraction(time % 1_000_000, out);
}

/// Writes a time of day with its offset.
pub(crate) fn write_timetz(time: TimeTz, out: &mut String) {
    write_time(time.time, out);
    write_offset(-time.west, out);
}

/// Writes microseconds as a decimal fraction without trailing zeros. Writes nothing for zero.
pub(super) fn write_fraction(micros: i64, out: &mut String) {
    if micros != 0 {
        let digits = format!("{micros:06}");
        out.push('.');
        out.push_str(digits.trim_end_matches('0'));
    }
}

fn write_offset(offset: i32, out: &mut String) {
    let sign = if offset < 0 { '-' } else { '+' };
    let o = offset.unsigned_abs();
    let _ = write!(out, "{sign}{:02}", o / 3600);
    if !o.is_multiple_of(3600) {
        let _ = write!(out, ":{:02}", o / 60 % 60);
    }
    if !o.is_multiple_of(60) {
        let _ = write!(out, ":{:02}", o % 60);
    }
}
