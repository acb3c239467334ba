//! Starts a sweep for deallocations that are too few to pay for one, so that every dropped table leaves the
//! archive in the end. A sample would miss them, so this reads the group's page map: at most once a day, and
//! only after new log.

use std::ops::RangeInclusive;

use sextant_redo::{Lsn, PageId, SegmentId};

use super::Archiver;
use super::archive_writer::{ArchiveWriter, HistoryError};
use crate::core::PAGES_PER_BLOCK;

const SEARCH_AGAIN_S: u64 = 24 * 3600;

/// The pace of one group's searches.
#[derive(Debug, Default)]
pub(super) struct DropSearch {
    at: Option<u64>,
    /// The archived LSN up to which no page was deallocated.
    clean_to: Lsn,
}

impl ArchiveWriter {
    /// Returns the LSNs to search, if a search is due.
    pub(super) fn start_drop_search(&self, id: SegmentId) -> Option<RangeInclusive<Lsn>> {
        let lsns = self.lists.borrow().get(&id)?.document.overdue_lsns(self.now())?;
        let mut pace = self.pace(id);
        if pace.drops.clean_to == *lsns.end() || !self.clock.has_passed(pace.drops.at, SEARCH_AGAIN_S) {
            return None;
        }
        pace.drops.at = Some(self.now());
        Some(lsns)
    }
}

impl Archiver {
    /// Whether a page was deallocated at one of `lsns` and has not been used since.
    pub(super) async fn search_drops(
        &self,
        id: SegmentId,
        lsns: RangeInclusive<Lsn>,
    ) -> Result<bool, HistoryError> {
        let found = self.map_has_deallocation(id, &lsns).await;
        if found == Some(false) {
            let job = self.worker.run_job(move |writer| {
                writer.pace(id).drops.clean_to = *lsns.end();
                Box::pin(std::future::ready(Ok(())))
            });
            job.await?;
        }
        Ok(found == Some(true))
    }

    /// Returns `None` if the map is unreadable, or has not been told of all deallocations yet.
    async fn map_has_deallocation(&self, id: SegmentId, lsns: &RangeInclusive<Lsn>) -> Option<bool> {
        let _reading = self.limits.page_readers.acquire().await;
        let is_current = !self.node.store().segments().get(&id)?.pages.has_deallocations();
        let blocks: Vec<u64> =
            self.node.store().segments().get(&id)?.pages.map().block_numbers_from(0).collect();
        for number in blocks {
            tokio::task::yield_now().await;
            let was_loaded = self.node.store().segments().get(&id)?.pages.map().is_loaded(number);
            self.node.pages.load_block_of(id, PageId(number * PAGES_PER_BLOCK)).await.ok()?;
            let mut store = self.node.segments.borrow_mut();
            let map = store.segment_mut(id)?.pages.map_mut();
            if map.images(number).any(|(_, base)| base.slot.is_empty() && lsns.contains(&base.lsn)) {
                return Some(true);
            }
            if !was_loaded {
                // The search must not displace the blocks that clients use.
                map.evict(number);
            }
        }
        is_current.then_some(false)
    }
}
