//! Client calls for [managed volumes](crate::managed).

use super::{MetaClient, unexpected};
use crate::Result;
use crate::api::{Reply, Request};
use crate::managed::{ControllerInfo, ManagedReply, VolumeChange};

impl MetaClient {
    /// Changes the record of a managed volume. Fails with [`crate::MetaError::NotKnownYet`] while a metadata member runs an older build.
    pub async fn manage_volume(&self, name: &str, change: VolumeChange) -> Result<()> {
        match self.call_as_operator(Request::ManageVolume { name: name.to_owned(), change }).await? {
            Reply::Done => Ok(()),
            other => Err(unexpected(&other)),
        }
    }

    /// Returns the managed volumes. If `known` is their current version, this waits up to a second for a change. A controller passes its
    /// description in every call.
    pub async fn poll_managed_volumes(
        &self,
        known: Option<u64>,
        controller: Option<ControllerInfo>,
    ) -> Result<ManagedReply> {
        match self.call(&Request::ManagedVolumes { known, controller }).await? {
            Reply::Managed(reply) => Ok(reply),
            other => Err(unexpected(&other)),
        }
    }

    /// Asks for the engines of a volume's endpoint. This does nothing if the volume has no endpoint, or another engine serves it.
    pub async fn wake_endpoint(&self, name: &str) -> Result<()> {
        self.call_expecting_done(&Request::WakeEndpoint { name: name.to_owned() }).await
    }
}
