//! Output of dates, times and timestamps in the `DateStyle` formats.

use std::fmt::Write;

use super::calendar::civil_from_days;
use super::{EPOCH_DAYS, TimeTz, TimeZone, USECS_PER_DAY};
use crate::ascii_digits::DIGIT_PAIRS;
use crate::{DateOrder, DateStyle, FormatSettings};

/// 0001-01-01 in days since 2000-01-01.
const FIRST_DAY_AD: i64 = -730_119;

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
        _ if styles.date_style == DateStyle::Iso
            && let Some(text) = iso_timestamp(i64::from(date), 0) =>
        {
            out.push_str(crate::as_utf8(&text[..10]).unwrap_or_default());
        }
        _ => {
            write_day(i64::from(date), styles, styles.date_style == DateStyle::Postgres, out);
            write_era(i64::from(date), out);
        }
    }
}

fn write_day(date: i64, styles: &FormatSettings, dashes: bool, out: &mut String) {
    let (year, month, day) = civil_from_days(date + EPOCH_DAYS);
    let year = if year > 0 { year } else { 1 - year };
    // This leaves room for a time and a zone.
    out.reserve(32);
    let day_first = styles.date_order == DateOrder::Dmy;
    let sign = if dashes { '-' } else { '/' };
    let (year, month, day) = ((year, 4), (i64::from(month), 2), (i64::from(day), 2));
    match styles.date_style {
        DateStyle::Iso => write_fields([year, month, day], '-', out),
        DateStyle::German => write_fields([day, month, year], '.', out),
        _ if day_first => write_fields([day, month, year], sign, out),
        _ => write_fields([month, day, year], sign, out),
    }
}

/// Writes numbers with their widths, and a separator between them.
fn write_fields(fields: [(i64, usize); 3], separator: char, out: &mut String) {
    for (at, (n, width)) in fields.into_iter().enumerate() {
        if at > 0 {
            out.push(separator);
        }
        write_padded(n, width, out);
    }
}

/// Writes a number like `{n:0width$}`, in a fraction of the time.
#[inline]
pub(crate) fn write_padded(n: i64, width: usize, out: &mut String) {
    if width == 2 && (0..100).contains(&n) {
        out.push(char::from(b'0' + n as u8 / 10));
        out.push(char::from(b'0' + n as u8 % 10));
        return;
    }
    if width == 4 && (0..10_000).contains(&n) {
        for power in [1000, 100, 10, 1] {
            out.push(char::from(b'0' + (n as u32 / power % 10) as u8));
        }
        return;
    }
    let mut buffer = itoa::Buffer::new();
    let digits = buffer.format(n.unsigned_abs());
    if n < 0 {
        out.push('-');
    }
    for _ in digits.len() + usize::from(n < 0)..width {
        out.push('0');
    }
    out.push_str(digits);
}

fn write_era(date: i64, out: &mut String) {
    if date < FIRST_DAY_AD {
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
    } else if styles.date_style == DateStyle::Iso
        && let Some(text) = iso_timestamp(date, (time / 1_000_000) as u32)
    {
        // This leaves room for a fraction and a zone.
        out.reserve(32);
        out.push_str(crate::as_utf8(&text).unwrap_or_default());
        write_fraction(time % 1_000_000, out);
    } else {
        write_day(date, styles, false, out);
        out.push(' ');
        write_time(time, out);
    }
    if let Some(zone) = zone {
        if styles.date_style == DateStyle::Iso {
            write_offset(((local - us) / 1_000_000) as i32, out);
        } else {
            let _ = write!(out, " {}", zone.abbreviation_at(us));
        }
    }
    write_era(date, out);
}

/// Returns a day and a second of it as `2026-11-22 21:34:00`, if the year is from 1 to 9999.
#[inline(always)]
fn iso_timestamp(date: i64, second: u32) -> Option<[u8; 19]> {
    let (year @ 1..=9999, month, day) = civil_from_days(date + EPOCH_DAYS) else { return None };
    let (mut text, year) = (*b"0000-00-00 00:00:00", year as u32);
    let mut put = |at: usize, n: u32| text[at..at + 2].copy_from_slice(&DIGIT_PAIRS[n as usize]);
    put(0, year / 100);
    put(2, year % 100);
    put(5, month);
    put(8, day);
    put(11, second / 3600);
    put(14, second / 60 % 60);
    put(17, second % 60);
    Some(text)
}

/// Writes a time of day as `21:34:00.5`.
pub(crate) fn write_time(time: i64, out: &mut String) {
    let seconds = time / 1_000_000;
    write_fields([(seconds / 3600, 2), (seconds / 60 % 60, 2), (seconds % 60, 2)], ':', out);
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
        out.push('.');
        write_padded(micros, 6, out);
        let len = out.trim_end_matches('0').len();
        out.truncate(len);
    }
}

fn write_offset(offset: i32, out: &mut String) {
    let sign = if offset < 0 { '-' } else { '+' };
    let o = offset.unsigned_abs();
    out.push(sign);
    write_padded(i64::from(o / 3600), 2, out);
    if !o.is_multiple_of(3600) {
        let _ = write!(out, ":{:02}", o / 60 % 60);
    }
    if !o.is_multiple_of(60) {
        let _ = write!(out, ":{:02}", o % 60);
    }
}
