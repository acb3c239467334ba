//! What the client of the ledger knows: which rows a point in time must have, and which it may have. Pure.

use std::collections::BTreeSet;

/// The rows of the ledger at one moment.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Rows {
    /// Their commits were acknowledged.
    acknowledged: BTreeSet<i64>,
    /// Their commits were sent and not answered.
    unknown: BTreeSet<i64>,
}

impl Rows {
    pub(super) fn add(&mut self, row: i64, is_acknowledged: bool) {
        if is_acknowledged { &mut self.acknowledged } else { &mut self.unknown }.insert(row);
    }

    /// What is wrong with the rows that were found, if anything.
    pub(super) fn judge(&self, found: &BTreeSet<i64>) -> Option<String> {
        let missing: Vec<_> = self.acknowledged.difference(found).collect();
        let extra: Vec<_> =
            found.difference(&self.acknowledged).filter(|row| !self.unknown.contains(row)).collect();
        let is_wrong = !missing.is_empty() || !extra.is_empty();
        is_wrong.then(|| {
            format!("it lacks the acknowledged rows {missing:?}, and has the rows {extra:?} of another time")
        })
    }
}

/// A time between two commits, and the rows that clients of the ledger saw then.
#[derive(Debug, Clone)]
pub(super) struct Moment {
    /// As the engine wrote it.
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
        let is_right = |found: &[i64]| rows.judge(&found.iter().copied().collect()).is_none();
        assert_eq!([&[1][..], &[1, 2], &[2], &[1, 3]].map(is_right), [true, true, false, false]);
    }
}
