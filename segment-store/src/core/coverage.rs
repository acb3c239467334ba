//! The parts of a segment's log that have been received, as half-open LSN ranges.
//!
//! A batch contains all records of its protection group after `prev_pg`, up to and including `last`. It therefore covers all of
//! `(prev_pg, last]`, and the chain has a hole exactly where no batch covers it.

use std::collections::BTreeMap;

use sextant_redo::Lsn;

/// A set of LSN ranges `(from, to]` that neither overlap nor adjoin.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Coverage {
    spans: BTreeMap<Lsn, Lsn>,
}

impl Coverage {
    /// Adds `(from, to]`.
    pub fn insert(&mut self, from: Lsn, to: Lsn) {
        if from >= to {
            return;
        }
        if let Some(mut last) = self.spans.last_entry()
            && *last.key() <= from
            && from <= *last.get()
        {
            let end = (*last.get()).max(to);
            last.insert(end);
            return;
        }
        self.insert_anywhere(from, to);
    }

    fn insert_anywhere(&mut self, mut from: Lsn, mut to: Lsn) {
        if let Some((&start, &end)) = self.spans.range(..=from).next_back()
            && end >= from
        {
            from = start;
            to = to.max(end);
        }
        while let Some((&start, &end)) = self.spans.range(from..=to).next() {
            self.spans.remove(&start);
            to = to.max(end);
        }
        self.spans.insert(from, to);
    }

    /// True when all of `(from, to]` is covered.
    #[must_use]
    pub fn contains(&self, from: Lsn, to: Lsn) -> bool {
        from >= to || self.spans.range(..=from).next_back().is_some_and(|(_, end)| *end >= to)
    }

    /// Returns the segment complete LSN, which is the end of the range that starts at the beginning of the
    /// log.
    #[must_use]
    pub fn complete_lsn(&self) -> Lsn {
        self.spans.get(&Lsn::ZERO).copied().unwrap_or(Lsn::ZERO)
    }

    /// Returns the LSN up to which the log after `from` has no hole, or `from` itself if no range contains it.
    #[must_use]
    pub fn contiguous_end(&self, from: Lsn) -> Lsn {
        self.spans.range(..=from).next_back().map_or(from, |(_, end)| from.max(*end))
    }

    /// Returns the end of the last range.
    #[must_use]
    pub fn highest_lsn(&self) -> Lsn {
        self.spans.last_key_value().map_or(Lsn::ZERO, |(_, to)| *to)
    }

    /// Iterates over the ranges in order.
    pub fn spans(&self) -> impl Iterator<Item = (Lsn, Lsn)> + '_ {
        self.spans.iter().map(|(from, to)| (*from, *to))
    }

    /// Returns the number of holes below the highest LSN.
    #[must_use]
    pub fn hole_count(&self) -> usize {
        let first_is_missing = self.spans.first_key_value().is_some_and(|(from, _)| *from > Lsn::ZERO);
        self.spans.len().saturating_sub(1) + usize::from(first_is_missing)
    }

    /// Panics when ranges overlap, touch or are empty.
    pub fn check_invariants(&self) {
        let mut before: Option<Lsn> = None;
        for (from, to) in self.spans() {
            assert!(from < to, "empty range ({from}, {to}]");
            assert!(before.is_none_or(|end| end < from), "ranges touch at {from}");
            before = Some(to);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn ranges_join_where_they_touch() {
        let mut known = Coverage::default();
        known.insert(Lsn(0), Lsn(10));
        known.insert(Lsn(20), Lsn(30));
        assert_eq!((known.complete_lsn(), known.highest_lsn(), known.hole_count()), (Lsn(10), Lsn(30), 1));
        known.insert(Lsn(10), Lsn(20));
        assert_eq!((known.complete_lsn(), known.hole_count()), (Lsn(30), 0));
        assert!(known.contains(Lsn(5), Lsn(25)) && !known.contains(Lsn(5), Lsn(31)));
    }

    proptest! {
        #[test]
        fn it_equals_a_set_of_numbers(ranges in proptest::collection::vec((0u64..40, 0u64..12), 0..20)) {
            let (mut known, mut model) = (Coverage::default(), [false; 64]);
            for (from, len) in ranges {
                known.insert(Lsn(from), Lsn(from + len));
                (from + 1..=from + len).for_each(|n| model[n as usize] = true);
                known.check_invariants();
            }
            for n in 1..64u64 {
                prop_assert_eq!(known.contains(Lsn(n - 1), Lsn(n)), model[n as usize]);
            }
            let complete = (1..64).take_while(|n| model[*n]).count() as u64;
            prop_assert_eq!(known.complete_lsn(), Lsn(complete));
        }
    }
}
