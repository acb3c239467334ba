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
use sextant_expr::rel::WindowGroup;
use sextant_tables::yielding;
use sextant_values::{Datum, SqlResult};

use self::call::WindowCallState;
use self::frame::{FrameBounds, Offsets};
use self::partition::Partition;
use super::ExecCx;
use super::node::{BATCH, Node};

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
}

impl WindowNode {
    pub(super) fn new(input: Node, plan: Arc<WindowGroup>) -> WindowNode {
        let rows = Partition::new(input, plan.clone());
        WindowNode { plan, rows, offsets: None, edges: Vec::new(), progress: Vec::new() }
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        if self.offsets.is_none() {
            let mut offsets = Vec::new();
            for frame in &self.plan.frames {
                offsets.push(Offsets::of(frame, cx).await?);
            }
            self.offsets = Some(offsets);
        }
        let (mut out, mut bytes) = (None, 0);
        while bytes < BATCH_BYTES && out.as_ref().is_none_or(|out: &RowBatch| out.len() < BATCH) {
            yielding::yield_if_due_amortized().await;
            if !self.step(cx).await? {
                break;
            }
            let results = self.results(cx).await?;
            let row = self.rows.current().await?;
            bytes += results.iter().map(Datum::heap_bytes).sum::<usize>();
            let out = out.get_or_insert_with(|| RowBatch::new(row.len() + results.len()));
            out.push(row.iter().cloned().chain(results));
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
        self.edges = self.plan.frames.iter().map(|_| FrameBounds::default()).collect();
        self.progress = self.plan.calls.iter().map(|_| WindowCallState::default()).collect();
        Ok(true)
    }

    /// Computes every window call for the current row.
    async fn results(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Vec<Datum>> {
        let plan = self.plan.clone();
        for (n, frame) in plan.frames.iter().enumerate() {
            if plan.calls.iter().any(|(call, of)| *of == n && call.uses_frame())
                && let Some(offsets) = &self.offsets
            {
                self.edges[n].find(frame, &offsets[n], &mut self.rows, cx).await?;
            }
        }
        let mut results = Vec::with_capacity(plan.calls.len());
        for ((call, frame), progress) in plan.calls.iter().zip(&mut self.progress) {
            results.push(progress.value(call, &self.edges[*frame], &mut self.rows, cx).await?);
        }
        Ok(results)
    }
}
