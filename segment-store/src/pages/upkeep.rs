//! Schedules the materializer's work that only saves space: applying deallocations promptly, materializing
//! everything while the log is quiet, compaction, the checkpoints after which their gains are free, and
//! returning the log to its budget while the node is idle.
//!
//! None of this state is stored, because the log and the page map imply the work again after a restart.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::SegmentId;

use crate::NodeError;
use crate::log::LogPosition;
use crate::metrics::METRICS;

use super::allocator::{Effort, RUN_BYTES};
use super::compaction::{Cursor, Progress};
use super::materialize_batch::{FIRST, PageKey};
use super::materializer::Materializer;

/// The log is quiet if it grew by no more than [`QUIET_BYTES`] in this time.
const QUIET_TIME: Duration = Duration::from_secs(15);
const QUIET_BYTES: u64 = 256 << 10;
/// A node is idle once its log has been quiet for this long. It then deletes log files that a later load has to
/// zero-fill again, which a short pause does not justify.
const IDLE_TIME: Duration = Duration::from_secs(45);
/// The interval at which a node looks for deallocated pages and for runs to compact.
const SURVEY_INTERVAL: Duration = Duration::from_secs(2);
/// The interval at which staged images are compressed while clients write.
const STAGING_TIME: Duration = Duration::from_secs(60);
/// The number of deallocated pages that one round processes.
const DEALLOCATED_AT_ONCE: usize = 16_384;
/// Compaction works for as long as the rest of its round took, within these bounds, so that it keeps up.
const SLICE_MIN: Duration = Duration::from_millis(50);
const SLICE_MAX: Duration = Duration::from_secs(1);
/// The pause between two slices of compaction while clients write.
const SLICE_PAUSE: Duration = Duration::from_millis(200);
/// A pass moves one part in this many of the store, which bounds the extra space that it needs.
const PASS_SHARE: u64 = 32;
const PASS_BYTES_MIN: u64 = 64 << 20;
/// The delay before a run that a pass could not empty is tried again.
const STUCK_RETRY: Duration = Duration::from_secs(120);
/// A checkpoint, whose size follows the store's, is worth writing for one part in this many of the store.
const CHECKPOINT_SHARE: u64 = 4096;

/// The progress and timers of the work.
#[derive(Debug, Default)]
pub(super) struct Upkeep {
    /// The time and log position from which the log's growth is measured.
    mark: Option<(Duration, LogPosition)>,
    is_quiet: bool,
    /// When the log was last found busy.
    busy_at: Duration,
    /// When an idle node next tries to free log.
    free_log_at: Duration,
    /// The page at which the materialization of a quiet log continues.
    settle_from: Option<PageKey>,
    survey_at: Duration,
    /// The store's live bytes, and the effort, when there was last nothing to compact.
    compact_as_of: Option<(u64, Effort)>,
    pass: Option<Cursor>,
    /// When the staged images are next compressed.
    compress_at: Option<Duration>,
    slice_at: Duration,
    stuck: BTreeSet<u64>,
    retry_stuck_at: Duration,
}

impl Materializer {
    /// Does a bounded amount of the work at the end of a round that began at `started`. Returns true if the
    /// next round should follow immediately.
    pub(super) async fn keep_up(self: &Rc<Self>, started: Duration) -> Result<bool, NodeError> {
        let (mut state, now) = (self.upkeep.take(), self.context.host.now());
        let is_packed = self.pages.is_packed();
        let mut has_more = false;
        self.watch_log(&mut state, now);
        if is_packed {
            has_more = self.save_space(&mut state, now - started).await?;
        } else if now >= state.survey_at {
            // A deallocated page takes a whole slot like any other, so it can wait for its turn.
            state.survey_at = now + SURVEY_INTERVAL;
            self.take_deallocated(usize::MAX);
        }
        let is_idle = state.is_quiet && now >= state.busy_at + IDLE_TIME;
        if is_idle && now >= state.free_log_at {
            state.free_log_at = now + QUIET_TIME;
            self.free_idle_log().await?;
        }
        self.pages.reclaim_freed_space().await?;
        if is_idle {
            self.pages.delete_empty_log_files(self.context.options.idle_log_files_max() as usize).await?;
        }
        let is_at_rest = state.is_quiet && !has_more;
        has_more |= self.pages.return_free_space(is_at_rest).await?;
        let is_compact =
            state.compact_as_of == Some((self.pages.store.borrow().space.live_bytes(), Effort::Thorough));
        let is_done = !is_packed || is_at_rest && is_compact && !has_more;
        let victims = self.pages.store.borrow().space.victims.len();
        let backlog = self.segments.borrow().pending_record_count() + victims + usize::from(!is_done);
        METRICS.page_store_backlog.set(backlog as i64);
        self.upkeep.replace(state);
        Ok(has_more)
    }

    fn watch_log(&self, state: &mut Upkeep, now: Duration) {
        let position = self.log.hot.borrow().position();
        let (since, from) = *state.mark.get_or_insert((now, position));
        let is_busy = self.checkpointer.log_bytes_since(from) > QUIET_BYTES;
        if is_busy {
            state.busy_at = now;
        }
        if is_busy || now >= since + QUIET_TIME {
            state.mark = Some((now, position));
            state.is_quiet = !is_busy;
            self.pages.stages.set(is_busy);
            state.settle_from = if is_busy { None } else { state.settle_from.or(Some(FIRST)) };
        }
    }

    async fn save_space(self: &Rc<Self>, state: &mut Upkeep, round: Duration) -> Result<bool, NodeError> {
        let (now, is_tight) = (self.context.host.now(), self.context.space.is_tight());
        self.pages.limit_dirty_blocks().await?;
        let surveys = now >= state.survey_at;
        // Compaction waits for both of these, because it would move pages that they are about to replace.
        if surveys && self.apply_deallocations().await? {
            return Ok(true);
        }
        if let Some(from) = state.settle_from.take().filter(|_| !self.pages.is_device_full()) {
            let (batch, next) = self.select_pages(from, &|_| true, self.batch_limits(usize::MAX)).await;
            state.settle_from = next;
            if !batch.pages.is_empty() {
                self.materialize_batch(batch, false).await?;
                return Ok(true);
            }
        }
        if surveys {
            let interval = if is_tight { SLICE_PAUSE } else { SURVEY_INTERVAL };
            // A survey visits every run, so it takes one more interval for each TiB.
            state.survey_at = now + interval * (1 + (self.pages.store.borrow().bytes().0 >> 40) as u32);
            if state.pass.is_none() {
                self.checkpoint_gains(state.is_quiet).await?;
                self.plan_pass(state, now);
            }
        }
        let is_urgent = state.is_quiet || is_tight;
        if let Some(pass) = state.pass.take_if(|_| is_urgent || now >= state.slice_at) {
            self.compact(state, pass, round.clamp(SLICE_MIN, SLICE_MAX)).await?;
            state.slice_at = self.context.host.now() + SLICE_PAUSE;
            return Ok(is_urgent);
        }
        Ok(false)
    }

    /// Takes up to `limit` deallocated pages whose earlier versions no reader needs.
    fn take_deallocated(&self, limit: usize) -> Vec<PageKey> {
        let mut segments = self.segments.borrow_mut();
        let with_any = segments.segments().iter().filter(|(_, slot)| slot.pages.has_deallocations());
        let ids: Vec<SegmentId> = with_any.map(|(id, _)| *id).collect();
        let mut pages = Vec::new();
        for id in ids {
            let Some(slot) = segments.segment_mut(id) else { continue };
            let (up_to, left) = (slot.segment.materialize_limit(), limit - pages.len());
            pages.extend(
                std::iter::from_fn(|| slot.pages.pop_deallocated(up_to)).take(left).map(|page| (id, page)),
            );
        }
        pages.sort_unstable();
        pages
    }

    /// Materializes deallocated pages. Returns true if there may be more.
    async fn apply_deallocations(self: &Rc<Self>) -> Result<bool, NodeError> {
        let pages = self.take_deallocated(DEALLOCATED_AT_ONCE);
        let mut left = &pages[..];
        while !left.is_empty() {
            let (batch, taken) = self.take_pages(left, self.batch_limits(usize::MAX));
            self.materialize_batch(batch, false).await?;
            left = &left[taken..];
        }
        Ok(pages.len() == DEALLOCATED_AT_ONCE)
    }

    /// Writes a checkpoint if pages were deleted, or if the log is quiet and will not cause one.
    async fn checkpoint_gains(&self, is_quiet: bool) -> Result<(), NodeError> {
        let changes = self.pages.store.borrow().space.since_checkpoint;
        let worth = self.pages.store.borrow().space.held_bytes() / CHECKPOINT_SHARE;
        if changes.deleted > worth.max(RUN_BYTES) || is_quiet && changes.added + changes.superseded > worth {
            if is_quiet {
                self.checkpointer.expire_long_list();
            }
            self.free_superseded().await?;
        }
        Ok(())
    }

    fn plan_pass(&self, state: &mut Upkeep, now: Duration) {
        if !state.stuck.is_empty() && now >= state.retry_stuck_at {
            state.stuck.clear();
            state.compact_as_of = None;
        }
        let (mut store, disk) = (self.pages.store.borrow_mut(), &self.context.space);
        let whole_runs = store.space.whole_runs();
        // Far more whole slots than the staging area holds are left from the earlier format.
        let compresses = now >= *state.compress_at.get_or_insert(now + STAGING_TIME)
            || whole_runs > 2 * self.pages.staging_runs();
        if compresses || whole_runs == 0 {
            state.compress_at = None;
        }
        let effort = match (state.is_quiet || disk.is_tight(), compresses) {
            (true, _) => Effort::Thorough,
            (false, true) => Effort::Compress,
            (false, false) => Effort::Cheap,
        };
        let as_of = Some((store.space.live_bytes(), effort));
        if state.compact_as_of == as_of {
            return;
        }
        let spare = disk.spare_files() * self.context.options.log_file_bytes;
        let room = spare.saturating_add(store.space.free_runs() * RUN_BYTES);
        let budget = (store.space.held_bytes() / PASS_SHARE).max(PASS_BYTES_MIN).min(room / 2);
        let victims = store.space.choose_victims(effort, budget, &state.stuck);
        state.compact_as_of = as_of.filter(|_| victims.is_empty());
        state.pass = (!victims.is_empty()).then_some((FIRST.0, 0));
        store.space.victims = victims;
    }

    /// Continues a pass for the time `slice`, and frees its victims if it ends.
    async fn compact(
        self: &Rc<Self>,
        state: &mut Upkeep,
        mut pass: Cursor,
        slice: Duration,
    ) -> Result<(), NodeError> {
        let host = &self.context.host;
        let (until, mut progress) = (host.now() + slice, Progress::More);
        while progress == Progress::More {
            if host.now() >= until || self.context.has_failed() {
                state.pass = Some(pass);
                return Ok(());
            }
            self.materialize_hot_if_due().await?;
            progress = self.pages.compact_block(&mut pass).await?;
            self.pages.limit_dirty_blocks().await?;
            tokio::task::yield_now().await;
        }
        self.checkpointer.move_list().await?;
        let is_freed = self.free_superseded().await?;
        let space = &mut self.pages.store.borrow_mut().space;
        let victims = std::mem::take(&mut space.victims);
        if is_freed && progress == Progress::Done {
            if state.stuck.is_empty() {
                state.retry_stuck_at = host.now() + STUCK_RETRY;
            }
            state.stuck.extend(victims.into_iter().filter(|run| space.has_current_slots(*run)));
            state.survey_at = Duration::ZERO;
        }
        Ok(())
    }
}
