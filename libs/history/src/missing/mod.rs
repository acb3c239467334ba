//! Detects protection groups whose archived objects are lost, so that their pages are never taken for empty or unchanged.
//!
//! A group without a run list looks like a group that was never written. There are two proofs that it was written:
//!
//! - The volume's `groups-N.json` lists it. The node that archives group 0 updates this document before it
//!   advances [`crate::list::RunList::whole`] past the records of other groups.
//! - The chain of the volume's records has a break below an LSN that was once archived. This check reads the
//!   log and cannot continue past a gap, so readers use it only above `whole`, and for archives that have no
//!   `groups-N.json`.

use sextant_redo::{ClusterId, Lsn, PgId, VolumeId};

use crate::archive::{Archive, ArchiveError, ObjectInfo};
use crate::list::{DocumentError, GroupExtent, GroupExtents, publish, read_newest_in};
use crate::name::{Group, ObjectName, volume_folder};
use crate::run::ReadError;
use crate::volume::{VolumeHistory, VolumeHistoryError};

/// The maximum number of archived bytes that a reader scans in search of a missing record. Verification has
/// no limit.
const CHECKED_BYTES: u64 = 1 << 30;
/// The number of versions of `groups-N.json` to keep, so that a version is not deleted just as a reader opens
/// it.
const VERSIONS_RETAINED: usize = 4;
/// The maximum number of possibly lost groups that an error message lists.
const CANDIDATES_MAX: usize = 10;

const ADVICE: &str = "Copy the missing objects back from another copy of the archive. If the volume's cluster is running, its \
                      storage nodes archive the group again: see `sextant health`";

/// Log that was archived and is no longer in the archive.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MissingLog {
    /// A group's folder, or its newest run list, is lost.
    #[error(
        "the archive has lost protection {group}: the folder {} is missing, or lacks its newest list-*.json. The group's pages \
         cannot be read after LSN {after}, so the volume cannot be restored from that point on. {ADVICE}",
        .group.folder()
    )]
    Group {
        group: Group,
        /// The LSN up to which the group is intact, or had no records.
        after: Lsn,
    },
    /// No group has the record that follows an LSN.
    #[error(
        "the archive has lost the log after LSN {after} of the volume in {folder}: the folder or the newest list-*.json of a \
         protection group is missing ({candidates}). The volume cannot be restored to a later point. {ADVICE}"
    )]
    Records {
        /// The volume's folder.
        folder: String,
        /// The last consistency point before the missing log.
        after: Lsn,
        /// A description of the groups that have no archived log.
        candidates: String,
    },
}

/// The versions of a volume's `groups-N.json`.
pub(crate) struct StoredExtents {
    /// The version numbers in the volume's folder, ascending.
    numbers: Vec<u64>,
    /// The newest version, unless there is none or it is damaged.
    pub(crate) newest: Option<GroupExtents>,
}

impl StoredExtents {
    /// Reads the newest `groups-N.json` in the listing `folder`. List the folder before reading any run list,
    /// or a group that was archived further in between would appear to have lost log.
    pub(crate) async fn read(
        archive: &dyn Archive,
        of: (ClusterId, VolumeId),
        folder: &[ObjectInfo],
    ) -> Result<StoredExtents, DocumentError> {
        let number = |object: &ObjectInfo| match ObjectName::parse(&object.name) {
            Some(ObjectName::Groups { number }) => Some(number),
            _ => None,
        };
        let newest = match read_newest_in::<GroupExtents>(archive, &of, folder).await {
            Ok(found) => found.map(|found| found.document),
            // Treat a missing or damaged document as absent. Readers then follow the record chain, and the
            // next update writes a new document.
            Err(DocumentError::Archive(ArchiveError::Missing { .. })) => None,
            Err(error) if error.corrupt_version().is_some() => None,
            Err(error) => return Err(error),
        };
        Ok(StoredExtents { numbers: folder.iter().filter_map(number).collect(), newest })
    }
}

impl VolumeHistory<'_> {
    /// Records in the archive how far each group is archived. The whole volume must be archived up to `whole`. Returns false if
    /// another node updated the record first.
    pub async fn record_archived_groups(&self, whole: Lsn) -> Result<bool, DocumentError> {
        let (first, StoredExtents { numbers, newest }) = (self.first(), &self.extents);
        let (archive, of) = (first.archive(), (first.group().cluster, first.group().segment.volume));
        let mut extents = newest.clone().unwrap_or_else(|| GroupExtents::new(first.beginning()));
        let archived = self.groups.loaded().map(|group| (group.pg(), group.list().archived));
        extents.extend(archived.filter(|(_, to)| *to > first.beginning()), whole);
        if newest.as_ref() == Some(&extents) {
            return Ok(true);
        }
        if !publish(archive, &of, numbers.last().map_or(1, |last| last + 1), &extents).await? {
            return Ok(false);
        }
        for &number in numbers.iter().rev().skip(VERSIONS_RETAINED - 1) {
            archive
                .delete(&format!("{}/{}", volume_folder(of.0, of.1), ObjectName::Groups { number }))
                .await?;
        }
        Ok(true)
    }

    /// Whether the group has lost archived log: its run list ends before the LSN that `groups-N.json` records
    /// for it.
    #[must_use]
    pub fn has_lost_recorded_log(&self, pg: PgId) -> bool {
        self.lost_extent(pg).is_some()
    }

    fn lost_extent(&self, pg: PgId) -> Option<&GroupExtent> {
        self.extents.newest.as_ref()?.get(pg).filter(|extent| self.archived_lsn(pg) < extent.to)
    }

    /// Returns the LSN after which a group's archived log is lost, or `None` if no loss is known.
    fn lost_after(&self, pg: PgId) -> Option<Lsn> {
        let recorded = self.lost_extent(pg).map(|extent| self.archived_lsn(pg).max(extent.from));
        recorded.or_else(|| self.groups.is_list_lost(pg).then_some(Lsn::ZERO))
    }

    /// Returns an error if the group has lost its archived log after some LSN and `is_needed` returns true
    /// for that LSN.
    pub(crate) fn loss_of(&self, pg: PgId, is_needed: impl Fn(Lsn) -> bool) -> Option<MissingLog> {
        let after = self.lost_after(pg).filter(|after| is_needed(*after))?;
        Some(MissingLog::Group { group: self.groups.name(pg), after })
    }

    /// Fails if `groups-N.json` lists group 0 but its run list is missing. Without that list, the volume
    /// would seem to have no log.
    pub(crate) fn check_first_group(&self) -> Result<(), MissingLog> {
        let is_gone = self.extents.newest.is_some() && self.archived_lsn(PgId(0)) == Lsn::ZERO;
        self.loss_of(PgId(0), |_| is_gone).map_or(Ok(()), Err)
    }

    /// Fails if a group has lost log at, below or directly after `point`. A loss directly after `point`
    /// counts because searches stop at lost log, so `point` may be earlier than what the user asked for.
    pub(crate) fn check_no_group_lost(&self, point: Lsn) -> Result<(), MissingLog> {
        let lost = self.groups.ids().find_map(|pg| self.loss_of(pg, |after| after <= point));
        lost.map_or(Ok(()), Err)
    }

    /// Returns the loss, if any, that prevents reading `pg` as of `point`. Reads runs only if the group has no archived log and
    /// `groups-N.json` does not cover `point`.
    pub(crate) async fn find_loss(&self, pg: PgId, point: Lsn) -> Result<Option<MissingLog>, ReadError> {
        if let Some(lost) = self.loss_of(pg, |after| after < point) {
            return Ok(Some(lost));
        }
        let first = self.first();
        if self.archived_lsn(pg) > Lsn::ZERO {
            // `point` is the LSN of a record, so log is lost if no group is archived that far. Proving this
            // takes every group's run list, so the check is skipped if many lists are unread.
            let end = || self.groups.loaded().map(|group| group.list().archived).max().unwrap_or(Lsn::ZERO);
            let is_lost = point > first.beginning().max(self.archived_lsn(pg))
                && self.groups.read_all_if_few().await.map_err(DocumentError::into_archive_error)?
                && end() < point;
            return Ok(is_lost.then(|| self.missing_records(end())));
        }
        let trusted = first.list().whole.filter(|_| self.extents.newest.is_some());
        self.cached_chain_break(trusted.unwrap_or(Lsn::ZERO), point).await
    }

    /// Like [`VolumeHistory::check_restorable`], but also searches the log for lost groups if the archive does not list the
    /// volume's groups, as in archives of older builds.
    pub async fn check_complete(&self, point: Lsn) -> Result<(), VolumeHistoryError> {
        self.read_lists_from(point).await?;
        self.groups.read_all_if_few().await?;
        self.check_restorable(point)?;
        self.check_unrecorded_groups(point).await
    }

    pub(crate) async fn check_unrecorded_groups(&self, point: Lsn) -> Result<(), VolumeHistoryError> {
        if self.extents.newest.is_some() {
            return Ok(());
        }
        self.cached_chain_break(Lsn::ZERO, point).await?.map_or(Ok(()), |missing| Err(missing.into()))
    }

    /// Like [`VolumeHistory::chain_break`], but caches the result for further reads at the same LSN.
    async fn cached_chain_break(&self, trusted: Lsn, point: Lsn) -> Result<Option<MissingLog>, ReadError> {
        let mut checked = self.checked_chain.lock().await;
        if let Some((_, found)) = checked.as_ref().filter(|(known, _)| *known == point) {
            return Ok(found.clone());
        }
        let found = self.chain_break(trusted, point, CHECKED_BYTES).await?;
        *checked = Some((point, found.clone()));
        Ok(found)
    }

    /// Looks for a missing log record between the consistency points `trusted` and `point`, reading at most
    /// about `bytes`. The whole volume must once have been archived up to `point`.
    pub(crate) async fn chain_break(
        &self,
        trusted: Lsn,
        point: Lsn,
        bytes: u64,
    ) -> Result<Option<MissingLog>, ReadError> {
        let trusted = trusted.max(self.first().beginning());
        if point <= trusted {
            return Ok(None);
        }
        self.groups.read_all().await.map_err(DocumentError::into_archive_error)?;
        let Some(above) = self.chain_start(trusted).await?.filter(|above| *above < point) else {
            return Ok(None);
        };
        let (reached, is_cut_short) = self.follow_chain(above, point, bytes).await?;
        Ok((reached < point && !is_cut_short).then(|| self.missing_records(reached)))
    }

    fn missing_records(&self, after: Lsn) -> MissingLog {
        let empty = self.groups.ids().filter(|pg| self.archived_lsn(*pg) == Lsn::ZERO);
        let mut names: Vec<_> = empty.take(CANDIDATES_MAX).map(|pg| format!("group {pg}")).collect();
        names.push(format!("group {} and above", self.groups.ids().len()));
        let Group { cluster, segment } = self.first().group();
        let candidates = format!("the archive has no log of {}", names.join(", "));
        MissingLog::Records { folder: volume_folder(cluster, segment.volume), after, candidates }
    }
}

#[cfg(test)]
mod tests;
