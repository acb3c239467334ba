//! What a storage node needs to know of its cluster: the other nodes, and the members of each protection
//! group. A node fetches all groups once from each leader, and afterwards only those that have changed.
//!
//! The leader finds the changes by comparing states, so no command has to announce them.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use sextant_redo::{ClusterId, FeatureLevel, MembershipEpoch, NodeId, PgId, SegmentKind, VolumeId};

use crate::state::{MetaState, PgRecord};
use crate::{ClusterView, PgInfo};

/// The number of consecutive groups that are sent together when one of them changes.
const CHUNK_GROUPS: u32 = 64;

/// Identifies the groups that a node has received.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopologyVersion {
    /// The random ID of the metadata process that sent them.
    process: u64,
    /// How often that process had compared states.
    number: u64,
}

/// The members of one or more consecutive groups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupMembers {
    /// The number of groups.
    count: u32,
    pub membership: MembershipEpoch,
    pub members: Vec<(NodeId, SegmentKind)>,
    /// The former members that have not yet reported that their copy is deleted.
    pub former: Vec<NodeId>,
}

/// A volume, and a group's number divided by [`CHUNK_GROUPS`].
type ChunkId = (VolumeId, u32);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopologyNode {
    pub id: NodeId,
    pub addr: SocketAddr,
    /// See [`crate::NodeInfo::silent_ms`].
    pub silent_ms: Option<u64>,
    /// The node's host label, if it has reported one.
    pub host: Option<String>,
}

/// The groups that have changed between two versions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupChanges {
    /// `None` if the leader's build has no versions.
    version: Option<TopologyVersion>,
    /// Whether these are all groups.
    is_whole: bool,
    /// The chunks of a dropped volume are empty.
    chunks: Vec<(ChunkId, Vec<GroupMembers>)>,
}

/// The reply to a storage node's poll.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Topology {
    pub cluster: ClusterId,
    pub level: FeatureLevel,
    pub nodes: Vec<TopologyNode>,
    pub groups: GroupChanges,
}

impl From<ClusterView> for Topology {
    fn from(view: ClusterView) -> Topology {
        let run = |run: &[PgInfo]| GroupMembers {
            count: run.len() as u32,
            membership: run[0].membership,
            members: run[0].members.iter().map(|member| (member.node, member.kind)).collect(),
            former: run[0].former.clone(),
        };
        let is_alike = |a: &PgInfo, b: &PgInfo| {
            a.membership == b.membership && a.members == b.members && a.former == b.former
        };
        let mut chunks = Vec::new();
        for volume in &view.volumes {
            for (number, groups) in (0..).zip(volume.pgs.chunks(CHUNK_GROUPS as usize)) {
                chunks.push(((volume.id, number), groups.chunk_by(is_alike).map(run).collect()));
            }
        }
        let nodes = view.nodes.iter();
        let nodes =
            nodes.map(|it| TopologyNode { id: it.id, addr: it.addr, silent_ms: it.silent_ms, host: None });
        let groups = GroupChanges { version: None, is_whole: true, chunks };
        Topology { cluster: view.cluster, level: view.level, nodes: nodes.collect(), groups }
    }
}

/// A metadata process's record of when each chunk last changed.
#[derive(Debug, Default)]
pub(crate) struct GroupVersions {
    /// The log index of the last change that was compared.
    compared: Option<u64>,
    number: u64,
    chunks: BTreeMap<ChunkId, (u64, Vec<GroupMembers>)>,
}

impl GroupVersions {
    /// Compares the groups with `state`, which includes the change at log index `changed`.
    pub(crate) fn update(&mut self, state: &MetaState, changed: u64) {
        if self.compared.replace(changed) == Some(changed) {
            return;
        }
        self.number += 1;
        for ((volume, _), chunk) in &mut self.chunks {
            if !chunk.1.is_empty() && !state.volumes.contains_key(volume) {
                *chunk = (self.number, Vec::new());
            }
        }
        let run = |run: &[PgRecord]| GroupMembers {
            count: run.len() as u32,
            membership: run[0].membership,
            members: run[0].members.iter().map(|member| (member.node, member.kind)).collect(),
            former: run[0].former.iter().copied().collect(),
        };
        for (id, volume) in &state.volumes {
            for (number, groups) in (0..).zip(volume.pgs.chunks(CHUNK_GROUPS as usize)) {
                let runs: Vec<GroupMembers> = groups.chunk_by(|a, b| a == b).map(run).collect();
                let chunk = self.chunks.entry((*id, number)).or_default();
                if chunk.1 != runs {
                    *chunk = (self.number, runs);
                }
            }
        }
    }

    /// Returns what a node that has version `known` lacks. `process` identifies this record.
    pub(crate) fn changes_since(&self, known: Option<TopologyVersion>, process: u64) -> GroupChanges {
        let known = known.filter(|known| known.process == process).map(|known| known.number);
        let lacking = self
            .chunks
            .iter()
            .filter(|(_, chunk)| known.map_or(!chunk.1.is_empty(), |known| chunk.0 > known));
        GroupChanges {
            version: Some(TopologyVersion { process, number: self.number }),
            is_whole: known.is_none(),
            chunks: lacking.map(|(id, chunk)| (*id, chunk.1.clone())).collect(),
        }
    }
}

/// A storage node's copy of all groups.
#[derive(Debug, Default)]
pub struct KnownGroups {
    version: Option<TopologyVersion>,
    chunks: BTreeMap<ChunkId, Vec<GroupMembers>>,
}

impl KnownGroups {
    #[must_use]
    pub fn version(&self) -> Option<TopologyVersion> {
        self.version
    }

    /// Applies the changes since [`KnownGroups::version`]. Returns false if there were none.
    pub fn apply(&mut self, changes: GroupChanges) -> bool {
        let has_changed = changes.is_whole || !changes.chunks.is_empty();
        if changes.is_whole {
            self.chunks.clear();
        }
        for (id, runs) in changes.chunks {
            match runs.is_empty() {
                true => self.chunks.remove(&id),
                false => self.chunks.insert(id, runs),
            };
        }
        self.version = changes.version;
        has_changed
    }

    #[must_use]
    pub fn get(&self, volume: VolumeId, pg: PgId) -> Option<&GroupMembers> {
        let mut end = 0u32;
        self.chunks.get(&(volume, pg.0 / CHUNK_GROUPS))?.iter().find(|run| {
            end = end.saturating_add(run.count);
            pg.0 % CHUNK_GROUPS < end
        })
    }

    /// Iterates over the groups of all volumes.
    pub fn iter(&self) -> impl Iterator<Item = (VolumeId, PgId, &GroupMembers)> {
        self.chunks.iter().flat_map(|(&(volume, number), runs)| {
            let groups = runs.iter().flat_map(|run| std::iter::repeat_n(run, run.count as usize));
            let first = number.saturating_mul(CHUNK_GROUPS);
            (first..first.saturating_add(CHUNK_GROUPS))
                .zip(groups)
                .map(move |(pg, run)| (volume, PgId(pg), run))
        })
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::{AzId, Geometry, SegmentLayout};

    use super::*;
    use crate::state::{Command, NodeRecord};

    /// Builds volumes 100 to 1099. The first has 200 groups, and the others one each.
    fn state() -> MetaState {
        let mut state = MetaState::default();
        state.apply(1, &Command::InitCluster { cluster: ClusterId(7) }).0.expect("named");
        for id in 10..16u16 {
            let addr = ([127, 0, 0, 1], id).into();
            let node = NodeRecord { uuid: id.to_string(), az: AzId(id % 3), addr, http: addr };
            state.apply(id.into(), &Command::RegisterNode { node, cluster: None }).0.expect("registered");
        }
        let (geometry, segments, alive) =
            (Geometry::DEFAULT, SegmentLayout::Full, state.nodes.keys().copied().collect());
        let create = Command::CreateVolume { name: "v".to_owned(), geometry, segments, alive };
        state.apply(100, &create).0.expect("created");
        let small = state.volumes[&VolumeId(100)].clone();
        state.volumes.extend((101..1100).map(|id| (VolumeId(id), small.clone())));
        state.volumes.get_mut(&VolumeId(100)).expect("there").pgs = vec![small.pgs[0].clone(); 200];
        state
    }

    #[test]
    fn a_node_receives_only_what_changed_and_knows_every_group() {
        let (mut state, mut versions, mut known) =
            (state(), GroupVersions::default(), KnownGroups::default());
        let mut poll = |state: &MetaState, changed: u64, process: u64| {
            versions.update(state, changed);
            let sent = serde_json::to_vec(&versions.changes_since(known.version(), process)).expect("JSON");
            known.apply(serde_json::from_slice(&sent).expect("the same"));
            let epochs = known.iter().map(|(volume, pg, group)| ((volume, pg), group.membership));
            assert!(epochs.eq(state.groups().map(|(at, group)| (at, group.membership))));
            assert!(known.iter().all(|(volume, pg, group)| known.get(volume, pg) == Some(group)));
            assert_eq!(known.get(VolumeId(100), PgId(200)), None);
            sent.len()
        };
        assert!(poll(&state, 1, 7) > 100_000);
        assert!(poll(&state, 1, 7) < 100 && poll(&state, 2, 7) < 100);
        state.volumes.get_mut(&VolumeId(100)).expect("there").pgs[70].membership.0 += 1;
        state.volumes.remove(&VolumeId(500));
        assert!(poll(&state, 3, 7) < 600);
        state.volumes.remove(&VolumeId(501));
        assert!(poll(&state, 4, 8) > 100_000, "another leader sends everything");
    }
}
