//! The metadata as a pure state machine. [`MetaState::apply`] applies a [`Command`] at a log index and returns its result; nothing
//! else changes the state.
//!
//! Invariants:
//! - `apply` is a function of state, index and command: no clock, no randomness, no hash order (BTreeMaps throughout). The leader
//!   decides non-deterministic inputs (live nodes, a random cluster id) and puts them in the command.
//! - A rejected command returns an error and leaves the state unchanged.
//! - Commands are idempotent, except [`Command::Acquire`], which compares the epoch first.
//! - An id is the log index of the command that created the object, so it is never reused. A dropped volume stays on record as
//!   dropped.
//! - Epochs and the cluster's feature level never decrease.
//! - A protection group has six members on distinct nodes, two in each of three zones, plus a successor for each member being
//!   replaced (at most two). In a volume with tail segments, each zone has one full segment and one tail. A successor is of the
//!   same kind as the member that it replaces.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod audit;
mod branch_jobs;
mod branches;
mod command;
mod decommission;
mod dropped_copies;
mod encryption;
mod folders;
mod history;
mod limits;
mod maintenance;
mod managed;
mod membership;
mod nodes;
mod placement;
mod regions;
mod roster;
mod spread;
#[cfg(test)]
mod tests;
mod volumes;
mod zones;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

pub use audit::{AuditClass, AuditRecord, AuditTrail};
pub use branches::NameSwap;
pub(crate) use branches::VolumeAtEpoch;
pub use command::{Command, CommandResult};
pub use decommission::DecommissionedNodes;
pub use encryption::EncryptionState;
pub use folders::{FolderRecord, FolderReport};
pub use history::{ClusterStateChange, Event, EventHistory};
pub use membership::REPLACEMENTS_MAX;
pub(crate) use nodes::{check_name, removed_member_message};
pub use placement::{AZ_COUNT, COPIES_PER_AZ};
pub use roster::MembershipChanges;
use serde::{Deserialize, Serialize};
use sextant_redo::{
    AzId, ClusterId, FeatureLevel, Geometry, GeometryEpoch, MembershipEpoch, NodeId, PgId, SegmentKind,
    SegmentLayout, VolumeEpoch, VolumeId,
};
pub use spread::SpreadState;

use crate::limits::VolumeLimits;
use crate::managed::ManagedVolumes;
use crate::region::RegionState;
use crate::{MetaError, Origin, Replacement, Result, VolumeInfo, WriterInfo};

/// The complete replicated state of the metadata group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MetaState {
    /// The cluster's ID, generated once by the first leader.
    pub cluster: Option<ClusterId>,
    /// The data folder UUID of each metadata member that has joined.
    pub members: BTreeMap<u64, String>,
    /// The registered storage nodes.
    pub nodes: BTreeMap<NodeId, NodeRecord>,
    pub volumes: BTreeMap<VolumeId, VolumeRecord>,
    /// The dropped volumes. Storage nodes poll for them and free their segments.
    #[serde(default)]
    pub dropped: BTreeSet<VolumeId>,
    /// The feature level that every process of the cluster supports: see [`Command::RaiseLevel`].
    #[serde(default, skip_serializing_if = "FeatureLevel::is_zero")]
    pub level: FeatureLevel,
    /// The feature level that every metadata member supports. It may exceed `level`, because only members read the log.
    #[serde(default, skip_serializing_if = "FeatureLevel::is_zero")]
    pub members_level: FeatureLevel,
    /// The storage nodes that encrypt, and the volumes restricted to them.
    #[serde(default, skip_serializing_if = "EncryptionState::is_empty")]
    pub encryption: EncryptionState,
    /// The storage nodes that are draining or were removed.
    #[serde(default, skip_serializing_if = "DecommissionedNodes::is_empty")]
    pub leaving: DecommissionedNodes,
    /// The minimum number of zones for a new protection group, if an operator has allowed fewer than three.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zones: Option<u8>,
    /// The nodes under maintenance, with the end of each window as Unix time in milliseconds.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub maintenance: BTreeMap<NodeId, u64>,
    /// Pending and past changes of the metadata group's membership.
    #[serde(default, skip_serializing_if = "MembershipChanges::is_empty")]
    pub roster: MembershipChanges,
    /// The cluster's event history.
    #[serde(default, skip_serializing_if = "EventHistory::is_empty")]
    pub history: EventHistory,
    /// The audit trail.
    #[serde(default, skip_serializing_if = "AuditTrail::is_empty")]
    pub audit: AuditTrail,
    /// The endpoints, expiry times and protection of volumes.
    #[serde(default, skip_serializing_if = "ManagedVolumes::is_unused")]
    pub managed: ManagedVolumes,
    /// The limits of the volumes that have any, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub limits: BTreeMap<String, VolumeLimits>,
    /// The generation of each storage node's data folder.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub folders: BTreeMap<NodeId, FolderRecord>,
    /// The volumes that another region should follow, because one has done so.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub followed: BTreeSet<VolumeId>,
    /// The hosts of storage nodes, what the rebalancer must remember, the registry of processes, and the jobs of branches.
    #[serde(default, skip_serializing_if = "SpreadState::is_empty")]
    pub spread: SpreadState,
}

/// A registered storage node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeRecord {
    /// The UUID of the node's data folder.
    pub uuid: String,
    /// The node's availability zone. It cannot change, because placement depends on it.
    pub az: AzId,
    /// The address of the node's segment service.
    pub addr: SocketAddr,
    /// The HTTP address that serves `/metrics`.
    pub http: SocketAddr,
}

/// The replicated metadata of a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeRecord {
    /// The volume's unique name.
    pub name: String,
    /// How pages are distributed over protection groups.
    pub geometry: Geometry,
    /// Whether all segments of a group are full segments, or some store only the log.
    #[serde(default, skip_serializing_if = "SegmentLayout::is_full")]
    pub segments: SegmentLayout,
    /// Incremented whenever a protection group is added.
    pub geometry_epoch: GeometryEpoch,
    /// The most recently granted volume epoch; 0 before the first grant.
    pub epoch: VolumeEpoch,
    /// The engine that was granted `epoch`, unless it has released its lease.
    pub writer: Option<WriterInfo>,
    /// The engine that released the volume to auto-pause until a client connects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused: Option<WriterInfo>,
    /// The protection groups, indexed by [`PgId`].
    pub pgs: Vec<PgRecord>,
    /// The volume and LSN that this volume was branched from, if it is a branch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// The volume's most recent name swap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exchange: Option<NameSwap>,
    /// The volume's cross-region replication state.
    #[serde(default, skip_serializing_if = "RegionState::is_empty")]
    pub region: RegionState,
}

/// The replicated metadata of a protection group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PgRecord {
    /// The membership epoch, incremented by each step of a membership change.
    pub membership: MembershipEpoch,
    /// The six members in zone order, followed by the successors of members that are being replaced.
    pub members: Vec<PgMember>,
    /// The replacements in progress.
    #[serde(default)]
    pub replacements: Vec<Replacement>,
    /// Former members that may still hold a stale segment. They are not chosen again until they report that it is deleted, because
    /// a successor must start empty.
    #[serde(default)]
    pub former: BTreeSet<NodeId>,
    /// The volume epoch at which each former member left. During that epoch the node cannot rejoin until the
    /// writer confirms the current membership. Otherwise a writer that missed the departure would assume that
    /// the node's new, empty segment still has the old log.
    #[serde(default)]
    pub left: BTreeMap<NodeId, VolumeEpoch>,
}

/// One member of a protection group: a storage node and the state of its segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PgMember {
    pub node: NodeId,
    /// Whether the member's segment has been created.
    pub created: bool,
    /// The membership epoch at which the node joined the group. A request with a lower epoch is about a
    /// segment that the node held earlier.
    #[serde(default)]
    pub since: MembershipEpoch,
    /// Whether the segment is full (log and pages) or a tail (log only).
    #[serde(default, skip_serializing_if = "SegmentKind::is_full")]
    pub kind: SegmentKind,
}

impl MetaState {
    /// Applies the command at log `index`, and returns the result for its proposer.
    pub fn apply(&mut self, index: u64, command: &Command) -> CommandResult {
        let applied = self.try_apply(index, command);
        CommandResult(match (command, applied) {
            (
                Command::AddPg { volume, .. }
                | Command::MarkCreated { volume, .. }
                | Command::BeginReplacement { volume, .. },
                Ok(_),
            ) => self.volume_info(*volume).map(Applied::Volume),
            (_, applied) => applied,
        })
    }

    /// Like [`MetaState::apply`], but commands that add copies return [`Applied::Done`] instead of a
    /// `VolumeInfo`. Building a `VolumeInfo` takes time proportional to the number of protection groups, and
    /// each new group needs seven such commands.
    pub(crate) fn apply_without_volume_info(&mut self, index: u64, command: &Command) -> CommandResult {
        CommandResult(self.try_apply(index, command))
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
            Command::DropVolume { volume, expected } => self.drop_volume(index, *volume, *expected),
            Command::CopyGone { volume, pg, membership, node } => {
                self.copy_gone((*volume, *pg), *membership, *node)
            }
            Command::AddPg { volume, epoch, pg, alive } => self.add_groups(*volume, *epoch, *pg, [alive]),
            Command::AddGroups { volume, epoch, first, offers } => {
                let offers =
                    offers.iter().flat_map(|(alive, count)| std::iter::repeat_n(alive, *count as usize));
                self.add_groups(*volume, *epoch, *first, offers)
            }
            Command::MarkCreated { volume, epoch, pg, membership, nodes } => {
                self.mark_created(*volume, *epoch, std::iter::once((*pg, *membership)), nodes)
            }
            Command::MarkCopies { volume, epoch, node, groups } => {
                let groups = groups.iter().flat_map(|&(first, last, membership)| {
                    (first.0..=last.0).map(move |pg| (PgId(pg), Some(membership)))
                });
                self.mark_created(*volume, *epoch, groups, &[*node])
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
            Command::Followed { volume, is_followed } => self.set_followed(*volume, *is_followed),
            Command::ForgetOrigin { volume, epoch } => self.forget_origin(*volume, *epoch),
            Command::ExchangeNames { a, b } => self.exchange_names(index, *a, *b),
            Command::DrainNode { node, drains } => self.drain_node(*node, *drains),
            Command::Folder { node, report } => self.report_folder(*node, *report),
            Command::AcceptRollback { node } => self.accept_rollback(*node),
            Command::NodeHost { uuid, host } => self.set_host(uuid, host),
            Command::BeginMove { volume, pg, membership, old, new } => {
                self.begin_move((*volume, *pg), *membership, (*old, *new))
            }
            Command::PinGroup { volume, pg, node } => self.pin_group((*volume, *pg), *node),
            Command::RemoveNode { node } => self.remove_node(*node),
            Command::AddMember { id, uuid, addr, replaces } => self.add_member(*id, uuid, *addr, *replaces),
            Command::RemoveMember { id } => self.remove_member(*id),
            Command::MemberMoved { id, uuid, addr } => self.member_moved(*id, uuid, *addr),
            Command::RequireZones { zones } => self.require_zones(*zones),
            Command::VolumePaused { volume, writer } => self.volume_paused(index, *volume, writer),
            Command::ManageVolume { name, change } => self.manage_volume(index, name, change),
            Command::LimitVolume { name, changes } => self.limit_volume(name, changes),
            Command::PauseNode { node, until_ms } => self.pause_node(*node, *until_ms),
            Command::MembersSettled { members } => self.members_settled(members),
            Command::Record { after, at_ms, changes } => self.record(*after, *at_ms, changes),
            Command::Audit { records } => self.append_audit_records(records),
        }
    }

    /// Returns the feature level that a metadata member needs to read the log and the state.
    #[must_use]
    pub fn required_member_feature_level(&self) -> FeatureLevel {
        self.level.max(self.members_level)
    }

    /// Whether the cluster has never had any data, because no volume was ever opened.
    pub(crate) fn is_new_cluster(&self) -> bool {
        self.dropped.is_empty() && self.volumes.values().all(|volume| volume.epoch == VolumeEpoch(0))
    }

    /// Returns the cluster's id. Fails as unavailable until the first leader has generated it.
    pub fn cluster(&self) -> Result<ClusterId> {
        self.cluster.ok_or_else(|| MetaError::unavailable("the metadata group is still initializing"))
    }

    /// Looks up a volume by id.
    pub fn volume(&self, id: VolumeId) -> Result<&VolumeRecord> {
        self.volumes.get(&id).ok_or_else(|| self.no_volume(id))
    }

    /// Looks up a volume's id by name.
    #[must_use]
    pub fn volume_id_by_name(&self, name: &str) -> Option<VolumeId> {
        self.volumes.iter().find(|(_, volume)| volume.name == name).map(|(id, _)| *id)
    }

    /// Looks up a protection group of a volume.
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

/// The result of a successfully applied command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(
    clippy::large_enum_variant,
    reason = "values are short-lived: each is dropped once the reply is sent"
)]
pub enum Applied {
    /// The cluster's id, which is the first one that was proposed.
    Cluster(ClusterId),
    /// The command has no result value.
    Done,
    /// The cluster's id and the registered node's id.
    Node(ClusterId, NodeId),
    /// The volume's state after the command.
    Volume(VolumeInfo),
}

/// Checks that `epoch` is the volume's current epoch, which entitles a writer to change the volume.
fn check_epoch(volume: &VolumeRecord, epoch: VolumeEpoch) -> Result<()> {
    if volume.epoch == epoch { Ok(()) } else { Err(MetaError::Fenced { current: volume.epoch }) }
}

fn no_group(pg: PgId) -> MetaError {
    MetaError::refused(format!("the volume has no protection group {pg}"))
}

fn pg_index(pg: PgId) -> usize {
    usize::try_from(pg.0).unwrap_or(usize::MAX)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `AZ_COUNT`")]
pub use self::AZ_COUNT as AZS;
#[deprecated(since = "0.3.0", note = "renamed to `AuditTrail`")]
pub use self::AuditTrail as Audit;
#[deprecated(since = "0.3.0", note = "renamed to `ClusterStateChange`")]
pub use self::ClusterStateChange as Change;
#[deprecated(since = "0.3.0", note = "renamed to `CommandResult`")]
pub use self::CommandResult as Outcome;
#[deprecated(since = "0.3.0", note = "renamed to `DecommissionedNodes`")]
pub use self::DecommissionedNodes as Leaving;
#[deprecated(since = "0.3.0", note = "renamed to `EncryptionState`")]
pub use self::EncryptionState as Encryption;
#[deprecated(since = "0.3.0", note = "renamed to `EventHistory`")]
pub use self::EventHistory as History;
#[deprecated(since = "0.3.0", note = "renamed to `MembershipChanges`")]
pub use self::MembershipChanges as Roster;
#[deprecated(since = "0.3.0", note = "renamed to `NameSwap`")]
pub use self::NameSwap as Exchange;
