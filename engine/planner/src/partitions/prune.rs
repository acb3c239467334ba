//! Finds the partitions of one level that may have rows for a condition. Key values, and ranges of range partitions, take a binary
//! search.

use std::cmp::Ordering;
use std::ops::Range;

use sextant_catalog::{
    PartitionBound, PartitionEntry, Partitions, RangeLimit, Strategy, compare_range_bounds,
    compare_to_range_bound,
};
use sextant_values::Datum;

use super::allowed::{Allowed, COMBINATIONS_MAX, End, Interval, Known};
use super::condition::KeyCondition;
use super::positions::Positions;

/// Returns the positions in `of.children` of the partitions that may have matching rows.
pub(super) fn matching(of: &Partitions, condition: &KeyCondition, known: Known<'_>) -> Positions {
    if !of.can_prune() {
        return Positions::from_ranges(Some(0..of.children.len()));
    }
    if condition.guards.iter().filter_map(known).any(|value| !value.is_true()) {
        return Positions::default();
    }
    let columns = condition.columns.iter().zip(&of.partitioning.keys);
    let columns: Vec<Allowed> = columns.map(|(own, key)| Allowed::new(own, key.ty, known)).collect();
    let mut search = Search { of, prefix: Vec::new(), found: Vec::new() };
    search.add_columns(&columns, 1);
    condition.disjunctions.iter().fold(Positions::from_ranges(search.found), |kept, branches| {
        kept.intersection(&Positions::union(branches.iter().map(|branch| matching(of, branch, known))))
    })
}

struct Search<'a> {
    of: &'a Partitions,
    /// The values of the leading key columns.
    prefix: Vec<Datum>,
    found: Vec<Range<usize>>,
}

impl Search<'_> {
    /// Adds the partitions for the keys that begin with the prefix, which is one of `prefixes`.
    fn add_columns(&mut self, rest: &[Allowed], prefixes: usize) {
        let of = self.of;
        let Some((next, rest)) = rest.split_first() else {
            return self.found.extend(of.position_for_key(&self.prefix).map(|n| n..n + 1));
        };
        if let Some(values) = &next.values
            && (prefixes == 1 || values.len() == 1 || prefixes * values.len() <= COMBINATIONS_MAX)
        {
            for value in values.iter().filter(|value| next.admits(value)) {
                self.prefix.push(value.clone());
                self.add_columns(rest, prefixes * values.len());
                self.prefix.pop();
            }
            return;
        }
        match of.partitioning.strategy {
            _ if next.intervals.is_empty() => {}
            Strategy::Hash => self.found.push(0..of.children.len()),
            Strategy::List => {
                let may_match = |n: &usize| match &of.children[*n].bound {
                    PartitionBound::In(values) => values.iter().any(|value| next.admits(value)),
                    _ => true,
                };
                self.found.extend((0..of.children.len()).filter(may_match).map(|n| n..n + 1));
            }
            Strategy::Range => {
                // A key with a NULL belongs to the default partition.
                let mut is_covered = !self.prefix.iter().any(Datum::is_null);
                if is_covered {
                    next.intervals.iter().for_each(|interval| is_covered &= self.add_interval(interval));
                }
                if !is_covered || next.allows_null || !rest.is_empty() {
                    self.found.extend(of.default_position().map(|n| n..n + 1));
                }
            }
        }
    }

    /// Adds the range partitions that overlap an interval of the column after the prefix. Returns whether they cover it, provided
    /// that the column is the last.
    fn add_interval(&mut self, Interval { lower, upper }: &Interval) -> bool {
        let (of, prefix) = (self.of, &self.prefix);
        let (keys, at) = (&of.partitioning.keys, prefix.len());
        // Compares an end of the interval with a bound.
        let order = |end: &End, open: (RangeLimit, Ordering), limits: &[RangeLimit]| {
            compare_to_range_bound(prefix, limits, keys).then_with(|| match end {
                Some((value, _)) => {
                    compare_to_range_bound(std::slice::from_ref(value), &limits[at..], &keys[at..])
                }
                None if limits[at] == open.0 => Ordering::Equal,
                None => open.1,
            })
        };
        let start = |limits: &[RangeLimit]| order(lower, (RangeLimit::Least, Ordering::Less), limits);
        let ends_before = |limits: &[RangeLimit]| {
            let order = order(upper, (RangeLimit::Greatest, Ordering::Greater), limits);
            order.is_lt() || order.is_eq() && !matches!(upper, Some((_, true)))
        };
        let is_earlier = |to: &[RangeLimit]| {
            let order = start(to);
            order.is_gt() || order.is_eq() && (at + 1 == keys.len() || matches!(lower, Some((_, false))))
        };
        let first = of.children.partition_point(|part| range_of(part).is_some_and(|(_, to)| is_earlier(to)));
        let count = of.children[first..]
            .partition_point(|part| range_of(part).is_some_and(|(from, _)| !ends_before(from)));
        let ranges = || of.children[first..first + count].iter().filter_map(range_of);
        let is_covered = ranges().next().is_some_and(|(from, _)| start(from).is_ge())
            && ranges().next_back().is_some_and(|(_, to)| ends_before(to))
            && ranges().zip(ranges().skip(1)).all(|(a, b)| compare_range_bounds(a.1, b.0, keys).is_eq());
        self.found.push(first..first + count);
        is_covered
    }
}

fn range_of(part: &PartitionEntry) -> Option<(&[RangeLimit], &[RangeLimit])> {
    match &part.bound {
        PartitionBound::Range(from, to) => Some((from, to)),
        _ => None,
    }
}
