//! The client-facing types of the metadata service.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use sextant_redo::groups::PgInfo;
use sextant_redo::{
    AzId, ClusterId, FeatureLevel, Geometry, GeometryEpoch, NodeId, Origin, PgId, SegmentLayout, VolumeEpoch,
    VolumeId,
};

use crate::promotion::CandidateStatus;
use crate::region::RegionState;
use crate::state::EncryptionState;

/// A storage node as reported to clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeInfo {
    /// The node's id: the Raft log index of its registration, which is never reused.
    pub id: NodeId,
    /// The UUID of the node's data folder. A wiped machine gets a new UUID, and so becomes a different node.
    pub uuid: String,
    /// The node's availability zone.
    pub az: AzId,
    /// The address of the node's segment service.
    pub addr: SocketAddr,
    /// The HTTP address that serves `/metrics` and `/health`.
    pub http: SocketAddr,
    /// Whether the leader received a heartbeat from the node in the last three seconds. This is a hint, never a basis for fencing.
    pub alive: bool,
    /// The time since the node's last heartbeat, in milliseconds; a lower bound if the current leader has not received one. Older
    /// builds send `None`.
    #[serde(default)]
    pub silent_ms: Option<u64>,
    /// Whether an operator is draining the node, so that it gets no new segments.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub draining: bool,
    /// The remaining seconds of the node's maintenance window, during which it is not replaced even if it is silent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance_s: Option<u64>,
}

/// The engine that was granted a volume's writer lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriterInfo {
    /// The engine's instance name.
    pub instance: String,
    /// The `host:port` at which the engine accepts SQL connections.
    pub advertise: String,
    /// The `host:port` that serves the engine's `/metrics` and `/health`.
    pub http: String,
    /// The volume epoch granted to the engine.
    pub epoch: VolumeEpoch,
}

/// A volume's metadata as reported to clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeInfo {
    /// The volume's id: the Raft log index of its creation, which is never reused.
    pub id: VolumeId,
    /// The volume's name, unique in the cluster.
    pub name: String,
    /// How pages map to protection groups.
    pub geometry: Geometry,
    /// Whether all segments of a group are full segments, or some store only the log.
    #[serde(default, skip_serializing_if = "SegmentLayout::is_full")]
    pub segments: SegmentLayout,
    /// Incremented whenever a protection group is added.
    pub geometry_epoch: GeometryEpoch,
    /// The most recently granted volume epoch; 0 before the volume is first opened.
    pub epoch: VolumeEpoch,
    /// The last writer, unless it released its lease. Its lease may have expired.
    pub writer: Option<WriterInfo>,
    /// The last writer, if it has auto-paused until a client connects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused: Option<WriterInfo>,
    /// The volume's protection groups, in order.
    pub pgs: Vec<PgInfo>,
    /// The volume and LSN that this volume was branched from, if it is a branch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// The volume's cross-region replication state.
    #[serde(default, skip_serializing_if = "RegionState::is_empty")]
    pub region: RegionState,
}

impl VolumeInfo {
    /// Returns protection group `pg`. Fails with [`crate::MetaError::Refused`] if the volume has no such group.
    pub fn into_group(self, pg: PgId) -> crate::Result<PgInfo> {
        let group = self.pgs.into_iter().nth(pg.0 as usize);
        group.ok_or_else(|| crate::MetaError::refused(format!("the volume has no protection group {pg}")))
    }
}

/// A member of the metadata group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MetaMember {
    /// The member's Raft ID.
    pub id: u64,
    /// The member's address.
    pub addr: SocketAddr,
    /// The UUID of the member's data folder, once it has joined.
    pub uuid: Option<String>,
    /// The time since the member last acknowledged the leader's log, in milliseconds. If the current leader has had no
    /// acknowledgement, it is that leader's time in office, and at least three seconds. Older builds send `None`.
    #[serde(default)]
    pub silent_ms: Option<u64>,
    /// Whether the member is still joining: it receives the log but does not vote yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub joining: bool,
    /// Whether an operator has requested the member's removal.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub leaving: bool,
    /// The number of log entries by which the member lags, as far as the leader knows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lacks: Option<u64>,
}

impl MetaMember {
    /// How long a member counts after it has acknowledged the log.
    pub(crate) const COUNTED_FOR: std::time::Duration = std::time::Duration::from_secs(3);

    /// Whether the member acknowledges the log, and so counts towards a majority. `None` if the leader's build does not say.
    #[must_use]
    pub fn acknowledges_log(&self) -> Option<bool> {
        self.silent_ms.map(|ms| u128::from(ms) < MetaMember::COUNTED_FOR.as_millis())
    }
}

/// An operator's request to change the membership of the metadata group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum MemberChange {
    /// Adds a member. Its process must already be running, with an empty data folder.
    Add {
        /// The new member's ID, which must never have been used before.
        id: u64,
        /// The new member's address.
        addr: SocketAddr,
        /// The member to remove once the new member is a voter.
        replaces: Option<u64>,
    },
    /// Removes a member.
    Remove {
        /// The ID of the member to remove.
        id: u64,
    },
}

/// The effect of a membership change on the metadata group's voters and fault tolerance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberChangePlan {
    /// The current voters.
    pub before: Vec<u64>,
    /// The voters after the change.
    pub after: Vec<u64>,
    /// The members of `before` or `after` that are unresponsive.
    pub silent: Vec<u64>,
    /// How many more members may fail now without losing the quorum.
    pub may_fail_before: usize,
    /// How many more members may fail after the change without losing the quorum.
    pub may_fail_after: usize,
}

/// A consistent snapshot of the whole cluster's metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterView {
    pub cluster: ClusterId,
    /// The member that replied, which was the leader at that moment.
    pub leader: Option<u64>,
    /// The leader's Raft term.
    pub term: u64,
    /// The feature level that every process supports and may use: see [`crate::MetaClient::enable_feature`].
    #[serde(default)]
    pub level: FeatureLevel,
    /// The members of the metadata group.
    pub members: Vec<MetaMember>,
    /// The storage nodes, sorted by id.
    pub nodes: Vec<NodeInfo>,
    /// The volumes, sorted by id.
    pub volumes: Vec<VolumeInfo>,
    /// For each volume with a writer, the time since its last lease renewal, in milliseconds; a lower bound if the current leader
    /// has not received one.
    #[serde(default)]
    pub writers_silent_ms: BTreeMap<VolumeId, u64>,
    /// The standby engines that the leader heard from recently. Older builds send none.
    #[serde(default)]
    pub standbys: Vec<Standby>,
    /// The storage nodes that encrypt, and the volumes restricted to them.
    #[serde(default, skip_serializing_if = "EncryptionState::is_empty")]
    pub encryption: EncryptionState,
}

/// An engine that is waiting to take over a volume from its current writer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Standby {
    pub volume: VolumeId,
    /// The engine's instance name.
    pub instance: String,
    /// The `host:port` for SQL connections, which is closed until the engine has the volume.
    pub advertise: String,
    /// The `host:port` that serves the engine's `/metrics` and `/health`.
    pub http: String,
    /// The engine's promotion tier. Older builds send `None`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tier: Option<u8>,
}

/// The writer and the standby engines of a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeEngines {
    /// The most recently granted volume epoch; 0 before the volume is first opened.
    pub epoch: VolumeEpoch,
    /// The engine that was granted `epoch`; `None` if it has released its lease.
    pub writer: Option<WriterInfo>,
    /// The last writer, if it has auto-paused until a client connects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused: Option<WriterInfo>,
    /// The standby engines that the leader heard from recently.
    pub standbys: Vec<Standby>,
}

/// An engine's request to become the writer of a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Candidate {
    pub volume: VolumeId,
    /// The engine's instance name.
    pub instance: String,
    /// The `host:port` at which the engine accepts SQL connections.
    pub advertise: String,
    /// The `host:port` that serves the engine's `/metrics` and `/health`.
    pub http: String,
    /// The newest volume epoch that the engine knows. If a newer one exists, the leader replies immediately. `None` if the engine
    /// follows no writer.
    pub epoch: Option<VolumeEpoch>,
    /// The values by which this candidate is ranked against others.
    pub standing: CandidateStatus,
}

/// The reply to a candidate writer's long poll.
#[expect(clippy::large_enum_variant, reason = "callers destructure the reply immediately")]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CandidateReply {
    /// The candidate is now the writer.
    Granted(LeaseGrant),
    /// Another engine is the writer, or is about to be. The candidate should poll again immediately.
    Writer {
        /// The volume's current epoch.
        epoch: VolumeEpoch,
        /// The engine that was granted `epoch`; `None` if it has released its lease.
        writer: Option<WriterInfo>,
        /// An upper bound on the time until the lease expires, in milliseconds.
        remaining_ms: u64,
    },
    /// The lease has ended and the next writer is being chosen. The candidate should poll again immediately, with an up-to-date
    /// [`Candidate::standing`].
    TellAnew,
}

/// The reply to a lease renewal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaseRenewal {
    /// The full duration of the renewed lease, in milliseconds.
    pub lease_ms: u64,
    /// The instance to which the writer should hand the volume over: see [`crate::MetaClient::hand_over_lease`].
    pub successor: Option<String>,
}

/// A planned change of a volume's writer, requested by an operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Switchover {
    /// The current writer; `None` if it has released its lease.
    pub from: Option<String>,
    /// The instance that will become the writer.
    pub to: String,
    /// The current writer's epoch.
    pub epoch: VolumeEpoch,
}

/// A granted writer lease, which permits an engine to open a volume for writing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaseGrant {
    /// The new volume epoch. The engine must record it at a write quorum of every protection group before doing anything else.
    pub epoch: VolumeEpoch,
    /// The lease duration in milliseconds. Renew well within it, or another instance may be granted the next epoch.
    pub lease_ms: u64,
    /// The volume's metadata at the new epoch.
    pub volume: VolumeInfo,
}
