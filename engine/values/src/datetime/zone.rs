//! Time zones: names of the tz database, POSIX specifications and fixed offsets.

use chrono::{DateTime, Offset, TimeZone as _};
use chrono_tz::{OffsetComponents, OffsetName, TZ_VARIANTS, Tz};

use super::abbreviation::{self, AbbreviationDefinition};
use super::calendar::{civil_from_days, days_from_civil};
use super::{EPOCH_DAYS, USECS_PER_DAY, is_infinite};
use crate::{SqlError, SqlResult, sqlstate};

/// The last year for which `chrono_tz` reliably has offset transitions. Later years are mapped to equivalent
/// earlier years.
const LAST_YEAR: i64 = 2089;

/// A session's time zone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TimeZone {
    name: String,
    rule: Rule,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Rule {
    /// A fixed offset, in seconds east of UTC.
    Fixed(i32),
    Named(Tz),
    /// The offset that the abbreviation in `name` denotes in this zone.
    Abbreviated(Tz),
}

impl Default for TimeZone {
    fn default() -> Self {
        TimeZone::fixed("UTC", 0)
    }
}

impl TimeZone {
    fn fixed(name: &str, offset: i32) -> TimeZone {
        TimeZone { name: name.to_owned(), rule: Rule::Fixed(offset) }
    }

    /// Whether two zones have the same offset at all times, like `UTC` and `Etc/GMT`.
    #[must_use]
    pub fn has_offsets_of(&self, other: &TimeZone) -> bool {
        let is_utc = |zone: &TimeZone| match zone.rule {
            Rule::Fixed(offset) => offset == 0,
            Rule::Named(tz) => {
                matches!(
                    tz.name().trim_start_matches("Etc/"),
                    "UTC" | "UCT" | "Universal" | "Zulu" | "GMT" | "GMT0" | "GMT+0" | "GMT-0" | "Greenwich"
                )
            }
            Rule::Abbreviated(_) => false,
        };
        self == other || is_utc(self) && is_utc(other)
    }

    /// Parses a value of the `TimeZone` setting. A bare number means hours east of UTC; anything else is looked up with
    /// [`TimeZone::find`].
    pub fn parse(text: &str) -> SqlResult<TimeZone> {
        let name = text.trim();
        let zone = match name.parse::<f64>() {
            Ok(hours) if hours.abs() < 168.0 => Some(TimeZone::east((hours * 3600.0) as i32)),
            Ok(_) => None,
            Err(_) if name.eq_ignore_ascii_case("default") || name.eq_ignore_ascii_case("z") => {
                Some(TimeZone::default())
            }
            Err(_) => TimeZone::find(name),
        };
        zone.ok_or_else(|| {
            SqlError::new(
                sqlstate::INVALID_PARAMETER_VALUE,
                format!("invalid value for parameter \"TimeZone\": \"{text}\""),
            )
        })
    }

    /// Looks up a tz database zone case-insensitively, or parses a POSIX specification such as `UTC+3`, whose offsets count west
    /// of Greenwich.
    pub(super) fn find(name: &str) -> Option<TimeZone> {
        let exact = name.parse::<Tz>().ok();
        let known =
            exact.or_else(|| TZ_VARIANTS.iter().find(|tz| tz.name().eq_ignore_ascii_case(name)).copied());
        match known {
            Some(tz) if matches!(tz.name(), "UTC" | "Etc/UTC" | "GMT") => Some(TimeZone::fixed(tz.name(), 0)),
            Some(tz) => Some(TimeZone { name: tz.name().to_owned(), rule: Rule::Named(tz) }),
            None => posix_offset(name).map(|offset| TimeZone::fixed(&name.to_ascii_uppercase(), offset)),
        }
    }

    /// Resolves the argument of `AT TIME ZONE`: an abbreviation such as `PST`, or anything that [`TimeZone::find`] accepts.
    pub fn from_name_or_abbreviation(name: &str) -> SqlResult<TimeZone> {
        let zone = TimeZone::abbreviated(name).or_else(|| TimeZone::find(name));
        zone.ok_or_else(|| TimeZone::unknown(name))
    }

    /// Looks up a time zone abbreviation case-insensitively.
    pub(super) fn abbreviated(name: &str) -> Option<TimeZone> {
        Some(match abbreviation::lookup_abbreviation(&name.to_ascii_lowercase())? {
            AbbreviationDefinition::Offset(offset) => TimeZone::fixed(name, offset),
            AbbreviationDefinition::Of(zone) => {
                TimeZone { name: name.to_ascii_uppercase(), rule: Rule::Abbreviated(zone.parse().ok()?) }
            }
        })
    }

    pub(super) fn unknown(name: &str) -> SqlError {
        SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("time zone \"{name}\" not recognized"))
    }

    /// Creates a fixed-offset zone with the name that PostgreSQL shows for it, such as `<+02>-02`.
    fn east(offset: i32) -> TimeZone {
        let spelled = |sign: char| {
            let (minutes, seconds) = (offset.unsigned_abs() / 60, offset.unsigned_abs() % 60);
            let mut text = format!("{sign}{:02}", minutes / 60);
            if minutes % 60 != 0 || seconds != 0 {
                text.push_str(&format!(":{:02}", minutes % 60));
            }
            if seconds != 0 {
                text.push_str(&format!(":{seconds:02}"));
            }
            text
        };
        let (east, west) = if offset < 0 { ('-', '+') } else { ('+', '-') };
        TimeZone { name: format!("<{}>{}", spelled(east), spelled(west)), rule: Rule::Fixed(offset) }
    }

    /// Returns the name as `SHOW timezone` displays it.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the offset at a UTC instant, in seconds east of UTC.
    #[must_use]
    pub fn offset_at(&self, utc: i64) -> i32 {
        match self.rule {
            Rule::Fixed(offset) => offset,
            Rule::Named(tz) => {
                tz.offset_from_utc_datetime(&known_instant(utc).naive_utc()).fix().local_minus_utc()
            }
            // Use the offset that was most recently in effect under this abbreviation, searching back one year.
            Rule::Abbreviated(tz) => {
                let at = |months: i64| {
                    let then = utc.saturating_sub(months * 30 * USECS_PER_DAY);
                    tz.offset_from_utc_datetime(&known_instant(then).naive_utc())
                };
                let offset = (0..12).map(at).find(|offset| offset.abbreviation() == self.name);
                offset.unwrap_or_else(|| at(0)).fix().local_minus_utc()
            }
        }
    }

    /// Iterates over all zones of the tz database.
    pub fn all() -> impl Iterator<Item = TimeZone> {
        TZ_VARIANTS.iter().map(|tz| TimeZone { name: tz.name().to_owned(), rule: Rule::Named(*tz) })
    }

    /// Iterates over all recognized abbreviations, each as a zone with that name.
    pub fn abbreviations() -> impl Iterator<Item = TimeZone> {
        abbreviation::all().filter_map(|name| TimeZone::abbreviated(&name.to_ascii_uppercase()))
    }

    /// Whether daylight saving time is in effect at a UTC instant.
    #[must_use]
    pub fn is_dst_at(&self, utc: i64) -> bool {
        match self.rule {
            Rule::Fixed(_) => abbreviation::is_dst_abbreviation(&self.name),
            Rule::Named(tz) | Rule::Abbreviated(tz) => {
                !tz.offset_from_utc_datetime(&known_instant(utc).naive_utc()).dst_offset().is_zero()
            }
        }
    }

    /// Returns the zone abbreviation in effect at a UTC instant, such as `CEST`.
    #[must_use]
    pub fn abbreviation_at(&self, utc: i64) -> String {
        match self.rule {
            Rule::Fixed(_) => match self.name.strip_prefix('<') {
                Some(quoted) => quoted.split('>').next().unwrap_or_default().to_owned(),
                None => self.name.chars().take_while(char::is_ascii_alphabetic).collect(),
            },
            Rule::Abbreviated(_) => self.name.clone(),
            Rule::Named(tz) => {
                tz.offset_from_utc_datetime(&known_instant(utc).naive_utc()).abbreviation().to_owned()
            }
        }
    }

    /// Whether the offset is known without a date: it is fixed, or the zone is an abbreviation, which uses today's offset.
    pub(super) fn is_offset(&self) -> bool {
        !matches!(self.rule, Rule::Named(_))
    }

    /// Parses a numeric offset with the ISO sign convention: `+05:30` is east of Greenwich.
    pub(crate) fn from_offset(text: &str) -> SqlResult<TimeZone> {
        let refused = |message| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
        if !text.starts_with(['+', '-']) {
            let error = refused(format!("invalid input syntax for type numeric time zone: \"{text}\""));
            return Err(error.hint("Numeric time zones must have \"-\" or \"+\" as first character."));
        }
        let offset = super::fields::displacement(text);
        offset.map(TimeZone::east).map_err(|_| refused(format!("numeric time zone \"{text}\" out of range")))
    }

    /// Creates a zone with a fixed offset, in seconds east of UTC.
    pub(crate) fn at_offset(offset: i32) -> TimeZone {
        TimeZone::east(offset)
    }

    /// Converts a UTC instant to local wall-clock microseconds.
    #[must_use]
    pub fn to_local(&self, utc: i64) -> i64 {
        if is_infinite(utc) { utc } else { utc.saturating_add(i64::from(self.offset_at(utc)) * 1_000_000) }
    }

    /// Converts local wall-clock microseconds to a UTC instant. A time that an offset transition skips uses the offset before the
    /// transition. A repeated time uses the offset after it.
    #[must_use]
    pub fn to_utc(&self, local: i64) -> i64 {
        if is_infinite(local) {
            return local;
        }
        let at = |offset: i32| local.saturating_sub(i64::from(offset) * 1_000_000);
        if let Rule::Abbreviated(tz) = self.rule {
            let zone = TimeZone { name: String::new(), rule: Rule::Named(tz) };
            return at(self.offset_at(zone.to_utc(local)));
        }
        let after = self.offset_at(local.saturating_add(USECS_PER_DAY));
        if self.offset_at(at(after)) == after {
            return at(after);
        }
        at(self.offset_at(local.saturating_sub(USECS_PER_DAY)))
    }
}

/// Maps an instant to one that has the same UTC offset and lies in the years that `chrono_tz` covers.
fn known_instant(utc: i64) -> DateTime<chrono::Utc> {
    let unix = utc.div_euclid(1_000_000).saturating_add(EPOCH_DAYS * 86_400);
    DateTime::from_timestamp(within_known_years(unix), 0).unwrap_or_default()
}

/// Maps an instant after `LAST_YEAR` into one of the last 28 known years. The chosen year has the same weekdays and length, so its
/// DST transitions fall on the same dates.
fn within_known_years(unix: i64) -> i64 {
    let year = civil_from_days(unix.div_euclid(86_400)).0;
    if year <= LAST_YEAR {
        return unix;
    }
    let first = |year: i64| days_from_civil(year, 1, 1);
    let shape = |year: i64| (first(year).rem_euclid(7), first(year + 1) - first(year));
    let alike = (LAST_YEAR - 27..=LAST_YEAR).find(|y| shape(*y) == shape(year)).unwrap_or(LAST_YEAR);
    unix - (first(year) - first(alike)) * 86_400
}

/// Parses a POSIX specification without DST (`GMT+3`, `<+02>-02`, `-5:30`) into seconds east of UTC.
fn posix_offset(spec: &str) -> Option<i32> {
    let rest = match spec.strip_prefix('<') {
        Some(quoted) => quoted.split_once('>')?.1,
        None => spec.trim_start_matches(|c: char| c.is_ascii_alphabetic()),
    };
    let (west, digits) = match rest.strip_prefix('-') {
        Some(digits) => (-1, digits),
        None => (1, rest.strip_prefix('+').unwrap_or(rest)),
    };
    let mut seconds = 0;
    for (n, part) in digits.split(':').enumerate() {
        let (unit, limit) = *[(3600, 167), (60, 59), (1, 59)].get(n)?;
        let is_number = !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit());
        let value: i32 = part.parse().ok().filter(|value| is_number && *value <= limit)?;
        seconds += value * unit;
    }
    Some(-west * seconds)
}
