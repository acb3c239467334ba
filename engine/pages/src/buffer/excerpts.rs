//! Excerpts of leaves that a scan would be the only one to read: they pass the cache by.
//!
//! A page that is neither resident nor on its way has no change that storage lacks (see `fetch`). So its excerpt shows it as it was at some
//! moment after the question, like a copy that was taken under its latch. On a replica that moment must not lie ahead of the other pages.

use std::sync::Arc;

use sextant_redo::excerpt::{Excerpt, Selection};
use sextant_redo::{Lsn, PageId};
use sextant_volume::Excerpts;

use super::BufferPool;
use crate::sync::Wait;

/// Excerpts on their way.
pub struct Ordered {
    /// Each page with the LSN that its excerpt must have reached.
    pages: Vec<(PageId, Lsn)>,
    answer: Excerpts,
}

impl BufferPool {
    /// Asks storage for excerpts of those leaves that are not there and would not stay; those that would are read ahead. `in_all` is as for
    /// [`BufferPool::read_ahead`].
    pub fn order_excerpts(
        self: &Arc<Self>,
        leaves: &[PageId],
        in_all: usize,
        selection: &Arc<Selection>,
    ) -> Ordered {
        let is_missing = |page: &PageId| !self.table.shard(*page).knows(*page);
        let mut pages: Vec<PageId> = leaves.iter().copied().filter(is_missing).collect();
        let staying = self.room_for_scan(pages.len());
        if staying > 0 {
            self.read_ahead(&pages[..staying], in_all);
            pages.retain(is_missing);
        }
        let answer = self.store.read_excerpts(&pages, selection);
        Ordered { answer, pages: pages.into_iter().map(|page| (page, Lsn::ZERO)).collect() }
    }

    /// Asks storage for excerpts of all these leaves, so that tests reach this path with small tables. The excerpt of a resident leaf is
    /// discarded if it is older than the leaf.
    pub fn order_all_excerpts(&self, leaves: &[PageId], selection: &Arc<Selection>) -> Ordered {
        let least = |page: PageId| {
            self.read_resident(page).map_or(Lsn::ZERO, |resident| sextant_redo::page::lsn(&resident))
        };
        let pages = leaves.iter().map(|page| (*page, least(*page))).collect();
        Ordered { pages, answer: self.store.read_excerpts(leaves, selection) }
    }
}

impl Ordered {
    /// Each page that was asked for, with its excerpt unless it has to be read whole.
    pub async fn arrive(self, pool: &BufferPool) -> Vec<(PageId, Option<Excerpt>)> {
        let _waits = Wait::for_page();
        let excerpts = self.answer.await.into_iter();
        let replayed = pool.store.replayed();
        let in_time = |((page, least), excerpt): ((PageId, Lsn), Option<Excerpt>)| {
            (page, excerpt.filter(|excerpt| (least..=replayed).contains(&excerpt.lsn)))
        };
        self.pages.into_iter().zip(excerpts).map(in_time).collect()
    }
}
