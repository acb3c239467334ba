//! Client calls for draining, maintaining and removing storage nodes.

use sextant_redo::NodeId;

use super::{MetaClient, unexpected};
use crate::Result;
use crate::api::{Reply, Request};

impl MetaClient {
    /// Stops or resumes placing new segments on a storage node. Existing segments stay: see [`MetaClient::begin_replacement`].
    /// Fails with [`crate::MetaError::NotKnownYet`] while a metadata member runs an older build.
    pub async fn drain_node(&self, node: NodeId, drains: bool) -> Result<()> {
        self.leaving(Request::DrainNode { node, drains }).await
    }

    /// Starts a maintenance window of `for_s` seconds (at most a week), during which the node's segments are not replaced even if
    /// it is unresponsive. `None` ends the window. Fails with [`crate::MetaError::NotKnownYet`] while a metadata member runs an
    /// older build.
    pub async fn set_maintenance_window(&self, node: NodeId, for_s: Option<u64>) -> Result<()> {
        self.leaving(Request::Maintain { node, for_s }).await
    }

    /// Allows new protection groups to span as few as `zones` zones (1 to 3). Three zones are still used if each has two nodes.
    /// Fails with [`crate::MetaError::NotKnownYet`] while a metadata member runs an older build.
    pub async fn set_min_zones(&self, zones: u8) -> Result<()> {
        self.leaving(Request::RequireZones { zones }).await
    }

    /// Removes a storage node permanently. Its process learns this at its next heartbeat and exits. Fails with
    /// [`crate::MetaError::Refused`] while the node is a member of a protection group.
    pub async fn remove_node(&self, node: NodeId) -> Result<()> {
        self.leaving(Request::RemoveNode { node }).await
    }

    async fn leaving(&self, request: Request) -> Result<()> {
        match self.call_as_operator(request).await? {
            Reply::Done => Ok(()),
            other => Err(unexpected(&other)),
        }
    }
}
