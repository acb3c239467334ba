//! The abstraction of a segment's peers: group membership, and requests to the other nodes.
//!
//! Invariant: every call returns a reply or an error within a bounded time. A reply may be stale, so its epochs are checked like
//! those of any other message.

mod loopback;
mod tcp;

use sextant_redo::wire::{Reply, Request, SegmentError};
use sextant_redo::{FeatureLevel, MembershipEpoch, NodeId, SegmentId, VolumeId};

use crate::disk::LocalFuture;

pub(crate) use loopback::Loopback;
pub use tcp::TcpPeers;

/// The members of a protection group, as last reported by the metadata service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Membership {
    /// The epoch of this member set.
    pub epoch: MembershipEpoch,
    /// Every member, in the group's order.
    pub members: Vec<NodeId>,
    /// The members that hold full segments.
    pub full: Vec<NodeId>,
}

/// Why a request to a peer failed. Nothing was changed locally, and another peer may succeed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PeerError {
    /// The connection could not be established or was lost.
    #[error("{node} cannot be reached: {why}")]
    Unreachable {
        /// The peer that could not be reached.
        node: NodeId,
        /// The cause of the connection failure.
        why: String,
    },
    /// The peer did not reply in time.
    #[error("{node} did not answer in time")]
    TimedOut {
        /// The peer that did not reply.
        node: NodeId,
    },
    /// The peer rejected the request.
    #[error("{node} rejected the request: {error}")]
    Refused {
        /// The peer that rejected the request.
        node: NodeId,
        /// The error that the peer returned.
        error: SegmentError,
    },
    /// The reply does not match the request or violates the protocol.
    #[error("{node} sent an invalid reply: {what}")]
    Wrong {
        /// The peer that sent the reply.
        node: NodeId,
        /// What is wrong with the reply.
        what: String,
    },
}

/// Access to group membership and to other storage nodes, either real or simulated.
pub trait Peers {
    /// Returns the members of the segment's group, or `None` if the metadata service has not reported them.
    fn members(&self, segment: SegmentId) -> Option<Membership>;

    /// Returns a counter that advances whenever the members of any group change, if one is kept.
    fn membership_changes(&self) -> Option<u64> {
        None
    }

    /// Returns the feature level of the node's last reply, or the oldest level if it has sent none.
    fn level_of(&self, _node: NodeId) -> FeatureLevel {
        FeatureLevel::default()
    }

    /// Queries the metadata service for which of `volumes` were dropped. Returns none if the service is unreachable.
    fn dropped(&self, volumes: Vec<VolumeId>) -> LocalFuture<'_, Vec<VolumeId>>;

    /// Returns the groups that `node` has left without yet reporting its copy as dropped, with their membership epochs.
    fn left(&self, node: NodeId) -> Vec<(SegmentId, MembershipEpoch)>;

    /// Reports to the metadata service that `node`, which is not a member at `epoch`, no longer has a copy. Delivery is
    /// best-effort.
    fn copy_is_gone(&self, node: NodeId, segment: SegmentId, epoch: MembershipEpoch) -> LocalFuture<'_, ()>;

    /// Schedules a prompt refresh of the membership, for example after a peer reported a newer one.
    fn refresh(&self);

    /// Sends a request to a node. A [`Reply::Error`] is returned as [`PeerError::Refused`].
    fn call(&self, node: NodeId, request: Request) -> LocalFuture<'_, Result<Reply, PeerError>>;
}
