//! The members of a volume's protection groups, as the metadata service reports them and a writer passes them
//! on to its replicas.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::{AzId, MembershipEpoch, NodeId, PgId, SegmentKind};

/// One member of a protection group: a storage node that holds a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    pub node: NodeId,
    /// The node's availability zone.
    pub az: AzId,
    /// The node's current address.
    pub addr: SocketAddr,
    /// Whether a writer has reported that the segment exists on the node.
    pub created: bool,
    /// Whether the segment is full (log and pages) or a tail (log only).
    #[serde(default, skip_serializing_if = "SegmentKind::is_full")]
    pub kind: SegmentKind,
}

/// A protection group and the nodes that hold its segments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PgInfo {
    /// The protection group's number within the volume.
    pub pg: PgId,
    /// The membership epoch, incremented by each step of a membership change.
    pub membership: MembershipEpoch,
    /// Six members on distinct nodes, two in each availability zone, followed by the successors of members that are being
    /// replaced.
    pub members: Vec<Member>,
    /// The replacements in progress, at most two. Choosing the old or the new node of each replacement gives
    /// up to four member sets, and a write needs a quorum in *every* set (P18 section 4.1): 4 of 6 or, in a
    /// volume with tail segments, all full segments.
    #[serde(default)]
    pub replacements: Vec<Replacement>,
    /// Former members that have not yet reported that their segment is deleted.
    #[serde(default)]
    pub former: Vec<NodeId>,
}

/// A replacement of one protection group member by another node. Both are members until it is finished or reverted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replacement {
    /// The member that is being replaced.
    pub old: NodeId,
    /// The successor: a node in the same availability zone that held no segment of this group when it was chosen.
    pub new: NodeId,
    /// Whether a writer has reported that the successor has all of the group's durable log.
    pub hydrated: bool,
    /// Whether the metadata leader started the replacement automatically, because the old node was silent for too long.
    pub automatic: bool,
}

/// The maximum number of groups to unpack; a higher count is treated as corruption.
const GROUPS_MAX: u64 = 1 << 22;

/// A run-length encoding of a volume's protection groups, which are numbered in order from 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackedGroups {
    /// The distinct group layouts, each represented by the first group that has it.
    layouts: Vec<PgInfo>,
    /// Pairs of an index into `layouts` and the number of consecutive groups with that layout.
    runs: Vec<(usize, u32)>,
}

fn is_alike(a: &PgInfo, b: &PgInfo) -> bool {
    a.membership == b.membership
        && a.members == b.members
        && a.replacements == b.replacements
        && a.former == b.former
}

impl PackedGroups {
    /// Packs all groups of a volume.
    #[must_use]
    pub fn pack(groups: &[PgInfo]) -> PackedGroups {
        PackedGroups::from_runs(groups.chunk_by(is_alike).map(|run| (run[0].clone(), run.len() as u32)))
    }

    /// Packs runs of consecutive protection groups that have the same layout. Each run is given as its first
    /// group and its length.
    pub fn from_runs(runs: impl IntoIterator<Item = (PgInfo, u32)>) -> PackedGroups {
        let mut packed = PackedGroups::default();
        let mut by_nodes = BTreeMap::<Vec<NodeId>, Vec<usize>>::new();
        for (first, count) in runs {
            let similar =
                by_nodes.entry(first.members.iter().map(|member| member.node).collect()).or_default();
            let known = similar.iter().copied().find(|layout| is_alike(&packed.layouts[*layout], &first));
            let layout = known.unwrap_or_else(|| {
                similar.push(packed.layouts.len());
                packed.layouts.push(first);
                packed.layouts.len() - 1
            });
            match packed.runs.last_mut() {
                Some((last, length)) if *last == layout => *length += count,
                _ => packed.runs.push((layout, count)),
            }
        }
        packed
    }

    /// Decodes the groups. Returns `None` if the encoding is invalid.
    #[must_use]
    pub fn unpack(&self) -> Option<Vec<PgInfo>> {
        let count: u64 = self.runs.iter().map(|(_, count)| u64::from(*count)).sum();
        let mut groups = Vec::with_capacity(Some(count).filter(|count| *count <= GROUPS_MAX)? as usize);
        for (layout, count) in &self.runs {
            let (layout, first) = (self.layouts.get(*layout)?, groups.len() as u32);
            groups.extend((first..first + count).map(|pg| PgInfo { pg: PgId(pg), ..layout.clone() }));
        }
        Some(groups)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(pg: u32, first_node: u64) -> PgInfo {
        let addr = ([10, 0, 0, 1], 5471).into();
        let member =
            |node| Member { node: NodeId(node), az: AzId(0), addr, created: true, kind: SegmentKind::Full };
        let members = (first_node..first_node + 6).map(member).collect();
        PgInfo {
            pg: PgId(pg),
            membership: MembershipEpoch(1),
            members,
            replacements: Vec::new(),
            former: Vec::new(),
        }
    }

    #[test]
    fn groups_come_out_as_they_went_in_and_equal_ones_take_no_room() {
        let mut groups: Vec<PgInfo> =
            (0..13_000).map(|pg| group(pg, if pg < 100 { u64::from(pg % 3) } else { 0 })).collect();
        groups[500].members[2].created = false;
        groups[600].membership = MembershipEpoch(3);
        groups[700].former = vec![NodeId(9)];
        let packed = PackedGroups::pack(&groups);
        assert!(serde_json::to_vec(&packed).expect("JSON").len() < 5000);
        assert!(packed.unpack() == Some(groups));
    }

    #[test]
    fn runs_are_packed_like_the_groups_that_they_stand_for() {
        let groups: Vec<PgInfo> = (0..9).map(|pg| group(pg, u64::from(pg == 5))).collect();
        let runs = [(0, 2), (2, 3), (5, 1), (6, 3)].map(|(first, count)| (groups[first].clone(), count));
        let packed = PackedGroups::from_runs(runs);
        assert_eq!(packed.runs, [(0, 5), (1, 1), (0, 3)]);
        assert_eq!(packed.unpack(), Some(groups));
    }

    #[test]
    fn malformed_runs_are_refused() {
        for run in [(1, 1), (0, u32::MAX)] {
            assert_eq!(PackedGroups { layouts: vec![group(0, 0)], runs: vec![run] }.unpack(), None);
        }
    }
}
