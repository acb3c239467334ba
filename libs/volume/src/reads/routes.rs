//! What a lane must know to send a read. A writer's driver keeps it current, and a replica gets it from its
//! writer.
//!
//! Invariant: a writer publishes a VDL here, together with each group's last record up to it, before the engine
//! sees that VDL. A page that the engine evicts as durable is therefore read back with all its changes. The list
//! of copies is only a hint, because each segment checks the epochs and its own SCL.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use sextant_redo::{AzId, Lsn, MembershipEpoch, NodeId, VolumeEpoch};

#[derive(Clone, Default)]
pub(crate) struct Routes {
    pub(crate) epoch: VolumeEpoch,
    /// The writer's VDL. A replica has none, and names a read point in every read.
    pub(crate) vdl: Option<Lsn>,
    /// The engine's zone, if it is known.
    pub(crate) zone: Option<AzId>,
    pub(crate) groups: Vec<GroupRoute>,
}

#[derive(Clone, Default)]
pub(crate) struct GroupRoute {
    pub(crate) membership: MembershipEpoch,
    /// The end of the group's newest batch that has a record at or below the VCL.
    pub(crate) durable_last: Lsn,
    /// The nodes of the full segments that may be asked, each with its SCL, or [`Lsn::MAX`] if that is unknown.
    pub(crate) copies: Vec<(NodeId, Lsn)>,
}

#[derive(Clone)]
pub(crate) struct NodeRoute {
    pub(crate) id: NodeId,
    pub(crate) az: AzId,
    pub(crate) addr: SocketAddr,
    /// The usual latency of a page read, which the lanes report for the volume's status.
    pub(crate) latency_us: Arc<AtomicU64>,
}
