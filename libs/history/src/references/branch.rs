//! Keeps the reference of a branch to its origin, which is called its pin, for as long as the branch or its backups need it.

use std::rc::Rc;

use sextant_redo::{BranchCopyMode, ClusterId, Origin, VolumeId};

use super::copy::recorded_copy_end;
use super::removal::is_deleted;
use super::{Registry, VolumeKey, description_in, key_of, objects_of};
use crate::archive::{Archive, ArchiveError, ObjectInfo};
use crate::list::DocumentError;
use crate::name::ObjectName;
use crate::retention::{
    RetentionMark, delete_retention_mark, is_pin_lost, pin_branch_point, pin_tag, pin_text, retention_marks,
    unpin_branch_point,
};
use crate::timeline::{Timeline, is_same_cluster};

/// The tag of a pin is its cluster's ID combined with a number of at most this many bits.
const TAG_NUMBER_BITS: u32 = 48;
/// That number is the branch's ID, or has this bit while the branch is being created and has no ID.
const CREATION_BIT: u64 = 1 << (TAG_NUMBER_BITS - 1);

pub(super) fn creation_tag(cluster: ClusterId, random: u64) -> u64 {
    pin_tag((cluster, VolumeId(CREATION_BIT | (random % CREATION_BIT))))
}

/// Returns the number in a tag, if the tag is of this cluster.
fn number_in(tag: u64, cluster: ClusterId) -> Option<u64> {
    Some(tag ^ pin_tag((cluster, VolumeId(0)))).filter(|number| number >> TAG_NUMBER_BITS == 0)
}

pub(super) fn is_tag_of_cluster(tag: u64, cluster: ClusterId) -> bool {
    number_in(tag, cluster).is_some()
}

/// A clone, a restored or rewound volume, or a follower that copies its first pages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Branch {
    pub(super) key: VolumeKey,
    pub(super) name: String,
    pub(super) origin: Origin,
}

impl Branch {
    #[must_use]
    pub fn new(key: (ClusterId, VolumeId), name: &str, origin: &Origin) -> Branch {
        Branch { key, name: name.to_owned(), origin: origin.clone() }
    }

    fn starts_at(&self, origin: &Origin) -> bool {
        (key_of(&self.origin), self.origin.lsn) == (key_of(origin), origin.lsn)
    }

    /// An ID is issued again after a return to a snapshot, so the origin is compared too.
    pub(super) fn is_same(&self, other: &Branch) -> bool {
        pin_tag(self.key) == pin_tag(other.key) && self.starts_at(&other.origin)
    }

    /// Finds the mark that stores this branch's reference: its pin, or else what an interrupted command has left.
    pub(super) fn position_of_pin(&self, marks: &[RetentionMark]) -> Option<usize> {
        let pin = marks.iter().position(|mark| self.has_pin_tag(mark));
        pin.or_else(|| marks.iter().position(|mark| self.has_pin_text(mark)))
    }

    fn has_pin_tag(&self, mark: &RetentionMark) -> bool {
        mark.point == self.origin.lsn && mark.tag() == Some(pin_tag(self.key))
    }

    /// Whether an interrupted command has left this mark in place of the pin.
    fn has_pin_text(&self, mark: &RetentionMark) -> bool {
        let number = mark.tag().and_then(|tag| number_in(tag, self.key.0));
        number.is_some_and(|number| number & CREATION_BIT != 0)
            && mark.point == self.origin.lsn
            && mark.why == pin_text(&self.name)
    }

    /// Whether the branch or its backups in `archive` read pages from the origin. With `is_current`, the copy mode is from the
    /// metadata and not from a description, which may lag.
    pub(super) async fn needs_origin(
        &self,
        archive: &dyn Archive,
        is_current: bool,
    ) -> Result<bool, DocumentError> {
        let copying = self.origin.copying;
        if copying == BranchCopyMode::OnWrite || (is_current && copying == BranchCopyMode::All) {
            return Ok(true);
        }
        let mut is_copy_archived = false;
        for Timeline { key, .. } in Timeline::all_from(archive, self.key).await? {
            let objects = objects_of(archive, key).await?;
            if recorded_copy_end(&objects).is_some() {
                is_copy_archived = true;
            } else if let Some(about) = description_in(archive, key, &objects).await?
                && about.origin.is_some_and(|origin| self.starts_at(&origin))
            {
                return Ok(true);
            }
        }
        Ok(!is_copy_archived)
    }

    /// Writes the pin, unless it exists or the origin is deleted. Returns whether the pin was missing.
    pub(super) async fn ensure_pin(&self, archive: &dyn Archive) -> Result<bool, DocumentError> {
        let objects = objects_of(archive, key_of(&self.origin)).await?;
        let pin = ObjectName::Keep { point: self.origin.lsn, random: pin_tag(self.key) };
        let is_missing = objects.iter().all(|object| ObjectName::parse(&object.name) != Some(pin));
        if is_missing && !is_deleted(&objects) {
            pin_branch_point(archive, &self.origin, self.key, &self.name).await?;
        }
        Ok(is_missing)
    }
}

/// Writes the pin of a live branch again if its origin's folder, whose listing is `objects`, has lost it. Returns whether it did.
pub async fn restore_lost_pin(
    archive: &dyn Archive,
    branch: &Branch,
    objects: &[ObjectInfo],
) -> Result<bool, DocumentError> {
    let is_lost = is_pin_lost(archive, &branch.origin, (branch.key, &branch.name), objects).await?
        && branch.needs_origin(archive, true).await?;
    if is_lost {
        pin_branch_point(archive, &branch.origin, branch.key, &branch.name).await?;
    }
    Ok(is_lost)
}

impl Registry<'_> {
    /// Enters the reference of a branch whose backups are in this archive, or ends it if nothing needs it any more. Returns whether
    /// it is needed. Dropped ancestors that were pinned only for this branch are released too.
    pub async fn update(&self, branch: &Branch) -> Result<bool, DocumentError> {
        let other = self.other_archive_of(branch).await?;
        let origins = other.as_deref().unwrap_or(self.archive);
        // The second look finds a reference to the branch that was entered while the pin was being released.
        if !self.is_needed(branch).await? {
            let was_pinned = self.unpin(origins, branch, true).await?;
            if !was_pinned || !self.is_needed(branch).await? {
                self.update_origin(branch, was_pinned).await?;
                return Ok(false);
            }
        }
        branch.ensure_pin(origins).await?;
        Ok(true)
    }

    /// Ends the reference of a branch that has all its pages and no backups that need the origin. This archive is the origin's.
    pub async fn leave(&self, branch: &Branch) -> Result<(), DocumentError> {
        self.unpin(self.archive, branch, true).await.map(drop)
    }

    /// Whether this archive, which is the origin's, has the pin of a branch.
    pub async fn has_pin(&self, branch: &Branch) -> Result<bool, ArchiveError> {
        let marks = retention_marks(self.archive, key_of(&branch.origin)).await?;
        Ok(branch.position_of_pin(&marks).is_some())
    }

    /// Ends the reference of a branch whose backups are about to be deleted.
    pub(super) async fn leave_deleted(&self, branch: &Branch) -> Result<(), DocumentError> {
        let other = match self.other_archive_of(branch).await {
            // The archive of a lost cluster may be gone too.
            Err(DocumentError::Archive(ArchiveError::Address { .. })) => return Ok(()),
            other => other?,
        };
        let was_pinned = match self.unpin(other.as_deref().unwrap_or(self.archive), branch, false).await {
            // It may also be read-only. Its own cluster lists a pin that stays.
            Err(_) if other.is_some() => false,
            was_pinned => was_pinned?,
        };
        self.update_origin(branch, was_pinned).await
    }

    /// Updates the reference of a branch's origin, if that is dropped and has just lost the branch's pin.
    async fn update_origin(&self, branch: &Branch, was_pinned: bool) -> Result<(), DocumentError> {
        let key = key_of(&branch.origin);
        if was_pinned
            && self.exists(key) == Some(false)
            && self.live.is_some_and(|live| !live.deleting.contains(&key.1))
            && let Some(about) =
                description_in(self.archive, key, &objects_of(self.archive, key).await?).await?
            && let Some(origin) = &about.origin
        {
            Box::pin(self.update(&Branch::new(key, &about.name, origin))).await?;
        }
        Ok(())
    }

    async fn is_needed(&self, branch: &Branch) -> Result<bool, DocumentError> {
        let exists = self.exists_as(branch);
        Ok(branch.needs_origin(self.archive, exists == Some(true)).await?
            && (exists != Some(false) || self.has_dependents(branch.key).await?))
    }

    /// Whether a branch exists. Returns `None` if its cluster was not asked.
    pub(super) fn exists_as(&self, branch: &Branch) -> Option<bool> {
        self.exists(branch.key)?;
        Some(self.live?.branches().any(|live| live.is_same(branch)))
    }

    /// Whether a mark or a live branch refers to any timeline of a volume.
    pub(super) async fn has_dependents(&self, key: VolumeKey) -> Result<bool, DocumentError> {
        let is_mark =
            |object: &ObjectInfo| matches!(ObjectName::parse(&object.name), Some(ObjectName::Keep { .. }));
        for timeline in Timeline::all_from(self.archive, key).await? {
            if objects_of(self.archive, timeline.key).await?.iter().any(is_mark) {
                return Ok(true);
            }
        }
        for branch in self.live.into_iter().flat_map(|live| live.branches()) {
            let Origin { cluster, volume, .. } = branch.origin;
            if volume == key.1
                && is_same_cluster(cluster, key.0)
                && branch.needs_origin(self.archive, true).await?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the archive that has a branch's origin, unless it is this one. A cluster's archive may have moved.
    pub(super) async fn other_archive_of(
        &self,
        branch: &Branch,
    ) -> Result<Option<Rc<dyn Archive>>, DocumentError> {
        let key = key_of(&branch.origin);
        if is_same_cluster(key.0, branch.key.0) && !objects_of(self.archive, key).await?.is_empty() {
            return Ok(None);
        }
        Ok(Some((self.open)(&branch.origin.archive)?))
    }

    /// Releases a pin in the origin's archive, and returns whether there was one. With `keeps_window`, the point stays for one more
    /// retention window, because the earliest times of the branch's backups resolve to it.
    async fn unpin(
        &self,
        archive: &dyn Archive,
        branch: &Branch,
        keeps_window: bool,
    ) -> Result<bool, DocumentError> {
        let key = key_of(&branch.origin);
        let marks = retention_marks(archive, key).await?;
        let interrupted = marks.iter().find(|mark| branch.has_pin_text(mark));
        if let Some(mark) = interrupted {
            pin_branch_point(archive, &branch.origin, branch.key, &branch.name).await?;
            delete_retention_mark(archive, mark).await?;
        }
        let about = description_in(archive, key, &objects_of(archive, key).await?).await?;
        let window_h = about.filter(|_| keeps_window).map(|about| u64::from(about.window_h));
        let until = window_h.map_or(0, |hours| self.now + hours * 3600);
        // Before format 13, a pin had a random tag. Only a clone's is recognised by its text, because a restored volume in
        // another cluster can have the same name and point.
        let is_other = |mark: &RetentionMark| {
            mark.why == pin_text(&branch.name)
                && mark.tag().is_some_and(|tag| is_tag_of_cluster(tag, branch.key.0))
        };
        let is_clone = branch.origin.copying == BranchCopyMode::OnWrite;
        let name = (is_clone && !marks.iter().any(is_other)).then_some(&branch.name[..]);
        Ok(unpin_branch_point(archive, &branch.origin, (branch.key, name), until).await?)
    }
}
