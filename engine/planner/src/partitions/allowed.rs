//! Combines the restrictions on one key column, as far as their values are known. The result includes every key that satisfies them.

use std::cmp::Ordering;

use sextant_expr::{Expr, immutable};
use sextant_values::{Datum, SqlType, compare};

use super::condition::Restriction;
use super::value_before_snapshot;
use crate::access::{Bound, Bounds};

/// The most combinations of values or ranges that are examined for several restrictions.
pub(super) const COMBINATIONS_MAX: usize = 10_000;

/// Returns the value of an expression, if it is known yet.
pub(super) type Known<'a> = &'a dyn Fn(&Expr) -> Option<Datum>;

/// An end of an interval: the value, and whether it is inclusive.
pub(super) type End = Option<(Datum, bool)>;

#[derive(Default)]
pub(super) struct Interval {
    pub(super) lower: End,
    pub(super) upper: End,
}

impl Interval {
    /// Returns the part that lies within `range`, if there is one.
    fn narrowed(&self, range: &Bounds, ty: SqlType, known: Known<'_>) -> Option<Interval> {
        let narrowed = |own: &End, bound: &Bound, inward: Ordering| -> Option<End> {
            match bound.as_ref().and_then(|(value, included)| Some((known(value)?, *included))) {
                Some((Datum::Null, _)) => None,
                Some(end) if is_inside(&end.0, own, inward, ty) => Some(Some(end)),
                _ => Some(own.clone()),
            }
        };
        let lower = narrowed(&self.lower, &range.lower, Ordering::Greater)?;
        let upper = narrowed(&self.upper, &range.upper, Ordering::Less)?;
        let has_values = lower.as_ref().is_none_or(|(low, _)| is_inside(low, &upper, Ordering::Less, ty));
        has_values.then_some(Interval { lower, upper })
    }

    fn into_bounds(self) -> Bounds {
        let bound = |end: End| end.map(|(value, included)| (Expr::Const(value), included));
        Bounds { lower: bound(self.lower), upper: bound(self.upper) }
    }

    fn contains(&self, value: &Datum, ty: SqlType) -> bool {
        is_inside(value, &self.lower, Ordering::Greater, ty)
            && is_inside(value, &self.upper, Ordering::Less, ty)
    }
}

fn is_inside(value: &Datum, end: &End, inward: Ordering, ty: SqlType) -> bool {
    end.as_ref().is_none_or(|(limit, included)| {
        compare(value, limit, ty).is_none_or(|order| order == inward || *included && order.is_eq())
    })
}

/// What the known restrictions allow in one key column.
pub(super) struct Allowed {
    ty: SqlType,
    /// The candidates, if a restriction lists them.
    pub(super) values: Option<Vec<Datum>>,
    pub(super) intervals: Vec<Interval>,
    excluded: Vec<Datum>,
    pub(super) allows_null: bool,
}

impl Allowed {
    pub(super) fn new(restrictions: &[Restriction], ty: SqlType, known: Known<'_>) -> Allowed {
        let intervals = vec![Interval::default()];
        let mut allowed = Allowed { ty, values: None, intervals, excluded: Vec::new(), allows_null: true };
        restrictions.iter().for_each(|restriction| allowed.restrict(restriction, known));
        if allowed.excluded.iter().any(Datum::is_null) {
            allowed.excluded.clear();
            allowed.values = Some(Vec::new());
        }
        allowed.excluded.sort_by(|a, b| compare(a, b, ty).unwrap_or(Ordering::Equal));
        allowed
    }

    fn restrict(&mut self, restriction: &Restriction, known: Known<'_>) {
        self.allows_null &= matches!(restriction, Restriction::Null | Restriction::ForElements { .. });
        match restriction {
            Restriction::Null => self.keep_values(vec![Datum::Null]),
            Restriction::OneOf(values) => {
                if let Some(values) = values.iter().map(known).collect::<Option<Vec<_>>>() {
                    self.keep_values(values);
                }
            }
            Restriction::AnyOf(array) => match known(array) {
                Some(Datum::Array(array)) => self.keep_values(array.items.to_vec()),
                Some(Datum::Null) => self.keep_values(Vec::new()),
                _ => {}
            },
            Restriction::NoneOf(values) => self.excluded.extend(values.iter().filter_map(known)),
            Restriction::Within(ranges) => self.keep_ranges(ranges, known),
            Restriction::ForElements { array, requires_all, each } => match known(array) {
                Some(Datum::Array(array)) if *requires_all || array.items.len() == 1 => {
                    for element in array.items.iter() {
                        each.iter().for_each(|one| self.restrict(one, &with_element(element)));
                    }
                }
                Some(Datum::Array(array)) => self.keep_any(&array.items, each),
                Some(Datum::Null) => self.keep_values(Vec::new()),
                _ => {}
            },
        }
    }

    /// Keeps the keys that satisfy `each` for one of the elements.
    fn keep_any(&mut self, elements: &[Datum], each: &[Restriction]) {
        let (mut values, mut ranges, mut allows_null) = (Some(Vec::new()), Vec::new(), false);
        for element in elements {
            let own = Allowed::new(each, self.ty, &with_element(element));
            values = values.zip(own.values).map(|(mut all, own): (Vec<Datum>, _)| {
                all.extend(own);
                all
            });
            if ranges.len() <= COMBINATIONS_MAX {
                ranges.extend(own.intervals.into_iter().map(Interval::into_bounds));
            }
            allows_null |= own.allows_null;
        }
        self.allows_null &= allows_null;
        match values {
            Some(values) => self.keep_values(values),
            None => self.keep_ranges(&ranges, &immutable::constant),
        }
    }

    fn keep_values(&mut self, mut values: Vec<Datum>) {
        let ty = self.ty;
        let order = |a: &Datum, b: &Datum| compare(a, b, ty).unwrap_or_else(|| a.is_null().cmp(&b.is_null()));
        match &mut self.values {
            Some(own) => {
                values.sort_by(order);
                own.retain(|value| values.binary_search_by(|other| order(other, value)).is_ok());
            }
            None => self.values = Some(values),
        }
    }

    fn keep_ranges(&mut self, ranges: &[Bounds], known: Known<'_>) {
        if self.intervals.len() * ranges.len() <= COMBINATIONS_MAX {
            let pairs = self.intervals.iter().flat_map(|own| ranges.iter().map(move |range| (own, range)));
            self.intervals = pairs.filter_map(|(own, range)| own.narrowed(range, self.ty, known)).collect();
        }
    }

    pub(super) fn admits(&self, value: &Datum) -> bool {
        if value.is_null() {
            return self.allows_null;
        }
        let order = |other: &Datum| compare(other, value, self.ty).unwrap_or(Ordering::Less);
        self.intervals.iter().any(|interval| interval.contains(value, self.ty))
            && self.excluded.binary_search_by(order).is_err()
    }
}

fn with_element(element: &Datum) -> impl Fn(&Expr) -> Option<Datum> {
    move |expr: &Expr| value_before_snapshot(expr, std::slice::from_ref(element))
}
