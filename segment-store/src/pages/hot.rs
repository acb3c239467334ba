//! Materialization of hot pages, which nearly every transaction modifies. A hot page gets a new image after a few hundred records,
//! while those are still in the log cache, because evicted records cost ten times as much to apply. Hot pages therefore have
//! priority, even in the middle of other work ([`Materializer::materialize_hot_if_due`]).

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;

use sextant_redo::{PageId, SegmentId};

use crate::NodeError;
use crate::core::{LogAddress, PendingRecord};
use crate::log;

use super::images::PAGES_AT_ONCE;
use super::materialize_batch::PageKey;
use super::materializer::Materializer;

/// A page with at least this many pending records is hot.
const CHAIN_LONG: usize = 64;
/// A page with this many pending records is materialized immediately, because every read of it must apply them all.
const CHAIN_TOO_LONG: usize = 512;
/// A page with this many pending records is materialized even if they must be read from disk while other work
/// is due. A bulk load would otherwise leave the page that it allocates from with a chain as long as the log.
pub(super) const CHAIN_OVERDUE: usize = 2048;
/// The number of such pages for each scan.
const OVERDUE_PAGES_PER_SCAN: usize = 2;
/// How many times the hot pages are scanned in the time that new log takes to replace the whole log cache.
const SCANS_PER_TURNOVER: usize = 16;
/// Every hot page is materialized within this many scans, even if its records are not about to be evicted.
const SCANS_PER_IMAGE: usize = 8;
/// The number of hot pages materialized concurrently. It is high because each one waits for the busy event loop, the device and
/// the worker thread.
const HOT_PAGES_AT_ONCE: usize = 512;
/// A page is materialized on its own only if each disk read fetches at least this many of its records.
/// Otherwise it is cheaper to wait for the regular pass over whole log files.
const RECORDS_PER_TRANSFER: usize = 8;
/// If at most this many hot pages have records that were evicted from the log cache, the records are read
/// page by page. With more pages, they are read in one pass over the log.
const COLD_PAGES: usize = 64;

/// The hot pages, and when to scan them. The log writer reports growth here; the materializer scans.
#[derive(Debug, Default)]
pub(crate) struct HotPages {
    pages: RefCell<BTreeSet<PageKey>>,
    /// Bytes of log written since a scan last became due.
    log_since_scan: Cell<usize>,
    /// The number of scans that are due. It exceeds one if the previous scan took a long time.
    scans_due: Cell<usize>,
    /// Pages that are materialized without waiting for a scan.
    too_long: RefCell<BTreeSet<PageKey>>,
    /// Hot pages that had records outside the log cache at the last scan.
    cold: RefCell<Vec<PageKey>>,
}

impl HotPages {
    /// Records that a page now has `pending` pending records. Returns true if the page must not wait for the next scan.
    pub(crate) fn on_chain_growth(&self, segment: SegmentId, page: PageId, pending: usize) -> bool {
        if pending >= CHAIN_LONG && pending.is_multiple_of(CHAIN_LONG / 4) {
            self.pages.borrow_mut().insert((segment, page));
        }
        let too_long = pending >= CHAIN_TOO_LONG && pending.is_multiple_of(CHAIN_TOO_LONG);
        if too_long {
            self.too_long.borrow_mut().insert((segment, page));
        }
        too_long
    }

    /// Records that the log grew by `bytes`. Returns true if a scan is now due. `cache_bytes` is the log cache's size.
    pub(crate) fn on_log_growth(&self, bytes: usize, cache_bytes: usize) -> bool {
        self.log_since_scan.set(self.log_since_scan.get() + bytes);
        let due = self.log_since_scan.get() >= cache_bytes / SCANS_PER_TURNOVER;
        if due {
            self.log_since_scan.set(0);
            self.scans_due.set(self.scans_due.get() + 1);
        }
        due
    }

    /// Returns the fraction of the log cache that was replaced since the last scan, or zero if there are no
    /// hot pages.
    pub(super) fn scan_lag(&self) -> f64 {
        if self.pages.borrow().is_empty() {
            0.0
        } else {
            self.scans_due.get() as f64 / SCANS_PER_TURNOVER as f64
        }
    }

    fn forget(&self, pages: &[PageKey]) {
        let mut hot = self.pages.borrow_mut();
        for page in pages {
            hot.remove(page);
        }
    }
}

/// A summary of a hot page's pending records.
struct Chain {
    /// The log address of the batch with the first pending record.
    first: LogAddress,
    pending: usize,
    page: PageKey,
}

pub(super) fn is_long(records: &[PendingRecord]) -> bool {
    records.len() >= CHAIN_LONG / 2
}

/// Selects the hot pages to materialize, oldest records first. These are the pages with records below
/// `leaving`, which the log cache is about to evict, plus a share of the others that grows with `scans`. The
/// share spreads out the work when many pages become hot at once.
fn select_due(hot: &[Chain], scans: usize, leaving: LogAddress) -> Vec<PageKey> {
    let ahead = (hot.len() * scans).div_ceil(SCANS_PER_IMAGE);
    let is_due =
        |(n, chain): &(usize, &Chain)| *n < ahead || chain.first < leaving || chain.pending >= CHAIN_TOO_LONG;
    hot.iter().enumerate().filter(is_due).map(|(_, chain)| chain.page).collect()
}

impl Materializer {
    /// Returns the chains of all hot pages, oldest first. Pages without pending records are removed from the
    /// hot set.
    fn hot_chains(&self) -> Vec<Chain> {
        let (mut chains, segments) = (Vec::new(), self.segments.borrow());
        self.hot_pages.pages.borrow_mut().retain(|page| {
            let slot = segments.segments().get(&page.0);
            let chain = slot.and_then(|slot| slot.pages.pending_summary(page.1));
            chains.extend(chain.map(|(first, pending)| Chain { first, pending, page: *page }));
            chain.is_some()
        });
        chains.sort_unstable_by_key(|chain| chain.first);
        chains
    }

    /// Selects the hot pages that need an image now: those whose records are cached, and the overdue ones.
    /// The scan costs as much as building several images.
    fn scan_hot_pages(&self, scans: usize) -> (Vec<PageKey>, Vec<PageKey>) {
        let (oldest, leaving) = {
            let cache = self.log.cache.borrow();
            (cache.oldest_address().unwrap_or_default(), cache.eviction_horizon())
        };
        let mut chains = self.hot_chains();
        let hot = chains.split_off(chains.partition_point(|chain| chain.first < oldest));
        let overdue = chains.iter().filter(|chain| self.is_overdue(chain)).map(|chain| chain.page);
        let overdue = overdue.take(OVERDUE_PAGES_PER_SCAN).collect();
        self.hot_pages.cold.replace(chains.into_iter().map(|chain| chain.page).collect());
        (select_due(&hot, scans, leaving), overdue)
    }

    /// Records that an old read point keeps out of the image do not count.
    fn is_overdue(&self, &Chain { pending, page: (segment, page), .. }: &Chain) -> bool {
        pending >= CHAIN_OVERDUE
            && self.segments.borrow().segments().get(&segment).is_some_and(|slot| {
                slot.pages.pending_up_to(page, slot.segment.materialize_limit()).len() >= CHAIN_OVERDUE
            })
    }

    /// Materializes the pages that have too many pending records. If a scan is due or `idle` is set, also materializes the pages
    /// that the scan selects.
    async fn materialize_hot_pages(self: &Rc<Self>, idle: bool) -> Result<(), NodeError> {
        let scans = self.hot_pages.scans_due.take();
        let too_long = self.hot_pages.too_long.take();
        let (due, overdue) = if scans > 0 || idle {
            self.scan_hot_pages(scans)
        } else {
            (too_long.into_iter().collect(), Vec::new())
        };
        for some in due.chunks(HOT_PAGES_AT_ONCE) {
            // Records may have been evicted while earlier pages were materialized. Skip those pages instead of reading their
            // records individually.
            let pages: Vec<PageKey> = some.iter().copied().filter(|page| self.is_in_memory(*page)).collect();
            self.hot_pages.forget(&pages);
            self.materialize(&pages, HOT_PAGES_AT_ONCE, &is_long).await?;
        }
        self.materialize(&overdue, OVERDUE_PAGES_PER_SCAN, &is_long).await
    }

    /// Whether all of the page's pending records are in memory.
    fn is_in_memory(&self, (segment, page): PageKey) -> bool {
        let (segments, cache) = (self.segments.borrow(), self.log.cache.borrow());
        let chain = segments.segments().get(&segment).and_then(|slot| slot.pages.pending_summary(page));
        chain.zip(cache.oldest_address()).is_some_and(|((first, _), oldest)| first >= oldest)
    }

    /// Materializes hot pages if a scan is due. Long-running work calls this between its steps.
    pub(super) async fn materialize_hot_if_due(self: &Rc<Self>) -> Result<(), NodeError> {
        if self.hot_pages.scans_due.get() > 0 { self.materialize_hot_pages(false).await } else { Ok(()) }
    }

    /// Materializes pages with many pending records, starting with those whose records are cached. Uncached
    /// records are read from disk only where that is efficient: for many pages at once, or when they are
    /// close together. `idle` means that there is spare time to scan the hot pages.
    pub(super) async fn shorten_chains(self: &Rc<Self>, idle: bool) -> Result<(), NodeError> {
        self.materialize_hot_pages(idle).await?;
        if self.exceeded_bounds().any() {
            // The remaining pages are materialized later, when log is freed or the record index is shrunk.
            return Ok(());
        }
        let cold = self.hot_pages.cold.take();
        if cold.len() > COLD_PAGES {
            let (batch, taken) = self.take_pages(&cold, self.batch_limits(usize::MAX));
            self.hot_pages.forget(&cold[..taken]);
            return self.materialize_batch(batch, true).await;
        }
        self.hot_pages.forget(&cold);
        let worth_reading = |records: &[PendingRecord]| {
            let transfers = || log::runs::runs(records).len();
            is_long(records)
                && (records.len() >= CHAIN_TOO_LONG || transfers() * RECORDS_PER_TRANSFER <= records.len())
        };
        for pages in cold.chunks(PAGES_AT_ONCE) {
            self.materialize_hot_if_due().await?;
            self.materialize_with_pauses(pages, &worth_reading).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::{PgId, VolumeId};

    use super::*;

    #[test]
    fn log_that_came_for_several_scans_makes_as_many_pages_due() {
        let segment = SegmentId { volume: VolumeId(1), pg: PgId(0) };
        let chain = |n: u32| Chain {
            first: LogAddress::new(1, n * 100),
            pending: if n == 79 { CHAIN_TOO_LONG } else { CHAIN_LONG },
            page: (segment, PageId(n.into())),
        };
        let hot: Vec<Chain> = (0..80).map(chain).collect();
        let due = |scans, leaving| select_due(&hot, scans, LogAddress::new(1, leaving)).len();
        assert_eq!([0, 1, 3, 8, 20].map(|scans| due(scans, 0)), [1, 11, 31, 80, 80]);
        assert_eq!([0, 1, 3].map(|scans| due(scans, 2000)), [21, 21, 31], "whichever are more");
    }
}
