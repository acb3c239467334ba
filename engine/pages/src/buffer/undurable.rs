//! Keeps a quarter of the cache for readers. A page cannot be evicted until its changes are durable, so without a
//! limit, one large write that waits for its quorum would take every frame.
//!
//! Changed pages are counted in generations. A generation ends when it has 3/8 of the frames, and the next one
//! cannot begin until the one before is durable.

// These counters order nothing, so the scheduler of `engine/models` need not see them.
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

use sextant_redo::Lsn;
use sextant_volume_interface::{LogStore, VolumeError};

/// The smallest generation, which is that of an engine's smallest cache.
const PAGES_MIN: usize = 192;

/// The count of the pages that were changed recently.
pub(crate) struct UndurablePages {
    /// The last LSN of the previous generation, or `u64::MAX` during the first.
    previous_end: AtomicU64,
    /// At least the number of pages that the current generation has changed.
    pages: AtomicUsize,
    pages_max: AtomicUsize,
}

impl UndurablePages {
    pub(super) fn new(frames: usize) -> UndurablePages {
        let counted = UndurablePages { previous_end: u64::MAX.into(), pages: 0.into(), pages_max: 0.into() };
        counted.set_frames(frames);
        counted
    }

    pub(super) fn set_frames(&self, frames: usize) {
        self.pages_max.store((frames / 8 * 3).max(PAGES_MIN), Relaxed);
    }

    /// Counts a change to a page whose LSN was `before`.
    pub(crate) fn count_change(&self, before: Lsn) {
        if before.0 <= self.previous_end.load(Relaxed) {
            self.pages.fetch_add(1, Relaxed);
        }
    }

    #[inline]
    pub(super) fn is_generation_full(&self) -> bool {
        self.pages.load(Relaxed) >= self.pages_max.load(Relaxed)
    }

    /// Waits until the previous generation is durable, and begins the next.
    pub(super) async fn begin_generation(&self, store: &dyn LogStore) -> Result<(), VolumeError> {
        let end = self.previous_end.load(Relaxed);
        if end != u64::MAX && Lsn(end) > store.vdl() {
            store.durable(Lsn(end)).await?;
        }
        if self.previous_end.compare_exchange(end, store.last().0, Relaxed, Relaxed).is_ok() {
            self.pages.store(0, Relaxed);
        }
        Ok(())
    }
}
