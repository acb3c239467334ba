//! Executes window functions. The input is sorted by partition and then by the window order. Rows are read only as far as a
//! function looks ahead, and are discarded once no function can look back at them, so `row_number` needs almost no memory.
//!
//! | file | purpose |
//! | --- | --- |
//! | `rows` | the buffer of a partition's rows, indexed by position |
//! | `partition` | reading a partition and finding its peer groups |
//! | `frame` | frame bounds |
//! | `call` | window functions and aggregates |

mod call;
mod frame;
mod partition;
mod rows;

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::rel::{WindowCall, WindowGroup};
use sextant_parser::ast::FrameExclusion;
use sextant_planner::Plan;
use sextant_tables::yielding;
use sextant_values::{Datum, SqlResult};

use self::call::WindowCallState;
use self::frame::{FrameBounds, Offsets};
use self::partition::Partition;
use super::ExecCx;
use super::node::{BATCH, Node};
use crate::limit::RowLimit;
use crate::rescan::Rescan;

/// A batch ends early once the string values in it total this many bytes.
const BATCH_BYTES: usize = 1 << 20;
/// The interval, in rows, at which rows that are no longer needed are discarded.
const FORGET_EVERY: usize = 64;

/// The executor node for window functions.
pub struct WindowNode {
    plan: Arc<WindowGroup>,
    rows: Partition,
    /// The offsets of each frame, evaluated on the first call.
    offsets: Option<Vec<Offsets>>,
    /// The bounds of each frame for the current row.
    edges: Vec<FrameBounds>,
    /// The state of each window call.
    progress: Vec<WindowCallState>,
    /// The positions of the calls with volatile arguments.
    volatile: Vec<usize>,
    /// The positions of the frames that a call reads.
    used_frames: Vec<usize>,
    /// Whether the consumer may stop early, so that later rows must not have side effects yet.
    is_on_demand: bool,
}

impl WindowNode {
    pub(super) fn new(input: Node, plan: Arc<WindowGroup>) -> WindowNode {
        let rows = Partition::new(input, plan.clone());
        let volatile = (0..plan.calls.len()).filter(|n| plan.calls[*n].0.is_volatile()).collect();
        let is_used = |n: &usize| plan.calls.iter().any(|(call, frame)| frame == n && call.uses_frame());
        let used_frames = (0..plan.frames.len()).filter(is_used).collect();
        WindowNode {
            plan,
            used_frames,
            rows,
            offsets: None,
            edges: Vec::new(),
            progress: Vec::new(),
            volatile,
            is_on_demand: false,
        }
    }

    pub(super) fn rescan(&mut self, input: &Plan, plan: &Arc<WindowGroup>, how: Rescan<'_>) {
        *self = WindowNode::new(how.renewed(Some(self.rows.input.detach()), input), plan.clone());
    }

    /// See [`Node::hint_early_stop`].
    pub(super) fn hint_early_stop(&mut self) {
        self.is_on_demand = true;
        self.rows.hint_early_stop();
    }

    /// See [`Node::hint_row_limit`].
    pub(super) fn hint_row_limit(&mut self, limit: RowLimit) {
        self.rows.hint_row_limit(limit);
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        if self.offsets.is_none() {
            let mut offsets = Vec::new();
            for frame in &self.plan.frames {
                offsets.push(Offsets::of(frame, cx).await?);
            }
            self.offsets = Some(offsets);
        }
        let (mut out, mut bytes, mut results) = (None, 0, Vec::new());
        while bytes < BATCH_BYTES && out.as_ref().is_none_or(|out: &RowBatch| out.len() < BATCH) {
            yielding::yield_if_due_amortized().await;
            if !self.step(cx).await? {
                break;
            }
            self.compute(&mut results, cx).await?;
            let row = self.rows.current().await?;
            bytes += results.iter().map(Datum::heap_bytes).sum::<usize>();
            let out = out.get_or_insert_with(|| RowBatch::new(row.len() + results.len()));
            out.push_with(|data| {
                data.extend_from_slice(row);
                data.append(&mut results);
                SqlResult::Ok(true)
            })?;
            if !self.volatile.is_empty() || self.is_on_demand && self.rows.needs_input() {
                break;
            }
        }
        Ok(out)
    }

    /// Advances to the next row, starting a new partition if necessary. Returns false at the end of the input.
    async fn step(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
        if self.rows.step(cx).await? {
            if self.rows.at.is_multiple_of(FORGET_EVERY) {
                let of_calls = self.plan.calls.iter().zip(&self.progress);
                let wanted = of_calls.map(|((call, frame), progress)| {
                    progress.oldest_wanted(call, &self.plan.frames[*frame], &self.edges[*frame], self.rows.at)
                });
                let searches = self.edges.iter().zip(&self.plan.frames);
                let wanted = wanted.chain(searches.map(|(edges, frame)| edges.oldest_wanted(frame)));
                self.rows.forget_before(wanted.min().unwrap_or(usize::MAX));
            }
            return Ok(true);
        }
        if !self.rows.begin(cx).await? {
            return Ok(false);
        }
        self.edges.clear();
        self.edges.resize_with(self.plan.frames.len(), FrameBounds::default);
        self.progress.clear();
        self.progress.resize_with(self.plan.calls.len(), WindowCallState::default);
        Ok(true)
    }

    /// Computes every window call for the current row into `results`, which is empty.
    async fn compute(&mut self, results: &mut Vec<Datum>, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let (plan, offsets) = (&*self.plan, self.offsets.as_deref().unwrap_or_default());
        for &n in &self.used_frames {
            self.edges[n].find(&plan.frames[n], &offsets[n], &mut self.rows, cx).await?;
        }
        if self.is_on_demand {
            // PostgreSQL finds the end of an aggregate's frame by reading the row after it.
            for (call, frame) in &plan.calls {
                if matches!(call, WindowCall::Aggregate(_)) {
                    self.rows.reaches(self.edges[*frame].end, cx).await?;
                }
            }
        }

        let mut postponed = Vec::new();
        for ((call, frame), progress) in plan.calls.iter().zip(&mut self.progress) {
            if self.volatile.contains(&results.len()) && matches!(call, WindowCall::Aggregate(_)) {
                postponed.push(results.len());
                results.push(Datum::Null);
            } else {
                results.push(progress.value(call, &self.edges[*frame], &mut self.rows, cx).await?);
            }
        }
        if !postponed.is_empty() {
            Box::pin(self.volatile_aggregates(&postponed, results, cx)).await?;
        }
        Ok(())
    }

    /// Computes the aggregates at these positions. As in PostgreSQL, all take a row before any takes the next.
    async fn volatile_aggregates(
        &mut self,
        positions: &[usize],
        results: &mut [Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let (mut growing, mut first, mut last) = (Vec::new(), usize::MAX, 0);
        for &n in positions {
            if let (WindowCall::Aggregate(call), frame) = &self.plan.calls[n]
                && self.plan.frames[*frame].exclude == FrameExclusion::NoOthers
            {
                let edges = &self.edges[*frame];
                first = first.min(self.progress[n].restart_if_moved(call, edges.start));
                last = last.max(edges.end);
                growing.push((n, call, edges.end));
            }
        }
        for row in first..last {
            for &(n, call, end) in &growing {
                if row < end {
                    self.progress[n].add_row(call, row, &mut self.rows, cx).await?;
                }
            }
        }
        for &n in positions {
            let (call, frame) = &self.plan.calls[n];
            results[n] = self.progress[n].value(call, &self.edges[*frame], &mut self.rows, cx).await?;
        }
        Ok(())
    }
}
