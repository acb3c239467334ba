//! Keeps the pages that statements have read in memory, so that the next read needs no disk.
//!
//! A page ID and a page LSN identify a page's contents, because no LSN is used twice. A cached image is used only if its LSN is in
//! the plan of the read, so nothing ever has to invalidate it. Eviction uses CLOCK.

use std::collections::{BTreeMap, VecDeque};

use sextant_redo::{PAGE_SIZE, Page, PageId, SegmentId, page};

use super::page_buf::PageBuf;
use crate::core::PagePlan;

/// The cached pages of all segments of a node.
#[derive(Default)]
pub(crate) struct PageCache {
    pages_max: usize,
    pages: BTreeMap<(SegmentId, PageId), CachedPage>,
    /// The keys of `pages`, in the order in which eviction examines them.
    clock: VecDeque<(SegmentId, PageId)>,
}

struct CachedPage {
    image: Page,
    is_referenced: bool,
}

impl PageCache {
    pub(crate) fn new(bytes: u64) -> PageCache {
        PageCache { pages_max: (bytes / PAGE_SIZE as u64) as usize, ..PageCache::default() }
    }

    /// Returns a verified image from which the planned page can be built, and the number of the plan's records that it contains.
    pub(super) fn get(&mut self, segment: SegmentId, plan: &PagePlan) -> Option<(PageBuf, usize)> {
        // Until the map block is read, the plan may lack an image that is newer than its records.
        let cached = self.pages.get_mut(&(segment, plan.page)).filter(|_| plan.block.is_none())?;
        let lsn = cached.image.lsn();
        let applied = match plan.records.binary_search_by_key(&lsn, |record| record.lsn) {
            Ok(last) => last + 1,
            Err(_) if plan.base.is_some_and(|base| base.lsn == lsn) => 0,
            Err(_) => return None,
        };
        let image = PageBuf::copy_of(&cached.image);
        page::verify(&image, plan.page).ok()?;
        cached.is_referenced = true;
        Some((image, applied))
    }

    /// Stores an image whose checksum is set, unless the cache has the same or a newer version.
    pub(crate) fn insert(&mut self, key: (SegmentId, PageId), image: &[u8; PAGE_SIZE]) {
        if let Some(cached) = self.pages.get_mut(&key) {
            if cached.image.lsn() < page::lsn(image) {
                cached.image.0.copy_from_slice(image);
            }
            return;
        }
        while self.pages.len() >= self.pages_max {
            let Some(oldest) = self.clock.pop_front() else { return };
            if self.pages.get_mut(&oldest).is_some_and(|cached| std::mem::take(&mut cached.is_referenced)) {
                self.clock.push_back(oldest);
            } else {
                self.pages.remove(&oldest);
            }
        }
        self.pages.insert(key, CachedPage { image: Page::from_bytes(image), is_referenced: false });
        self.clock.push_back(key);
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::Lsn;

    use super::*;
    use crate::core::{PageBase, PendingRecord, Slot};
    use crate::testing::{SEGMENT, record_at};

    fn insert(cache: &mut PageCache, id: u64, lsn: u64) {
        let mut image = Page::zero();
        page::set_lsn_and_id(&mut image.0, PageId(id), Lsn(lsn));
        page::set_checksum(&mut image.0);
        cache.insert((SEGMENT, PageId(id)), &image.0);
    }

    fn applied(cache: &mut PageCache, id: u64, base: u64, records: &[u64]) -> Option<usize> {
        let records =
            records.iter().map(|lsn| PendingRecord { lsn: Lsn(*lsn), ..record_at(1, 4096, 1) }).collect();
        let base = Some(PageBase::new(Lsn(base), Slot(0)));
        Some(cache.get(SEGMENT, &PagePlan { page: PageId(id), base, block: None, records })?.1)
    }

    #[test]
    fn an_image_is_used_only_if_it_is_a_version_in_the_plan() {
        let mut cache = PageCache::new(1 << 20);
        insert(&mut cache, 1, 20);
        assert_eq!(applied(&mut cache, 1, 20, &[30]), Some(0));
        assert_eq!(applied(&mut cache, 1, 10, &[20, 30]), Some(1));
        assert_eq!(applied(&mut cache, 1, 10, &[15]), None, "the read point is older");
        assert_eq!(applied(&mut cache, 1, 30, &[]), None, "the stored image is newer");
        assert_eq!(applied(&mut cache, 1, 10, &[90]), None, "its record was truncated");
    }

    #[test]
    fn a_page_that_is_read_again_outlives_pages_that_are_read_once() {
        let mut cache = PageCache::new(3 * PAGE_SIZE as u64);
        for id in 1..20 {
            insert(&mut cache, id, 10);
            assert_eq!(applied(&mut cache, 1, 10, &[]), Some(0));
        }
        assert_eq!((cache.pages.len(), cache.clock.len()), (3, 3));
    }
}
