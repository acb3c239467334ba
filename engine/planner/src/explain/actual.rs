//! The parts of EXPLAIN ANALYZE that report what a node did at run time: the rows that it removed, and the
//! strategies that it chose.

use super::{ExplainOutput, Value};
use crate::{AccessPath, NodeCounter, Scan};

static SEQUENTIAL: AccessPath = AccessPath::Table;

/// The strategies that a join with an index lookup has used.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum JoinStrategy {
    /// The join has not run, so both are possible.
    Undecided,
    Lookups,
    Hash,
    Both,
}

impl JoinStrategy {
    pub(super) fn description(self) -> &'static str {
        match self {
            JoinStrategy::Undecided => "Nested Loop",
            JoinStrategy::Lookups => "chose index lookups",
            JoinStrategy::Hash => "chose a hash table",
            JoinStrategy::Both => "switched between index lookups and a hash table",
        }
    }
}

impl ExplainOutput<'_> {
    /// Returns a counter of the node whose ID is `place`. It is 0 without ANALYZE.
    fn count(&self, place: usize, counter: NodeCounter) -> u64 {
        self.watch.map_or(0, |watch| watch.node_statistics(place).count(counter))
    }

    /// Adds the rows that a condition removed in an average run. As in PostgreSQL, the text format omits the
    /// line if there are none.
    pub(super) fn removed_rows(&mut self, label: &'static str, place: usize, counter: NodeCounter) {
        let Some(seen) = self.watch.map(|watch| watch.node_statistics(place)) else { return };
        let total = seen.count(counter);
        let average = Value::Unquoted(format!("{:.0}", total as f64 / seen.loops().max(1) as f64));
        self.detail(label, average);
        if let Some(operator) = self.last_operator().filter(|_| total == 0) {
            operator.omitted_in_text.push(label);
        }
    }

    /// Adds a node's filter, and the rows that it removed.
    pub(super) fn filter(&mut self, condition: String, place: usize) {
        self.detail("Filter", Value::Text(condition));
        self.removed_rows("Rows Removed by Filter", place, NodeCounter::RemovedByFilter);
        if self.count(place, NodeCounter::VectorizedFilters) > 0 {
            self.detail("Vectorized Filter", Value::Unquoted("true".to_owned()));
        }
    }

    /// Adds the rows that an index found and that failed its conditions.
    pub(super) fn recheck(&mut self, place: usize) {
        self.removed_rows("Rows Removed by Index Recheck", place, NodeCounter::RemovedByRecheck);
    }

    /// Adds a counter, unless it is 0.
    pub(super) fn counter(&mut self, label: &'static str, place: usize, counter: NodeCounter) {
        let count = self.count(place, counter);
        if count > 0 {
            self.detail(label, Value::Unquoted(count.to_string()));
        }
    }

    /// Returns the fallback of a scan if every run has used it.
    pub(super) fn used_fallback<'s>(&self, scan: &'s Scan, place: usize) -> Option<&'s AccessPath> {
        let seen = self.watch?.node_statistics(place);
        if seen.count(NodeCounter::Fallbacks) < seen.loops().max(1) {
            return None;
        }
        match &scan.access {
            AccessPath::Adaptive(_, otherwise) if matches!(**otherwise, AccessPath::Index(_)) => {
                Some(&**otherwise)
            }
            _ => Some(&SEQUENTIAL),
        }
    }

    pub(super) fn join_strategy(&self, place: usize) -> JoinStrategy {
        match (self.count(place, NodeCounter::Lookups), self.count(place, NodeCounter::HashBuilds)) {
            (0, 0) => JoinStrategy::Undecided,
            (_, 0) => JoinStrategy::Lookups,
            (0, _) => JoinStrategy::Hash,
            _ => JoinStrategy::Both,
        }
    }
}
