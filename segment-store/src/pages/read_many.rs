//! Builds the pages of a multi-page read.
//!
//! In a table scan, most pages have no pending records. Their images are fetched with one read for adjacent slots.
//! The pages of a recently loaded table exist only in the log, where they are also adjacent.
//! Their records are fetched with a few reads, and each page is then built as for a single read.

use sextant_redo::SegmentId;
use sextant_redo::wire::{PageResult, SegmentError};

use crate::core::{PageBase, PagePlan, PendingRecord, Slot};
use crate::disk::{LocalFuture, join_all};
use crate::log;

use super::codec;
use super::read::{PageReader, READS_AT_ONCE, WORKER_MIN_RECORDS};
use super::records::Records;
use super::store::Priority;

/// The number of images to decode before yielding to appends. The worker thread is not used for this, because
/// the read would wait for its backlog of compression.
const DECODED_AT_ONCE: usize = 8;

/// The result for one page, and the metric label of the slowest place that its data came from, such as
/// "page_store".
pub(crate) type PageOutcome = (Result<PageResult, SegmentError>, &'static str);

impl PageReader {
    /// Builds the pages in plan order, with their checksums set. The caller must hold a pin taken before the plans were made.
    pub(crate) async fn build_pages(&self, segment: SegmentId, mut plans: Vec<PagePlan>) -> Vec<PageOutcome> {
        self.pages.resolve_plans(segment, &mut plans).await;
        let mut built = self.read_images(&plans).await;
        let left: Vec<_> = plans.into_iter().enumerate().filter(|(n, _)| built[*n].is_none()).collect();
        let records = self.read_records(segment, left.iter().map(|(_, plan)| plan).collect()).await;
        let singly = left.into_iter().zip(records).map(|((n, plan), records)| -> LocalFuture<'_, _> {
            Box::pin(async move {
                match plan.block {
                    None => (n, self.build_with_records(plan, records, WORKER_MIN_RECORDS).await),
                    Some(_) => (n, self.build_page(segment, plan).await),
                }
            })
        });
        for (n, (page, source)) in join_all(singly.collect()).await {
            built[n] = Some((page.map(|page| PageResult::Image(page.into_bytes())), source));
        }
        built.into_iter().flatten().collect()
    }

    /// Collects each page's records, with a metric label for where they were found. Records that cannot be
    /// read are left out.
    async fn read_records(&self, segment: SegmentId, plans: Vec<&PagePlan>) -> Vec<(Records, &'static str)> {
        let mut all: Vec<_> =
            plans.iter().map(|plan| (self.records_in_memory(segment, plan), "memory")).collect();
        let of_page = |(page, (records, _)): (usize, &(Records, _))| {
            records.missing().into_iter().map(move |n| (page, n))
        };
        let mut missing: Vec<(usize, usize)> = all.iter().enumerate().flat_map(of_page).collect();
        missing.sort_unstable_by_key(|(page, n)| plans[*page].records[*n].address());
        let wanted: Vec<PendingRecord> = missing.iter().map(|(page, n)| plans[*page].records[*n]).collect();
        for runs in log::runs::runs(&wanted).chunks(READS_AT_ONCE) {
            let reads = runs
                .iter()
                .map(|run| -> LocalFuture<'_, _> { Box::pin(self.log.read_run(&wanted[run.clone()])) });
            for (run, bytes) in runs.iter().zip(join_all(reads.collect()).await) {
                let Some(bytes) = bytes else { continue };
                for ((page, n), record) in missing[run.clone()].iter().zip(&wanted[run.clone()]) {
                    let (records, source) = &mut all[*page];
                    records.put(
                        [(*n, record)],
                        bytes.slice((record.address().0 - wanted[run.start].address().0) as usize..),
                    );
                    *source = "log";
                }
            }
        }
        all
    }

    /// Returns the pages that need no replay: zero pages, and images without pending records. The pages of a failed read are left
    /// as `None`, since the failure does not identify a bad page.
    async fn read_images(&self, plans: &[PagePlan]) -> Vec<Option<PageOutcome>> {
        let mut built: Vec<Option<PageOutcome>> = Vec::with_capacity(plans.len());
        let mut stored: Vec<(PageBase, usize)> = Vec::with_capacity(plans.len());
        for (n, plan) in plans.iter().enumerate() {
            let is_whole = plan.block.is_none() && plan.records.is_empty();
            stored.extend(plan.base.filter(|_| is_whole).map(|base| (base, n)));
            built.push((is_whole && plan.base.is_none()).then_some((Ok(PageResult::Zero), "zero")));
        }
        let slots: Vec<[Slot; 2]> = stored.iter().map(|(base, _)| base.slots()).collect();
        let reads = self.pages.read_slots(&slots, Priority::Foreground).await;
        for (done, ((base, n), read)) in (1usize..).zip(stored.into_iter().zip(reads)) {
            if read.is_ok() {
                let image = codec::decode(read, plans[n].page, base);
                built[n] = Some((image.map(|image| PageResult::Image(image.into_bytes())), "page_store"));
            }
            if done.is_multiple_of(DECODED_AT_ONCE) {
                tokio::task::yield_now().await;
            }
        }
        built
    }
}
