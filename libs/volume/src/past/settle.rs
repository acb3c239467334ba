//! Determines a volume's VDL and reports it to the copies, without opening the volume.
//!
//! Storage nodes archive only log that they know to be durable. A writer reports the VDL several times a second, but a dead or
//! stalled one does not. Opening the volume would determine the VDL, but would also fence a writer that is only stalled.
//!
//! Invariants:
//! - only copies with the newest epoch and its truncation range are counted, so that they agree on which log is truncated;
//! - an LSN is reported as durable only if a write quorum of each group has every record up to it, so any later opening preserves
//!   it;
//! - no epoch, truncation list or minimum read point is changed, so a writer is unaffected.

use sextant_meta::{PgInfo, VolumeInfo};
use sextant_redo::points::{GroupLog, compute_recovery_points};
use sextant_redo::wire::{Reply, Request, SegmentState};
use sextant_redo::{Lsn, NodeId, RecordLinks, VolumeEpoch};

use super::nodes::{Nodes, States};
use crate::quorum::{MemberSet, QuorumSet};

/// The number of record links per request.
const CHAIN_RECORDS: u32 = 16_384;

/// The copies of a group that count toward its quorums.
struct Copies<'s> {
    /// Each member's node and state, indexed by position in the group.
    states: Vec<Option<(NodeId, &'s SegmentState)>>,
    quorums: QuorumSet,
}

impl<'s> Copies<'s> {
    /// Collects the copies that responded. With an `epoch`, includes only those that have that epoch and its truncation range.
    fn of(pg: &PgInfo, states: &'s States, epoch: Option<VolumeEpoch>) -> Copies<'s> {
        let counts = |state: &&SegmentState| {
            let cleared = state.truncations.last().map(|range| range.epoch);
            epoch.is_none_or(|epoch| {
                state.epochs.volume == epoch
                    && cleared == Some(epoch)
                    && state.epochs.membership <= pg.membership
            })
        };
        let copy = |node| states.get(&(pg.pg, node)).filter(counts).map(|state| (node, state));
        let place =
            |node| pg.members.iter().position(|member| member.node == node).unwrap_or(pg.members.len());
        Copies {
            states: pg.members.iter().map(|member| copy(member.node)).collect(),
            quorums: QuorumSet::for_group(pg, place),
        }
    }

    /// Whether the copies form a read quorum, so that together they have every acknowledged record of the group.
    fn are_read_quorum(&self) -> bool {
        self.quorums
            .read
            .is_met_by((0..self.states.len()).filter(|at| self.states[*at].is_some()).collect::<MemberSet>())
    }

    fn all(&self) -> impl Iterator<Item = (NodeId, &'s SegmentState)> {
        self.states.iter().flatten().copied()
    }

    /// Returns the LSN up to which a write quorum has the group's log.
    fn complete(&self) -> Lsn {
        let scls: Vec<Lsn> =
            self.states.iter().map(|copy| copy.map_or(Lsn::ZERO, |(_, state)| state.scl)).collect();
        self.quorums.write.quorum_lsn(&scls)
    }
}

/// Returns an upper bound on each group's last acknowledged LSN, or `None` for a group in which too few
/// copies responded.
pub(super) fn last_lsns(volume: &VolumeInfo, states: &States) -> Vec<Option<Lsn>> {
    let last = |pg: &PgInfo| {
        let copies = Copies::of(pg, states, None);
        let is_known = copies.are_read_quorum() || pg.members.iter().all(|member| !member.created);
        is_known.then(|| copies.all().map(|(_, state)| state.scl).max().unwrap_or(Lsn::ZERO))
    };
    volume.pgs.iter().map(last).collect()
}

/// Sends the VDL to the copies. Returns an LSN above which no commit was acknowledged, or `None` if too few copies respond.
pub(super) async fn settle(nodes: &Nodes, volume: &VolumeInfo, states: &States) -> Option<Lsn> {
    let epoch = states.values().map(|state| state.epochs.volume).max()?;
    let is_created = |pg: &&PgInfo| {
        pg.members.iter().any(|member| member.created || states.contains_key(&(pg.pg, member.node)))
    };
    let groups: Vec<Copies<'_>> =
        volume.pgs.iter().filter(is_created).map(|pg| Copies::of(pg, states, Some(epoch))).collect();
    if !groups.iter().all(Copies::are_read_quorum) {
        return None;
    }
    let begins = volume.origin.as_ref().map_or(Lsn::ZERO, |origin| origin.lsn);
    let told = groups.iter().flat_map(Copies::all).map(|(_, state)| state.vdl).max()?.max(begins);
    let (mut anywhere, mut on_quorum) = (Vec::new(), Vec::new());
    for copies in &groups {
        let links = read_chain(nodes, copies.all().max_by_key(|(_, state)| state.scl)?, told).await?;
        let complete = links.iter().copied().filter(|links| links.lsn <= copies.complete()).collect();
        on_quorum.push(GroupLog { links: complete, end: Lsn::ZERO });
        anywhere.push(GroupLog { links, end: Lsn::ZERO });
    }
    let vdl = compute_recovery_points(told, &on_quorum).vdl;
    let unaware = groups.iter().flat_map(Copies::all).filter(|(_, state)| state.vdl < vdl.min(state.scl));
    let tell = |(node, state): (NodeId, &SegmentState)| {
        (node, Request::Advance { segment: state.segment, epochs: state.epochs, vdl, pgmrpl: Lsn::ZERO })
    };
    nodes.call_all(unaware.map(tell).collect::<Vec<_>>()).await;
    Some(compute_recovery_points(told, &anywhere).vdl)
}

/// Reads the links of a copy's records above `after`, up to its SCL.
async fn read_chain(
    nodes: &Nodes,
    (node, state): (NodeId, &SegmentState),
    mut after: Lsn,
) -> Option<Vec<RecordLinks>> {
    let mut all = Vec::new();
    while after < state.scl {
        let request = Request::ReadChain {
            segment: state.segment,
            epochs: state.epochs,
            after,
            max_records: CHAIN_RECORDS,
        };
        let (_, Reply::Chain { links, .. }) = nodes.call_all([(node, request)]).await.pop()? else {
            return None;
        };
        after = links.last()?.lsn;
        all.extend(links);
    }
    Some(all)
}
