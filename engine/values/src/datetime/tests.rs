//! Date and time tests. The expected results come from PostgreSQL 15.

use super::*;
use crate::{DateOrder, DateStyle, FormatContext, FormatSettings, SqlResult, sqlstate};

fn zone(name: &str) -> TimeZone {
    TimeZone::parse(name).unwrap()
}

fn in_zone(name: &str) -> FormatSettings {
    FormatSettings { timezone: zone(name), ..FormatSettings::default() }
}

fn shown(us: i64, zone: Option<&TimeZone>) -> String {
    let mut s = String::new();
    write_timestamp(us, zone, &FormatSettings::default(), &mut s);
    s
}

fn timestamp(text: &str) -> SqlResult<String> {
    parse_timestamp(text, &FormatContext::default()).map(|us| shown(us, None))
}

fn instant(text: &str, name: &str) -> String {
    let styles = in_zone(name);
    shown(parse_timestamptz(text, &FormatContext::from_settings(&styles)).unwrap(), Some(&styles.timezone))
}

#[test]
fn timestamps_are_read_in_every_spelling() {
    for (text, expected) in [
        ("7 Mar 2024", "2024-03-07 00:00:00"),
        ("March 7, 2024", "2024-03-07 00:00:00"),
        ("07-MAR-2024 08:15", "2024-03-07 08:15:00"),
        ("2024-Mar-07", "2024-03-07 00:00:00"),
        ("2024.03.07", "2024-03-07 00:00:00"),
        ("3/7/24", "2024-03-07 00:00:00"),
        ("3/7/70", "1970-03-07 00:00:00"),
        ("3/7/2024 8:15 PM", "2024-03-07 20:15:00"),
        ("3/7/2024 12:15 AM", "2024-03-07 00:15:00"),
        ("20240307T081500", "2024-03-07 08:15:00"),
        ("20240307 0815", "2024-03-07 08:15:00"),
        ("240307", "2024-03-07 00:00:00"),
        ("Thu Mar  7 08:15:00 2024", "2024-03-07 08:15:00"),
        ("2024-03-07 08:15 CET", "2024-03-07 08:15:00"),
        ("1999.008", "1999-01-08 00:00:00"),
        ("J2451187", "1999-01-08 00:00:00"),
        ("2024-07-01 23:59:60", "2024-07-02 00:00:00"),
        ("epoch", "1970-01-01 00:00:00"),
        ("2026-11-22 21:34:05.123456", "2026-11-22 21:34:05.123456"),
        ("0001-01-01 00:00:00", "0001-01-01 00:00:00"),
        ("4713-01-01 00:00:00 BC", "4713-01-01 00:00:00 BC"),
        ("294276-12-31 23:59:59", "294276-12-31 23:59:59"),
        ("-infinity", "-infinity"),
    ] {
        assert_eq!(timestamp(text).unwrap(), expected, "{text}");
    }
}

#[test]
fn what_is_no_date_is_refused_with_postgresqls_code() {
    for (text, code) in [
        ("2026-02-30", sqlstate::DATETIME_OVERFLOW),
        ("2026-13-01 00:00", sqlstate::DATETIME_OVERFLOW),
        ("13/13/2024", sqlstate::DATETIME_OVERFLOW),
        ("99-1-8", sqlstate::DATETIME_OVERFLOW),
        ("0000-01-01", sqlstate::DATETIME_OVERFLOW),
        ("2026-01-01 25:00", sqlstate::DATETIME_OVERFLOW),
        ("2026-01-01 24:00:00.5", sqlstate::DATETIME_OVERFLOW),
        ("2026-01-01 13:00 PM", sqlstate::DATETIME_OVERFLOW),
        ("999999-01-01", sqlstate::DATETIME_OVERFLOW),
        ("2026-01-01 12:00 +16:00", "22009"),
        ("2026-01-01 12:00 foo/bar", sqlstate::INVALID_PARAMETER_VALUE),
        ("2026-01-01 12:00 foo", sqlstate::INVALID_DATETIME),
        ("yes", sqlstate::INVALID_DATETIME),
        ("", sqlstate::INVALID_DATETIME),
        ("2026-01", sqlstate::INVALID_DATETIME),
        ("2026-01-01 1", sqlstate::INVALID_DATETIME),
        ("now foo", sqlstate::INVALID_DATETIME),
        ("2026-01-01 2026-01-02", sqlstate::INVALID_DATETIME),
        ("2026-01-01 7/8/2026", sqlstate::INVALID_DATETIME),
        ("２026-01-01", sqlstate::INVALID_DATETIME),
    ] {
        assert_eq!(timestamp(text).unwrap_err().sqlstate, code, "{text}");
    }
}

#[test]
fn instants_have_the_offset_of_their_zone() {
    for (text, zone, expected) in [
        ("2024-03-31 01:59:59", "Europe/Berlin", "2024-03-31 01:59:59+01"),
        ("2024-03-31 02:30:00", "Europe/Berlin", "2024-03-31 03:30:00+02"),
        ("2024-10-27 02:30:00", "europe/berlin", "2024-10-27 02:30:00+01"),
        ("2024-07-01 12:00+00", "Australia/Sydney", "2024-07-01 22:00:00+10"),
        ("2300-07-01 12:00", "Europe/Berlin", "2300-07-01 12:00:00+02"),
        ("2024-07-01 12:00+00", "5", "2024-07-01 17:00:00+05"),
        ("2024-07-01 12:00+00", "+02:00", "2024-07-01 10:00:00-02"),
        ("2024-07-01 12:00+00", "-5:30", "2024-07-01 17:30:00+05:30"),
        ("2024-07-01 12:00+00", "<+02>-02", "2024-07-01 14:00:00+02"),
        ("2024-07-01 +02", "UTC", "2024-06-30 22:00:00+00"),
        ("2024-07-01T12:00:00Z", "UTC", "2024-07-01 12:00:00+00"),
        ("2024-07-01 12:00 PST", "UTC", "2024-07-01 20:00:00+00"),
        ("2024-07-01 12:00 America/New_York", "UTC", "2024-07-01 16:00:00+00"),
        ("Wed Jul 11 10:51:14 America/New_York 2001", "UTC", "2001-07-11 14:51:14+00"),
        ("4714-11-23 16:00:00-08 BC", "UTC", "4714-11-24 00:00:00+00 BC"),
        ("2024-07-01 12:00 UTC+3", "UTC", "2024-07-01 15:00:00+00"),
        ("20240701T101500.5+0200", "UTC", "2024-07-01 08:15:00.5+00"),
    ] {
        assert_eq!(instant(text, zone), expected, "{text} in {zone}");
    }
}

#[test]
fn zones_are_shown_as_postgresql_names_them() {
    for (text, name) in [
        ("+02", "<+02>-02"),
        ("-5.5", "<-05:30>+05:30"),
        ("Foo3", "FOO3"),
        ("europe/berlin", "Europe/Berlin"),
    ] {
        assert_eq!(zone(text).name(), name);
        assert_eq!(zone(name), zone(text), "{name} reads back");
    }
    for text in ["Mars/Phobos", "PST", "", "+0530"] {
        assert_eq!(TimeZone::parse(text).unwrap_err().sqlstate, sqlstate::INVALID_PARAMETER_VALUE, "{text}");
    }
}

#[test]
fn precision_rounds_halves_away_from_zero() {
    assert_eq!(round_to_precision(1_500_000, 0), 2_000_000);
    assert_eq!(round_to_precision(-1_500_000, 0), -2_000_000);
    assert_eq!(round_to_precision(678_900, 3), 679_000);
    assert_eq!(round_to_precision(i64::MIN, 0), i64::MIN);
}

#[test]
fn the_order_of_a_date_is_that_of_datestyle() {
    let read = |text, date_order| {
        let styles = FormatSettings { date_order, ..FormatSettings::default() };
        parse_date(text, &FormatContext::from_settings(&styles)).map(date_parts)
    };
    assert_eq!(read("01/02/03", DateOrder::Mdy), Ok((2003, 1, 2)));
    assert_eq!(read("01/02/03", DateOrder::Dmy), Ok((2003, 2, 1)));
    assert_eq!(read("01/02/03", DateOrder::Ymd), Ok((2001, 2, 3)));
    assert_eq!(read("99 Jan 08", DateOrder::Ymd), Ok((1999, 1, 8)));
    assert_eq!(read("1999-01-08", DateOrder::Dmy), Ok((1999, 1, 8)));
}

#[test]
fn every_datestyle_is_written_and_read() {
    let us = parse_timestamp("2024-07-01 10:15:00.5", &FormatContext::default()).unwrap();
    for (date_style, date_order, date, timestamp) in [
        (DateStyle::Sql, DateOrder::Mdy, "07/01/2024", "07/01/2024 12:15:00.5 CEST"),
        (DateStyle::Sql, DateOrder::Dmy, "01/07/2024", "01/07/2024 12:15:00.5 CEST"),
        (DateStyle::German, DateOrder::Dmy, "01.07.2024", "01.07.2024 12:15:00.5 CEST"),
        (DateStyle::Postgres, DateOrder::Mdy, "07-01-2024", "Mon Jul 01 12:15:00.5 2024 CEST"),
        (DateStyle::Postgres, DateOrder::Dmy, "01-07-2024", "Mon 01 Jul 12:15:00.5 2024 CEST"),
    ] {
        let styles = FormatSettings { date_style, date_order, ..in_zone("Europe/Berlin") };
        let (mut day, mut time) = (String::new(), String::new());
        write_date(us.div_euclid(USECS_PER_DAY) as i32, &styles, &mut day);
        write_timestamp(us, Some(&styles.timezone), &styles, &mut time);
        assert_eq!((day.as_str(), time.as_str()), (date, timestamp));
        assert_eq!(parse_timestamptz(&time, &FormatContext::from_settings(&styles)), Ok(us), "{time}");
    }
}

#[test]
fn times_may_have_a_date_and_a_zone() {
    let styles = in_zone("UTC");
    let time = |text| {
        let mut out = String::new();
        parse_timetz(text, &FormatContext::from_settings(&styles)).map(|time| {
            write_timetz(time, &mut out);
            out
        })
    };
    for (text, expected) in [
        ("04:05:06.789-08", "04:05:06.789-08"),
        ("040506+08", "04:05:06+08"),
        ("T040506", "04:05:06+00"),
        ("2003-03-07 15:36:39 America/New_York", "15:36:39-05"),
        ("04:05 PM", "16:05:00+00"),
        ("allballs", "00:00:00+00"),
        ("24:00", "24:00:00+00"),
    ] {
        assert_eq!(time(text), Ok(expected.to_owned()), "{text}");
    }
    for text in ["15:36:39 America/New_York", "2003-03-07", "24:00:01", "infinity", ""] {
        assert!(time(text).is_err(), "{text}");
    }
}

#[test]
fn arithmetic_follows_the_calendar() {
    let at = |text| parse_timestamp(text, &FormatContext::default()).unwrap();
    let months = |months| Interval { months, ..Interval::default() };
    assert_eq!(timestamp_plus_interval(at("2024-01-31"), months(1)), Ok(at("2024-02-29")));
    assert_eq!(timestamp_plus_interval(at("2024-02-29"), months(-12)), Ok(at("2023-02-28")));
    assert_eq!(age(at("2024-03-01"), at("2023-01-31")), Interval { months: 13, days: 1, micros: 0 });
    // Adding a day keeps the time of day, although the DST change makes this day 23 hours long.
    let berlin = zone("Europe/Berlin");
    let before = berlin.to_utc(at("2024-03-30 12:00"));
    let day = Interval { days: 1, ..Interval::default() };
    assert_eq!(timestamptz_plus_interval(before, day, &berlin), Ok(before + 23 * 3_600_000_000));
    assert_eq!(truncate("century", at("2000-06-01")), Ok(at("1901-01-01")));
    assert_eq!(
        date_bin(Interval::from_micros(900_000_000), at("2024-01-01 12:44"), 0),
        Ok(at("2024-01-01 12:30"))
    );
}
