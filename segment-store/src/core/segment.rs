//! The state of one segment (one copy of a protection group): its epochs, log chain and truncation ranges.
//!
//! Invariants:
//! - Epochs never decrease. Once a higher epoch has been seen, durable or not, no request with a lower one is admitted.
//! - A higher membership epoch is adopted from any sender with the current volume epoch, and is logged before that sender's
//!   request. A higher volume epoch is adopted only from `OpenSegment`.
//! - Batches are admitted only from a sender with exactly the segment's volume epoch, and only if the segment
//!   knows that epoch's truncation range or was created in that epoch. Without the range, the segment would
//!   treat an older writer's truncated records as valid.
//! - A truncation list replaces the previous one. A range unknown to the opening engine belongs to an opening
//!   that never completed, and the records that it voided may since have been found durable.
//! - The VDL and PGMRPL learned from batches only increase.
//! - A tail segment neither stores nor serves pages. It discards only log that every full segment has ([`super::tail`]).

use sextant_redo::wire::{Epochs, SegmentError, SegmentState};
use sextant_redo::{
    Batch, BatchHeader, Lsn, MembershipEpoch, RecordLocation, SegmentId, SegmentKind, TruncationRange,
    Truncations, VolumeEpoch,
};

use super::{
    BatchTruncation, Chain, CopyProgress, Coverage, EpochLogIndex, LogAddress, PageCopyState, StoredBatch,
};

/// The maximum number of ranges in a truncation list, which must fit in one write group of the log.
const RANGES_MAX: usize = 64 * 1024;
/// Above this many truncation ranges, log files that hold truncated records are freed even if disk space is
/// plentiful, so that the ranges can be dropped.
const RANGES_SOFT_LIMIT: usize = 1_000;

/// What to do with an admitted append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Admission {
    /// Write it to the log.
    Write,
    /// The whole batch is already durable in the log, so reply immediately.
    Known,
}

/// The segment state that a checkpoint stores, apart from the pages.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SegmentCheckpoint {
    /// Whether the segment stores log and pages (full) or only log (tail).
    pub kind: SegmentKind,
    /// The volume epoch under which the segment was created.
    pub created: VolumeEpoch,
    /// The epochs that the segment has recorded durably.
    pub epochs: Epochs,
    pub truncations: Truncations,
    /// The highest VDL that the segment has seen.
    pub vdl: Lsn,
    /// The highest PGMRPL that the segment has seen.
    pub pgmrpl: Lsn,
    /// Every live record above this LSN is in the hot log.
    pub log_start: Lsn,
    /// The LSN ranges that the segment has received.
    pub coverage: Coverage,
    /// The page copy in progress, if any.
    pub copying: Option<PageCopyState>,
}

/// One copy of a protection group: its epochs, log chain and truncation ranges.
#[derive(Debug, Clone)]
pub struct Segment {
    id: SegmentId,
    kind: SegmentKind,
    created: VolumeEpoch,
    epochs: Epochs,
    truncations: Truncations,
    vdl: Lsn,
    pgmrpl: Lsn,
    chain: Chain,
    written: EpochLogIndex,
    copy_in_progress: Option<PageCopyState>,
    /// The epochs that requests are checked against. They include increases that are not durable yet.
    admission_epochs: Epochs,
    /// A truncation list that was admitted but is not durable yet.
    waiting: Option<Truncations>,
}

impl Segment {
    /// Creates an empty segment.
    #[must_use]
    pub fn create(id: SegmentId, epochs: Epochs, kind: SegmentKind) -> Segment {
        let parts =
            SegmentCheckpoint { kind, created: epochs.volume, epochs, ..SegmentCheckpoint::default() };
        Segment::restore(id, parts)
    }

    /// Restores a segment from a checkpoint.
    #[must_use]
    pub fn restore(id: SegmentId, parts: SegmentCheckpoint) -> Segment {
        Segment {
            id,
            kind: parts.kind,
            created: parts.created,
            epochs: parts.epochs,
            truncations: parts.truncations,
            vdl: parts.vdl,
            pgmrpl: parts.pgmrpl,
            chain: Chain::restore(parts.coverage, parts.log_start),
            written: EpochLogIndex::default(),
            copy_in_progress: parts.copying,
            admission_epochs: parts.epochs,
            waiting: None,
        }
    }

    /// Records that startup replay begins at `from`, and that some earlier log is retained but was not replayed.
    pub fn set_replay_start(&mut self, from: LogAddress) {
        self.written.set_replay_start(from);
    }

    /// Returns the epochs of the truncation ranges that no longer apply to any record in the local log. The
    /// segment will never need them again, because it is never sent truncated records.
    #[must_use]
    pub fn obsolete_ranges(&self) -> Vec<VolumeEpoch> {
        self.written.obsolete_epochs(self.truncations.ranges())
    }

    /// If the segment has too many truncation ranges, returns the last log file that may hold truncated
    /// records. Freeing the log up to that file lets the ranges be dropped.
    #[must_use]
    pub fn last_file_pinning_truncations(&self) -> Option<u32> {
        let ranges = self.truncations.ranges();
        if ranges.len() > RANGES_SOFT_LIMIT { self.written.last_void_file(ranges) } else { None }
    }

    /// Returns the state to store in a checkpoint, with `log_start` as it will be once the log below `floor` is freed.
    #[must_use]
    pub fn to_checkpoint(&self, floor: LogAddress) -> SegmentCheckpoint {
        SegmentCheckpoint {
            kind: self.kind,
            created: self.created,
            epochs: self.epochs,
            truncations: self.truncations.clone(),
            vdl: self.vdl,
            pgmrpl: self.pgmrpl,
            log_start: self.chain.log_start().max(self.chain.highest_lsn_below(floor)),
            coverage: self.chain.coverage().clone(),
            copying: self.copy_in_progress,
        }
    }

    /// Returns whether the segment stores log and pages (full) or only log (tail).
    #[must_use]
    pub fn kind(&self) -> SegmentKind {
        self.kind
    }

    fn check_has_pages(&self) -> Result<(), SegmentError> {
        match self.kind {
            SegmentKind::Full => Ok(()),
            SegmentKind::Tail => Err(SegmentError::BadRequest {
                what: "this segment is a tail: it stores log but no pages; read from a full segment".into(),
            }),
        }
    }

    /// Lets a log-only (tail) segment discard its log up to `safe`, an LSN that every full segment of the
    /// group has reached and that no truncation can void. Log above the tail's own VDL is retained, because
    /// opening the volume reads the chain from there.
    pub fn discard_tail_log(&mut self, safe: Lsn) {
        if self.kind == SegmentKind::Tail {
            let point = self.chain.last_record(safe.min(self.vdl).min(self.scl()));
            self.chain.discard_up_to_lsn(point);
        }
    }

    #[must_use]
    pub fn chain(&self) -> &Chain {
        &self.chain
    }

    /// Restores a batch from a checkpoint's list. A batch outside the segment's received LSN ranges was
    /// truncated after the list was written, and is ignored.
    pub fn restore_batch(&mut self, batch: StoredBatch, fresh: Vec<Lsn>) {
        if self.chain.coverage().contains(batch.prev, batch.last) {
            self.chain.restore_batch(batch, fresh);
            self.chain.on_vdl_advanced(self.vdl);
        }
    }

    /// Returns the durable truncation list.
    #[must_use]
    pub fn truncation_ranges(&self) -> &[TruncationRange] {
        self.truncations.ranges()
    }

    /// Returns the segment complete LSN.
    #[must_use]
    pub fn scl(&self) -> Lsn {
        self.chain.scl()
    }

    /// Returns the epochs that the segment has recorded durably.
    #[must_use]
    pub fn epochs(&self) -> Epochs {
        self.epochs
    }

    /// Returns the epochs that requests are checked against: the durable epochs, or higher ones that are not durable yet.
    #[must_use]
    pub fn admission_epochs(&self) -> Epochs {
        self.admission_epochs
    }

    /// Returns the highest VDL that the segment has seen.
    #[must_use]
    pub fn vdl(&self) -> Lsn {
        self.vdl
    }

    /// Returns the lowest LSN at which pages can still be read.
    #[must_use]
    pub fn pgmrpl(&self) -> Lsn {
        self.pgmrpl
    }

    /// Returns the LSN up to which records may be materialized into page images. Such records are durable for the volume and
    /// complete on this segment, and no reader needs an older page version.
    #[must_use]
    pub fn materialize_limit(&self) -> Lsn {
        self.vdl.min(self.pgmrpl).min(self.scl())
    }

    /// Returns the garbage collection horizon. Records at or below this LSN may exist only as part of a page
    /// image, whether built locally or copied from a peer.
    #[must_use]
    pub fn gc_horizon(&self) -> Lsn {
        let known = self.chain.last_record(self.vdl.min(self.pgmrpl));
        self.copy_in_progress.map_or(known, |copying| known.max(copying.point))
    }

    /// Returns the segment's durable state.
    #[must_use]
    pub fn state(&self) -> SegmentState {
        SegmentState {
            segment: self.id,
            epochs: self.epochs,
            scl: self.scl(),
            highest: self.chain.highest_lsn(),
            vdl: self.vdl,
            log_start: self.chain.log_start(),
            truncations: self.truncations.ranges().to_vec(),
        }
    }

    fn check_membership(&self, membership: MembershipEpoch) -> Result<(), SegmentError> {
        let current = self.admission_epochs.membership;
        if membership >= current { Ok(()) } else { Err(SegmentError::StaleMembership { current }) }
    }

    fn check_not_fenced(&self, epoch: VolumeEpoch) -> Result<(), SegmentError> {
        let current = self.admission_epochs.volume;
        if epoch < current { Err(SegmentError::Fenced { current }) } else { Ok(()) }
    }

    /// Adopts a newer membership epoch from a sender with the current volume epoch, and returns the epochs to log. The older
    /// membership is rejected from now on.
    pub fn adopt_membership_epoch(&mut self, epochs: Epochs) -> Option<Epochs> {
        if epochs.volume != self.admission_epochs.volume
            || epochs.membership <= self.admission_epochs.membership
        {
            return None;
        }
        self.admission_epochs.membership = epochs.membership;
        Some(self.admission_epochs)
    }

    /// Checks that a request comes from the engine that last opened the volume: its volume epoch must equal the segment's, and its
    /// membership epoch must not be older.
    pub fn check_current_writer(&self, epochs: Epochs) -> Result<(), SegmentError> {
        self.check_not_fenced(epochs.volume)?;
        if epochs.volume > self.admission_epochs.volume {
            let what = format!(
                "volume epoch {} was never recorded here (the segment is at {}): send OpenSegment first",
                epochs.volume, self.admission_epochs.volume
            );
            return Err(SegmentError::BadRequest { what });
        }
        self.check_membership(epochs.membership)
    }

    /// Whether the current volume epoch's truncation range is durable here or queued for the log.
    fn has_current_range(&self) -> bool {
        let epoch = self.admission_epochs.volume;
        let list = self.waiting.as_ref().unwrap_or(&self.truncations);
        list.ranges().iter().any(|range| range.epoch == epoch)
    }

    /// Whether the segment knows which records are truncated in its current epoch. Two such segments with
    /// equal epochs and truncation lists agree on which records are valid.
    #[must_use]
    pub fn has_current_truncations(&self) -> bool {
        self.has_truncations_for(self.admission_epochs.volume)
    }

    /// Whether the segment can determine if a batch of `epoch` is void. A segment created in the current epoch holds nothing
    /// older, so batches of that epoch need no truncation range.
    fn has_truncations_for(&self, epoch: VolumeEpoch) -> bool {
        self.has_current_range() || (epoch == self.admission_epochs.volume && epoch == self.created)
    }

    /// Validates an append. `epochs` are the sender's. The batch itself may have an older epoch, if a later writer is catching
    /// this segment up from another one.
    pub fn admit_append(&self, epochs: Epochs, header: &BatchHeader) -> Result<Admission, SegmentError> {
        self.check_current_writer(epochs)?;
        let volume = self.admission_epochs.volume;
        if header.epoch > volume {
            let what = format!(
                "the batch has volume epoch {}, which is newer than the sender's epoch {volume}",
                header.epoch
            );
            return Err(SegmentError::BadRequest { what });
        }
        if !self.has_truncations_for(header.epoch) {
            let what = format!(
                "the truncation range of volume epoch {volume} is not recorded here: send Truncate first"
            );
            return Err(SegmentError::BadRequest { what });
        }
        let known = self.chain.coverage().contains(header.prev_pg, header.last)
            || self.truncations.is_record_void(header.epoch, header.first);
        Ok(if known { Admission::Known } else { Admission::Write })
    }

    /// Validates an `OpenSegment` request with `epochs`, and returns true if they must be logged. Older
    /// epochs are rejected from now on.
    pub fn admit_open(&mut self, epochs: Epochs) -> Result<bool, SegmentError> {
        self.check_not_fenced(epochs.volume)?;
        if epochs.membership < self.admission_epochs.membership {
            let current = self.admission_epochs.membership;
            return Err(SegmentError::StaleMembership { current });
        }
        self.admission_epochs = epochs;
        Ok(self.epochs != epochs)
    }

    /// Validates a truncation list that replaces the current one. Returns true if it must be logged.
    pub fn admit_truncate(
        &mut self,
        epochs: Epochs,
        ranges: &[TruncationRange],
    ) -> Result<bool, SegmentError> {
        self.check_current_writer(epochs)?;
        let bad = |what: String| SegmentError::BadRequest { what };
        if ranges.len() > RANGES_MAX {
            return Err(bad(format!("{} truncation ranges exceed the limit of {RANGES_MAX}", ranges.len())));
        }
        if let Some(range) = ranges.iter().find(|r| r.epoch > epochs.volume || r.from > r.to) {
            return Err(bad(format!("impossible truncation range {range:?}")));
        }
        // An epoch's range never changes, so reject a conflicting one.
        let mut known = self.truncations.clone();
        ranges
            .iter()
            .try_for_each(|range| known.insert(*range).map(|_| ()))
            .map_err(|e| bad(e.to_string()))?;
        let list = Truncations::from_list(ranges).map_err(|e| bad(e.to_string()))?;
        self.chain.check_ranges(&list, self.vdl).map_err(|e| bad(e.to_string()))?;
        if self.waiting.is_none() && self.truncations == list {
            return Ok(false);
        }
        self.waiting = Some(list);
        Ok(true)
    }

    /// Checks that this segment can serve a page read.
    pub fn admit_read(&self, epochs: Epochs, read_point: Lsn, required: Lsn) -> Result<(), SegmentError> {
        self.check_not_fenced(epochs.volume)?;
        self.check_membership(epochs.membership)?;
        self.check_has_pages()?;
        let scl = self.scl();
        // A segment that missed the latest writer's recovery does not know what was truncated, so it must
        // reject the read.
        let unknown = epochs.volume > self.epochs.volume || !self.has_current_truncations();
        // Also reject reads during a page copy, because some pages are then newer than the SCL.
        if unknown || self.copy_in_progress.is_some() || scl < required {
            return Err(SegmentError::NotComplete { scl });
        }
        if read_point < self.pgmrpl {
            let pgmrpl = self.pgmrpl;
            return Err(SegmentError::ReadPointTooOld { pgmrpl });
        }
        Ok(())
    }

    /// Checks that this segment can serve log or chain links above `after`.
    pub fn admit_log_read(&self, epochs: Epochs, after: Lsn) -> Result<(), SegmentError> {
        self.check_current_writer(epochs)?;
        let start = self.chain.log_start();
        if after < start {
            return Err(SegmentError::ReadPointTooOld { pgmrpl: start });
        }
        Ok(())
    }

    /// Returns the page copy in progress, if any.
    #[must_use]
    pub fn copy_in_progress(&self) -> Option<PageCopyState> {
        self.copy_in_progress
    }

    /// Checks that this segment can serve page images with every record up to `at`. Returns the copy point, which it chooses if
    /// `at` is zero.
    pub fn admit_copy(&self, epochs: Epochs, at: Lsn) -> Result<Lsn, SegmentError> {
        self.check_current_writer(epochs)?;
        self.check_has_pages()?;
        let cap = self.materialize_limit();
        let point = if at == Lsn::ZERO { self.chain.last_record(cap) } else { at };
        // No opening can void log up to `cap`, so a salvage may read it although an opening is stuck.
        if self.copy_in_progress.is_some() || point == Lsn::ZERO || point > cap {
            return Err(SegmentError::NotComplete { scl: cap });
        }
        Ok(point)
    }

    /// Raises the VDL and PGMRPL to values that originate from a writer, possibly through a peer. Call this before installing that
    /// peer's page images, none of which is newer than its PGMRPL.
    pub fn raise_vdl_and_pgmrpl(&mut self, vdl: Lsn, pgmrpl: Lsn) {
        self.pgmrpl = self.pgmrpl.max(pgmrpl);
        if vdl > self.vdl {
            self.vdl = vdl;
            self.chain.on_vdl_advanced(vdl);
        }
    }

    /// Whether the VDL and PGMRPL reported by the writer of `epoch` may be accepted before any of its batches
    /// is durable here. The segment must have that epoch's truncation list, so that nothing declared durable
    /// can still be truncated.
    fn may_advance(&self, epoch: VolumeEpoch) -> bool {
        let current = epoch == self.admission_epochs.volume && epoch == self.epochs.volume;
        current && self.waiting.is_none() && self.has_current_truncations()
    }

    /// Accepts the VDL and PGMRPL that the writer reports. Returns true if more records can now be materialized.
    pub fn accept_vdl_and_pgmrpl(
        &mut self,
        epochs: Epochs,
        vdl: Lsn,
        pgmrpl: Lsn,
    ) -> Result<bool, SegmentError> {
        self.check_current_writer(epochs)?;
        if !self.may_advance(epochs.volume) {
            return Err(SegmentError::NotComplete { scl: self.scl() });
        }
        let before = self.materialize_limit();
        self.raise_vdl_and_pgmrpl(vdl, pgmrpl.min(vdl));
        Ok(self.materialize_limit() > before)
    }

    /// Accepts the VDL and PGMRPL from the header of a batch that is delayed by back-pressure.
    pub fn raise_vdl_and_pgmrpl_from_header(&mut self, header: &BatchHeader) {
        if self.may_advance(header.epoch) {
            self.raise_vdl_and_pgmrpl(header.vdl, header.pgmrpl);
        }
    }

    /// Whether a delayed batch must be admitted despite back-pressure. That is so in three cases:
    ///
    /// - The batch extends the gap-free chain and directly follows [`Segment::materialize_limit`], which cannot advance without
    ///   it.
    /// - The batch extends the gap-free chain, `vdl_stands_still` is set, and only the VDL holds that limit back. A
    ///   mini-transaction may span many batches, and the VDL does not advance until the last one is durable.
    /// - A peer has delivered the same log meanwhile. The batch then needs no room, and the writer may be waiting for the reply.
    #[must_use]
    pub fn must_bypass_backpressure(&self, header: &BatchHeader, vdl_stands_still: bool) -> bool {
        if self.chain.coverage().contains(header.prev_pg, header.last) {
            return true;
        }
        let goes_on = header.prev_pg <= self.scl() && self.scl() < header.last;
        goes_on
            && (header.prev_pg <= self.materialize_limit() || (vdl_stands_still && self.pgmrpl >= self.vdl))
    }

    /// Whether a new writer's recovery may be waiting for this batch, which is from an earlier epoch and
    /// cannot be materialized yet. Recovery must copy such log to a write quorum before the VDL can advance.
    #[must_use]
    pub fn is_needed_for_recovery(&self, header: &BatchHeader) -> bool {
        let earlier = header.epoch < self.admission_epochs.volume;
        earlier && header.prev_pg <= self.scl() && self.materialize_limit() < header.last
    }

    /// Applies the durable progress of a page copy.
    pub fn apply_copy_progress(&mut self, copied: &CopyProgress) {
        self.raise_vdl_and_pgmrpl(copied.vdl, copied.pgmrpl);
        match copied.next {
            Some(next) => self.copy_in_progress = Some(PageCopyState { point: copied.point, next }),
            None => self.chain.mark_copied_up_to(copied.point),
        }
        self.end_copy_when_complete();
    }

    /// Ends the page copy early if the missing log has arrived after all, so that there is no gap up to the
    /// copy point.
    fn end_copy_when_complete(&mut self) {
        let scl = self.scl();
        self.copy_in_progress = self.copy_in_progress.filter(|copying| copying.point > scl);
    }

    /// Discards an admitted truncation list that could not be written. Raised epochs are kept, which is harmless because they were
    /// never acknowledged.
    pub fn discard_unwritten(&mut self) {
        self.waiting = None;
    }

    /// Applies a durable batch. Returns its live records, which form a prefix, and whether the chain now refers to this copy of
    /// the batch.
    pub fn apply_batch<'a>(&mut self, batch: &'a Batch, at: LogAddress) -> (&'a [RecordLocation], bool) {
        let header = batch.header();
        self.written.add(at, header);
        let is_live = |record: &RecordLocation| !self.truncations.is_record_void(header.epoch, record.lsn);
        let live = &batch.record_locations()
            [..batch.record_locations().iter().take_while(|record| is_live(record)).count()];
        let counts = match (live.first(), live.last()) {
            (Some(first), Some(last)) => {
                let stored = StoredBatch {
                    prev: header.prev_pg,
                    first: first.lsn,
                    last: last.lsn,
                    epoch: header.epoch,
                    at,
                    len: batch.bytes().len() as u32,
                };
                self.chain.insert(stored, live, self.vdl.max(header.vdl))
            }
            _ => false,
        };
        self.raise_vdl_and_pgmrpl(header.vdl, header.pgmrpl);
        self.end_copy_when_complete();
        (live, counts)
    }

    /// Applies durable epochs.
    pub fn apply_epochs(&mut self, epochs: Epochs) {
        self.epochs.volume = self.epochs.volume.max(epochs.volume);
        self.epochs.membership = self.epochs.membership.max(epochs.membership);
        self.admission_epochs.volume = self.admission_epochs.volume.max(epochs.volume);
        self.admission_epochs.membership = self.admission_epochs.membership.max(epochs.membership);
    }

    /// Applies a durable truncation list and returns the batches that it truncated. A list that contradicts the segment's state
    /// fails without truncating anything.
    pub fn apply_truncations(
        &mut self,
        ranges: &[TruncationRange],
    ) -> Result<Vec<BatchTruncation>, SegmentError> {
        let bad = |what: String| SegmentError::BadRequest { what };
        let list = Truncations::from_list(ranges).map_err(|e| bad(e.to_string()))?;
        if self.waiting.as_ref() == Some(&list) {
            self.waiting = None;
        }
        self.chain.check_ranges(&list, self.vdl).map_err(|e| bad(e.to_string()))?;
        let known = |range: &TruncationRange| self.truncations.ranges().contains(range);
        let added: Vec<TruncationRange> = ranges.iter().filter(|range| !known(range)).copied().collect();
        let cuts = self.chain.truncate(&list, &added);
        self.truncations = list;
        Ok(cuts)
    }

    /// Forgets the log below `floor`, which is being freed.
    pub fn discard_below(&mut self, floor: LogAddress) {
        self.chain.discard_below(floor);
        self.written.discard_below(floor);
    }

    /// Panics if an invariant of this module is violated.
    pub fn check_invariants(&self) {
        self.chain.check_invariants();
        assert!(self.admission_epochs.volume >= self.epochs.volume);
        assert!(self.admission_epochs.membership >= self.epochs.membership);
    }
}
