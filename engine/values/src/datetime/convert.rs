//! Casts among dates, times, timestamps and intervals.

use super::{TimeTz, TimeZone, USECS_PER_DAY, checked_timestamp, is_infinite};
use crate::{Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

/// Converts a date to the timestamp of its midnight.
pub(crate) fn date_to_timestamp(date: i32) -> SqlResult<i64> {
    match date {
        i32::MAX => Ok(i64::MAX),
        i32::MIN => Ok(i64::MIN),
        days => i64::from(days)
            .checked_mul(USECS_PER_DAY)
            .and_then(|us| checked_timestamp(us).ok())
            .ok_or_else(|| SqlError::new(sqlstate::DATETIME_OVERFLOW, "date out of range for timestamp")),
    }
}

fn day(us: i64) -> Datum {
    Datum::Date(match us {
        i64::MAX => i32::MAX,
        i64::MIN => i32::MIN,
        us => us.div_euclid(USECS_PER_DAY) as i32,
    })
}

/// Returns the time of day of a timestamp, or NULL for an infinite timestamp.
fn time_of(us: i64) -> Datum {
    if is_infinite(us) { Datum::Null } else { Datum::Time(us.rem_euclid(USECS_PER_DAY)) }
}

/// Casts a date/time value to another date/time type. Returns the value unchanged if there is no such cast.
pub(crate) fn cast_datetime(value: &Datum, to: SqlType, zone: &TimeZone) -> SqlResult<Datum> {
    Ok(match (value, to.oid) {
        (Datum::Date(d), oids::TIMESTAMP) => Datum::Timestamp(date_to_timestamp(*d)?),
        (Datum::Date(d), oids::TIMESTAMPTZ) => Datum::TimestampTz(zone.to_utc(date_to_timestamp(*d)?)),
        (Datum::Timestamp(t), oids::TIMESTAMPTZ) => Datum::TimestampTz(zone.to_utc(*t)),
        (Datum::Timestamp(t), oids::DATE) => day(*t),
        (Datum::Timestamp(t), oids::TIME) => time_of(*t),
        (Datum::TimestampTz(t), oids::TIMESTAMP) => Datum::Timestamp(zone.to_local(*t)),
        (Datum::TimestampTz(t), oids::DATE) => day(zone.to_local(*t)),
        (Datum::TimestampTz(t), oids::TIME) => time_of(zone.to_local(*t)),
        (Datum::TimestampTz(t), oids::TIMETZ) => match time_of(zone.to_local(*t)) {
            Datum::Time(time) => Datum::TimeTz(TimeTz { time, west: -zone.offset_at(*t) }),
            infinite => infinite,
        },
        (Datum::Time(time), oids::INTERVAL) => Datum::Interval(super::Interval::from_micros(*time)),
        (Datum::Time(time), oids::TIMETZ) => {
            let today = zone.to_local(super::now_micros()).div_euclid(USECS_PER_DAY) * USECS_PER_DAY;
            Datum::TimeTz(TimeTz { time: *time, west: -zone.offset_at(zone.to_utc(today + time)) })
        }
        (Datum::TimeTz(time), oids::TIME) => Datum::Time(time.time),
        (Datum::Interval(interval), oids::TIME) if interval.infinite_sign().is_some() => {
            return Err(crate::SqlError::new(
                crate::sqlstate::DATETIME_OVERFLOW,
                "cannot convert infinite interval to time",
            ));
        }
        (Datum::Interval(interval), oids::TIME) => Datum::Time(interval.micros.rem_euclid(USECS_PER_DAY)),
        (same, _) => same.clone(),
    })
}
