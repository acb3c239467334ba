//! Reads the archive of a whole volume: all of its protection groups together, and which LSNs can be restored.

use std::collections::BTreeSet;
use std::rc::Rc;

use futures_util::future::try_join3;
use futures_util::lock::Mutex;
use futures_util::{StreamExt, TryStreamExt, stream};
use sextant_redo::{BranchCopyMode, ClusterId, Lsn, Page, PageId, PgId, SegmentId, VolumeId};

use crate::archive::{Archive, ArchiveError, MAX_CONCURRENT_REQUESTS, ObjectInfo};
use crate::list::{
    DocumentError, GroupExtents, NewestVersion, RunList, VolumeDescription, read_newest, read_newest_in,
};
use crate::missing::{MissingLog, StoredExtents};
use crate::name::{Group, ObjectName, parse_hex_u64, volume_folder};
use crate::page::{ChunkCache, GroupHistory, LogOrigin, PageHistoryError, PastPage};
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

/// A reader for the archive of a whole volume, based on the run lists of all its protection groups.
pub struct VolumeHistory<'a> {
    description: VolumeDescription,
    /// The groups, indexed by group number.
    groups: Vec<GroupHistory<'a>>,
    /// The groups that have runs but no run list. They were written, so their pages must not be treated as empty.
    pub(crate) unlisted: BTreeSet<PgId>,
    /// The archive's record of how far each group was archived.
    pub(crate) extents: StoredExtents,
    /// The last point up to which the record chain was searched for a break, and the result.
    pub(crate) checked_chain: Mutex<Option<(Lsn, Option<MissingLog>)>>,
}

fn beginning_of(about: &VolumeDescription) -> LogOrigin {
    about.origin.as_ref().map_or(LogOrigin::Empty, |origin| LogOrigin::Branch(origin.lsn))
}

/// Returns a group's newest run list, and whether the list is lost (the group has runs but no list).
async fn read_list(archive: &dyn Archive, group: Group) -> Result<(Option<RunList>, bool), DocumentError> {
    let folder = archive.list(&group.folder()).await?.objects;
    let list = read_newest_in::<RunList>(archive, &group, &folder).await?.map(|newest| newest.document);
    let is_run =
        |object: &ObjectInfo| matches!(ObjectName::parse(&object.name), Some(ObjectName::Run { .. }));
    let is_lost = list.is_none() && folder.iter().any(is_run);
    Ok((list, is_lost))
}

impl<'a> VolumeHistory<'a> {
    /// Opens a volume's archive by reading its description and the newest run list of every group.
    pub async fn open(
        archive: &'a dyn Archive,
        (cluster, volume): (ClusterId, VolumeId),
    ) -> Result<VolumeHistory<'a>, VolumeHistoryError> {
        let unknown = VolumeHistoryError::Unknown { cluster, volume };
        let listing = archive.list(&volume_folder(cluster, volume)).await?;
        let count = listing
            .folders
            .iter()
            .filter_map(|pg| u32::try_from(parse_hex_u64(pg)?).ok())
            .max()
            .map_or(0, |last| last + 1);
        let group = |pg| Group { cluster, segment: SegmentId { volume, pg: PgId(pg) } };
        let read = |pg| read_list(archive, group(pg));
        let lists =
            stream::iter(0..count).map(read).buffered(MAX_CONCURRENT_REQUESTS).try_collect::<Vec<_>>();
        let (about, extents, mut lists) = try_join3(
            read_newest_in::<VolumeDescription>(archive, &(cluster, volume), &listing.objects),
            StoredExtents::read(archive, (cluster, volume), &listing.objects),
            lists,
        )
        .await?;
        // The highest-numbered groups may have lost their folders, so extend the list to every group that
        // `groups-N.json` records.
        if let Some(last) = extents.newest.as_ref().and_then(GroupExtents::last_group) {
            lists.resize(lists.len().max(last.0 as usize + 1), (None, false));
        }
        let Some(NewestVersion { document: about, .. }) = about.filter(|_| !lists.is_empty()) else {
            return Err(unknown);
        };
        let beginning = beginning_of(&about);
        let unlisted =
            (0..).zip(&lists).filter(|(_, (_, is_lost))| *is_lost).map(|(pg, _)| PgId(pg)).collect();
        let history = |(pg, (list, _)): (u32, (Option<RunList>, bool))| {
            // A group without a run list was never written, or is lost: see `crate::missing`.
            let list = list.unwrap_or_else(|| RunList::empty(Default::default(), Lsn::ZERO));
            GroupHistory::new(archive, group(pg), list, beginning)
        };
        let groups = (0..).zip(lists).map(history).collect();
        Ok(VolumeHistory { description: about, groups, unlisted, extents, checked_chain: Mutex::new(None) })
    }

    /// Rereads the run lists of the given groups and of group 0, whose list records how far the whole volume is archived.
    pub async fn refresh(
        &mut self,
        groups: impl IntoIterator<Item = PgId>,
    ) -> Result<(), VolumeHistoryError> {
        let (archive, first, beginning) =
            (self.groups[0].archive(), self.groups[0].group(), beginning_of(&self.description));
        let group = |pg| Group { segment: SegmentId { pg, ..first.segment }, ..first };
        let wanted: BTreeSet<PgId> = groups.into_iter().chain([PgId(0)]).collect();
        let read = |pg| async move {
            Ok::<_, DocumentError>((pg, read_newest::<RunList>(archive, &group(pg)).await?))
        };
        let lists: Vec<_> =
            stream::iter(wanted).map(read).buffered(MAX_CONCURRENT_REQUESTS).try_collect().await?;
        *self.checked_chain.get_mut() = None;
        for (pg, newest) in lists {
            let Some(NewestVersion { document, .. }) = newest else { continue };
            self.unlisted.remove(&pg);
            for unwritten in self.groups.len() as u32..=pg.0 {
                let empty = RunList::empty(Default::default(), Lsn::ZERO);
                self.groups.push(GroupHistory::new(archive, group(PgId(unwritten)), empty, beginning));
            }
            self.groups[pg.0 as usize] = GroupHistory::new(archive, group(pg), document, beginning);
        }
        Ok(())
    }

    /// Enables readahead: each request reads about `bytes` of a run, and the result is cached.
    #[must_use]
    pub fn with_readahead(mut self, bytes: u64) -> Self {
        let cache = Rc::new(ChunkCache::new(bytes));
        self.groups.iter_mut().for_each(|group| group.use_cache(cache.clone()));
        self
    }

    /// Returns the LSN of a group's last archived record.
    #[must_use]
    pub fn archived_lsn(&self, pg: PgId) -> Lsn {
        self.groups.get(pg.0 as usize).map_or(Lsn::ZERO, |group| group.list().archived)
    }

    pub(crate) fn groups(&self) -> &[GroupHistory<'a>] {
        &self.groups
    }

    /// Returns the volume's description.
    #[must_use]
    pub fn description(&self) -> &VolumeDescription {
        &self.description
    }

    /// Returns the earliest and the latest second in the archived log (Unix time).
    #[must_use]
    pub fn time_range_seconds(&self) -> Option<[u32; 2]> {
        let runs = || self.groups.iter().flat_map(|group| &group.list().runs);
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

    /// Checks that every page can be reconstructed as of `point`, which must not exceed [`VolumeHistory::newest_point`].
    pub fn check_restorable(&self, point: Lsn) -> Result<(), VolumeHistoryError> {
        self.check_no_group_lost(point)?;
        Ok(self.groups.iter().try_for_each(|group| group.check_restorable(point))?)
    }

    /// Reconstructs a page as of `point`, which must not exceed [`VolumeHistory::newest_point`].
    pub async fn page(&self, page: PageId, point: Lsn) -> Result<PastPage, PageHistoryError> {
        let pg = self.description.geometry.pg_for_page(page);
        let lost = self.find_loss(pg, point).await;
        if let Some(lost) = lost.map_err(|source| PageHistoryError::Read { page, point, source })? {
            return Err(PageHistoryError::Missing { page, point, source: Box::new(lost) });
        }
        match self.groups.get(pg.0 as usize) {
            Some(group) => group.page(page, point, point.min(group.list().archived)).await,
            // The page's protection group was never written.
            None => Ok(self.groups[0].unwritten(page, point)),
        }
    }

    /// Returns the page as of the branch point, for a page that the branch has not modified up to `point`. Returns `None` if only
    /// the origin has that version, and always for copy-on-write branches, which never log most of their pages.
    pub async fn unmodified_origin_page(
        &self,
        page: PageId,
        point: Lsn,
    ) -> Result<Option<Page>, PageHistoryError> {
        let copies =
            self.description.origin.as_ref().is_some_and(|origin| origin.copying != BranchCopyMode::OnWrite);
        match self.groups.get(self.description.geometry.pg_for_page(page).0 as usize) {
            Some(group) if copies => group.unmodified_origin_page(page, point).await,
            _ => Ok(None),
        }
    }
}
