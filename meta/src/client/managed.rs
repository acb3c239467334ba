//! Client calls for [managed volumes](crate::managed).

use super::pool::TimedOutAttempts;
use super::{MetaClient, unexpected};
use crate::api::{LaterRequest, Reply, Request};
use crate::branch_jobs::{JobChange, JobRecords};
use crate::managed::{ControllerInfo, ManagedReply, VolumeChange};
use crate::{MetaError, Result};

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

    /// Returns the records of [the jobs of branches](crate::branch_jobs). A leader of an older build has none.
    pub async fn branch_jobs(&self) -> Result<JobRecords> {
        match Box::pin(self.ask_leader(&LaterRequest::BranchJobs(None), &mut TimedOutAttempts::default()))
            .await
        {
            Ok(Reply::BranchJobs(records)) => Ok(records),
            Ok(other) => Err(unexpected(&other)),
            Err(MetaError::NotKnownYet { .. }) => Ok(JobRecords::new()),
            Err(error) => Err(error),
        }
    }

    /// Changes those records. Fails with [`MetaError::NotKnownYet`] until the upgrade to this build is finished.
    pub async fn change_branch_job(&self, change: JobChange) -> Result<()> {
        let request = LaterRequest::BranchJobs(Some(change));
        Box::pin(self.ask_leader(&request, &mut TimedOutAttempts::default())).await.map(drop)
    }

    /// Asks for the engines of a volume's endpoint. This does nothing if the volume has no endpoint, or another engine serves it.
    pub async fn wake_endpoint(&self, name: &str) -> Result<()> {
        self.call_expecting_done(&Request::WakeEndpoint { name: name.to_owned() }).await
    }
}
