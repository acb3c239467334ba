//! to_date() and to_timestamp(): parsing text with a format template.

use super::Node;
use super::fields::{DateTimeField, Field, read};
use super::write_date::ROMAN_MONTHS;
use crate::datetime::output::{DAYS, MONTHS};
use crate::datetime::{date_plus_time, round_to_precision};
use crate::{SqlError, SqlResult, TimeZone, USECS_PER_DAY, make_date, sqlstate};

/// The date, time and zone offset parsed from the input.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Parsed {
    pub(crate) date: i32,
    /// The time of day, in microseconds since midnight.
    pub(crate) time: i64,
    /// The zone offset in seconds east of UTC, if the input has one.
    pub(crate) offset: Option<i32>,
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_DATETIME, message)
}

/// The field values parsed so far. Zero means that a field is not set.
#[derive(Debug, Default)]
struct Values {
    century: i64,
    year: i64,
    /// The number of year digits in the template.
    year_digits: u8,
    before_christ: i64,
    month: i64,
    day: i64,
    day_of_year: i64,
    /// The day of the week, where Sunday is 1. ISO weekdays are converted to this numbering.
    weekday: i64,
    week: i64,
    iso_week: i64,
    week_of_month: i64,
    julian: i64,
    hour: i64,
    minute: i64,
    second: i64,
    second_of_day: i64,
    millis: i64,
    micros: i64,
    /// The fractional-second precision that the template specifies, or 0 for no rounding.
    precision: u32,
    afternoon: i64,
    twelve_hours: bool,
    zone_sign: i64,
    zone_hour: i64,
    zone_minute: i64,
    /// The zone that the input names by an abbreviation.
    zone: Option<TimeZone>,
    /// Whether the template uses ISO 8601 week fields rather than Gregorian ones. `None` until a field decides.
    iso: Option<bool>,
}

/// A cursor over the input text.
struct Reader<'t> {
    text: &'t str,
    rest: &'t str,
    /// The number of input spaces skipped beyond those in the template.
    skipped: i64,
    fixed: bool,
}

fn is_separator(c: char) -> bool {
    c.is_ascii_punctuation()
}

impl Reader<'_> {
    fn skip_blanks(&mut self) {
        let trimmed = self.rest.trim_start_matches(|c: char| c.is_ascii_whitespace());
        self.skipped += (self.rest.len() - trimmed.len()) as i64;
        self.rest = trimmed;
    }

    fn skip_one(&mut self) {
        let mut chars = self.rest.chars();
        chars.next();
        self.rest = chars.as_str();
    }

    /// Matches a template separator, which accepts any one space or punctuation character, or nothing.
    fn separator(&mut self) {
        if self.fixed {
            return self.skip_one();
        }
        self.skipped -= 1;
        if self.rest.starts_with(|c: char| c.is_ascii_whitespace() || is_separator(c)) {
            self.skip_one();
            self.skipped += 1;
        }
    }

    fn literal(&mut self) {
        if !self.fixed && self.skipped > 0 {
            self.skipped -= 1;
        } else {
            self.skip_one();
        }
    }

    /// Parses an integer field of `len` characters, or of any length if no digit field follows. Returns the value and the number
    /// of bytes consumed.
    fn number(&mut self, field: &Field, len: usize, open_end: bool) -> SqlResult<(i64, usize)> {
        let start = self.rest;
        let bare = start.trim_start_matches(|c: char| c.is_ascii_whitespace());
        let digits_of = |text: &str| {
            let sign = usize::from(text.starts_with(['+', '-']));
            let digits = text[sign..].bytes().take_while(u8::is_ascii_digit).count();
            if digits == 0 { 0 } else { sign + digits }
        };
        let name = &field.name;
        let used = if field.fill_mode || open_end {
            digits_of(bare)
        } else {
            let limit = bare.char_indices().nth(len).map_or(bare.len(), |(at, _)| at);
            let there = bare.chars().count();
            if there < len {
                let detail = format!("Field requires {len} characters, but only {there} remain.");
                return Err(invalid(format!("source string too short for \"{name}\" formatting field"))
                    .detail(detail)
                    .hint("If your source string is not fixed-width, try using the \"FM\" modifier."));
            }
            let used = digits_of(&bare[..limit]);
            if used > 0 && used < len {
                let detail = format!("Field requires {len} characters, but only {used} could be parsed.");
                return Err(invalid(format!("invalid value \"{}\" for \"{name}\"", &bare[..limit]))
                    .detail(detail)
                    .hint("If your source string is not fixed-width, try using the \"FM\" modifier."));
            }
            used
        };
        if used == 0 {
            let shown: String = bare.chars().take(len).collect();
            let error = invalid(format!("invalid value \"{shown}\" for \"{name}\""));
            return Err(error.detail("Value must be an integer."));
        }
        let value = bare[..used].trim_start_matches('+').parse::<i32>().map_err(|_| {
            let message = format!("value for \"{name}\" in source string is out of range");
            let detail = format!("Value must be in the range {} to {}.", i32::MIN, i32::MAX);
            SqlError::new(sqlstate::DATETIME_OVERFLOW, message).detail(detail)
        })?;
        self.rest = &bare[used..];
        Ok((value.into(), start.len() - self.rest.len()))
    }

    /// Consumes the longest time zone abbreviation that comes next.
    fn zone_abbreviation(&mut self, field: &Field) -> SqlResult<TimeZone> {
        const LETTERS_MAX: usize = 10;
        let letters = self.rest.bytes().take(LETTERS_MAX).take_while(u8::is_ascii_alphabetic).count();
        let found =
            (1..=letters).rev().find_map(|len| Some((TimeZone::abbreviated(&self.rest[..len])?, len)));
        let (zone, len) = found.ok_or_else(|| {
            invalid(format!("invalid value \"{}\" for \"{}\"", self.rest, field.name))
                .detail("Time zone abbreviation is not recognized.")
        })?;
        self.rest = &self.rest[len..];
        Ok(zone)
    }

    /// Consumes one of `words`, ignoring case, and returns its index.
    fn word(&mut self, field: &Field, words: &[&str]) -> SqlResult<i64> {
        let is_next =
            |word: &&str| self.rest.get(..word.len()).is_some_and(|head| head.eq_ignore_ascii_case(word));
        let Some(found) = words.iter().position(is_next) else {
            let shown = self.rest.split_ascii_whitespace().next().unwrap_or_default();
            let error = invalid(format!("invalid value \"{shown}\" for \"{}\"", field.name));
            return Err(
                error.detail("The given value did not match any of the allowed values for this field.")
            );
        };
        self.rest = &self.rest[words[found].len()..];
        Ok(found as i64)
    }
}

/// Sets a field. If the field appears twice, both values must agree.
fn set(place: &mut i64, value: i64, field: &Field) -> SqlResult<()> {
    if *place != 0 && *place != value {
        let message = format!("conflicting values for \"{}\" field in formatting string", field.name);
        let detail = "This value contradicts a previous setting for the same field type.";
        return Err(invalid(message).detail(detail));
    }
    *place = value;
    Ok(())
}

/// Expands a year of fewer than four digits to the year nearest 2020.
fn full_year(year: i64) -> i64 {
    year + match year {
        0..70 => 2000,
        70..100 => 1900,
        100..520 => 2000,
        520..1000 => 1000,
        _ => 0,
    }
}

/// Parses a date and time with a format template.
pub(crate) fn parse_date_with_template(text: &str, pattern: &str) -> SqlResult<Parsed> {
    let nodes = read(pattern);
    let mut reader = Reader { text, rest: text, skipped: 0, fixed: false };
    let mut values = Values::default();
    for (n, node) in nodes.iter().enumerate() {
        if reader.rest.is_empty() {
            break;
        }
        let is_field = matches!(node, Node::Field(_));
        let is_fx = matches!(node, Node::Field(field) if field.part == DateTimeField::Fixed);
        if !reader.fixed && !is_fx && (is_field || n == 0) {
            reader.skip_blanks();
        }
        match node {
            Node::Space(_) | Node::Separator(_) => reader.separator(),
            Node::Text(_) => reader.literal(),
            Node::Field(field) => {
                let open_end = field.ordinal.is_some()
                    || match nodes.get(n + 1) {
                        Some(Node::Field(next)) => !next.part.is_number(),
                        Some(Node::Text(c)) => !c.is_ascii_digit(),
                        _ => true,
                    };
                values.read(field, &mut reader, open_end)?;
                if field.ordinal.is_some() {
                    (0..2).for_each(|_| reader.skip_one());
                }
                if !reader.fixed {
                    reader.skipped = 0;
                    reader.skip_blanks();
                }
            }
        }
    }
    let out_of_range = || {
        let message = format!("date/time field value out of range: \"{}\"", reader.text);
        SqlError::new(sqlstate::DATETIME_OVERFLOW, message)
    };
    let (date, time) = (values.date()?.ok_or_else(out_of_range)?, values.time()?.ok_or_else(out_of_range)?);
    let offset = match &values.zone {
        Some(zone) => Some(zone.offset_at(zone.to_utc(date_plus_time(date, time)?))),
        None => values.offset().ok_or_else(out_of_range)?,
    };
    Ok(Parsed { date, time, offset })
}

impl Values {
    fn read(&mut self, field: &Field, from: &mut Reader<'_>, open_end: bool) -> SqlResult<()> {
        let part = field.part;
        if part.is_iso() || part.is_gregorian() {
            if self.iso.is_some_and(|iso| iso != part.is_iso()) {
                let hint = "Do not mix Gregorian and ISO week date conventions in a formatting template.";
                return Err(invalid("invalid combination of date conventions".to_owned()).hint(hint));
            }
            self.iso = Some(part.is_iso());
        }
        let is_at_letter = from.rest.starts_with(|c: char| c.is_ascii_alphabetic());
        let mut number = |len: usize| from.number(field, len, open_end);
        match part {
            DateTimeField::Fixed => from.fixed = true,
            DateTimeField::Hour12 => {
                let hour = number(2)?.0;
                self.twelve_hours = true;
                set(&mut self.hour, hour, field)?;
            }
            DateTimeField::Hour24 => set(&mut self.hour, number(2)?.0, field)?,
            DateTimeField::Minute => set(&mut self.minute, number(2)?.0, field)?,
            DateTimeField::Second => set(&mut self.second, number(2)?.0, field)?,
            DateTimeField::SecondOfDay => set(&mut self.second_of_day, number(field.name.len())?.0, field)?,
            DateTimeField::Milliseconds => {
                // Treat the digits as a fraction: 25 means .25 seconds, not 25 milliseconds.
                let (value, len) = number(3)?;
                set(&mut self.millis, value * 10i64.pow(3u32.saturating_sub(len as u32)), field)?;
            }
            DateTimeField::Microseconds | DateTimeField::Fraction { .. } => {
                let digits = if let DateTimeField::Fraction { digits } = part { digits.into() } else { 6 };
                let (value, len) = number(digits)?;
                self.precision = digits as u32;
                set(&mut self.micros, value * 10i64.pow(6u32.saturating_sub(len as u32)), field)?;
            }
            DateTimeField::Meridiem { dots } => {
                let words = if dots { ["a.m.", "p.m."] } else { ["am", "pm"] };
                let afternoon = from.word(field, &words)?;
                self.twelve_hours = true;
                set(&mut self.afternoon, afternoon, field)?;
            }
            DateTimeField::Era { dots } => {
                let words = if dots { ["a.d.", "b.c."] } else { ["ad", "bc"] };
                let before = from.word(field, &words)?;
                set(&mut self.before_christ, before, field)?;
            }
            DateTimeField::Zone if is_at_letter => self.zone = Some(from.zone_abbreviation(field)?),
            DateTimeField::Zone | DateTimeField::Offset | DateTimeField::ZoneHour => {
                // The minus sign may already have been consumed as a separator.
                let read = &from.text[..from.text.len() - from.rest.len()];
                self.zone_sign = if from.rest.starts_with('-') || (from.skipped > 0 && read.ends_with('-')) {
                    -1
                } else {
                    1
                };
                if from.rest.starts_with(['+', '-', ' ']) {
                    from.skip_one();
                }
                let hours = from.number(field, 2, open_end)?.0;
                set(&mut self.zone_hour, hours, field)?;
                if part != DateTimeField::ZoneHour && from.rest.starts_with(':') {
                    from.skip_one();
                    set(&mut self.zone_minute, from.number(field, 2, open_end)?.0, field)?;
                }
            }
            DateTimeField::ZoneMinute => {
                self.zone_sign = if self.zone_sign == 0 { 1 } else { self.zone_sign };
                set(&mut self.zone_minute, number(2)?.0, field)?;
            }
            DateTimeField::MonthName => set(&mut self.month, from.word(field, &MONTHS)? + 1, field)?,
            DateTimeField::MonthShort => {
                let months = MONTHS.map(|name| &name[..3]);
                set(&mut self.month, from.word(field, &months)? + 1, field)?;
            }
            DateTimeField::MonthRoman => {
                // Try longer numerals first, because shorter ones are their prefixes.
                let mut by_length = ROMAN_MONTHS;
                by_length.sort_by_key(|month| std::cmp::Reverse(month.len()));
                let found = by_length[from.word(field, &by_length)? as usize];
                let month = ROMAN_MONTHS.iter().position(|month| *month == found).unwrap_or(0);
                set(&mut self.month, month as i64 + 1, field)?;
            }
            DateTimeField::Month => set(&mut self.month, number(2)?.0, field)?,
            DateTimeField::DayName => set(&mut self.weekday, from.word(field, &DAYS)? + 1, field)?,
            DateTimeField::DayShort => {
                let days = DAYS.map(|name| &name[..3]);
                set(&mut self.weekday, from.word(field, &days)? + 1, field)?;
            }
            DateTimeField::Day => set(&mut self.day, number(2)?.0, field)?,
            DateTimeField::DayOfYear | DateTimeField::IsoDayOfYear => {
                set(&mut self.day_of_year, number(3)?.0, field)?
            }
            DateTimeField::DayOfWeek => set(&mut self.weekday, number(1)?.0, field)?,
            DateTimeField::IsoDayOfWeek => set(&mut self.weekday, number(1)?.0 % 7 + 1, field)?,
            DateTimeField::Week => set(&mut self.week, number(2)?.0, field)?,
            DateTimeField::IsoWeek => set(&mut self.iso_week, number(2)?.0, field)?,
            DateTimeField::WeekOfMonth => set(&mut self.week_of_month, number(1)?.0, field)?,
            // The quarter is ignored, because the other fields determine the date.
            DateTimeField::Quarter => {
                number(1)?;
            }
            DateTimeField::Century => set(&mut self.century, number(2)?.0, field)?,
            DateTimeField::Julian => set(&mut self.julian, number(1)?.0, field)?,
            DateTimeField::YearWithComma => {
                let (thousands, behind) = from.rest.split_once(',').unwrap_or((from.rest, ""));
                let len = behind.bytes().take(3).take_while(u8::is_ascii_digit).count();
                let year = thousands.trim().parse::<i64>().ok().zip(behind[..len].parse::<i64>().ok());
                let error = || invalid("invalid input string for \"Y,YYY\"".to_owned());
                let (thousands, rest) = year.ok_or_else(error)?;
                from.rest = &behind[len..];
                self.year_digits = 4;
                set(&mut self.year, thousands * 1000 + rest, field)?;
            }
            DateTimeField::Year { digits } | DateTimeField::IsoYear { digits } => {
                let (year, len) = number(digits.into())?;
                self.year_digits = digits;
                set(&mut self.year, if digits < 4 && len < 4 { full_year(year) } else { year }, field)?;
            }
        }
        Ok(())
    }

    /// Returns the astronomical year, where 0 is 1 BC, if the input specifies a year or century.
    fn calendar_year(&self) -> Option<i64> {
        let century = if self.before_christ == 1 { -self.century } else { self.century };
        if self.year == 0 {
            return (century != 0).then_some(if century > 0 {
                (century - 1) * 100 + 1
            } else {
                century * 100 + 1
            });
        }
        if century != 0 && self.year_digits <= 2 {
            let year = self.year % 100;
            return Some(match (year, century > 0) {
                (0, true) => century * 100,
                (0, false) => century * 100 + 1,
                (_, true) => year + (century - 1) * 100,
                (_, false) => (century + 1) * 100 - year + 1,
            });
        }
        let year = if self.before_christ == 1 { -self.year } else { self.year };
        Some(if year < 0 { year + 1 } else { year })
    }

    /// Computes the date from the parsed fields. Returns `None` if there is no such day.
    fn date(&self) -> SqlResult<Option<i32>> {
        let year = self.calendar_year();
        let known = year.unwrap_or(0);
        if self.julian != 0 {
            return Ok(i32::try_from(self.julian - 2_451_545).ok());
        }
        // ISO week 1 is the week that contains January 4.
        let first_monday = || {
            let fourth = make_date(known, 1, 4)?;
            Some(fourth - (fourth + 5).rem_euclid(7))
        };
        if self.iso_week != 0 {
            let weekday = if self.weekday == 0 { 0 } else { (self.weekday + 5) % 7 };
            let days = (self.iso_week - 1) * 7 + weekday;
            let valid = (1..=53).contains(&self.iso_week);
            return Ok(first_monday().filter(|_| valid).map(|monday| monday + days as i32));
        }
        let day_of_year = if self.week != 0 { (self.week - 1) * 7 + 1 } else { self.day_of_year };
        let day = if self.week_of_month != 0 { (self.week_of_month - 1) * 7 + 1 } else { self.day };
        if day_of_year != 0 && (self.month <= 1 || day <= 1) {
            if year.is_none() && self.before_christ == 0 {
                return Err(invalid("cannot calculate day of year without year information".to_owned()));
            }
            let start = if self.iso == Some(true) { first_monday() } else { make_date(known, 1, 1) };
            let next = if self.iso == Some(true) { None } else { make_date(known + 1, 1, 1) };
            let date = start.and_then(|start| start.checked_add(i32::try_from(day_of_year - 1).ok()?));
            return Ok(date.filter(|date| day_of_year > 0 && next.is_none_or(|next| *date < next)));
        }
        let part = |n: i64| u32::try_from(if n == 0 { 1 } else { n }).ok();
        Ok(part(self.month).zip(part(day)).and_then(|(month, day)| make_date(known, month, day)))
    }

    /// Computes the time of day from the parsed fields. Returns `None` if it is out of range.
    fn time(&self) -> SqlResult<Option<i64>> {
        let or = |value: i64, of_day: i64| if value != 0 { value } else { of_day };
        let mut hour = or(self.hour, self.second_of_day / 3600);
        let minute = or(self.minute, self.second_of_day / 60 % 60);
        let second = or(self.second, self.second_of_day % 60);
        if self.twelve_hours {
            if !(1..=12).contains(&hour) {
                let message = format!("hour \"{hour}\" is invalid for the 12-hour clock");
                return Err(SqlError::new(sqlstate::INVALID_DATETIME, message)
                    .hint("Use the 24-hour clock, or give an hour between 1 and 12."));
            }
            hour = hour % 12 + 12 * self.afternoon;
        }
        let exists = (0..24).contains(&hour) && (0..60).contains(&minute) && (0..60).contains(&second);
        let micros = self.millis * 1000 + self.micros;
        let time = ((hour * 60 + minute) * 60 + second) * 1_000_000 + micros;
        let is_known = exists && (0..1_000_000).contains(&micros) && time < USECS_PER_DAY;
        let rounded = if self.precision == 0 { time } else { round_to_precision(time, self.precision) };
        Ok(is_known.then_some(rounded))
    }

    /// Returns `Some(None)` if the input has no zone offset, and `None` if the offset is out of range.
    fn offset(&self) -> Option<Option<i32>> {
        if self.zone_sign == 0 {
            return Some(None);
        }
        let exists = (0..=15).contains(&self.zone_hour) && (0..60).contains(&self.zone_minute);
        exists.then_some(Some((self.zone_sign * (self.zone_hour * 60 + self.zone_minute) * 60) as i32))
    }
}
