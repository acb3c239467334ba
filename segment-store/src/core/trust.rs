//! Decides which of a node's copies may count in quorums after its folder went back to an old state, and when
//! such a copy is repaired (protocol.md, "Stale folders").
//!
//! Invariants:
//! - A stale copy cannot be opened. Every writer opens a copy on each connection before it counts it.
//! - A stale copy counts again once it has the epochs, the truncation list and the log of a read quorum of
//!   intact copies. That quorum intersects every write quorum to which the copy ever belonged.
//! - Until the folder has been checked, no copy can be opened. Afterwards, none can be opened under an epoch
//!   that the metadata group had superseded by then, because the folder may have forgotten the newer one.

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::wire::{Epochs, Request, SegmentError, SegmentState};
use sextant_redo::{Lsn, SegmentId, SegmentKind, TruncationRange, VolumeEpoch, VolumeId};

/// The number of copies in a read quorum. One of them must be a full segment.
const READ_QUORUM: usize = 3;

/// The progress of comparing the folder with the metadata group's record of it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum FolderCheck {
    /// The node has just started, and serves nothing.
    Pending,
    /// The metadata group does not answer. Each copy can be read under the epoch that it has.
    Overdue,
    #[default]
    Done,
}

/// The state of a copy that went backwards.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Staleness {
    /// The copy may hold records that were truncated since, so it neither serves nor fetches log.
    Isolated,
    /// Gossip is bringing the copy up to date.
    CatchingUp,
    /// The node has left the group, so the copy stays isolated until it is dropped.
    Removed,
}

/// Which of a node's copies may count in quorums.
#[derive(Debug, Clone, Default)]
pub struct Trust {
    pub(crate) check: FolderCheck,
    /// The stale copies, including those that the folder lacks altogether.
    pub(crate) stale: BTreeMap<SegmentId, Staleness>,
    /// The epoch of each volume when the folder was checked.
    pub(crate) epoch_floors: BTreeMap<VolumeId, VolumeEpoch>,
    /// The volumes whose last log the folder may have forgotten, although its generation is current.
    pub(crate) unvouched: BTreeSet<VolumeId>,
}

impl Trust {
    /// Whether the folder has been compared with the metadata group's record since the node started.
    #[must_use]
    pub fn is_checked(&self) -> bool {
        self.check == FolderCheck::Done
    }

    /// Whether the node is known to have all log of the volume that it has ever acknowledged.
    #[must_use]
    pub fn is_vouched(&self, volume: VolumeId) -> bool {
        self.is_checked() && !self.unvouched.contains(&volume)
    }

    /// Whether the copy is known to have gone backwards.
    #[must_use]
    pub fn is_stale(&self, segment: SegmentId) -> bool {
        self.stale.contains_key(&segment)
    }

    /// Returns the number of copies that await their repair.
    #[must_use]
    pub fn stale_copies(&self) -> usize {
        self.stale.values().filter(|staleness| **staleness != Staleness::Removed).count()
    }

    /// Checks that a request may reach its copy. `epoch_of` returns a copy's volume epoch.
    pub(super) fn admit(
        &self,
        request: &Request,
        epoch_of: impl FnOnce(SegmentId) -> Option<VolumeEpoch>,
    ) -> Result<(), SegmentError> {
        let opens = matches!(request, Request::OpenSegment { .. } | Request::CreateSegment { .. });
        if !opens && self.is_checked() && self.stale.is_empty() {
            return Ok(());
        }
        let Some((segment, epochs)) = addressee(request) else { return Ok(()) };
        let own = epoch_of(segment);
        match (self.stale.get(&segment), self.check) {
            (Some(Staleness::CatchingUp), _) if !opens => Ok(()),
            (Some(_), _) => Err(SegmentError::NotComplete { scl: Lsn::ZERO }),
            (None, FolderCheck::Done) => match self.epoch_floors.get(&segment.volume) {
                // A copy that is itself ahead of the request replies with its own epoch.
                Some(&current) if opens && epochs.volume < current && own <= Some(epochs.volume) => {
                    Err(SegmentError::Fenced { current })
                }
                _ => Ok(()),
            },
            (None, FolderCheck::Overdue) if !opens && own == Some(epochs.volume) => Ok(()),
            (None, _) => Err(SegmentError::Overloaded),
        }
    }
}

/// Returns the segment and the epochs of a request that carries both.
fn addressee(request: &Request) -> Option<(SegmentId, Epochs)> {
    match request {
        Request::Append(append) => Some((append.segment, append.epochs)),
        Request::ReadPage { segment, epochs, .. }
        | Request::ReadPages { segment, epochs, .. }
        | Request::ReadPageLsns { segment, epochs, .. }
        | Request::CreateSegment { segment, epochs, .. }
        | Request::OpenSegment { segment, epochs }
        | Request::Gossip { segment, epochs }
        | Request::ReadChain { segment, epochs, .. }
        | Request::ReadLog { segment, epochs, .. }
        | Request::Truncate { segment, epochs, .. }
        | Request::CopyPages { segment, epochs, .. }
        | Request::CopyChanges { segment, epochs, .. }
        | Request::Advance { segment, epochs, .. }
        | Request::ObsoleteRanges { segment, epochs } => Some((*segment, *epochs)),
        _ => None,
    }
}

/// The state that a stale copy must reach.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RepairTarget {
    epochs: Epochs,
    truncations: Vec<TruncationRange>,
    scl: Lsn,
}

fn newest(list: &[TruncationRange]) -> Option<VolumeEpoch> {
    list.last().map(|range| range.epoch)
}

impl RepairTarget {
    /// Derives the target from the states of intact members. Returns `None` unless a read quorum of them has
    /// the newest truncation list, because SCLs under different lists cannot be compared.
    pub(crate) fn of(intact: &[(SegmentKind, SegmentState)]) -> Option<RepairTarget> {
        let list = intact.iter().map(|(_, state)| &state.truncations).max_by_key(|list| newest(list))?;
        let aligned = || intact.iter().filter(|(_, state)| state.truncations == *list);
        if aligned().count() < READ_QUORUM || !aligned().any(|(kind, _)| kind.is_full()) {
            return None;
        }
        let epochs = Epochs {
            volume: aligned().map(|(_, state)| state.epochs.volume).max()?,
            membership: aligned().map(|(_, state)| state.epochs.membership).max()?,
        };
        let scl = aligned().map(|(_, state)| state.scl).max()?;
        Some(RepairTarget { epochs, truncations: list.clone(), scl })
    }

    pub(crate) fn is_reached_by(&self, copy: &SegmentState) -> bool {
        copy.epochs.volume >= self.epochs.volume
            && copy.epochs.membership >= self.epochs.membership
            && copy.truncations == self.truncations
            && copy.scl >= self.scl
    }

    /// Whether this target should replace an earlier one. Any target suffices, and always taking the newest
    /// would never end while the volume is being written.
    pub(crate) fn supersedes(&self, earlier: &RepairTarget) -> bool {
        self.truncations != earlier.truncations || self.scl < earlier.scl
    }

    /// Whether the copy has durable log that the read quorum lacks, which happens only after an operator has
    /// accepted older folders. They then fetch that log from it.
    pub(crate) fn is_behind(&self, copy: &SegmentState) -> bool {
        copy.vdl.min(copy.scl) > self.scl
    }

    /// Whether the copy must start again empty, because the truncation list cannot make its log a prefix of
    /// the group's.
    pub(crate) fn rules_out(&self, copy: &SegmentState, staleness: Staleness) -> bool {
        let known = newest(&copy.truncations);
        let mut missed = self.truncations.iter().filter(|range| Some(range.epoch) > known);
        let Some(next) = missed.clone().next() else { return false };
        // A range is forgotten when no copy needs it, but an old state of a copy may still need it.
        let may_lack_range = known.is_none_or(|known| next.epoch.0 - known.0 > 1);
        (staleness != Staleness::CatchingUp && may_lack_range && copy.highest > copy.vdl)
            || missed.any(|range| range.from < copy.vdl)
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::SegmentKind::{Full, Tail};

    use super::*;
    use crate::testing::{SEGMENT, epochs};

    /// Builds a copy's state from its truncation ranges, each given as its epoch and its start.
    fn state(ranges: &[(u64, u64)], vdl: u64, scl: u64) -> SegmentState {
        let range = |&(epoch, from): &(u64, u64)| TruncationRange {
            epoch: VolumeEpoch(epoch),
            from: Lsn(from),
            to: Lsn(from + 10),
        };
        SegmentState {
            segment: SEGMENT,
            epochs: epochs(ranges.last().map_or(0, |range| range.0)),
            scl: Lsn(scl),
            highest: Lsn(scl),
            vdl: Lsn(vdl),
            log_start: Lsn::ZERO,
            truncations: ranges.iter().map(range).collect(),
        }
    }

    #[test]
    fn a_copy_is_opened_only_as_far_as_it_is_trusted() {
        let admitted = |check, stale: Option<Staleness>| {
            let stale = stale.map(|stale| (SEGMENT, stale)).into_iter().collect();
            let trust = Trust { check, stale, ..Trust::default() };
            let open = |epoch| Request::OpenSegment { segment: SEGMENT, epochs: epochs(epoch) };
            [open(2), open(3), Request::Gossip { segment: SEGMENT, epochs: epochs(2) }]
                .map(|request| trust.admit(&request, |_| Some(VolumeEpoch(2))).is_ok())
        };
        assert_eq!(admitted(FolderCheck::Pending, None), [false; 3]);
        assert_eq!(admitted(FolderCheck::Overdue, None), [false, false, true]);
        assert_eq!(admitted(FolderCheck::Done, None), [true; 3]);
        assert_eq!(admitted(FolderCheck::Done, Some(Staleness::Isolated)), [false; 3]);
        assert_eq!(admitted(FolderCheck::Done, Some(Staleness::CatchingUp)), [false, false, true]);
    }

    #[test]
    fn a_writer_that_was_replaced_before_the_start_is_fenced() {
        let current = VolumeEpoch(3);
        let trust = Trust { epoch_floors: [(SEGMENT.volume, current)].into(), ..Trust::default() };
        let open = |epoch| {
            let request = Request::OpenSegment { segment: SEGMENT, epochs: epochs(epoch) };
            trust.admit(&request, |_| Some(VolumeEpoch(2)))
        };
        assert_eq!([open(2), open(3)], [Err(SegmentError::Fenced { current }), Ok(())]);
    }

    #[test]
    fn a_target_is_the_most_complete_copy_of_a_read_quorum() {
        let at = |kind, scl| (kind, state(&[(1, 0)], 20, scl));
        assert_eq!(RepairTarget::of(&[at(Full, 30), at(Full, 30)]), None);
        assert_eq!(RepairTarget::of(&[at(Tail, 30), at(Tail, 30), at(Tail, 30)]), None);
        let reopened = (Full, state(&[(1, 0), (2, 50)], 20, 30));
        assert_eq!(RepairTarget::of(&[at(Full, 50), at(Full, 30), reopened]), None);
        let target = RepairTarget::of(&[at(Full, 30), at(Tail, 50), at(Tail, 40)]).expect("a read quorum");
        assert!(target.is_reached_by(&at(Full, 50).1) && !target.is_reached_by(&at(Full, 40).1));
    }

    #[test]
    fn a_copy_keeps_its_data_unless_it_may_hold_void_records() {
        let is_ruled_out = |ranges: &[(u64, u64)], vdl| {
            let target = RepairTarget::of(&vec![(Full, state(ranges, 90, 90)); 3]).expect("a read quorum");
            target.rules_out(&state(&[(1, 0)], vdl, 30), Staleness::Isolated)
        };
        assert!(!is_ruled_out(&[(1, 0)], 20));
        assert!(!is_ruled_out(&[(1, 0), (2, 25), (7, 60)], 20));
        assert!(is_ruled_out(&[(7, 60)], 20), "a forgotten range may void the log above 20");
        assert!(!is_ruled_out(&[(7, 60)], 30), "all its log is durable");
        assert!(is_ruled_out(&[(1, 0), (2, 15)], 20), "the volume went on from an older state");
    }
}
