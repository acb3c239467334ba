//! The metadata as a pure state machine. [`MetaState::apply`] takes a [`Command`] at a log index and answers; nothing
//! else changes the state.
//!
//! What must hold:
//! - `apply` is a function of state, index and command: no clock, no randomness, no hash order (BTreeMaps throughout).
//!   What depends on the moment (who lives, a random cluster id) is decided by the leader and carried in the command.
//! - A business error is an answer, and the state stays as it was.
//! - Applying a command again changes nothing, except [`Command::Acquire`], which compares the epoch first.
//! - An id is the log index of the command that made it: never reused. So a volume that was dropped stays known as dropped.
//! - Epochs and the cluster's level only grow. A protection group has six members on distinct nodes, two in each of three zones, and a successor
//!   for each of the at most two that are being replaced. In a volume of full segments and tails one of the two is full and
//!   one a tail; a successor is of its predecessor's kind.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod audit;
mod branches;
mod command;
mod dropped_copies;
mod encryption;
mod history;
mod leaving;
mod maintenance;
mod membership;
mod nodes;
mod placement;
mod regions;
mod roster;
#[cfg(test)]
mod tests;
mod volumes;
mod zones;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sextant_redo::{
    AzId, ClusterId, Geometry, GeometryEpoch, Level, MembershipEpoch, NodeId, PgId, SegmentKind, Segments,
    VolumeEpoch, VolumeId,
};
use std::net::SocketAddr;

pub use audit::{Audit, AuditClass, AuditRecord};
pub use branches::Exchange;
pub(crate) use branches::Known;
pub use command::{Command, Outcome};
pub use encryption::Encryption;
pub use history::{Change, Event, History};
pub use leaving::Leaving;
pub use membership::REPLACEMENTS_MAX;
pub(crate) use nodes::was_removed;
pub use placement::{AZS, COPIES_PER_AZ};
pub use roster::Roster;

use crate::region::Region;
use crate::{MetaError, Origin, Replacement, Result, VolumeInfo, WriterInfo};

/// All that the group agrees on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MetaState {
    /// Drawn once, by the first leader.
    pub cluster: Option<ClusterId>,
    /// Data folder of each metadata member that has joined.
    pub members: BTreeMap<u64, String>,
    /// Storage nodes.
    pub nodes: BTreeMap<NodeId, NodeRecord>,
    /// Volumes.
    pub volumes: BTreeMap<VolumeId, VolumeRecord>,
    /// Dropped volumes. Storage nodes ask for them and free their copies.
    #[serde(default)]
    pub dropped: BTreeSet<VolumeId>,
    /// What every process of the cluster knows: see [`Command::RaiseLevel`].
    #[serde(default, skip_serializing_if = "Level::is_zero")]
    pub level: Level,
    /// What every metadata member knows beyond that: only they read the log.
    #[serde(default, skip_serializing_if = "Level::is_zero")]
    pub members_level: Level,
    /// Which nodes encrypt, and which volumes lie on these alone.
    #[serde(default, skip_serializing_if = "Encryption::is_empty")]
    pub encryption: Encryption,
    /// Nodes that are being given up, or were.
    #[serde(default, skip_serializing_if = "Leaving::is_empty")]
    pub leaving: Leaving,
    /// Zones that a new protection group needs, where an operator has allowed fewer than three.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zones: Option<u8>,
    /// Nodes that are away for a while, and until when: milliseconds since 1970 (UTC).
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub maintenance: BTreeMap<NodeId, u64>,
    /// Metadata members that come and go.
    #[serde(default, skip_serializing_if = "Roster::is_empty")]
    pub roster: Roster,
    /// What happened.
    #[serde(default, skip_serializing_if = "History::is_empty")]
    pub history: History,
    /// Who changed what.
    #[serde(default, skip_serializing_if = "Audit::is_empty")]
    pub audit: Audit,
}

/// A registered storage node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeRecord {
    /// Identity of its data folder.
    pub uuid: String,
    /// Zone; fixed, since placement rests on it.
    pub az: AzId,
    /// Segment service.
    pub addr: SocketAddr,
    /// `/metrics`.
    pub http: SocketAddr,
}

/// A volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeRecord {
    /// Unique name.
    pub name: String,
    /// Page spread.
    pub geometry: Geometry,
    /// What the segments of each group are.
    #[serde(default, skip_serializing_if = "Segments::is_full")]
    pub segments: Segments,
    /// Raised by each added group.
    pub geometry_epoch: GeometryEpoch,
    /// Newest granted epoch; 0 before the first.
    pub epoch: VolumeEpoch,
    /// Who was granted it, unless released.
    pub writer: Option<WriterInfo>,
    /// Who released it to rest until a client comes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused: Option<WriterInfo>,
    /// Groups in order: index = [`PgId`].
    pub pgs: Vec<PgRecord>,
    /// Where a branch begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// The last exchange of its name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exchange: Option<Exchange>,
    /// What it has to do with volumes of other regions.
    #[serde(default, skip_serializing_if = "Region::is_none")]
    pub region: Region,
}

/// A protection group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PgRecord {
    /// Raised by each step of a membership change.
    pub membership: MembershipEpoch,
    /// Six nodes, by zone, and whether the segment is known to exist; behind them the successors.
    pub members: Vec<PgMember>,
    /// Which of them are being replaced by which.
    #[serde(default)]
    pub replacements: Vec<Replacement>,
    /// Nodes that may still hold a copy from an earlier membership. Not chosen until they have said that it is gone: a
    /// successor starts from nothing.
    #[serde(default)]
    pub former: BTreeSet<NodeId>,
    /// The volume epoch under which each former member left. A node is not chosen again under that epoch before its writer
    /// confirms that it knows the members: a writer that missed the node's leaving would count log that only the earlier copy
    /// held.
    #[serde(default)]
    pub left: BTreeMap<NodeId, VolumeEpoch>,
}

/// A place of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PgMember {
    /// The node.
    pub node: NodeId,
    /// Whether its segment exists.
    pub created: bool,
    /// The membership epoch under which it became a member: what was said of a segment under a lower one is about the copy
    /// of another time.
    #[serde(default)]
    pub since: MembershipEpoch,
    /// What its segment keeps.
    #[serde(default, skip_serializing_if = "SegmentKind::is_full")]
    pub kind: SegmentKind,
}

impl MetaState {
    /// Applies the command at log `index` and returns the answer to its proposer.
    pub fn apply(&mut self, index: u64, command: &Command) -> Outcome {
        let applied = self.try_apply(index, command);
        Outcome(match (command, applied) {
            (Command::AddPg { volume, .. } | Command::MarkCreated { volume, .. }, Ok(_)) => {
                self.volume_info(*volume).map(Applied::Volume)
            }
            (_, applied) => applied,
        })
    }

    /// The same, but the commands by which a volume grows are answered with [`Applied::Done`]: there are seven for each group, and
    /// describing the volume takes as long as it has groups.
    pub(crate) fn apply_briefly(&mut self, index: u64, command: &Command) -> Outcome {
        Outcome(self.try_apply(index, command))
    }

    fn try_apply(&mut self, index: u64, command: &Command) -> Result<Applied> {
        match command {
            Command::InitCluster { cluster } => Ok(Applied::Cluster(*self.cluster.get_or_insert(*cluster))),
            Command::JoinMember { id, uuid } => self.join_member(*id, uuid),
            Command::RegisterNode { node, cluster } => self.register_node(index, node, *cluster),
            Command::CreateVolume { name, geometry, segments, alive } => {
                self.create_volume(VolumeId(index), name, (*geometry, *segments), alive)
            }
            Command::Acquire { volume, expected, writer } => self.acquire(*volume, *expected, writer),
            Command::Release { volume, instance, epoch } => self.release(*volume, instance, *epoch),
            Command::DropVolume { volume, expected } => self.drop_volume(*volume, *expected),
            Command::CopyGone { volume, pg, membership, node } => {
                self.copy_gone((*volume, *pg), *membership, *node)
            }
            Command::AddPg { volume, epoch, pg, alive } => self.add_pg(*volume, *epoch, *pg, alive),
            Command::MarkCreated { volume, epoch, pg, membership, nodes } => {
                self.mark_created((*volume, *pg), *epoch, *membership, nodes)
            }
            Command::BeginReplacement { volume, pg, membership, old, automatic, alive } => {
                self.begin_replacement((*volume, *pg), *membership, *old, *automatic, alive)
            }
            Command::MarkHydrated { volume, epoch, pg, new } => {
                self.mark_hydrated((*volume, *pg), *epoch, *new)
            }
            Command::FinishReplacement { volume, pg, membership, old, new } => {
                self.finish_replacement((*volume, *pg), *membership, *old, *new)
            }
            Command::RevertReplacement { volume, pg, membership, old, new } => {
                self.revert_replacement((*volume, *pg), *membership, *old, *new)
            }
            Command::MembersKnown { volume, epoch, pg, membership } => {
                self.members_known((*volume, *pg), *epoch, *membership)
            }
            Command::RaiseLevel { to } => {
                self.level = self.level.max(*to);
                Ok(Applied::Done)
            }
            Command::NodeEncrypts { node } => self.node_encrypts(*node),
            Command::CreateEncrypted { name, geometry, segments, alive } => {
                self.create_encrypted(VolumeId(index), name, (*geometry, *segments), alive)
            }
            Command::EncryptVolume { volume } => self.encrypt_volume(*volume),
            Command::CreateBranch { name, geometry, segments, origin, alive, encrypted } => {
                let shape = (*geometry, *segments, *encrypted);
                self.create_branch(VolumeId(index), name, shape, origin, alive)
            }
            Command::CreateFollower { name, geometry, segments, follows, alive, encrypted } => {
                let shape = (*geometry, *segments, *encrypted);
                self.create_follower(VolumeId(index), name, shape, follows, alive)
            }
            Command::Region { volume, change } => self.change_region(*volume, change),
            Command::ForgetOrigin { volume, epoch } => self.forget_origin(*volume, *epoch),
            Command::ExchangeNames { a, b } => self.exchange_names(*a, *b),
            Command::DrainNode { node, drains } => self.drain_node(*node, *drains),
            Command::RemoveNode { node } => self.remove_node(*node),
            Command::AddMember { id, uuid, addr, replaces } => self.add_member(*id, uuid, *addr, *replaces),
            Command::RemoveMember { id } => self.remove_member(*id),
            Command::MemberMoved { id, uuid, addr } => self.member_moved(*id, uuid, *addr),
            Command::RequireZones { zones } => self.require_zones(*zones),
            Command::VolumePaused { volume, writer } => self.volume_paused(*volume, writer),
            Command::PauseNode { node, until_ms } => self.pause_node(*node, *until_ms),
            Command::MembersSettled { members } => self.members_settled(members),
            Command::Record { after, at_ms, changes } => self.record(*after, *at_ms, changes),
            Command::Audit { records } => self.keep(records),
        }
    }

    /// The level that a metadata member must know to read log and state.
    #[must_use]
    pub fn log_level(&self) -> Level {
        self.level.max(self.members_level)
    }

    /// The cluster's id; unavailable in the moments before the first leader has drawn it.
    pub fn cluster(&self) -> Result<ClusterId> {
        self.cluster.ok_or_else(|| MetaError::unavailable("the group is being formed"))
    }

    /// A volume by id.
    pub fn volume(&self, id: VolumeId) -> Result<&VolumeRecord> {
        self.volumes.get(&id).ok_or_else(|| self.no_volume(id))
    }

    /// A volume by name.
    #[must_use]
    pub fn volume_named(&self, name: &str) -> Option<VolumeId> {
        self.volumes.iter().find(|(_, volume)| volume.name == name).map(|(id, _)| *id)
    }

    /// A group of a volume.
    pub fn group(&self, (volume, pg): (VolumeId, PgId)) -> Result<&PgRecord> {
        self.volume(volume)?.pgs.get(pg_index(pg)).ok_or_else(|| no_group(pg))
    }

    fn group_mut(&mut self, (volume, pg): (VolumeId, PgId)) -> Result<&mut PgRecord> {
        self.volume_mut(volume)?.pgs.get_mut(pg_index(pg)).ok_or_else(|| no_group(pg))
    }

    fn volume_mut(&mut self, id: VolumeId) -> Result<&mut VolumeRecord> {
        let unknown = self.no_volume(id);
        self.volumes.get_mut(&id).ok_or(unknown)
    }

    fn no_volume(&self, id: VolumeId) -> MetaError {
        if self.dropped.contains(&id) {
            MetaError::VolumeDropped { id }
        } else {
            MetaError::UnknownVolumeId { id }
        }
    }
}

/// What a command did: the answer to its proposer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "it is answered and gone")]
pub enum Applied {
    /// The cluster's id: the first that was proposed.
    Cluster(ClusterId),
    /// Nothing to tell.
    Done,
    /// The node's id.
    Node(ClusterId, NodeId),
    /// The volume as it is now.
    Volume(VolumeInfo),
}

/// The writer's right to change the volume: its epoch is the newest granted one.
fn check_epoch(volume: &VolumeRecord, epoch: VolumeEpoch) -> Result<()> {
    if volume.epoch == epoch { Ok(()) } else { Err(MetaError::Fenced { current: volume.epoch }) }
}

fn no_group(pg: PgId) -> MetaError {
    MetaError::refused(format!("the volume has no protection group {pg}"))
}

fn pg_index(pg: PgId) -> usize {
    usize::try_from(pg.0).unwrap_or(usize::MAX)
}
