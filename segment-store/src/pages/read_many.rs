//! Builds the pages of a multi-page read.
//!
//! In a table scan, most pages have no pending records. Their images are fetched with one read per run of adjacent slots, and
//! served directly from the read buffer. The pages of a recently loaded table exist only in the log, where they are also adjacent.
//! Their records are fetched with a few reads, and each page is then built as for a single read.

use bytes::Bytes;
use sextant_redo::wire::{PageResult, SegmentError};
use sextant_redo::{PAGE_SIZE, SegmentId};

use crate::core::{PageBase, PagePlan, PendingRecord};
use crate::disk::{LocalFuture, join_all};
use crate::log;

use super::read::{PageReader, READS_AT_ONCE, WORKER_MIN_RECORDS};
use super::records::Records;
use super::store;

/// The maximum number of images per disk read, small enough not to delay a write for long. The task also yields after verifying
/// this many.
const RUN_PAGES: usize = 16;

/// The result for one page, and the metric label of the slowest place that its data came from, such as
/// "page_store".
pub(crate) type PageOutcome = (Result<PageResult, SegmentError>, &'static str);

/// An image in the page store, and the index of its plan.
type Stored = (PageBase, usize);

/// Sorts the images by slot and splits them into runs of adjacent slots, each of which takes one read.
fn runs(stored: &mut [Stored]) -> Vec<&[Stored]> {
    stored.sort_unstable_by_key(|(base, _)| base.slot);
    let side_by_side = stored.chunk_by(|(base, _), (next, _)| base.slot.0 + 1 == next.slot.0);
    side_by_side.flat_map(|run| run.chunks(RUN_PAGES)).collect()
}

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
        let mut stored = Vec::with_capacity(plans.len());
        for (n, plan) in plans.iter().enumerate() {
            let is_whole = plan.block.is_none() && plan.records.is_empty();
            stored.extend(plan.base.filter(|_| is_whole).map(|base| (base, n)));
            built.push((is_whole && plan.base.is_none()).then_some((Ok(PageResult::Zero), "zero")));
        }
        let (disk, file) = (&*self.pages.context.disk, self.pages.file());
        let runs = runs(&mut stored);
        let reads = runs.iter().map(|run| -> LocalFuture<'_, _> {
            Box::pin(store::read_slots(disk, file, run[0].0.slot, run.len()))
        });
        for (run, read) in runs.iter().zip(join_all(reads.collect()).await) {
            let Ok(images) = read.map(Bytes::from_owner) else { continue };
            for ((base, n), image) in run.iter().zip(0..) {
                let image = images.slice(image * PAGE_SIZE..(image + 1) * PAGE_SIZE);
                let checked = match image.first_chunk() {
                    Some(page) => store::check_image(page, plans[*n].page, *base),
                    None => continue,
                };
                built[*n] = Some((checked.map(|()| PageResult::Image(image)), "page_store"));
            }
            tokio::task::yield_now().await;
        }
        built
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::Lsn;

    use super::*;
    use crate::core::Slot;

    #[test]
    fn images_side_by_side_come_by_one_transfer_of_bounded_size() {
        let stored = |slots: &[u32]| -> Vec<Stored> {
            let base = |slot| PageBase { lsn: Lsn(1), slot: Slot(slot) };
            slots.iter().enumerate().map(|(n, slot)| (base(*slot), n)).collect()
        };
        let mut apart = stored(&[7, 5, 90, 6, 9, 9]);
        let places: Vec<Vec<usize>> =
            runs(&mut apart).iter().map(|run| run.iter().map(|(_, n)| *n).collect()).collect();
        assert_eq!(places, [vec![1, 3, 0], vec![4], vec![5], vec![2]]);
        let mut long = stored(&(0..RUN_PAGES as u32 + 1).collect::<Vec<_>>());
        assert_eq!(runs(&mut long).iter().map(|run| run.len()).collect::<Vec<_>>(), [RUN_PAGES, 1]);
        assert!(runs(&mut []).is_empty());
    }
}
