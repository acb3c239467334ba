//! Keeps a page where it is, in the cache or out of it, so that it can be replaced without being read.
//!
//! The holder of an uncached page is registered as its fetcher. No other task can load or change the page,
//! and storage has its newest version (see `fetch`). A holder that logs a change must keep the hold until the
//! change is durable, or the next fetch would miss it.

use sextant_redo::{Lsn, PageId};

use super::fetch::Loading;
use super::{BufferPool, Pin};

/// A hold on a page, which ends when it is dropped.
pub(crate) struct PageHold<'a> {
    pub(crate) page: PageId,
    pin: Option<Pin<'a>>,
    _loading: Option<Loading<&'a BufferPool>>,
}

impl PageHold<'_> {
    pub(crate) fn is_cached(&self) -> bool {
        self.pin.is_some()
    }
}

impl BufferPool {
    /// Holds a page, unless it is being fetched.
    pub(crate) fn hold(&self, page: PageId) -> Option<PageHold<'_>> {
        if let Some(pinned) = self.pin_resident(page) {
            return Some(PageHold { page, pin: Some(Pin::new(pinned)), _loading: None });
        }
        let loading = BufferPool::begin_load(self, page)?;
        if let Some(cache) = self.secondary.get() {
            cache.remove_outdated(page, Lsn::MAX);
        }
        Some(PageHold { page, pin: None, _loading: Some(loading) })
    }

    /// Returns how many pages one task may hold, which leaves most frames to the others.
    pub(crate) fn holds_max(&self) -> usize {
        self.arena.len().div_ceil(8)
    }
}
