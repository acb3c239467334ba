//! The units of dates, times and intervals, with all the spellings that PostgreSQL accepts.

use std::sync::LazyLock;

use foldhash::HashMap;

use crate::{SqlError, SqlResult, sqlstate};

/// A date/time unit or field name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Unit {
    Microsecond,
    Millisecond,
    Second,
    Minute,
    Hour,
    Day,
    Week,
    Month,
    Quarter,
    Year,
    Decade,
    Century,
    Millennium,
    Timezone,
    TimezoneHour,
    TimezoneMinute,
    Epoch,
    WeekDay,
    IsoWeekDay,
    YearDay,
    IsoYear,
    Julian,
}

/// The duration units, which are also valid in interval literals.
const LENGTHS: &[(Unit, &str)] = &[
    (Unit::Microsecond, "us usec usecs usecond useconds microsecond microseconds microsecon"),
    (Unit::Millisecond, "ms msec msecs msecond mseconds millisecond milliseconds millisecon"),
    (Unit::Second, "s sec secs second seconds"),
    (Unit::Minute, "m min mins minute minutes"),
    (Unit::Hour, "h hr hrs hour hours"),
    (Unit::Day, "d day days"),
    (Unit::Week, "w week weeks"),
    (Unit::Month, "mon mons month months"),
    (Unit::Quarter, "qtr quarter"),
    (Unit::Year, "y yr yrs year years"),
    (Unit::Decade, "dec decs decade decades"),
    (Unit::Century, "c cent century centuries"),
    (Unit::Millennium, "mil mils millennia millennium millenniums"),
];

/// The additional fields that can be extracted from a date or timestamp.
const PARTS: &[(Unit, &str)] = &[
    (Unit::Timezone, "timezone"),
    (Unit::TimezoneHour, "timezone_hour timezone_h"),
    (Unit::TimezoneMinute, "timezone_minute timezone_m"),
    (Unit::Epoch, "epoch"),
    (Unit::WeekDay, "dow"),
    (Unit::IsoWeekDay, "isodow"),
    (Unit::YearDay, "doy"),
    (Unit::IsoYear, "isoyear"),
    (Unit::Julian, "julian jd j"),
];

static UNITS: LazyLock<HashMap<&str, Unit>> = LazyLock::new(|| {
    let all = LENGTHS.iter().chain(PARTS);
    all.flat_map(|(unit, names)| names.split(' ').map(|name| (name, *unit))).collect()
});

impl Unit {
    /// Looks up a duration unit by its lowercase name.
    pub(super) fn duration_unit(word: &str) -> Option<Unit> {
        UNITS.get(word).copied().filter(|unit| LENGTHS.iter().any(|(length, _)| length == unit))
    }

    /// Parses the field argument of EXTRACT or date_trunc().
    pub(crate) fn from_name(word: &str, type_name: &str) -> SqlResult<Unit> {
        if let Some(unit) = UNITS.get(word) {
            return Ok(*unit);
        }
        let word = word.to_ascii_lowercase();
        UNITS.get(&*word).copied().ok_or_else(|| {
            let message = format!("unit \"{word}\" not recognized for type {type_name}");
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
        })
    }

    /// Returns the error for a unit that the type does not support.
    pub(crate) fn unsupported(word: &str, type_name: &str) -> SqlError {
        let message = format!("unit \"{}\" not supported for type {type_name}", word.to_ascii_lowercase());
        SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
    }
}
