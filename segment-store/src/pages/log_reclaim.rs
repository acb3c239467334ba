//! Frees the oldest log files: materializes the pages that depend on them, relocates the few remaining batches to the end of the
//! log, and writes a checkpoint after which the files can be recycled.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::wire::SegmentError;
use sextant_redo::{Batch, BatchError, SegmentId};

use crate::NodeError;
use crate::core::{Entry, LogAddress, PendingRecord, SegmentSlot};
use crate::metrics::METRICS;

use super::materialize_batch::{FIRST, PageFilter};
use super::materializer::Materializer;

/// The delay before retrying to free old log that was still needed.
pub(super) const PINNED_RETRY: Duration = Duration::from_secs(5);
/// The same delay while disk space is tight, when appends may be waiting for the file.
const PINNED_RETRY_TIGHT: Duration = Duration::from_millis(200);

impl Materializer {
    /// Whether the oldest log files were recently found to be still needed.
    pub(super) fn is_log_pinned(&self) -> bool {
        self.log.pinned_until.get().is_some_and(|at| self.context.host.now() < at)
    }

    /// Schedules old log to be freed when a segment's list of truncation ranges has grown too long. A range can be forgotten only
    /// after the log that it affects is freed, which would otherwise never happen for a volume that is often reopened but rarely
    /// written.
    pub(super) fn discard_log_of_many_ranges(&self) {
        if let Some(file) = self.segments.borrow().last_file_pinning_truncations() {
            self.discard_below.set(self.discard_below.get().max(file + 1));
        }
    }

    fn first_file_with_pending_records(&self) -> Option<u32> {
        self.segments.borrow().first_file_with_pending_records(0)
    }

    /// Frees log files from the oldest on, until a quarter of the log's budget is free.
    pub(super) async fn free_old_log(self: &Rc<Self>) -> Result<(), NodeError> {
        let options = self.context.space.options();
        let (first, active) = (self.log.first_needed_file(), self.log.hot.borrow().position().file);
        let files = options.log_budget_bytes / 4 / options.log_file_bytes;
        let for_space = if self.exceeded_bounds().log { first + 1 + files as u32 } else { first };
        let pinned = self.free_log_below(for_space.max(self.discard_below.get()).min(active)).await?;
        let retry = if self.context.space.is_tight() { PINNED_RETRY_TIGHT } else { PINNED_RETRY };
        self.log.pinned_until.set(pinned.then(|| self.context.host.now() + retry));
        Ok(())
    }

    /// Frees log until its files fit in the budget together with the spare file. Log that is still needed stays.
    pub(super) async fn free_idle_log(self: &Rc<Self>) -> Result<(), NodeError> {
        let active = self.log.hot.borrow().position().file;
        let goal = active.saturating_sub(self.context.options.idle_log_files_max() - 2);
        if goal > self.log.first_needed_file() && !self.pages.is_device_full() {
            self.free_log_below(goal).await?;
        }
        Ok(())
    }

    /// Frees the log below file `goal`, as far as it can. Returns true if some of it is still needed.
    async fn free_log_below(self: &Rc<Self>, goal: u32) -> Result<bool, NodeError> {
        let (first, active) = (self.log.first_needed_file(), self.log.hot.borrow().position().file);
        let mut pinned = false;
        loop {
            let oldest = self.first_file_with_pending_records().filter(|file| *file < goal);
            let stopped = self.context.has_failed() || self.pages.is_device_full();
            let Some(oldest) = oldest.filter(|_| !stopped) else { break };
            self.materialize_log_file(oldest).await?;
            self.relocate_batches(oldest).await;
            if self.first_file_with_pending_records().is_some_and(|file| file <= oldest) {
                // A reader holds an old read point, or the chain has a hole. The only option is to retry later.
                tracing::debug!(file = oldest, "cannot recycle a log file: it has unapplied records");
                pinned = true;
                break;
            }
        }
        pinned |= self.relocate_tail_log(goal).await;
        let needed = self.segments.borrow().oldest_file_needed().unwrap_or(active);
        let free_to = needed.min(goal);
        pinned |= goal > first && free_to <= first;
        if free_to > first {
            self.release_log(free_to).await?;
        }
        Ok(pinned)
    }

    /// Releases the log below `file`, which no segment needs any more: frees it, or retains it for the archive.
    async fn release_log(&self, file: u32) -> Result<(), NodeError> {
        if !self.log.hold.is_on() {
            return self.checkpointer.write(file).await.map(drop);
        }
        self.log.hold.release(file, &self.segments.borrow());
        if self.context.space.is_tight() || self.log.damage.has_file_below(file) {
            // The files cannot wait for the archive's usual interval.
            let segments = self.segments.borrow();
            let full = segments.segments().iter().filter(|(_, slot)| slot.segment.kind().is_full());
            full.for_each(|(id, _)| self.log.hold.request_archiving(*id));
        }
        self.free_released_log().await
    }

    /// Frees log that was retained for the archive, once it is archived or too much is retained.
    pub(super) async fn free_released_log(&self) -> Result<(), NodeError> {
        let hold = &self.log.hold;
        let (first, active) = {
            let log = self.log.hot.borrow();
            (log.first_file(), log.position().file)
        };
        if hold.released() <= first {
            return Ok(());
        }
        let free_to =
            hold.free_to(self.context.host.now(), first, &self.segments.borrow(), &self.context.options);
        if free_to <= first {
            return Ok(());
        }
        // As a safeguard, never free a log file that a segment still needs, even if it was released.
        let needed = self.segments.borrow().oldest_file_needed().unwrap_or(active);
        let free_to = free_to.min(needed);
        if free_to <= first || !self.checkpointer.write(free_to).await? {
            hold.mark_changed();
        }
        hold.recount_batches(&self.segments.borrow());
        Ok(())
    }

    /// Materializes every page that has pending records in log files up to `number`.
    async fn materialize_log_file(self: &Rc<Self>, number: u32) -> Result<(), NodeError> {
        let floor = LogAddress::new(number + 1, 0);
        // A page may have no pending records left when it is checked, because its map block was loaded or the log was truncated
        // meanwhile.
        let starts_there = |records: &[PendingRecord]| records.first().is_some_and(|r| r.batch < floor);
        self.materialize_matching(&starts_there).await?;
        if self.first_file_with_pending_records().is_some_and(|file| file <= number) {
            // Records that arrived out of order can put a later record of a page in the old file. The page then needs all its
            // earlier records too.
            let needs_it = |records: &[PendingRecord]| records.iter().any(|record| record.batch < floor);
            self.materialize_matching(&needs_it).await?;
        }
        Ok(())
    }

    /// Materializes every page whose pending records `filter` accepts.
    async fn materialize_matching(self: &Rc<Self>, filter: PageFilter<'_>) -> Result<(), NodeError> {
        let mut from = Some(FIRST);
        while let Some(at) = from
            && !self.context.has_failed()
            && !self.pages.is_device_full()
        {
            self.materialize_hot_if_due().await?;
            let batch;
            (batch, from) = self.select_pages(at, filter, self.batch_limits(usize::MAX)).await;
            self.materialize_batch(batch, false).await?;
        }
        Ok(())
    }

    /// Relocates the log that log-only (tail) segments retain in files below `goal`, if it is small. Returns
    /// true if some remains, because a full segment of the group does not have it yet or is unreachable.
    async fn relocate_tail_log(&self, goal: u32) -> bool {
        loop {
            let oldest = self.segments.borrow().oldest_file_needed().filter(|file| *file < goal);
            let Some(oldest) = oldest.filter(|_| !self.context.has_failed()) else { return false };
            self.relocate_batches(oldest).await;
            if self.segments.borrow().oldest_file_needed().is_some_and(|file| file <= oldest) {
                return true;
            }
        }
    }

    /// Returns the address and length of each batch in log files up to `number` that must be retained.
    fn batches_needed(&self, number: u32) -> BTreeMap<LogAddress, (SegmentId, u32)> {
        let segments = self.segments.borrow();
        if segments.oldest_file_needed().is_none_or(|file| file > number) {
            return BTreeMap::new();
        }
        let needed = |(id, slot): (&SegmentId, &SegmentSlot)| {
            let batches = slot.batches_needed(number).into_iter();
            batches.map(|(at, len)| (at, (*id, len))).collect::<Vec<_>>()
        };
        segments.segments().iter().flat_map(needed).collect()
    }

    /// Copies the batches that keep old log files from being freed to the end of the log, if they are few.
    /// Otherwise an idle volume's last batches, which are not yet known to be durable, would keep all later
    /// log from being freed. A damaged file's batches are copied regardless of their number.
    async fn relocate_batches(&self, number: u32) {
        let batches = self.batches_needed(number);
        let bytes: u64 = batches.values().map(|(_, len)| u64::from(*len)).sum();
        let damaged = number < self.discard_below.get();
        if batches.is_empty() || !damaged && bytes > self.context.options.log_file_bytes / 4 {
            return;
        }
        for (at, (segment, len)) in batches {
            let read = self.log.read_batch(at, len).await.and_then(|bytes| {
                let damaged = |error: BatchError| SegmentError::Damaged { what: error.to_string() };
                Batch::decode(&bytes).map_err(damaged)
            });
            match read {
                Ok(_) if !self.segments.borrow().is_current_incarnation(segment, at) => {}
                Ok(batch) => self.admission.queue.push(Some(Entry::Batch(batch)), None),
                Err(error) => {
                    METRICS.error("relocate");
                    tracing::error!(%error, "cannot relocate a batch; its log file is retained");
                    // This batch keeps the file from being freed, so do not wait for the other batches to be
                    // relocated.
                    return;
                }
            }
        }
        self.wait_until_relocated(number).await;
    }

    /// Waits until the relocated batches are durable. Gives up after a timeout, as on a slow or full device, or as soon as appends
    /// are delayed. The old copies then remain in use.
    async fn wait_until_relocated(&self, number: u32) {
        let host = &self.context.host;
        let deadline = host.now() + PINNED_RETRY;
        while self.segments.borrow().oldest_file_needed().is_some_and(|file| file <= number)
            && host.now() < deadline
            && !self.admission.is_holding()
        {
            host.sleep(Duration::from_millis(2)).await;
        }
    }
}
