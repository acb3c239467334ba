//! Chooses the pages to materialize when the log or the record index exceeds its limit, and reads their records back together.
//!
//! An image costs one 8 KiB write whether it includes one new record or thirty, so it includes all pending
//! records of its page, not only those in the oldest log. Those records are spread over the whole log. Pages
//! are therefore materialized in batches, each as large as memory allows for its records, and one pass over
//! the log reads the records of the whole batch.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Bound, Range};
use std::rc::Rc;

use bytes::Bytes;
use sextant_redo::{PageId, PgId, SegmentId, VolumeId};

use crate::NodeError;
use crate::core::{PendingRecord, SegmentSlot, records_up_to};
use crate::disk::{LocalFuture, join_all};
use crate::host;
use crate::log::LogCache;
use crate::log::runs::{Limits, runs_within};

use super::materializer::Materializer;
use super::record_readback::PageRecordsBuilder;

/// The number of pages to scan before yielding to other tasks.
const PAGES_A_STEP: usize = 1024;
/// The number of records to copy before yielding to other tasks.
const RECORDS_A_STEP: usize = 4096;
/// The limits for one log read that serves many pages. It is small because a log write queues behind all reads in flight.
const STRETCH: Limits = Limits { gap_bytes: 64 << 10, bytes: 256 << 10 };
/// The number of concurrent log reads while appends are not being throttled.
const STRETCHES_AT_ONCE: usize = 2;
/// The number of concurrent log reads while appends are being throttled.
const STRETCHES_AT_ONCE_URGENT: usize = 4;
/// Pages with at least this many pending records share the last bucket of the histogram.
const LONGEST: usize = 256;

/// A page of a segment.
pub(super) type PageKey = (SegmentId, PageId);
/// Decides from a page's materializable records whether to materialize it.
pub(super) type PageFilter<'a> = &'a dyn Fn(&[PendingRecord]) -> bool;

/// The lowest page key, from which scans start.
pub(super) const FIRST: PageKey = (SegmentId { volume: VolumeId(0), pg: PgId(0) }, PageId(0));

/// The size limits of a batch of pages to materialize.
#[derive(Debug, Clone, Copy)]
pub(super) struct BatchLimits {
    /// The maximum number of pending records that the batch applies.
    pub(super) records: usize,
    /// The total size of those records, which are all in memory at once.
    pub(super) bytes: u64,
}

/// A set of pages that are materialized together.
#[derive(Debug, Default)]
pub(super) struct PageBatch {
    pub(super) pages: Vec<PageKey>,
    records: Vec<PageRecord>,
    bytes: u64,
}

/// A pending record and the index of its page in the batch.
#[derive(Debug, Clone, Copy)]
struct PageRecord {
    record: PendingRecord,
    page: u32,
}

impl std::borrow::Borrow<PendingRecord> for PageRecord {
    fn borrow(&self) -> &PendingRecord {
        &self.record
    }
}

impl PageBatch {
    fn add(&mut self, page: PageKey, records: &[PendingRecord]) {
        let number = self.pages.len() as u32;
        self.records.extend(records.iter().map(|record| PageRecord { record: *record, page: number }));
        self.bytes += records.iter().map(|record| u64::from(record.len)).sum::<u64>();
        self.pages.push(page);
    }

    fn is_full(&self, limits: BatchLimits) -> bool {
        self.bytes >= limits.bytes || self.records.len() >= limits.records
    }
}

/// Calls `visit` for a bounded number of pages starting at `from`, with their materializable records, until it returns false.
/// Returns the page to continue at, or `None` at the end.
fn scan_pages<'a>(
    segments: &'a BTreeMap<SegmentId, SegmentSlot>,
    from: PageKey,
    failed: &BTreeSet<PageKey>,
    mut visit: impl FnMut(PageKey, &'a [PendingRecord]) -> bool,
) -> Option<PageKey> {
    let (segment, slot) = segments.range(from.0..).next()?;
    let start = if *segment == from.0 { from.1 } else { PageId(0) };
    let cap = slot.segment.materialize_limit();
    for (looked_at, (page, chain)) in slot.pages.pending_from(start).enumerate() {
        let at = (*segment, page);
        let ready = records_up_to(chain, cap);
        if looked_at == PAGES_A_STEP {
            return Some(at);
        }
        if !ready.is_empty() && !failed.contains(&at) && !visit(at, ready) {
            return Some(at);
        }
    }
    let behind = segments.range((Bound::Excluded(*segment), Bound::Unbounded)).next();
    behind.map(|(segment, _)| (*segment, PageId(0)))
}

impl Materializer {
    /// Whether a volume whose appends are delayed has a page with records that can be materialized.
    pub(super) fn has_ready_page(&self) -> bool {
        let volumes = self.admission.congested_volumes();
        let (segments, failed) = (self.segments.borrow(), self.failed_pages.pages());
        segments.segments().iter().filter(|(id, _)| volumes.contains(&id.volume)).any(|(id, slot)| {
            let limit = slot.segment.materialize_limit();
            let mut pages = slot.pages.pending_from(PageId(0));
            pages.any(|(page, chain)| {
                !records_up_to(chain, limit).is_empty() && !failed.contains(&(*id, page))
            })
        })
    }

    /// Selects a batch of pages that `filter` accepts, starting at `from`. Also returns the page to continue at, or `None` at the
    /// end.
    pub(super) async fn select_pages(
        &self,
        from: PageKey,
        filter: PageFilter<'_>,
        limits: BatchLimits,
    ) -> (PageBatch, Option<PageKey>) {
        let mut batch = PageBatch::default();
        let mut from = Some(from);
        while let Some(at) = from
            && !batch.is_full(limits)
        {
            from = {
                let segments = self.segments.borrow();
                scan_pages(segments.segments(), at, &self.failed_pages.pages(), |page, records| {
                    if batch.is_full(limits) {
                        return false;
                    }
                    if filter(records) {
                        batch.add(page, records);
                    }
                    true
                })
            };
            // Yield, because this thread also serves requests.
            tokio::task::yield_now().await;
        }
        (batch, from)
    }

    /// Builds a batch from a prefix of `pages`, up to the limits. Also returns the length of that prefix.
    pub(super) fn take_pages(&self, pages: &[PageKey], limits: BatchLimits) -> (PageBatch, usize) {
        let (mut batch, mut taken) = (PageBatch::default(), 0);
        let segments = self.segments.borrow();
        for (segment, page) in pages {
            if batch.is_full(limits) {
                break;
            }
            taken += 1;
            let Some(slot) = segments.segments().get(segment) else { continue };
            let records = slot.pages.pending_up_to(*page, slot.segment.materialize_limit());
            if !records.is_empty() {
                batch.add((*segment, *page), records);
            }
        }
        (batch, taken)
    }

    /// Selects the pages on which the most records are pending: their images free the most memory for each write.
    pub(super) async fn select_longest_chains(&self, limits: BatchLimits) -> PageBatch {
        let mut lengths = Lengths::default();
        let mut from = Some(FIRST);
        while let Some(at) = from {
            from = {
                let segments = self.segments.borrow();
                scan_pages(segments.segments(), at, &self.failed_pages.pages(), |_, records| {
                    lengths.add(records);
                    true
                })
            };
            tokio::task::yield_now().await;
        }
        let shortest = lengths.shortest_within(limits);
        self.select_pages(FIRST, &|records| records.len() >= shortest, limits).await.0
    }

    /// Reads a batch's records and groups them contiguously by page. Cached records are copied first, because they could be
    /// evicted during the disk reads. Records that cannot be read here are read individually later.
    pub(super) async fn read_records(
        self: &Rc<Self>,
        batch: &mut PageBatch,
        urgent: bool,
    ) -> Result<(), NodeError> {
        let (records, pages) = (std::mem::take(&mut batch.records), batch.pages.len());
        let sort = move || sort_by_address(records, pages);
        let (records, mut builders) = host::run_on_worker(&*self.context.host, sort).await;
        let oldest = self.log.cache.borrow().oldest_address().unwrap_or_default();
        let (on_disk, in_memory) = records.split_at(records.partition_point(|of| of.record.batch < oldest));
        for some in in_memory.chunks(RECORDS_A_STEP) {
            copy_cached_records(&mut builders, some, &self.log.cache.borrow());
            tokio::task::yield_now().await;
        }
        let at_once = if urgent { STRETCHES_AT_ONCE_URGENT } else { STRETCHES_AT_ONCE };
        for stretches in runs_within(on_disk, STRETCH).chunks(at_once) {
            self.materialize_hot_if_due().await?;
            let read = |stretch: &Range<usize>| -> LocalFuture<'_, _> {
                let records = &on_disk[stretch.clone()];
                Box::pin(async move { (records, self.read_stretch(records).await) })
            };
            for (records, bytes) in join_all(stretches.iter().map(read).collect()).await {
                if let Some(bytes) = bytes {
                    copy_records(&mut builders, records, &bytes);
                }
            }
        }
        let pages = batch.pages.iter().copied().zip(builders);
        let read_back = pages.map(|(page, builder)| (page, Rc::new(builder.finish()))).collect();
        self.reader.read_back.replace(read_back);
        Ok(())
    }

    async fn read_stretch(&self, records: &[PageRecord]) -> Option<Bytes> {
        self.log.read_span_in_background(&records.first()?.record, &records.last()?.record).await
    }
}

/// A histogram of pending records and bytes by chain length, which is the number of records pending on a page.
#[derive(Debug)]
struct Lengths([BatchLimits; LONGEST + 1]);

impl Default for Lengths {
    fn default() -> Lengths {
        Lengths([BatchLimits { records: 0, bytes: 0 }; LONGEST + 1])
    }
}

impl Lengths {
    fn add(&mut self, chain: &[PendingRecord]) {
        let of = &mut self.0[chain.len().min(LONGEST)];
        of.records += chain.len();
        of.bytes += chain.iter().map(|record| u64::from(record.len)).sum::<u64>();
    }

    /// Returns how many pending records a page needs in order to be selected. The threshold is chosen so that
    /// the pages with the most records fill `limits`, and is 1 if all pages fit.
    fn shortest_within(&self, limits: BatchLimits) -> usize {
        let (mut records, mut bytes) = (0, 0);
        for (length, of) in self.0.iter().enumerate().rev() {
            records += of.records;
            bytes += of.bytes;
            if records >= limits.records || bytes >= limits.bytes {
                return length.max(1);
            }
        }
        1
    }
}

/// Sorts records by log address, and creates a builder for each page with enough capacity for its records.
fn sort_by_address(mut records: Vec<PageRecord>, pages: usize) -> (Vec<PageRecord>, Vec<PageRecordsBuilder>) {
    let mut sizes = vec![(0, 0); pages];
    for PageRecord { record, page } in &records {
        let (count, bytes) = &mut sizes[*page as usize];
        *count += 1;
        *bytes += record.len as usize;
    }
    records.sort_unstable_by_key(|of| of.record.address());
    let builder = |(records, bytes)| PageRecordsBuilder::with_capacity(records, bytes);
    (records, sizes.into_iter().map(builder).collect())
}

/// Copies each record from `bytes` into its page's builder. `bytes` must start at the first record.
fn copy_records(builders: &mut [PageRecordsBuilder], records: &[PageRecord], bytes: &Bytes) {
    let Some(start) = records.first().map(|first| first.record.address().0) else { return };
    for PageRecord { record, page } in records {
        let (from, len) = ((record.address().0 - start) as usize, record.len as usize);
        builders[*page as usize].push(record.address(), &bytes[from..from + len]);
    }
}

fn copy_cached_records(builders: &mut [PageRecordsBuilder], records: &[PageRecord], cache: &LogCache) {
    for PageRecord { record, page } in records {
        if let Some(bytes) = cache.get(record.address(), record.len) {
            builders[*page as usize].push(record.address(), &bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::Lsn;

    use super::*;
    use crate::core::LogAddress;

    fn chain(len: usize) -> Vec<PendingRecord> {
        let record = |n: usize| PendingRecord {
            lsn: Lsn(n as u64 + 1),
            batch: LogAddress::new(1, 4096),
            batch_len: 1000,
            offset: 40,
            len: 10,
            crc: 0,
        };
        (0..len).map(record).collect()
    }

    #[test]
    fn the_longest_chains_fill_the_limits() {
        let mut lengths = Lengths::default();
        for len in [1, 1, 2, 5, 9, 1000] {
            lengths.add(&chain(len));
        }
        let shortest = |records, bytes| lengths.shortest_within(BatchLimits { records, bytes });
        assert_eq!(shortest(1, u64::MAX), LONGEST, "all very long ones are one");
        assert_eq!(shortest(1001, u64::MAX), 9);
        assert_eq!(shortest(1010, u64::MAX), 5);
        assert_eq!(shortest(usize::MAX, 10_091), 5, "whichever is reached first");
        assert_eq!(shortest(1018, u64::MAX), 1);
        assert_eq!(shortest(usize::MAX, u64::MAX), 1, "all there are, and none that is empty");
    }
}
