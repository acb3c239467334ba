//! A [job](sextant_meta::branch_jobs): the volumes that one operation reserves, its password and its heartbeat.
//!
//! Invariant: when a job ends, every volume that it has reserved and not finished is deleted. If its process is killed, a controller
//! does that.

use std::cell::{Cell, RefCell};
use std::convert::Infallible;
use std::time::Duration;

use serde_json::Value;
use sextant_meta::branch_jobs::{self, JobChange, Recipe};
use sextant_meta::managed::{ControllerInfo, Endpoint, ManagedVolume, Phase, VolumeChange};
use sextant_meta::{MetaError, VolumeInfo};
use sextant_node::shutdown;
use sextant_pgwire::password::Verifier;
use tokio::time::{Instant, sleep};

use super::{DEFAULT_ENDPOINT, HIDDEN_CLONE, ManageError, Manager, POLL_INTERVAL, new_record, url, worker};
use crate::branch::BranchError;
use crate::moment::{self, Moment};
use crate::notices::Notices;

const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
/// The silence after which a controller deletes a job's volumes.
pub(crate) const JOB_SILENCE: Duration = Duration::from_secs(15);
const PROGRESS_CHARS_MAX: usize = 200;

/// How the caller follows a job.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct JobControl {
    /// Receives what the job is doing. Calls can be frequent.
    pub progress: Option<Notices>,
    /// Whether SIGINT and SIGTERM make the job fail and clean up, instead of ending the process.
    pub stops_on_signal: bool,
}

/// A new password, and its verifier.
pub(super) struct Password {
    pub(super) text: String,
    pub(super) verifier: String,
}

fn random<const N: usize>() -> Result<[u8; N], ManageError> {
    let mut bytes = [0; N];
    let filled = getrandom::fill(&mut bytes);
    filled
        .map(|()| bytes)
        .map_err(|error| ManageError::Conflict(format!("cannot get random numbers: {error}")))
}

/// Returns 128 random bits as text.
pub(super) fn random_secret() -> Result<String, ManageError> {
    Ok(format!("{:032x}", u128::from_le_bytes(random()?)))
}

impl Password {
    pub(super) fn generate() -> Result<Password, ManageError> {
        let text = random_secret()?;
        Ok(Password { verifier: Verifier::new(&text, random()?).to_string(), text })
    }
}

pub(super) struct Job<'a> {
    pub(super) manager: &'a Manager,
    pub(super) controller: ControllerInfo,
    control: &'a JobControl,
    id: u64,
    /// The password, from the first volume on that admits only the job.
    password: RefCell<Option<Password>>,
    has_heartbeat: Cell<bool>,
    progress: RefCell<String>,
    /// The names and record IDs of the volumes to delete at the end.
    reserved: RefCell<Vec<(String, u64)>>,
}

impl Manager {
    /// Runs an operation as a job.
    pub(super) async fn with_job<T>(
        &self,
        control: &JobControl,
        work: impl AsyncFnOnce(&Job<'_>) -> Result<T, ManageError>,
    ) -> Result<T, ManageError> {
        let job = Job {
            manager: self,
            controller: self.controller().await?,
            control,
            id: new_record().id,
            password: RefCell::default(),
            has_heartbeat: Cell::new(false),
            progress: RefCell::default(),
            reserved: RefCell::default(),
        };
        let outcome = tokio::select! {
            outcome = work(&job) => outcome,
            never = job.beat() => match never {},
        };
        let reserved = job.reserved.take();
        // All engines stop at the same time. If a deletion fails, a controller completes it later.
        for (name, id) in &reserved {
            let _ =
                self.client.manage_volume(name, VolumeChange::Delete { id: *id, expired_by_ms: None }).await;
        }
        for (name, id) in &reserved {
            if let Err(error) = self.wait_until_dropped(name, *id).await {
                self.notices.send(&error.to_string());
            }
        }
        outcome
    }

    /// If `name` is reserved by a job that has died, waits until a controller has freed it.
    pub(super) async fn wait_for_abandoned(&self, name: &str) -> Result<(), MetaError> {
        let job = async || {
            Ok::<_, MetaError>(self.client.branch_jobs().await?.remove(name).and_then(|found| found.job))
        };
        let (first, deadline) = (job().await?, Instant::now() + 2 * JOB_SILENCE);
        while first.is_some() && Instant::now() < deadline && job().await? == first {
            sleep(10 * POLL_INTERVAL).await;
        }
        Ok(())
    }
}

impl Job<'_> {
    async fn beat(&self) -> Infallible {
        loop {
            sleep(HEARTBEAT_INTERVAL).await;
            if self.has_heartbeat.get() {
                let progress = self.progress.borrow().chars().take(PROGRESS_CHARS_MAX).collect();
                // A controller does not count the time in which the metadata group is unavailable.
                let _ =
                    self.manager.client.change_branch_job(JobChange::Beat { job: self.id, progress }).await;
            }
        }
    }

    pub(super) fn show(&self, activity: String) {
        self.control.progress.iter().for_each(|progress| progress.send(&activity));
        self.progress.replace(activity);
    }

    /// Reserves a name for a volume that does not exist yet. Returns the ID of its record.
    pub(super) async fn reserve(&self, name: &str, record: ManagedVolume) -> Result<u64, MetaError> {
        let (id, record) = (record.id, ManagedVolume { phase: Phase::Creating, is_branch: true, ..record });
        self.manager.client.manage_volume(name, VolumeChange::Add(record)).await?;
        self.reserved.borrow_mut().push((name.to_owned(), id));
        Ok(id)
    }

    /// Opens a reserved volume to its users.
    pub(super) async fn finish(&self, name: &str, id: u64) -> Result<(), MetaError> {
        self.manager.client.manage_volume(name, VolumeChange::Finish { id }).await?;
        self.reserved.borrow_mut().retain(|(_, reserved)| *reserved != id);
        Ok(())
    }

    /// Makes a reserved volume admit only this job, and returns the URL with which it does. Returns `None` if the cluster's upgrade is
    /// not finished.
    pub(super) async fn lock(
        &self,
        name: &str,
        record: u64,
        recipe: Option<Recipe>,
    ) -> Result<Option<String>, ManageError> {
        let password = self.password.take().map_or_else(Password::generate, Ok)?;
        let (job, url) = (
            branch_jobs::Job::new(self.id, password.verifier.clone()),
            url::for_job(&self.controller.url, name, &password.text),
        );
        self.password.replace(Some(password));
        match self
            .manager
            .client
            .change_branch_job(JobChange::Begin { name: name.to_owned(), record, job, recipe })
            .await
        {
            Err(MetaError::NotKnownYet { .. }) => return Ok(None),
            outcome => outcome?,
        }
        self.has_heartbeat.set(true);
        url::once_reachable(&self.controller.url, name, &self.manager.notices).await;
        Ok(Some(url))
    }

    /// Makes a hidden clone of a volume, and returns its URL. Returns `None` if the cluster's upgrade is not finished.
    pub(super) async fn hidden_clone(
        &self,
        of: &VolumeInfo,
        at: Option<Moment>,
    ) -> Result<Option<String>, ManageError> {
        self.show(format!("cloning {}", of.name));
        let record = ManagedVolume {
            created_ms: self.manager.client.cluster_time().await.now_ms(),
            parent: Some(of.name.clone()),
            endpoint: Some(Endpoint { settings: DEFAULT_ENDPOINT, run: None }),
            ..new_record()
        };
        let name = format!("{HIDDEN_CLONE}-{:016x}", record.id);
        let url = self.lock(&name, self.reserve(&name, record).await?, None).await?;
        if url.is_some() {
            self.manager.clone_data(&name, of, at, &self.controller).await?;
        }
        Ok(url)
    }

    /// Returns the URL with which the volume itself is read. The password comes from the environment.
    pub(super) async fn direct_url(
        &self,
        of: &VolumeInfo,
        at: Option<Moment>,
    ) -> Result<String, ManageError> {
        let at = moment::resolve(&self.manager.client, at).await.map_err(BranchError::from)?;
        let at = at.map(|at| format!("{}+00", moment::text(at)));
        let settings: Vec<_> = at.iter().map(|at| ("sextant.as_of", at.as_str())).collect();
        url::once_reachable(&self.controller.url, &of.name, &self.manager.notices).await;
        Ok(url::for_any_database(&self.controller.url, &of.name, &settings))
    }

    /// Runs a request of `sextant-migrate`.
    pub(super) async fn work(&self, request: &Value) -> Result<Value, String> {
        let on_progress = |activity| self.show(activity);
        tokio::select! {
            biased;
            () = shutdown::wait_for_signal(), if self.control.stops_on_signal => Err("the job was interrupted".to_owned()),
            outcome = worker::run(request, &on_progress) => outcome,
        }
    }
}
