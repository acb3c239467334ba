//! Enters the references of restore points and of new branches.

use sextant_redo::{BranchCopyMode, ClusterId, Lsn, VolumeId};

use super::branch::{Branch, creation_tag};
use super::expiry::{GRACE_S, retention_policy};
use super::removal::is_deleted;
use super::{Registry, VolumeKey, key_of, objects_of};
use crate::archive::ArchiveError;
use crate::list::DocumentError;
use crate::retention::{
    RetentionMark, create_retention_mark, delete_retention_mark, pin_branch_point, pin_text,
};
use crate::volume::{VolumeHistory, VolumeHistoryError};

/// Why a reference was not entered.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EnterError {
    /// The mark cannot be written. The point may still be readable.
    #[error(transparent)]
    Unwritable(ArchiveError),
    #[error(
        "that point needs the backups of volume {0}, which are deleted or being deleted; nothing was changed. \
         If `sextant history delete id:{0}` was interrupted, run it again"
    )]
    Deleted(VolumeId),
    #[error("that point cannot be read any more; nothing was changed: {0}")]
    Unreadable(#[from] VolumeHistoryError),
}

impl From<DocumentError> for EnterError {
    fn from(error: DocumentError) -> EnterError {
        EnterError::Unreadable(error.into())
    }
}

impl Registry<'_> {
    /// Enters a reference with this `text` to a point. `tag` distinguishes it from others to the same point. If `is_present`, the
    /// point is the present state of a live volume, which nothing can be removing.
    pub async fn enter(
        &self,
        (key, point): ((ClusterId, VolumeId), Lsn),
        (tag, text): (u64, &str),
        is_present: bool,
    ) -> Result<RetentionMark, EnterError> {
        let mark = create_retention_mark(self.archive, key, point, tag, text).await;
        let mark = mark.map_err(EnterError::Unwritable)?;
        if !is_present && let Err(error) = self.confirm(key, point).await {
            // A mark that stays is listed, and can be released.
            let _ = delete_retention_mark(self.archive, &mark).await;
            return Err(error);
        }
        Ok(mark)
    }

    /// Enters the reference of a branch that `cluster` is about to create. It has no ID yet, so the mark gets a `random` tag.
    pub async fn begin_branch(
        &self,
        point: ((ClusterId, VolumeId), Lsn),
        (cluster, name, random): (ClusterId, &str, u64),
        is_present: bool,
    ) -> Result<RetentionMark, EnterError> {
        self.enter(point, (creation_tag(cluster, random), &pin_text(name)), is_present).await
    }

    /// Replaces the mark from [`Registry::begin_branch`] by the branch's pin. If that fails, the mark still protects the point.
    pub async fn finish_branch(&self, mark: &RetentionMark, branch: &Branch) {
        if pin_branch_point(self.archive, &branch.origin, branch.key, &branch.name).await.is_ok() {
            let _ = delete_retention_mark(self.archive, mark).await;
        }
    }

    /// Checks that a marked point was not removed before its mark was written. If the volume is a dropped branch, its own pin may
    /// be gone, and is written again.
    async fn confirm(&self, key: VolumeKey, point: Lsn) -> Result<(), EnterError> {
        if is_deleted(&objects_of(self.archive, key).await.map_err(DocumentError::from)?) {
            return Err(EnterError::Deleted(key.1));
        }
        let history = VolumeHistory::open_for_pages(self.archive, key).await?;
        let first = history.first();
        // Reading the lists of all groups takes long, and a point in the window cannot be expiring.
        let window = retention_policy(self.archive, first.group(), first.list(), self.now + GRACE_S).await?;
        if window.is_some_and(|window| point < window.floor) {
            VolumeHistory::open(self.archive, key).await?.check_restorable(point)?;
        }
        let about = history.description();
        let Some(origin) = &about.origin else { return Ok(()) };
        let branch = Branch::new(key, &about.name, origin);
        let pinned = async {
            if !branch.needs_origin(self.archive, false).await? {
                return Ok(());
            }
            let other = self.other_archive_of(&branch).await?;
            let origins = Registry { archive: other.as_deref().unwrap_or(self.archive), ..*self };
            if branch.ensure_pin(origins.archive).await? {
                Box::pin(origins.confirm(key_of(origin), origin.lsn)).await?;
            }
            Ok(())
        };
        // A full copy may have all its pages although the archive does not say so, and its origin may be in a read-only archive.
        pinned
            .await
            .or_else(|error| if origin.copying == BranchCopyMode::OnWrite { Err(error) } else { Ok(()) })
    }
}
