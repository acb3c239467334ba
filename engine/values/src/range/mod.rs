//! Ranges and multiranges.
//!
//! | module | purpose |
//! | --- | --- |
//! | this module | ranges, their bounds and their canonical form |
//! | `set` | multiranges, and set operations on sorted lists of ranges |
//! | `text`, `binary` | input and output |
//!
//! Invariants: a built-in integer or date range has an inclusive lower bound and an exclusive upper bound, so equal ranges have equal
//! bounds. The ranges of a multirange are sorted and non-empty, and they neither overlap nor touch.

mod binary;
mod set;
mod text;

use std::cmp::Ordering;

use crate::compare::compare_by_ref;
use crate::types::FIRST_USER_RANGE_OID;
use crate::{Datum, SqlError, SqlResult, SqlType, compare, sqlstate};

pub(crate) use binary::{decode, encode};
pub use set::Multirange;
pub(crate) use set::{
    contains, difference, does_not_extend_left, does_not_extend_right, intersection, is_adjacent, is_before,
    overlaps,
};
pub(crate) use text::{parse, write};

/// The lower or upper bound of a range.
#[derive(Debug, Clone, PartialEq)]
pub struct Bound {
    /// The bound value, or `None` if the range is unbounded on this side.
    pub value: Option<Datum>,
    /// Whether the bound value belongs to the range.
    pub inclusive: bool,
    is_lower: bool,
}

impl Bound {
    /// Creates a lower bound. NULL means unbounded.
    #[must_use]
    pub fn lower(value: Datum, inclusive: bool) -> Bound {
        Bound {
            inclusive: inclusive && !value.is_null(),
            value: Some(value).filter(|v| !v.is_null()),
            is_lower: true,
        }
    }

    /// Creates an upper bound. NULL means unbounded.
    #[must_use]
    pub fn upper(value: Datum, inclusive: bool) -> Bound {
        Bound { is_lower: false, ..Bound::lower(value, inclusive) }
    }

    /// Returns the complementary bound at the same value, which starts or ends the adjacent range.
    fn flipped(&self) -> Bound {
        Bound { value: self.value.clone(), inclusive: !self.inclusive, is_lower: !self.is_lower }
    }

    /// Compares bounds like `range_cmp_bounds`: an exclusive bound lies just next to its value.
    fn compare(&self, other: &Bound, element: SqlType) -> Ordering {
        let beside = |bound: &Bound| match (bound.inclusive, bound.is_lower) {
            (true, _) => 0,
            (false, true) => 1,
            (false, false) => -1,
        };
        let end = |bound: &Bound| if bound.is_lower { -1 } else { 1 };
        match (&self.value, &other.value) {
            (Some(a), Some(b)) => compare_by_ref(a, b, &element)
                .unwrap_or(Ordering::Equal)
                .then_with(|| beside(self).cmp(&beside(other))),
            (None, None) => end(self).cmp(&end(other)),
            (None, Some(_)) => end(self).cmp(&0),
            (Some(_), None) => 0.cmp(&end(other)),
        }
    }

    /// Whether this upper bound is adjacent to `lower`, with neither a gap nor an overlap.
    fn touches(&self, lower: &Bound, element: SqlType) -> bool {
        match (&self.value, &lower.value) {
            (Some(a), Some(b)) => {
                self.inclusive != lower.inclusive && compare(a, b, element).is_some_and(Ordering::is_eq)
            }
            _ => false,
        }
    }
}

/// A value of a range type.
#[derive(Debug, Clone, PartialEq)]
pub struct Range {
    /// The range subtype: the type of the bounds.
    pub element: SqlType,
    /// The lower and upper bound, or `None` for the empty range.
    pub bounds: Option<(Bound, Bound)>,
}

impl Range {
    /// Returns the empty range.
    #[must_use]
    pub fn empty(element: SqlType) -> Range {
        Range { element, bounds: None }
    }

    /// Creates the range between two bounds, in canonical form.
    pub fn new(element: SqlType, lower: Bound, upper: Bound) -> SqlResult<Range> {
        match Range::as_given(element, lower, upper)?.bounds {
            Some((lower, upper)) => {
                Ok(Range::between(element, canonical(lower, true)?, canonical(upper, false)?))
            }
            None => Ok(Range::empty(element)),
        }
    }

    /// Creates a value of the range type `ty`. User-defined range types have no canonical form.
    pub(crate) fn of_type(ty: SqlType, lower: Bound, upper: Bound) -> SqlResult<Range> {
        let element = subtype(ty)?;
        if ty.is_user_range() {
            Range::as_given(element, lower, upper)
        } else {
            Range::new(element, lower, upper)
        }
    }

    /// Creates the range between two bounds and keeps them as they are.
    pub(crate) fn as_given(element: SqlType, lower: Bound, upper: Bound) -> SqlResult<Range> {
        if let (Some(low), Some(high)) = (&lower.value, &upper.value) {
            match compare(low, high, element) {
                Some(Ordering::Greater) => {
                    let message = "range lower bound must be less than or equal to range upper bound";
                    return Err(SqlError::new(sqlstate::DATA_EXCEPTION, message));
                }
                Some(Ordering::Equal) if !(lower.inclusive && upper.inclusive) => {
                    return Ok(Range::empty(element));
                }
                _ => {}
            }
        }
        Ok(Range { element, bounds: Some((lower, upper)) })
    }

    /// Creates a range from bounds that are already canonical. The range is empty if they cross.
    fn between(element: SqlType, lower: Bound, upper: Bound) -> Range {
        let bounds = upper.compare(&lower, element).is_ge().then_some((lower, upper));
        Range { element, bounds }
    }

    /// Compares ranges: the empty range first, then by lower bound, then by upper bound.
    #[must_use]
    pub fn compare(&self, other: &Range) -> Ordering {
        match (&self.bounds, &other.bounds) {
            (Some((a, b)), Some((x, y))) => {
                a.compare(x, self.element).then_with(|| b.compare(y, self.element))
            }
            (a, b) => a.is_some().cmp(&b.is_some()),
        }
    }

    /// Whether the range ends before `value`.
    pub(crate) fn is_below(&self, value: &Datum) -> bool {
        let start = Bound::lower(value.clone(), true);
        self.bounds.as_ref().is_none_or(|(_, upper)| upper.compare(&start, self.element).is_lt())
    }

    /// Whether the range contains `value`.
    pub(crate) fn contains_value(&self, value: &Datum) -> bool {
        let start = Bound::lower(value.clone(), true);
        let is_in = |(lower, upper): &(Bound, Bound)| {
            lower.compare(&start, self.element).is_le() && upper.compare(&start, self.element).is_ge()
        };
        self.bounds.as_ref().is_some_and(is_in)
    }

    /// Returns the range as a one-element slice, or an empty slice if the range is empty.
    pub(crate) fn parts(&self) -> &[Range] {
        if self.bounds.is_some() { std::slice::from_ref(self) } else { &[] }
    }

    /// Returns the union. A gap between the ranges is an error, unless `merges` is set, in which case the result includes the gap.
    pub(crate) fn union(&self, other: &Range, merges: bool) -> SqlResult<Range> {
        let (Some((a, b)), Some((x, y))) = (&self.bounds, &other.bounds) else {
            return Ok(if self.bounds.is_some() { self.clone() } else { other.clone() });
        };
        let element = self.element;
        let meets =
            set::overlaps(self.parts(), other.parts()) || b.touches(x, element) || y.touches(a, element);
        if !merges && !meets {
            let message = "result of range union would not be contiguous";
            return Err(SqlError::new(sqlstate::DATA_EXCEPTION, message));
        }
        let lower = if a.compare(x, element).is_le() { a } else { x };
        let upper = if b.compare(y, element).is_ge() { b } else { y };
        Ok(Range::between(element, lower.clone(), upper.clone()))
    }

    pub(crate) fn intersection(&self, other: &Range) -> Range {
        let (Some((a, b)), Some((x, y))) = (&self.bounds, &other.bounds) else {
            return Range::empty(self.element);
        };
        let lower = if a.compare(x, self.element).is_ge() { a } else { x };
        let upper = if b.compare(y, self.element).is_le() { b } else { y };
        Range::between(self.element, lower.clone(), upper.clone())
    }

    /// Returns this range minus `other`. Fails if the result would not be contiguous.
    pub(crate) fn difference(&self, other: &Range) -> SqlResult<Range> {
        let mut left = set::difference(self.parts(), other.parts());
        if left.len() > 1 {
            let message = "result of range difference would not be contiguous";
            return Err(SqlError::new(sqlstate::DATA_EXCEPTION, message));
        }
        Ok(left.pop().unwrap_or_else(|| Range::empty(self.element)))
    }
}

/// Canonicalizes an integer or date bound, so that lower bounds are inclusive and upper bounds exclusive.
fn canonical(bound: Bound, includes: bool) -> SqlResult<Bound> {
    if bound.inclusive == includes {
        return Ok(bound);
    }
    let next = match &bound.value {
        Some(Datum::Int4(n)) => {
            Datum::Int4(n.checked_add(1).ok_or_else(|| SqlError::out_of_range("integer"))?)
        }
        Some(Datum::Int8(n)) => {
            Datum::Int8(n.checked_add(1).ok_or_else(|| SqlError::out_of_range("bigint"))?)
        }
        Some(Datum::Date(d)) if !matches!(*d, i32::MIN | i32::MAX) => {
            if Some(*d) == crate::make_date(5_874_897, 12, 31) {
                return Err(SqlError::new(crate::sqlstate::DATETIME_OVERFLOW, "date out of range"));
            }
            Datum::Date(d + 1)
        }
        _ => return Ok(bound),
    };
    Ok(Bound { value: Some(next), inclusive: includes, ..bound })
}

/// The built-in range types, each with its multirange type and subtype.
static TYPES: [(SqlType, SqlType, SqlType); 6] = [
    (SqlType::INT4RANGE, SqlType::INT4MULTIRANGE, SqlType::INT4),
    (SqlType::INT8RANGE, SqlType::INT8MULTIRANGE, SqlType::INT8),
    (SqlType::NUMRANGE, SqlType::NUMMULTIRANGE, SqlType::NUMERIC),
    (SqlType::DATERANGE, SqlType::DATEMULTIRANGE, SqlType::DATE),
    (SqlType::TSRANGE, SqlType::TSMULTIRANGE, SqlType::TIMESTAMP),
    (SqlType::TSTZRANGE, SqlType::TSTZMULTIRANGE, SqlType::TIMESTAMPTZ),
];

/// The bits of a user-defined range type's OID below its subtype: a serial number and the multirange flag.
const SERIAL_BITS: u32 = 15;

/// Returns the subtype of a range or multirange type.
fn subtype(ty: SqlType) -> SqlResult<SqlType> {
    let element = ty.range_element().or_else(|| ty.multirange_element());
    element.ok_or_else(|| SqlError::internal(format!("type {} is not a range type", ty.oid)))
}

impl SqlType {
    /// The number of range types that one database can define for each subtype.
    pub const USER_RANGES_PER_SUBTYPE: u32 = 1 << (SERIAL_BITS - 1);

    /// Returns the user-defined range type with this built-in subtype and a serial number, which wraps around.
    #[must_use]
    pub fn user_range_type(self, serial: u32) -> SqlType {
        let serial = serial % SqlType::USER_RANGES_PER_SUBTYPE;
        SqlType::from_oid_unchecked(FIRST_USER_RANGE_OID + (self.oid << SERIAL_BITS) + (serial << 1))
    }

    /// Returns the range type, multirange type and subtype that belong to this range or multirange type.
    #[must_use]
    pub fn range_family(self) -> Option<(SqlType, SqlType, SqlType)> {
        if !self.is_user_range() {
            let mut all = TYPES.iter();
            return all
                .find(|(range, multirange, _)| range.oid == self.oid || multirange.oid == self.oid)
                .copied();
        }
        let element = SqlType::from_oid((self.oid - FIRST_USER_RANGE_OID) >> SERIAL_BITS)?;
        Some((SqlType::from_oid_unchecked(self.oid & !1), SqlType::from_oid_unchecked(self.oid | 1), element))
    }

    /// Returns the subtype of a range type.
    #[must_use]
    pub fn range_element(self) -> Option<SqlType> {
        self.range_family().filter(|(range, ..)| range.oid == self.oid).map(|(.., element)| element)
    }

    /// Returns the subtype of a multirange type.
    #[must_use]
    pub fn multirange_element(self) -> Option<SqlType> {
        self.range_family()
            .filter(|(_, multirange, _)| multirange.oid == self.oid)
            .map(|(.., element)| element)
    }

    /// Returns the built-in range type that has this subtype.
    #[must_use]
    pub fn range_type(self) -> Option<SqlType> {
        TYPES.iter().find(|(.., element)| element.oid == self.oid).map(|(range, ..)| *range)
    }

    /// Returns the built-in multirange type that has this subtype.
    #[must_use]
    pub fn multirange_type(self) -> Option<SqlType> {
        TYPES.iter().find(|(.., element)| element.oid == self.oid).map(|(_, multirange, _)| *multirange)
    }
}
