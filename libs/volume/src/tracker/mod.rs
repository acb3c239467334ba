//! Computes each group's PGCL and the volume's VCL and VDL from sealed batches and acknowledgements (P18 section 2.3). This is a
//! pure state machine.
//!
//! It tracks batches, not records. Invariants:
//! - Batches are announced in rounds. A round holds everything logged since the previous round, so the announced log is always a
//!   prefix of the volume's log that ends at a consistency point.
//! - The VCL is the LSN of the record just before the first record, in volume order, that has not met its
//!   quorum. Each batch stores its first record's predecessor and the last consistency point at or below it,
//!   so no queue of consistency points is needed. A batch counts as complete only as a whole, which can make
//!   the LSNs too low but never too high.
//! - None of these LSNs ever decreases, even across membership changes. A batch that met its quorum stays durable, and any other
//!   must meet the current quorum.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::VecDeque;

use sextant_redo::Lsn;

use crate::quorum::QuorumSet;

#[cfg(test)]
mod tests;

/// The LSNs that the tracker needs from a batch that is ready to be sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SealedBatch {
    /// The index of the batch's protection group.
    pub group: usize,
    /// The LSN of the batch's first record.
    pub first: Lsn,
    /// The LSN of the record that precedes the batch's first record in the volume's log.
    pub prev_volume: Lsn,
    /// Last consistency point below the first record.
    pub cpl_before: Lsn,
    /// The LSN of the batch's last record.
    pub last: Lsn,
}

struct Pending {
    batch: SealedBatch,
    complete: bool,
}

struct Group {
    quorums: QuorumSet,
    scls: Vec<Lsn>,
    pgcl: Lsn,
    /// Sequence numbers and last LSNs of the batches that have not met their quorum.
    incomplete: VecDeque<(u64, Lsn)>,
    /// Last LSN of the newest batch with a record at or below the VCL.
    durable_last: Lsn,
}

/// Tracks acknowledgements to compute the PGCLs, the VCL and the VDL.
pub struct Tracker {
    groups: Vec<Group>,
    /// Batches from the first incomplete one on, in the order of their first LSNs.
    pending: VecDeque<Pending>,
    /// The sequence number of the first batch in `pending`.
    base: u64,
    /// The last LSN of the last finished round, which is a consistency point.
    end: Lsn,
    vcl: Lsn,
    vdl: Lsn,
}

impl Tracker {
    /// Creates a tracker for a volume that is durable and complete up to `vdl`.
    #[must_use]
    pub fn new(vdl: Lsn) -> Tracker {
        Tracker { groups: Vec::new(), pending: VecDeque::new(), base: 0, end: vdl, vcl: vdl, vdl }
    }

    /// Adds a group with `members` members whose last record at or below the VDL is `last`. Returns the group's index.
    pub fn add_group(&mut self, quorums: QuorumSet, members: usize, last: Lsn) -> usize {
        self.groups.push(Group {
            quorums,
            scls: vec![Lsn::ZERO; members],
            pgcl: Lsn::ZERO,
            incomplete: VecDeque::new(),
            durable_last: last,
        });
        self.groups.len() - 1
    }

    /// Registers a batch of the current round. Batches must be added in the order of their first LSNs.
    pub fn add_sealed_batch(&mut self, batch: SealedBatch) {
        debug_assert!(batch.first > self.end && batch.last >= batch.first && batch.prev_volume < batch.first);
        debug_assert!(self.pending.back().is_none_or(|p| p.batch.first < batch.first));
        let seq = self.base + self.pending.len() as u64;
        self.groups[batch.group].incomplete.push_back((seq, batch.last));
        self.pending.push_back(Pending { batch, complete: false });
    }

    /// Ends a round: `last` is the last record of the log so far, and a consistency point.
    pub fn finish_round(&mut self, last: Lsn) {
        debug_assert!(last >= self.end);
        self.end = last;
    }

    /// Records a member's SCL and returns whether the VDL advanced. A lower SCL than before is ignored, because log that once met
    /// a quorum stays durable.
    pub fn record_ack(&mut self, index: usize, member: usize, scl: Lsn) -> bool {
        let group = &mut self.groups[index];
        if scl <= group.scls[member] {
            return false;
        }
        group.scls[member] = scl;
        self.count(index)
    }

    /// Changes a group's quorums, which range over `members` indices. Returns whether the VDL advanced.
    pub fn set_quorums(&mut self, group: usize, quorums: QuorumSet, members: usize) -> bool {
        let of = &mut self.groups[group];
        of.quorums = quorums;
        of.scls.resize(members.max(of.scls.len()), Lsn::ZERO);
        self.count(group)
    }

    /// Forgets the acknowledgements of a member index, because it has a new member or lost its log.
    pub fn reset_member(&mut self, group: usize, member: usize) {
        self.groups[group].scls[member] = Lsn::ZERO;
    }

    fn count(&mut self, group: usize) -> bool {
        let group = &mut self.groups[group];
        let pgcl = group.quorums.write.quorum_lsn(&group.scls);
        if pgcl <= group.pgcl {
            return false;
        }
        group.pgcl = pgcl;
        while let Some((seq, _)) = group.incomplete.pop_front_if(|(_, last)| *last <= pgcl) {
            self.pending[(seq - self.base) as usize].complete = true;
        }
        self.advance()
    }

    fn advance(&mut self) -> bool {
        while let Some(done) = self.pending.pop_front_if(|p| p.complete) {
            self.base += 1;
            let group = &mut self.groups[done.batch.group];
            group.durable_last = group.durable_last.max(done.batch.last);
        }
        let before = self.vdl;
        let (vcl, vdl) = match self.pending.front() {
            Some(first) => (first.batch.prev_volume, first.batch.cpl_before),
            None => (self.end, self.end),
        };
        debug_assert!(vcl >= self.vcl && vdl >= self.vdl && vdl <= vcl);
        (self.vcl, self.vdl) = (vcl, vdl);
        self.vdl > before
    }

    /// Returns the volume complete LSN.
    #[must_use]
    pub fn vcl(&self) -> Lsn {
        self.vcl
    }

    /// Returns the volume durable LSN.
    #[must_use]
    pub fn vdl(&self) -> Lsn {
        self.vdl
    }

    /// Returns the protection group complete LSN.
    #[must_use]
    pub fn pgcl(&self, group: usize) -> Lsn {
        self.groups[group].pgcl
    }

    /// Returns the number of batches that have not met their quorum or that follow such a batch.
    #[must_use]
    pub fn pending_batch_count(&self) -> usize {
        self.pending.len()
    }

    /// Returns the last LSN of the group's newest batch that has a record at or below the VCL.
    pub(crate) fn durable_last(&self, group: usize) -> Lsn {
        self.groups[group].durable_last
    }

    /// Returns the SCL that a segment of `group` needs to serve reads at the VDL. It covers the group's last record at or below
    /// the VDL, does not exceed the VDL, and has been reached by a write quorum.
    #[must_use]
    pub fn required_scl(&self, group: usize) -> Lsn {
        self.groups[group].durable_last.min(self.vdl)
    }
}
