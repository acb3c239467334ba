//! What the metadata service knows, as clients see it.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use sextant_redo::{
    AzId, ClusterId, Geometry, GeometryEpoch, Level, MembershipEpoch, NodeId, Origin, PgId, SegmentKind,
    Segments, VolumeEpoch, VolumeId,
};

use crate::promotion::Standing;
use crate::region::Region;
use crate::state::Encryption;

/// A storage node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeInfo {
    /// Its id in the cluster: the Raft log index of its registration, never reused.
    pub id: NodeId,
    /// The identity of its data folder. A wiped machine has another uuid, so it is another node.
    pub uuid: String,
    /// Where it stands.
    pub az: AzId,
    /// Where its segments are served.
    pub addr: SocketAddr,
    /// Its `/metrics` and `/health`.
    pub http: SocketAddr,
    /// Whether the leader heard its heartbeat within the last three seconds. A hint, never a reason to fence.
    pub alive: bool,
    /// How long ago that was, in milliseconds; at least so long where the leader has not heard it since it leads. `None` from
    /// older builds.
    #[serde(default)]
    pub silent_ms: Option<u64>,
    /// It gets no new copies: an operator gives it up.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub draining: bool,
    /// Its copies stay where they are for so many seconds, although it may be silent: an operator works on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance_s: Option<u64>,
}

/// One of the six places of a protection group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The storage node.
    pub node: NodeId,
    /// Its availability zone.
    pub az: AzId,
    /// Its address now.
    pub addr: SocketAddr,
    /// Whether a writer has reported that the segment exists there.
    pub created: bool,
    /// What its segment keeps.
    #[serde(default, skip_serializing_if = "SegmentKind::is_full")]
    pub kind: SegmentKind,
}

/// A protection group and where it lies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PgInfo {
    /// Its number in the volume.
    pub pg: PgId,
    /// Raised by each step of a membership change.
    pub membership: MembershipEpoch,
    /// Six members, two in each availability zone, on distinct nodes; behind them the successors of those that are being
    /// replaced.
    pub members: Vec<Member>,
    /// Replacements that are under way, at most two. The quorums follow from them: write = 4 of 6 of *every* choice
    /// between old and new (P18 section 4.1), or all full members of it.
    #[serde(default)]
    pub replacements: Vec<Replacement>,
    /// Nodes that left the group and have not said yet that their copy is gone.
    #[serde(default)]
    pub former: Vec<NodeId>,
}

/// A member and its successor, both of them members until the change is finished or reverted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replacement {
    /// Who is being replaced.
    pub old: NodeId,
    /// By whom: a node of the same availability zone that held no copy of this group when it was chosen.
    pub new: NodeId,
    /// Whether a writer has reported that the successor has all log that its group made durable.
    pub hydrated: bool,
    /// Whether the metadata leader began it by itself, since the old node was silent for too long.
    pub automatic: bool,
}

/// Who was granted the right to write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriterInfo {
    /// The engine's own name.
    pub instance: String,
    /// `host:port` of its SQL front.
    pub advertise: String,
    /// `host:port` of its `/metrics` and `/health`.
    pub http: String,
    /// The volume epoch it was granted.
    pub epoch: VolumeEpoch,
}

/// A volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeInfo {
    /// Its id: the Raft log index of its creation, never reused.
    pub id: VolumeId,
    /// Its name, unique in the cluster.
    pub name: String,
    /// How pages map to protection groups.
    pub geometry: Geometry,
    /// What the segments of its protection groups are.
    #[serde(default, skip_serializing_if = "Segments::is_full")]
    pub segments: Segments,
    /// Raised by each added protection group.
    pub geometry_epoch: GeometryEpoch,
    /// The newest granted epoch; 0 before the first opening.
    pub epoch: VolumeEpoch,
    /// The last writer, unless it released its lease. Its lease may have lapsed.
    pub writer: Option<WriterInfo>,
    /// Who wrote it last and rests until a client comes to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused: Option<WriterInfo>,
    /// Its protection groups, in order.
    pub pgs: Vec<PgInfo>,
    /// Where it begins, if it is a branch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// What it has to do with volumes of other regions.
    #[serde(default, skip_serializing_if = "Region::is_none")]
    pub region: Region,
}

impl VolumeInfo {
    /// One of its groups. [`crate::MetaError::Refused`] if it has no such group.
    pub fn into_group(self, pg: PgId) -> crate::Result<PgInfo> {
        let group = self.pgs.into_iter().nth(pg.0 as usize);
        group.ok_or_else(|| crate::MetaError::refused(format!("the volume has no protection group {pg}")))
    }
}

/// A member of the metadata group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MetaMember {
    /// Its id.
    pub id: u64,
    /// Where it answers.
    pub addr: SocketAddr,
    /// The identity of its data folder, once it has joined.
    pub uuid: Option<String>,
    /// How long ago the leader heard it, in milliseconds; at least so long where it has not heard it since it leads. `None`
    /// from older builds.
    #[serde(default)]
    pub silent_ms: Option<u64>,
    /// It takes log and does not vote yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub joining: bool,
    /// An operator has it leave.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub leaving: bool,
    /// Entries of the log that it lacks, as far as the leader knows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lacks: Option<u64>,
}

/// A change of the metadata group's members that an operator wants.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum MemberChange {
    /// A process joins that runs already, with an empty data folder.
    Add {
        /// Its number, which no member ever had.
        id: u64,
        /// Where it answers.
        addr: SocketAddr,
        /// Who leaves once it votes.
        replaces: Option<u64>,
    },
    /// A member leaves.
    Remove {
        /// Its number.
        id: u64,
    },
}

/// What a change of the members means.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembersPlan {
    /// Who votes now.
    pub before: Vec<u64>,
    /// Who votes afterwards.
    pub after: Vec<u64>,
    /// Members among these that are silent.
    pub silent: Vec<u64>,
    /// How many more may fail now before the group stands still.
    pub may_fail_before: usize,
    /// The same afterwards.
    pub may_fail_after: usize,
}

/// Everything, at one point of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterView {
    /// The cluster.
    pub cluster: ClusterId,
    /// The member that answered, which led at that moment.
    pub leader: Option<u64>,
    /// Its Raft term.
    pub term: u64,
    /// What every process knows and may use: [`crate::MetaClient::adopt`].
    #[serde(default)]
    pub level: Level,
    /// The metadata group.
    pub members: Vec<MetaMember>,
    /// Storage nodes by id.
    pub nodes: Vec<NodeInfo>,
    /// Volumes by id.
    pub volumes: Vec<VolumeInfo>,
    /// For each volume with a writer, how long ago that one renewed its lease, in milliseconds; at least so long where the
    /// leader has not heard it since it leads.
    #[serde(default)]
    pub writers_silent_ms: BTreeMap<VolumeId, u64>,
    /// Engines that wait for a volume, as the leader heard them lately; none from older builds.
    #[serde(default)]
    pub standbys: Vec<Standby>,
    /// Which storage nodes encrypt, and which volumes lie on these alone.
    #[serde(default, skip_serializing_if = "Encryption::is_empty")]
    pub encryption: Encryption,
}

/// An engine that waits for a volume that another one writes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Standby {
    /// The volume.
    pub volume: VolumeId,
    /// The engine's own name.
    pub instance: String,
    /// `host:port` of its SQL front, which is closed until it has the volume.
    pub advertise: String,
    /// `host:port` of its `/metrics` and `/health`.
    pub http: String,
    /// Its promotion tier; `None` from older builds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tier: Option<u8>,
}

/// The engines of a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Engines {
    /// The newest granted epoch; 0 before the first opening.
    pub epoch: VolumeEpoch,
    /// Who was granted it; `None` when the lease was given back.
    pub writer: Option<WriterInfo>,
    /// Who wrote it last and rests until a client comes to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused: Option<WriterInfo>,
    /// Those that wait for the volume, as the leader heard them lately.
    pub standbys: Vec<Standby>,
}

/// An engine that wants to write a volume, as it describes itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Candidate {
    /// The volume.
    pub volume: VolumeId,
    /// The engine's own name.
    pub instance: String,
    /// `host:port` of its SQL front.
    pub advertise: String,
    /// `host:port` of its `/metrics` and `/health`.
    pub http: String,
    /// The newest volume epoch that it knows: it is told at once of a newer one. `None`: it follows no writer.
    pub epoch: Option<VolumeEpoch>,
    /// What counts when one of several is chosen.
    pub standing: Standing,
}

/// What a candidate is told.
#[expect(clippy::large_enum_variant, reason = "it is taken apart at once")]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Attended {
    /// It is the writer now.
    Granted(Grant),
    /// Another one writes, or is about to. Attend again at once.
    Writer {
        /// The newest epoch.
        epoch: VolumeEpoch,
        /// Who was granted it; `None` when the lease was given back.
        writer: Option<WriterInfo>,
        /// For how long the lease runs at most, in milliseconds.
        remaining_ms: u64,
    },
    /// The lease is over, and the next writer is being chosen. Attend again at once, with what is so now.
    TellAnew,
}

/// What a writer is told when it renews its lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Renewal {
    /// Its full length again, in milliseconds.
    pub lease_ms: u64,
    /// The instance that the volume is to be handed over to: [`crate::MetaClient::hand_over`].
    pub successor: Option<String>,
}

/// A change of the writer that an operator wants.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Switchover {
    /// Who writes; `None` when the lease was given back.
    pub from: Option<String>,
    /// Who is to write.
    pub to: String,
    /// The epoch of the one that writes.
    pub epoch: VolumeEpoch,
}

/// The right to open a volume for write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// The new volume epoch; to be recorded at a write quorum of every protection group before anything else.
    pub epoch: VolumeEpoch,
    /// Renew well within this many milliseconds, or another instance may be granted the next epoch.
    pub lease_ms: u64,
    /// The volume as it is under that epoch.
    pub volume: VolumeInfo,
}
