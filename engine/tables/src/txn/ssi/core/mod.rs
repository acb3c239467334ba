//! The SSI state machine, which tracks reads and rw-conflicts and decides which transactions must abort. It is deterministic: it
//! uses no clock, lock or randomness.
//!
//! A read is a key range of a relation, in row ids for a table and in entries for an index. It can cover a row, a gap or the whole
//! relation. Too many ranges are promoted to fewer, wider ones ([`Limits`]), which may cause unnecessary aborts but never misses a
//! conflict. A search of a GiST or GIN index is kept as its condition instead, and too many of those become the whole index.
//!
//! Invariants: `kept` holds exactly the committed transactions other than the summary, and `running` holds the uncommitted ones.
//! Every edge is recorded at both ends. `ranges` is the total number of read ranges.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod danger;
mod entry;
mod ranges;
mod reads;
mod retention;
mod safe;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sextant_redo::Lsn;

use self::entry::{Entry, Phase};
pub(crate) use self::ranges::KeyRange;
use self::ranges::RangeSet;
pub(crate) use self::reads::KeyPredicate;
use self::reads::ReadSet;
use self::safe::SafetyCheck;
pub(crate) use self::safe::{Safety, SafetyCheckId};
use crate::txn::TxId;

/// The id of a serializable transaction, named after PostgreSQL's `SERIALIZABLEXACT`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Sxact(u64);

impl Sxact {
    /// The entry that summarizes old committed transactions.
    const SUMMARY: Sxact = Sxact(0);
}

/// A serialization failure: the operation must be rolled back (40001).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SerializationFailure;

/// The limits on the memory that SSI uses.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// The maximum number of read ranges per transaction and relation. Beyond it, adjacent ranges are merged.
    pub(crate) ranges_of_relation: usize,
    /// The maximum total number of read ranges. Beyond it, a new range is promoted to the whole relation.
    pub(crate) ranges: usize,
    /// The maximum number of retained committed transactions. Beyond it, the oldest are summarized.
    pub(crate) kept: usize,
}

impl Default for Limits {
    /// At about 200 bytes per range, the defaults allow 20 MB.
    fn default() -> Limits {
        Limits { ranges_of_relation: 512, ranges: 100_000, kept: 1_000 }
    }
}

/// The reads and rw-conflicts of all tracked serializable transactions.
#[derive(Debug, Default)]
pub(crate) struct Ssi {
    limits: Limits,
    txns: BTreeMap<Sxact, Entry>,
    /// The ids with which each transaction writes, as a bit mask for each group of 64.
    ids: BTreeMap<(u64, Sxact), u64>,
    /// A superset of the ids of the old transactions that were merged into the summary entry.
    summed_ids: RangeSet,
    /// The uncommitted transactions, ordered by snapshot.
    running: BTreeSet<(Lsn, Sxact)>,
    /// The retained committed transactions, ordered by the LSN at which they finished.
    kept: BTreeSet<(Lsn, Sxact)>,
    /// The snapshots that await the safe-snapshot check.
    deferred: BTreeMap<SafetyCheckId, SafetyCheck>,
    /// The LSN of the newest snapshot so far, which is a lower bound for all future snapshots.
    newest: Lsn,
    last: u64,
    order: u64,
    ranges: usize,
}

impl Ssi {
    pub(crate) fn new(limits: Limits) -> Ssi {
        Ssi { limits, ..Ssi::default() }
    }

    /// Registers a transaction, whose snapshot must not be below any earlier one. Returns `None` if it needs no tracking, because
    /// it is read-only and all writers finished before its snapshot.
    pub(crate) fn begin(&mut self, snapshot: Lsn, read_only: bool) -> Option<Sxact> {
        self.newest = self.newest.max(snapshot);
        self.forget();
        let is_over = |entry: &Entry| entry.read_only || entry.is_over_at(snapshot);
        if read_only && self.txns.values().all(is_over) {
            return None;
        }
        Some(self.insert(Entry::new(snapshot, read_only, Phase::Active)))
    }

    fn insert(&mut self, entry: Entry) -> Sxact {
        self.last += 1;
        let id = Sxact(self.last);
        self.running.insert((entry.snapshot, id));
        self.txns.insert(id, entry);
        id
    }

    /// Registers a transaction that was prepared before a restart. Its conflicts are lost, so, as in PostgreSQL, it is assumed to
    /// have missed an earlier commit. It counts as having read all of the relations `reads`.
    pub(crate) fn recover(&mut self, snapshot: Lsn, ids: impl Iterator<Item = TxId>, reads: &[u32]) -> Sxact {
        self.order += 1;
        let mut entry = Entry::new(snapshot, false, Phase::Prepared { order: self.order });
        entry.note_missed_before(0);
        for relation in reads {
            entry.reads.entry(*relation).or_default().add_range(
                &KeyRange::all(),
                &mut self.ranges,
                self.limits,
            );
        }
        let me = self.insert(entry);
        ids.for_each(|id| self.writes_as(me, id));
        me
    }

    pub(crate) fn relations_read(&self, me: Sxact) -> Vec<u32> {
        self.txns.get(&me).map(|entry| entry.reads.keys().copied().collect()).unwrap_or_default()
    }

    /// Records that `me` writes with the transaction id `id`.
    pub(crate) fn writes_as(&mut self, me: Sxact, id: TxId) {
        if let Some(entry) = self.txns.get_mut(&me) {
            let (group, bit) = (id.0 / 64, 1 << (id.0 % 64));
            match entry.ids.last_mut() {
                Some((last, mask)) if *last == group => *mask |= bit,
                _ => entry.ids.push((group, bit)),
            }
            *self.ids.entry((group, me)).or_default() |= bit;
        }
    }

    fn writer_with(&self, id: TxId) -> Option<Sxact> {
        let mut group = self.ids.range((id.0 / 64, Sxact(0))..=(id.0 / 64, Sxact(u64::MAX)));
        group.find(|(_, mask)| **mask & 1 << (id.0 % 64) != 0).map(|((_, writer), _)| *writer)
    }

    fn go_on(&self, me: Sxact) -> Result<(), SerializationFailure> {
        if self.txns.get(&me).is_some_and(Entry::is_doomed) { Err(SerializationFailure) } else { Ok(()) }
    }

    /// Records that `me` is about to read a key range of a relation.
    pub(crate) fn read(
        &mut self,
        me: Sxact,
        relation: u32,
        range: &KeyRange,
    ) -> Result<(), SerializationFailure> {
        self.go_on(me)?;
        if let Some(entry) = self.txns.get_mut(&me) {
            entry.reads.entry(relation).or_default().add_range(range, &mut self.ranges, self.limits);
        }
        Ok(())
    }

    /// Records that `me` is about to search an index.
    pub(crate) fn search(
        &mut self,
        me: Sxact,
        index: u32,
        predicate: Arc<dyn KeyPredicate>,
    ) -> Result<(), SerializationFailure> {
        self.go_on(me)?;
        if let Some(entry) = self.txns.get_mut(&me) {
            entry.reads.entry(index).or_default().add_predicate(predicate, &mut self.ranges, self.limits);
        }
        Ok(())
    }

    /// Returns the entry that stands for the writer `id`, if that may be a serializable transaction which still matters.
    pub(crate) fn possible_writer(&self, id: TxId) -> Option<Sxact> {
        let summed =
            || self.summed_ids.overlaps(&KeyRange::numbers(id.0..id.0 + 1)).then_some(Sxact::SUMMARY);
        self.writer_with(id).or_else(summed)
    }

    /// Records that `me` skipped a row version that transaction `by` wrote and that is too new for its snapshot.
    pub(crate) fn skipped_version(&mut self, me: Sxact, by: TxId) -> Result<(), SerializationFailure> {
        self.go_on(me)?;
        let Some(writer) = self.possible_writer(by).filter(|writer| *writer != me) else {
            return Ok(());
        };
        let (Some(reader), Some(w)) = (self.txns.get(&me), self.txns.get(&writer)) else { return Ok(()) };
        // A read-only transaction is serialized at its snapshot, so a writer whose snapshot is not older comes after it in the
        // serial order.
        let behind = reader.read_only && writer != Sxact::SUMMARY && w.snapshot >= reader.snapshot;
        if behind || w.is_doomed() || w.is_over_at(reader.snapshot) {
            return Ok(());
        }
        self.conflict(me, writer, me)
    }

    /// Records that `me` has written in a key range of a relation, and adds a conflict for each concurrent reader of it.
    pub(crate) fn wrote(
        &mut self,
        me: Sxact,
        relation: u32,
        range: &KeyRange,
    ) -> Result<(), SerializationFailure> {
        self.conflict_with_readers(me, relation, |_, _, set| set.overlaps(range))
    }

    /// Like [`Ssi::wrote`], for a row whose previous version `replaced` wrote. A reader of the row that has a conflict with that
    /// transaction needs none with `me`, which follows it in any serial order. As in PostgreSQL, a table scan still gets one.
    pub(crate) fn replaced_version(
        &mut self,
        me: Sxact,
        table: u32,
        row: &KeyRange,
        replaced: TxId,
    ) -> Result<(), SerializationFailure> {
        let earlier = self.writer_with(replaced).filter(|earlier| *earlier != me);
        self.conflict_with_readers(me, table, |id, reader, set| {
            let is_ordered = earlier.is_some_and(|earlier| reader.conflicts_out.contains(&earlier));
            set.overlaps(row) && (!is_ordered || id == Sxact::SUMMARY || set.is_whole_relation())
        })
    }

    /// Like [`Ssi::wrote`], for a row that has gained `entries` in an index, where it now has the sorted `keys`.
    pub(crate) fn wrote_keys(
        &mut self,
        me: Sxact,
        index: u32,
        entries: &[KeyRange],
        keys: &[Vec<u8>],
    ) -> Result<(), SerializationFailure> {
        self.conflict_with_readers(me, index, |_, _, set| set.matches_row(entries, keys))
    }

    fn conflict_with_readers(
        &mut self,
        me: Sxact,
        relation: u32,
        is_affected: impl Fn(Sxact, &Entry, &ReadSet) -> bool,
    ) -> Result<(), SerializationFailure> {
        self.go_on(me)?;
        let Some(snapshot) = self.txns.get(&me).map(|entry| entry.snapshot) else { return Ok(()) };
        let readers: Vec<Sxact> = self
            .txns
            .iter()
            .filter(|(id, entry)| **id != me && !entry.is_doomed() && !entry.is_over_at(snapshot))
            .filter(|(id, entry)| entry.reads.get(&relation).is_some_and(|set| is_affected(**id, entry, set)))
            .map(|(id, _)| *id)
            .collect();
        readers.into_iter().try_for_each(|reader| self.conflict(reader, me, me))
    }

    /// Runs the pre-commit check for `me`. If it succeeds, SSI will not abort `me` later.
    pub(crate) fn prepare(&mut self, me: Sxact) -> Result<(), SerializationFailure> {
        self.go_on(me)?;
        self.refuse_pivots(me)?;
        self.order += 1;
        if let Some(entry) = self.txns.get_mut(&me) {
            entry.phase = Phase::Prepared { order: self.order };
        }
        Ok(())
    }

    /// Records that `me` has committed. `wrote` is its commit LSN, or `None` if it wrote nothing.
    pub(crate) fn committed(&mut self, me: Sxact, wrote: Option<Lsn>) {
        let Some(entry) = self.txns.get_mut(&me) else { return };
        self.order += 1;
        let prepared = entry.prepared().unwrap_or(self.order);
        entry.read_only |= wrote.is_none();
        let lsn = wrote.unwrap_or(entry.snapshot);
        entry.phase = Phase::Committed { prepared, order: self.order, first: lsn, last: lsn };
        self.running.remove(&(entry.snapshot, me));
        self.kept.insert((lsn, me));
        self.decide(me, wrote);
        self.forget();
    }

    /// Removes `me` and all its conflicts after a rollback.
    pub(crate) fn rolled_back(&mut self, me: Sxact) {
        self.decide(me, None);
        // The writes were rolled back, so readers that did not see them have no conflict.
        for other in
            self.txns.get_mut(&me).map(|entry| std::mem::take(&mut entry.conflicts_in)).unwrap_or_default()
        {
            if let Some(other) = self.txns.get_mut(&other) {
                other.conflicts_out.remove(&me);
            }
        }
        if let Some(entry) = self.drop_entry(me) {
            self.running.remove(&(entry.snapshot, me));
            self.forget();
        }
    }

    /// Promotes all reads of a dropped index to reads of its whole table.
    pub(crate) fn index_dropped(&mut self, index: u32, table: u32) {
        for entry in self.txns.values_mut() {
            if let Some(set) = entry.reads.remove(&index) {
                self.ranges -= set.len();
                entry.reads.entry(table).or_default().add_range(
                    &KeyRange::all(),
                    &mut self.ranges,
                    self.limits,
                );
            }
        }
    }

    /// Returns the number of tracked transactions.
    pub(crate) fn len(&self) -> usize {
        self.txns.len()
    }
}
