//! Archives the next run of a group, within the limits that all concurrent runs of a node share.

use sextant_redo::{Lsn, PAGE_SIZE, PgId, SegmentId, TruncationRange, VolumeId};
use tokio::sync::Semaphore;

use super::Archiver;
use super::archive_schedule::{ListSummary, RUN_BYTES};
use super::archive_writer::HistoryError;
use crate::metrics::METRICS;

/// The KiB of log and images in the runs that are being built: enough for two full runs.
const MEMORY_KIB: u32 = 256 << 10;
/// The most images of a sweep in one run: 32 MiB if nothing can be restored without them, and else 8 MiB.
const URGENT_SWEEP_PAGES: usize = 4096;
const SWEEP_PAGES: usize = 1024;
/// The most images in one run that merges have asked for. A full run of log can cause as many.
const OWED_PAGES: usize = 2048;
/// The limit of both kinds of images while a client waits for the run.
const AWAITED_PAGES: usize = 64;

pub(super) struct RunLimits {
    memory_kib: Semaphore,
    /// The runs that continue a sweep which can wait. They are few, so that they never delay the log.
    pub(super) sweeps: Semaphore,
    /// The tasks that read pages.
    pub(super) page_readers: Semaphore,
}

impl Default for RunLimits {
    fn default() -> RunLimits {
        let memory_kib = Semaphore::new(MEMORY_KIB as usize);
        RunLimits { memory_kib, sweeps: Semaphore::new(2), page_readers: Semaphore::new(2) }
    }
}

impl Archiver {
    pub(super) async fn ensure_encryption(&self, volume: VolumeId) -> Result<(), HistoryError> {
        self.worker
            .run_job(move |writer| Box::pin(async move { writer.ensure_encryption(volume).await }))
            .await
    }

    /// Archives the next run. Returns `None` if another node has taken over archiving.
    pub(super) async fn archive(
        &self,
        id: SegmentId,
        known: Option<ListSummary>,
    ) -> Result<Option<ListSummary>, HistoryError> {
        let (mut known, opening) = (known.ok_or(HistoryError::Superseded)?, self.opening_of(id));
        let hold = &self.node.log.hold;
        let sweep_permit = known.sweeps_from.and_then(|_| self.limits.sweeps.try_acquire().ok());
        self.check_next_run((id, opening), known.archived).await?;
        // The client that waits for this run will also rely on the earlier runs, so audit them first.
        if self.audit_due.get().is_some() && hold.is_wanted(id) {
            let Some(audited) = self.audit(id, &mut 0).await? else { return Ok(None) };
            known = audited;
        }
        self.ensure_encryption(id.volume).await?;
        let written = self.write_run((id, opening), &known, sweep_permit.is_some()).await;
        drop(sweep_permit);
        let Ok(Some((archived, log_bytes))) = written else {
            let job = self.worker.run_job(move |writer| {
                writer.discard_draft(id);
                Box::pin(std::future::ready(Ok(None)))
            });
            return written.and(job.await);
        };
        let is_behind = log_bytes >= RUN_BYTES || hold.is_wanted(id);
        // Record the progress now, even if the remaining steps fail.
        self.set_compared(id, archived);
        self.rollback.borrow_mut().newest = Some(id);
        if log_bytes < RUN_BYTES {
            hold.clear_request(id);
        }
        if id.pg == PgId(0) {
            self.follow_volume_chain(id).await?;
        }
        self.maintain(id, is_behind).await
    }

    /// Builds, stores and lists a run. Returns the archived LSN and the run's bytes of log, or `None` if the
    /// newest list must be read again.
    async fn write_run(
        &self,
        (id, opening): (SegmentId, Option<TruncationRange>),
        known: &ListSummary,
        may_sweep: bool,
    ) -> Result<Option<(Lsn, u64)>, HistoryError> {
        let backlog = self.schedules.borrow().get(&id).and_then(|schedule| self.backlog(id, schedule));
        let Some(backlog) = backlog else { return Ok(None) };
        let unless_awaited = |pages: usize| if backlog.is_wanted { AWAITED_PAGES } else { pages };
        let sweep_pages = match (known.needs_sweep, may_sweep) {
            (true, _) => URGENT_SWEEP_PAGES,
            (false, true) => unless_awaited(SWEEP_PAGES),
            (false, false) => 0,
        };
        let limit = unless_awaited(OWED_PAGES);
        let owed = self
            .worker
            .run_job(move |writer| Box::pin(async move { Ok(writer.take_owed_images(id, limit)) }));
        let owed = owed.await?;
        // The images of busy pages are at most twice as large as the log.
        let kib = (3 * backlog.bytes + ((sweep_pages + owed.len()) * PAGE_SIZE) as u64) >> 10;
        let _memory = self.limits.memory_kib.acquire_many(kib.min(MEMORY_KIB.into()) as u32).await;
        let log = self.read_log(id, known.archived, backlog.end).await?;
        let log_bytes = log.bytes();
        let busy = self.worker.run_job(move |writer| Box::pin(async move { writer.begin(id, &log) })).await;
        if matches!(busy, Err(HistoryError::Batch(_))) {
            self.locate_damage(id, known.archived, log_bytes).await?;
        }
        let mut pages = [busy?, owed].concat();
        pages.sort_unstable();
        pages.dedup();
        self.add_images(id, &pages, false).await?;
        let swept = self.sweep(id, known, sweep_pages).await?;
        if log_bytes == 0 && swept.is_none() {
            return Err(HistoryError::Stuck);
        }
        // The run may hold log of an opening that has not been compared with the archive.
        if self.opening_of(id) != opening {
            return Ok(None);
        }
        let finish =
            self.worker.run_job(move |writer| Box::pin(async move { writer.finish(id, swept).await }));
        let (made, bytes) = finish.await?;
        METRICS.archive_written.inc_by(bytes);
        Ok(made.map(|made| (made.archived, log_bytes)))
    }
}
