//! What the spreading of copies must remember: the hosts of nodes, the rebalancer's moves, and the placements
//! that an operator has chosen. It also holds the [registry of processes](crate::registry) and [jobs](crate::branch_jobs), because
//! [`MetaState`] was released as an exhaustive struct, and this is its part that can grow.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sextant_redo::{AzId, FeatureLevel, MembershipEpoch, NodeId, PgId, VolumeId};

use super::nodes::check_name;
use super::{Applied, MetaState, PgRecord};
use crate::branch_jobs::JobRecords;
use crate::registry::{Registry, RegistryChange};
use crate::{Replacement, Result};

/// The replicated state behind placement and rebalancing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpreadState {
    /// The host label of each data folder, by its UUID. A new node reports it before it has an ID.
    hosts: BTreeMap<String, String>,
    /// The automatic replacements that are moves, by the epoch at which they began. Some may have ended.
    moves: BTreeSet<(VolumeId, PgId, MembershipEpoch)>,
    /// The nodes that an operator has taken out of a group.
    pins: BTreeSet<(VolumeId, PgId, NodeId)>,
    #[serde(default, skip_serializing_if = "Registry::is_empty")]
    processes: Registry,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) jobs: JobRecords,
}

impl SpreadState {
    pub(super) fn is_empty(&self) -> bool {
        *self == SpreadState::default()
    }

    pub(crate) fn host_of_folder(&self, uuid: &str) -> Option<&str> {
        self.hosts.get(uuid).map(String::as_str)
    }

    pub(super) fn forget_node(&mut self, node: NodeId, uuid: &str) {
        self.hosts.remove(uuid);
        self.pins.retain(|(.., pinned)| *pinned != node);
    }

    pub(super) fn forget_volume(&mut self, volume: VolumeId) {
        self.pins.retain(|(pinned, ..)| *pinned != volume);
    }
}

impl PgRecord {
    fn replacement_begun_at(&self, epoch: MembershipEpoch) -> Option<&Replacement> {
        let successor = self.members.iter().find(|member| member.since == epoch)?;
        self.replacements.iter().find(|replacement| replacement.new == successor.node)
    }

    /// Returns the nodes that hold the other five copies once all replacements have finished.
    pub(crate) fn members_beside(&self, old: NodeId) -> impl Iterator<Item = NodeId> + '_ {
        let seats = self.members.iter().map(|member| member.node);
        let others = seats.filter(move |node| *node != old && !self.is_successor(*node));
        others.map(move |node| self.replacement_of(node).map_or(node, |replacement| replacement.new))
    }
}

impl MetaState {
    pub(crate) fn registry(&self) -> &Registry {
        &self.spread.processes
    }

    pub(crate) fn change_registry(&mut self, index: u64, change: &RegistryChange) -> Result<Applied> {
        self.spread.processes.apply(index, change).map(|()| Applied::Done)
    }

    pub(super) fn set_host(&mut self, uuid: &str, host: &str) -> Result<Applied> {
        check_name("uuid", uuid)?;
        check_name("a host label", host)?;
        self.spread.hosts.insert(uuid.to_owned(), host.to_owned());
        self.members_level = self.members_level.max(FeatureLevel::LARGE_VOLUMES);
        Ok(Applied::Done)
    }

    fn host_of(&self, node: NodeId) -> Option<(AzId, &str)> {
        let record = self.nodes.get(&node)?;
        Some((record.az, self.spread.host_of_folder(&record.uuid)?))
    }

    /// Counts the other nodes among `nodes` on the host of `node`. A node without a label shares no host.
    pub fn neighbours(&self, node: NodeId, nodes: impl Iterator<Item = NodeId>) -> usize {
        let Some(host) = self.host_of(node) else { return 0 };
        nodes.filter(|other| *other != node && self.host_of(*other) == Some(host)).count()
    }

    pub(super) fn begin_move(
        &mut self,
        at: (VolumeId, PgId),
        membership: MembershipEpoch,
        (old, new): (NodeId, NodeId),
    ) -> Result<Applied> {
        if self.group(at)?.replacement_of(old).is_none() {
            self.begin_replacement(at, membership, old, true, &[new].into())?;
            let mut moves = std::mem::take(&mut self.spread.moves);
            moves.retain(|&(volume, pg, epoch)| {
                self.group((volume, pg)).is_ok_and(|group| group.replacement_begun_at(epoch).is_some())
            });
            moves.insert((at.0, at.1, MembershipEpoch(membership.0 + 1)));
            self.spread.moves = moves;
        }
        Ok(Applied::Done)
    }

    /// Whether the rebalancer began this replacement.
    pub(crate) fn is_move(&self, at: (VolumeId, PgId), replacement: &Replacement) -> bool {
        let Ok(group) = self.group(at) else { return false };
        let mut successor = group.members.iter().filter(|member| member.node == replacement.new);
        successor.any(|member| self.spread.moves.contains(&(at.0, at.1, member.since)))
    }

    pub(super) fn pin_group(&mut self, at: (VolumeId, PgId), node: NodeId) -> Result<Applied> {
        self.group(at)?;
        self.node(node)?;
        self.spread.pins.insert((at.0, at.1, node));
        Ok(Applied::Done)
    }

    /// Whether an operator has chosen the group's nodes in zone `az`.
    pub(crate) fn is_pinned(&self, (volume, pg): (VolumeId, PgId), az: AzId) -> bool {
        let mut pins = self.spread.pins.range((volume, pg, NodeId(0))..=(volume, pg, NodeId(u64::MAX)));
        pins.any(|(.., node)| self.nodes.get(node).is_some_and(|node| node.az == az))
    }

    /// Iterates over the protection groups of all volumes.
    pub(crate) fn groups(&self) -> impl Iterator<Item = ((VolumeId, PgId), &PgRecord)> {
        self.volumes.iter().flat_map(|(id, volume)| (0..).map(move |pg| (*id, PgId(pg))).zip(&volume.pgs))
    }
}
