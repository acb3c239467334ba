//! Places the six segments of a protection group: two in each of three zones, on distinct nodes, least loaded first (P17 2.2: a
//! zone plus one more node may fail without data loss). If the volume has tail segments, one of the two in each zone is a tail, so
//! that a full segment survives the failure of a zone and one more node (P18 4.2). An encrypted volume is placed on nodes that
//! encrypt. The two nodes of a zone are on different hosts if possible.

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::{AzId, MembershipEpoch, NodeId, SegmentKind, SegmentLayout, VolumeId};

use super::{MetaState, PgMember, VolumeRecord};
use crate::{MetaError, Result};

/// The number of availability zones that a protection group spans.
pub const AZ_COUNT: usize = 3;
/// The number of segments of a protection group in each availability zone.
pub const COPIES_PER_AZ: usize = 2;
/// The number of segments in a write quorum (P17 2.1: Vw = 4 of V = 6).
const WRITE_QUORUM: usize = 4;

/// How many of a new protection group's nodes must be alive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LivenessRequirement {
    /// All six nodes must be alive. Used for a new volume.
    AllAlive,
    /// Live nodes are preferred, but a live write quorum is enough, so that a volume can grow while a zone is down. The other
    /// nodes get their segments when they return.
    WriteQuorumAlive,
}

/// The number of segments on each node, and how many of them are full segments.
#[derive(Default)]
pub(super) struct NodeLoad(BTreeMap<NodeId, (usize, usize)>);

impl NodeLoad {
    /// Counts `count` more groups that have these members.
    pub(super) fn add(&mut self, members: &[PgMember], count: usize) {
        for member in members {
            let (all, full) = self.0.entry(member.node).or_default();
            *all += count;
            *full += if member.kind.is_full() { count } else { 0 };
        }
    }

    pub(super) fn segments_on(&self, node: NodeId) -> usize {
        self.0.get(&node).map_or(0, |(all, _)| *all)
    }

    /// Chooses which of a zone's nodes gets the tail (log-only) segment. A node that is down is preferred, so that the live node
    /// serves pages; then the node with more full segments, which cost more; then the higher id.
    fn choose_tail(&self, chosen: &[NodeId], alive: &BTreeSet<NodeId>) -> Option<NodeId> {
        let full = |node: &NodeId| self.0.get(node).map_or(0, |(_, full)| *full);
        chosen.iter().copied().max_by_key(|node| (!alive.contains(node), full(node), *node))
    }
}

impl MetaState {
    /// Chooses six members, in zone order. Ties go to the lower id, so that every metadata member makes the
    /// same choice.
    pub(super) fn place(
        &self,
        (volume, segments): (VolumeId, SegmentLayout),
        alive: &BTreeSet<NodeId>,
        need: LivenessRequirement,
        load: &NodeLoad,
    ) -> Result<Vec<PgMember>> {
        let mut members = Vec::with_capacity(AZ_COUNT * COPIES_PER_AZ);
        for az in 0..AZ_COUNT {
            let mut candidates: Vec<(bool, bool, usize, NodeId)> = self
                .nodes
                .iter()
                .filter(|(id, node)| usize::from(node.az.0) == az && self.may_hold(volume, **id))
                .map(|(id, _)| {
                    let (is_dead, drains) = (!alive.contains(id), self.leaving.draining.contains(id));
                    (is_dead, drains, load.segments_on(*id), *id)
                })
                .filter(|(dead, ..)| !dead || need == LivenessRequirement::WriteQuorumAlive)
                .collect();
            candidates.sort_unstable();
            if let Some((first, others)) = candidates.split_first_mut() {
                let shares_host = |node: NodeId| self.neighbours(node, std::iter::once(first.3));
                others.sort_by_cached_key(|&(is_dead, drains, _, node)| (is_dead, drains, shares_host(node)));
            }
            let chosen: Vec<NodeId> = candidates.iter().take(COPIES_PER_AZ).map(|(.., node)| *node).collect();
            let tail = match segments {
                SegmentLayout::Full => None,
                SegmentLayout::FullTail => load.choose_tail(&chosen, alive),
            };
            members.extend(chosen.iter().map(|node| PgMember {
                node: *node,
                created: false,
                since: MembershipEpoch(1),
                kind: if Some(*node) == tail { SegmentKind::Tail } else { SegmentKind::Full },
            }));
        }
        let living = members.iter().filter(|member| alive.contains(&member.node)).count();
        if members.len() < AZ_COUNT * COPIES_PER_AZ || living < WRITE_QUORUM {
            if segments == SegmentLayout::Full
                && let Some(members) = self.place_in_few_zones(volume, alive, need, load)
                && members.iter().filter(|member| alive.contains(&member.node)).count() >= WRITE_QUORUM
            {
                return Ok(members);
            }
            return Err(self.not_enough(volume, alive, need));
        }
        Ok(members)
    }

    /// Returns the number of segments on each node that has any.
    pub(crate) fn segments_per_node(&self) -> BTreeMap<NodeId, usize> {
        self.node_load().0.into_iter().map(|(node, (all, _))| (node, all)).collect()
    }

    pub(super) fn node_load(&self) -> NodeLoad {
        let mut load = NodeLoad::default();
        for (group, count) in self.volumes.values().flat_map(VolumeRecord::identical_group_runs) {
            load.add(&group.members, count);
        }
        load
    }

    fn not_enough(&self, volume: VolumeId, alive: &BTreeSet<NodeId>, need: LivenessRequirement) -> MetaError {
        let count = |az: AzId| {
            let in_az =
                || self.nodes.iter().filter(|(id, node)| node.az == az && self.may_hold(volume, **id));
            let living = in_az().filter(|(id, _)| alive.contains(id)).count();
            format!("{living} of {} alive in zone {az}", in_az().count())
        };
        let have: Vec<String> = (0..AZ_COUNT as u16).map(|az| count(AzId(az))).collect();
        let needed = match need {
            LivenessRequirement::AllAlive => "two live storage nodes in each of three zones".to_owned(),
            LivenessRequirement::WriteQuorumAlive => {
                format!("two storage nodes in each of three zones, {WRITE_QUORUM} of them alive")
            }
        };
        let needed = match self.encryption.volumes.contains(&volume) {
            true => format!("{needed}, counting only nodes that encrypt their disks"),
            false => needed,
        };
        MetaError::NotEnoughNodes { needed, have: format!("there are {}", have.join(", ")) }
    }
}
