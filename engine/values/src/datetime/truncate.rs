//! date_trunc() for timestamps and intervals.

use super::unit::Unit;
use super::{Interval, TimeZone, USECS_PER_DAY, checked_timestamp, date_parts, is_infinite, make_date};
use crate::{SqlResult, SqlType};

/// Returns the first year of the decade, century or millennium (`of` years long) that contains `year`.
fn first_year(year: i64, of: i64) -> i64 {
    if of == 10 { year.div_euclid(10) * 10 } else { (year - 1).div_euclid(of) * of + 1 }
}

fn cut(unit: Unit, us: i64) -> Option<i64> {
    let date = us.div_euclid(USECS_PER_DAY) as i32;
    let (year, month, _) = date_parts(date);
    let to = |step: i64| Some(us - us.rem_euclid(step));
    let day = |day: Option<i32>| day.map(|day| i64::from(day) * USECS_PER_DAY);
    match unit {
        Unit::Microsecond => Some(us),
        Unit::Millisecond => to(1000),
        Unit::Second => to(1_000_000),
        Unit::Minute => to(60_000_000),
        Unit::Hour => to(3_600_000_000),
        Unit::Day => to(USECS_PER_DAY),
        Unit::Week => day(Some(date - (date + 5).rem_euclid(7))),
        Unit::Month => day(make_date(year, month, 1)),
        Unit::Quarter => day(make_date(year, (month - 1) / 3 * 3 + 1, 1)),
        Unit::Year => day(make_date(year, 1, 1)),
        Unit::Decade => day(make_date(first_year(year, 10), 1, 1)),
        Unit::Century => day(make_date(first_year(year, 100), 1, 1)),
        Unit::Millennium => day(make_date(first_year(year, 1000), 1, 1)),
        _ => None,
    }
}

/// Truncates a timestamp to the named unit.
pub(crate) fn truncate(word: &str, us: i64) -> SqlResult<i64> {
    let name = SqlType::TIMESTAMP.name();
    let unit = Unit::from_name(word, name)?;
    let kept =
        cut(unit, if is_infinite(us) { 0 } else { us }).ok_or_else(|| Unit::unsupported(word, name))?;
    if is_infinite(us) { Ok(us) } else { checked_timestamp(kept) }
}

/// Truncates a timestamptz to the named unit, in the local time of `zone`.
pub(crate) fn truncate_in_zone(word: &str, utc: i64, zone: &TimeZone) -> SqlResult<i64> {
    let name = SqlType::TIMESTAMPTZ.name();
    let unit = Unit::from_name(word, name)?;
    let local = zone.to_local(utc);
    let kept = cut(unit, if is_infinite(utc) { 0 } else { local });
    let kept = kept.ok_or_else(|| Unit::unsupported(word, name))?;
    match unit {
        _ if is_infinite(utc) => Ok(utc),
        // For an hour or smaller units, keep the original offset, even when a DST change repeats the hour.
        unit if unit <= Unit::Hour => checked_timestamp(utc - (local - kept)),
        _ => checked_timestamp(zone.to_utc(kept)),
    }
}

/// Truncates an interval to the named unit.
pub(crate) fn truncate_interval(word: &str, of: Interval) -> SqlResult<Interval> {
    let name = SqlType::INTERVAL.name();
    let unit = Unit::from_name(word, name)?;
    let months = |step: i32| Interval { months: of.months / step * step, days: 0, micros: 0 };
    let time = |step: i64| Interval { micros: of.micros / step * step, ..of };
    let truncated = match unit {
        Unit::Millennium => months(12_000),
        Unit::Century => months(1200),
        Unit::Decade => months(120),
        Unit::Year => months(12),
        Unit::Quarter => months(3),
        Unit::Month => months(1),
        Unit::Day => Interval { micros: 0, ..of },
        Unit::Hour => time(3_600_000_000),
        Unit::Minute => time(60_000_000),
        Unit::Second => time(1_000_000),
        Unit::Millisecond => time(1000),
        Unit::Microsecond => of,
        Unit::Week => {
            let error = Unit::unsupported(word, name);
            return Err(error.detail("Months usually have fractional weeks."));
        }
        _ => return Err(Unit::unsupported(word, name)),
    };
    Ok(if of.infinite_sign().is_some() { of } else { truncated })
}
