//! to_char() for dates, times and intervals.

use super::fields::{Case, DateTimeField, Field, read};
use super::{Node, ordinal};
use crate::datetime::iso_week;
use crate::datetime::output::{DAYS, MONTHS, write_padded};
use crate::{Interval, SqlError, SqlResult, TimeZone, USECS_PER_DAY, date_parts, make_date, sqlstate};

/// The Roman numerals of the months, starting with January.
pub(super) const ROMAN_MONTHS: [&str; 12] =
    ["I", "II", "III", "IV", "V", "VI", "VII", "VIII", "IX", "X", "XI", "XII"];

/// A timestamp or an interval, broken down into fields for formatting.
#[derive(Debug, Clone)]
pub(crate) struct BrokenDownTime<'z> {
    /// The astronomical year, where 0 is 1 BC.
    year: i64,
    month: i64,
    day: i64,
    hour: i64,
    minute: i64,
    second: i64,
    micros: i64,
    /// The date in days since 2000-01-01, or `None` for an interval.
    date: Option<i32>,
    /// The zone, and the instant in UTC.
    zone: Option<(&'z TimeZone, i64)>,
}

impl<'z> BrokenDownTime<'z> {
    /// Breaks down a timestamp, or a timestamptz in the given zone.
    pub(crate) fn of_timestamp(us: i64, zone: Option<&'z TimeZone>) -> BrokenDownTime<'z> {
        let local = zone.map_or(us, |zone| zone.to_local(us));
        let date = local.div_euclid(USECS_PER_DAY) as i32;
        let (year, month, day) = date_parts(date);
        let of_day = BrokenDownTime::of_interval(Interval::from_micros(local.rem_euclid(USECS_PER_DAY)));
        let zone = zone.map(|zone| (zone, us));
        BrokenDownTime { year, month: month.into(), day: day.into(), date: Some(date), zone, ..of_day }
    }

    /// Breaks down an interval.
    pub(crate) fn of_interval(interval: Interval) -> BrokenDownTime<'z> {
        let Interval { months, days, micros } = interval;
        BrokenDownTime {
            year: i64::from(months / 12),
            month: i64::from(months % 12),
            day: days.into(),
            hour: micros / 3_600_000_000,
            minute: micros / 60_000_000 % 60,
            second: micros / 1_000_000 % 60,
            micros: micros % 1_000_000,
            date: None,
            zone: None,
        }
    }

    /// Returns the 1-based day of the year. For an interval, returns its approximate length in days.
    fn day_of_year(&self) -> i64 {
        match self.date {
            Some(date) => i64::from(date - make_date(self.year, 1, 1).unwrap_or(date)) + 1,
            None => (self.year * 12 + self.month) * 30 + self.day,
        }
    }

    /// Returns the day of the week, where Sunday is 0.
    fn weekday(&self) -> i64 {
        self.date.map_or(0, |date| (i64::from(date) + 6).rem_euclid(7))
    }

    /// Converts an astronomical year to the displayed year, in which there is no year 0.
    fn shown_year(&self, year: i64) -> i64 {
        if self.date.is_none() || year > 0 { year } else { 1 - year }
    }

    fn century(&self) -> i64 {
        match (self.date, self.year) {
            (None, year) => year / 100,
            (_, year @ 1..) => (year - 1) / 100 + 1,
            (_, year) => year / 100 - 1,
        }
    }
}

/// The value of a template field, before padding and capitalization.
enum FieldValue {
    /// A number, zero-padded to the given width, which includes any sign.
    Number(i64, usize),
    /// A word, padded with trailing spaces to the given width.
    Word(&'static str, usize),
    Text(String),
    Nothing,
}

fn invalid_for_interval() -> SqlError {
    let message = "invalid format specification for an interval value";
    SqlError::new(sqlstate::INVALID_DATETIME, message)
        .hint("Intervals are not tied to specific calendar dates.")
}

/// Formats a number with two digits, plus a sign if it is negative.
fn two(n: i64) -> FieldValue {
    FieldValue::Number(n, if n < 0 { 3 } else { 2 })
}

fn year_of_digits(year: i64, digits: u8) -> FieldValue {
    match digits {
        1 => FieldValue::Number(year % 10, 1),
        _ => FieldValue::Number(year % 10i64.pow(digits.into()), usize::from(digits) + usize::from(year < 0)),
    }
}

fn shown(field: &Field, at: &BrokenDownTime<'_>) -> SqlResult<FieldValue> {
    let date = || at.date.ok_or_else(invalid_for_interval);
    // A timestamp without a zone is formatted as if it were UTC.
    let offset = || date().map(|_| at.zone.map_or(0, |(zone, us)| zone.offset_at(us)));
    Ok(match field.part {
        DateTimeField::Meridiem { dots } => FieldValue::Word(
            match (at.hour.rem_euclid(24) >= 12, dots) {
                (false, false) => "AM",
                (false, true) => "A.M.",
                (true, false) => "PM",
                (true, true) => "P.M.",
            },
            0,
        ),
        DateTimeField::Era { dots } => FieldValue::Word(
            match (date().map(|_| at.year <= 0)?, dots) {
                (false, false) => "AD",
                (false, true) => "A.D.",
                (true, false) => "BC",
                (true, true) => "B.C.",
            },
            0,
        ),
        DateTimeField::Hour12 => {
            let hour = at.hour % 12;
            FieldValue::Number(if hour == 0 { 12 } else { hour }, if at.hour < 0 { 3 } else { 2 })
        }
        DateTimeField::Hour24 => two(at.hour),
        DateTimeField::Minute => two(at.minute),
        DateTimeField::Second => two(at.second),
        DateTimeField::SecondOfDay => FieldValue::Number((at.hour * 60 + at.minute) * 60 + at.second, 1),
        DateTimeField::Milliseconds => FieldValue::Number(at.micros / 1000, 3),
        DateTimeField::Microseconds => FieldValue::Number(at.micros, 6),
        DateTimeField::Fraction { digits } => {
            FieldValue::Number(at.micros / 10i64.pow(6 - u32::from(digits)), digits.into())
        }
        DateTimeField::Zone => FieldValue::Text(match at.zone {
            Some((zone, us)) if field.case == Case::Lower => zone.abbreviation_at(us).to_lowercase(),
            Some((zone, us)) => zone.abbreviation_at(us),
            None => date().map(|_| String::new())?,
        }),
        DateTimeField::ZoneHour => {
            let offset = offset()?;
            let sign = if offset < 0 { '-' } else { '+' };
            FieldValue::Text(format!("{sign}{:02}", offset.abs() / 3600))
        }
        DateTimeField::ZoneMinute => FieldValue::Text(format!("{:02}", offset()?.abs() % 3600 / 60)),
        DateTimeField::Offset => {
            let offset = offset()?;
            let sign = if offset < 0 { '-' } else { '+' };
            let width = if field.fill_mode { 0 } else { 2 };
            let minutes = offset.abs() % 3600 / 60;
            let minutes = if minutes == 0 { String::new() } else { format!(":{minutes:02}") };
            FieldValue::Text(format!("{sign}{:0width$}{minutes}", offset.abs() / 3600))
        }
        DateTimeField::MonthName | DateTimeField::MonthShort => {
            date()?;
            let name = MONTHS[(at.month - 1).clamp(0, 11) as usize];
            if field.part == DateTimeField::MonthName {
                FieldValue::Word(name, 9)
            } else {
                FieldValue::Word(&name[..3], 0)
            }
        }
        DateTimeField::DayName | DateTimeField::DayShort => {
            date()?;
            let name = DAYS[at.weekday() as usize];
            if field.part == DateTimeField::DayName {
                FieldValue::Word(name, 9)
            } else {
                FieldValue::Word(&name[..3], 0)
            }
        }
        DateTimeField::Month => two(at.month),
        DateTimeField::MonthRoman => match (at.month, at.year) {
            (0, 0) => FieldValue::Nothing,
            // An interval of whole years has zero months, and prints as XII, or as I if it is negative.
            (0, year) => FieldValue::Word(ROMAN_MONTHS[if year < 0 { 0 } else { 11 }], 4),
            // Negative months count back from the end of the year.
            (month, _) => {
                FieldValue::Word(ROMAN_MONTHS[(month - month.signum().max(0)).rem_euclid(12) as usize], 4)
            }
        },
        DateTimeField::Quarter if at.month == 0 => FieldValue::Nothing,
        DateTimeField::Quarter => FieldValue::Number((at.month - 1) / 3 + 1, 1),
        DateTimeField::Day => FieldValue::Number(at.day, 2),
        DateTimeField::DayOfYear => FieldValue::Number(at.day_of_year(), 3),
        DateTimeField::IsoDayOfYear => {
            let (date, (year, _)) = (date()?, iso_week(date()?));
            let fourth = make_date(year, 1, 4).unwrap_or(date);
            let monday = fourth - (fourth + 5).rem_euclid(7);
            FieldValue::Number(i64::from(date - monday) + 1, 3)
        }
        DateTimeField::DayOfWeek => {
            date()?;
            FieldValue::Number(at.weekday() + 1, 1)
        }
        DateTimeField::IsoDayOfWeek => {
            date()?;
            FieldValue::Number((at.weekday() + 6) % 7 + 1, 1)
        }
        DateTimeField::Week => FieldValue::Number((at.day_of_year() - 1) / 7 + 1, 2),
        DateTimeField::IsoWeek => FieldValue::Number(iso_week(date()?).1, 2),
        DateTimeField::WeekOfMonth => FieldValue::Number((at.day - 1) / 7 + 1, 1),
        DateTimeField::Century => two(at.century()),
        DateTimeField::YearWithComma => {
            let year = at.shown_year(at.year);
            FieldValue::Text(format!("{},{:03}", year / 1000, year % 1000))
        }
        DateTimeField::Year { digits: 4 } => {
            let year = at.shown_year(at.year);
            FieldValue::Number(year, if year < 0 { 5 } else { 4 })
        }
        DateTimeField::Year { digits } => year_of_digits(at.shown_year(at.year), digits),
        DateTimeField::IsoYear { digits: 4 } => FieldValue::Number(at.shown_year(iso_week(date()?).0), 4),
        DateTimeField::IsoYear { digits } => year_of_digits(at.shown_year(iso_week(date()?).0), digits),
        DateTimeField::Julian => match at.date {
            Some(date) => FieldValue::Number(i64::from(date) + 2_451_545, 1),
            None => return Err(invalid_for_interval()),
        },
        DateTimeField::Fixed => FieldValue::Nothing,
    })
}

/// Formats a timestamp or an interval with a template.
pub(crate) fn write_date(at: &BrokenDownTime<'_>, pattern: &str) -> SqlResult<String> {
    let mut out = String::with_capacity(pattern.len() + 8);
    for node in read(pattern).iter() {
        let field = match node {
            Node::Field(field) => field,
            Node::Text(c) | Node::Space(c) | Node::Separator(c) => {
                out.push(*c);
                continue;
            }
        };
        let unfilled = field.fill_mode || field.translation_mode;
        match shown(field, at)? {
            FieldValue::Nothing => {}
            FieldValue::Text(text) => out.push_str(&text),
            FieldValue::Number(n, width) => {
                // Fractional seconds keep their leading zeros even in fill mode, because the zeros are significant.
                let keeps = matches!(
                    field.part,
                    DateTimeField::Milliseconds
                        | DateTimeField::Microseconds
                        | DateTimeField::Fraction { .. }
                );
                let width = if field.fill_mode && !keeps { 0 } else { width };
                let start = out.len();
                write_padded(n, width, &mut out);
                if let Some(upper) = field.ordinal {
                    let suffix = ordinal(&out[start..], upper);
                    out.push_str(suffix);
                }
            }
            FieldValue::Word(word, width) => {
                let start = out.len();
                out.push_str(word);
                match field.case {
                    Case::Upper => out[start..].make_ascii_uppercase(),
                    Case::Title => {}
                    Case::Lower => out[start..].make_ascii_lowercase(),
                }
                let width = if unfilled { 0 } else { width };
                (word.len()..width).for_each(|_| out.push(' '));
            }
        }
    }
    Ok(out)
}
