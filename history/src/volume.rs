//! The history of a whole volume: its groups together, and which of its points can be had.

use sextant_redo::{ClusterId, Copying, Lsn, Page, PageId, PgId, SegmentId, VolumeId};

use crate::archive::{Archive, ArchiveError};
use crate::list::{About, DocumentError, List, newest};
use crate::name::Group;
use crate::page::{Beginning, GroupHistory, PastError, PastPage};
use crate::run::ReadError;
use crate::survey::groups_of;

/// Why a volume's history has no answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum VolumeHistoryError {
    /// The archive does not answer.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// A list or a description is missing or damaged.
    #[error(transparent)]
    Document(#[from] DocumentError),
    /// A run cannot be read.
    #[error(transparent)]
    Run(#[from] ReadError),
    /// A page cannot be had.
    #[error(transparent)]
    Past(#[from] PastError),
    /// There is no such volume.
    #[error(
        "the archive has no history of volume {volume} of cluster {cluster} yet: a storage node begins one within some minutes after \
         its start"
    )]
    Unknown {
        /// The cluster.
        cluster: ClusterId,
        /// The volume.
        volume: VolumeId,
    },
    /// The archive begins later, or has a gap there.
    #[error("the archive does not have the log behind LSN {after}: what it has goes on at {first}")]
    LogGone {
        /// The last record before.
        after: Lsn,
        /// Where what there is goes on.
        first: Lsn,
    },
    /// A record in a whole run cannot be read.
    #[error("a record in the archive is malformed")]
    Malformed,
    /// Not all pages are the volume's own.
    #[error("the volume still had pages at that point that only the volume has from which it began")]
    OfOrigin,
    /// The time lies outside of what is archived.
    #[error("the archive knows no point for that time: it has {first} to {last} (Unix time)")]
    NoSuchTime {
        /// The first second that is known.
        first: u32,
        /// The last one.
        last: u32,
    },
}

/// See the module.
pub struct VolumeHistory<'a> {
    about: About,
    /// By number.
    groups: Vec<GroupHistory<'a>>,
}

impl<'a> VolumeHistory<'a> {
    /// Reads what the newest lists of all groups say.
    pub async fn open(
        archive: &'a dyn Archive,
        (cluster, volume): (ClusterId, VolumeId),
    ) -> Result<VolumeHistory<'a>, VolumeHistoryError> {
        let unknown = VolumeHistoryError::Unknown { cluster, volume };
        let Some(about) = newest::<About>(archive, &(cluster, volume)).await? else { return Err(unknown) };
        let about = about.document;
        let beginning =
            about.origin.as_ref().map_or(Beginning::Empty, |origin| Beginning::Branch(origin.lsn));
        let last = groups_of(archive, (cluster, volume)).await?.last().map(|group| group.segment.pg.0);
        let count = last.map_or(0, |last| last + 1);
        let mut groups = Vec::new();
        for pg in (0..count).map(PgId) {
            let group = Group { cluster, segment: SegmentId { volume, pg } };
            let newest = newest::<List>(archive, &group).await?;
            // A group that nothing was written to has no list.
            let list =
                newest.map_or_else(|| List::empty(Default::default(), Lsn::ZERO), |newest| newest.document);
            groups.push(GroupHistory::new(archive, group, list, beginning));
        }
        if groups.is_empty() { Err(unknown) } else { Ok(VolumeHistory { about, groups }) }
    }

    pub(crate) fn groups(&self) -> &[GroupHistory<'a>] {
        &self.groups
    }

    /// What the volume is.
    #[must_use]
    pub fn about(&self) -> &About {
        &self.about
    }

    /// The first and the last second that are known (Unix time).
    #[must_use]
    pub fn seconds(&self) -> Option<[u32; 2]> {
        let seconds = || self.groups[0].list().runs.iter().filter_map(|run| run.seconds).flatten();
        seconds().min().zip(seconds().max()).map(|(first, last)| [first, last])
    }

    /// The point at which a second was over (Unix time, by the writer's clock). The newest one if nothing was written since; the last
    /// one where a leap of the clock had the log pass the time several times.
    pub async fn point_at(&self, second: u32) -> Result<Lsn, VolumeHistoryError> {
        let newest = self.newest_point().await?;
        let known = self.groups[0].points_at(second).await?;
        if let Some(point) = known.into_iter().rfind(|point| *point <= newest) {
            return Ok(point);
        }
        match self.seconds() {
            Some([first, last]) if first <= second && last <= second => Ok(newest),
            Some([first, last]) => Err(VolumeHistoryError::NoSuchTime { first, last }),
            None => Err(VolumeHistoryError::NoSuchTime { first: 0, last: 0 }),
        }
    }

    /// Fails if not every page can be had as of `point`, which is no higher than [`VolumeHistory::newest_point`].
    pub fn check(&self, point: Lsn) -> Result<(), VolumeHistoryError> {
        Ok(self.groups.iter().try_for_each(|group| group.check(point))?)
    }

    /// A page as of `point`, which is no higher than [`VolumeHistory::newest_point`].
    pub async fn page(&self, page: PageId, point: Lsn) -> Result<PastPage, PastError> {
        match self.groups.get(self.about.geometry.pg_of(page).0 as usize) {
            Some(group) => group.page(page, point, point.min(group.list().archived)).await,
            // Nobody has written there.
            None => Ok(self.groups[0].unwritten(page, point)),
        }
    }

    /// The page as it was where the branch began, which has no record of it up to `point`; `None` if only the origin can tell. Not for
    /// branches that store what they change alone: they have most pages never.
    pub async fn before_branch(&self, page: PageId, point: Lsn) -> Result<Option<Page>, PastError> {
        let copies = self.about.origin.as_ref().is_some_and(|origin| origin.copying != Copying::OnWrite);
        match self.groups.get(self.about.geometry.pg_of(page).0 as usize) {
            Some(group) if copies => group.before_branch(page, point).await,
            _ => Ok(None),
        }
    }
}
