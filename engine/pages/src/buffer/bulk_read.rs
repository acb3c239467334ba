//! Bulk-read pages, which a large scan reads without evicting the working set. `CopiedLeaf::guest` holds the frame of one.
//!
//! A scan that is larger than the cache would evict everything, including its own pages, so the next scan would find nothing
//! cached. Most pages that such a scan prefetches are therefore bulk-read pages: when the scan is done with one, its frame is
//! reused for the next, unless another reader has used the page meanwhile. PostgreSQL reads large tables through a ring buffer for
//! the same reason.
//!
//! Such a scan caches a page normally if a frame is free. Occasionally it also evicts a page that has not
//! been used since the eviction clock hand last passed it. For a table of up to about five times the cache
//! size, repeated scans thus keep as much of it cached as fits, and evict unused pages to make room for it
//! within a few scans.

use super::fetch::FRAME_WAIT_WITH_PINS;
use super::frame::Claimed;
use super::pool::FrameLocation;
use super::{BufferPool, StorageError};
use crate::sync::Ordering;

/// A large scan decides whether to cache its pages in groups of this many. The uncached pages are then
/// adjacent, and can be read with few requests.
const PAGES_PER_GROUP: usize = 256;
/// A large scan advances the eviction clock hand for only one in this many page groups. If the hand made a
/// full turn within one scan, it would evict pages that the next scan needs.
const GROUPS_PER_CLOCK_ADVANCE: usize = 4;

impl BufferPool {
    /// Whether a scan of this many pages is too large to cache, meaning more than three quarters of the frames.
    #[must_use]
    pub fn is_too_small_for(&self, pages: usize) -> bool {
        pages > self.arena.len() / 4 * 3
    }

    /// Claims a frame for a page of a scan that is too large for the cache.
    pub(super) async fn claim_for_scan(&self) -> Result<Claimed<'_>, StorageError> {
        let has_room = self.arena.free() > self.bulk_read_free_frames.load(Ordering::Relaxed);
        let stays = if has_room { self.arena.claim_free() } else { None };
        if let Some(claimed) = stays.or_else(|| self.claim_in_passing()) {
            return Ok(claimed);
        }
        if let Some(claimed) = self.arena.claim_free() {
            let _ = self
                .bulk_read_free_frames
                .fetch_update(Ordering::Relaxed, Ordering::Relaxed, |lent| lent.checked_sub(1));
            return Ok(claimed.for_bulk_read());
        }
        match self.claim_near() {
            Some(claimed) => Ok(claimed.for_bulk_read()),
            None => Ok(self.claim_frame(FRAME_WAIT_WITH_PINS).await?.for_bulk_read()),
        }
    }

    /// Given that a large scan needs `pages` uncached pages, returns how many of them the cache can keep. The
    /// eviction clock hand advances as if all of them were read.
    pub(super) fn room_for_scan(&self, pages: usize) -> usize {
        let promised = self.bulk_read_free_frames.load(Ordering::Relaxed)
            + self.prefetches_in_flight.load(Ordering::Relaxed);
        let room = || self.arena.free().saturating_sub(promised).min(pages);
        (room()..pages).for_each(|_| drop(self.claim_in_passing()));
        room()
    }

    /// Claims the frame at the eviction clock hand if its page was not used recently. This is tried for only one in
    /// `GROUPS_PER_CLOCK_ADVANCE` groups of pages.
    fn claim_in_passing(&self) -> Option<Claimed<'_>> {
        let may_move = (self.bulk_read_pages.fetch_add(1, Ordering::Relaxed) / PAGES_PER_GROUP)
            .is_multiple_of(GROUPS_PER_CLOCK_ADVANCE);
        may_move.then(|| self.claim_at_clock_hand()).flatten()
    }

    /// Reports that a scan is done with a page. If it is a bulk-read page, its frame is freed for the next one.
    pub fn release_bulk_read_frame(&self, spot: FrameLocation) {
        if self.arena.page_of(spot.frame) == Some(spot.page)
            && self.arena.is_bulk_read(spot.frame)
            && let Ok(Some(freed)) = self.try_evict(spot.frame, self.store.storable())
        {
            self.bulk_read_free_frames.fetch_add(1, Ordering::Relaxed);
            drop(freed);
        }
    }
}
