//! Sorts the arguments of aggregate calls, by group, call and sort key. Calls with the same sorted input, such as several percentiles
//! of one column, share its rows.

use sextant_expr::rel::AggregateCall;
use sextant_expr::row_codec::{decode_row_into, encode_row};
use sextant_expr::{EvalCx, Expr};
use sextant_tables::spill::{Budget, Sorter};
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::{Datum, SqlError, SqlResult, key};

use super::Group;
use super::slot::{is_sorted, put_args, put_slot_number, state_cx};
use super::user_defined::RunAggregate;
use crate::ExecCx;
use crate::eval::{evaluate, yield_between_rows};
use crate::spill::Row;

/// The arguments that wait for their sort.
pub(super) struct SortedInputs {
    sorter: Sorter<Row>,
    /// How each call is sorted. The list is empty if no call has an order.
    calls: Vec<CallOrder>,
    key: Vec<u8>,
}

struct CallOrder {
    /// The first call that has the same input.
    source: usize,
    /// For each sort key, the argument that has its value.
    key_args: Vec<Option<usize>>,
}

fn have_same_input(one: &AggregateCall, other: &AggregateCall) -> bool {
    is_sorted(one)
        && is_sorted(other)
        && (one.distinct, one.aggregate.strict) == (other.distinct, other.aggregate.strict)
        && (&one.args, &one.sort_keys, &one.filter) == (&other.args, &other.sort_keys, &other.filter)
        && (!one.distinct || one.arg_types == other.arg_types)
        && !one.exprs().any(Expr::is_volatile)
}

fn damaged() -> SqlError {
    SqlError::internal("could not find the group that an aggregate's arguments belong to")
}

impl SortedInputs {
    pub(super) fn new(calls: &[AggregateCall], budget: Budget) -> SortedInputs {
        let order = |(n, call): (usize, &AggregateCall)| CallOrder {
            source: calls[..n].iter().position(|other| have_same_input(call, other)).unwrap_or(n),
            key_args: call
                .sort_keys
                .iter()
                .map(|by| call.args.iter().position(|arg| *arg == by.expr))
                .collect(),
        };
        let calls = if calls.iter().any(is_sorted) {
            calls.iter().enumerate().map(order).collect()
        } else {
            Vec::new()
        };
        SortedInputs { sorter: Sorter::new(budget, usize::MAX), calls, key: Vec::new() }
    }

    /// Returns the call whose sorted rows call `n` reads.
    #[inline]
    pub(super) fn source_of(&self, n: usize) -> usize {
        self.calls.get(n).map_or(n, |order| order.source)
    }

    /// Adds the arguments of call `n` of `calls` for a row of a group. With DISTINCT, equal keys imply equal arguments.
    #[inline]
    pub(super) async fn push(
        &mut self,
        (group, n, calls): (usize, usize, &[AggregateCall]),
        (args, row): (&[Datum], &[Datum]),
        eval: &EvalCx<'_>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let call = &calls[n];
        put_slot_number(group * calls.len() + n, &mut self.key)?;
        for (k, by) in call.sort_keys.iter().enumerate() {
            if let Some(arg) = self.calls[n].key_args[k] {
                key::encode_for_sort(&args[arg], by.ty, by.order, &mut self.key);
                continue;
            }
            let value = evaluate!(cx, eval, &by.expr, row);
            key::encode_for_sort(&value, by.ty, by.order, &mut self.key);
        }
        if call.distinct {
            put_args(call, args, &mut self.key);
        }
        if self.sorter.push_with(&self.key, |out| encode_row(args, out)) {
            Box::pin(self.sorter.prune_or_spill()).await?;
        }
        Ok(())
    }

    /// Passes each ordered-set aggregate its direct arguments and the number of sorted rows that will follow.
    pub(super) async fn announce(
        &mut self,
        groups: &mut [Group],
        calls: &[AggregateCall],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        if !calls.iter().any(AggregateCall::is_ordered_set) {
            return Ok(());
        }
        for Group { keys, slots } in groups {
            for (n, call) in calls.iter().enumerate() {
                if call.is_ordered_set() {
                    let direct = cx.values(&call.direct_args, keys).await?;
                    let rows = slots[self.source_of(n)].sorted;
                    slots[n].state.expect(&direct, rows, &state_cx(call, &cx.eval_context()))?;
                }
            }
        }
        Ok(())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sorter.is_empty()
    }

    /// Sorts the arguments, and adds them to their aggregates.
    pub(super) async fn feed(
        self,
        groups: &mut [Group],
        calls: &[AggregateCall],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let SortedInputs { sorter, calls: orders, key: mut last } = self;
        let (mut sorted, eval, mut pace) = (sorter.finish().await?, cx.eval_context(), YieldCheck::default());
        // The current slot, its group, and the calls that read it.
        let (mut current, mut group, mut readers, mut args) = (usize::MAX, 0, Vec::new(), Vec::new());
        last.clear();
        loop {
            yield_between_rows!(pace);
            if sorted.needs_read() {
                sorted.read().await?;
            }
            let Some((key, encoded)) = sorted.next_buffered()? else { return Ok(()) };
            let slot = u32::from_be_bytes(*key.first_chunk().ok_or_else(damaged)?) as usize;
            if slot != current {
                let n = slot % calls.len();
                (current, group) = (slot, slot / calls.len());
                readers.clear();
                readers.push(n);
                readers.extend((n + 1..orders.len()).filter(|later| orders[*later].source == n));
            }
            if calls[readers[0]].distinct {
                if key == last.as_slice() {
                    continue;
                }
                key.clone_into(&mut last);
            }
            args.clear();
            let slots = &mut groups.get_mut(group).ok_or_else(damaged)?.slots;
            for &n in &readers {
                let (call, state) = (&calls[n], &mut slots[n].state);
                if state.skip() {
                    continue;
                }
                if args.is_empty() {
                    decode_row_into(encoded, &mut args)?;
                }
                if let Some(made) = &call.user_defined {
                    let folded = state.folded().ok_or_else(damaged)?;
                    Box::pin(folded.take(made.active_functions(), &args, cx)).await?;
                    yielding::yield_if_due_amortized().await;
                } else {
                    state.add(&args, &state_cx(call, &eval))?;
                }
            }
        }
    }
}
