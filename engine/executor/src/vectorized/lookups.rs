//! Runs the index lookups of a nested loop in batches. The left rows are cut into slices of about equal work, parallel workers join
//! one slice after another, and the outputs keep the order of the left rows.
//!
//! If a slice cannot be joined in this way, its rows and all later ones go back to the row executor.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_planner::{Apply, Instrumentation, NodeCounter, NodeStatistics, Plan, Work};
use sextant_resources::sync::Mutex;
use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_values::SqlResult;

use super::lookup_plan::LookupPlan;
use super::lookup_slice::{BYTES_MAX, JoinedSlice, ScanCounts, SliceFailure, join_slice};
use super::parallel::{Parallelism, ROWS_PER_WORKER};
use super::tree;
use crate::ExecCx;
use crate::spill::hash_budget;

/// A batch with fewer left rows does not pay for compiling the lookups. The first slice has this many.
const LEFT_ROWS_MIN: usize = 8;
/// The size that a slice should have, in the bytes of [`JoinedSlice::size`].
const SLICE_BYTES: usize = 256 << 10;
/// A slice has at most this many times the rows of those before it. After one that was too large, it has that much fewer.
const SLICE_GROWTH: usize = 8;
/// The number of slices that justify an additional worker.
const SLICES_PER_WORKER: u64 = 3;
/// The most slices whose outputs are held at a time.
const SLICES_MAX: usize = 32;

/// The left rows of a slice, with its position among those of a round.
type Slice = (usize, RowBatch);

/// The state of a nested loop whose lookups run in batches.
pub(crate) struct BatchedLookups {
    plan: Arc<LookupPlan>,
    /// The statistics of the right side's scan, under EXPLAIN ANALYZE.
    seen: Option<Arc<NodeStatistics>>,
    /// The left rows that have not been joined.
    pending: VecDeque<RowBatch>,
    output: VecDeque<RowBatch>,
    /// The number of left rows in the next slice.
    slice_rows: usize,
    /// Whether `slice_rows` is expected to give slices of the right size. Until then, they run one at a time.
    is_calibrated: bool,
    has_given_up: bool,
}

impl BatchedLookups {
    /// Whether a batch of `left_rows` rows is a reason to try batched lookups.
    pub(crate) fn are_worthwhile(left_rows: usize, cx: &ExecCx<'_>) -> bool {
        let is_wanted = match cx.ctx.execution_paths().vectorized {
            ExecutionPathSwitch::Auto => left_rows >= LEFT_ROWS_MIN && tree::has_enough_memory(cx),
            ExecutionPathSwitch::Force => true,
            ExecutionPathSwitch::Off => false,
        };
        is_wanted && cx.epq_rows.is_empty() && !cx.snapshot.is_tracked()
    }

    /// Returns `None` if `right` must run once for each left row.
    pub(crate) fn new(
        right: &Plan,
        apply: &Apply,
        watch: Option<&Instrumentation>,
        cx: &ExecCx<'_>,
    ) -> Option<BatchedLookups> {
        let plan = LookupPlan::new(right, apply, cx)?;
        let seen = watch.map(|watch| watch.node_statistics(Plan::Scan(plan.scan.clone()).node_id()));
        Some(BatchedLookups {
            plan: Arc::new(plan),
            seen,
            pending: VecDeque::new(),
            output: VecDeque::new(),
            slice_rows: LEFT_ROWS_MIN,
            is_calibrated: false,
            has_given_up: false,
        })
    }

    /// Whether the row executor must join the remaining left rows.
    pub(crate) fn has_given_up(&self) -> bool {
        self.has_given_up
    }

    pub(crate) fn add_left_rows(&mut self, batches: impl IntoIterator<Item = RowBatch>) {
        self.pending.extend(batches);
    }

    /// Returns the next left rows that the row executor must join. Call this once [`BatchedLookups::next`] has no more output.
    pub(crate) fn take_left_rows(&mut self) -> Option<RowBatch> {
        self.pending.pop_front()
    }

    /// Returns the next output rows for the left rows that have been added.
    pub(crate) async fn next(&mut self, cx: &ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        while self.output.is_empty() && !self.pending.is_empty() && !self.has_given_up {
            self.run_round(cx).await?;
        }
        Ok(self.output.pop_front())
    }

    /// Joins as many slices as memory allows.
    async fn run_round(&mut self, cx: &ExecCx<'_>) -> SqlResult<()> {
        #[cfg(feature = "testing")]
        super::counters::VECTORIZED_BATCHES.set(super::counters::VECTORIZED_BATCHES.get() + 1);
        let most = match self.is_calibrated {
            true => (hash_budget(cx).limit() / SLICE_BYTES)
                .min(sextant_resources::operator_limit() / BYTES_MAX)
                .clamp(1, SLICES_MAX),
            false => 1,
        };
        let slices: VecDeque<Slice> = (0..most).map_while(|n| Some((n, self.cut_slice()?))).collect();
        let wanted = slices.len() as u64 / SLICES_PER_WORKER;
        let workers = Parallelism::of(wanted * ROWS_PER_WORKER, cx).reserve();
        let (count, queue) = (workers.count().min(slices.len()), Arc::new(Mutex::new(slices)));
        let jobs: Vec<_> = (0..count).map(|_| join_slices(self.plan.clone(), queue.clone())).collect();
        let (results, work) = Work::of(workers.run(jobs)).await;
        let mut results: Vec<_> = results?.into_iter().flatten().collect();
        results.sort_unstable_by_key(|((position, _), _)| *position);
        let (left_rows, counts) = self.take_results(results)?;
        if let Some(seen) = self.seen.as_ref().filter(|_| left_rows > 0) {
            seen.record_batch(left_rows as u64, work, counts.rows, count - 1);
            seen.add(NodeCounter::RemovedByFilter, counts.removed);
            seen.record_fetched_rows(counts.fetched);
        }
        Ok(())
    }

    /// Removes the left rows of the next slice from the pending ones.
    fn cut_slice(&mut self) -> Option<RowBatch> {
        let mut slice = RowBatch::new(self.pending.front()?.width());
        while slice.len() < self.slice_rows
            && let Some(mut batch) = self.pending.pop_front()
        {
            let count = batch.len().min(self.slice_rows - slice.len());
            slice.reserve(count);
            (0..count).for_each(|n| batch.move_row(n, &mut slice));
            if count < batch.len() {
                batch.skip(count);
                self.pending.push_front(batch);
            }
        }
        Some(slice)
    }

    /// Keeps the outputs before the first slice that failed, puts the other left rows back, and sizes the next slices. Returns the
    /// number of joined left rows, and what their scans did.
    fn take_results(
        &mut self,
        results: Vec<(Slice, Result<JoinedSlice, SliceFailure>)>,
    ) -> SqlResult<(usize, ScanCounts)> {
        let (mut left_rows, mut size, mut counts) = (0, 0, ScanCounts::default());
        let mut results = results.into_iter();
        while let Some(((_, left), result)) = results.next() {
            let joined = match result {
                Ok(joined) => joined,
                Err(SliceFailure::Storage(error)) => return Err(error),
                Err(failure) => {
                    self.has_given_up = left.len() <= 1 || matches!(failure, SliceFailure::Unsupported);
                    (self.slice_rows, self.is_calibrated) = (left.len().div_ceil(SLICE_GROWTH), false);
                    results.rev().for_each(|((_, later), _)| self.pending.push_front(later));
                    self.pending.push_front(left);
                    return Ok((left_rows, counts));
                }
            };
            (left_rows, size) = (left_rows + left.len(), size + joined.size);
            counts.add(joined.counts);
            self.output.extend(Some(joined.rows).filter(|rows| !rows.is_empty()));
        }
        let fitting = (left_rows * SLICE_BYTES / size.max(1)).max(1);
        let allowed = self.slice_rows.max(left_rows * SLICE_GROWTH);
        (self.slice_rows, self.is_calibrated) = (fitting.min(allowed), fitting <= 2 * allowed);
        Ok((left_rows, counts))
    }
}

/// Joins slices until none is left. After a failure, the unclaimed slices are returned without a result.
async fn join_slices(
    plan: Arc<LookupPlan>,
    queue: Arc<Mutex<VecDeque<Slice>>>,
) -> SqlResult<Vec<(Slice, Result<JoinedSlice, SliceFailure>)>> {
    let mut results = Vec::new();
    loop {
        let Some(slice) = queue.lock().pop_front() else { return Ok(results) };
        let result = join_slice(&plan, &slice.1).await;
        let unclaimed = if result.is_err() { std::mem::take(&mut *queue.lock()) } else { VecDeque::new() };
        results.push((slice, result));
        results.extend(unclaimed.into_iter().map(|slice| (slice, Err(SliceFailure::TooLarge))));
    }
}
