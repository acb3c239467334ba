//! Creates, resets and deletes branches.

use std::time::Duration;

use sextant_history::archive::LocalFuture;
use sextant_meta::branch_jobs::{JobChange, Recipe};
use sextant_meta::managed::{ControllerInfo, Endpoint, EndpointSettings, ManagedVolume, Phase, VolumeChange};
use sextant_meta::{MetaError, VolumeInfo};
use sextant_redo::{BranchCopyMode, Geometry, SegmentLayout};

use tokio::time::{Instant, sleep};

use super::copy::{CopyOptions, Created, Filled};
use super::job::Job;
use super::{ManageError, Manager, POLL_INTERVAL, RESET_SUFFIX, new_record, url};
use crate::branch::{BranchError, replace};
use crate::moment::{self, Moment};
use crate::region::drop_keeping_archive;

/// The longest name, which is that of a label in a host name.
const NAME_BYTES_MAX: usize = 63;
/// How long a deletion waits for the branch's engines to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);

/// What a new branch starts with.
#[derive(Debug, Clone)]
pub enum Source {
    Empty,
    /// The data of a volume, by default as it is now.
    Data {
        parent: String,
        at: Option<Moment>,
    },
    /// The roles and the schema of a volume, and what [`CopyOptions`] add.
    Schema {
        parent: String,
        at: Option<Moment>,
    },
}

#[derive(Debug, Clone)]
pub struct NewBranch {
    pub name: String,
    pub source: Source,
    /// The seconds after which the branch is deleted.
    pub expires_s: Option<u64>,
    pub endpoint: EndpointSettings,
}

fn check_name(name: &str) -> Result<(), ManageError> {
    let is_valid = name.len() <= NAME_BYTES_MAX
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
        && !name.contains("--");
    is_valid.then_some(()).ok_or_else(|| {
        ManageError::Invalid(format!(
            "{name:?} is not a valid name: use up to {NAME_BYTES_MAX} letters, digits, dots, underscores and single hyphens, starting \
             with a letter or a digit"
        ))
    })
}

impl Manager {
    /// Creates a branch, and returns its URL.
    pub fn create<'a>(&'a self, new: &'a NewBranch) -> LocalFuture<'a, Result<String, ManageError>> {
        self.create_with_version(new, None)
    }

    /// Like [`Manager::create`], with the major version of PostgreSQL for an empty volume.
    pub fn create_with_version<'a>(
        &'a self,
        new: &'a NewBranch,
        version: Option<u32>,
    ) -> LocalFuture<'a, Result<String, ManageError>> {
        Box::pin(async move { Ok(self.create_any(new, version, &CopyOptions::default()).await?.url) })
    }

    /// Like [`Manager::create`], with the options of a masked or schema-only branch.
    pub fn create_with_options<'a>(
        &'a self,
        new: &'a NewBranch,
        options: &'a CopyOptions,
    ) -> LocalFuture<'a, Result<Created, ManageError>> {
        Box::pin(self.create_any(new, None, options))
    }

    async fn create_any(
        &self,
        new: &NewBranch,
        version: Option<u32>,
        options: &CopyOptions,
    ) -> Result<Created, ManageError> {
        check_name(&new.name)?;
        let recipe = options.recipe(matches!(new.source, Source::Schema { .. }))?;
        let create = async |job: &Job<'_>| {
            let (name, router) = (&new.name, &job.controller.url);
            self.wait_for_abandoned(name).await?;
            let (id, filled) = self.build(job, new, recipe, options).await?;
            if let Some(version) = version {
                let url = url::as_first_superuser(router, name, &self.notices).await;
                let set =
                    job.work(&serde_json::json!({ "version": { "url": url, "version": version } })).await;
                set.map_err(|why| {
                    ManageError::Conflict(format!("cannot set the version, so no volume was created: {why}"))
                })?;
            }
            self.store_recipe(name, id, filled.as_ref()).await?;
            job.finish(name, id).await?;
            Ok(Created::new(url::once_reachable(router, name, &self.notices).await, filled))
        };
        self.with_job(&options.control, create).await
    }

    /// Reserves the name and fills the volume. Returns the ID of the record, which is still in the phase `Creating`.
    async fn build(
        &self,
        job: &Job<'_>,
        new: &NewBranch,
        recipe: Option<Recipe>,
        options: &CopyOptions,
    ) -> Result<(u64, Option<Filled>), ManageError> {
        let parent = match &new.source {
            Source::Empty => None,
            Source::Data { parent, at } | Source::Schema { parent, at } => {
                Some((self.ready_volume(parent).await?, *at))
            }
        };
        let created_ms = self.client.cluster_time().await.now_ms();
        let record = ManagedVolume {
            created_ms,
            parent: parent.as_ref().map(|(parent, _)| parent.name.clone()),
            // A masked branch has this too, so that the reset of an older build never clones its parent.
            is_schema_only: recipe.is_some(),
            expires_ms: new.expires_s.map(|seconds| created_ms + 1000 * seconds),
            endpoint: Some(Endpoint { settings: new.endpoint, run: None }),
            ..new_record()
        };
        let id = job.reserve(&new.name, record).await?;
        match (parent, recipe) {
            (Some((parent, at)), Some(recipe)) => {
                return Ok((id, Some(job.fill((&new.name, id), (&parent, at), recipe, options).await?)));
            }
            (Some((parent, at)), None) => self.clone_data(&new.name, &parent, at, &job.controller).await?,
            (None, _) => self.create_empty(&new.name, None).await?,
        }
        Ok((id, None))
    }

    /// Records how a branch was filled, so that a reset repeats it.
    async fn store_recipe(&self, name: &str, record: u64, filled: Option<&Filled>) -> Result<(), MetaError> {
        let Some(recipe) = filled.map(|filled| filled.recipe.clone()) else { return Ok(()) };
        match self
            .client
            .change_branch_job(JobChange::SetRecipe { name: name.to_owned(), record, recipe })
            .await
        {
            // Only a schema-only branch gets this far.
            Err(MetaError::NotKnownYet { .. }) => Ok(()),
            outcome => outcome,
        }
    }

    /// Returns how a branch was filled, or `None` if it was cloned.
    async fn recipe_of(&self, name: &str, record: &ManagedVolume) -> Result<Option<Recipe>, MetaError> {
        if !record.is_schema_only {
            return Ok(None);
        }
        let stored = self.client.branch_jobs().await?.remove(name).and_then(|found| found.recipe);
        Ok(Some(stored.unwrap_or_else(|| {
            // Earlier builds copied both, and the branch's users log in with those passwords.
            let mut recipe = Recipe::default();
            (recipe.keeps_passwords, recipe.keeps_user_mappings) = (true, true);
            recipe
        })))
    }

    pub(super) async fn clone_data(
        &self,
        name: &str,
        parent: &VolumeInfo,
        at: Option<Moment>,
        controller: &ControllerInfo,
    ) -> Result<(), ManageError> {
        let place = self.open_archive(Some(controller)).await?;
        let at = moment::resolve(&self.client, at).await.map_err(BranchError::from)?;
        let events = if at.is_some() { self.client.events().await? } else { Vec::new() };
        let point = place.of_live(&self.client.cluster().await?, &events, parent, at).await?;
        let (_, view) = point.make(&self.client, name, BranchCopyMode::OnWrite).await?;
        // The archive of a deleted parent may have been removed before the point was pinned.
        if view.volumes.iter().all(|volume| volume.id != parent.id) {
            return Err(MetaError::VolumeDropped { id: parent.id }.into());
        }
        place.record_name(&view, name, self.client.cluster_time().await.now_micros()).await;
        Ok(())
    }

    /// Creates an empty volume with the layout of `like`. It is encrypted if `like` is, or else if all storage nodes encrypt.
    pub(super) async fn create_empty(
        &self,
        name: &str,
        like: Option<&VolumeInfo>,
    ) -> Result<(), ManageError> {
        let view = self.client.cluster().await?;
        let (geometry, segments) = like
            .map_or((Geometry::default(), SegmentLayout::default()), |like| (like.geometry, like.segments));
        let is_encrypted = match like {
            Some(like) => view.encryption.volumes.contains(&like.id),
            None => view.nodes.iter().all(|node| view.encryption.nodes.contains(&node.id)),
        };
        match is_encrypted {
            true => self.client.create_encrypted_volume(name, geometry, segments).await?,
            false => self.client.create_volume(name, geometry, segments).await?,
        };
        Ok(())
    }

    async fn branch(&self, name: &str) -> Result<ManagedVolume, ManageError> {
        self.record(name).await?.filter(|record| record.is_branch).ok_or_else(|| {
            ManageError::Conflict(format!(
                "volume \"{name}\" is not a branch; nothing was changed. Use `sextant rewind` or `sextant volume drop` for it"
            ))
        })
    }

    /// Replaces a branch's data by that of its parent, and returns the URL, which stays the same.
    pub fn reset<'a>(
        &'a self,
        name: &'a str,
        at: Option<Moment>,
    ) -> LocalFuture<'a, Result<String, ManageError>> {
        Box::pin(async move { Ok(self.reset_with_options(name, at, &CopyOptions::default()).await?.url) })
    }

    /// Like [`Manager::reset`]. A masked branch is masked again as it was created, with the key and the number of jobs in `options`.
    pub fn reset_with_options<'a>(
        &'a self,
        name: &'a str,
        at: Option<Moment>,
        options: &'a CopyOptions,
    ) -> LocalFuture<'a, Result<Created, ManageError>> {
        Box::pin(async move {
            let check = |record: ManagedVolume| {
                let refused = |why: &str| {
                    Err(ManageError::Conflict(format!("branch \"{name}\" {why}; nothing was changed")))
                };
                match (&record.parent, record.phase) {
                    _ if record.is_protected => refused("is protected"),
                    (None, _) => refused("has no parent"),
                    (Some(parent), Phase::Ready) => Ok((parent.clone(), record)),
                    _ => refused("is being created or deleted"),
                }
            };
            let (parent, record) = check(self.branch(name).await?)?;
            let recipe = options.repeat(name, self.recipe_of(name, &record).await?)?;
            let fresh = NewBranch {
                name: format!("{name}{RESET_SUFFIX}-{:08x}", new_record().id as u32),
                source: if recipe.is_some() {
                    Source::Schema { parent, at }
                } else {
                    Source::Data { parent, at }
                },
                expires_s: None,
                endpoint: super::DEFAULT_ENDPOINT,
            };
            // The job deletes the temporary name, which then belongs to whichever volume is not needed.
            let reset = async |job: &Job<'_>| {
                let (_, filled) = self.build(job, &fresh, recipe, options).await?;
                if check(self.branch(name).await?)?.1.id != record.id {
                    return Err(ManageError::Conflict(format!(
                        "branch \"{name}\" was replaced during its reset"
                    )));
                }
                let place = self.open_archive(Some(&job.controller)).await.ok();
                replace(&self.client, place.as_ref(), name, &fresh.name, &self.notices).await?;
                self.store_recipe(name, record.id, filled.as_ref()).await?;
                Ok(Created::new(url::of_volume(&job.controller.url, name), filled))
            };
            self.with_job(&options.control, reset).await
        })
    }

    /// Deletes a branch. Its name is free when this returns, and a controller removes its archive afterwards.
    pub fn delete<'a>(&'a self, name: &'a str) -> LocalFuture<'a, Result<(), ManageError>> {
        Box::pin(async move {
            let id = self.branch(name).await?.id;
            self.client.manage_volume(name, VolumeChange::Delete { id, expired_by_ms: None }).await?;
            self.wait_until_dropped(name, id).await
        })
    }

    /// Drops the volume of a record that is being deleted, as soon as its engines have stopped.
    pub(super) async fn wait_until_dropped(&self, name: &str, id: u64) -> Result<(), ManageError> {
        let deadline = Instant::now() + STOP_TIMEOUT;
        while let Some(holder) = self.drop_deleted(name, id).await? {
            if Instant::now() >= deadline {
                return Err(ManageError::Conflict(format!(
                    "branch \"{name}\" is still open at {holder}; it will be deleted when that engine has stopped"
                )));
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Drops the volume of a record that is being deleted. Returns the name of the engine that still has it open, if any.
    pub(crate) async fn drop_deleted(&self, name: &str, id: u64) -> Result<Option<String>, MetaError> {
        let volume = match self.client.volume(name).await {
            Err(MetaError::UnknownVolume { .. }) => return Ok(None),
            volume => volume?,
        };
        // The record is read second, because the name could otherwise belong to a new branch by now.
        if !self
            .read()
            .await?
            .0
            .by_name
            .get(name)
            .is_some_and(|now| now.id == id && now.phase == Phase::Deleting)
        {
            return Ok(None);
        }
        // An attempt is written to the audit trail, so none is made while an engine renews its lease.
        let silent_ms = self.client.cluster().await?.writers_silent_ms.get(&volume.id).copied();
        if let Some(writer) = volume.writer.clone().filter(|_| silent_ms.is_some_and(|ms| ms < 1000)) {
            return Ok(Some(writer.instance));
        }
        let open = Box::pin(async { self.open_archive(self.read().await?.1.as_ref()).await });
        match drop_keeping_archive(&self.client, &volume, open, &self.notices).await {
            Err(MetaError::LeaseHeld { holder, .. }) => Ok(Some(holder)),
            dropped => dropped.map(|()| None),
        }
    }
}
