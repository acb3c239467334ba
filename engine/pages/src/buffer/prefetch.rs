//! Prefetches pages in batches. The pages are registered as loading before the call returns, so a reader waits for the pending
//! read instead of issuing another. Each page is available as soon as it is in a frame, independently of the others.

use std::sync::Arc;

use sextant_redo::PageId;
use sextant_volume_interface::{PageImage, statement};

use super::fetch::{FRAME_WAIT_WITH_PINS, Loading, verify};
use super::{BufferPool, StorageError};
use crate::sync::Ordering;

/// Prefetches in flight, across all sessions, are limited to 1/`SHARE` of the cache's frames.
pub(super) const SHARE: usize = 8;
/// The maximum number of pages with a prefetch in flight (32 MiB). Their images take memory outside the cache until they are
/// installed.
const MOST: usize = 4096;

/// A page whose prefetch is in flight. It is counted until the read completes or is abandoned.
struct PendingPrefetch(Loading<Arc<BufferPool>>);

impl Drop for PendingPrefetch {
    fn drop(&mut self) {
        self.0.pool.prefetches_in_flight.fetch_sub(1, Ordering::Relaxed);
    }
}

impl PendingPrefetch {
    /// Registers a prefetch, or returns `None` if the page is already resident or loading. Local pages are left
    /// to the operating system's read-ahead.
    fn begin(pool: &Arc<BufferPool>, page: PageId) -> Option<PendingPrefetch> {
        // Check this first and return early, because most requested pages are already cached.
        if crate::space::is_local(page) || pool.has_requested(page) {
            return None;
        }
        let loading = BufferPool::begin_load(Arc::clone(pool), page)?;
        pool.prefetches_in_flight.fetch_add(1, Ordering::Relaxed);
        super::usage::count_read();
        Some(PendingPrefetch(loading))
    }

    fn spawn_read(self) {
        tokio::spawn(statement::with_statement_id(statement::current_id(), async move {
            if let Err(error) = self.read().await {
                tracing::debug!(%error, "page prefetch failed");
            }
        }));
    }

    /// Reads the page with a single-page request.
    async fn read(self) -> Result<(), StorageError> {
        let Loading { pool, page } = &self.0;
        pool.load(*page, FRAME_WAIT_WITH_PINS).await.map(drop)
    }
}

impl BufferPool {
    /// Starts prefetching the non-resident pages without waiting for them. Errors surface when a page is actually fetched.
    /// `in_all` is the total number of pages that the scan will read. If that is too many for the cache, most are treated as
    /// bulk-read pages.
    pub fn prefetch(self: &Arc<Self>, pages: &[PageId], in_all: usize) {
        let most = self.prefetch_pages_max();
        let coming =
            self.begin(pages, most.saturating_sub(self.prefetches_in_flight.load(Ordering::Relaxed)));
        let passes_by = self.is_too_small_for(in_all);
        // Bulk reads bypass the secondary cache, whose pages would be installed like those of the working set.
        let secondary = self.secondary.get().filter(|_| !passes_by);
        let (local, remote): (Vec<_>, Vec<_>) =
            coming.into_iter().partition(|page| secondary.is_some_and(|cache| cache.contains(page.0.page)));
        local.into_iter().for_each(PendingPrefetch::spawn_read);
        if remote.is_empty() {
            return;
        }
        let pool = Arc::clone(self);
        tokio::spawn(statement::with_statement_id(statement::current_id(), async move {
            // Request the remaining pages one by one, because storage nodes of older builds do not support
            // multi-page reads.
            pool.read_together(remote, passes_by).await.into_iter().for_each(PendingPrefetch::spawn_read);
        }));
    }

    /// Returns the maximum number of pages with a prefetch in flight.
    pub(crate) fn prefetch_pages_max(&self) -> usize {
        (self.arena.len() / SHARE).min(MOST)
    }

    /// Whether the page is resident or being loaded.
    pub(crate) fn has_requested(&self, page: PageId) -> bool {
        self.table.shard(page).knows(page)
    }

    /// Loads the non-resident pages while free frames remain, and returns how many it read. This counts as neither a hit nor a
    /// miss.
    ///
    /// # Errors
    /// As [`BufferPool::fetch`]. Tasks that were waiting for one of the pages then request it themselves.
    pub async fn prewarm(self: &Arc<Self>, pages: &[PageId]) -> Result<usize, StorageError> {
        self.fetch_together(pages, self.arena.free()).await
    }

    /// Loads up to `most` of the non-resident pages, evicting others if necessary.
    pub(crate) async fn fetch_together(
        self: &Arc<Self>,
        pages: &[PageId],
        most: usize,
    ) -> Result<usize, StorageError> {
        let coming = self.begin(pages, most);
        let count = coming.len();
        for page in self.read_together(coming, false).await {
            page.read().await?;
        }
        Ok(count)
    }

    /// Whether the cache has a free frame, so that a page can be loaded without eviction.
    #[must_use]
    pub fn has_free_frame(&self) -> bool {
        self.arena.free() > 0
    }

    fn begin(self: &Arc<Self>, pages: &[PageId], most: usize) -> Vec<PendingPrefetch> {
        pages.iter().filter_map(|page| PendingPrefetch::begin(self, *page)).take(most).collect()
    }

    /// Loads pages with as few storage requests as possible. Returns those that must be read individually.
    async fn read_together(&self, coming: Vec<PendingPrefetch>, passes_by: bool) -> Vec<PendingPrefetch> {
        let pages: Vec<PageId> = coming.iter().map(|page| page.0.page).collect();
        let images = self.store.read_pages(&pages).await;
        let mut left = Vec::new();
        for (page, image) in coming.into_iter().zip(images) {
            let placed = match &image {
                Some(image) => self.install_prefetched(page.0.page, image, passes_by).await,
                None => Ok(false),
            };
            match placed {
                Ok(true) => {}
                // The cache is full, so there would be no frames for the remaining pages either.
                Err(StorageError::CacheFull { .. }) => break,
                Ok(false) | Err(_) => left.push(page),
            }
        }
        left
    }

    /// Verifies a page image and installs it in a frame. Returns false if the page must be fetched again.
    async fn install_prefetched(
        &self,
        page: PageId,
        image: &PageImage,
        passes_by: bool,
    ) -> Result<bool, StorageError> {
        verify(page, image)?;
        let claimed = match passes_by {
            true => self.claim_for_scan().await?,
            false => self.claim_frame(FRAME_WAIT_WITH_PINS).await?,
        };
        Ok(self.place(page, image, claimed).await?.is_some())
    }
}
