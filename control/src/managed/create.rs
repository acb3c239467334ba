//! Creates, resets and deletes branches.

use std::time::Duration;

use sextant_history::archive::LocalFuture;
use sextant_meta::limits::VolumeLimits;
use sextant_meta::managed::{ControllerInfo, Endpoint, EndpointSettings, ManagedVolume, Phase, VolumeChange};
use sextant_meta::{MetaError, VolumeInfo};
use sextant_redo::{BranchCopyMode, Geometry, SegmentLayout};

use tokio::time::{Instant, sleep};

use super::{ManageError, Manager, POLL_INTERVAL, new_record, schema, url};
use crate::branch::{BranchError, replace, source};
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
    /// The roles and the schema of a volume.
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
        Box::pin(async move {
            check_name(&new.name)?;
            let controller = self.controller().await?;
            let id = self.build(new, &controller).await?;
            if let Some(version) = version {
                let target = url::once_reachable(&controller.url, &new.name, &self.notices).await;
                let script = schema::version_script(version);
                if let Err(error) =
                    schema::load(&url::as_first_superuser(&target, &controller.url), script).await
                {
                    let _ = self.delete_record(&new.name, id).await;
                    return Err(error);
                }
            }
            self.client.manage_volume(&new.name, VolumeChange::Finish { id }).await?;
            Ok(url::once_reachable(&controller.url, &new.name, &self.notices).await)
        })
    }

    /// Reserves the name and fills the volume. Returns the ID of the record, which is still in the phase `Creating`.
    async fn build(&self, new: &NewBranch, controller: &ControllerInfo) -> Result<u64, ManageError> {
        let parent = match &new.source {
            Source::Empty => None,
            Source::Data { parent, .. } | Source::Schema { parent, .. } => {
                Some(source::find(&self.client.cluster().await?, parent)?.clone())
            }
        };
        let created_ms = self.client.cluster_time().await.now_ms();
        let record = ManagedVolume {
            phase: Phase::Creating,
            created_ms,
            is_branch: true,
            parent: parent.as_ref().map(|parent| parent.name.clone()),
            is_schema_only: matches!(new.source, Source::Schema { .. }),
            expires_ms: new.expires_s.map(|seconds| created_ms + 1000 * seconds),
            endpoint: Some(Endpoint { settings: new.endpoint, run: None }),
            ..new_record()
        };
        let id = record.id;
        self.client.manage_volume(&new.name, VolumeChange::Add(record)).await?;
        let filled = match (&new.source, &parent) {
            (Source::Data { at, .. }, Some(parent)) => {
                self.clone_data(&new.name, parent, *at, controller).await
            }
            (Source::Schema { at, .. }, Some(parent)) => {
                self.copy_schema(&new.name, parent, *at, controller).await
            }
            _ => self.create_empty(&new.name, None).await,
        };
        if filled.is_err() {
            // If this fails too, a controller deletes the branch later.
            let _ = self.delete_record(&new.name, id).await;
        }
        filled.map(|()| id)
    }

    async fn clone_data(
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
    async fn create_empty(&self, name: &str, like: Option<&VolumeInfo>) -> Result<(), ManageError> {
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

    async fn copy_schema(
        &self,
        name: &str,
        parent: &VolumeInfo,
        at: Option<Moment>,
        controller: &ControllerInfo,
    ) -> Result<(), ManageError> {
        let at = moment::resolve(&self.client, at)
            .await
            .map_err(BranchError::from)?
            .map(|at| format!("{}+00", moment::text(at)));
        let mut settings: Vec<_> = at.iter().map(|at| ("sextant.as_of", at.as_str())).collect();
        let target = url::once_reachable(&controller.url, name, &self.notices).await;
        let version =
            schema::postgres_version(&url::with_settings(&controller.url, &parent.name, &settings)).await?;
        // A session that reports an earlier version cannot describe every object.
        let number = version.to_string();
        settings.extend(
            (version > schema::FIRST_VERSION).then_some(("sextant.postgres_version", number.as_str())),
        );
        let script =
            schema::dump(&url::with_settings(&controller.url, &parent.name, &settings), version).await?;
        self.create_empty(name, Some(parent)).await?;
        schema::load(&url::as_first_superuser(&target, &controller.url), script).await?;
        let limits = match self.client.volume_summary(&parent.name).await {
            Err(MetaError::NotKnownYet { .. }) => VolumeLimits::default(),
            summary => summary?.limits,
        };
        if limits != VolumeLimits::default() {
            self.client.limit_volume(name, limits.to_changes()).await?;
        }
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
            let controller = self.controller().await?;
            let fresh = NewBranch {
                name: format!("{name}.reset-{:08x}", new_record().id as u32),
                source: if record.is_schema_only {
                    Source::Schema { parent, at }
                } else {
                    Source::Data { parent, at }
                },
                expires_s: None,
                endpoint: super::DEFAULT_ENDPOINT,
            };
            let id = self.build(&fresh, &controller).await?;
            let swap = async {
                if check(self.branch(name).await?)?.1.id != record.id {
                    return Err(ManageError::Conflict(format!(
                        "branch \"{name}\" was replaced during its reset"
                    )));
                }
                let place = self.open_archive(Some(&controller)).await.ok();
                Ok(replace(&self.client, place.as_ref(), name, &fresh.name, &self.notices).await?)
            };
            // The temporary name now belongs to whichever volume is not needed.
            swap.await.and(self.delete_record(&fresh.name, id).await)?;
            Ok(url::of_volume(&controller.url, name))
        })
    }

    /// Deletes a branch. Its name is free when this returns, and a controller removes its archive afterwards.
    pub fn delete<'a>(&'a self, name: &'a str) -> LocalFuture<'a, Result<(), ManageError>> {
        Box::pin(async move { self.delete_record(name, self.branch(name).await?.id).await })
    }

    async fn delete_record(&self, name: &str, id: u64) -> Result<(), ManageError> {
        self.client.manage_volume(name, VolumeChange::Delete { id, expired_by_ms: None }).await?;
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
