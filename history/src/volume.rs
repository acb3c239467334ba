//! The history of a whole volume: its groups together, and which of its points can be had.

use std::collections::BTreeSet;
use std::rc::Rc;

use futures_util::future::try_join;
use futures_util::{StreamExt, TryStreamExt, stream};
use sextant_redo::{ClusterId, Copying, Lsn, Page, PageId, PgId, SegmentId, VolumeId};

use crate::archive::{Archive, ArchiveError, CONCURRENT, ObjectInfo};
use crate::list::{About, DocumentError, List, Newest, newest, newest_in};
use crate::name::{Group, ObjectName, hex, volume_folder};
use crate::page::{Beginning, ChunkCache, GroupHistory, PastError, PastPage};
use crate::run::{MICROS, ReadError};
use crate::time::Position;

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
    /// Groups that have runs and no list. They were written, so their pages must not be taken for empty ones.
    unlisted: BTreeSet<PgId>,
}

fn beginning_of(about: &About) -> Beginning {
    about.origin.as_ref().map_or(Beginning::Empty, |origin| Beginning::Branch(origin.lsn))
}

/// A group's newest list, and whether there is none although the group has runs.
async fn read_list(archive: &dyn Archive, group: Group) -> Result<(Option<List>, bool), DocumentError> {
    let folder = archive.list(&group.folder()).await?.objects;
    let list = newest_in::<List>(archive, &group, &folder).await?.map(|newest| newest.document);
    let is_run =
        |object: &ObjectInfo| matches!(ObjectName::parse(&object.name), Some(ObjectName::Run { .. }));
    let is_lost = list.is_none() && folder.iter().any(is_run);
    Ok((list, is_lost))
}

impl<'a> VolumeHistory<'a> {
    /// Reads what the newest lists of all groups say.
    pub async fn open(
        archive: &'a dyn Archive,
        (cluster, volume): (ClusterId, VolumeId),
    ) -> Result<VolumeHistory<'a>, VolumeHistoryError> {
        let unknown = VolumeHistoryError::Unknown { cluster, volume };
        let listing = archive.list(&volume_folder(cluster, volume)).await?;
        let count = listing
            .folders
            .iter()
            .filter_map(|pg| u32::try_from(hex(pg)?).ok())
            .max()
            .map_or(0, |last| last + 1);
        let group = |pg| Group { cluster, segment: SegmentId { volume, pg: PgId(pg) } };
        let read = |pg| read_list(archive, group(pg));
        let lists = stream::iter(0..count).map(read).buffered(CONCURRENT).try_collect::<Vec<_>>();
        let (about, lists) =
            try_join(newest_in::<About>(archive, &(cluster, volume), &listing.objects), lists).await?;
        let Some(Newest { document: about, .. }) = about.filter(|_| count > 0) else { return Err(unknown) };
        let beginning = beginning_of(&about);
        let unlisted =
            (0..).zip(&lists).filter(|(_, (_, is_lost))| *is_lost).map(|(pg, _)| PgId(pg)).collect();
        let history = |(pg, (list, _)): (u32, (Option<List>, bool))| {
            // A group that nothing was written to has no list.
            let list = list.unwrap_or_else(|| List::empty(Default::default(), Lsn::ZERO));
            GroupHistory::new(archive, group(pg), list, beginning)
        };
        Ok(VolumeHistory { about, groups: (0..).zip(lists).map(history).collect(), unlisted })
    }

    /// Reads the lists of some groups again, and that of group 0, which says how far the volume is whole.
    pub async fn refresh(
        &mut self,
        groups: impl IntoIterator<Item = PgId>,
    ) -> Result<(), VolumeHistoryError> {
        let (archive, first, beginning) =
            (self.groups[0].archive(), self.groups[0].group(), beginning_of(&self.about));
        let group = |pg| Group { segment: SegmentId { pg, ..first.segment }, ..first };
        let wanted: BTreeSet<PgId> = groups.into_iter().chain([PgId(0)]).collect();
        let read =
            |pg| async move { Ok::<_, DocumentError>((pg, newest::<List>(archive, &group(pg)).await?)) };
        let lists: Vec<_> = stream::iter(wanted).map(read).buffered(CONCURRENT).try_collect().await?;
        for (pg, newest) in lists {
            let Some(Newest { document, .. }) = newest else { continue };
            self.unlisted.remove(&pg);
            for unwritten in self.groups.len() as u32..=pg.0 {
                let empty = List::empty(Default::default(), Lsn::ZERO);
                self.groups.push(GroupHistory::new(archive, group(PgId(unwritten)), empty, beginning));
            }
            self.groups[pg.0 as usize] = GroupHistory::new(archive, group(pg), document, beginning);
        }
        Ok(())
    }

    /// Has pages read with their neighbours, about `bytes` of a run with one request, and keeps what was read for a while.
    #[must_use]
    pub fn with_readahead(mut self, bytes: u64) -> Self {
        let cache = Rc::new(ChunkCache::new(bytes));
        self.groups.iter_mut().for_each(|group| group.use_cache(cache.clone()));
        self
    }

    /// The last record of a group that is archived.
    #[must_use]
    pub fn archived(&self, pg: PgId) -> Lsn {
        self.groups.get(pg.0 as usize).map_or(Lsn::ZERO, |group| group.list().archived)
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
        let runs = || self.groups.iter().flat_map(|group| &group.list().runs);
        let seconds = || runs().filter_map(|run| run.seconds).flatten();
        seconds().min().zip(seconds().max()).map(|(first, last)| [first, last])
    }

    /// The point at which a second was over (Unix time, by the writer's clock). The newest one if nothing was written since; the last
    /// one where a leap of the clock had the log pass the time several times.
    pub async fn point_at(&self, second: u32) -> Result<Lsn, VolumeHistoryError> {
        match self.position((u64::from(second) + 1) * MICROS).await? {
            Position::At(point) | Position::AfterLast(point) => Ok(point),
            Position::BeforeFirst => Err(self.no_such_time()),
        }
    }

    /// Fails if not every page can be had as of `point`, which is no higher than [`VolumeHistory::newest_point`].
    pub fn check(&self, point: Lsn) -> Result<(), VolumeHistoryError> {
        self.unlisted.iter().try_for_each(|pg| self.check_listed(*pg))?;
        Ok(self.groups.iter().try_for_each(|group| group.check(point))?)
    }

    /// Fails if the list of a group is lost.
    fn check_listed(&self, pg: PgId) -> Result<(), ArchiveError> {
        let Some(group) = self.groups.get(pg.0 as usize).filter(|_| self.unlisted.contains(&pg)) else {
            return Ok(());
        };
        Err(ArchiveError::Missing { object: format!("{}/list-*.json", group.group().folder()) })
    }

    /// A page as of `point`, which is no higher than [`VolumeHistory::newest_point`].
    pub async fn page(&self, page: PageId, point: Lsn) -> Result<PastPage, PastError> {
        let listed = self.check_listed(self.about.geometry.pg_of(page));
        listed.map_err(|error| PastError::Read { page, point, source: ReadError::Archive(error) })?;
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
