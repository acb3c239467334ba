//! The protection groups of an archived volume, whose run lists are read on demand.
//!
//! Reading a list takes two requests, and a large volume has 13,000 lists. `groups-N.json` records how far each group is archived,
//! so a reader needs only the lists of groups that have log in the range that it searches, or a page that it wants.
//!
//! Invariant: a page is never built without its group's list. A search for the newest restorable LSN stops at
//! the first record of a group whose list is unread, so its result can be too early but is always restorable.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use futures_util::lock::Mutex;
use futures_util::{StreamExt, TryStreamExt, stream};
use sextant_redo::{Lsn, NodeId, PgId, SegmentId};

use crate::archive::{Archive, MAX_CONCURRENT_REQUESTS, ObjectInfo};
use crate::list::{DocumentError, RunList, read_newest_in};
use crate::name::{Group, ObjectName};
use crate::page::{ChunkCache, GroupHistory, VolumeStart};

/// The maximum number of unread run lists that `read_all_if_few` fetches. Fetching this many lists takes four
/// round trips.
const CHECKED_LISTS_MAX: usize = 2 * MAX_CONCURRENT_REQUESTS;

/// A group's newest run list, and whether the list is lost (the group has runs but no list).
type FoundList = (Option<RunList>, bool);

pub(crate) async fn read_list(archive: &dyn Archive, group: Group) -> Result<FoundList, DocumentError> {
    let folder = archive.list(&group.folder()).await?.objects;
    let list = read_newest_in::<RunList>(archive, &group, &folder).await?.map(|newest| newest.document);
    let is_lost = list.is_none() && folder.iter().any(is_run);
    Ok((list, is_lost))
}

pub(crate) fn is_run(object: &ObjectInfo) -> bool {
    matches!(ObjectName::parse(&object.name), Some(ObjectName::Run { .. }))
}

struct Loaded<'a> {
    history: GroupHistory<'a>,
    is_list_lost: bool,
}

#[derive(Default)]
struct Slot<'a> {
    loaded: OnceCell<Box<Loaded<'a>>>,
    /// Held while the list is read, so that concurrent readers share the requests.
    reading: Mutex<()>,
}

/// The groups of one volume. The list of group 0 is always loaded.
pub(crate) struct Groups<'a> {
    archive: &'a dyn Archive,
    first: Group,
    beginning: VolumeStart,
    cache: Option<Rc<ChunkCache>>,
    /// The groups that had a folder when the volume was opened, sorted.
    folders: Vec<PgId>,
    /// The groups, indexed by group number.
    slots: Vec<Slot<'a>>,
}

impl<'a> Groups<'a> {
    /// Creates the groups up to `last`, given group 0 and its list.
    pub(crate) fn new(
        archive: &'a dyn Archive,
        (first, list): (Group, FoundList),
        beginning: VolumeStart,
        folders: Vec<PgId>,
        last: PgId,
    ) -> Groups<'a> {
        let slots = (0..=last.0).map(|_| Slot::default()).collect();
        let mut groups = Groups { archive, first, beginning, cache: None, folders, slots };
        groups.slots[0].loaded = groups.load(PgId(0), list).into();
        groups
    }

    fn load(&self, pg: PgId, (list, is_list_lost): FoundList) -> Box<Loaded<'a>> {
        // A group without a run list was never written, or its objects are lost. Use an empty list for both;
        // `crate::missing` tells them apart.
        let list = list.unwrap_or_else(|| RunList::empty(NodeId::default(), Lsn::ZERO));
        let mut history = GroupHistory::new(self.archive, self.name(pg), list, self.beginning);
        self.cache.iter().for_each(|cache| history.use_cache(cache.clone()));
        Box::new(Loaded { history, is_list_lost })
    }

    pub(crate) fn name(&self, pg: PgId) -> Group {
        Group { segment: SegmentId { pg, ..self.first.segment }, ..self.first }
    }

    /// Iterates over the numbers of all groups.
    pub(crate) fn ids(&self) -> impl ExactSizeIterator<Item = PgId> + use<> {
        (0..self.slots.len() as u32).map(PgId)
    }

    pub(crate) fn first(&self) -> &GroupHistory<'a> {
        self.get(PgId(0)).expect("the constructor loads group 0")
    }

    /// Returns a group if its list has been read.
    pub(crate) fn get(&self, pg: PgId) -> Option<&GroupHistory<'a>> {
        Some(&self.slots.get(pg.0 as usize)?.loaded.get()?.history)
    }

    /// Iterates over the groups whose lists have been read.
    pub(crate) fn loaded(&self) -> impl Iterator<Item = &GroupHistory<'a>> {
        self.slots.iter().filter_map(|slot| Some(&slot.loaded.get()?.history))
    }

    pub(crate) fn has_folder(&self, pg: PgId) -> bool {
        self.folders.binary_search(&pg).is_ok()
    }

    /// Whether the group has archived runs but no run list. Such a group was written to, so its pages must
    /// not be treated as empty.
    pub(crate) fn is_list_lost(&self, pg: PgId) -> bool {
        self.slots
            .get(pg.0 as usize)
            .and_then(|slot| slot.loaded.get())
            .is_some_and(|group| group.is_list_lost)
    }

    /// Routes all later page reads through `cache`.
    pub(crate) fn use_cache(&mut self, cache: Rc<ChunkCache>) {
        for group in self.slots.iter_mut().filter_map(|slot| slot.loaded.get_mut()) {
            group.history.use_cache(cache.clone());
        }
        self.cache = Some(cache);
    }

    /// Returns a group, after reading its list if necessary. Returns `None` for a number above the last group.
    pub(crate) async fn read(&self, pg: PgId) -> Result<Option<&GroupHistory<'a>>, DocumentError> {
        let Some(slot) = self.slots.get(pg.0 as usize) else { return Ok(None) };
        let _reading = slot.reading.lock().await;
        if slot.loaded.get().is_none() {
            let list = read_list(self.archive, self.name(pg)).await?;
            slot.loaded.get_or_init(|| self.load(pg, list));
        }
        Ok(self.get(pg))
    }

    /// Reads the lists of the wanted groups, unless they have been read.
    pub(crate) async fn read_where(&self, is_wanted: impl Fn(PgId) -> bool) -> Result<(), DocumentError> {
        let wanted = self.ids().filter(|pg| self.get(*pg).is_none() && is_wanted(*pg));
        let read = |pg| async move { self.read(pg).await.map(drop) };
        stream::iter(wanted).map(read).buffered(MAX_CONCURRENT_REQUESTS).try_collect().await
    }

    /// Reads the lists of all groups that have a folder.
    pub(crate) async fn read_all(&self) -> Result<(), DocumentError> {
        self.read_where(|pg| self.has_folder(pg)).await
    }

    /// Reads all unread run lists and returns true, unless there are more than [`CHECKED_LISTS_MAX`].
    pub(crate) async fn read_all_if_few(&self) -> Result<bool, DocumentError> {
        if self.folders.iter().filter(|pg| self.get(**pg).is_none()).nth(CHECKED_LISTS_MAX).is_some() {
            return Ok(false);
        }
        self.read_all().await.map(|()| true)
    }

    /// Replaces the lists of the given groups with their newest ones. A group that has no list stays as it is.
    pub(crate) async fn reread(&mut self, wanted: BTreeSet<PgId>) -> Result<(), DocumentError> {
        let reads = stream::iter(&wanted).map(|pg| read_list(self.archive, self.name(*pg)));
        let lists: Vec<FoundList> = reads.buffered(MAX_CONCURRENT_REQUESTS).try_collect().await?;
        for (pg, list) in wanted.into_iter().zip(lists).filter(|(_, (list, _))| list.is_some()) {
            self.slots.resize_with(self.slots.len().max(pg.0 as usize + 1), Slot::default);
            self.slots[pg.0 as usize].loaded = self.load(pg, list).into();
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
