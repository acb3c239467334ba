//! Conversion between day numbers and dates in the proleptic Gregorian calendar.

use super::EPOCH_DAYS;

/// Converts a date to days since 1970-01-01 (H. Hinnant, "chrono-compatible low-level date algorithms").
pub(super) fn days_from_civil(year: i64, month: u32, day: u32) -> i64 {
    let y = if month <= 2 { year - 1 } else { year };
    let era = y.div_euclid(400);
    let of_era = y.rem_euclid(400);
    let shifted = i64::from((month + 9) % 12);
    let of_year = (153 * shifted + 2) / 5 + i64::from(day) - 1;
    era * 146_097 + of_era * 365 + of_era / 4 - of_era / 100 + of_year - 719_468
}

/// Converts days since 1970-01-01 to year, month and day.
pub(super) fn civil_from_days(days: i64) -> (i64, u32, u32) {
    let z = days + 719_468;
    let era = z.div_euclid(146_097);
    // An era begins on March 1 and has four centuries. These steps count quarters of a day (C. Neri and L. Schneider,
    // "Euclidean affine functions and their application to calendar algorithms").
    let of_era = 4 * (z - era * 146_097) as u32 + 3;
    let of_century = (of_era % 146_097) | 3;
    let of_year = 5 * (of_century % 1461 / 4) + 461;
    let (year, month, day) =
        (100 * (of_era / 146_097) + of_century / 1461, of_year / 153, of_year % 153 / 5 + 1);
    let (year, month) = if month > 12 { (year + 1, month - 12) } else { (year, month) };
    (era * 400 + i64::from(year), month, day)
}

pub(super) fn days_in_month(year: i64, month: u32) -> u32 {
    match month {
        2 if year.rem_euclid(4) == 0 && (year.rem_euclid(100) != 0 || year.rem_euclid(400) == 0) => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

/// Splits a PostgreSQL date into year, month and day. Year 0 is 1 BC.
#[must_use]
pub fn date_parts(date: i32) -> (i64, u32, u32) {
    civil_from_days(i64::from(date) + EPOCH_DAYS)
}

/// Builds a PostgreSQL date from year, month and day. Returns `None` if there is no such day.
pub fn make_date(year: i64, month: u32, day: u32) -> Option<i32> {
    if !(1..=12).contains(&month) || day == 0 || day > days_in_month(year, month) {
        return None;
    }
    i32::try_from(days_from_civil(year, month, day) - EPOCH_DAYS).ok()
}

/// Adds months to a date, clamping the day to the end of the resulting month.
pub(super) fn plus_months(date: i64, months: i32) -> i64 {
    let (year, month, day) = civil_from_days(date + EPOCH_DAYS);
    let month = year * 12 + i64::from(month) - 1 + i64::from(months);
    let (year, month) = (month.div_euclid(12), month.rem_euclid(12) as u32 + 1);
    days_from_civil(year, month, day.min(days_in_month(year, month))) - EPOCH_DAYS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_day_comes_back() {
        for days in (-2_000_000..2_000_000).step_by(997).chain(0..146_097) {
            let (y, m, d) = civil_from_days(days);
            assert!((1..=12).contains(&m) && (1..=days_in_month(y, m)).contains(&d));
            assert_eq!(days_from_civil(y, m, d), days);
        }
    }
}
