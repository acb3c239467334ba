//! POSIX time zone specifications, such as `UTC+3` and `CET-1CEST,M3.5.0,M10.5.0/3`. Their offsets count west of Greenwich.

use jiff::tz::TimeZone;

use super::tzdb::{known_instant, offset_of_local_by_rules};

/// The rules for a specification that names a daylight saving time but no dates.
const DEFAULT_RULES: &str = "M3.2.0,M11.1.0";

/// What a specification says.
pub(super) enum Specification {
    /// An offset in seconds east of UTC.
    Fixed(i32),
    Seasonal(SeasonalZone),
}

/// A zone with the same rules for daylight saving time in every year. All times are in microseconds since 2000-01-01.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SeasonalZone {
    /// The abbreviations of standard time and of daylight saving time.
    abbreviations: [String; 2],
    rules: TimeZone,
}

/// Splits off an abbreviation, which consists of letters or is in angle brackets.
fn split_abbreviation(text: &str) -> Option<(&str, &str)> {
    match text.strip_prefix('<') {
        Some(quoted) => quoted.split_once('>'),
        None => Some(text.split_at(text.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(text.len()))),
    }
}

/// Splits off an offset, and returns it in seconds east of UTC.
fn split_offset(text: &str) -> Option<(i32, &str)> {
    let (west, text) = match text.strip_prefix('-') {
        Some(digits) => (-1, digits),
        None => (1, text.strip_prefix('+').unwrap_or(text)),
    };
    let (digits, rest) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != ':').unwrap_or(text.len()));
    let mut seconds = 0;
    for (n, part) in digits.split(':').enumerate() {
        let (unit, limit) = *[(3600, 167), (60, 59), (1, 59)].get(n)?;
        seconds += part.parse::<i32>().ok().filter(|value| *value <= limit)? * unit;
    }
    Some((-west * seconds, rest))
}

impl Specification {
    /// Parses a specification in upper case.
    pub(super) fn parse(text: &str) -> Option<Specification> {
        let (standard, rest) = split_abbreviation(text)?;
        let (offset, rest) = split_offset(rest)?;
        if rest.is_empty() {
            return Some(Specification::Fixed(offset));
        }
        let (summer, rest) = split_abbreviation(rest).filter(|(summer, _)| !summer.is_empty())?;
        let has_offset = !rest.is_empty() && !rest.starts_with([',', ';']);
        let (summer_offset, rest) = if has_offset { split_offset(rest)? } else { (offset + 3600, rest) };
        let rules = if rest.is_empty() { DEFAULT_RULES } else { rest.strip_prefix([',', ';'])? };
        // The library is stricter about abbreviations than PostgreSQL, so it gets others.
        let spelled = |east: i32| {
            let (sign, seconds) = (if east > 0 { '-' } else { '+' }, east.unsigned_abs());
            format!("{sign}{}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60)
        };
        let rules =
            TimeZone::posix(&format!("STD{}DST{},{rules}", spelled(offset), spelled(summer_offset))).ok()?;
        Some(Specification::Seasonal(SeasonalZone {
            abbreviations: [standard, summer].map(str::to_owned),
            rules,
        }))
    }
}

impl SeasonalZone {
    /// Returns the offset at a UTC instant, in seconds east of UTC.
    pub(super) fn offset_at(&self, utc: i64) -> i32 {
        self.rules.to_offset(known_instant(utc)).seconds()
    }

    pub(super) fn is_dst_at(&self, utc: i64) -> bool {
        self.rules.to_offset_info(known_instant(utc)).dst().is_dst()
    }

    pub(super) fn abbreviation_at(&self, utc: i64) -> String {
        self.abbreviations[usize::from(self.is_dst_at(utc))].clone()
    }

    pub(super) fn offset_of_local(&self, local: i64) -> i32 {
        offset_of_local_by_rules(&self.rules, known_instant(local).as_second())
    }
}
