//! Multiranges, and set operations on sorted lists of ranges. Each operation makes one pass over both lists.

use std::cmp::Ordering;

use super::{Bound, Range};
use crate::SqlType;

/// A value of a multirange type.
#[derive(Debug, Clone, PartialEq)]
pub struct Multirange {
    /// The range subtype: the type of the bounds.
    pub element: SqlType,
    ranges: Vec<Range>,
}

impl Multirange {
    /// Creates the union of `ranges`, sorting them and merging those that overlap or touch.
    #[must_use]
    pub fn new(element: SqlType, mut ranges: Vec<Range>) -> Multirange {
        ranges.sort_by(Range::compare);
        let mut merged: Vec<Range> = Vec::with_capacity(ranges.len());
        for range in ranges {
            let Some((lower, upper)) = &range.bounds else { continue };
            if let Some((_, end)) = merged.last_mut().and_then(|last| last.bounds.as_mut())
                && (lower.compare(end, element).is_le() || end.touches(lower, element))
            {
                if upper.compare(end, element).is_gt() {
                    *end = upper.clone();
                }
                continue;
            }
            merged.push(range);
        }
        Multirange { element, ranges: merged }
    }

    /// Returns the ranges in ascending order.
    #[must_use]
    pub fn ranges(&self) -> &[Range] {
        &self.ranges
    }

    /// Returns the ranges for a caller that keeps them sorted, non-empty and apart.
    pub(crate) fn ranges_mut(&mut self) -> &mut Vec<Range> {
        &mut self.ranges
    }

    /// Compares range by range. If one multirange is a prefix of the other, the shorter sorts first.
    #[must_use]
    pub fn compare(&self, other: &Multirange) -> Ordering {
        let pairs = self.ranges.iter().zip(&other.ranges);
        let by_ranges = pairs.map(|(a, b)| a.compare(b)).find(|order| order.is_ne());
        by_ranges.unwrap_or_else(|| self.ranges.len().cmp(&other.ranges.len()))
    }
}

/// Returns the bounds of a range from a list, which never contains empty ranges.
fn bounds(range: &Range) -> Option<&(Bound, Bound)> {
    range.bounds.as_ref()
}

/// Returns the overall lower and upper bound of a list.
fn ends(list: &[Range]) -> Option<(&Bound, &Bound)> {
    Some((&bounds(list.first()?)?.0, &bounds(list.last()?)?.1))
}

/// Whether two lists of ranges overlap.
pub(crate) fn overlaps(a: &[Range], b: &[Range]) -> bool {
    let (mut a, mut b) = (a, b);
    while let ([first, rest @ ..], [second, others @ ..]) = (a, b) {
        let (Some((low, high)), Some((x, y))) = (bounds(first), bounds(second)) else { return false };
        if high.compare(x, first.element).is_lt() {
            a = rest;
        } else if y.compare(low, first.element).is_lt() {
            b = others;
        } else {
            return true;
        }
    }
    false
}

/// Whether `whole` contains all of `part`.
pub(crate) fn contains(whole: &[Range], part: &[Range]) -> bool {
    let mut whole = whole;
    part.iter().all(|inner| {
        let Some((x, y)) = bounds(inner) else { return true };
        while let [first, rest @ ..] = whole {
            let Some((low, high)) = bounds(first) else { return false };
            if high.compare(y, inner.element).is_ge() {
                return low.compare(x, inner.element).is_le();
            }
            whole = rest;
        }
        false
    })
}

/// Implements `a << b`: whether `a` is strictly left of `b`.
pub(crate) fn is_before(a: &[Range], b: &[Range]) -> bool {
    ends(a).zip(ends(b)).is_some_and(|((_, high), (low, _))| high.compare(low, a[0].element).is_lt())
}

/// Implements `a &< b`: whether `a` does not extend to the right of `b`.
pub(crate) fn does_not_extend_right(a: &[Range], b: &[Range]) -> bool {
    ends(a).zip(ends(b)).is_some_and(|((_, a_end), (_, b_end))| a_end.compare(b_end, a[0].element).is_le())
}

/// Implements `a &> b`: whether `a` does not extend to the left of `b`.
pub(crate) fn does_not_extend_left(a: &[Range], b: &[Range]) -> bool {
    ends(a).zip(ends(b)).is_some_and(|((start, _), (other, _))| start.compare(other, a[0].element).is_ge())
}

/// Implements `a -|- b`: whether one list starts exactly where the other ends.
pub(crate) fn is_adjacent(a: &[Range], b: &[Range]) -> bool {
    ends(a)
        .zip(ends(b))
        .is_some_and(|((low, high), (x, y))| high.touches(x, a[0].element) || y.touches(low, a[0].element))
}

/// Returns the intersection of two lists, in ascending order.
pub(crate) fn intersection(a: &[Range], b: &[Range]) -> Vec<Range> {
    let (mut a, mut b, mut both) = (a, b, Vec::new());
    while let ([first, rest @ ..], [second, others @ ..]) = (a, b) {
        let common = first.intersection(second);
        if common.bounds.is_some() {
            both.push(common);
        }
        match (bounds(first), bounds(second)) {
            (Some((_, high)), Some((_, end))) if high.compare(end, first.element).is_gt() => b = others,
            _ => a = rest,
        }
    }
    both
}

/// Returns `a` minus `b`, in ascending order.
pub(crate) fn difference(a: &[Range], b: &[Range]) -> Vec<Range> {
    let (mut b, mut left) = (b, Vec::new());
    for range in a {
        let (element, Some((low, high))) = (range.element, bounds(range)) else { continue };
        let mut low = low.clone();
        let mut is_open = true;
        while let [cut, others @ ..] = b {
            let Some((x, y)) = bounds(cut) else { break };
            if x.compare(high, element).is_gt() {
                break;
            }
            if y.compare(&low, element).is_ge() {
                if x.compare(&low, element).is_gt() {
                    left.push(Range::between(element, low.clone(), x.flipped()));
                }
                if y.compare(high, element).is_ge() {
                    is_open = false;
                    break;
                }
                low = y.flipped();
            }
            b = others;
        }
        if is_open {
            left.push(Range::between(element, low, high.clone()));
        }
    }
    left
}

impl crate::Datum {
    /// Returns the non-empty ranges of a range or multirange, and none for any other value.
    #[must_use]
    pub fn range_parts(&self) -> &[Range] {
        match self {
            crate::Datum::Range(range) => range.parts(),
            crate::Datum::Multirange(all) => all.ranges(),
            _ => &[],
        }
    }

    /// Whether a range or multirange is not empty, and lies within the union of `periods`.
    #[must_use]
    pub fn is_covered_by(&self, periods: &[crate::Datum]) -> bool {
        let union = || periods.iter().flat_map(Self::range_parts).cloned().collect();
        let own = self.range_parts();
        own.first().is_some_and(|first| contains(Multirange::new(first.element, union()).ranges(), own))
    }

    /// Whether two ranges or multiranges have a value in common.
    #[must_use]
    pub fn overlaps_period(&self, other: &crate::Datum) -> bool {
        overlaps(self.range_parts(), other.range_parts())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::Datum;

    /// Converts a bitmask of the integers 0 to 20 to a multirange.
    fn multirange(bits: u32) -> Multirange {
        let one = |n: i32| {
            Range::new(SqlType::INT4, Bound::lower(Datum::Int4(n), true), Bound::upper(Datum::Int4(n), true))
        };
        let ranges = (0..20).filter(|n| bits & 1 << n != 0).map(|n| one(n).unwrap()).collect();
        Multirange::new(SqlType::INT4, ranges)
    }

    proptest! {
        #[test]
        fn lists_of_ranges_are_sets(a in 0u32..1 << 20, b in 0u32..1 << 20, dense: bool) {
            // Spread the bits to produce longer ranges.
            let a = if dense { a | a << 1 } else { a } & ((1 << 20) - 1);
            let (x, y) = (multirange(a), multirange(b));
            let of = |ranges: Vec<Range>| Multirange { element: SqlType::INT4, ranges };
            prop_assert_eq!(of(intersection(&x.ranges, &y.ranges)), multirange(a & b));
            prop_assert_eq!(of(difference(&x.ranges, &y.ranges)), multirange(a & !b));
            let all = [x.ranges.clone(), y.ranges.clone()].concat();
            prop_assert_eq!(Multirange::new(SqlType::INT4, all), multirange(a | b));
            prop_assert_eq!(overlaps(&x.ranges, &y.ranges), a & b != 0);
            prop_assert_eq!(contains(&x.ranges, &y.ranges), b & !a == 0);
            prop_assert!(contains(&x.ranges, multirange(a & b).ranges()));
        }
    }
}
