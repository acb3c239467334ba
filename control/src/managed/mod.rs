//! Branches and endpoints: volumes that have a URL, and whose engines a [controller](crate::controller) runs on demand. The commands
//! and the HTTP API both use [`Manager`].
//!
//! | module | purpose |
//! | --- | --- |
//! | here | finds the controller, and changes endpoints, expiry times and protection |
//! | `create` | creates, resets and deletes branches |
//! | `copy` | fills masked and schema-only branches |
//! | `diff` | compares schemas |
//! | `job`, `worker` | keep others out of unfinished volumes, clean up after a failure, and run the SQL in a child process |
//! | `list` | describes the volumes |
//! | `url` | makes a volume's URL |
//!
//! Invariant: a name is reserved in the metadata group before anything is created for it, so a controller can remove whatever an
//! interrupted command has left.

mod copy;
mod create;
mod diff;
mod job;
mod list;
mod url;
mod worker;

use std::hash::{BuildHasher, Hasher, RandomState};
use std::time::Duration;

pub use copy::{CopyOptions, Created};
pub use create::{NewBranch, Source};
pub use diff::DiffOptions;
pub(crate) use job::JOB_SILENCE;
pub use job::JobControl;
pub use list::{BranchDetails, BranchInfo};
use sextant_history::archive::LocalFuture;
use sextant_meta::managed::{
    ControllerInfo, Endpoint, EndpointSettings, ManagedVolume, ManagedVolumes, Phase, VolumeChange,
};
use sextant_meta::{MetaClient, MetaError, VolumeInfo};
use tokio::time::{Instant, sleep};
pub use url::check_router_url;
pub use worker::{WorkerEvent, run_jobs_in_own_program};

use crate::archive_key::ArchiveKeys;
use crate::branch::{ArchiveLocation, BranchError, source};
use crate::moment::now_ms;
use crate::notices::Notices;

/// The settings of a new endpoint.
pub const DEFAULT_ENDPOINT: EndpointSettings = EndpointSettings {
    cache_bytes_min: None,
    cache_bytes_max: None,
    millicores_min: None,
    millicores_max: None,
    replicas: 0,
    idle_s: Some(300),
};
/// The name of a clone that a job reads, without its last hyphen and random end.
pub(crate) const HIDDEN_CLONE: &str = "job-source";
/// What a reset appends to the branch's name for the new volume, before a hyphen and a random end.
pub(crate) const RESET_SUFFIX: &str = ".reset";
/// How long a command waits for a controller to report to a new metadata leader.
const CONTROLLER_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A failure of an operation on a branch or an endpoint.
#[derive(Debug, thiserror::Error)]
pub enum ManageError {
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(transparent)]
    Branch(#[from] BranchError),
    #[error("{0}")]
    Invalid(String),
    /// The request does not fit the volume's state.
    #[error("{0}")]
    Conflict(String),
    #[error(
        "no controller is running, so nothing would start the volume's engines; nothing was changed. Start `sextant controller`"
    )]
    NoController,
    #[error("cannot copy the schema: {0}")]
    Schema(String),
    #[error("engine {instance} does not answer: {why}")]
    Engine { instance: String, why: String },
}

fn not_ready(name: &str) -> ManageError {
    ManageError::Conflict(format!("volume \"{name}\" is being created or deleted; see `sextant branch list`"))
}

/// Returns the record of a volume that has no endpoint yet, and is not a branch.
fn new_record() -> ManagedVolume {
    ManagedVolume {
        id: RandomState::new().build_hasher().finish(),
        created_ms: now_ms(),
        phase: Phase::Ready,
        is_branch: false,
        parent: None,
        is_schema_only: false,
        expires_ms: None,
        is_protected: false,
        endpoint: None,
    }
}

/// Access to one cluster's branches.
#[derive(Clone)]
pub struct Manager {
    pub client: MetaClient,
    /// The cluster's archive, if it need not be asked from the controller.
    pub archive: Option<String>,
    pub keys: ArchiveKeys,
    pub notices: Notices,
}

impl Manager {
    /// Returns the managed volumes, and the controller if one is running.
    async fn read(&self) -> Result<(ManagedVolumes, Option<ControllerInfo>), MetaError> {
        let reply = self.client.poll_managed_volumes(None, None).await?;
        Ok((reply.volumes.unwrap_or_default(), reply.controller))
    }

    async fn controller(&self) -> Result<ControllerInfo, ManageError> {
        let deadline = Instant::now() + CONTROLLER_TIMEOUT;
        loop {
            match self.read().await?.1 {
                Some(controller) => return Ok(controller),
                None if Instant::now() >= deadline => return Err(ManageError::NoController),
                None => sleep(5 * POLL_INTERVAL).await,
            }
        }
    }

    /// Returns the record of a volume, or `None` if the volume exists without one.
    async fn record(&self, name: &str) -> Result<Option<ManagedVolume>, MetaError> {
        self.take_record(&mut self.read().await?.0, name).await
    }

    /// Like [`Manager::record`], for managed volumes that have been read already.
    async fn take_record(
        &self,
        volumes: &mut ManagedVolumes,
        name: &str,
    ) -> Result<Option<ManagedVolume>, MetaError> {
        match volumes.by_name.remove(name) {
            None => self.client.volume(name).await.map(|_| None),
            record => Ok(record),
        }
    }

    /// Returns the volume with this name or ID, unless it is being created or deleted.
    async fn ready_volume(&self, name: &str) -> Result<VolumeInfo, ManageError> {
        let volume = source::find(&self.client.cluster().await?, name)?.clone();
        match self.record(&volume.name).await? {
            Some(record) if record.phase != Phase::Ready => Err(not_ready(&volume.name)),
            _ => Ok(volume),
        }
    }

    pub(crate) async fn open_archive(
        &self,
        controller: Option<&ControllerInfo>,
    ) -> Result<ArchiveLocation, BranchError> {
        self.open_archive_or(controller.and_then(|controller| controller.archive.as_deref())).await
    }

    /// Opens the configured archive, or else the one at `fallback`.
    pub(crate) async fn open_archive_or(
        &self,
        fallback: Option<&str>,
    ) -> Result<ArchiveLocation, BranchError> {
        let address = self.archive.as_deref().or(fallback).ok_or(BranchError::NoArchive)?;
        ArchiveLocation::open_with_keys(address, &self.keys, &self.notices).await
    }

    /// Returns the URL of a volume.
    pub fn url<'a>(&'a self, name: &'a str) -> LocalFuture<'a, Result<String, ManageError>> {
        Box::pin(async move {
            let (mut volumes, controller) = self.read().await?;
            let is_unused = volumes.is_unused();
            if self.take_record(&mut volumes, name).await?.is_some_and(|record| record.phase != Phase::Ready)
            {
                return Err(not_ready(name));
            }
            let controller = match controller {
                Some(controller) => controller,
                None => self.controller().await?,
            };
            Ok(match is_unused {
                true => url::without_router(&controller.url, name, &self.client).await?,
                false => url::once_reachable(&controller.url, name, &self.notices).await,
            })
        })
    }

    /// Changes the record of a volume, which first gets one if necessary.
    pub fn change<'a>(
        &'a self,
        name: &'a str,
        change: VolumeChange,
    ) -> LocalFuture<'a, Result<(), ManageError>> {
        Box::pin(async move {
            if self.record(name).await?.is_none() {
                self.client.manage_volume(name, VolumeChange::Add(new_record())).await?;
            }
            Ok(self.client.manage_volume(name, change).await?)
        })
    }

    /// Returns the settings of a volume's endpoint, or the defaults if it has none.
    pub fn endpoint_settings<'a>(
        &'a self,
        name: &'a str,
    ) -> LocalFuture<'a, Result<EndpointSettings, MetaError>> {
        Box::pin(async move {
            let endpoint = self.record(name).await?.and_then(|record| record.endpoint);
            Ok(endpoint.map_or(DEFAULT_ENDPOINT, |endpoint| endpoint.settings))
        })
    }

    /// Stops the engines of a volume's endpoint until the next client connects.
    pub fn stop<'a>(&'a self, name: &'a str) -> LocalFuture<'a, Result<(), ManageError>> {
        Box::pin(async move {
            match self.record(name).await?.and_then(|record| record.endpoint) {
                Some(_) => Ok(self.client.manage_volume(name, VolumeChange::Stop).await?),
                None => Err(ManageError::Conflict(format!(
                    "volume \"{name}\" has no endpoint; its engines were started in another way"
                ))),
            }
        })
    }

    /// Sets the time, in seconds from now, after which a branch is deleted.
    pub fn expire_after<'a>(
        &'a self,
        name: &'a str,
        seconds: Option<u64>,
    ) -> LocalFuture<'a, Result<(), ManageError>> {
        Box::pin(async move {
            let now = self.client.cluster_time().await.now_ms();
            self.change(name, VolumeChange::SetExpiry { at_ms: seconds.map(|seconds| now + 1000 * seconds) })
                .await
        })
    }

    /// Gives an endpoint to a volume that `clone`, `restore` or `rewind` has made, and returns its URL. Returns `None` if the cluster has
    /// no controller. A clone has a `parent`, and counts as a branch.
    pub(crate) async fn adopt(&self, name: &str, parent: Option<&str>) -> Option<String> {
        let controller = self.read().await.ok()?.1?;
        let record = ManagedVolume {
            is_branch: parent.is_some(),
            parent: parent.map(str::to_owned),
            endpoint: Some(Endpoint { settings: DEFAULT_ENDPOINT, run: None }),
            ..new_record()
        };
        if let Err(error) = self.client.manage_volume(name, VolumeChange::Add(record)).await {
            self.notices.send(&format!(
                "volume \"{name}\" has no endpoint: {error}. `sextant endpoint set` adds one"
            ));
            return None;
        }
        Some(url::once_reachable(&controller.url, name, &self.notices).await)
    }
}
