//! Partition pruning. Constants exclude partitions at plan time, and values known only at run time (parameters, `now()`) exclude
//! more.

use std::cmp::Ordering;
use std::sync::Arc;

use sextant_catalog::{PartitionBound, PartitionEntry, Partitions, RangeLimit, compare_to_range_bound};
use sextant_expr::{Expr, KeyCx, WaitingKeys};
use sextant_values::{Comparison, Datum, SqlResult, compare};

use super::access::{Bound, Bounds};
use super::term::{Term, TermKind, terms};

/// IN lists longer than this are not used for pruning.
const VALUES_MAX: usize = 1000;

/// A condition's restriction on one partition key column.
#[derive(Debug)]
enum Restriction {
    OneOf(Vec<Expr>),
    Within(Vec<Bounds>),
}

/// The restrictions on a table's partition key, and the partitions that remain after plan-time pruning.
#[derive(Debug)]
pub struct PartitionPruning {
    of: Arc<Partitions>,
    /// The restrictions for each key column.
    restrictions: Vec<Vec<Restriction>>,
    /// The indexes of the partitions that the plan reads.
    planned: Vec<usize>,
}

/// Returns the value of an expression, if it is known yet.
type Known<'a> = &'a dyn Fn(&Expr) -> Option<Datum>;

impl PartitionPruning {
    pub(super) fn new(of: &Arc<Partitions>, filters: &[Expr]) -> PartitionPruning {
        let terms: Vec<Term<'_>> = filters.iter().flat_map(terms).collect();
        let restrictions = of.partitioning.keys.iter().map(|key| {
            let own = terms.iter().filter(|term| term.matches_index_column(key));
            own.filter_map(|term| match &term.kind {
                TermKind::Compare(Comparison::Eq, value) => Some(Restriction::OneOf(vec![(*value).clone()])),
                TermKind::Compare(op, value) => {
                    let mut bounds = Bounds::default();
                    bounds.narrow(*op, value);
                    Some(Restriction::Within(vec![bounds]))
                }
                TermKind::In(values) => Some(Restriction::OneOf(values.to_vec())),
                TermKind::Ranges(ranges) => Some(Restriction::Within(ranges.clone())),
                TermKind::AnyOf(_) | TermKind::Null | TermKind::NotNull | TermKind::InSubquery(_) => None,
            })
            .collect()
        });
        let mut pruning =
            PartitionPruning { of: of.clone(), restrictions: restrictions.collect(), planned: Vec::new() };
        if of.is_inheritance {
            pruning.planned = (0..of.children.len()).collect();
            return pruning;
        }
        let constant = |expr: &Expr| match expr {
            Expr::Const(value) => Some(value.clone()),
            _ => None,
        };
        pruning.planned =
            (0..of.children.len()).filter(|n| pruning.may_have(&of.children[*n], &constant)).collect();
        pruning
    }

    /// Returns the indexes of the partitions that the plan reads.
    pub(super) fn planned(&self) -> &[usize] {
        &self.planned
    }

    /// Whether run-time values may prune more partitions.
    pub(super) fn needs_run_time_pruning(&self) -> bool {
        let open = |expr: &Expr| !matches!(expr, Expr::Const(_));
        let end = |bound: &Bound| bound.as_ref().is_some_and(|(value, _)| open(value));
        self.restrictions.iter().flatten().any(|restriction| match restriction {
            Restriction::OneOf(values) => values.iter().any(open),
            Restriction::Within(ranges) => ranges.iter().any(|range| end(&range.lower) || end(&range.upper)),
        })
    }

    /// Returns the values that the executor must compute for [`PartitionPruning::prune_by_keys`].
    pub fn waiting_keys(&self) -> WaitingKeys<'_> {
        let mut keys = WaitingKeys::default();
        for restriction in self.restrictions.iter().flatten() {
            match restriction {
                Restriction::OneOf(values) => values.iter().for_each(|value| keys.add(value)),
                Restriction::Within(ranges) => ranges.iter().for_each(|range| range.add_keys(&mut keys)),
            }
        }
        keys
    }

    /// Prunes at run time. Returns whether each planned partition, in plan order, may contain matching rows.
    pub fn prune_by_keys(&self, cx: &KeyCx<'_>) -> SqlResult<Vec<bool>> {
        // An evaluation error is ignored here. It is raised later, if the expression is evaluated for a row.
        let known = |expr: &Expr| cx.value(expr).ok().map(std::borrow::Cow::into_owned);
        Ok(self.planned.iter().map(|n| self.may_have(&self.of.children[*n], &known)).collect())
    }

    fn may_have(&self, part: &PartitionEntry, known: Known<'_>) -> bool {
        self.of.load_error.is_some() || self.may_go_on(part, &mut Vec::new(), known)
    }

    /// Whether the partition may contain matching rows whose leading key columns equal `prefix`.
    fn may_go_on(&self, part: &PartitionEntry, prefix: &mut Vec<Datum>, known: Known<'_>) -> bool {
        let Some(restrictions) = self.restrictions.get(prefix.len()) else {
            return self.of.partition_for_key(prefix).is_some_and(|found| std::ptr::eq(found, part));
        };
        let fixed = restrictions.iter().find_map(|restriction| match restriction {
            Restriction::OneOf(values) if values.len() <= VALUES_MAX => {
                values.iter().map(known).collect::<Option<Vec<Datum>>>()
            }
            _ => None,
        });
        if let Some(values) = fixed {
            return values.into_iter().filter(|value| !value.is_null()).any(|value| {
                prefix.push(value);
                let may = self.may_go_on(part, prefix, known);
                prefix.pop();
                may
            });
        }
        let ranges: Vec<&[Bounds]> = restrictions
            .iter()
            .filter_map(|restriction| match restriction {
                Restriction::Within(ranges) => Some(&ranges[..]),
                Restriction::OneOf(_) => None,
            })
            .collect();
        match &part.bound {
            PartitionBound::Default | PartitionBound::Hash { .. } | PartitionBound::Unreadable(_) => true,
            PartitionBound::In(values) => values.iter().any(|value| match value {
                // NULL satisfies no comparison.
                Datum::Null => restrictions.is_empty(),
                value => {
                    ranges.iter().all(|ranges| ranges.iter().any(|range| self.is_within(value, range, known)))
                }
            }),
            PartitionBound::Range(from, to) => {
                let end = (&from[..], &to[..]);
                self.may_touch(end, prefix, &ranges, known)
            }
        }
    }

    fn is_within(&self, value: &Datum, range: &Bounds, known: Known<'_>) -> bool {
        let ty = self.of.partitioning.keys[0].ty;
        let meets = |bound: &Bound, wanted: Ordering| {
            let Some((limit, included)) = bound else { return true };
            let Some(limit) = known(limit) else { return true };
            compare(value, &limit, ty).is_some_and(|order| order == wanted || (*included && order.is_eq()))
        };
        meets(&range.lower, Ordering::Greater) && meets(&range.upper, Ordering::Less)
    }

    /// Whether the partition range `from..to` contains keys that start with `prefix` and whose next column lies within `ranges`.
    fn may_touch(
        &self,
        (from, to): (&[RangeLimit], &[RangeLimit]),
        prefix: &[Datum],
        ranges: &[&[Bounds]],
        known: Known<'_>,
    ) -> bool {
        let (keys, at) = (&self.of.partitioning.keys, prefix.len());
        let (above, below) =
            (compare_to_range_bound(prefix, from, keys), compare_to_range_bound(prefix, to, keys));
        if above.is_lt() || below.is_gt() {
            return false;
        }
        let against_next = |value: &Datum, limit: &RangeLimit| {
            compare_to_range_bound(std::slice::from_ref(value), std::slice::from_ref(limit), &keys[at..])
        };
        let touches = |range: &Bounds| {
            let value = |bound: &Bound| {
                let (expr, included) = bound.as_ref()?;
                known(expr).map(|value| (value, *included))
            };
            if let (Some((high, included)), true) = (value(&range.upper), above.is_eq()) {
                let order = against_next(&high, &from[at]);
                if high.is_null() || order.is_lt() || (order.is_eq() && !included) {
                    return false;
                }
            }
            if let (Some((low, _)), true) = (value(&range.lower), below.is_eq()) {
                let order = against_next(&low, &to[at]);
                // The upper bound is exclusive in the last key column.
                if low.is_null() || order.is_gt() || (order.is_eq() && at + 1 == keys.len()) {
                    return false;
                }
            }
            true
        };
        ranges.iter().all(|ranges| ranges.iter().any(touches))
    }
}
