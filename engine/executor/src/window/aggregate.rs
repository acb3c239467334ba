//! Computes an aggregate over the window frame of the current row.
//!
//! The aggregate is updated incrementally from the previous row's frame: it adds the rows that entered and removes those that left.
//! If it cannot remove rows exactly, it restarts from the beginning of the frame.

use std::ops::Range;

use sextant_expr::aggregates::{AggregateContext, TransitionState, moving_extreme};
use sextant_expr::rel::AggregateCall;
use sextant_values::{Datum, SqlError, SqlResult};

use super::frame::FrameBounds;
use super::pause::{CallInput, Pause, Step};
use crate::ExecCx;
use crate::aggregate::user_defined::RunAggregate;
use crate::aggregate::{accepts, plain_args, state_cx, with_args};

/// The state of an aggregate call within the current partition.
#[derive(Default)]
pub(super) struct FrameAggregate(Option<Running>);

/// The state of an aggregate over a range of rows, and its cached result.
struct Running {
    state: Box<dyn TransitionState>,
    rows: Range<usize>,
    result: Option<Datum>,
}

/// Returns the arguments among the values of an input row, which follow the result of FILTER.
fn arguments<'v>(call: &AggregateCall, values: &'v [Datum]) -> &'v [Datum] {
    &values[usize::from(call.filter.is_some())..]
}

/// Computes the arguments of a call for a row. Returns `None` if FILTER rejects the row.
#[inline]
fn arguments_of<'i>(
    call: &AggregateCall,
    row: usize,
    input: &'i mut CallInput<'_, '_>,
) -> Step<Option<&'i [Datum]>> {
    if let Some(filter) = &call.filter
        && !input.passes((call.args.len(), filter), row)?
    {
        return Ok(None);
    }
    let first = usize::from(call.filter.is_some());
    for (position, arg) in call.args.iter().enumerate() {
        input.value(first + position, (position, arg), row)?;
    }
    Ok(Some(arguments(call, input.values.as_slice())))
}

impl Running {
    /// Starts an aggregate at row `start`. `is_moving` tells that rows will be removed from it.
    fn new(call: &AggregateCall, start: usize, is_moving: bool) -> Running {
        let moving =
            if is_moving && call.user_defined.is_none() { moving_extreme(call.aggregate) } else { None };
        let state = moving.unwrap_or_else(call.aggregate.run.init_state);
        Running { state, rows: start..start, result: None }
    }

    /// Adds a row to the state, or removes it. Returns false if it cannot be removed.
    #[inline]
    fn take(
        &mut self,
        (call, cx): (&AggregateCall, &AggregateContext<'_>),
        row: usize,
        is_inverse: bool,
        input: &mut CallInput<'_, '_>,
    ) -> Step<bool> {
        if input.pace.should_yield() {
            return Err(Pause::Yield);
        }
        self.result = None;
        let mut apply = |args: &[Datum]| {
            with_args(args, || match is_inverse {
                true => self.state.remove(args, cx),
                false => self.state.add(args, cx).map(|_| true),
            })
        };
        if call.user_defined.is_none()
            && let Some(args) = plain_args(call, input.rows.row(row)?)
        {
            return Ok(!accepts(call, args) || apply(args)?);
        }
        let is_done = match arguments_of(call, row, input)?.filter(|args| accepts(call, args)) {
            None => true,
            Some(_) if call.user_defined.is_some() => return Err(Pause::Transition { is_inverse }),
            Some(args) => apply(args)?,
        };
        input.values.clear();
        Ok(is_done)
    }

    /// Adds the rows before `end` that the state lacks.
    fn extend_to(
        &mut self,
        call: (&AggregateCall, &AggregateContext<'_>),
        end: usize,
        input: &mut CallInput<'_, '_>,
    ) -> Step<()> {
        while self.rows.end < end {
            self.take(call, self.rows.end, false, input)?;
            self.rows.end += 1;
        }
        Ok(())
    }

    fn result(&mut self, call: &AggregateCall, cx: &AggregateContext<'_>) -> Step<Datum> {
        if let Some(result) = &self.result {
            return Ok(result.clone());
        }
        if call.user_defined.is_some() {
            return Err(Pause::Final);
        }
        let result = sextant_resources::interruptible(|| self.state.result(cx)).map_err(SqlError::from)??;
        Ok(self.result.insert(result.checked_size()?).clone())
    }
}

impl FrameAggregate {
    /// Returns the first row that the aggregate lacks, if it has started.
    pub(super) fn next_row(&self) -> Option<usize> {
        self.0.as_ref().map(|running| running.rows.end)
    }

    /// Returns the aggregate over the frame `edges`. `is_moving` tells that the frame's start moves.
    pub(super) fn value(
        &mut self,
        call: &AggregateCall,
        (edges, is_moving): (&FrameBounds, bool),
        input: &mut CallInput<'_, '_>,
    ) -> Step<Datum> {
        let cx = state_cx(call, input.eval);
        if edges.has_exclusion() {
            let running = self.0.get_or_insert_with(|| Running::new(call, 0, false));
            for (start, end) in edges.parts().into_iter().filter(|(start, end)| start < end) {
                running.rows.end = running.rows.end.max(start);
                running.extend_to((call, &cx), end, input)?;
            }
            let result = running.result(call, &cx)?;
            self.0 = None;
            return Ok(result);
        }
        self.0.take_if(|running| running.rows.end <= edges.start && running.rows.start < edges.start);
        let running = self.0.get_or_insert_with(|| Running::new(call, edges.start, is_moving));
        while running.rows.start < edges.start {
            match running.take((call, &cx), running.rows.start, true, input)? {
                true => running.rows.start += 1,
                false => *running = Running::new(call, edges.start, is_moving),
            }
        }
        running.extend_to((call, &cx), edges.end, input)?;
        running.result(call, &cx)
    }

    /// Starts a volatile aggregate again if rows have left its frame, because their arguments cannot be computed
    /// again to remove them. Returns the first row that it lacks.
    pub(super) fn restart_if_moved(&mut self, call: &AggregateCall, start: usize) -> usize {
        self.0.take_if(|running| running.rows.start != start);
        self.0.get_or_insert_with(|| Running::new(call, start, false)).rows.end
    }

    /// Adds the first row that the aggregate lacks.
    pub(super) fn add_row(&mut self, call: &AggregateCall, input: &mut CallInput<'_, '_>) -> Step<()> {
        let Some(running) = &mut self.0 else { return Ok(()) };
        let (cx, end) = (state_cx(call, input.eval), running.rows.end + 1);
        running.extend_to((call, &cx), end, input)
    }

    /// Does the work of [`Pause::Transition`] with the values of the row.
    pub(super) async fn run_transition(
        &mut self,
        call: &AggregateCall,
        (values, is_inverse): (&[Datum], bool),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let (Some(made), Some(running)) = (&call.user_defined, &mut self.0) else { return Err(no_state()) };
        let (state, args) = (running.state.folded().ok_or_else(no_state)?, arguments(call, values));
        if !is_inverse {
            state.take(made.active_functions(), args, cx).await?;
            running.rows.end += 1;
        } else if state.give_back(made.active_functions(), args, cx).await? {
            running.rows.start += 1;
        } else {
            self.0 = None;
        }
        Ok(())
    }

    /// Does the work of [`Pause::Final`].
    pub(super) async fn run_final(&mut self, call: &AggregateCall, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let (Some(made), Some(running)) = (&call.user_defined, &mut self.0) else { return Err(no_state()) };
        let state = running.state.folded().ok_or_else(no_state)?;
        let result = state.outcome(made.active_functions(), (&[], call.arg_types.len()), cx).await?;
        running.result = Some(result);
        Ok(())
    }
}

fn no_state() -> SqlError {
    SqlError::internal("a user-defined aggregate over a window has no state")
}
