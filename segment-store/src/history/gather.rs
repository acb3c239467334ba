//! Gathers the contents of a new archive run in the background: log, and current page images. To favor
//! foreground work, the task sleeps for as long as it has spent building images.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use sextant_redo::wire::SegmentError;
use sextant_redo::{Lsn, PAGE_SIZE, Page, PageId, SegmentId};

use super::archive_schedule::{ListSummary, RUN_BYTES};
use super::archive_writer::{HistoryError, RunLog, Swept};
use super::{Archiver, archivable, archivable_lsn};
use crate::core::{PAGES_PER_BLOCK, StoredBatch};
use crate::log::NodeLog;

/// The bytes of log read while holding one pin. A pin prevents freed disk space from being reused, so it is held only briefly.
const PART_BYTES: u64 = 1 << 20;
/// The number of page images built between pauses.
const IMAGES_AT_ONCE: usize = 32;
/// The minimum and maximum number of page images that a sweep (the pass over all pages) adds to one run: 512
/// KiB to 32 MiB.
const SWEEP_PAGES: (u64, u64) = (64, 4096);
/// The number of runs within which a sweep (a pass that archives an image of every page) should complete: one day's worth.
const RUNS_A_SWEEP: u64 = 24 * 60;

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

    /// Adds images of `pages` to the run, stopping at the first unreadable page. Returns the number added.
    pub(super) async fn add_images(
        &self,
        id: SegmentId,
        pages: &[PageId],
        of_sweep: bool,
    ) -> Result<usize, HistoryError> {
        let (host, mut added) = (&self.node.context.host, 0);
        for some in pages.chunks(IMAGES_AT_ONCE) {
            let began = host.now();
            let mut images = Vec::with_capacity(some.len());
            for page in some {
                match self.image(id, *page).await {
                    Ok(image) => images.push(image),
                    // The failed read has listed the page for repair.
                    Err(error) => {
                        tracing::warn!(segment = ?id, %page, %error, "cannot read a page to archive it");
                        break;
                    }
                }
            }
            let made = images.len();
            self.worker
                .run_job(move |writer| Box::pin(async move { writer.add_images(&images, of_sweep) }))
                .await?;
            added += made;
            if made < some.len() {
                break;
            }
            // Do not throttle while a client is waiting for the archive.
            host.sleep(if self.node.log.hold.is_wanted(id) { Duration::ZERO } else { host.now() - began })
                .await;
        }
        Ok(added)
    }

    /// Adds images of the sweep's next pages to the run, and returns their range. Returns `None` if no sweep is due or it made no
    /// progress.
    pub(super) async fn sweep(
        &self,
        id: SegmentId,
        known: &ListSummary,
        log_bytes: u64,
    ) -> Result<Option<Swept>, HistoryError> {
        let Some(start) = known.sweeps_from else { return Ok(None) };
        let (mut next, mut left) = (start, self.pages_to_sweep(id, known, log_bytes));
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

    /// Returns how many sweep images to put in the next run, within [`SWEEP_PAGES`]. The minimum is the
    /// number that completes the sweep in a day. Unless the run is already full of log, it gets at least as
    /// many bytes of images as of log.
    fn pages_to_sweep(&self, id: SegmentId, known: &ListSummary, log_bytes: u64) -> usize {
        let store = self.node.store();
        let blocks =
            store.segments().get(&id).map_or(0, |slot| slot.pages.map().block_numbers_from(0).count());
        let share = blocks as u64 * PAGES_PER_BLOCK / RUNS_A_SWEEP;
        let with_log = if log_bytes < RUN_BYTES { log_bytes / PAGE_SIZE as u64 } else { 0 };
        let wanted = if known.needs_sweep { u64::MAX } else { share.max(with_log) };
        wanted.clamp(SWEEP_PAGES.0, SWEEP_PAGES.1) as usize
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
