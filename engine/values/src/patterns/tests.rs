//! Format template tests. The expected results come from PostgreSQL 15.

use super::*;
use crate::datetime::parse_timestamp;
use crate::{FormatContext, Interval, Numeric, sqlstate};

#[test]
fn dates_are_written_by_their_pattern() {
    let us = parse_timestamp("2024-03-07 15:04:05.678901", &FormatContext::default()).unwrap();
    let at = BrokenDownTime::of_timestamp(us, None);
    for (pattern, expected) in [
        ("YYYY-MM-DD HH24:MI:SS.US", "2024-03-07 15:04:05.678901"),
        ("FMDay, FMDDth FMMonth YYYY", "Thursday, 7th March 2024"),
        ("Month|MON|mon|Dy", "March    |MAR|mar|Thu"),
        ("HH12:MI am AD b.c.", "03:04 pm AD a.d."),
        ("DDD D ID IDDD IW IYYY WW W Q J CC", "067 5 4 067 10 2024 10 1 1 2460377 21"),
        ("Y,YYY YYY YY Y RM rm", "2,024 024 24 4 III  iii "),
        ("\"at\" HH \\\"x\\\" SSSS MS FF3", "at 03 \"x\" 54245 678 678"),
        ("TZ OF TZH:TZM tz", " +00 +00:00 "),
    ] {
        assert_eq!(write_date(&at, pattern).unwrap(), expected, "{pattern}");
    }
    let length = BrokenDownTime::of_interval(Interval { months: 14, days: -3, micros: 14_706_000_000 });
    assert_eq!(write_date(&length, "YYYY MM DD HH24 MI SS").unwrap(), "0001 02 -3 04 05 06");
    assert!(write_date(&length, "Day").is_err());
}

#[test]
fn numbers_are_written_by_their_pattern() {
    for (pattern, expected) in [
        ("999", [" 486", " -13", "   0"]),
        ("9,999.99", ["   485.80", "   -12.50", "      .10"]),
        ("FM9,999.99", ["485.8", "-12.5", ".1"]),
        ("0999", [" 0486", "-0013", " 0000"]),
        ("S999", ["+486", " -13", "  +0"]),
        ("999S", ["486+", " 13-", "  0+"]),
        ("999MI", ["486 ", " 13-", "  0 "]),
        ("PL999", ["+ 486", "  -13", "+   0"]),
        ("SG999", ["+486", "- 13", "+  0"]),
        ("999PR", [" 486 ", " <13>", "   0 "]),
        ("FM999PR", ["486", "<13>", "0"]),
        ("9.9", [" #.#", "-#.#", "  .1"]),
        ("9.99EEEE", [" 4.86e+02", "-1.25e+01", " 1.00e-01"]),
        ("RN", ["       CDLXXXVI", "###############", "###############"]),
        ("999th", [" 486th", " -13", "   0th"]),
        ("99V99", [" ####", "-1250", "   10"]),
        ("L999.9", ["  485.8", "  -12.5", "     .1"]),
        ("FM000.00", ["485.80", "-012.50", "000.10"]),
        ("9", [" #", "-#", " 0"]),
        ("999D9S", ["485.8+", " 12.5-", "   .1+"]),
        ("\"n\" 999 \"x\"", ["n  486 x", "n  -13 x", "n    0 x"]),
    ] {
        for (number, expected) in ["485.8", "-12.5", "0.1"].into_iter().zip(expected) {
            let figure = NumberToFormat::Numeric(Numeric::parse(number).unwrap());
            assert_eq!(write_number(&figure, pattern).unwrap(), expected, "{number} by {pattern}");
        }
    }
    assert_eq!(write_number(&NumberToFormat::Float(1234.5, 15), "9,999.999").unwrap(), " 1,234.500");
    assert!(write_number(&NumberToFormat::Integer(1), "9PR9").is_err());
}

#[test]
fn numbers_are_read_by_their_pattern() {
    for (text, pattern, expected) in [
        ("-34,338,492", "99G999G999", "-34338492"),
        ("<564646.654564>", "999999.999999PR", "-564646.654564"),
        ("0.00001-", "9.999999S", "-0.00001"),
        ("5.01-", "FM9.999999S", "-5.01"),
        ("5.01-", "FM9.999999MI", "-5.01"),
        ("5 4 4 4 4 8 . 7 8", "9 9 9 9 9 9 . 9 9", "544448.78"),
        (".01", "FM9.99", "0.01"),
        (".0", "99999999.99999999", "0.0"),
        ("0", "99.99", "0"),
        (".-01", "S99.99", "-0.01"),
        (".01-", "99.99S", "-0.01"),
        (" . 0 1-", " 9 9 . 9 9 S", "-0.01"),
        ("34,50", "999,99", "3450"),
        ("123,000", "999G", "123"),
        ("$1234.56", "L99,999.99", "1234.56"),
        ("42nd", "99th", "42"),
        ("12", "9V9", "1.2000000000000000"),
    ] {
        assert_eq!(read_number(text, pattern).unwrap().to_string(), expected, "{text} by {pattern}");
    }
}

#[test]
fn dates_are_read_by_their_pattern() {
    for (text, pattern, expected) in [
        ("0097/Feb/16 --> 08:14:30", "YYYY/Mon/DD --> HH:MI:SS", "0097-02-16 08:14:30"),
        ("2011$03!18 23_38_15", "YYYY-MM-DD HH24:MI:SS", "2011-03-18 23:38:15"),
        ("1985 January 12", "YYYY FMMonth DD", "1985-01-12 00:00:00"),
        (
            "15 \"text between quote marks\" 98 54 45",
            "HH24 \"\\\"text between quote marks\\\"\" YY MI SS",
            "1998-01-01 15:54:45",
        ),
        ("05121445482000", "MMDDHH24MISSYYYY", "2000-05-12 14:45:48"),
        ("20000-1116", "YYYY-MMDD", "20000-11-16 00:00:00"),
        ("9-1116", "Y-MMDD", "2009-11-16 00:00:00"),
        ("2005527", "YYYYWWD", "2005-12-24 00:00:00"),
        ("2006-300", "IYYY-IDDD", "2006-10-28 00:00:00"),
        ("2005527", "IYYYIWID", "2006-01-01 00:00:00"),
        ("44-02-01 BC", "YYYY-MM-DD BC", "0044-02-01 00:00:00 BC"),
        ("2011-12-18 11:38 -05", "YYYY-MM-DD HH12:MI TZH", "2011-12-18 16:38:00"),
        ("2011-12-18 11:38 PM", "YYYY-MM-DD HH12:MI PM", "2011-12-18 23:38:00"),
        ("20 03 12", "CC YY MM", "1903-12-01 00:00:00"),
        ("2000 +   JUN", "YYYY/MON", "2000-06-01 00:00:00"),
        ("  2000+ JUN", "YYYY/MON", "2000-06-01 00:00:00"),
        ("2018-11-02 12:34:56.025", "YYYY-MM-DD HH24:MI:SS.MS", "2018-11-02 12:34:56.025"),
        ("1,582nd VIII 21", "Y,YYYth FMRM DD", "1582-08-21 00:00:00"),
    ] {
        let parsed = parse_date_with_template(text, pattern).unwrap();
        let local = i64::from(parsed.date) * crate::USECS_PER_DAY + parsed.time;
        let utc = local - i64::from(parsed.offset.unwrap_or(0)) * 1_000_000;
        let wanted = parse_timestamp(expected, &FormatContext::default()).unwrap();
        assert_eq!(utc, wanted, "{text} by {pattern}");
    }
    for (text, pattern, code) in [
        ("2011x 12x", "YYYY IYYY", sqlstate::INVALID_DATETIME),
        ("19971", "YYYYMMDD", sqlstate::INVALID_DATETIME),
        ("19971)24", "YYYYMMDD", sqlstate::INVALID_DATETIME),
        ("Friday 1-January-199X", "DY DD MON YYYY", sqlstate::INVALID_DATETIME),
        ("2016-13-10", "YYYY-MM-DD", sqlstate::DATETIME_OVERFLOW),
        ("2016-02-30", "YYYY-MM-DD", sqlstate::DATETIME_OVERFLOW),
        ("x", "TZ", sqlstate::INVALID_DATETIME),
    ] {
        assert_eq!(
            parse_date_with_template(text, pattern).unwrap_err().sqlstate,
            code,
            "{text} by {pattern}"
        );
    }
}
