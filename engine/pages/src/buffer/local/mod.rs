//! Local pages, which hold temporary tables. They share the cache with the volume's pages, but their changes are
//! not logged, and eviction writes them to a file of the engine (decision 74).
//!
//! Invariants:
//! - A page has its place in the file before it is allocated. A full disk therefore fails the allocation, and not
//!   the eviction, which may be on behalf of another session.
//! - The number of a root is never reused, even by later writers ([`RootSlots::LAST_LOCAL_ROOT`]).
//! - A local page that is not allocated in this cache reads as the root of an empty tree. A tree that was dropped,
//!   or that belongs to another engine, therefore leads nowhere.
//! - Locks are taken in this order: a shard of the page table, the extents, the file.

mod extents;

use sextant_redo::{Lsn, PAGE_SIZE, Page, PageId, page};
use sextant_resources::sync::Mutex;
use sextant_resources::unattributed;
use sextant_volume_interface::BoxFuture;

use self::extents::{Extents, LOCAL_EXTENT_PAGES};
use super::frame::Claimed;
use super::pool::Counters;
use super::{BufferPool, Step, StepInterruption, StorageError, reserve};
use crate::btree;
use crate::space::{LOCAL_SHARED, RootSlots};
use crate::sync::yield_now;

/// The page LSN of a local page that has changed since it entered the cache. Any other has `Lsn::ZERO`.
pub(crate) const DIRTY: Lsn = Lsn(1);
/// The number of extents that are dropped before other tasks may run.
const EXTENTS_PER_YIELD: usize = 128;

/// The file that receives evicted local pages. It consists of slots of one page, and a
/// position is the number of a slot. Only the asynchronous methods may wait for the disk.
pub trait LocalPageFile: Send + Sync {
    /// Takes a slot that has disk space, or returns `None` if [`LocalPageFile::prepare_slots`] must run first.
    fn take_slot(&self) -> Option<u32>;

    /// Gets disk space for more slots. `uses_reserve` permits the last space on the disk.
    fn prepare_slots(&self, uses_reserve: bool) -> BoxFuture<'_, Result<(), StorageError>>;

    /// Returns a slot and discards its page.
    fn release_slot(&self, slot: u32);

    /// Accepts a page, or returns false if too many writes are pending. If the write fails later, reading the
    /// page reports that.
    fn write(&self, position: u64, image: &[u8; PAGE_SIZE]) -> bool;

    /// Returns the version of `page` that was last accepted at this position.
    fn read(&self, position: u64, page: PageId) -> BoxFuture<'_, Result<Page, StorageError>>;
}

/// The local pages of a writer.
pub(super) struct LocalPages {
    file: Box<dyn LocalPageFile>,
    extents: Mutex<Extents>,
    /// The last root that earlier writers created.
    last_foreign: PageId,
}

impl BufferPool {
    /// Lets the writer of a formatted volume allocate local pages, unless it already can.
    pub async fn attach_local_page_file(&self, file: Box<dyn LocalPageFile>) -> Result<(), StorageError> {
        let last = self.run(|| RootSlots::get(self, RootSlots::LAST_LOCAL_ROOT)).await?;
        let last_foreign = PageId(last).max(LOCAL_SHARED);
        let extents = Mutex::new(Extents::after(last_foreign));
        self.local.get_or_init(|| LocalPages { file, extents, last_foreign });
        Ok(())
    }

    /// Returns the size of the slots of all local pages, whether cached or in the file.
    #[must_use]
    pub fn local_bytes(&self) -> u64 {
        self.local.get().map_or(0, |local| local.extents.lock().pages() * PAGE_SIZE as u64)
    }

    /// Whether this is a local page of another engine, or of an earlier writer.
    #[must_use]
    pub fn is_foreign(&self, page: PageId) -> bool {
        crate::space::is_local(page) && self.local.get().is_none_or(|local| page <= local.last_foreign)
    }

    /// Allocates a page for the owner of the page `beside`, or else the root of a new tree.
    pub(crate) fn allocate_local(&self, beside: Option<PageId>) -> Step<PageId> {
        let local = self.local.get().ok_or(StorageError::LocalTreeGone)?;
        let mut extents = local.extents.lock();
        let owner =
            beside.map(|page| extents.owner_of(page).ok_or(StorageError::LocalTreeGone)).transpose()?;
        let page = unattributed(|| extents.allocate(owner, || local.file.take_slot()));
        page.ok_or(StepInterruption::NeedLocalPages)
    }

    /// Resolves [`StepInterruption::NeedLocalPages`].
    pub(super) async fn prepare_local_pages(&self) -> Result<(), StorageError> {
        if let Some(limit) = self.binding_size_limit().filter(|limit| self.local_bytes() >= *limit) {
            return Err(StorageError::LocalSizeLimit { limit_mib: limit >> 20 });
        }
        let local = self.local.get().ok_or(StorageError::LocalTreeGone)?;
        local.file.prepare_slots(reserve::may_use_reserve()).await
    }

    /// Takes back a page whose mini-transaction did not commit. Its tree keeps the extent for the next attempt.
    pub(crate) fn cancel_local_allocation(&self, page: PageId) {
        let Some(local) = self.local.get() else { return };
        let is_root = local.extents.lock().owner_of(page) == Some(page);
        if is_root { self.free_local(page) } else { unattributed(|| local.extents.lock().free(page)) }
    }

    pub(crate) fn free_local(&self, page: PageId) {
        let Some(local) = self.local.get() else { return };
        unattributed(|| {
            let mut extents = local.extents.lock();
            extents.free(page);
            for slot in extents.remove_if_unused(page).unwrap_or_default() {
                local.file.release_slot(slot);
            }
        });
        self.release_frame_of(page);
    }

    /// Frees all pages of a local tree without reading them. It does nothing for a tree that is not here.
    pub async fn drop_local_tree(&self, root: PageId) {
        let Some(local) = self.local.get() else { return };
        if let Some(pinned) = self.pin_resident(root) {
            // A search that meets a freed page restarts at the root, which may be pinned and stay cached.
            *pinned.write().bytes_mut() = *btree::empty_root(root).0;
        }
        loop {
            for _ in 0..EXTENTS_PER_YIELD {
                let Some((first, slots)) = local.extents.lock().remove_one_of(root) else { return };
                slots.into_iter().for_each(|slot| local.file.release_slot(slot));
                (0..LOCAL_EXTENT_PAGES).for_each(|n| self.release_frame_of(PageId(first.0 + n)));
            }
            yield_now().await;
        }
    }

    /// Evicts a freed page at once, so that short-lived tables do not displace other pages.
    fn release_frame_of(&self, page: PageId) {
        let frame = self.table.shard(page).frames.get(&page).copied();
        drop(frame.and_then(|frame| self.remove_local(page, frame)));
    }

    /// Evicts a local page, unless it is in use or the file cannot take it yet.
    pub(super) fn try_evict_local(&self, page: PageId, frame: u32) -> Option<Claimed<'_>> {
        let claimed = self.remove_local(page, frame)?;
        self.left.record_eviction(page);
        Counters::add(&self.counters.evictions, 1);
        Some(claimed)
    }

    fn remove_local(&self, id: PageId, frame: u32) -> Option<Claimed<'_>> {
        let mut shard = self.table.shard(id);
        let claimed = self.arena.claim(*shard.frames.get(&id).filter(|found| **found == frame)?)?;
        let write = |local: &LocalPages| {
            unattributed(|| local.extents.lock().write(id, |at| local.file.write(at, claimed.bytes())))
        };
        if page::lsn(claimed.bytes()) == DIRTY && !self.local.get().is_none_or(write) {
            claimed.keep();
            return None;
        }
        shard.frames.remove(&id);
        Some(claimed)
    }

    /// Reads a local page for its registered fetcher.
    pub(super) async fn read_local(&self, id: PageId) -> Result<Page, StorageError> {
        let position = |local: &LocalPages| local.extents.lock().written_position(id);
        if let Some(local) = self.local.get()
            && let Some(at) = position(local)
        {
            let read = local.file.read(at, id).await;
            // If the page was freed meanwhile, its slot may hold anything.
            if position(local).is_some() {
                let mut image = read?;
                page::set_lsn_and_id(&mut image.0, id, Lsn::ZERO);
                return Ok(image);
            }
        }
        Ok(btree::empty_root(id))
    }
}
