//! The frames of Raft RPCs between members. The frame kind identifies the RPC, and the payload is an [`Envelope`] in JSON. The
//! reply is `Result<reply, Refusal>` in JSON.
//!
//! The envelope names the sender, the recipient and the cluster. If a port now belongs to another member or another cluster, that
//! process rejects the RPC instead of accepting foreign votes and entries.

use serde::{Deserialize, Serialize};
use sextant_redo::ClusterId;

use super::{SnapshotMeta, Vote};

/// The frame kind of an AppendEntries RPC.
pub(super) const APPEND: u8 = 16;
/// The frame kind of a RequestVote RPC.
pub(super) const VOTE: u8 = 17;
/// The frame kind of a Pre-Vote RPC.
pub(super) const PRE_VOTE: u8 = 18;
/// The frame kind of a TransferLeader RPC.
pub(super) const TRANSFER: u8 = 19;
/// The frame kind of one part of a snapshot. It has no reply; the parts on a connection are concatenated.
pub(super) const SNAPSHOT_PART: u8 = 20;
/// The frame kind that ends a snapshot, with its metadata and the total length of its parts.
pub(super) const SNAPSHOT: u8 = 21;
/// The frame kind of the reply to any Raft RPC.
pub(crate) const KIND_RAFT_REPLY: u8 = 32;

/// The size of one snapshot part.
pub(super) const SNAPSHOT_PART_BYTES: usize = 1 << 20;
/// The maximum size in bytes of a snapshot from a peer. The placement of a 128 TiB volume takes a tenth of this.
pub(crate) const SNAPSHOT_MAX: usize = 256 << 20;

/// Whether `kind` is the frame kind of a Raft RPC.
pub(crate) fn is_rpc(kind: u8) -> bool {
    matches!(kind, APPEND | VOTE | PRE_VOTE | TRANSFER | SNAPSHOT)
}

/// Whether `kind` is the frame kind of a snapshot part.
pub(crate) fn is_snapshot_part(kind: u8) -> bool {
    kind == SNAPSHOT_PART
}

/// A Raft RPC with its sender, recipient and cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Envelope<T> {
    pub(super) from: u64,
    pub(super) to: u64,
    /// The sender's cluster, if the sender knows it yet.
    pub(super) cluster: Option<ClusterId>,
    /// The generation of the sender's group. Builds that omit it belong to generation 0.
    #[serde(default, skip_serializing_if = "is_first")]
    pub(super) generation: u64,
    pub(super) body: T,
}

fn is_first(generation: &u64) -> bool {
    *generation == 0
}

/// The final message of a snapshot transfer: the sender's vote, the snapshot's metadata, and its size.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct SnapshotEnd {
    pub(super) vote: Vote,
    pub(super) meta: SnapshotMeta,
    pub(super) bytes: usize,
}

/// The reason why a member rejected an RPC.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub(super) enum Refusal {
    #[error("the receiver belongs to cluster {ours}, but the sender belongs to {theirs}")]
    WrongCluster { ours: ClusterId, theirs: ClusterId },
    #[error("the receiver is member {ours}, but the message is for {meant}")]
    WrongMember { ours: u64, meant: u64 },
    #[error("the group was rebuilt: the receiver has generation {ours}, but the sender has {theirs}")]
    WrongGeneration { ours: u64, theirs: u64 },
    #[error("the message is malformed: {0}")]
    Malformed(String),
    #[error("the receiver is starting")]
    Starting,
    #[error("Raft has stopped on the receiver: {0}")]
    Stopped(String),
}
