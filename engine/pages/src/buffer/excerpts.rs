//! Scan pushdown: requests filtered leaves from storage for pages that only one scan would read, bypassing the cache.
//!
//! A page that is neither resident nor loading has no changes that storage lacks (see `fetch`). Its filtered
//! form therefore shows the page at some moment after the request, like a copy taken under its latch. On a
//! replica, the filtered page must also not contain changes that the replica has yet to replay.

use std::sync::Arc;

use sextant_redo::excerpt::{FilteredPage, Selection};
use sextant_redo::{Lsn, PageId};
use sextant_volume_interface::FilteredPagesFuture;

use super::BufferPool;
use crate::space::is_local;
use crate::sync::WaitTimer;

/// A pending request to storage for filtered leaves.
pub struct PendingFilteredPages {
    /// Each requested page, with the minimum LSN that its filtered form must have.
    pages: Vec<(PageId, Lsn)>,
    answer: FilteredPagesFuture,
}

impl BufferPool {
    /// Prefetches the non-resident leaves for which the cache has room, and requests filtered pages for the others. `in_all` is
    /// the total number of pages that the scan will read, as in [`BufferPool::prefetch`].
    pub fn request_filtered_pages(
        self: &Arc<Self>,
        leaves: &[PageId],
        in_all: usize,
        selection: &Arc<Selection>,
    ) -> PendingFilteredPages {
        let is_missing = |page: &PageId| !is_local(*page) && !self.has_requested(*page);
        let mut pages: Vec<PageId> = leaves.iter().copied().filter(is_missing).collect();
        let staying = self.room_for_scan(pages.len());
        if staying > 0 {
            self.prefetch(&pages[..staying], in_all);
            pages.retain(is_missing);
        }
        let answer = self.store.read_excerpts(&pages, selection);
        PendingFilteredPages { answer, pages: pages.into_iter().map(|page| (page, Lsn::ZERO)).collect() }
    }

    /// Requests filtered forms of all these leaves, so that tests can reach this path with small tables. The result for a resident
    /// leaf is discarded if it is older than the leaf.
    pub fn request_all_filtered_pages(
        &self,
        leaves: &[PageId],
        selection: &Arc<Selection>,
    ) -> PendingFilteredPages {
        let least = |page: PageId| {
            self.read_resident(page).map_or(Lsn::ZERO, |resident| sextant_redo::page::lsn(&resident))
        };
        let leaves: Vec<PageId> = leaves.iter().copied().filter(|page| !is_local(*page)).collect();
        let pages = leaves.iter().map(|page| (*page, least(*page))).collect();
        PendingFilteredPages { pages, answer: self.store.read_excerpts(&leaves, selection) }
    }
}

impl PendingFilteredPages {
    /// Waits for the response and returns each requested page with its filtered form, or `None` if the page must be read in full.
    pub async fn wait(self, pool: &BufferPool) -> Vec<(PageId, Option<FilteredPage>)> {
        let _waits = WaitTimer::for_page();
        let excerpts = self.answer.await.into_iter();
        let replayed = pool.store.replayed();
        let in_time = |((page, least), excerpt): ((PageId, Lsn), Option<FilteredPage>)| {
            (page, excerpt.filter(|excerpt| (least..=replayed).contains(&excerpt.lsn)))
        };
        self.pages.into_iter().zip(excerpts).map(in_time).collect()
    }
}
