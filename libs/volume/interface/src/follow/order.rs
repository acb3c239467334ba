//! Merges the batches of all protection groups into mini-transactions in log order. This is a pure state machine.
//!
//! Invariants: mini-transactions are returned complete, exactly once, in log order, and only up to the VDL that the writer
//! reported. The next record is the one whose volume back-link points to the last record returned. When the writer changes, the
//! old writer's records above the LSN at which the new one opened the volume are invalid, and are dropped as soon as that LSN is
//! known.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};

use bytes::Bytes;
use sextant_redo::batch::truncate_after;
use sextant_redo::{Batch, BatchError, DecodeError, Lsn, PgId, Record, RecordLocation};

/// An encoded log record that shares its batch's memory, with its LSN and protection group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EncodedRecord {
    /// The record's protection group.
    pub pg: PgId,
    pub lsn: Lsn,
    bytes: Bytes,
}

impl EncodedRecord {
    /// Wraps the bytes of a record, as encoded in its batch.
    pub fn new(pg: PgId, lsn: Lsn, bytes: Bytes) -> EncodedRecord {
        EncodedRecord { pg, lsn, bytes }
    }

    /// Decodes the record. Its batch was validated on arrival.
    ///
    /// # Errors If the record is malformed, which cannot happen in a validated batch.
    pub fn record(&self) -> Result<Record<'_>, DecodeError> {
        Record::decode_standalone(&self.bytes, self.lsn)
    }
}

/// An inconsistency in the received log, after which the replica must start over.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReorderError {
    /// A batch is corrupt.
    #[error(transparent)]
    Batch(#[from] BatchError),
    /// A record in a validated batch cannot be decoded.
    #[error(transparent)]
    Record(#[from] DecodeError),
    /// The writer reported log as durable that it has not sent.
    #[error("log between {have} and {next} is missing")]
    Missing {
        /// The last LSN before the gap.
        have: Lsn,
        /// The next LSN that was received.
        next: Lsn,
    },
}

/// A reorder buffer that turns per-group batches into mini-transactions in log order.
#[derive(Debug, Clone)]
pub struct ReorderBuffer {
    /// The LSN of the last record returned.
    last_returned_lsn: Lsn,
    /// The highest LSN received.
    received_lsn: Lsn,
    waiting: BTreeMap<PgId, VecDeque<Batch>>,
    /// The next record of each group that has one, as its LSN, group, and index in the group's first batch.
    next_mtr: BinaryHeap<Reverse<(Lsn, PgId, usize)>>,
}

impl ReorderBuffer {
    /// Creates a buffer for the log after `last`, which must be a consistency point.
    #[must_use]
    pub fn new(last: Lsn) -> ReorderBuffer {
        ReorderBuffer {
            last_returned_lsn: last,
            received_lsn: last,
            waiting: BTreeMap::new(),
            next_mtr: BinaryHeap::new(),
        }
    }

    /// Returns the LSN of the last record that `next_mtr` returned.
    #[must_use]
    pub fn last_returned_lsn(&self) -> Lsn {
        self.last_returned_lsn
    }

    /// Returns the highest LSN received.
    #[must_use]
    pub fn received_lsn(&self) -> Lsn {
        self.received_lsn
    }

    /// Adds a batch. A batch that was already received is ignored.
    ///
    /// # Errors
    /// [`ReorderError::Batch`].
    pub fn push(&mut self, bytes: &Bytes) -> Result<(), ReorderError> {
        self.push_decoded(Batch::decode(bytes)?);
        Ok(())
    }

    pub(super) fn push_decoded(&mut self, batch: Batch) {
        let (pg, last) = (batch.header().segment.pg, batch.header().last);
        let waiting = self.waiting.entry(pg).or_default();
        let known = waiting.back().map_or(self.last_returned_lsn, |batch| batch.header().last);
        if last <= known {
            return;
        }
        self.received_lsn = self.received_lsn.max(last);
        waiting.push_back(batch);
        if waiting.len() == 1 {
            self.offer(pg, 0);
        }
    }

    /// Returns the end of the last mini-transaction up to which no record is missing. It is below
    /// [`ReorderBuffer::received_lsn`] if the connection broke between the batches of a round.
    #[must_use]
    pub fn complete_lsn(&self) -> Lsn {
        let (mut trial, mut mtr, mut end) = (self.clone(), Vec::new(), self.last_returned_lsn);
        while trial.next_mtr(Lsn::MAX, &mut mtr) == Ok(true) {
            end = trial.last_returned_lsn;
        }
        end
    }

    /// Pushes the group's next unreturned record onto the heap, searching from index `at` in its first batch.
    fn offer(&mut self, pg: PgId, mut at: usize) {
        let Some(waiting) = self.waiting.get_mut(&pg) else { return };
        while let Some(batch) = waiting.front() {
            if let Some(found) =
                batch.record_locations()[at..].iter().position(|record| record.lsn > self.last_returned_lsn)
            {
                let at = at + found;
                return self.next_mtr.push(Reverse((batch.record_locations()[at].lsn, pg, at)));
            }
            waiting.pop_front();
            at = 0;
        }
    }

    /// Drops the records above `end`, the VDL that a newer writer recovered. Those records were never
    /// durable.
    pub fn truncate_after(&mut self, end: Lsn) {
        for waiting in self.waiting.values_mut() {
            while let Some(batch) = waiting.pop_back_if(|batch| batch.header().last > end) {
                let kept = batch.record_locations().iter().rfind(|record| record.lsn <= end);
                let kept = kept.and_then(|record| truncate_after(&batch, record.lsn));
                waiting.extend(kept.and_then(|bytes| Batch::decode(&bytes).ok()));
            }
        }
        self.received_lsn = self.received_lsn.min(end);
        let groups: Vec<PgId> = self.waiting.keys().copied().collect();
        self.next_mtr.clear();
        groups.into_iter().for_each(|pg| self.offer(pg, 0));
    }

    /// Stores the next complete mini-transaction at or below `vdl` in `out`. Returns false if there is none yet.
    ///
    /// # Errors
    /// [`ReorderError::Missing`].
    pub fn next_mtr(&mut self, vdl: Lsn, out: &mut Vec<EncodedRecord>) -> Result<bool, ReorderError> {
        out.clear();
        while let Some(&Reverse((lsn, pg, at))) = self.next_mtr.peek()
            && lsn <= vdl
        {
            self.next_mtr.pop();
            let Some(batch) = self.waiting.get(&pg).and_then(VecDeque::front) else { continue };
            let RecordLocation { start, len, .. } = batch.record_locations()[at];
            let located =
                EncodedRecord { pg, lsn, bytes: batch.bytes().slice(start as usize..(start + len) as usize) };
            let links = located.record()?.links;
            if links.prev_volume != self.last_returned_lsn {
                return Err(ReorderError::Missing { have: self.last_returned_lsn, next: lsn });
            }
            self.last_returned_lsn = lsn;
            out.push(located);
            self.offer(pg, at + 1);
            if links.is_cpl {
                return Ok(true);
            }
        }
        match out.first() {
            None => Ok(false),
            // The VDL is a consistency point, so the rest of the mini-transaction should have arrived.
            Some(first) => Err(ReorderError::Missing { have: self.last_returned_lsn, next: first.lsn }),
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use proptest::prelude::*;
    use sextant_redo::patch::Patch;
    use sextant_redo::{BatchBuilder, Mtr, PageId, RecordLinks, SegmentId, VolumeEpoch, VolumeId};

    use super::*;

    /// Generates a writer's log over three groups, given the group of each record and the round boundaries.
    pub(crate) struct Writer {
        pub(crate) last: Lsn,
        next: Lsn,
        pub(crate) last_of: [Lsn; 3],
    }

    impl Writer {
        pub(crate) fn round(&mut self, mtrs: &[Vec<usize>]) -> Vec<Bytes> {
            let segment = |pg| SegmentId { volume: VolumeId(1), pg: PgId(pg) };
            let mut builders = [0, 1, 2].map(|pg| BatchBuilder::new(segment(pg), VolumeEpoch(1)));
            for groups in mtrs {
                for (n, group) in groups.iter().enumerate() {
                    let mut mtr = Mtr::new();
                    let change = mtr.add_page(PageId(*group as u64), self.last_of[*group]);
                    mtr.patch(change, Patch::Fill { offset: 100, len: 1, byte: 1 });
                    let links = RecordLinks {
                        lsn: self.next,
                        prev_volume: self.last,
                        prev_pg: self.last_of[*group],
                        is_cpl: n + 1 == groups.len(),
                    };
                    let len = builders[*group].push(links, &mtr.changes()[0]) as u64;
                    (self.last, self.last_of[*group]) = (self.next, self.next);
                    self.next = self.next.advance(len);
                }
            }
            let filled = builders.into_iter().filter(|builder| !builder.is_empty());
            filled.map(|mut builder| builder.seal(Lsn::ZERO, Lsn::ZERO).1).collect()
        }
    }

    pub(crate) fn writer() -> Writer {
        Writer { last: Lsn(50), next: Lsn(60), last_of: [Lsn(50), Lsn::ZERO, Lsn::ZERO] }
    }

    pub(crate) fn all(order: &mut ReorderBuffer, vdl: Lsn) -> Vec<Vec<u32>> {
        let (mut out, mut mtrs) = (Vec::new(), Vec::new());
        while order.next_mtr(vdl, &mut out).expect("nothing is missing") {
            mtrs.push(out.iter().map(|record| record.pg.0).collect());
        }
        mtrs
    }

    proptest! {
        #[test]
        fn mini_transactions_come_out_whole_and_in_order(
            rounds in proptest::collection::vec(
                proptest::collection::vec(proptest::collection::vec(0usize..3, 1..4), 1..6), 1..5),
            again: bool,
        ) {
            let mut writer = writer();
            let mut order = ReorderBuffer::new(writer.last);
            let mut expected = Vec::new();
            for mtrs in &rounds {
                let batches = writer.round(mtrs);
                for batch in batches.iter().rev() {
                    order.push(batch).expect("valid");
                    if again {
                        order.push(batch).expect("valid");
                    }
                }
                expected.extend(mtrs.iter().map(|mtr| mtr.iter().map(|g| *g as u32).collect::<Vec<_>>()));
            }
            prop_assert_eq!(order.received_lsn(), writer.last);
            prop_assert_eq!(all(&mut order, Lsn(50)), Vec::<Vec<u32>>::new());
            prop_assert_eq!(all(&mut order, writer.last), expected);
            prop_assert_eq!(order.last_returned_lsn(), writer.last);
        }
    }

    #[test]
    fn what_a_later_writer_made_void_is_never_handed_out() {
        let mut old = writer();
        let kept = old.round(&[vec![0], vec![1, 0]]);
        let middle = old.round(&[vec![1]]);
        let end = old.last;
        let void = old.round(&[vec![0], vec![2]]);
        let mut order = ReorderBuffer::new(Lsn(50));
        kept.iter().chain(&middle).chain(&void).for_each(|batch| order.push(batch).expect("valid"));
        // The later writer found the volume durable up to `end`.
        order.truncate_after(end);
        assert_eq!(order.received_lsn(), end);
        let mut new = Writer { last: end, next: Lsn(end.0 + 10_000), last_of: [end, end, Lsn::ZERO] };
        new.round(&[vec![1]]).iter().for_each(|batch| order.push(batch).expect("valid"));
        assert_eq!(all(&mut order, new.last), [vec![0], vec![1, 0], vec![1], vec![1]]);
    }

    #[test]
    fn a_round_is_cut_where_the_later_writer_found_its_end() {
        let mut old = writer();
        let batches = old.round(&[vec![0, 1], vec![0], vec![1]]);
        let mut order = ReorderBuffer::new(Lsn(50));
        batches.iter().for_each(|batch| order.push(batch).expect("valid"));
        let (mut out, mut first) = (Vec::new(), ReorderBuffer::new(Lsn(50)));
        batches.iter().for_each(|batch| first.push(batch).expect("valid"));
        assert!(first.next_mtr(old.last, &mut out).expect("whole"));
        let end = first.last_returned_lsn();
        order.truncate_after(end);
        assert_eq!(all(&mut order, Lsn(u64::MAX)), [vec![0, 1]]);
        assert_eq!((order.last_returned_lsn(), order.received_lsn()), (end, end));
    }

    #[test]
    fn a_part_of_a_round_is_not_complete() {
        let mut writer = writer();
        let mut order = ReorderBuffer::new(writer.last);
        order.push(&writer.round(&[vec![0]])[0]).expect("valid");
        let end = writer.last;
        order.push(&writer.round(&[vec![0, 1], vec![0]])[0]).expect("valid");
        assert_eq!((order.complete_lsn(), order.received_lsn()), (end, writer.last));
    }

    #[test]
    fn a_gap_is_an_error() {
        let mut writer = writer();
        writer.round(&[vec![0]]);
        let mut order = ReorderBuffer::new(Lsn(50));
        writer.round(&[vec![1]]).iter().for_each(|batch| order.push(batch).expect("valid"));
        let missing = order.next_mtr(writer.last, &mut Vec::new());
        assert!(matches!(missing, Err(ReorderError::Missing { have: Lsn(50), .. })), "{missing:?}");
    }
}
