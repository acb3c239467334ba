//! Interval type modifiers, such as `interval(3)` and `interval day to hour`, packed as in PostgreSQL.

use super::super::unit::Unit;
use super::{Interval, MONTHS_PER_YEAR};
use crate::SqlType;

const MONTH: i32 = 1 << 1;
const YEAR: i32 = 1 << 2;
const DAY: i32 = 1 << 3;
const HOUR: i32 = 1 << 10;
const MINUTE: i32 = 1 << 11;
const SECOND: i32 = 1 << 12;
/// The field mask of an interval type without a field restriction.
const ALL_FIELDS: i32 = 0x7fff;
const ALL_DIGITS: i32 = 0xffff;

const NAMES: &[(i32, &str)] = &[
    (YEAR, "year"),
    (MONTH, "month"),
    (DAY, "day"),
    (HOUR, "hour"),
    (MINUTE, "minute"),
    (SECOND, "second"),
    (YEAR | MONTH, "year to month"),
    (DAY | HOUR, "day to hour"),
    (DAY | HOUR | MINUTE, "day to minute"),
    (DAY | HOUR | MINUTE | SECOND, "day to second"),
    (HOUR | MINUTE, "hour to minute"),
    (HOUR | MINUTE | SECOND, "hour to second"),
    (MINUTE | SECOND, "minute to second"),
];

/// The field restriction and the fractional-second precision of an interval type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct IntervalFields {
    mask: i32,
    digits: i32,
}

impl IntervalFields {
    /// Unpacks the modifier of an interval type. A type without a modifier has no restriction.
    pub(crate) fn of(ty: SqlType) -> IntervalFields {
        match ty.typmod {
            -1 => IntervalFields { mask: ALL_FIELDS, digits: ALL_DIGITS },
            packed => IntervalFields { mask: (packed >> 16) & 0x7fff, digits: packed & 0xffff },
        }
    }

    /// Returns the type `interval FIELDS (digits)`, where `fields` is text such as `day to second`.
    #[must_use]
    pub fn interval_type(fields: Option<&str>, digits: Option<u64>) -> SqlType {
        let named = fields.and_then(|fields| NAMES.iter().find(|(_, name)| *name == fields));
        let mask = named.map_or(ALL_FIELDS, |(mask, _)| *mask);
        let digits = digits.map_or(ALL_DIGITS, |digits| digits.min(6) as i32);
        SqlType { typmod: (mask << 16) | digits, ..SqlType::INTERVAL }
    }

    /// Returns the interval type with PostgreSQL's bit mask of fields, or `None` if SQL has no such combination.
    #[must_use]
    pub fn type_with_mask(mask: i64, digits: Option<u64>) -> Option<SqlType> {
        if mask == i64::from(ALL_FIELDS) {
            return Some(digits.map_or(SqlType::INTERVAL, |_| IntervalFields::interval_type(None, digits)));
        }
        let (_, fields) = NAMES.iter().find(|(own, _)| i64::from(*own) == mask)?;
        Some(IntervalFields::interval_type(Some(fields), digits))
    }

    /// Returns the modifier as it is written after `interval` in a type name.
    pub(crate) fn type_name_suffix(self) -> String {
        let fields = NAMES.iter().find(|(mask, _)| *mask == self.mask);
        let fields = fields.map(|(_, name)| format!(" {name}")).unwrap_or_default();
        if self.digits == ALL_DIGITS { fields } else { format!("{fields}({})", self.digits) }
    }

    /// Returns the unit of a trailing number that has no explicit unit.
    pub(super) fn last_unit(self) -> Unit {
        let has = |field| self.mask != ALL_FIELDS && self.mask & field != 0;
        match () {
            () if self.mask == ALL_FIELDS || has(SECOND) => Unit::Second,
            () if has(MINUTE) => Unit::Minute,
            () if has(HOUR) => Unit::Hour,
            () if has(DAY) => Unit::Day,
            () if has(MONTH) => Unit::Month,
            () => Unit::Year,
        }
    }

    /// Whether the type is `minute to second`, in which case `1:30` means minutes and seconds.
    pub(super) fn is_minute_to_second(self) -> bool {
        self.mask == MINUTE | SECOND
    }

    /// Applies the modifier to a value: truncates the smaller fields and rounds fractional seconds.
    pub(crate) fn fit(self, of: Interval) -> Interval {
        if of.infinite_sign().is_some() {
            return of;
        }
        let cut = |micros: i64, unit: i64| micros / unit * unit;
        let mut kept = of;
        if self.mask != ALL_FIELDS {
            if self.mask & (DAY | HOUR | MINUTE | SECOND) == 0 {
                (kept.days, kept.micros) = (0, 0);
                if self.mask == YEAR {
                    kept.months = of.months / MONTHS_PER_YEAR * MONTHS_PER_YEAR;
                }
            } else if self.mask == DAY {
                kept.micros = 0;
            } else if self.mask & SECOND == 0 {
                let unit = if self.mask & MINUTE == 0 { 3_600_000_000 } else { 60_000_000 };
                kept.micros = cut(of.micros, unit);
            }
        }
        if self.digits != ALL_DIGITS {
            kept.micros = crate::datetime::round_to_precision(kept.micros, self.digits as u32);
        }
        kept
    }
}
