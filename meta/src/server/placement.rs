//! The leader's choice of storage nodes for new segments.

use std::collections::BTreeSet;

use sextant_redo::{FeatureLevel, NodeId, PgId, VolumeId};

use super::Member;
use crate::api::Reply;
use crate::raft::Group;
use crate::room::{DiskUsage, PlacementCandidate, PlacementFitness};
use crate::state::Command;
use crate::{Result, room};

/// The maximum number of protection groups that one command adds. The limit exists because lease renewals
/// wait while a command is applied.
const GROUPS_AT_ONCE: u32 = 4096;

impl Member {
    /// Records the disk usage that a storage node reported.
    pub(super) fn record_disk_usage(&self, node: NodeId, room: DiskUsage) {
        self.presence().record_disk_usage(node, room);
    }

    /// Records a storage node's host label, unless it is known.
    pub(super) async fn record_host(&self, group: &Group, uuid: String, host: String) -> Result<Reply> {
        group.read_barrier().await?;
        if self.store.read(|state| state.spread.host_of_folder(&uuid) != Some(host.as_str())) {
            group.propose(Command::NodeHost { uuid, host }).await?;
        }
        Ok(Reply::Done)
    }

    /// Keeps the rebalancer from undoing that an operator has taken `node` out of a group. A draining node
    /// needs no such record, and should be filled again if it is resumed.
    pub(super) async fn pin_group(
        &self,
        group: &Group,
        (volume, pg): (VolumeId, PgId),
        node: NodeId,
    ) -> Result<()> {
        let is_needed = self.store.read(|state| {
            state.level >= FeatureLevel::LARGE_VOLUMES
                && state.nodes.contains_key(&node)
                && !state.leaving.draining.contains(&node)
        });
        if is_needed {
            group.propose(Command::PinGroup { volume, pg, node }).await?;
        }
        Ok(())
    }

    /// Returns all nodes ranked for placement, best first within each zone.
    pub(super) fn ranked_nodes(&self) -> Vec<PlacementCandidate> {
        let (alive, rooms) = (self.alive(), self.presence().disk_usage());
        self.store.read(|state| room::rank_nodes(state, &alive, &rooms))
    }

    /// Returns the nodes whose disks are too full to complete a new copy, and those that can take one.
    pub(super) fn exhausted_and_roomy_nodes(&self) -> (BTreeSet<NodeId>, BTreeSet<NodeId>) {
        let (mut exhausted, mut roomy) = (BTreeSet::new(), BTreeSet::new());
        if self.presence().disk_usage().into_values().any(DiskUsage::is_exhausted) {
            for place in self.ranked_nodes() {
                if place.room.is_some_and(DiskUsage::is_exhausted) {
                    exhausted.insert(place.node);
                } else if place.room.is_some() && place.fitness == PlacementFitness::Able {
                    roomy.insert(place.node);
                }
            }
        }
        (exhausted, roomy)
    }

    /// Returns the live nodes on which to place a new protection group of `volume`.
    pub(super) fn best_nodes(&self, volume: VolumeId) -> BTreeSet<NodeId> {
        let places = self.ranked_nodes();
        self.store
            .read(|state| room::best_nodes_for_group(state, &places, |node| state.may_hold(volume, node)))
    }

    /// Like `best_nodes` for up to `count` new groups. Returns each set of nodes with its number of groups.
    pub(super) fn best_nodes_for_groups(&self, volume: VolumeId, count: u32) -> Vec<(BTreeSet<NodeId>, u32)> {
        let places = self.ranked_nodes();
        self.store.read(|state| {
            // Below this feature level the command is rejected anyway, so do not spend time placing more than
            // one group.
            let most = if state.level < FeatureLevel::GROUP_BATCHES { 1 } else { GROUPS_AT_ONCE };
            room::best_nodes_for_groups(state, places, count.min(most), |node| state.may_hold(volume, node))
        })
    }

    /// Returns the live nodes on which to place a new volume; only encrypting nodes if `encrypted` is set.
    pub(super) fn best_nodes_for_new(&self, encrypted: bool) -> BTreeSet<NodeId> {
        let places = self.ranked_nodes();
        self.store.read(|state| {
            room::best_nodes_for_group(state, &places, |node| {
                !encrypted || state.encryption.nodes.contains(&node)
            })
        })
    }

    /// Like `best_nodes_for_new`, but for a branch, which may be created while a zone is down.
    pub(super) fn best_nodes_for_branch(&self, encrypted: bool) -> BTreeSet<NodeId> {
        let places = self.ranked_nodes();
        self.store.read(|state| {
            room::best_for_branch(state, &places, |node| !encrypted || state.encryption.nodes.contains(&node))
        })
    }

    /// Returns the live nodes from which the replacement for `old` is chosen.
    pub(super) fn best_successor(&self, at: (VolumeId, PgId), old: NodeId) -> BTreeSet<NodeId> {
        let places = self.ranked_nodes();
        self.store.read(|state| room::best_successor(state, &places, at, old))
    }

    /// Narrows the candidates of an automatic `BeginReplacement` to the best node. Other commands are returned unchanged.
    pub(super) fn with_best_successor(&self, step: Command) -> Command {
        match step {
            Command::BeginReplacement { volume, pg, membership, old, automatic, .. } => {
                let alive = self.best_successor((volume, pg), old);
                Command::BeginReplacement { volume, pg, membership, old, automatic, alive }
            }
            step => step,
        }
    }
}
