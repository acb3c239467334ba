//! Interval tests. The expected results come from PostgreSQL 15.

use super::*;
use crate::{IntervalStyle, SqlType};

fn read(text: &str) -> SqlResult<Interval> {
    parse_interval(text, SqlType::INTERVAL, IntervalStyle::Postgres)
}

fn shown(interval: Interval, style: IntervalStyle) -> String {
    let mut out = String::new();
    write_interval(interval, style, &mut out);
    out
}

#[test]
fn every_form_is_read() {
    for (text, expected) in [
        ("1 year 2 mons 3 days 04:05:06.7", "1 year 2 mons 3 days 04:05:06.7"),
        ("@ 1 minute", "00:01:00"),
        ("1.5 weeks", "10 days 12:00:00"),
        ("-1 days +02:03", "-1 days +02:03:00"),
        ("1 day ago", "-1 days"),
        ("1-2 3 4:05:06", "1 year 2 mons 3 days 04:05:06"),
        ("-1-2", "-1 years -2 mons"),
        ("1 2:03", "1 day 02:03:00"),
        ("P1Y2M3DT4H5M6.7S", "1 year 2 mons 3 days 04:05:06.7"),
        ("P0001-02-03T04:05:06", "1 year 2 mons 3 days 04:05:06"),
        ("P00010203T040506", "1 year 2 mons 3 days 04:05:06"),
        ("PT36H", "36:00:00"),
        ("P-1Y", "-1 years"),
        ("1.5 months", "1 mon 15 days"),
        ("1.25 years", "1 year 3 mons"),
        ("2 centuries 1 decade", "210 years"),
        ("500 milliseconds", "00:00:00.5"),
        ("42", "00:00:42"),
        ("1h30m", "01:30:00"),
    ] {
        assert_eq!(read(text).map(|i| shown(i, IntervalStyle::Postgres)), Ok(expected.to_owned()), "{text}");
    }
    for text in ["", "day", "1 fortnight", "1 day 2 days", "P", "1:2:3:4"] {
        assert!(read(text).is_err(), "{text}");
    }
}

#[test]
fn four_styles() {
    let mixed = Interval { months: 14, days: -3, micros: 14_706_000_000 };
    let short = Interval { months: 0, days: 3, micros: 14_706_700_000 };
    for (style, of_mixed, of_short) in [
        (IntervalStyle::Postgres, "1 year 2 mons -3 days +04:05:06", "3 days 04:05:06.7"),
        (
            IntervalStyle::PostgresVerbose,
            "@ 1 year 2 mons -3 days 4 hours 5 mins 6 secs",
            "@ 3 days 4 hours 5 mins 6.7 secs",
        ),
        (IntervalStyle::SqlStandard, "+1-2 -3 +4:05:06", "3 4:05:06.7"),
        (IntervalStyle::Iso8601, "P1Y2M-3DT4H5M6S", "P3DT4H5M6.7S"),
    ] {
        assert_eq!(shown(mixed, style), of_mixed);
        assert_eq!(shown(short, style), of_short);
        for interval in [mixed, short] {
            assert_eq!(parse_interval(&shown(interval, style), SqlType::INTERVAL, style), Ok(interval));
        }
    }
}

#[test]
fn fields_cut_what_is_smaller() {
    let of = |text, fields| {
        let ty = IntervalFields::interval_type(Some(fields), None);
        shown(parse_interval(text, ty, IntervalStyle::Postgres).unwrap(), IntervalStyle::Postgres)
    };
    assert_eq!(of("1 2:03:04", "day to minute"), "1 day 02:03:00");
    assert_eq!(of("1:02", "minute to second"), "00:01:02");
    assert_eq!(of("5", "month"), "5 mons");
    assert_eq!(of("1 year 5 months 3 days", "year"), "1 year");
    assert_eq!(IntervalFields::interval_type(None, Some(3)).name_with_modifier(), "interval(3)");
    assert_eq!(
        IntervalFields::interval_type(Some("day to second"), Some(2)).name_with_modifier(),
        "interval day to second(2)"
    );
}

#[test]
fn products_spread_over_smaller_parts() {
    let month = Interval { months: 1, ..Interval::default() };
    assert_eq!(month.scaled(|part| part / 2.0), Ok(Interval { days: 15, ..Interval::default() }));
    let day = Interval { days: 1, ..Interval::default() };
    assert_eq!(day.scaled(|part| part * 1.5), Ok(Interval { days: 1, months: 0, micros: 43_200_000_000 }));
    let long = Interval { months: 1, days: -3, micros: 0 };
    assert_eq!(long.justify(), Ok(Interval { days: 27, ..Interval::default() }));
}
