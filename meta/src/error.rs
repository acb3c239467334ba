//! Errors of the metadata service, and how a caller should react to each.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use sextant_redo::{ClusterId, FeatureLevel, MembershipEpoch, NodeId, VolumeEpoch, VolumeId};

pub type Result<T, E = MetaError> = std::result::Result<T, E>;

/// An error of the metadata service. It is sent unchanged from the server to the client.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[non_exhaustive]
pub enum MetaError {
    /// There is no leader or no quorum, or the request timed out. The request may or may not have taken effect; every call of
    /// [`crate::MetaClient`] is safe to retry. Data and open volumes are not affected.
    #[error("the metadata service is unavailable: {reason}; committed data is safe, try again")]
    Unavailable {
        /// A description of the failure.
        reason: String,
    },
    /// The request was sent to a member that is not the leader. [`crate::MetaClient`] redirects automatically.
    #[error("this metadata member is not the leader; ask {}", .leader.map_or("another one".to_owned(), |l| l.to_string()))]
    NotLeader {
        /// The leader's address, if known.
        leader: Option<SocketAddr>,
    },
    /// Another instance holds the writer lease.
    #[error(
        "the volume is open at {holder}, whose lease runs for another {remaining_ms} ms at most; try again then"
    )]
    LeaseHeld {
        /// The name of the instance that holds the lease.
        holder: String,
        /// An upper bound on the time until the lease expires.
        remaining_ms: u64,
    },
    /// The caller's volume epoch has been superseded: another writer was granted a newer one.
    #[error(
        "fenced: the volume's epoch is now {current}; this writer must stop. Acknowledged commits are safe"
    )]
    Fenced {
        /// The newest granted epoch.
        current: VolumeEpoch,
    },
    /// The protection group's members have changed since the caller read them.
    #[error(
        "the protection group's membership epoch is now {current}; nothing was changed. Read its current members and try again"
    )]
    StaleMembership {
        /// The current membership epoch.
        current: MembershipEpoch,
    },
    /// Six storage nodes, two in each of three availability zones, are needed to place a protection group.
    #[error("a protection group needs {needed}; {have}. Start more storage nodes, then try again")]
    NotEnoughNodes {
        /// A description of the nodes that are needed.
        needed: String,
        /// A description of the nodes that are available.
        have: String,
    },
    /// The caller belongs to another cluster.
    #[error(
        "this is cluster {ours}, and the caller's data belongs to cluster {theirs}; nothing was changed. Check the addresses"
    )]
    WrongCluster {
        /// The cluster that answered.
        ours: ClusterId,
        /// The cluster that the caller named.
        theirs: ClusterId,
    },
    /// No volume has this name.
    #[error("there is no volume \"{name}\"")]
    UnknownVolume { name: String },
    /// No volume has this ID.
    #[error("there is no volume with id {id}")]
    UnknownVolumeId { id: VolumeId },
    /// The volume was dropped. Its writer, if still running, must stop.
    #[error("volume {id} was dropped: it can no longer be read or written, and its space is being freed")]
    VolumeDropped { id: VolumeId },
    /// The storage node is not registered, and must register again.
    #[error("storage node {node} is not registered; register it first")]
    UnknownNode { node: NodeId },
    /// The request needs a feature level that some process in the cluster does not support yet: see [`crate::MetaClient::enable_feature`].
    #[error("feature level {level} cannot be used yet: {who}. Nothing was changed")]
    NotKnownYet {
        /// The feature level that the request needs.
        level: FeatureLevel,
        /// A description of one process that prevents the use of that level, and why.
        who: String,
    },
    /// The request is invalid or violates a rule. Retrying will not help.
    #[error("refused: {reason}")]
    Refused {
        /// The reason for the rejection.
        reason: String,
    },
    /// This metadata process cannot continue: its disk failed, its data folder is damaged or belongs to another member or cluster,
    /// or its port is in use. Nothing that a quorum has stored is lost.
    #[error("the metadata process is stopping: {reason}")]
    Fatal {
        /// What happened, and what the operator should do.
        reason: String,
    },
}

impl MetaError {
    /// Whether the same call may succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(
            self,
            MetaError::Unavailable { .. }
                | MetaError::NotLeader { .. }
                | MetaError::LeaseHeld { .. }
                | MetaError::NotEnoughNodes { .. }
                | MetaError::NotKnownYet { .. }
        )
    }

    pub(crate) fn unavailable(reason: impl ToString) -> MetaError {
        MetaError::Unavailable { reason: reason.to_string() }
    }

    pub(crate) fn refused(reason: impl ToString) -> MetaError {
        MetaError::Refused { reason: reason.to_string() }
    }

    pub(crate) fn fatal(reason: impl ToString) -> MetaError {
        MetaError::Fatal { reason: reason.to_string() }
    }
}
