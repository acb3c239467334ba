//! The status of an open volume, for `/health` and `sextant status`.

use std::net::SocketAddr;

use serde::Serialize;
use sextant_meta::Replacement;
use sextant_redo::{AzId, Lsn, MembershipEpoch, NodeId, PgId, VolumeEpoch, VolumeId};

/// The status of an open volume.
#[derive(Debug, Clone, Serialize)]
pub struct VolumeStatus {
    pub volume: VolumeId,
    pub name: String,
    /// This writer's epoch.
    pub epoch: VolumeEpoch,
    pub vdl: Lsn,
    pub vcl: Lsn,
    /// The next LSN to be allocated.
    pub next_lsn: Lsn,
    /// The reason why this instance has lost the volume, if it has.
    pub lost: Option<String>,
    /// The reason why commits are blocked, if they are: the problem of the first affected group.
    pub problem: Option<String>,
    /// The protection groups, as of the driver's last tick.
    pub groups: Vec<GroupStatus>,
    /// The storage nodes that hold the volume's segments, as of the driver's last tick.
    pub nodes: Vec<NodeStatus>,
}

/// The status of a protection group.
#[derive(Debug, Clone, Serialize)]
pub struct GroupStatus {
    pub pg: PgId,
    /// Protection group complete LSN.
    pub pgcl: Lsn,
    /// The group's membership epoch.
    pub membership: MembershipEpoch,
    /// Whether a write quorum has recorded the membership epoch. Until then, writes also need the older quorum.
    pub settled: bool,
    /// Members that are being replaced.
    pub replacements: Vec<Replacement>,
    /// Whether enough members are live for a write quorum.
    pub writable: bool,
    /// If the group is not writable: the cause, the duration and the consequences.
    pub problem: Option<String>,
    /// The number of batches retained for members that do not have them yet.
    pub retained_batches: usize,
    /// The group's six segments and any replacement segments.
    pub members: Vec<MemberStatus>,
}

/// The status of a segment.
#[derive(Debug, Clone, Serialize)]
pub struct MemberStatus {
    /// The node that hosts the segment.
    pub node: NodeId,
    /// The last reported segment complete LSN.
    pub scl: Lsn,
    /// Whether new log is sent to the segment. False while it is unavailable or catching up.
    pub live: bool,
    /// Whether the segment is being brought up to date.
    pub catching_up: bool,
    /// How long the segment has not been live, in seconds.
    pub away_s: Option<u64>,
}

/// The status of a storage node.
#[derive(Debug, Clone, Serialize)]
pub struct NodeStatus {
    pub node: NodeId,
    /// The node's availability zone.
    pub az: AzId,
    /// The node's network address.
    pub addr: SocketAddr,
    /// Whether the driver is connected to the node.
    pub connected: bool,
    /// The average page read latency in microseconds, or 0 before the first read.
    pub read_latency_us: u64,
    /// The node's last error: why a connection ended or why log was rejected.
    pub last_error: Option<String>,
}
