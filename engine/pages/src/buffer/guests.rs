//! Pages that a scan reads and nobody else, and that take nobody's place.
//!
//! A scan over more than the cache can hold would push everything out, itself included: the next one would find nothing. So of the pages
//! that such a scan reads ahead most are guests: when it is through with one, the frame goes to the next, unless somebody else has used the
//! page meanwhile. PostgreSQL reads large tables through a ring of buffers for the same reason. The others stay: where a frame is free, and
//! now and then where the clock's hand stands at a page that was not used since it came by last. So scans of a table up to about five times
//! the size of the cache find there what fits, and what nobody uses any more makes room for it within some scans.

use super::fetch::PATIENCE_WITH_PINS;
use super::frame::Claimed;
use super::pool::Spot;
use super::{BufferPool, StorageError};
use crate::sync::Ordering;

/// So many pages in a row are treated alike: what is missing lies side by side, and comes by few requests.
const ROW: usize = 256;
/// For one row in so many the clock's hand moves with each page. If it came around within one scan, pages would go that the next one wants.
const ROWS: usize = 4;

impl BufferPool {
    /// Whether so many pages are too many to stay beside anything else.
    #[must_use]
    pub fn is_too_small_for(&self, pages: usize) -> bool {
        pages > self.arena.len() / 4 * 3
    }

    /// A frame for a page of a scan that is too large for the cache.
    pub(super) async fn claim_for_scan(&self) -> Result<Claimed<'_>, StorageError> {
        let has_room = self.arena.free() > self.lent.load(Ordering::Relaxed);
        let stays = if has_room { self.arena.claim_free() } else { None };
        if let Some(claimed) = stays.or_else(|| self.claim_in_passing()) {
            return Ok(claimed);
        }
        if let Some(claimed) = self.arena.claim_free() {
            let _ = self.lent.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |lent| lent.checked_sub(1));
            return Ok(claimed.for_guest());
        }
        match self.claim_near() {
            Some(claimed) => Ok(claimed.for_guest()),
            None => Ok(self.claim_frame(PATIENCE_WITH_PINS).await?.for_guest()),
        }
    }

    /// For how many of so many pages that such a scan lacks there are frames to stay in. The hand moves as if all were read.
    pub(super) fn room_for_scan(&self, pages: usize) -> usize {
        let promised = self.lent.load(Ordering::Relaxed) + self.ahead.load(Ordering::Relaxed);
        let room = || self.arena.free().saturating_sub(promised).min(pages);
        (room()..pages).for_each(|_| drop(self.claim_in_passing()));
        room()
    }

    /// The frame at the clock's hand, now and then, if nobody uses its page.
    fn claim_in_passing(&self) -> Option<Claimed<'_>> {
        let may_move = (self.passed_by.fetch_add(1, Ordering::Relaxed) / ROW).is_multiple_of(ROWS);
        may_move.then(|| self.claim_at_hand()).flatten()
    }

    /// A scan is through with a page: the frame of a guest is free for the next one.
    pub fn let_go(&self, spot: Spot) {
        if self.arena.page_of(spot.frame) == Some(spot.page)
            && self.arena.is_guest(spot.frame)
            && let Ok(Some(freed)) = self.try_evict(spot.frame, self.store.storable())
        {
            self.lent.fetch_add(1, Ordering::Relaxed);
            drop(freed);
        }
    }
}
