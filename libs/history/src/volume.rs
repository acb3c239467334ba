//! Reads the archive of a whole volume: all of its protection groups together, and which LSNs can be restored.
//!
//! A volume can have thousands of groups, so a reader need not read every run list: see `crate::groups`.

use std::rc::Rc;

use futures_util::future::try_join3;
use futures_util::lock::Mutex;
use sextant_redo::{BranchCopyMode, ClusterId, Lsn, Page, PageId, PgId, SegmentId, VolumeId};

use crate::archive::{Archive, ArchiveError};
use crate::groups::{Groups, read_list};
use crate::list::{DocumentError, GroupExtents, NewestVersion, VolumeDescription, read_newest_in};
use crate::missing::{MissingLog, StoredExtents};
use crate::name::{Group, parse_hex_u64, volume_folder};
use crate::page::{ChunkCache, GroupHistory, PageHistoryError, PastPage, VolumeStart};
use crate::run::{MICROS_PER_SECOND, ReadError};
use crate::time::TimePosition;

/// An error while reading a volume's archive.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum VolumeHistoryError {
    /// An archive operation failed.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// A run list or the volume description is missing or damaged.
    #[error(transparent)]
    Document(#[from] DocumentError),
    /// A run cannot be read.
    #[error(transparent)]
    Run(#[from] ReadError),
    /// A page cannot be reconstructed.
    #[error(transparent)]
    Past(#[from] PageHistoryError),
    /// The archive has lost log that it once had.
    #[error(transparent)]
    Missing(#[from] MissingLog),
    /// The archive does not contain this volume.
    #[error(
        "the archive has no history of volume {volume} of cluster {cluster} yet: a storage node begins archiving within a few minutes of \
         its start. If the volume was archived before, its folder or its about-*.json is missing, and neither the volume nor a \
         clone that reads from it can be restored until that is copied back"
    )]
    Unknown { cluster: ClusterId, volume: VolumeId },
    /// The requested log precedes the start of the archive, or lies in a gap.
    #[error("the archive does not have the log after LSN {after}: the archived log resumes at {first}")]
    LogGone {
        /// The LSN of the last record before the missing log.
        after: Lsn,
        /// The LSN at which the archived log resumes.
        first: Lsn,
    },
    /// A record in an intact run cannot be decoded.
    #[error("a record in the archive is malformed")]
    Malformed,
    /// At the requested LSN, the branch still depended on its origin for some pages.
    #[error("at that point the volume still depended on its origin volume for some pages")]
    OfOrigin,
    /// The requested time is outside the archived range.
    #[error(
        "the requested time is outside the archived range: the archive covers {first} to {last} (Unix time)"
    )]
    NoSuchTime {
        /// The earliest archived second (Unix time).
        first: u32,
        /// The latest archived second (Unix time).
        last: u32,
    },
}

/// A reader for the archive of a whole volume, based on the run lists of its protection groups.
pub struct VolumeHistory<'a> {
    description: VolumeDescription,
    pub(crate) groups: Groups<'a>,
    /// The archive's record of how far each group was archived.
    pub(crate) extents: StoredExtents,
    /// The cached result of the last search for a missing record, with the LSN at which that search ended.
    pub(crate) checked_chain: Mutex<Option<(Lsn, Option<MissingLog>)>>,
}

fn beginning_of(about: &VolumeDescription) -> VolumeStart {
    about.origin.as_ref().map_or(VolumeStart::Empty, |origin| VolumeStart::Branch(origin.lsn))
}

impl<'a> VolumeHistory<'a> {
    /// Opens a volume's archive by reading its description and the newest run list of every group.
    pub async fn open(
        archive: &'a dyn Archive,
        of: (ClusterId, VolumeId),
    ) -> Result<VolumeHistory<'a>, VolumeHistoryError> {
        VolumeHistory::open_with_changed_groups(archive, of, |_| None).await
    }

    /// Like [`VolumeHistory::open`], but loads only the run lists of groups that have changed since
    /// `groups-N.json` was written. The others are loaded on demand. `last_lsn` returns the LSN of a group's
    /// last record in storage, if known. Later log may be treated as not archived yet.
    pub async fn open_with_changed_groups(
        archive: &'a dyn Archive,
        of: (ClusterId, VolumeId),
        last_lsn: impl Fn(PgId) -> Option<Lsn>,
    ) -> Result<VolumeHistory<'a>, VolumeHistoryError> {
        let history = VolumeHistory::open_for_pages(archive, of).await?;
        let whole = history.first().list().whole.unwrap_or(Lsn::ZERO);
        let has_changed = |pg| {
            let recorded = history.recorded_lsn(pg);
            recorded > whole || last_lsn(pg).is_none_or(|last| last > recorded)
        };
        history.groups.read_where(has_changed).await?;
        Ok(history)
    }

    /// Opens a volume's archive only to read pages as of an LSN that is already archived. A group's run list
    /// is loaded when one of its pages is first requested.
    pub async fn open_for_pages(
        archive: &'a dyn Archive,
        (cluster, volume): (ClusterId, VolumeId),
    ) -> Result<VolumeHistory<'a>, VolumeHistoryError> {
        let listing = archive.list(&volume_folder(cluster, volume)).await?;
        let folders: Vec<PgId> = listing
            .folders
            .iter()
            .filter_map(|pg| u32::try_from(parse_hex_u64(pg)?).ok().map(PgId))
            .collect();
        let first = Group { cluster, segment: SegmentId { volume, pg: PgId(0) } };
        let (about, extents, list) = try_join3(
            read_newest_in::<VolumeDescription>(archive, &(cluster, volume), &listing.objects),
            StoredExtents::read(archive, (cluster, volume), &listing.objects),
            async { if folders.is_empty() { Ok((None, false)) } else { read_list(archive, first).await } },
        )
        .await?;
        // The highest-numbered groups may have lost their folders, so include every group that `groups-N.json` records.
        let last = folders.last().copied().max(extents.newest.as_ref().and_then(GroupExtents::last_group));
        let (Some(NewestVersion { document: description, .. }), Some(last)) = (about, last) else {
            return Err(VolumeHistoryError::Unknown { cluster, volume });
        };
        let groups = Groups::new(archive, (first, list), beginning_of(&description), folders, last);
        Ok(VolumeHistory { description, groups, extents, checked_chain: Mutex::new(None) })
    }

    /// Rereads the run lists of the given groups and of group 0, whose list records how far the whole volume is archived.
    pub async fn refresh(
        &mut self,
        groups: impl IntoIterator<Item = PgId>,
    ) -> Result<(), VolumeHistoryError> {
        *self.checked_chain.get_mut() = None;
        Ok(self.groups.reread(groups.into_iter().chain([PgId(0)]).collect()).await?)
    }

    /// Enables readahead: each request reads about `bytes` of a run, and the result is cached.
    #[must_use]
    pub fn with_readahead(mut self, bytes: u64) -> Self {
        self.groups.use_cache(Rc::new(ChunkCache::new(bytes)));
        self
    }

    /// Returns the LSN of a group's last archived record. If the group's list has not been read, this is the LSN that the archive
    /// last recorded for it.
    #[must_use]
    pub fn archived_lsn(&self, pg: PgId) -> Lsn {
        match self.groups.get(pg) {
            Some(group) => group.list().archived,
            None if self.groups.has_folder(pg) => self.recorded_lsn(pg),
            None => Lsn::ZERO,
        }
    }

    /// Returns how far `groups-N.json` says that a group is archived.
    fn recorded_lsn(&self, pg: PgId) -> Lsn {
        self.extents.newest.as_ref().and_then(|extents| extents.get(pg)).map_or(Lsn::ZERO, |extent| extent.to)
    }

    /// Reads the run lists of the groups that are recorded to have log at or above `lsn`.
    pub(crate) async fn read_lists_from(&self, lsn: Lsn) -> Result<(), DocumentError> {
        self.groups.read_where(|pg| self.recorded_lsn(pg) >= lsn.max(Lsn(1))).await
    }

    /// Returns the cluster ID and volume under which this history is archived.
    #[must_use]
    pub fn key(&self) -> (ClusterId, VolumeId) {
        let Group { cluster, segment } = self.first().group();
        (cluster, segment.volume)
    }

    /// Returns group 0.
    pub(crate) fn first(&self) -> &GroupHistory<'a> {
        self.groups.first()
    }

    /// Returns the reader of one group, if the volume has that group and its list has been read.
    #[must_use]
    pub fn group(&self, pg: PgId) -> Option<&GroupHistory<'a>> {
        self.groups.get(pg)
    }

    /// Returns the volume's description.
    #[must_use]
    pub fn description(&self) -> &VolumeDescription {
        &self.description
    }

    /// Returns the earliest and the latest second in the archived log (Unix time).
    #[must_use]
    pub fn time_range_seconds(&self) -> Option<[u32; 2]> {
        let runs = || self.groups.loaded().flat_map(|group| &group.list().runs);
        let seconds = || runs().filter_map(|run| run.seconds).flatten();
        seconds().min().zip(seconds().max()).map(|(first, last)| [first, last])
    }

    /// Returns the LSN at which `second` ended (Unix time, by the writer's clock), or the newest LSN if nothing was written since.
    /// If the clock jumped so that the log passed that time more than once, the last occurrence is used.
    pub async fn lsn_at_second(&self, second: u32) -> Result<Lsn, VolumeHistoryError> {
        match self.position_at_time((u64::from(second) + 1) * MICROS_PER_SECOND).await? {
            TimePosition::At(point) | TimePosition::AfterLast(point) => Ok(point),
            TimePosition::BeforeFirst => Err(self.time_not_covered_error()),
        }
    }

    /// Checks that every page can be reconstructed as of `point`, which must not exceed
    /// [`VolumeHistory::newest_point`]. If a group's run list is not loaded, only the existence of its folder
    /// is checked.
    pub fn check_restorable(&self, point: Lsn) -> Result<(), VolumeHistoryError> {
        self.check_no_group_lost(point)?;
        Ok(self.groups.loaded().try_for_each(|group| group.check_restorable(point))?)
    }

    /// Returns the group that holds a page, after reading its list if necessary.
    async fn group_of(
        &self,
        page: PageId,
        point: Lsn,
    ) -> Result<Option<&GroupHistory<'a>>, PageHistoryError> {
        let group = self.groups.read(self.description.geometry.pg_for_page(page)).await;
        group.map_err(|error| PageHistoryError::Read {
            page,
            point,
            source: error.into_archive_error().into(),
        })
    }

    /// Reconstructs a page as of `point`, which must not exceed [`VolumeHistory::newest_point`].
    pub async fn reconstruct_page(&self, page: PageId, point: Lsn) -> Result<PastPage, PageHistoryError> {
        let pg = self.description.geometry.pg_for_page(page);
        let group = self.group_of(page, point).await?;
        let lost = self.find_loss(pg, point).await;
        if let Some(lost) = lost.map_err(|source| PageHistoryError::Read { page, point, source })? {
            return Err(PageHistoryError::Missing { page, point, source: Box::new(lost) });
        }
        match group {
            Some(group) => group.reconstruct_page(page, point, point.min(group.list().archived)).await,
            // The page's protection group was never written.
            None => Ok(self.first().unwritten(page, point)),
        }
    }

    /// Returns the page as of the branch point, taken from the branch's own log. The branch must not have
    /// modified the page up to `point`. Returns `None` if the page must be read from the origin, as it always
    /// must for a copy-on-write branch.
    pub async fn own_copy_of_origin_page(
        &self,
        page: PageId,
        point: Lsn,
    ) -> Result<Option<Page>, PageHistoryError> {
        let copies =
            self.description.origin.as_ref().is_some_and(|origin| origin.copying != BranchCopyMode::OnWrite);
        match self.group_of(page, point).await? {
            Some(group) if copies => group.own_copy_of_origin_page(page, point).await,
            _ => Ok(None),
        }
    }
}
