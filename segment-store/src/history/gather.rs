//! What a run is made of, read here in the background: log that lies one behind the other on the disk, and images of pages as they
//! are now. The foreground comes first: this pauses for as long as it works.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use sextant_redo::wire::SegmentError;
use sextant_redo::{Lsn, PAGE_SIZE, Page, PageId, SegmentId};

use crate::core::{BLOCK_PAGES, StoredBatch};
use crate::log::NodeLog;

use super::desk::{HistoryError, RunLog, Swept};
use super::duty::{Known, RUN_BYTES};
use super::{Keeper, archivable, safe};

/// Log that is looked up and read at once: for so long no freed space is used again.
const PART_BYTES: u64 = 1 << 20;
/// Images made between two pauses.
const IMAGES_AT_ONCE: usize = 32;
/// Images that a run has of the sweep, at least and at most: 512 KiB to 32 MiB.
const SWEEP_PAGES: (u64, u64) = (64, 4096);
/// Runs in a day, in which a sweep is to come round.
const RUNS_A_SWEEP: u64 = 24 * 60;

impl Keeper {
    /// Reads as much of the log in `(after, up_to]` as one run takes.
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

    /// A page as it is now, and the LSN up to which it has everything.
    async fn image(&self, segment: SegmentId, page: PageId) -> Result<(Page, Lsn), SegmentError> {
        let complete = self.node.store().segments().get(&segment).map(|slot| safe(&slot.segment));
        let complete = complete.ok_or(SegmentError::UnknownSegment { segment })?;
        Ok((self.node.page_at(segment, page, complete).await?, complete))
    }

    /// Adds images of these pages to the run, up to the first that cannot be read. Says how many.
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
                    // Scrubbing finds it, too, and has a peer replace it.
                    Err(error) => {
                        tracing::warn!(segment = ?id, %page, %error, "a page cannot be archived yet");
                        break;
                    }
                }
            }
            let made = images.len();
            self.clerk.ask(move |desk| Box::pin(async move { desk.add_images(&images, of_sweep) })).await?;
            added += made;
            if made < some.len() {
                break;
            }
            // Somebody who waits for the archive is foreground, too.
            host.sleep(if self.node.log.hold.is_wanted(id) { Duration::ZERO } else { host.now() - began })
                .await;
        }
        Ok(added)
    }

    /// Adds images of the next pages in turn, and says which; `None` if it is not their time.
    pub(super) async fn sweep(
        &self,
        id: SegmentId,
        known: &Known,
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
                return Ok(Some(Swept { pages: start..end, is_round: true }));
            };
            (next, left) = (behind, left.saturating_sub(added.max(1)));
        }
        let pages: Range<PageId> = start..next;
        Ok((!pages.is_empty()).then_some(Swept { pages, is_round: false }))
    }

    /// As many pages as there are bytes of log, and enough to come round in a day. While runs are full the log comes first.
    fn pages_to_sweep(&self, id: SegmentId, known: &Known, log_bytes: u64) -> usize {
        let store = self.node.store();
        let blocks = store.segments().get(&id).map_or(0, |slot| slot.pages.map().numbers_from(0).count());
        let share = blocks as u64 * BLOCK_PAGES / RUNS_A_SWEEP;
        let with_log = if log_bytes < RUN_BYTES { log_bytes / PAGE_SIZE as u64 } else { 0 };
        let wanted = if known.needs_sweep { u64::MAX } else { share.max(with_log) };
        wanted.clamp(SWEEP_PAGES.0, SWEEP_PAGES.1) as usize
    }

    /// The pages from `from` on that were ever written, some of them, and where to go on.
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
                    let first = PageId(block.number * BLOCK_PAGES);
                    self.node.pages.load_block_of(segment, first).await?;
                }
            }
        }
    }
}

/// Reads batches from memory, or a stretch of the log at a time from the disk. They are copies: the buffers that they come in belong
/// to this thread. Whoever takes them checks them.
async fn read_batches(log: &NodeLog, batches: &[StoredBatch]) -> Result<Vec<Bytes>, HistoryError> {
    let read = log.read_batches(batches, async |run| log.read_stretch(run.first()?, run.last()?).await).await;
    let copy = |(bytes, batch): (Option<Bytes>, &StoredBatch)| {
        let unreadable = || SegmentError::Damaged { what: format!("hot log at {:?}", batch.at) };
        Ok(Bytes::copy_from_slice(&bytes.ok_or_else(unreadable)?))
    };
    read.into_iter().zip(batches).map(copy).collect()
}
