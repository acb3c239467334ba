//! A ghost list of recently evicted pages. A miss on one of them would have been a hit in a larger cache.
//!
//! It is a table of fingerprints with one slot per possible cache frame, in which each evicted page overwrites an earlier one. It
//! thus remembers about as many pages as the cache holds at its maximum size, with one false positive in billions of lookups.

use sextant_redo::PageId;

use super::table::spread;
use crate::sync::{AtomicU32, Ordering};

/// The value of an empty slot.
const NONE: u32 = 0;

/// The fingerprints of recently evicted pages.
pub(super) struct GhostList {
    marks: Box<[AtomicU32]>,
}

impl GhostList {
    pub(super) fn new(frames: usize) -> GhostList {
        GhostList { marks: (0..frames.max(1)).map(|_| AtomicU32::new(NONE)).collect() }
    }

    fn place(&self, page: PageId) -> (&AtomicU32, u32) {
        let bits = spread(page.0.wrapping_add(1));
        // The low bits select the slot, and the high bits are the page's fingerprint.
        (&self.marks[bits as u32 as usize % self.marks.len()], (bits >> 32) as u32 | 1)
    }

    /// Records that the page was evicted.
    pub(super) fn record_eviction(&self, page: PageId) {
        let (place, mark) = self.place(page);
        place.store(mark, Ordering::Relaxed);
    }

    /// Whether the page was evicted recently. Removes its entry.
    pub(super) fn take(&self, page: PageId) -> bool {
        let (place, mark) = self.place(page);
        let is = place.load(Ordering::Relaxed) == mark;
        if is {
            place.store(NONE, Ordering::Relaxed);
        }
        is
    }
}
