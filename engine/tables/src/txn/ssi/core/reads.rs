//! The SIREAD locks of one transaction on one relation, and the writes that conflict with them.

use std::fmt::Debug;
use std::sync::Arc;

use super::Limits;
use super::ranges::{KeyRange, RangeSet};

/// The memory that counts as one range.
const RANGE_BYTES: usize = 200;

/// The condition of a search that no key range describes.
pub(crate) trait KeyPredicate: Debug + Send + Sync {
    /// Whether the search may return a row that has these index keys, which are sorted.
    fn matches(&self, keys: &[Vec<u8>]) -> bool;

    /// Estimates the memory that the condition uses.
    fn memory_bytes(&self) -> usize;
}

#[derive(Debug, Default)]
pub(super) struct ReadSet {
    ranges: RangeSet,
    predicates: Vec<Arc<dyn KeyPredicate>>,
    /// The size of `predicates`, in ranges.
    weight: usize,
}

impl ReadSet {
    /// Returns the size of the set, in ranges.
    pub(super) fn len(&self) -> usize {
        self.ranges.len() + self.weight
    }

    pub(super) fn is_whole_relation(&self) -> bool {
        self.ranges.is_full()
    }

    /// Adds a range. `total` is the size of all sets.
    pub(super) fn add_range(&mut self, range: &KeyRange, total: &mut usize, limits: Limits) {
        let before = self.len();
        self.ranges.insert(range);
        self.apply_limits(before, total, limits);
    }

    pub(super) fn add_predicate(
        &mut self,
        predicate: Arc<dyn KeyPredicate>,
        total: &mut usize,
        limits: Limits,
    ) {
        if !self.is_whole_relation() {
            let before = self.len();
            self.weight += 1 + predicate.memory_bytes() / RANGE_BYTES;
            self.predicates.push(predicate);
            self.apply_limits(before, total, limits);
        }
    }

    pub(super) fn add_all(&mut self, other: &ReadSet, total: &mut usize, limits: Limits) {
        other.ranges.iter().for_each(|range| self.add_range(&range, total, limits));
        other.predicates.iter().for_each(|predicate| self.add_predicate(predicate.clone(), total, limits));
    }

    fn apply_limits(&mut self, before: usize, total: &mut usize, limits: Limits) {
        if self.len() > before && *total >= limits.ranges || self.weight > limits.ranges_of_relation {
            *self = ReadSet::default();
            self.ranges.fill();
        } else if self.ranges.len() > limits.ranges_of_relation {
            self.ranges.coarsen();
        }
        *total = *total + self.len() - before;
    }

    /// Whether a write somewhere in `range` may affect what was read.
    pub(super) fn overlaps(&self, range: &KeyRange) -> bool {
        !self.predicates.is_empty() || self.ranges.overlaps(range)
    }

    /// Whether a row that has gained the index entries `entries`, and now has `keys`, may affect what was read.
    pub(super) fn matches_row(&self, entries: &[KeyRange], keys: &[Vec<u8>]) -> bool {
        self.predicates.iter().any(|predicate| predicate.matches(keys))
            || entries.iter().any(|entry| self.ranges.overlaps(entry))
    }
}
