//! Runs the transition and final functions of user-defined aggregates.

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_expr::aggregates::UserAggregateState;
use sextant_expr::rel::{AggregateSupportCall, UserAggregateFunctions};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use crate::ExecCx;

/// Applies an `array_append` transition function in place, which avoids copying the whole array for each row. Returns the
/// unchanged state as `Err` if this shortcut does not apply.
fn appended(step: &AggregateSupportCall, mut state: Datum, args: &[Datum]) -> Result<Datum, Datum> {
    let (Expr::Call(call), [value]) = (&step.expr, args) else { return Err(state) };
    let is_plain = call.function.name == "array_append" && call.args == [Expr::Column(0), Expr::Column(1)];
    if let (true, Datum::Array(array)) = (is_plain, &mut state)
        && let [dimension] = &mut Arc::make_mut(array).dims[..]
    {
        dimension.len += 1;
        Arc::make_mut(array).items.push(value.clone());
        return Ok(state);
    }
    Err(state)
}

/// Advances the state of a user-defined aggregate, whose functions may be routines.
pub(crate) trait RunAggregate {
    /// Runs the transition function on a row's arguments. Returns the number of bytes by which the state grew.
    async fn take(
        &mut self,
        steps: &UserAggregateFunctions,
        args: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<usize>;

    /// Removes the earliest row from the state with the inverse transition function. Returns false if that is not possible.
    async fn give_back(
        &mut self,
        steps: &UserAggregateFunctions,
        args: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<bool>;

    /// Computes the aggregate's result for the rows so far. `args` holds the direct arguments and the total number of arguments.
    async fn outcome(
        &self,
        steps: &UserAggregateFunctions,
        args: (&[Datum], usize),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Datum>;

    /// Computes and stores the final result after the last row.
    async fn finish(
        &mut self,
        steps: &UserAggregateFunctions,
        args: (&[Datum], usize),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()>;
}

impl RunAggregate for UserAggregateState {
    async fn take(
        &mut self,
        steps: &UserAggregateFunctions,
        args: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<usize> {
        let before = self.state.take().unwrap_or_else(|| steps.initial_state.clone());
        if steps.transition.is_strict && (args.iter().any(Datum::is_null) || before.is_null()) {
            let begins = self.row_count == 0 && !args.iter().any(Datum::is_null);
            self.state = Some(match &steps.first_arg_as_state {
                Some(first) if begins => {
                    self.row_count = 1;
                    cx.value(first, args).await?
                }
                _ => before,
            });
            return Ok(0);
        }
        self.row_count += 1;
        let before = match appended(&steps.transition, before, args) {
            Ok(state) => {
                self.state = Some(state);
                return Ok(size_of::<Datum>() + args[0].heap_bytes());
            }
            Err(before) => before,
        };
        let held = before.heap_bytes();
        let row: &mut [Datum] = match args {
            [only] => &mut [before, only.clone()],
            [first, second] => &mut [before, first.clone(), second.clone()],
            _ => &mut std::iter::once(before).chain(args.iter().cloned()).collect::<Vec<Datum>>(),
        };
        let state = match &steps.transition.expr {
            expr @ Expr::Routine(call) if matches!(row[0], Datum::Array(_)) => {
                yielding::yield_if_due_amortized().await;
                let started = call.start_consuming(row, 0, &cx.eval_context());
                match started {
                    Ok(state) => state,
                    Err(stop) => cx.complete(expr, row, stop).await?,
                }
            }
            expr => cx.value(expr, row).await?,
        };
        if steps.inverse_transition.is_some() && state.is_null() {
            let message = "moving-aggregate transition function must not return null";
            return Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, message));
        }
        let grown = state.heap_bytes().saturating_sub(held);
        self.state = Some(state);
        Ok(grown)
    }

    async fn give_back(
        &mut self,
        steps: &UserAggregateFunctions,
        args: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<bool> {
        let Some(inverse) = &steps.inverse_transition else { return Ok(false) };
        if inverse.is_strict && args.iter().any(Datum::is_null) {
            return Ok(true);
        }
        if self.row_count <= 1 {
            *self = UserAggregateState::default();
            return Ok(true);
        }
        let state = self.state.take().unwrap_or_default();
        let row: Vec<Datum> = std::iter::once(state).chain(args.iter().cloned()).collect();
        let state = cx.value(&inverse.expr, &row).await?;
        self.row_count -= 1;
        let is_done = !state.is_null();
        self.state = Some(state);
        Ok(is_done)
    }

    async fn outcome(
        &self,
        steps: &UserAggregateFunctions,
        (direct, args): (&[Datum], usize),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Datum> {
        let state = self.state.as_ref().unwrap_or(&steps.initial_state).clone();
        match &steps.final_function {
            None => Ok(state),
            Some(finish) if finish.is_strict && state.is_null() => Ok(Datum::Null),
            Some(finish) => {
                // With FINALFUNC_EXTRA, the final function receives NULLs in place of the aggregated arguments, so that it sees
                // their types.
                let mut row = vec![Datum::Null; args + 1];
                row[0] = state;
                row[1..=direct.len()].clone_from_slice(direct);
                if finish.is_strict && direct.iter().any(Datum::is_null) {
                    return Ok(Datum::Null);
                }
                cx.value(&finish.expr, &row).await
            }
        }
    }

    async fn finish(
        &mut self,
        steps: &UserAggregateFunctions,
        args: (&[Datum], usize),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        if self.result.is_none() {
            self.result = Some(self.outcome(steps, args, cx).await?);
        }
        Ok(())
    }
}
