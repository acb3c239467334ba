//! The state of one aggregate call in one group, and the evaluation of the call's arguments.

use sextant_expr::aggregates::{AggregateContext, InputOrder, TransitionState};
use sextant_expr::rel::AggregateCall;
use sextant_expr::{EvalCx, Expr};
use sextant_values::functions::CallContext;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlError, SqlResult, key};

use crate::ExecCx;
use crate::eval::{evaluate, satisfies};

/// The approximate size of an aggregate's state, in bytes.
pub(super) const STATE_BYTES: usize = 48;

/// The state of one aggregate call in one group.
pub(super) struct Slot {
    pub(super) state: Box<dyn TransitionState>,
    /// The number of this call's rows that are waiting in the sorter.
    pub(super) sorted: u64,
}

impl Slot {
    pub(super) fn new(call: &AggregateCall) -> Slot {
        Slot { state: (call.aggregate.run.init_state)(), sorted: 0 }
    }
}

/// Whether the input rows of an aggregate call must be sorted first.
pub(super) fn is_sorted(call: &AggregateCall) -> bool {
    !call.sort_keys.is_empty() || (call.distinct && call.aggregate.run.input_order != InputOrder::AnyOrder)
}

/// Starts a key with the number of a call's slot among those of all groups, so that the slot's inputs sort together.
#[inline]
pub(super) fn put_slot_number(slot: usize, key: &mut Vec<u8>) -> SqlResult<()> {
    let slot = u32::try_from(slot)
        .map_err(|_| SqlError::internal("an aggregation has too many groups in memory"))?;
    key.clear();
    key.extend_from_slice(&slot.to_be_bytes());
    Ok(())
}

pub(super) fn put_args(call: &AggregateCall, args: &[Datum], out: &mut Vec<u8>) {
    for (arg, ty) in args.iter().zip(&call.arg_types) {
        key::encode_for_sort(arg, *ty, KeyOrder::default(), out);
    }
}

/// Builds the context that is passed to the state of an aggregate call.
#[inline]
pub(crate) fn state_cx<'a>(call: &'a AggregateCall, eval: &'a EvalCx<'_>) -> AggregateContext<'a> {
    let formatting = eval.format_context();
    let call_cx =
        CallContext { formatting, types: &call.arg_types, result: call.result_type, declared: None };
    AggregateContext { call: call_cx, sort_keys: &call.sort_keys }
}

/// Returns the arguments of a call without FILTER if they need no evaluation.
#[inline]
pub(crate) fn plain_args<'r>(call: &AggregateCall, row: &'r [Datum]) -> Option<&'r [Datum]> {
    match (&call.filter, &call.args[..]) {
        (None, []) => Some(&[]),
        (None, [Expr::Column(n)]) => Some(std::slice::from_ref(&row[*n])),
        (None, [Expr::Column(first), Expr::Column(second)]) if first + 1 == *second => {
            Some(&row[*first..=*second])
        }
        _ => None,
    }
}

/// Evaluates the arguments of a call into `buffer`. Returns `None` if FILTER rejects the row.
#[inline]
pub(super) async fn compute_args<'b>(
    call: &AggregateCall,
    row: &[Datum],
    eval: &EvalCx<'_>,
    cx: &mut ExecCx<'_>,
    buffer: &'b mut Vec<Datum>,
) -> SqlResult<Option<&'b [Datum]>> {
    if let Some(filter) = &call.filter
        && !satisfies!(cx, eval, filter, row)
    {
        return Ok(None);
    }
    buffer.clear();
    for arg in &call.args {
        buffer.push(evaluate!(cx, eval, arg, row).into_owned());
    }
    Ok(Some(buffer.as_slice()))
}

/// Whether an aggregate takes these arguments. A strict one skips rows with a NULL.
#[inline]
pub(crate) fn accepts(call: &AggregateCall, args: &[Datum]) -> bool {
    !(call.aggregate.strict && args.iter().any(Datum::is_null))
}

/// Runs `step` for the arguments of an aggregate, so that it can be interrupted if they are large.
#[inline(always)]
pub(crate) fn with_args<T>(args: &[Datum], step: impl FnOnce() -> SqlResult<T>) -> SqlResult<T> {
    if args.iter().all(Datum::is_plain) {
        return step();
    }
    match sextant_resources::is_large(args.iter().map(Datum::estimated_bytes)) {
        Some(_) => sextant_resources::interruptible(step)?,
        None => step(),
    }
}
