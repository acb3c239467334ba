//! The log chain of one segment: which batches the hot log holds, how far they are gap-free, and what truncation ranges have
//! removed. A record is "live" unless a truncation range has voided it.
//!
//! Invariants:
//! - The SCL is the LSN of a live record (or zero), even after a range has cut a batch in two.
//! - Nothing at or below the known VDL is ever truncated. Such a range violates the protocol and is rejected.
//! - Per-record LSNs are stored only above the known VDL, where truncation is still possible. They take one allocation per batch.

use std::collections::BTreeMap;

use sextant_redo::{Lsn, RecordLocation, TruncationRange, Truncations, VolumeEpoch};

use super::{Coverage, LogAddress};

/// A batch that the hot log holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredBatch {
    /// The LSN of the record that precedes this batch in the segment chain.
    pub prev: Lsn,
    /// The LSN of the batch's first record.
    pub first: Lsn,
    /// The LSN of the batch's last record that has not been truncated.
    pub last: Lsn,
    /// The writer's volume epoch.
    pub epoch: VolumeEpoch,
    /// The batch's position in the hot log.
    pub at: LogAddress,
    /// The batch's length in bytes.
    pub len: u32,
}

/// The effect of a truncation range on one batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchTruncation {
    /// The batch's position in the hot log.
    pub at: LogAddress,
    /// The batch's records above this LSN are truncated.
    pub keep: Lsn,
}

/// The error for a truncation range that would void a record that the writer declared durable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("record {lsn} of epoch {epoch} would be truncated, but everything at or below {vdl} was durable")]
pub struct ChainError {
    lsn: Lsn,
    epoch: VolumeEpoch,
    vdl: Lsn,
}

/// The batches of one segment in the hot log, and the LSN ranges that they cover.
#[derive(Debug, Clone, Default)]
pub struct Chain {
    coverage: Coverage,
    batches: BTreeMap<Lsn, StoredBatch>,
    /// LSNs of the live records of each batch that ends above the known VDL, by the batch's first LSN.
    fresh: BTreeMap<Lsn, Box<[Lsn]>>,
    log_start: Lsn,
    /// No batch is stored below this log address. A checkpoint that frees only earlier log therefore need not
    /// scan the batches.
    floor: LogAddress,
}

impl Chain {
    /// Restores a chain from a checkpoint. Its batches are added back afterwards.
    #[must_use]
    pub fn restore(coverage: Coverage, log_start: Lsn) -> Chain {
        Chain { coverage, log_start, ..Chain::default() }
    }

    /// Returns the segment complete LSN.
    #[must_use]
    pub fn scl(&self) -> Lsn {
        self.coverage.complete_lsn()
    }

    /// Returns the highest LSN received.
    #[must_use]
    pub fn highest_lsn(&self) -> Lsn {
        self.coverage.highest_lsn()
    }

    /// Returns the LSN ranges that this segment has received.
    #[must_use]
    pub fn coverage(&self) -> &Coverage {
        &self.coverage
    }

    /// Returns the LSN above which every live record is still in the hot log.
    #[must_use]
    pub fn log_start(&self) -> Lsn {
        self.log_start
    }

    /// Adds a batch whose live records are `live` (a non-empty prefix). If the chain already has a copy of the batch with more
    /// live records, keeps that copy and returns false. If both have equally many, the new copy replaces the old one, which allows
    /// a batch to be moved within the hot log.
    pub fn insert(&mut self, batch: StoredBatch, live: &[RecordLocation], vdl: Lsn) -> bool {
        self.coverage.insert(batch.prev, batch.last);
        if batch.last <= self.log_start {
            return true;
        }
        if self.batches.get(&batch.first).is_some_and(|known| known.last > batch.last) {
            return false;
        }
        self.add(batch);
        if batch.last > vdl {
            self.fresh.insert(batch.first, live.iter().map(|record| record.lsn).collect());
        }
        true
    }

    fn add(&mut self, batch: StoredBatch) {
        self.floor = self.floor.min(batch.at);
        self.batches.insert(batch.first, batch);
    }

    /// Discards the per-record LSNs of batches that end at or below the new VDL.
    pub fn on_vdl_advanced(&mut self, vdl: Lsn) {
        while let Some(entry) = self.fresh.first_entry()
            && entry.get().last().is_none_or(|last| *last <= vdl)
        {
            entry.remove();
        }
    }

    /// Returns how many of the batch's records survive `ranges`, and the batch's record LSNs. For a batch at
    /// or below the VDL only the last LSN is stored, because such a batch can no longer be partly truncated.
    fn live_under<'a>(&'a self, batch: &'a StoredBatch, ranges: &Truncations) -> (usize, &'a [Lsn]) {
        let lsns = self.fresh.get(&batch.first).map_or(std::slice::from_ref(&batch.last), |l| &l[..]);
        let live = lsns.iter().take_while(|lsn| !ranges.is_record_void(batch.epoch, **lsn)).count();
        (live, lsns)
    }

    /// Fails when `ranges` would void a live record at or below `vdl`.
    pub fn check_ranges(&self, ranges: &Truncations, vdl: Lsn) -> Result<(), ChainError> {
        for batch in self.batches.values() {
            let (live, lsns) = self.live_under(batch, ranges);
            if let Some(lsn) = lsns.get(live).copied().filter(|lsn| *lsn <= vdl) {
                return Err(ChainError { lsn, epoch: batch.epoch, vdl });
            }
        }
        Ok(())
    }

    /// Removes the records that `ranges` void and returns the affected batches. `added` lists the ranges that are new to this
    /// segment. [`Chain::check_ranges`] must have passed.
    pub fn truncate(&mut self, ranges: &Truncations, added: &[TruncationRange]) -> Vec<BatchTruncation> {
        let mut cuts = Vec::new();
        let all: Vec<StoredBatch> = self.batches.values().copied().collect();
        for batch in all {
            let (live, lsns) = self.live_under(&batch, ranges);
            if live == lsns.len() {
                continue;
            }
            let kept: Box<[Lsn]> = lsns[..live].into();
            let keep = kept.last().copied().unwrap_or(batch.prev);
            cuts.push(BatchTruncation { at: batch.at, keep });
            if kept.is_empty() {
                self.batches.remove(&batch.first);
                self.fresh.remove(&batch.first);
            } else {
                self.batches.insert(batch.first, StoredBatch { last: keep, ..batch });
                self.fresh.insert(batch.first, kept);
            }
        }
        added.iter().for_each(|range| self.remove_coverage(*range));
        cuts
    }

    /// Removes the range from the set of received LSNs, then adds back what the remaining batches cover. Log that was already
    /// garbage-collected was durable and still counts as received.
    fn remove_coverage(&mut self, range: TruncationRange) {
        let start = range.from.max(self.log_start);
        let mut coverage = Coverage::default();
        for (from, to) in self.coverage.spans() {
            if to <= start || from >= range.to {
                coverage.insert(from, to);
            } else if from < start {
                coverage.insert(from, self.last_live_record(from, start));
            }
        }
        for batch in self.batches.values() {
            coverage.insert(batch.prev, batch.last);
        }
        self.coverage = coverage;
    }

    /// Records that page images now contain every record at or below `point`, so that the log up to there is not needed.
    pub fn mark_copied_up_to(&mut self, point: Lsn) {
        self.coverage.insert(Lsn::ZERO, point);
        self.start_above(self.log_start.max(point));
    }

    /// Returns the highest LSN at or below `to` that is known to belong to a live record.
    #[must_use]
    pub fn last_record(&self, to: Lsn) -> Lsn {
        self.last_live_record(Lsn::ZERO, to)
    }

    /// Returns the LSN of the last live record in `(from, to]`, or `from` if none is known.
    fn last_live_record(&self, from: Lsn, to: Lsn) -> Lsn {
        let in_log = self
            .batches
            .range(..=to)
            .map(|(_, b)| b.last)
            .filter(|last| *last <= to)
            .max()
            .unwrap_or(Lsn::ZERO);
        let collected = if self.log_start <= to { self.log_start } else { Lsn::ZERO };
        from.max(in_log).max(collected)
    }

    /// Returns the batches of the gap-free chain from `after` up to the SCL, in LSN order.
    pub fn batches_after(&self, after: Lsn) -> impl Iterator<Item = &StoredBatch> + '_ {
        let scl = self.scl();
        let start = self.batches.range(..=after).next_back().map_or(Lsn::ZERO, |(first, _)| *first);
        let mut reached = after;
        self.batches
            .range(start..)
            .map(|(_, batch)| batch)
            .take_while(move |batch| batch.first <= scl)
            .filter(move |batch| {
                let wanted = batch.last > reached;
                reached = reached.max(batch.last);
                wanted
            })
    }

    /// Returns the number of the first log file that holds a record above `lsn`.
    #[must_use]
    pub fn first_file_above(&self, lsn: Lsn) -> Option<u32> {
        // One batch may start at or below `lsn` and end above it.
        let start = self.batches.range(..=lsn).next_back().map_or(Lsn::ZERO, |(first, _)| *first);
        let above = self.batches.range(start..).filter(|(_, batch)| batch.last > lsn);
        above.map(|(_, batch)| batch.at.file()).min()
    }

    /// Forgets the batches below `floor`, where the log is about to be freed. Returns the new log start LSN.
    pub fn discard_below(&mut self, floor: LogAddress) -> Lsn {
        self.start_above(self.log_start.max(self.highest_lsn_below(floor)));
        self.floor = self.floor.max(floor);
        self.log_start
    }

    /// Forgets the batches at or below `point`, wherever they are in the hot log.
    pub fn discard_up_to_lsn(&mut self, point: Lsn) {
        if point > self.log_start {
            self.start_above(point);
        }
    }

    fn start_above(&mut self, start: Lsn) {
        if start <= self.log_start {
            return;
        }
        self.log_start = start;
        let behind = start.advance(1);
        let (batches, fresh) = (self.batches.split_off(&behind), self.fresh.split_off(&behind));
        let before =
            (std::mem::replace(&mut self.batches, batches), std::mem::replace(&mut self.fresh, fresh));
        // Keep the batches that begin at or before `start` but end after it.
        self.batches.extend(before.0.into_iter().filter(|(_, batch)| batch.last > start));
        self.fresh.extend(before.1.into_iter().filter(|(_, lsns)| lsns.last() > Some(&start)));
    }

    /// Returns the highest LSN among the batches that are stored below the log address `floor`.
    #[must_use]
    pub fn highest_lsn_below(&self, floor: LogAddress) -> Lsn {
        if floor <= self.floor {
            return Lsn::ZERO;
        }
        let below = self.batches.values().filter(|batch| batch.at < floor);
        below.map(|batch| batch.last).max().unwrap_or(Lsn::ZERO)
    }

    /// Returns all batches in the hot log, in order. Each batch that ends above the known VDL comes with the
    /// LSNs of its live records.
    pub fn checkpoint_batches(&self) -> impl Iterator<Item = (&StoredBatch, &[Lsn])> + '_ {
        let fresh = |batch: &StoredBatch| self.fresh.get(&batch.first).map_or(&[][..], |lsns| &lsns[..]);
        self.batches.values().map(move |batch| (batch, fresh(batch)))
    }

    /// Restores a batch that [`Chain::checkpoint_batches`] returned. Its LSN range must already be in
    /// [`Chain::coverage`].
    pub fn restore_batch(&mut self, batch: StoredBatch, fresh: Vec<Lsn>) {
        if batch.last <= self.log_start {
            return;
        }
        if !fresh.is_empty() {
            self.fresh.insert(batch.first, fresh.into());
        }
        self.add(batch);
    }

    /// Iterates over this segment's batches in the hot log.
    pub fn batches(&self) -> impl Iterator<Item = &StoredBatch> + '_ {
        self.batches.values()
    }

    #[must_use]
    pub fn batch_count(&self) -> usize {
        self.batches.len()
    }

    /// Panics if an invariant of this module is violated.
    pub fn check_invariants(&self) {
        self.coverage.check_invariants();
        for (first, batch) in &self.batches {
            assert_eq!(*first, batch.first);
            assert!(batch.prev < batch.first && batch.first <= batch.last);
            assert!(self.coverage.contains(batch.prev, batch.last), "{batch:?} is not covered");
            assert!(batch.last > self.log_start && batch.at >= self.floor);
            if let Some(lsns) = self.fresh.get(first) {
                assert_eq!(lsns.last(), Some(&batch.last));
                assert_eq!(lsns.first(), Some(first));
            }
        }
        assert!(self.fresh.keys().all(|first| self.batches.contains_key(first)));
    }
}
