//! Time zones: names of the tz database, POSIX specifications and fixed offsets.

use std::borrow::Cow;
use std::cell::RefCell;
use std::sync::Arc;

use super::abbreviation::{self, AbbreviationDefinition};
use super::is_infinite;
use super::posix_zone::{SeasonalZone, Specification};
use super::tzdb::Zone;
use crate::{SqlError, SqlResult, sqlstate};

thread_local! {
    /// The last argument of AT TIME ZONE with its zone. Most statements pass the same one for every row.
    static LAST_RESOLVED: RefCell<Option<(String, TimeZone)>> = const { RefCell::new(None) };
}

/// A session's time zone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TimeZone {
    name: Cow<'static, str>,
    rule: Rule,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Rule {
    /// A fixed offset, in seconds east of UTC.
    Fixed(i32),
    Named(&'static Zone),
    /// The offset that the abbreviation in `name` denotes in this zone.
    Abbreviated(&'static Zone),
    /// A POSIX specification with daylight saving time.
    Seasonal(Arc<SeasonalZone>),
}

impl Default for TimeZone {
    fn default() -> Self {
        TimeZone { name: Cow::Borrowed("UTC"), rule: Rule::Fixed(0) }
    }
}

impl TimeZone {
    fn fixed(name: &str, offset: i32) -> TimeZone {
        TimeZone { name: Cow::Owned(name.to_owned()), rule: Rule::Fixed(offset) }
    }

    fn of_zone(zone: &'static Zone) -> TimeZone {
        let rule =
            if matches!(zone.name, "UTC" | "Etc/UTC" | "GMT") { Rule::Fixed(0) } else { Rule::Named(zone) };
        TimeZone { name: Cow::Borrowed(zone.name), rule }
    }

    /// Returns the zone's data in the tz database, unless its offsets are fixed by definition.
    pub(crate) fn changeable_rules(&self) -> Option<&'static [u8]> {
        match self.rule {
            Rule::Fixed(_) | Rule::Seasonal(_) => None,
            Rule::Named(zone)
                if zone.name.starts_with("Etc/") || self.has_offsets_of(&TimeZone::default()) =>
            {
                None
            }
            Rule::Named(zone) | Rule::Abbreviated(zone) => Some(zone.data()),
        }
    }

    /// Whether two zones have the same offset at all times, like `UTC` and `Etc/GMT`.
    #[must_use]
    pub fn has_offsets_of(&self, other: &TimeZone) -> bool {
        let is_utc = |zone: &TimeZone| match zone.rule {
            Rule::Fixed(offset) => offset == 0,
            Rule::Named(tz) => {
                matches!(
                    tz.name.trim_start_matches("Etc/"),
                    "UTC" | "UCT" | "Universal" | "Zulu" | "GMT" | "GMT0" | "GMT+0" | "GMT-0" | "Greenwich"
                )
            }
            Rule::Abbreviated(_) | Rule::Seasonal(_) => false,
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
        if let Some(zone) = Zone::find(name) {
            return Some(TimeZone::of_zone(zone));
        }
        let name = name.to_ascii_uppercase();
        let rule = match Specification::parse(&name)? {
            Specification::Fixed(offset) => Rule::Fixed(offset),
            Specification::Seasonal(zone) => Rule::Seasonal(Arc::new(zone)),
        };
        Some(TimeZone { name: name.into(), rule })
    }

    /// Resolves the argument of `AT TIME ZONE`: an abbreviation such as `PST`, or anything that [`TimeZone::find`] accepts.
    pub fn from_name_or_abbreviation(name: &str) -> SqlResult<TimeZone> {
        LAST_RESOLVED.with_borrow_mut(|last| {
            if let Some((_, zone)) = last.as_ref().filter(|(own, _)| own == name) {
                return Ok(zone.clone());
            }
            let zone = TimeZone::abbreviated(name).or_else(|| TimeZone::find(name));
            let zone = zone.ok_or_else(|| TimeZone::unknown(name))?;
            // The name of a POSIX specification has no limit.
            *last = (name.len() <= 64).then(|| (name.to_owned(), zone.clone()));
            Ok(zone)
        })
    }

    /// Looks up a time zone abbreviation case-insensitively.
    pub(crate) fn abbreviated(name: &str) -> Option<TimeZone> {
        Some(match abbreviation::lookup_abbreviation(&name.to_ascii_lowercase())? {
            AbbreviationDefinition::Offset(offset) => TimeZone::fixed(name, offset),
            AbbreviationDefinition::Of(zone) => TimeZone {
                name: name.to_ascii_uppercase().into(),
                rule: Rule::Abbreviated(Zone::find(zone)?),
            },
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
        TimeZone { name: format!("<{}>{}", spelled(east), spelled(west)).into(), rule: Rule::Fixed(offset) }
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
            Rule::Named(zone) => zone.offset_at(utc),
            Rule::Seasonal(ref zone) => zone.offset_at(utc),
            Rule::Abbreviated(zone) => {
                zone.abbreviated_offset(&self.name, utc).unwrap_or_else(|| zone.offset_at(utc))
            }
        }
    }

    /// Iterates over all zones of the tz database.
    pub fn all() -> impl Iterator<Item = TimeZone> {
        Zone::all().iter().map(|zone| TimeZone { name: Cow::Borrowed(zone.name), rule: Rule::Named(zone) })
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
            Rule::Named(zone) | Rule::Abbreviated(zone) => zone.is_dst_at(utc),
            Rule::Seasonal(ref zone) => zone.is_dst_at(utc),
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
            Rule::Abbreviated(_) => self.name().to_owned(),
            Rule::Named(zone) => zone.abbreviation_at(utc),
            Rule::Seasonal(ref zone) => zone.abbreviation_at(utc),
        }
    }

    /// Whether the offset is known without a date: it is fixed, or the zone is an abbreviation, which uses today's offset.
    pub(super) fn is_offset(&self) -> bool {
        !matches!(self.rule, Rule::Named(_) | Rule::Seasonal(_))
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

    /// Creates a zone without a name from a fixed offset, in seconds east of UTC.
    pub(crate) fn at_offset(offset: i32) -> TimeZone {
        TimeZone { name: Cow::Borrowed(""), rule: Rule::Fixed(offset) }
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
        at(match self.rule {
            Rule::Fixed(offset) => offset,
            Rule::Named(zone) => zone.offset_of_local(local),
            Rule::Seasonal(ref zone) => zone.offset_of_local(local),
            Rule::Abbreviated(zone) => {
                let offset = zone.offset_of_local(local);
                zone.abbreviated_offset(&self.name, at(offset)).unwrap_or(offset)
            }
        })
    }
}
