//! An ordered map from page to its chain of pending records, optimized for random access.
//!
//! Each leaf covers 64 consecutive page numbers. It holds the existing chains in page order, and a bitmap of the pages that have
//! one. The tree above the leaves therefore has 1/64 of the entries, and a lookup in a segment of a million pages causes few CPU
//! cache misses.
//!
//! Invariants: a leaf has as many chains as set bits, and at least one. No chain is empty.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::vec::Drain;

use sextant_redo::{Lsn, PageId};

use super::PendingRecord;

/// The number of consecutive pages that a leaf covers.
const LEAF: u64 = 64;

/// The pending records of one page, in LSN order. The last LSN is stored inline, so that an append can check the order without a
/// cache miss on the end of the vector.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct PageChain {
    records: Vec<PendingRecord>,
    last: Lsn,
}

impl PageChain {
    /// Appends a record if its LSN is the highest in the chain, and returns the new length. Otherwise returns `None`.
    #[inline]
    pub(super) fn push_if_newest(&mut self, record: PendingRecord) -> Option<usize> {
        (self.last < record.lsn).then(|| {
            self.last = record.lsn;
            self.records.push(record);
            self.records.len()
        })
    }

    /// Inserts a record in LSN order. If a record with that LSN exists, returns it, and overwrites it if `replace` is set.
    pub(super) fn put(&mut self, record: PendingRecord, replace: bool) -> Option<PendingRecord> {
        match self.records.binary_search_by_key(&record.lsn, |known| known.lsn) {
            Ok(at) if replace => Some(std::mem::replace(&mut self.records[at], record)),
            Ok(at) => Some(self.records[at]),
            Err(at) => {
                self.records.insert(at, record);
                self.last = self.last.max(record.lsn);
                None
            }
        }
    }

    /// Removes the first `n` records.
    pub(super) fn take_first(&mut self, n: usize) -> Drain<'_, PendingRecord> {
        self.records.drain(..n)
    }

    pub(super) fn retain(&mut self, keep: impl FnMut(&PendingRecord) -> bool) {
        let mut records = std::mem::take(&mut self.records);
        records.retain(keep);
        *self = records.into();
    }
}

impl From<Vec<PendingRecord>> for PageChain {
    fn from(records: Vec<PendingRecord>) -> PageChain {
        let last = records.last().map_or(Lsn::ZERO, |record| record.lsn);
        PageChain { records, last }
    }
}

impl Deref for PageChain {
    type Target = [PendingRecord];

    fn deref(&self) -> &[PendingRecord] {
        &self.records
    }
}

#[derive(Debug, Clone, Default)]
struct Leaf {
    used: u64,
    chains: Vec<PageChain>,
}

/// An ordered map from page to its pending records.
#[derive(Debug, Clone, Default)]
pub(super) struct Chains {
    leaves: BTreeMap<u64, Leaf>,
}

fn place(page: PageId) -> (u64, u64) {
    (page.0 / LEAF, 1 << (page.0 % LEAF))
}

impl Leaf {
    /// Returns the number of chains in this leaf that precede the page at bitmap position `bit`.
    fn rank(&self, bit: u64) -> usize {
        (self.used & (bit - 1)).count_ones() as usize
    }

    fn get(&self, bit: u64) -> Option<&PageChain> {
        (self.used & bit != 0).then(|| &self.chains[self.rank(bit)])
    }

    /// Returns the chains of this leaf's pages at or after bitmap position `bit`.
    fn from(&self, number: u64, bit: u64) -> impl Iterator<Item = (PageId, &PageChain)> + '_ {
        let mut left = self.used & !(bit - 1);
        self.chains[self.rank(bit)..].iter().map(move |chain| {
            let page = PageId(number * LEAF + u64::from(left.trailing_zeros()));
            left &= left.wrapping_sub(1);
            (page, chain)
        })
    }
}

impl Chains {
    pub(super) fn get(&self, page: PageId) -> Option<&PageChain> {
        let (number, bit) = place(page);
        self.leaves.get(&number)?.get(bit)
    }

    pub(super) fn get_mut(&mut self, page: PageId) -> Option<&mut PageChain> {
        let (number, bit) = place(page);
        let leaf = self.leaves.get_mut(&number)?;
        let at = leaf.rank(bit);
        (leaf.used & bit != 0).then(|| &mut leaf.chains[at])
    }

    /// Inserts a non-empty chain and returns the chain that it replaces.
    pub(super) fn insert(&mut self, page: PageId, chain: PageChain) -> Option<PageChain> {
        debug_assert!(!chain.is_empty());
        let (number, bit) = place(page);
        let leaf = self.leaves.entry(number).or_default();
        let at = leaf.rank(bit);
        if leaf.used & bit != 0 {
            return Some(std::mem::replace(&mut leaf.chains[at], chain));
        }
        leaf.used |= bit;
        leaf.chains.insert(at, chain);
        None
    }

    pub(super) fn remove(&mut self, page: PageId) {
        let (number, bit) = place(page);
        let Some(leaf) = self.leaves.get_mut(&number) else { return };
        if leaf.used & bit != 0 {
            let at = leaf.rank(bit);
            leaf.chains.remove(at);
            leaf.used &= !bit;
        }
        if leaf.used == 0 {
            self.leaves.remove(&number);
        }
    }

    /// Iterates over the chains of the pages at or after `from`, in page order.
    pub(super) fn from(&self, from: PageId) -> impl Iterator<Item = (PageId, &PageChain)> + '_ {
        let (first, bit) = place(from);
        let leaves = self.leaves.range(first..);
        leaves.flat_map(move |(number, leaf)| leaf.from(*number, if *number == first { bit } else { 1 }))
    }

    /// Iterates over all chains in page order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (PageId, &PageChain)> + '_ {
        self.from(PageId(0))
    }

    /// Applies `edit` to every chain and removes the chains that become empty.
    pub(super) fn edit(&mut self, mut edit: impl FnMut(&mut PageChain)) {
        self.leaves.retain(|_, leaf| {
            let (mut left, mut kept) = (leaf.used, leaf.used);
            leaf.chains.retain_mut(|chain| {
                let bit = left & left.wrapping_neg();
                left &= !bit;
                edit(chain);
                if chain.is_empty() {
                    kept &= !bit;
                }
                !chain.is_empty()
            });
            leaf.used = kept;
            kept != 0
        });
    }

    /// Panics if an invariant of this module is violated.
    pub(super) fn check_invariants(&self) {
        for leaf in self.leaves.values() {
            assert_eq!(leaf.used.count_ones() as usize, leaf.chains.len());
            assert!(leaf.used != 0);
            for chain in &leaf.chains {
                assert_eq!(chain.records.last().map(|record| record.lsn), Some(chain.last));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::core::LogAddress;

    fn chain(lsn: u64) -> PageChain {
        let batch = LogAddress::new(1, 4096);
        vec![PendingRecord { lsn: Lsn(lsn), batch, batch_len: 1, offset: 0, len: 1, crc: 0 }].into()
    }

    #[derive(Debug, Clone)]
    enum Step {
        Insert(u64),
        Remove(u64),
        EmptyEvery(u64),
        From(u64),
    }

    fn steps() -> impl Strategy<Value = Vec<Step>> {
        let page = || prop_oneof![0..200u64, (u64::MAX - 70)..=u64::MAX];
        let step = prop_oneof![
            6 => page().prop_map(Step::Insert),
            3 => page().prop_map(Step::Remove),
            1 => (2..5u64).prop_map(Step::EmptyEvery),
            2 => page().prop_map(Step::From),
        ];
        prop::collection::vec(step, 0..200)
    }

    proptest! {
        #[test]
        fn it_is_an_ordered_map(steps in steps()) {
            let (mut chains, mut model) = (Chains::default(), BTreeMap::new());
            for (n, step) in steps.into_iter().enumerate() {
                match step {
                    Step::Insert(page) => {
                        let lsn = n as u64 + 1;
                        let before = model.insert(PageId(page), chain(lsn));
                        prop_assert_eq!(chains.insert(PageId(page), chain(lsn)), before);
                    }
                    Step::Remove(page) => {
                        model.remove(&PageId(page));
                        chains.remove(PageId(page));
                    }
                    Step::EmptyEvery(n) => {
                        model.retain(|_, chain| chain[0].lsn.0 % n != 0);
                        chains.edit(|chain| chain.retain(|record| record.lsn.0 % n != 0));
                    }
                    Step::From(page) => {
                        let found: Vec<_> = chains.from(PageId(page)).map(|(page, chain)| (page, chain.clone())).collect();
                        let wanted: Vec<_> =
                            model.range(PageId(page)..).map(|(page, chain)| (*page, chain.clone())).collect();
                        prop_assert_eq!(found, wanted);
                        prop_assert_eq!(chains.get(PageId(page)), model.get(&PageId(page)));
                        prop_assert_eq!(chains.get_mut(PageId(page)), model.get_mut(&PageId(page)));
                    }
                }
                chains.check_invariants();
            }
            prop_assert!(chains.iter().map(|(page, _)| page).eq(model.keys().copied()));
        }
    }
}
