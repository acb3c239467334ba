//! Dates, times, timestamps and intervals: the calendar, time zones, arithmetic, input and output.
//!
//! A date counts days and a timestamp counts microseconds since 2000-01-01, as in PostgreSQL's binary format. The minimum and
//! maximum integer values represent -infinity and infinity.

mod abbreviation;
mod arithmetic;
mod calendar;
mod convert;
mod fields;
mod input;
mod interval;
mod iso;
pub(crate) mod output;
mod parts;
mod posix_zone;
#[cfg(test)]
mod tests;
mod token;
mod truncate;
mod tzdb;
mod unit;
mod zone;

pub use arithmetic::age;
pub(crate) use arithmetic::{
    date_bin, date_plus_time, infinite_difference, time_plus, timestamp_difference, timestamp_plus_interval,
    timestamptz_plus_interval,
};
pub use calendar::{date_parts, make_date};
pub(crate) use convert::{cast_datetime, date_to_timestamp};
pub(crate) use input::{parse_date, parse_time, parse_timestamp, parse_timestamptz, parse_timetz};
pub use interval::{Interval, IntervalFields};
pub(crate) use interval::{parse_interval, write_interval};
pub(crate) use output::{write_date, write_time, write_timestamp, write_timetz};
pub(crate) use parts::{ExtractedField, date_part, interval_part, iso_week, time_part, timestamp_part};
pub(crate) use truncate::{truncate, truncate_in_zone, truncate_interval};
pub use zone::TimeZone;

use std::cmp::Ordering;

use crate::{SqlError, SqlResult, sqlstate};

/// Microseconds in a day.
pub const USECS_PER_DAY: i64 = 86_400_000_000;
/// 2000-01-01 in days since 1970-01-01.
const EPOCH_DAYS: i64 = 10_957;
/// The Unix time of 2000-01-01, from which timestamps count.
pub const EPOCH_UNIX_SECONDS: i64 = EPOCH_DAYS * 86_400;

/// A time of day with an offset from UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimeTz {
    /// The local time, in microseconds since midnight.
    pub time: i64,
    /// The zone offset in seconds west of UTC, as in PostgreSQL's binary format.
    pub west: i32,
}

impl TimeTz {
    /// Returns the time in microseconds since midnight UTC. The offset can make the result negative or longer than a day.
    #[must_use]
    pub fn utc_micros(self) -> i64 {
        self.time + i64::from(self.west) * 1_000_000
    }

    /// Compares by UTC time, then by zone offset.
    #[must_use]
    pub fn compare(self, other: TimeTz) -> Ordering {
        self.utc_micros().cmp(&other.utc_micros()).then(self.west.cmp(&other.west))
    }
}

pub(crate) fn is_infinite(us: i64) -> bool {
    us == i64::MAX || us == i64::MIN
}

/// Checks that a timestamp is within PostgreSQL's supported range.
pub(crate) fn checked_timestamp(us: i64) -> SqlResult<i64> {
    if (input::FIRST_DAY..input::END_OF_TIMESTAMPS).contains(&us.div_euclid(USECS_PER_DAY)) {
        return Ok(us);
    }
    Err(SqlError::new(sqlstate::DATETIME_OVERFLOW, "timestamp out of range"))
}

/// Checks that a date is within PostgreSQL's supported range.
pub(crate) fn checked_date(days: i64) -> SqlResult<i32> {
    let known = (input::FIRST_DAY..input::END_OF_DATES).contains(&days);
    i32::try_from(days)
        .ok()
        .filter(|_| known)
        .ok_or_else(|| SqlError::new(sqlstate::DATETIME_OVERFLOW, "date out of range"))
}

/// Converts microseconds since the Unix epoch to microseconds since 2000-01-01.
#[must_use]
pub fn unix_to_pg_micros(unix: i64) -> i64 {
    unix - EPOCH_DAYS * USECS_PER_DAY
}

/// Returns the current system time, in microseconds since 2000-01-01 UTC.
#[must_use]
pub fn now_micros() -> i64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    unix_to_pg_micros(i64::try_from(since.as_micros()).unwrap_or(i64::MAX))
}

/// Rounds a timestamp to `digits` fractional digits of a second. Ties round away from zero.
#[must_use]
pub fn round_to_precision(us: i64, digits: u32) -> i64 {
    let unit = 10_i64.pow(6 - digits.min(6));
    if is_infinite(us) || unit == 1 {
        return us;
    }
    let rounded = us.abs().saturating_add(unit / 2) / unit * unit;
    if us < 0 { -rounded } else { rounded }
}
