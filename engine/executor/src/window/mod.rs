//! Executes window functions. The input is sorted by partition and then by the window order. Rows are read only as far as a
//! function looks ahead, and are discarded once no function can look back at them, so `row_number` needs almost no memory.
//!
//! | file | purpose |
//! | --- | --- |
//! | `rows` | the buffer of a partition's rows, indexed by position |
//! | `partition` | reading a partition and finding its peer groups |
//! | `frame` | frame bounds |
//! | `call`, `aggregate` | window functions, and aggregates over a frame |
//! | `pause` | how this synchronous code waits |

mod aggregate;
mod call;
mod frame;
mod partition;
mod pause;
mod rows;

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::EvalCx;
use sextant_expr::rel::{WindowCall, WindowGroup};
use sextant_parser::ast::FrameExclusion;
use sextant_planner::Plan;
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::{Datum, SqlError, SqlResult};

use self::call::WindowCallState;
use self::frame::{FrameBounds, Offsets};
use self::partition::Partition;
use self::pause::{CallInput, Pause, Step, WaitingArgument};
use self::rows::lost;
use super::ExecCx;
use super::node::{BATCH, BATCH_BYTES, Node};
use crate::limit::RowLimit;
use crate::rescan::Rescan;
use crate::spill::heap_size;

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
    /// The work for each row, in order.
    tasks: Vec<Task>,
    /// The number of tasks that are done for the current row, or `None` once that row has been returned.
    done: Option<usize>,
    /// The call that ran last, to which a pause refers.
    active: usize,
    /// See [`CallInput::values`].
    values: Vec<Datum>,
    /// The value of each call for the current row.
    results: Vec<Datum>,
    has_volatile_calls: bool,
    /// Whether the consumer may stop early, so that later rows must not have side effects yet.
    is_on_demand: bool,
}

/// A part of the work for a row.
enum Task {
    /// Finds the bounds of a frame.
    Frame(usize),
    /// Reads the row after each aggregate's frame, as PostgreSQL does to find its end.
    ReadBeyondFrames,
    /// Adds the new rows to these volatile aggregates. As in PostgreSQL, all take a row before any takes the next.
    Interleave(Vec<usize>),
    Call(usize),
}

/// Lists the work for each row. As in PostgreSQL, aggregates with volatile arguments come last.
fn tasks(plan: &WindowGroup, is_on_demand: bool) -> Vec<Task> {
    let is_used = |n: &usize| plan.calls.iter().any(|(call, frame)| frame == n && call.uses_frame());
    let mut tasks: Vec<Task> = (0..plan.frames.len()).filter(is_used).map(Task::Frame).collect();
    tasks.extend(is_on_demand.then_some(Task::ReadBeyondFrames));
    let (late, early): (Vec<usize>, Vec<usize>) = (0..plan.calls.len()).partition(|n| {
        matches!(plan.calls[*n].0, WindowCall::Aggregate(_)) && plan.calls[*n].0.is_volatile()
    });
    tasks.extend(early.into_iter().map(Task::Call));
    let is_whole = |n: &usize| plan.frames[plan.calls[*n].1].exclude == FrameExclusion::NoOthers;
    if !late.is_empty() {
        tasks.push(Task::Interleave(late.iter().copied().filter(is_whole).collect()));
    }
    tasks.extend(late.into_iter().map(Task::Call));
    tasks
}

impl WindowNode {
    pub(super) fn new(input: Node, plan: Arc<WindowGroup>) -> WindowNode {
        WindowNode {
            rows: Partition::new(input, plan.clone()),
            offsets: None,
            edges: Vec::new(),
            progress: Vec::new(),
            tasks: tasks(&plan, false),
            done: None,
            active: 0,
            values: Vec::new(),
            results: vec![Datum::Null; plan.calls.len()],
            has_volatile_calls: plan.calls.iter().any(|(call, _)| call.is_volatile()),
            is_on_demand: false,
            plan,
        }
    }

    pub(super) fn rescan(&mut self, input: &Plan, plan: &Arc<WindowGroup>, how: Rescan<'_>) {
        *self = WindowNode::new(how.renewed(Some(self.rows.input.detach()), input), plan.clone());
    }

    /// See [`Node::hint_early_stop`].
    pub(super) fn hint_early_stop(&mut self) {
        if !std::mem::replace(&mut self.is_on_demand, true) {
            self.tasks = tasks(&self.plan, true);
        }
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
        let (mut out, mut bytes, eval) = (RowBatch::new(0), 0, cx.eval_context());
        while let Err(pause) = self.produce((&mut out, &mut bytes), &eval) {
            Box::pin(self.resolve(pause, cx)).await?;
        }
        Ok((!out.is_empty()).then_some(out))
    }

    /// Appends rows to `out` until it is to be returned. `bytes` is the size of the values computed for it.
    fn produce(&mut self, (out, bytes): (&mut RowBatch, &mut usize), eval: &EvalCx<'_>) -> Step<()> {
        let mut pace = YieldCheck::default();
        loop {
            if self.done.is_none() {
                if pace.should_yield() {
                    return Err(Pause::Yield);
                }
                if !self.step()? {
                    return Ok(());
                }
            }
            self.compute(eval, &mut pace)?;
            let row = self.rows.row(self.rows.at)?;
            if out.is_empty() {
                *out = RowBatch::new(row.len() + self.results.len());
                out.reserve(if self.has_volatile_calls { 1 } else { self.rows.rows_at_hand().min(BATCH) });
            }
            *bytes += heap_size(&self.results);
            out.push(row.iter().cloned().chain(self.results.iter_mut().map(std::mem::take)));
            self.done = None;
            let is_full = out.len() >= BATCH || *bytes >= BATCH_BYTES;
            if is_full || self.has_volatile_calls || self.is_on_demand && self.rows.needs_input() {
                return Ok(());
            }
        }
    }

    /// Advances to the next row, starting a new partition if necessary. Returns false at the end of the input.
    #[inline]
    fn step(&mut self) -> Step<bool> {
        if self.rows.step()? {
            if self.rows.at.is_multiple_of(FORGET_EVERY) {
                let of_calls = self.plan.calls.iter().zip(&self.progress);
                let wanted = of_calls.map(|((call, frame), progress)| {
                    progress.oldest_wanted(call, &self.plan.frames[*frame], &self.edges[*frame], self.rows.at)
                });
                let searches = self.edges.iter().zip(&self.plan.frames);
                let wanted = wanted.chain(searches.map(|(edges, frame)| edges.oldest_wanted(frame)));
                self.rows.forget_before(wanted.min().unwrap_or(usize::MAX));
            }
        } else if self.rows.begin()? {
            self.edges.clear();
            self.edges.resize_with(self.plan.frames.len(), FrameBounds::default);
            self.progress.clear();
            self.progress.resize_with(self.plan.calls.len(), WindowCallState::default);
        } else {
            return Ok(false);
        }
        self.done = Some(0);
        Ok(true)
    }

    /// Does the remaining tasks for the current row.
    #[inline]
    fn compute(&mut self, eval: &EvalCx<'_>, pace: &mut YieldCheck) -> Step<()> {
        let WindowNode { plan, rows, offsets, edges, progress, tasks, done, active, values, results, .. } =
            self;
        let (offsets, done) = (offsets.as_deref().unwrap_or_default(), done.get_or_insert(0));
        rows.reaches(rows.at)?;
        let mut input = CallInput { rows, eval, values, pace };
        while let Some(task) = tasks.get(*done) {
            match task {
                Task::Frame(n) => edges[*n].find(&plan.frames[*n], &offsets[*n], input.rows, eval)?,
                Task::ReadBeyondFrames => {
                    for (call, frame) in &plan.calls {
                        if matches!(call, WindowCall::Aggregate(_)) {
                            input.rows.reaches(edges[*frame].end)?;
                        }
                    }
                }
                Task::Interleave(calls) => interleave(
                    (&**plan, edges.as_slice()),
                    calls,
                    (progress.as_mut_slice(), &mut *active),
                    &mut input,
                )?,
                Task::Call(n) => {
                    let (call, frame) = &plan.calls[*n];
                    *active = *n;
                    results[*n] =
                        progress[*n].value(call, (&plan.frames[*frame], &edges[*frame]), &mut input)?;
                }
            }
            *done += 1;
        }
        Ok(())
    }

    /// Does what the synchronous code has paused for.
    async fn resolve(&mut self, pause: Pause, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let call = self.plan.calls.get(self.active).map(|(call, _)| call);
        match (pause, call) {
            (Pause::Failed(error), _) => return Err(error),
            (Pause::Yield, _) => yielding::yield_if_due().await,
            (Pause::Input, _) => self.rows.read_batch(cx).await?,
            (Pause::Spill, _) => self.rows.buffer.as_mut().ok_or_else(lost)?.make_room().await?,
            (Pause::Load(n), _) => self.rows.buffer.as_mut().ok_or_else(lost)?.load(n).await?,
            (Pause::Argument(waiting), Some(call)) => {
                let WaitingArgument { position, row, stop } = *waiting;
                let (expr, row) = (call.exprs()[position], self.rows.row(row).map_err(|_| lost())?);
                let value = cx.complete(expr, row, stop).await?;
                self.values.push(value);
            }
            (Pause::Transition { is_inverse }, Some(WindowCall::Aggregate(call))) => {
                let aggregate = &mut self.progress[self.active].aggregate;
                aggregate.run_transition(call, (self.values.as_slice(), is_inverse), cx).await?;
                self.values.clear();
            }
            (Pause::Final, Some(WindowCall::Aggregate(call))) => {
                self.progress[self.active].aggregate.run_final(call, cx).await?;
            }
            _ => {
                return Err(SqlError::internal(
                    "a window function waits for something that it does not have",
                ));
            }
        }
        // The synchronous code starts to count its steps anew after each pause.
        yielding::yield_if_due_amortized().await;
        Ok(())
    }
}

/// Does [`Task::Interleave`], and sets `active` to each call before it runs.
fn interleave(
    (plan, edges): (&WindowGroup, &[FrameBounds]),
    calls: &[usize],
    (progress, active): (&mut [WindowCallState], &mut usize),
    input: &mut CallInput<'_, '_>,
) -> Step<()> {
    loop {
        let lacking = calls.iter().filter_map(|&n| {
            let (WindowCall::Aggregate(call), frame) = &plan.calls[n] else { return None };
            let row = progress[n].aggregate.restart_if_moved(call, edges[*frame].start);
            (row < edges[*frame].end).then_some((row, n, call))
        });
        let Some((_, n, call)) = lacking.min_by_key(|(row, n, _)| (*row, *n)) else { return Ok(()) };
        *active = n;
        progress[n].aggregate.add_row(call, input)?;
    }
}
