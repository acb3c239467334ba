//! Decides how much log a log-only (tail) segment may discard, and to which LSN it may skip when no peer has
//! the log that it needs. Both must be at or below an LSN up to which *every* full segment of the group is
//! complete and that no truncation can void (decision 23).
//!
//! Invariants:
//! - A full segment's report counts only if it was made under the tail's own epochs and truncation list, and
//!   only up to the VDL. Both segments then agree on which records are live, and the full segment has them
//!   permanently.
//! - A report is valid only while the membership epoch is unchanged, because in another membership the node
//!   may hold a different copy. Within one membership it stays valid across openings of the volume.

use std::collections::BTreeMap;

use sextant_redo::wire::SegmentState;
use sextant_redo::{Lsn, MembershipEpoch, NodeId};

use super::gossip::LocalState;

/// The log that a peer is known to have.
#[derive(Debug, Clone, Copy, Default)]
struct PeerProgress {
    /// The peer has every record at or below this LSN.
    safe: Lsn,
    /// The peer's hot log starts after this LSN.
    log_start: Lsn,
}

/// The progress that the peers of a log-only (tail) segment have reported in the current membership.
#[derive(Debug, Clone, Default)]
pub struct PeerReports {
    membership: MembershipEpoch,
    vdl: Lsn,
    peers: BTreeMap<NodeId, PeerProgress>,
}

impl PeerReports {
    /// Records the progress that a peer reported.
    pub fn record(&mut self, mine: &LocalState, peer: NodeId, theirs: &SegmentState) {
        let ours = &mine.state;
        let alike = theirs.epochs == ours.epochs && theirs.truncations == ours.truncations;
        if !alike || !mine.cleared {
            return;
        }
        if self.membership != ours.epochs.membership {
            *self = PeerReports { membership: ours.epochs.membership, ..PeerReports::default() };
        }
        self.vdl = self.vdl.max(ours.vdl).max(theirs.vdl);
        let known = self.peers.entry(peer).or_default();
        known.safe = known.safe.max(theirs.scl.min(self.vdl));
        known.log_start = known.log_start.max(theirs.log_start);
    }

    /// Returns the highest VDL that the peers have reported.
    #[must_use]
    pub fn vdl(&self) -> Lsn {
        self.vdl
    }

    /// Returns the LSN up to which all `full` members of `membership` are known to be complete.
    #[must_use]
    pub fn safe_discard_lsn(&self, membership: MembershipEpoch, full: &[NodeId]) -> Lsn {
        if membership != self.membership {
            return Lsn::ZERO;
        }
        let safe = |node: &NodeId| self.peers.get(node).map_or(Lsn::ZERO, |has| has.safe);
        full.iter().map(safe).min().unwrap_or(Lsn::ZERO)
    }

    /// Returns the LSN to which a log-only (tail) segment may skip when no peer has the log after `reach`,
    /// where its own log ends. Each full member's log start is a candidate, and the result is the highest
    /// candidate that all full members have reached. Another tail's log start meets that condition by itself,
    /// so a tail can be replaced while a full member is lost.
    #[must_use]
    pub fn restart_lsn(&self, membership: MembershipEpoch, full: &[NodeId], reach: Lsn) -> Option<Lsn> {
        let safe = self.safe_discard_lsn(membership, full);
        let starts = full.iter().filter_map(|node| self.peers.get(node)).map(|has| has.log_start);
        let tails =
            self.peers.iter().filter(|(node, _)| membership == self.membership && !full.contains(node));
        let of_tails = tails.map(|(_, has)| has.log_start).filter(|start| *start <= self.vdl);
        starts.filter(|start| *start <= safe).chain(of_tails).filter(|start| *start > reach).max()
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::wire::Epochs;
    use sextant_redo::{SegmentKind, TruncationRange, VolumeEpoch};

    use super::*;
    use crate::testing::{SEGMENT, epochs};

    const FULL: [NodeId; 3] = [NodeId(1), NodeId(3), NodeId(5)];
    const M: MembershipEpoch = MembershipEpoch(1);

    fn state(scl: u64, vdl: u64, log_start: u64) -> SegmentState {
        SegmentState {
            segment: SEGMENT,
            epochs: epochs(1),
            scl: Lsn(scl),
            highest: Lsn(scl),
            vdl: Lsn(vdl),
            log_start: Lsn(log_start),
            truncations: Vec::new(),
        }
    }

    fn mine(state: SegmentState) -> LocalState {
        let reach = state.scl;
        LocalState { kind: SegmentKind::Tail, state, cleared: true, copying: None, reach, holes: 0 }
    }

    fn heard(told: &[(u64, SegmentState)]) -> PeerReports {
        let mut heard = PeerReports::default();
        for (node, theirs) in told {
            heard.record(&mine(state(90, 90, 0)), NodeId(*node), theirs);
        }
        heard
    }

    #[test]
    fn the_full_segment_that_is_furthest_behind_decides() {
        let all = [(1, state(80, 70, 0)), (3, state(60, 60, 0)), (5, state(90, 90, 0)), (2, state(10, 0, 0))];
        assert_eq!(heard(&all).safe_discard_lsn(M, &FULL), Lsn(60), "another tail does not matter");
        assert_eq!(heard(&all[..2]).safe_discard_lsn(M, &FULL), Lsn::ZERO, "one was not heard");
        assert_eq!(heard(&all).safe_discard_lsn(M, &[]), Lsn::ZERO, "nobody knows who is full");
    }

    #[test]
    fn nothing_above_the_vdl_is_safe() {
        let mut heard = PeerReports::default();
        for node in FULL {
            heard.record(&mine(state(90, 50, 0)), node, &state(90, 40, 0));
        }
        assert_eq!(heard.safe_discard_lsn(M, &FULL), Lsn(50));
    }

    #[test]
    fn what_was_said_under_other_epochs_or_lists_does_not_count() {
        let mut other = state(90, 90, 0);
        other.epochs.volume = VolumeEpoch(2);
        let mut list = state(90, 90, 0);
        list.truncations.push(TruncationRange { epoch: VolumeEpoch(1), from: Lsn(1), to: Lsn(2) });
        for theirs in [other, list] {
            let all = [(1, theirs), (3, state(90, 90, 0)), (5, state(90, 90, 0))];
            assert_eq!(heard(&all).safe_discard_lsn(M, &FULL), Lsn::ZERO);
        }
        let uncleared = LocalState { cleared: false, ..mine(state(90, 90, 0)) };
        let mut heard = PeerReports::default();
        FULL.into_iter().for_each(|node| heard.record(&uncleared, node, &state(90, 90, 0)));
        assert_eq!(heard.safe_discard_lsn(M, &FULL), Lsn::ZERO);
    }

    /// A node that left and rejoined holds a new copy, so its earlier reports no longer apply.
    #[test]
    fn another_membership_begins_with_nothing_heard() {
        let mut heard = heard(&FULL.map(|node| (node.0, state(90, 90, 0))));
        assert_eq!(heard.safe_discard_lsn(M, &FULL), Lsn(90));
        let next = MembershipEpoch(2);
        assert_eq!(heard.safe_discard_lsn(next, &FULL), Lsn::ZERO);
        let under = |state: SegmentState| SegmentState {
            epochs: Epochs { membership: next, ..state.epochs },
            ..state
        };
        heard.record(&mine(under(state(90, 90, 0))), FULL[0], &under(state(20, 20, 0)));
        assert_eq!(
            (heard.safe_discard_lsn(next, &FULL), heard.safe_discard_lsn(M, &FULL)),
            (Lsn::ZERO, Lsn::ZERO)
        );
        FULL[1..]
            .iter()
            .for_each(|node| heard.record(&mine(under(state(90, 90, 0))), *node, &under(state(90, 90, 0))));
        assert_eq!(heard.safe_discard_lsn(next, &FULL), Lsn(20));
    }

    #[test]
    fn a_tail_begins_where_a_full_segment_has_log_and_all_have_the_rest() {
        let told = [(1, state(80, 70, 60)), (3, state(75, 70, 55)), (5, state(90, 90, 85))];
        let heard = heard(&told);
        assert_eq!(heard.restart_lsn(M, &FULL, Lsn(10)), Some(Lsn(60)), "85 is more than two of them have");
        assert_eq!(heard.restart_lsn(M, &FULL, Lsn(60)), None, "the log reaches back to there");
    }

    #[test]
    fn a_tail_begins_where_another_does_while_a_full_segment_is_lost() {
        let told = [(1, state(80, 70, 60)), (3, state(75, 70, 55)), (2, state(80, 70, 40))];
        assert_eq!(heard(&told[..2]).restart_lsn(M, &FULL, Lsn(10)), None);
        assert_eq!(heard(&told).restart_lsn(M, &FULL, Lsn(10)), Some(Lsn(40)));
        assert_eq!(heard(&told).restart_lsn(MembershipEpoch(2), &FULL, Lsn(10)), None);
    }
}
