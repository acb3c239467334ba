//! Gathers the contents of a new archive run in the background: log, and current page images. To favor
//! foreground work, the task sleeps for as long as it has spent building images.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use sextant_history::retention::PageSample;
use sextant_redo::wire::SegmentError;
use sextant_redo::{Lsn, Page, PageId, SegmentId};

use super::archive_schedule::{ListSummary, RUN_BYTES};
use super::archive_writer::{HistoryError, RunLog, Swept};
use super::{Archiver, archivable, archivable_lsn};
use crate::core::{PAGES_PER_BLOCK, StoredBatch};
use crate::log::NodeLog;

/// The bytes of log read while holding one pin. A pin prevents freed disk space from being reused, so it is held only briefly.
const PART_BYTES: u64 = 1 << 20;
/// The number of page images built between pauses.
const IMAGES_AT_ONCE: usize = 32;
/// The number of pages in a sample of a group, and about how many blocks of its page map they come from.
const SAMPLE_PAGES: usize = 256;
const SAMPLE_BLOCKS: usize = 64;

impl Archiver {
    /// Reads the log in `(after, up_to]`, up to the size of one run.
    pub(super) async fn read_log(
        &self,
        id: SegmentId,
        after: Lsn,
        up_to: Lsn,
    ) -> Result<RunLog, HistoryError> {
        let (mut log, mut reached, mut bytes) = (RunLog::default(), after, 0);
        while bytes < RUN_BYTES {
            let _pin = self.node.pages.pins.pin();
            let mut part = self.next_batches(id, reached)?;
            part.retain(|batch| batch.last <= up_to);
            let Some(last) = part.last() else { break };
            reached = last.last;
            let read = read_batches(&self.node.log, &part).await?;
            bytes += read.iter().map(|batch| batch.len() as u64).sum::<u64>();
            log.batches.extend(read.into_iter().zip(part.iter().map(|batch| batch.last)));
        }
        Ok(log)
    }

    /// Verifies `bytes` of the log after `after`, batch by batch. A read that fails lists its file for repair.
    pub(super) async fn locate_damage(
        &self,
        id: SegmentId,
        mut after: Lsn,
        mut bytes: u64,
    ) -> Result<(), HistoryError> {
        while bytes > 0 {
            let _pin = self.node.pages.pins.pin();
            let part = self.next_batches(id, after)?;
            let Some(last) = part.last() else { break };
            after = last.last;
            for batch in part {
                self.node.log.read_batch(batch.at, batch.len).await?;
                bytes = bytes.saturating_sub(batch.len.into());
            }
        }
        Ok(())
    }

    fn next_batches(&self, id: SegmentId, after: Lsn) -> Result<Vec<StoredBatch>, HistoryError> {
        let store = self.node.store();
        let segment = &store.segments().get(&id).ok_or(HistoryError::Freed)?.segment;
        if segment.chain().log_start() > after {
            return Err(HistoryError::Freed);
        }
        let (mut part, mut bytes) = (Vec::new(), 0);
        for batch in archivable(segment, after) {
            part.push(*batch);
            bytes += u64::from(batch.len);
            if bytes >= PART_BYTES {
                break;
            }
        }
        Ok(part)
    }

    /// Builds the current image of a page. Also returns the LSN up to which it contains all records.
    async fn image(&self, segment: SegmentId, page: PageId) -> Result<(Page, Lsn), SegmentError> {
        let complete = self.node.store().segments().get(&segment).map(|slot| archivable_lsn(&slot.segment));
        let complete = complete.ok_or(SegmentError::UnknownSegment { segment })?;
        Ok((self.node.page_at(segment, page, complete).await?, complete))
    }

    /// Builds the images of a few pages, stopping at the first unreadable one, and then pauses.
    async fn images(&self, id: SegmentId, pages: &[PageId]) -> Vec<(Page, Lsn)> {
        let (host, _reading) = (&self.node.context.host, self.limits.page_readers.acquire().await);
        let (began, mut images) = (host.now(), Vec::with_capacity(pages.len()));
        for page in pages {
            match self.image(id, *page).await {
                Ok(image) => images.push(image),
                // The failed read has listed the page for repair.
                Err(error) => {
                    tracing::warn!(segment = ?id, %page, %error, "cannot read a page to archive it");
                    break;
                }
            }
        }
        // The task does not pause while a client waits for the archive, or while the archive is far behind.
        let (hold, first) = (&self.node.log.hold, self.node.log.hot.borrow().first_file());
        let is_urgent = hold.is_wanted(id) || hold.holds_much_log(first, &self.node.context.options);
        host.sleep(if is_urgent { Duration::ZERO } else { host.now() - began }).await;
        images
    }

    /// Adds images of `pages` to the run, stopping at the first unreadable page. Returns the number added.
    pub(super) async fn add_images(
        &self,
        id: SegmentId,
        pages: &[PageId],
        of_sweep: bool,
    ) -> Result<usize, HistoryError> {
        let mut added = 0;
        for some in pages.chunks(IMAGES_AT_ONCE) {
            let images = self.images(id, some).await;
            let made = images.len();
            self.worker
                .run_job(move |writer| Box::pin(async move { writer.add_images(id, &images, of_sweep) }))
                .await?;
            added += made;
            if made < some.len() {
                break;
            }
        }
        Ok(added)
    }

    /// Adds images of the sweep's next pages to the run, and returns their range. Returns `None` if no sweep is due or it made no
    /// progress.
    pub(super) async fn sweep(
        &self,
        id: SegmentId,
        known: &ListSummary,
        limit: usize,
    ) -> Result<Option<Swept>, HistoryError> {
        let Some(start) = known.sweeps_from else { return Ok(None) };
        let (mut next, mut left) = (start, limit);
        while left > 0 {
            let Ok((pages, behind)) = self.pages_from(id, next, left).await else { break };
            let added = self.add_images(id, &pages, true).await?;
            if let Some(unread) = pages.get(added) {
                next = *unread;
                break;
            }
            let Some(behind) = behind else {
                let end = pages.last().map_or(next, |last| PageId(last.0 + 1));
                return Ok(Some(Swept { pages: start..end, is_complete: true }));
            };
            (next, left) = (behind, left.saturating_sub(added.max(1)));
        }
        let pages: Range<PageId> = start..next;
        Ok((!pages.is_empty()).then_some(Swept { pages, is_complete: false }))
    }

    /// Reads evenly spaced pages of a group. Returns `None` if one is unreadable.
    pub(super) async fn sample_pages(&self, id: SegmentId) -> Option<PageSample> {
        let blocks: Vec<u64> =
            self.node.store().segments().get(&id)?.pages.map().block_numbers_from(0).collect();
        // Each listed page stands for `stride` pages: either blocks are skipped, or pages within a block.
        let stride = blocks.len().div_ceil(SAMPLE_BLOCKS).max(1);
        let (mut listed, mut next) = (Vec::new(), Some(PageId(0)));
        while let Some(from) = next {
            let (pages, after) = self.pages_from(id, from, PAGES_PER_BLOCK as usize).await.ok()?;
            let at = pages.first().and_then(|first| blocks.binary_search(&(first.0 / PAGES_PER_BLOCK)).ok());
            let skips_to = at.filter(|_| stride > 1).and_then(|at| blocks.get(at + stride));
            listed.extend(pages.into_iter().step_by(if skips_to.is_some() { 1 } else { stride }));
            next = skips_to.map(|block| PageId(block * PAGES_PER_BLOCK)).or(after);
        }
        let count = listed.len().min(SAMPLE_PAGES);
        // A fixed step could see only one of two tables whose pages alternate.
        let jitter = |n: usize| crc32c::crc32c(&n.to_le_bytes()) as usize % listed.len();
        let chosen: Vec<PageId> =
            (0..count).map(|n| listed[(n * listed.len() + jitter(n)) / count]).collect();
        let mut pages = Vec::with_capacity(count);
        for some in chosen.chunks(IMAGES_AT_ONCE) {
            pages.extend(self.images(id, some).await.into_iter().map(|(page, _)| page));
        }
        (pages.len() == count).then_some(PageSample { total_pages: (listed.len() * stride) as u64, pages })
    }

    /// Returns up to `limit` existing pages starting at `from`, and the page to continue at.
    async fn pages_from(
        &self,
        segment: SegmentId,
        from: PageId,
        limit: usize,
    ) -> Result<(Vec<PageId>, Option<PageId>), SegmentError> {
        loop {
            let listed = {
                let store = self.node.store();
                let slot = store.segments().get(&segment).ok_or(SegmentError::UnknownSegment { segment })?;
                slot.pages.pages_from(from, limit)
            };
            match listed {
                Ok(listed) => return Ok(listed),
                Err(block) => {
                    let first = PageId(block.number * PAGES_PER_BLOCK);
                    self.node.pages.load_block_of(segment, first).await?;
                }
            }
        }
    }
}

/// Reads batches from the cache, or from disk in large sequential reads. Returns copies, because the read buffers belong to this
/// thread. The caller must verify the checksums.
async fn read_batches(log: &NodeLog, batches: &[StoredBatch]) -> Result<Vec<Bytes>, HistoryError> {
    let read = log
        .read_batches(batches, async |run| log.read_span_in_background(run.first()?, run.last()?).await)
        .await;
    let copy = |(bytes, batch): (Option<Bytes>, &StoredBatch)| {
        let unreadable = || {
            log.damage.add_file(batch.at.file());
            SegmentError::Damaged { what: format!("unreadable hot log at {:?}", batch.at) }
        };
        Ok(Bytes::copy_from_slice(&bytes.ok_or_else(unreadable)?))
    };
    read.into_iter().zip(batches).map(copy).collect()
}
