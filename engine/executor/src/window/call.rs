//! Computes a window function, or an aggregate over the window frame, for the current row.
//!
//! An aggregate is updated incrementally from the previous row's frame: it adds the rows that entered and removes those that left.
//! If it cannot remove rows exactly, it restarts from the beginning of the frame.

use std::ops::Range;

use sextant_expr::Expr;
use sextant_expr::aggregates::{TransitionState, WindowFunction};
use sextant_expr::rel::{AggregateCall, Frame, FrameEdge, UserAggregate, WindowCall};
use sextant_parser::ast::FrameExclusion;
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult};

use super::frame::FrameBounds;
use super::partition::Partition;
use crate::ExecCx;
use crate::aggregate::user_defined::RunAggregate;
use crate::aggregate::{accepts, compute_args, plain_args, state_cx, with_args};
use crate::eval::evaluate;

/// The state of one window call within the current partition.
#[derive(Default)]
pub(crate) struct WindowCallState {
    running: Option<Running>,
    /// The argument of `ntile`, which is evaluated once per partition.
    buckets: Option<i64>,
}

/// The state of an aggregate over a range of rows, and its cached result.
struct Running {
    state: Box<dyn TransitionState>,
    rows: Range<usize>,
    result: Option<Datum>,
    /// The buffer for the arguments of a row.
    args: Vec<Datum>,
}

impl Running {
    fn new(call: &AggregateCall, start: usize) -> Running {
        Running {
            state: (call.aggregate.run.init_state)(),
            rows: start..start,
            result: None,
            args: Vec::new(),
        }
    }

    /// Adds a range of rows to the aggregate, or removes them if `is_back` is set. Returns false if they cannot be removed.
    async fn take(
        &mut self,
        call: &AggregateCall,
        taken: Range<usize>,
        is_back: bool,
        rows: &mut Partition,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<bool> {
        if let Some(made) = &call.user_defined {
            return Box::pin(self.take_made(call, made, taken, is_back, rows, cx)).await;
        }
        let eval = cx.eval_context();
        for n in taken {
            yielding::yield_if_due_amortized().await;
            let row = rows.row(n).await?;
            let args = match plain_args(call, row) {
                None => compute_args(call, row, &eval, cx, &mut self.args).await?,
                plain => plain,
            };
            let Some(args) = args.filter(|args| accepts(call, args)) else { continue };
            let is_done = with_args(args, || match is_back {
                true => self.state.remove(args, &state_cx(call, &eval)),
                false => self.state.add(args, &state_cx(call, &eval)).map(|_| true),
            })?;
            if !is_done {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Adds or removes rows for a user-defined aggregate, whose functions run asynchronously.
    async fn take_made(
        &mut self,
        call: &AggregateCall,
        made: &UserAggregate,
        taken: Range<usize>,
        is_back: bool,
        rows: &mut Partition,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<bool> {
        let Some(folded) = self.state.folded() else { return Ok(false) };
        for n in taken {
            let args = compute_args(call, rows.row(n).await?, &cx.eval_context(), cx, &mut self.args).await?;
            let Some(args) = args.filter(|args| accepts(call, args)) else { continue };
            if !is_back {
                folded.take(made.active_functions(), args, cx).await?;
            } else if !folded.give_back(made.active_functions(), args, cx).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn result(&mut self, call: &AggregateCall, cx: &mut ExecCx<'_>) -> SqlResult<Datum> {
        if let (Some(made), Some(folded)) = (&call.user_defined, self.state.folded()) {
            return Box::pin(folded.outcome(made.active_functions(), (&[], call.arg_types.len()), cx)).await;
        }
        sextant_resources::interruptible(|| self.state.result(&state_cx(call, &cx.eval_context())))??
            .checked_size()
    }
}

impl WindowCallState {
    /// Returns the first row of the partition that this call may still read.
    pub(super) fn oldest_wanted(
        &self,
        call: &WindowCall,
        frame: &Frame,
        edges: &FrameBounds,
        at: usize,
    ) -> usize {
        match call {
            WindowCall::Aggregate(_) => {
                let only_grows =
                    frame.start == FrameEdge::Unbounded && frame.exclude == FrameExclusion::NoOthers;
                match &self.running {
                    Some(running) if only_grows => running.rows.end,
                    _ => edges.start,
                }
            }
            WindowCall::Function(WindowFunction::Lag, args) => match args.get(1) {
                None => at.saturating_sub(1),
                Some(Expr::Const(offset)) => {
                    let offset = offset.as_i64().and_then(|n| usize::try_from(n).ok()).unwrap_or(0);
                    at.saturating_sub(offset)
                }
                Some(_) => 0,
            },
            // `lead` with a negative offset reads earlier rows, so keep them unless the offset is a constant
            // >= 0.
            WindowCall::Function(WindowFunction::Lead, args) if args.len() > 1 => match &args[1] {
                Expr::Const(offset) if offset.as_i64().is_some_and(|n| n >= 0) => at,
                _ => 0,
            },
            WindowCall::Function(function, _) if function.uses_frame() => edges.start,
            WindowCall::Function(..) => at,
        }
    }

    pub(super) async fn value(
        &mut self,
        call: &WindowCall,
        edges: &FrameBounds,
        rows: &mut Partition,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Datum> {
        match call {
            WindowCall::Aggregate(call) => self.aggregate(call, edges, rows, cx).await,
            WindowCall::Function(function, args) => self.function(*function, args, edges, rows, cx).await,
        }
    }

    /// Starts a volatile aggregate again if rows have left its frame, because their arguments cannot be computed
    /// again to remove them. Returns the first row that it lacks.
    pub(super) fn restart_if_moved(&mut self, call: &AggregateCall, start: usize) -> usize {
        self.running.take_if(|running| running.rows.start != start);
        self.running.get_or_insert_with(|| Running::new(call, start)).rows.end
    }

    /// Adds row `n` to an aggregate if that is the first row that it lacks.
    pub(super) async fn add_row(
        &mut self,
        call: &AggregateCall,
        n: usize,
        rows: &mut Partition,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        if let Some(running) = self.running.as_mut().filter(|running| running.rows.end == n) {
            running.take(call, n..n + 1, false, rows, cx).await?;
            (running.rows.end, running.result) = (n + 1, None);
        }
        Ok(())
    }

    async fn aggregate(
        &mut self,
        call: &AggregateCall,
        edges: &FrameBounds,
        rows: &mut Partition,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Datum> {
        if edges.excluded[0].0 != usize::MAX {
            let mut anew = Running::new(call, 0);
            for (start, end) in edges.parts() {
                anew.take(call, start..end, false, rows, cx).await?;
            }
            return anew.result(call, cx).await;
        }
        self.running.take_if(|running| running.rows.end <= edges.start);
        let running = self.running.get_or_insert_with(|| Running::new(call, edges.start));
        if running.rows.start < edges.start {
            running.result = None;
            let gone = running.rows.start..edges.start;
            match running.take(call, gone, true, rows, cx).await? {
                true => running.rows.start = edges.start,
                false => *running = Running::new(call, edges.start),
            }
        }
        if running.rows.end < edges.end {
            running.result = None;
            let new = running.rows.end..edges.end;
            running.take(call, new, false, rows, cx).await?;
            running.rows.end = edges.end;
        }
        let result = match running.result.take() {
            Some(result) => result,
            None => running.result(call, cx).await?,
        };
        running.result = Some(result.clone());

        Ok(result)
    }

    async fn function(
        &mut self,
        function: WindowFunction,
        args: &[Expr],
        edges: &FrameBounds,
        rows: &mut Partition,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Datum> {
        use WindowFunction as W;
        let at = rows.at;
        Ok(match function {
            W::RowNumber => Datum::Int8(at as i64 + 1),
            W::Rank => Datum::Int8(rows.group_start as i64 + 1),
            W::DenseRank => Datum::Int8(rows.group as i64 + 1),
            W::PercentRank => match rows.count(cx).await? {
                0 | 1 => Datum::Float8(0.0),
                count => Datum::Float8(rows.group_start as f64 / (count - 1) as f64),
            },
            W::CumeDist => {
                let end = rows.group_end(cx).await?;
                Datum::Float8(end as f64 / rows.count(cx).await? as f64)
            }
            W::Ntile => self.bucket(args, rows, cx).await?,
            W::Lag | W::Lead => {
                let offset = match args.get(1) {
                    None => 1,
                    Some(offset) => match value(offset, at, rows, cx).await?.as_i64() {
                        Some(offset) => offset,
                        None => return Ok(Datum::Null),
                    },
                };
                let target = if function == W::Lag { at as i64 - offset } else { at as i64 + offset };
                match (usize::try_from(target), args) {
                    (Ok(target), [arg, ..]) if rows.reaches(target, cx).await? => {
                        value(arg, target, rows, cx).await?
                    }
                    (_, [_, _, otherwise]) => value(otherwise, at, rows, cx).await?,
                    _ => Datum::Null,
                }
            }
            W::FirstValue | W::LastValue | W::NthValue => {
                let count = match args.get(1) {
                    None => 1,
                    Some(n) => match value(n, at, rows, cx).await?.as_i64() {
                        Some(n) if n > 0 => n as usize,
                        Some(_) => return Err(not_positive("nth_value", "22016")),
                        None => return Ok(Datum::Null),
                    },
                };
                let chosen = if function == W::LastValue { last(edges) } else { nth(edges, count) };
                match (chosen, args) {
                    (Some(n), [arg, ..]) => value(arg, n, rows, cx).await?,
                    _ => Datum::Null,
                }
            }
        })
    }

    /// Computes `ntile`: returns the current row's bucket number. If the rows do not divide evenly, the first
    /// buckets get one extra row.
    async fn bucket(&mut self, args: &[Expr], rows: &mut Partition, cx: &mut ExecCx<'_>) -> SqlResult<Datum> {
        if let (None, Some(arg)) = (self.buckets, args.first()) {
            self.buckets = value(arg, rows.at, rows, cx).await?.as_i64();
        }
        let buckets = match self.buckets {
            Some(n) if n > 0 => n as usize,
            Some(_) => return Err(not_positive("ntile", "22014")),
            None => return Ok(Datum::Null),
        };
        let (count, at) = (rows.count(cx).await?, rows.at);
        let (size, larger) = (count / buckets, count % buckets);
        let in_larger = larger * (size + 1);
        let bucket = if at < in_larger { at / (size + 1) } else { larger + (at - in_larger) / size.max(1) };
        Ok(Datum::Int4(bucket as i32 + 1))
    }
}

fn not_positive(function: &str, code: &'static str) -> SqlError {
    SqlError::new(code, format!("argument of {function} must be greater than zero"))
}

/// Evaluates an expression for a row of the partition.
async fn value(expr: &Expr, row: usize, rows: &mut Partition, cx: &mut ExecCx<'_>) -> SqlResult<Datum> {
    let row = rows.row(row).await?;
    if let Expr::Column(n) = expr {
        return Ok(row[*n].clone());
    }
    Ok(evaluate!(cx, &cx.eval_context(), expr, row).into_owned())
}

/// Returns the position of the frame's `n`-th row, counting from 1.
fn nth(edges: &FrameBounds, n: usize) -> Option<usize> {
    let mut left = n;
    for (start, end) in edges.parts() {
        let count = end.saturating_sub(start);
        if left <= count {
            return Some(start + left - 1);
        }
        left -= count;
    }
    None
}

fn last(edges: &FrameBounds) -> Option<usize> {
    edges.parts().into_iter().rev().find(|(start, end)| start < end).map(|(_, end)| end - 1)
}
