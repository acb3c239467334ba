//! The buffer pool: looks up, pins, latches and evicts resident pages.
//!
//! Eviction uses CLOCK. A victim must be unpinned, and thus unlatched, and have a page LSN at or below the
//! VDL. Storage then has all its changes, so it is simply dropped (section 4.2.3 of the 2017 Aurora paper,
//! which states this comparison the other way round). No other page of the volume is evicted. Eviction holds the
//! lock of the page's shard, so no lookup can find the page between the decision and the removal.

use std::ops::Deref;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use sextant_redo::{Lsn, PAGE_SIZE, PageId, page};
use sextant_volume_interface::LogStore;

use super::entry_hints::EntryPlace;
use super::frame::{Arena, Claimed, Exclusive, Pinned, Shared};
use super::ghost_list::GhostList;
use super::hints::FrameHints;
use super::local::LocalPages;
use super::size::Size;
use super::table::PageTable;
use super::undurable::UndurablePages;
use super::{PoolStats, SecondaryCache, Step, StepInterruption, StorageError, frame, metrics};
use crate::sync::{AtomicU64, AtomicUsize, Mutex, Ordering};

/// The minimum number of frames: enough for a mini-transaction that splits a tree up to its root, plus a margin.
pub(super) const MIN_FRAMES: usize = 32;

/// The number of frames that `claim_near` searches for a page that was not used recently.
const NEAR: usize = 32;

/// The page cache of one volume.
pub struct BufferPool {
    pub(super) store: Arc<dyn LogStore>,
    /// The LSN at which this volume branched from its origin. See [`LogStore::begins`].
    begins: Lsn,
    pub(super) arena: Arena,
    pub(super) secondary: OnceLock<Box<dyn SecondaryCache>>,
    pub(super) local: OnceLock<LocalPages>,
    /// The pool itself, for tasks that outlive their caller.
    pub(crate) this: Weak<BufferPool>,
    /// The progress of a resize. See [`BufferPool::resize`].
    pub(super) size: Mutex<Size>,
    pub(super) left: GhostList,
    pub(crate) undurable: UndurablePages,
    /// The number of pages with a prefetch in flight. See [`BufferPool::prefetch`].
    pub(super) prefetches_in_flight: AtomicUsize,
    /// The number of free frames that large scans have released for reuse (see `bulk_read`).
    pub(super) bulk_read_free_frames: AtomicUsize,
    /// The number of pages read by scans that are too large for the cache.
    pub(super) bulk_read_pages: AtomicUsize,
    pub(super) table: PageTable,
    pub(super) hints: FrameHints,
    hand: AtomicUsize,
    /// Every page below this number is known to have a protection group.
    ensured: AtomicU64,
    /// The highest format version that this writer has read from the control page or written to it.
    format: AtomicU64,
    /// A count of the timed latch waits so far, which is used to vary their timeouts.
    waits: AtomicU64,
    pub(super) counters: Counters,
}

/// The statistics counters that are not stored per shard or per frame.
#[derive(Default)]
pub(super) struct Counters {
    pub(super) evictions: AtomicU64,
    pub(super) undurable_skips: AtomicU64,
    pub(super) full_waits: AtomicU64,
    pub(super) contended: AtomicU64,
    pub(super) came_back: AtomicU64,
}

impl Counters {
    pub(super) fn add(counter: &AtomicU64, n: u64) {
        counter.fetch_add(n, Ordering::Relaxed);
    }
}

/// A pin that keeps a page resident without latching it. It may be held across an await.
pub struct Pin<'a> {
    _pinned: Pinned<'a>,
}

impl<'a> Pin<'a> {
    pub(super) fn new(pinned: Pinned<'a>) -> Pin<'a> {
        Pin { _pinned: pinned }
    }
}

/// A page under a shared latch. It is not `Send`, so it cannot be held across an await. The holder must not read the same page
/// again, because a writer that queues in between would cause a deadlock.
pub struct ReadGuard<'a> {
    shared: Shared<'a>,
}

impl ReadGuard<'_> {
    /// Returns the page's current location in the cache.
    pub(crate) fn location(&self, page: PageId) -> FrameLocation {
        FrameLocation { page, frame: self.shared.frame() }
    }

    /// Returns the page's location if it is a bulk-read page, for passing to [`BufferPool::release_bulk_read_frame`].
    pub(crate) fn bulk_read_location(&self) -> Option<FrameLocation> {
        self.shared.bulk_read_page().map(|page| self.location(page))
    }
}

impl Deref for ReadGuard<'_> {
    type Target = [u8; PAGE_SIZE];

    #[inline]
    fn deref(&self) -> &Self::Target {
        &self.shared
    }
}

/// A page id and the cache frame that held the page when it was last read. The page may have been evicted
/// since.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FrameLocation {
    pub(crate) page: PageId,
    pub(super) frame: u32,
}

/// Specifies how long to wait for a latch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wait {
    /// Waits indefinitely. This is allowed only while holding no other latch.
    Forever,
    /// Waits a few milliseconds.
    Bounded,
    /// Does not wait.
    Never,
}

/// The result of a clock sweep for an eviction victim.
pub(super) enum Sweep<'a> {
    /// A frame was claimed.
    Found(Claimed<'a>),
    /// No frame could be evicted yet. Holds the lowest page LSN above the VDL among the skipped frames.
    Undurable(Lsn),
    /// No frame could be evicted, because all are pinned.
    Pinned,
}

impl BufferPool {
    /// Creates a cache on `store` that holds at most `capacity_bytes` of pages, subject to a small minimum number of frames.
    pub fn new(store: Arc<dyn LogStore>, capacity_bytes: usize) -> Result<Arc<BufferPool>, StorageError> {
        BufferPool::with_frames(store, (capacity_bytes / PAGE_SIZE).max(MIN_FRAMES))
    }

    /// Like [`BufferPool::new`], but with exactly `frames` frames.
    pub(crate) fn with_frames(
        store: Arc<dyn LogStore>,
        frames: usize,
    ) -> Result<Arc<BufferPool>, StorageError> {
        let arena = Arena::new(frames)?;
        let pool = Arc::new_cyclic(|this| BufferPool {
            begins: store.begins(),
            store,
            arena,
            secondary: OnceLock::new(),
            local: OnceLock::new(),
            this: this.clone(),
            size: Mutex::new(Size::of(frames)),
            left: GhostList::new(frames),
            prefetches_in_flight: AtomicUsize::new(0),
            bulk_read_free_frames: AtomicUsize::new(0),
            bulk_read_pages: AtomicUsize::new(0),
            table: PageTable::new(),
            hints: FrameHints::new(frames),
            undurable: UndurablePages::new(frames),
            hand: AtomicUsize::new(0),
            ensured: AtomicU64::new(0),
            format: AtomicU64::new(0),
            waits: AtomicU64::new(0),
            counters: Counters::default(),
        });
        metrics::watch(&pool);
        Ok(pool)
    }

    /// Moves the cache to another store with identical pages, when a replica is promoted to writer. The cache is taken by value,
    /// so no fetch can be in flight.
    #[must_use]
    pub fn rebind_store(self, store: Arc<dyn LogStore>) -> Arc<BufferPool> {
        let hints = FrameHints::new(self.arena.max_frames());
        let (begins, ensured) = (store.begins(), AtomicU64::new(0));
        let pool =
            Arc::new_cyclic(|this| BufferPool { this: this.clone(), store, begins, hints, ensured, ..self });
        metrics::watch(&pool);
        pool
    }

    /// Whether the writer may use [`crate::space::FORMAT_WITH_AGING`]. This can become true at any time, and then
    /// stays true. Readers must not depend on it, because it is false on replicas.
    #[inline]
    #[must_use]
    pub fn has_aging_format(&self) -> bool {
        self.format.load(Ordering::Acquire) >= u64::from(crate::space::FORMAT_WITH_AGING)
    }

    /// Like [`Self::has_aging_format`], for [`crate::space::FORMAT_WITH_ONLINE_DDL`].
    #[must_use]
    pub fn has_online_ddl_format(&self) -> bool {
        self.format.load(Ordering::Acquire) >= u64::from(crate::space::FORMAT_WITH_ONLINE_DDL)
    }

    pub(crate) fn note_format(&self, version: u32) {
        self.format.fetch_max(version.into(), Ordering::Release);
    }

    /// Returns the log store of the cached volume.
    #[inline]
    #[must_use]
    pub fn store(&self) -> &Arc<dyn LogStore> {
        &self.store
    }

    /// Returns the LSN at which this volume branched from its origin. A page whose LSN is not above it is unchanged from the
    /// origin. See [`LogStore::begins`].
    #[inline]
    pub(crate) fn begins(&self) -> Lsn {
        self.begins
    }

    /// Returns the cache's cumulative statistics.
    #[must_use]
    pub fn stats(&self) -> PoolStats {
        let load = |n: &AtomicU64| n.load(Ordering::Relaxed);
        PoolStats {
            hits: self.arena.hits(),
            misses: self.table.misses(),
            evictions: load(&self.counters.evictions),
            undurable_skips: load(&self.counters.undurable_skips),
            full_waits: load(&self.counters.full_waits),
            contended: load(&self.counters.contended),
            came_back: load(&self.counters.came_back),
            frames: self.arena.len() as u64,
            frames_used: self.arena.used() as u64,
        }
    }

    /// Returns the page under a shared latch, or [`StepInterruption::Missing`] if it is not resident.
    pub fn read(&self, page: PageId) -> Step<ReadGuard<'_>> {
        let shared = self.pin(page)?.read();
        Ok(ReadGuard { shared })
    }

    /// Reads a page from its last known frame, or returns `None` if it is no longer there.
    pub(crate) fn read_at(&self, spot: FrameLocation) -> Option<ReadGuard<'_>> {
        let (page, pinned) = self.arena.pin_unmapped(spot.frame)?;
        (page == spot.page).then(|| ReadGuard { shared: pinned.read() })
    }

    /// Returns the location of a resident page that will be read soon, and issues CPU prefetches for it.
    pub(crate) fn prefetch_resident(&self, page: PageId) -> Option<FrameLocation> {
        let frame = *self.table.shard(page).frames.get(&page)?;
        self.arena.prefetch(frame);
        Some(FrameLocation { page, frame })
    }

    /// Reads a page if it is resident, for callers that have a fallback.
    pub(crate) fn read_resident(&self, page: PageId) -> Option<ReadGuard<'_>> {
        let shared = self.pin_resident(page)?.read();
        Some(ReadGuard { shared })
    }

    /// Returns the page that the hint for this hash points to, if it can be latched without waiting. Waiting could deadlock,
    /// because the frame may now hold another page that the caller has already latched.
    pub(crate) fn read_hinted(&self, hash: u64) -> Option<(PageId, ReadGuard<'_>)> {
        self.try_read_frame(self.hints.get(hash)?)
    }

    #[inline]
    fn try_read_frame(&self, frame: u32) -> Option<(PageId, ReadGuard<'_>)> {
        let (page, pinned) = self.arena.pin_unmapped(frame)?;
        Some((page, ReadGuard { shared: pinned.try_read()? }))
    }

    /// Returns the id of the page that the hint for this hash points to. The page may be evicted before it is used.
    pub(crate) fn hinted(&self, hash: u64) -> Option<PageId> {
        self.arena.page_of(self.hints.get(hash)?)
    }

    /// Records that a search with this hash ended at `page`. The caller must keep the page's tree from being freed.
    pub(crate) fn set_hint(&self, hash: u64, page: &ReadGuard<'_>) {
        self.hints.set(hash, page.shared.frame());
    }

    /// Clears all leaf hints. Call it when a tree's root is about to be freed or may have been freed.
    pub fn clear_leaf_hints(&self) {
        self.hints.clear();
    }

    /// Issues a CPU prefetch for the hint slot of this hash.
    pub(crate) fn prefetch_hint(&self, hash: u64) {
        frame::prefetch(self.hints.address(hash));
    }

    /// Issues a CPU prefetch for the start of the page that this hash's hint points to.
    pub(crate) fn prefetch_hinted(&self, hash: u64) {
        if let Some(frame) = self.hints.get(hash) {
            self.arena.prefetch(frame);
        }
    }

    /// Returns the page in which the entry with this hash was last found, and its position there. See [`BufferPool::read_hinted`].
    #[inline]
    pub(crate) fn read_hinted_entry(&self, hash: u64) -> Option<(ReadGuard<'_>, usize)> {
        let place = self.hints.entries()?.get(hash)?;
        Some((self.try_read_frame(place.frame)?.1, place.position.into()))
    }

    /// Records the position and byte offset of the entry with this hash. The caller must keep the page's tree from being freed.
    pub(crate) fn set_entry_hint(&self, hash: u64, page: &ReadGuard<'_>, position: usize, offset: usize) {
        if let Some(hints) = self.hints.entries() {
            let (frame, line) = (page.shared.frame(), (offset / frame::LINE) as u8);
            hints.set(hash, EntryPlace { frame, position: position as u16, line });
        }
    }

    /// Issues CPU prefetches for the first `bytes` bytes of the entries with these hashes.
    #[inline]
    pub(crate) fn prefetch_entries(&self, hashes: impl Iterator<Item = u64> + Clone, bytes: usize) {
        let Some(hints) = self.hints.entries() else { return };
        hashes.clone().for_each(|hash| hints.prefetch(hash));
        for place in hashes.filter_map(|hash| hints.get(hash)) {
            self.arena.prefetch_entry(place.frame, place.line, bytes);
        }
    }

    /// Like [`BufferPool::read`], but with a timeout, for callers that already hold latches.
    pub(crate) fn read_with_timeout(&self, page: PageId) -> Step<ReadGuard<'_>> {
        let shared = self.pin(page)?.read_within(|| self.max_wait());
        Ok(ReadGuard { shared: shared.ok_or_else(|| self.contended(page))? })
    }

    /// Returns the page under an exclusive latch.
    pub(crate) fn latch(&self, page: PageId, wait: Wait) -> Step<Exclusive<'_>> {
        self.latch_pinned(page, self.pin(page)?, wait)
    }

    /// Like [`BufferPool::latch`], but for a page that was never written. The page is zero-filled without reading from storage.
    pub(crate) fn latch_new(&self, page: PageId, wait: Wait) -> Step<Exclusive<'_>> {
        let pinned = match self.pin_resident(page) {
            Some(pinned) => pinned,
            None => self.pin_zero(page)?,
        };
        self.latch_pinned(page, pinned, wait)
    }

    pub(super) fn latch_pinned<'a>(
        &'a self,
        page: PageId,
        pinned: Pinned<'a>,
        wait: Wait,
    ) -> Step<Exclusive<'a>> {
        let latched = match wait {
            Wait::Forever => return Ok(pinned.write()),
            Wait::Bounded => pinned.write_within(|| self.max_wait()),
            Wait::Never => pinned.try_write(),
        };
        latched.ok_or_else(|| self.contended(page))
    }

    /// Returns the timeout for a latch requested while holding others. Consecutive timeouts differ, so that one of two deadlocked
    /// tasks yields and the other proceeds.
    fn max_wait(&self) -> Duration {
        let n = self.waits.fetch_add(1, Ordering::Relaxed);
        Duration::from_micros(2000 + 700 * (n * 5 % 16))
    }

    fn contended(&self, page: PageId) -> StepInterruption {
        Counters::add(&self.counters.contended, 1);
        StepInterruption::Contended(page)
    }

    fn pin(&self, page: PageId) -> Step<Pinned<'_>> {
        self.pin_resident(page).ok_or(StepInterruption::Missing(page))
    }

    pub(super) fn pin_resident(&self, page: PageId) -> Option<Pinned<'_>> {
        let shard = self.table.shard(page);
        Some(self.arena.pin(*shard.frames.get(&page)?))
    }

    /// Makes `page` resident as all zeros and pins it. If there is no free frame or the page is being fetched, returns `Missing`,
    /// which makes the caller wait by fetching the page.
    fn pin_zero(&self, page: PageId) -> Step<Pinned<'_>> {
        let Sweep::Found(mut claimed) = self.sweep() else {
            return Err(StepInterruption::Missing(page));
        };
        claimed.bytes_mut().fill(0);
        let mut shard = self.table.shard(page);
        if shard.knows(page) {
            return Err(StepInterruption::Missing(page));
        }
        shard.frames.insert(page, claimed.number());
        Ok(claimed.holds(page))
    }

    /// Claims a free frame, or evicts a page to obtain one.
    pub(super) fn sweep(&self) -> Sweep<'_> {
        if let Some(claimed) = self.arena.claim_free() {
            return Sweep::Found(claimed);
        }
        let storable = self.store.storable();
        let mut lowest = Lsn::MAX;
        // Sweep the frames twice: the first pass clears the reference bits, and the second finds frames whose
        // bit is still clear.
        for _ in 0..2 * self.arena.len() {
            let frame = self.next_frame();
            if !self.arena.is_idle(frame) {
                continue;
            }
            match self.try_evict(frame, storable) {
                Ok(Some(claimed)) => return Sweep::Found(claimed),
                Ok(None) => {}
                Err(lsn) => lowest = lowest.min(lsn),
            }
        }
        if lowest == Lsn::MAX { Sweep::Pinned } else { Sweep::Undurable(lowest) }
    }

    /// Claims the frame at the clock hand, if its page is evictable and was not used since the hand's last pass.
    pub(super) fn claim_at_clock_hand(&self) -> Option<Claimed<'_>> {
        let frame = self.next_frame();
        if self.arena.is_idle(frame) { self.try_evict(frame, self.store.storable()).ok()? } else { None }
    }

    /// Claims the next evictable frame, preferring a nearby one that was not used recently. Reference bits are not cleared.
    pub(super) fn claim_near(&self) -> Option<Claimed<'_>> {
        let storable = self.store.storable();
        let evict = |frame| self.try_evict(frame, storable).ok().flatten();
        let mut idle = (0..NEAR).map(|_| self.next_frame()).filter(|frame| !self.arena.is_referenced(*frame));
        idle.find_map(evict).or_else(|| (0..self.arena.len()).find_map(|_| evict(self.next_frame())))
    }

    fn next_frame(&self) -> u32 {
        (self.hand.fetch_add(1, Ordering::Relaxed) % self.arena.len()) as u32
    }

    /// Evicts the page in `frame` if possible. If the page is not durable yet, returns its LSN as the error.
    pub(super) fn try_evict(&self, frame: u32, storable: Lsn) -> Result<Option<Claimed<'_>>, Lsn> {
        let Some(id) = self.arena.page_of(frame) else {
            return Ok(None);
        };
        if crate::space::is_local(id) {
            return Ok(self.try_evict_local(id, frame));
        }
        let mut shard = self.table.shard(id);
        if shard.frames.get(&id) != Some(&frame) {
            return Ok(None);
        }
        // The mark of a bulk-read page is read first, because a claim clears it.
        let secondary = self.secondary.get().map(|cache| (cache, self.arena.is_bulk_read(frame)));
        let Some(claimed) = self.arena.claim(frame) else {
            return Ok(None);
        };
        let lsn = page::lsn(claimed.bytes());
        if lsn > storable {
            claimed.keep();
            Counters::add(&self.counters.undurable_skips, 1);
            return Err(lsn);
        }
        shard.frames.remove(&id);
        match secondary {
            Some((cache, true)) => cache.remove_outdated(id, lsn),
            Some((cache, false)) => cache.insert(id, claimed.bytes()),
            None => {}
        }
        self.left.record_eviction(id);
        Counters::add(&self.counters.evictions, 1);
        Ok(Some(claimed))
    }

    /// Fails with [`StepInterruption::NeedPages`] unless `page` is known to have a protection group.
    pub(crate) fn check_ensured(&self, page: PageId) -> Step<()> {
        if page.0 < self.ensured.load(Ordering::Relaxed) {
            Ok(())
        } else {
            Err(StepInterruption::NeedPages(page))
        }
    }

    /// Records that every page up to `last` has a protection group.
    pub(super) fn set_ensured(&self, last: PageId) {
        self.ensured.fetch_max(last.0 + 1, Ordering::Relaxed);
    }
}
