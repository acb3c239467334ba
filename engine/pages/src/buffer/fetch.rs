//! Loads pages from storage into the cache.
//!
//! A fetch never installs a stale image, despite concurrent activity:
//! 1. A page is changed only while it is resident, and only its fetcher may make it resident while it is in `Shard::loading`. The
//!    page therefore cannot change between the creation of that entry and the installation.
//! 2. The entry is created under the shard's lock while the page is not resident. If it was resident before, it was evicted under
//!    the same lock with page LSN <= VDL, so all its changes were durable before the entry was created.
//! 3. Storage is read after that, and returns the newest image at or below a VDL that is at least as high.
//!
//! The returned image therefore contains every change. On a replica, the writer changes pages concurrently, and `replay` describes
//! how its log is coordinated with fetches.
//!
//! A fetch that fails or is cancelled removes its entry. Its waiters then retry, or receive its error.

use std::ops::Deref;
use std::time::Duration;

use sextant_redo::{Lsn, PAGE_SIZE, Page, PageId, page};
use tokio::sync::watch;

use super::frame::{Claimed, Pinned};
use super::pool::{Counters, Pin, Sweep};
use super::replay::Fetched;
use super::table::{Load, Outcome};
use super::{BufferPool, StorageError};
use crate::btree;
use crate::space::is_local;
use crate::sync::{Instant, WaitTimer, sleep, timeout, yield_now};

/// The time that a fetch waits for a frame before it reports a full cache.
const FRAME_WAIT: Duration = Duration::from_millis(if cfg!(test) { 3_000 } else { 10_000 });
/// The time that a fetch waits for a frame if the caller already holds pins. It is shorter than `FRAME_WAIT`,
/// because other tasks may be waiting for the pinned frames.
pub(super) const FRAME_WAIT_WITH_PINS: Duration = Duration::from_millis(if cfg!(test) { 50 } else { 100 });
/// The longest time that a fetch sleeps before it searches for an evictable frame again.
const NAP: Duration = Duration::from_millis(20);

/// A guard for a page's entry in `Shard::loading`, which removes the entry when dropped. `P` is a reference or `Arc` to the pool.
pub(super) struct Loading<P: Deref<Target = BufferPool>> {
    pub(super) pool: P,
    pub(super) page: PageId,
}

impl<P: Deref<Target = BufferPool>> Loading<P> {
    fn fail(&self, error: &StorageError) {
        if let Some(load) = self.pool.table.shard(self.page).loading.get(&self.page) {
            load.fail(error);
        }
    }
}

impl<P: Deref<Target = BufferPool>> Drop for Loading<P> {
    fn drop(&mut self) {
        self.pool.table.shard(self.page).loading.remove(&self.page);
    }
}

/// The result of trying to install a fetched page.
enum Installed<'a> {
    Resident(Pinned<'a>),
    /// The page is newer than the replica's other pages, so installing it must be retried shortly.
    Early(Claimed<'a>),
    /// The page must be fetched again.
    Again,
}

enum Turn<'a> {
    Resident(Pinned<'a>),
    Wait(watch::Receiver<Outcome>),
    Lead(Loading<&'a BufferPool>),
}

impl BufferPool {
    /// Loads a page into the cache and pins it there. Concurrent callers share one storage request.
    ///
    /// # Errors
    /// [`StorageError::Volume`] if storage does not respond, [`StorageError::CacheFull`] if no frame became free in time,
    /// [`StorageError::Corrupt`] if storage returns another page.
    pub async fn fetch(&self, page: PageId) -> Result<Pin<'_>, StorageError> {
        self.fetch_patiently(page, FRAME_WAIT).await
    }

    /// Like [`BufferPool::fetch`], but with a shorter wait, for a step that already holds pins.
    pub(super) async fn fetch_another(&self, page: PageId) -> Result<Pin<'_>, StorageError> {
        self.fetch_patiently(page, FRAME_WAIT_WITH_PINS).await
    }

    async fn fetch_patiently(&self, page: PageId, max_wait: Duration) -> Result<Pin<'_>, StorageError> {
        let _waits = WaitTimer::for_page();
        loop {
            match self.turn(page) {
                Turn::Resident(pinned) => return Ok(Pin::new(pinned)),
                Turn::Wait(mut outcome) => {
                    // A closed channel means that the fetcher finished or gave up, so check again.
                    if outcome.changed().await.is_ok()
                        && let Some(error) = outcome.borrow().clone()
                    {
                        return Err(error);
                    }
                }
                Turn::Lead(loading) => {
                    super::usage::count_read();
                    let loaded = self.load(page, max_wait).await;
                    if let Err(error) = &loaded {
                        loading.fail(error);
                    }
                    return loaded.map(Pin::new);
                }
            }
        }
    }

    fn turn(&self, page: PageId) -> Turn<'_> {
        let mut shard = self.table.shard(page);
        if let Some(frame) = shard.frames.get(&page) {
            return Turn::Resident(self.arena.pin(*frame));
        }
        shard.misses += 1;
        if let Some(load) = shard.loading.get_mut(&page) {
            return Turn::Wait(load.outcome());
        }
        if self.left.take(page) {
            Counters::add(&self.counters.came_back, 1);
        }
        shard.loading.insert(page, Load::default());
        Turn::Lead(Loading { pool: self, page })
    }

    /// Registers the caller as the page's fetcher. Returns `None` if the page is already resident or loading.
    pub(super) fn begin_load<P: Deref<Target = BufferPool>>(pool: P, page: PageId) -> Option<Loading<P>> {
        {
            let mut shard = pool.table.shard(page);
            if shard.knows(page) {
                return None;
            }
            shard.loading.insert(page, Load::default());
        }
        Some(Loading { pool, page })
    }

    /// Returns each frame's page, unless that is a local page, and its cumulative hit count.
    pub fn page_hit_counts(&self) -> impl Iterator<Item = (Option<PageId>, u64)> {
        self.arena.uses().map(|(page, hits)| (page.filter(|page| !is_local(*page)), hits))
    }

    /// Reads a page for which the caller is the registered fetcher, and makes it resident.
    pub(super) async fn load(&self, page: PageId, max_wait: Duration) -> Result<Pinned<'_>, StorageError> {
        loop {
            let image = self.read_image(page).await?;
            verify(page, &image.0)?;
            let claimed = self.claim_frame(max_wait).await?;
            if let Some(pinned) = self.place(page, &image.0, claimed).await? {
                return Ok(pinned);
            }
        }
    }

    async fn read_image(&self, page: PageId) -> Result<Page, StorageError> {
        if is_local(page) {
            return self.read_local(page).await;
        }
        match self.read_secondary(page).await {
            Some(image) => Ok(image),
            None => Ok(self.store.read_page(page).await?),
        }
    }

    /// Installs a page image in a claimed frame. Returns `None` if the page must be fetched again.
    pub(super) async fn place<'a>(
        &'a self,
        page: PageId,
        image: &[u8; PAGE_SIZE],
        mut claimed: Claimed<'a>,
    ) -> Result<Option<Pinned<'a>>, StorageError> {
        claimed.bytes_mut().copy_from_slice(image);
        loop {
            match self.install(page, claimed)? {
                Installed::Resident(pinned) => return Ok(Some(pinned)),
                Installed::Again => return Ok(None),
                Installed::Early(same) => claimed = same,
            }
            yield_now().await;
        }
    }

    /// Applies the log records buffered during the fetch and makes the page resident. On a replica, a page
    /// that is ahead of log replay is not installed yet.
    fn install<'a>(&'a self, page: PageId, mut claimed: Claimed<'a>) -> Result<Installed<'a>, StorageError> {
        let mut shard = self.table.shard(page);
        if let Some(load) = shard.loading.get_mut(&page) {
            match load.buffered_records.catch_up(page, claimed.bytes_mut(), self.store.replayed())? {
                Fetched::Ready => {}
                Fetched::Early => return Ok(Installed::Early(claimed)),
                Fetched::Again => return Ok(Installed::Again),
            }
        }
        let before = shard.frames.insert(page, claimed.number());
        debug_assert!(before.is_none(), "only the fetcher makes a page resident");
        // Pin the page before releasing the shard's lock, so that it cannot be evicted in between.
        Ok(Installed::Resident(claimed.holds(page)))
    }

    /// Claims a frame for a page. If none is available, waits for the VDL to pass the oldest non-durable page, or sleeps briefly
    /// if all frames are pinned.
    pub(super) async fn claim_frame(&self, max_wait: Duration) -> Result<Claimed<'_>, StorageError> {
        let mut deadline = None;
        loop {
            let undurable = match self.sweep() {
                Sweep::Found(claimed) => return Ok(claimed),
                Sweep::Undurable(lsn) => Some(lsn),
                Sweep::Pinned => None,
            };
            Counters::add(&self.counters.full_waits, 1);
            if Instant::now() > *deadline.get_or_insert_with(|| Instant::now() + max_wait) {
                return Err(StorageError::CacheFull { frames: self.arena.len() });
            }
            let Some(lsn) = undurable else {
                sleep(Duration::from_millis(1)).await;
                continue;
            };
            if let Ok(lost) = timeout(NAP, self.store.durable(lsn)).await {
                lost?;
            }
        }
    }
}

/// Checks that storage returned the requested page, and that the page is structurally valid.
pub(super) fn verify(page: PageId, image: &[u8; PAGE_SIZE]) -> Result<(), StorageError> {
    if page::lsn(image) != Lsn::ZERO && page::id(image) != page {
        let what = "storage returned a different page than the one requested";
        return Err(StorageError::Corrupt { page, what });
    }
    btree::verify(image).map_err(|what| StorageError::Corrupt { page, what })
}
