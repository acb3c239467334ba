//! Client calls about the generations of storage nodes' data folders.

use std::net::SocketAddr;

use sextant_redo::{ClusterId, NodeId};

use super::{MetaClient, unexpected};
use crate::Result;
use crate::api::{Reply, Request};
use crate::state::{FolderRecord, FolderReport};

impl MetaClient {
    /// Reports the state of the folder of the node that is registered at `addr`. If the returned generation
    /// is higher than the reported one, the folder is an old copy. Fails with
    /// [`crate::MetaError::NotKnownYet`] while the cluster's feature level is too low.
    pub async fn report_folder(
        &self,
        (cluster, node, addr): (ClusterId, NodeId, SocketAddr),
        report: FolderReport,
    ) -> Result<FolderRecord> {
        record(self.call(&Request::Folder { cluster, node, addr, report }).await?)
    }

    /// Lets the stale copies of a node count in quorums as they are, which can lose commits. Fails with
    /// [`crate::MetaError::Refused`] if it has none.
    pub async fn accept_rollback(&self, node: NodeId, dry_run: bool) -> Result<FolderRecord> {
        record(self.call_as_operator(Request::AcceptRollback { node, dry_run }).await?)
    }
}

fn record(reply: Reply) -> Result<FolderRecord> {
    match reply {
        Reply::Folder(record) => Ok(record),
        other => Err(unexpected(&other)),
    }
}
