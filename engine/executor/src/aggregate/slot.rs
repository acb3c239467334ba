//! The state of one aggregate call in one group, and the evaluation of the call's arguments.

use std::collections::HashSet;

use sextant_expr::aggregates::{AggregateContext, InputOrder, TransitionState};
use sextant_expr::rel::AggregateCall;
use sextant_expr::{EvalCx, Expr};
use sextant_values::functions::CallContext;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlResult, key};

use crate::ExecCx;
use crate::eval::{evaluate, satisfies};

/// The memory overhead of a hash table entry, in bytes.
pub(super) const OVERHEAD: usize = 48;

/// The result of the DISTINCT check in [`Slot::check_distinct`].
pub(super) enum DistinctCheck {
    /// The arguments must be aggregated. Holds the number of bytes used to remember them.
    Accepted(usize),
    Seen,
    /// There is no memory to remember the arguments, so duplicates are removed later by sorting.
    Deferred,
}

/// The state of one aggregate call in one group.
pub(super) struct Slot {
    pub(super) state: Box<dyn TransitionState>,
    /// The number of this call's rows that are waiting in the sorter.
    pub(super) sorted: u64,
    /// The encoded arguments seen so far, for a DISTINCT aggregate whose input order does not matter.
    seen: Option<HashSet<Vec<u8>>>,
}

impl Slot {
    pub(super) fn new(call: &AggregateCall) -> Slot {
        let seen = (call.distinct && !is_sorted(call)).then(HashSet::new);
        Slot { state: (call.aggregate.run.init_state)(), sorted: 0, seen }
    }

    /// Decides whether to aggregate these arguments. A DISTINCT aggregate skips arguments that it has already seen.
    #[inline]
    pub(super) fn check_distinct(
        &mut self,
        call: &AggregateCall,
        args: &[Datum],
        has_room: bool,
    ) -> DistinctCheck {
        let Some(seen) = &mut self.seen else { return DistinctCheck::Accepted(0) };
        let mut bytes = Vec::new();
        put_args(call, args, &mut bytes);
        if seen.contains(&bytes) {
            return DistinctCheck::Seen;
        }
        if !has_room {
            return DistinctCheck::Deferred;
        }
        let taken = bytes.len() + OVERHEAD;
        seen.insert(bytes);
        DistinctCheck::Accepted(taken)
    }
}

/// Whether the input rows of an aggregate call must be sorted first.
pub(super) fn is_sorted(call: &AggregateCall) -> bool {
    !call.sort_keys.is_empty() || (call.distinct && call.aggregate.run.input_order != InputOrder::AnyOrder)
}

/// Appends the sort key for an input row of an aggregate call. With DISTINCT, equal keys imply equal arguments.
pub(super) async fn put_sort_key(
    call: &AggregateCall,
    args: &[Datum],
    row: &[Datum],
    eval: &EvalCx<'_>,
    cx: &mut ExecCx<'_>,
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    for by in &call.sort_keys {
        if let Some(n) = call.args.iter().position(|arg| *arg == by.expr) {
            key::encode(&args[n], by.ty, by.order, out);
            continue;
        }
        let value = evaluate!(cx, eval, &by.expr, row);
        key::encode(&value, by.ty, by.order, out);
    }
    if call.distinct {
        put_args(call, args, out);
    }
    Ok(())
}

fn put_args(call: &AggregateCall, args: &[Datum], out: &mut Vec<u8>) {
    for (arg, ty) in args.iter().zip(&call.arg_types) {
        key::encode(arg, *ty, KeyOrder::default(), out);
    }
}

/// Builds the context that is passed to the state of an aggregate call.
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
        _ => None,
    }
}

/// Evaluates the arguments of a call into `buffer`. Returns `None` if FILTER rejects the row.
#[inline]
pub(crate) async fn compute_args<'b>(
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
#[inline]
pub(crate) fn with_args<T>(args: &[Datum], step: impl FnOnce() -> SqlResult<T>) -> SqlResult<T> {
    match sextant_resources::is_large(args.iter().map(Datum::estimated_bytes)) {
        Some(_) => sextant_resources::interruptible(step)?,
        None => step(),
    }
}
