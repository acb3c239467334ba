//! Releases references by name, and deletes the archive of a dropped volume that nothing refers to.

use bytes::Bytes;
use sextant_redo::{ClusterId, VolumeId};

use super::branch::Branch;
use super::{Holder, Reference, Registry};
use crate::archive::{ArchiveError, ObjectInfo, create_uniquely_named};
use crate::list::DocumentError;
use crate::name::ObjectName;
use crate::retention::{ArchivedVolume, delete_retention_mark};

/// The object that announces the deletion of a volume's folder.
const DELETING: &str = "deleting";

/// Whether the folder with this listing is deleted, or its deletion has begun.
pub(super) fn is_deleted(objects: &[ObjectInfo]) -> bool {
    let is_description =
        |it: &ObjectInfo| matches!(ObjectName::parse(&it.name), Some(ObjectName::About { .. }));
    objects.iter().any(|object| object.name == DELETING) || !objects.iter().any(is_description)
}

/// Who deletes a volume's archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Deleter {
    /// An operator need not wait for windows to pass, but must delete the backups of dropped branches first.
    Operator,
    /// The controller waits for windows, after which the backups of dropped branches are no longer promised.
    Controller,
}

impl Deleter {
    fn is_stopped_by(self, holder: &Holder) -> bool {
        match holder {
            Holder::Window { .. } => self == Deleter::Controller,
            Holder::Backups { has_lapsed: true, .. } => self == Deleter::Operator,
            _ => true,
        }
    }
}

/// Why nothing was released or deleted, unless the variant says otherwise.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RemovalError {
    #[error(transparent)]
    Document(#[from] DocumentError),
    #[error("nothing was changed: {}. {}", .0, .0.advice())]
    Needed(Box<Reference>),
    #[error("there is no restore point named \"{0}\": see `sextant history kept`")]
    UnknownName(String),
    #[error(
        "nothing was changed: {1} references are named \"{0}\", and may belong to different volumes or clusters. \
         Select one with --mark; `sextant history references` lists them"
    )]
    Ambiguous(String, usize),
    #[error("{0}. The archive may be partly deleted; to finish, run `sextant history delete id:{1} --yes`")]
    Interrupted(ArchiveError, VolumeId),
}

impl From<ArchiveError> for RemovalError {
    fn from(error: ArchiveError) -> RemovalError {
        RemovalError::Document(error.into())
    }
}

impl Registry<'_> {
    /// Releases the reference with this name, and returns it with its volume. `tag` selects one of several. A reference that a branch
    /// or its backups are known to need is never released, and one whose holder cannot be checked only if `is_confirmed`.
    pub async fn release(
        &self,
        (name, tag): (&str, Option<u64>),
        is_confirmed: bool,
    ) -> Result<Vec<(ArchivedVolume, Reference)>, RemovalError> {
        let (mut released, mut refused) = (Vec::new(), None);
        for (volume, references) in self.all().await? {
            let is_meant = |it: &Reference| {
                it.mark.is_some() && it.name() == name && tag.is_none_or(|_| it.tag() == tag)
            };
            for reference in references.into_iter().filter(is_meant) {
                match reference.holder {
                    Holder::RestorePoint | Holder::Follower | Holder::OtherCluster | Holder::Unclaimed => {
                        released.push((volume.clone(), reference));
                    }
                    _ => _ = refused.get_or_insert(RemovalError::Needed(Box::new(reference))),
                }
            }
        }
        let is_unchecked = |it: &&Reference| matches!(it.holder, Holder::OtherCluster | Holder::Unclaimed);
        match released.iter().map(|(_, reference)| reference).find(is_unchecked) {
            // Every drill may restore under the same name.
            Some(_) if released.len() > 1 && tag.is_none() => {
                return Err(RemovalError::Ambiguous(name.to_owned(), released.len()));
            }
            Some(reference) if !is_confirmed => {
                return Err(RemovalError::Needed(Box::new(reference.clone())));
            }
            None if released.is_empty() => {
                return Err(refused.unwrap_or_else(|| RemovalError::UnknownName(name.to_owned())));
            }
            _ => {}
        }
        for mark in released.iter().filter_map(|(_, reference)| reference.mark.as_ref()) {
            delete_retention_mark(self.archive, mark).await?;
        }
        Ok(released)
    }

    /// Fails if something needs one of these timelines. `archived` is as for [`Registry::references`].
    pub async fn check_unneeded(
        &self,
        timelines: impl IntoIterator<Item = (ClusterId, VolumeId)>,
        archived: &[ArchivedVolume],
        deleter: Deleter,
    ) -> Result<(), RemovalError> {
        for key in timelines {
            let mut references = self.references(key, archived).await?.into_iter();
            if let Some(reference) = references.find(|it| deleter.is_stopped_by(&it.holder)) {
                return Err(RemovalError::Needed(Box::new(reference)));
            }
        }
        Ok(())
    }

    /// Deletes timelines of a volume that is dropped and that no storage node writes to, unless something needs one of them.
    pub async fn delete(
        &self,
        timelines: &[ArchivedVolume],
        archived: &[ArchivedVolume],
        deleter: Deleter,
    ) -> Result<(), RemovalError> {
        let check = || self.check_unneeded(timelines.iter().map(|it| (it.cluster, it.id)), archived, deleter);
        let announcements: Vec<_> =
            timelines.iter().map(|it| format!("{}/{DELETING}", it.folder())).collect();
        let announce = async {
            check().await?;
            for object in &announcements {
                create_uniquely_named(self.archive, object, Bytes::new()).await?;
            }
            check().await
        };
        if let Err(error) = announce.await {
            // This also withdraws the announcement of an interrupted deletion that something has got ahead of.
            for object in &announcements {
                self.archive.delete(object).await?;
            }
            return Err(error);
        }
        for volume in timelines {
            // Once the description is deleted, the origin is unknown.
            if let Some(origin) = &volume.origin {
                let name = volume.name.as_deref().unwrap_or("");
                self.leave_deleted(&Branch::new((volume.cluster, volume.id), name, origin)).await?;
            }
            volume.delete(self.archive).await.map_err(|error| RemovalError::Interrupted(error, volume.id))?;
        }
        Ok(())
    }
}
