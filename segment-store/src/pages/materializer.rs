//! The background task that turns log into page images. It materializes pages with many pending records ([`super::hot`]). When the
//! log exceeds its budget, it materializes the pages that depend on the oldest files, so that those can be recycled after a
//! checkpoint ([`super::log_reclaim`]). When the record index is more than 5/8 full, it materializes the pages with the most
//! pending records ([`super::materialize_batch`]), because a full index delays appends ([`crate::append_backpressure`]).
//!
//! Invariants:
//! - An image contains only records at or below [`crate::core::Segment::materialize_limit`]. They are durable for the volume, so no
//!   truncation can undo them, and they are not above any reader's read point.
//! - Log is freed, and a slot is reused, only after a durable checkpoint that no longer needs it and after all earlier reads have
//!   finished.
//! - Foreground work has priority: while appends arrive, this task sleeps for as long as it works. It must not lag either, because
//!   records evicted from the cache cost ten times as much. Hot pages are therefore processed without pauses, and near the limits
//!   the log writer is throttled instead ([`super::write_throttle`]).

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::SegmentId;
use tokio::sync::Notify;

use crate::NodeError;
use crate::admission::Admission;
use crate::context::Context;
use crate::log::NodeLog;
use crate::metrics::METRICS;
use crate::node::{NodeOptions, Segments};

use super::checkpointer::Checkpointer;
use super::failed_pages::FailedPages;
use super::hot::HotPages;
use super::images::{PAGES_AT_ONCE, PAGES_AT_ONCE_URGENT};
use super::materialize_batch::{BatchLimits, PageBatch, PageFilter};
use super::node_pages::NodePages;
use super::read::PageReader;
use super::upkeep::Upkeep;
use super::write_throttle::WritePressure;

/// The number of pages processed between checks of the write pressure.
const PAGES_PER_POLL: usize = 4 * PAGES_AT_ONCE_URGENT;
/// The task runs this often when nothing wakes it.
const IDLE: Duration = Duration::from_millis(250);
/// The interval between scans of all segments grows by `IDLE` for every this many segments on the node.
const SEGMENTS_A_SURVEY: usize = 256;
/// How long to wait for a new VDL before treating it as stalled. Writers report the VDL five times per
/// second.
const VDL_REPORTED: Duration = Duration::from_millis(500);

/// The state of the background task that materializes pages, writes checkpoints and frees log.
pub(crate) struct Materializer {
    pub(super) context: Rc<Context>,
    pub(super) segments: Segments,
    pub(super) log: Rc<NodeLog>,
    pub(super) pages: Rc<NodePages>,
    pub(crate) reader: Rc<PageReader>,
    pub(super) admission: Rc<Admission>,
    pub(super) pressure: Rc<WritePressure>,
    pub(super) hot_pages: Rc<HotPages>,
    pub(crate) checkpointer: Rc<Checkpointer>,
    pub(crate) failed_pages: FailedPages,
    wake: Rc<Notify>,
    /// The number of images written since startup.
    pub(super) images_made: Cell<u64>,
    /// While the VDL is stalled, some delayed appends may bypass back-pressure. This is the earliest time at
    /// which that may happen again.
    admit_required_at: Cell<Duration>,
    /// When to next scan all segments for non-urgent work.
    survey_at: Cell<Duration>,
    /// When to next add up the log of tail segments, which visits each of their batches.
    measure_tails_at: Cell<Duration>,
    /// Log files below this number are freed even if the log is within its budget.
    pub(super) discard_below: Cell<u32>,
    pub(super) upkeep: RefCell<Upkeep>,
}

/// The limits that are currently exceeded.
#[derive(Debug, Clone, Copy)]
pub(super) struct ExceededBounds {
    /// Whether the log exceeds its size budget, or has more batches than memory may track.
    pub(super) log: bool,
    /// Whether the record index has reached the size at which shrinking starts, or appends are being delayed.
    pub(super) record_index: bool,
}

impl ExceededBounds {
    pub(super) fn any(self) -> bool {
        self.log || self.record_index
    }
}

/// Returns the number of pending records at which the materializer starts shrinking the record index, before it is full.
pub(crate) fn record_index_low_mark(options: &NodeOptions) -> usize {
    options.pending_records_max / 8 * 5
}

impl Materializer {
    pub(crate) fn new(
        reader: Rc<PageReader>,
        admission: Rc<Admission>,
        pressure: Rc<WritePressure>,
        checkpointer: Rc<Checkpointer>,
        wake: Rc<Notify>,
    ) -> Rc<Materializer> {
        let pages = reader.pages.clone();
        Rc::new(Materializer {
            context: pages.context.clone(),
            segments: pages.segments.clone(),
            log: pages.log.clone(),
            pages,
            reader,
            admission,
            hot_pages: pressure.hot_pages.clone(),
            pressure,
            checkpointer,
            failed_pages: FailedPages::default(),
            wake,
            images_made: Cell::new(0),
            admit_required_at: Cell::new(Duration::ZERO),
            survey_at: Cell::new(Duration::ZERO),
            measure_tails_at: Cell::default(),
            discard_below: Cell::new(0),
            upkeep: RefCell::default(),
        })
    }

    /// Cleans up after a dropped segment: frees its space at the next checkpoint, and frees the log files below `file`, which no
    /// other segment uses.
    pub(crate) fn forget_segment(&self, segment: SegmentId, file: u32) {
        self.failed_pages.forget_segment(segment);
        self.checkpointer.request();
        self.discard_log_below(file);
    }

    /// Frees the log below `file` although the log is within its budget: some of it is damaged, or a segment was dropped.
    pub(crate) fn discard_log_below(&self, file: u32) {
        self.discard_below.set(self.discard_below.get().max(file));
        self.wake.notify_one();
    }

    /// Runs the background work until the node fails.
    pub(crate) async fn run(self: Rc<Self>) {
        while !self.context.has_failed() {
            let is_woken = tokio::select! {
                biased;
                () = self.wake.notified() => true,
                () = self.context.idle.sleep(&*self.context.host, IDLE) => false,
            };
            let made = self.images_made.get();
            if let Err(error) = self.run_once(!is_woken).await {
                self.context.fail(error);
            } else if self.exceeded_bounds().record_index && self.images_made.get() > made {
                // The record index is still too full, and the last round made progress, so start another
                // round immediately.
                self.wake.notify_one();
            }
        }
    }

    /// Performs one round of all due work. If `idle` is set, also does non-urgent work that is expensive to find.
    pub(crate) async fn run_once(self: &Rc<Self>, idle: bool) -> Result<(), NodeError> {
        let started = self.context.host.now();
        self.pages.start_packing();
        self.pages.reclaim_freed_space().await?;
        if !self.pages.is_device_full() {
            self.free_released_log().await?;
        }
        self.pages.look_for_space().await?;
        self.pages.free_dropped_segments().await;
        self.shorten_chains(idle).await?;
        let now = self.context.host.now();
        let surveys = now >= self.survey_at.get();
        if surveys {
            let segments = self.segments.borrow().segments().len();
            self.survey_at.set(now + IDLE * u32::try_from(segments / SEGMENTS_A_SURVEY).unwrap_or(u32::MAX));
            self.discard_log_of_many_ranges();
        }
        let exceeded = self.exceeded_bounds();
        let can_free_log = !self.pages.is_device_full() && !self.is_log_pinned();
        let must_discard = self.discard_below.get() > self.log.first_needed_file();
        // Decide whether to shrink the record index before freeing old log, which is slow. The index can
        // shrink even if no log file can be freed.
        let can_shrink_index = exceeded.record_index && !self.pages.is_device_full();
        if (exceeded.log || must_discard) && can_free_log {
            self.free_old_log().await?;
        }
        if can_shrink_index {
            self.shrink_record_index().await?;
        }
        self.admit_held_appends();
        let due = self.checkpointer.is_wanted()
            || self.checkpointer.is_list_due()
            || self.pages.no_space_for_checkpoint.is_on();
        if due && can_free_log || self.checkpointer.is_requested() {
            self.checkpointer.write_requested().await?;
        }
        self.pages.reclaim_freed_space().await?;
        if self.keep_up(started).await? {
            self.wake.notify_one();
        }
        self.publish_metrics();
        if surveys && now >= self.measure_tails_at.get() {
            self.measure_tails_at.set(now + 4 * IDLE);
            METRICS.tail_bytes.set(self.segments.borrow().tail_bytes() as i64);
        }
        Ok(())
    }

    fn publish_metrics(&self) {
        let (bytes, free) = self.pages.store.borrow().bytes();
        METRICS.page_store_bytes.set(bytes as i64);
        METRICS.page_store_free.set(free as i64);
    }

    /// Admits the delayed appends that fit in the record index. If materialization is blocked, also admits
    /// the batches that unblock it. If the disk is full, rejects all delayed appends instead.
    fn admit_held_appends(&self) {
        self.admission.admit_held();
        if !self.admission.is_holding() {
            return;
        }
        if self.pages.is_device_full() || self.admission.refuses_log() {
            self.admission.refuse_held();
        } else if !self.admission.is_short_of_log() && !self.has_ready_page() {
            let now = self.context.host.now();
            let vdl_stands_still = now >= self.admit_required_at.get();
            if vdl_stands_still {
                self.admit_required_at.set(now + VDL_REPORTED);
            }
            self.admission.admit_required(vdl_stands_still);
            for (segment, page) in self.failed_pages.take_for_retry(now) {
                let _ = self.reader.repairs.request(segment, page);
            }
        }
    }

    pub(super) fn exceeded_bounds(&self) -> ExceededBounds {
        let options = &self.context.space.options();
        let segments = self.segments.borrow();
        ExceededBounds {
            log: self.log.bytes_needed() > options.log_budget_bytes
                || segments.batch_count().saturating_sub(self.log.hold.batches())
                    > options.pending_records_max,
            record_index: segments.pending_record_count() >= record_index_low_mark(options)
                || self.admission.is_holding(),
        }
    }

    /// Materializes the pages with the most pending records until half of the record index is free. Stops
    /// early when other work is due.
    async fn shrink_record_index(self: &Rc<Self>) -> Result<(), NodeError> {
        let max = self.context.options.pending_records_max;
        loop {
            let pending = self.segments.borrow().pending_record_count();
            // A delayed append may need more room than is free, so free extra.
            let for_held = if self.admission.is_holding() { max / 4 } else { 0 };
            let records = pending.saturating_sub(max / 2).max(for_held);
            if records == 0 || self.context.has_failed() || self.pages.is_device_full() {
                return Ok(());
            }
            self.materialize_hot_if_due().await?;
            let made = self.images_made.get();
            let batch = self.select_longest_chains(self.batch_limits(records)).await;
            self.materialize_batch(batch, false).await?;
            self.admit_held_appends();
            let log_is_due = self.exceeded_bounds().log && !self.is_log_pinned();
            if made == self.images_made.get() || log_is_due || self.checkpointer.is_requested() {
                return Ok(());
            }
            if self.checkpointer.is_list_due() && !self.is_log_pinned() {
                // Checkpoint here, because this loop can run for as long as appends keep arriving.
                let oldest = self.log.hot.borrow().first_file();
                self.checkpointer.write(oldest).await?;
            }
        }
    }

    /// Returns the limits for a batch of at most `records` records. A batch holds at most one log file's worth of bytes, and at
    /// most half of the record index's capacity.
    pub(super) fn batch_limits(&self, records: usize) -> BatchLimits {
        let options = &self.context.options;
        let records = records.min(options.pending_records_max / 2).max(1);
        BatchLimits { records, bytes: options.log_file_bytes }
    }

    /// Materializes a batch of pages, reading their records back together. If `hot` is set, the pages keep receiving records, so
    /// there are no pauses.
    pub(super) async fn materialize_batch(
        self: &Rc<Self>,
        mut batch: PageBatch,
        hot: bool,
    ) -> Result<(), NodeError> {
        self.read_records(&mut batch, hot || self.pressure.is_urgent()).await?;
        let mut done = Ok(());
        let mut pages = &batch.pages[..];
        while done.is_ok() && !pages.is_empty() {
            self.materialize_hot_if_due().await?;
            let urgent = hot || self.pressure.is_urgent();
            let some;
            (some, pages) =
                pages.split_at(if urgent { PAGES_PER_POLL } else { PAGES_AT_ONCE }.min(pages.len()));
            let all: PageFilter<'_> = &|_| true;
            done = if urgent {
                self.materialize(some, PAGES_AT_ONCE_URGENT, all).await
            } else {
                self.materialize_with_pauses(some, all).await
            };
        }
        self.reader.read_back.take();
        done
    }
}
