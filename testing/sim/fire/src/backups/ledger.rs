//! The client's record of which ledger rows must exist, and which may exist, at each point in time. Does no I/O.

use std::collections::BTreeSet;

/// The rows of the ledger at one moment.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Rows {
    /// Rows whose commits were acknowledged.
    acknowledged: BTreeSet<i64>,
    /// Rows whose commits were sent but got no response.
    unknown: BTreeSet<i64>,
}

impl Rows {
    pub(super) fn add(&mut self, row: i64, is_acknowledged: bool) {
        if is_acknowledged { &mut self.acknowledged } else { &mut self.unknown }.insert(row);
    }

    /// Returns a description of the missing and unexpected rows in `found`, or `None` if it is correct.
    pub(super) fn check_found(&self, found: &BTreeSet<i64>) -> Option<String> {
        let missing: Vec<_> = self.acknowledged.difference(found).collect();
        let extra: Vec<_> =
            found.difference(&self.acknowledged).filter(|row| !self.unknown.contains(row)).collect();
        let is_wrong = !missing.is_empty() || !extra.is_empty();
        is_wrong.then(|| format!("missing acknowledged rows: {missing:?}; unexpected rows: {extra:?}"))
    }
}

/// A time between two commits, and the rows that clients of the ledger saw then.
#[derive(Debug, Clone)]
pub(super) struct Moment {
    /// The timestamp, in the engine's text format.
    pub(super) time: String,
    pub(super) rows: Rows,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_rows_without_an_answer_may_be_there_or_not() {
        let mut rows = Rows::default();
        rows.add(1, true);
        rows.add(2, false);
        let is_right = |found: &[i64]| rows.check_found(&found.iter().copied().collect()).is_none();
        assert_eq!([&[1][..], &[1, 2], &[2], &[1, 3]].map(is_right), [true, true, false, false]);
    }
}
