//! What an aggregation keeps for one call of a group, and how a call's arguments come to it.

use std::borrow::Cow;
use std::collections::HashSet;

use sextant_query::aggregates::{State, StateCx, Takes};
use sextant_query::bind::AggregateCall;
use sextant_query::expr::EvalCx;
use sextant_values::functions::Call;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlResult, key};

/// Bytes of an entry of a hash table beside what it holds.
pub(super) const OVERHEAD: usize = 48;

/// What [`Slot::admit`] says.
pub(super) enum Admitted {
    /// It counts; bytes taken to remember that.
    Counts(usize),
    Seen,
    /// There is no room to remember it: whether it comes more than once is found out later.
    Later,
}

/// One call's part of a group.
pub(super) struct Slot {
    pub(super) state: Box<dyn State>,
    /// Rows that wait to be sorted.
    pub(super) sorted: u64,
    /// Arguments seen, for DISTINCT where the order does not matter.
    seen: Option<HashSet<Vec<u8>>>,
}

impl Slot {
    pub(super) fn new(call: &AggregateCall) -> Slot {
        let seen = (call.distinct && !is_sorted(call)).then(HashSet::new);
        Slot { state: (call.aggregate.run.start)(), sorted: 0, seen }
    }

    /// Whether arguments count: not when DISTINCT and seen before.
    pub(super) fn admit(&mut self, call: &AggregateCall, args: &[Datum], has_room: bool) -> Admitted {
        let Some(seen) = &mut self.seen else { return Admitted::Counts(0) };
        let mut bytes = Vec::new();
        put_args(call, args, &mut bytes);
        if seen.contains(&bytes) {
            return Admitted::Seen;
        }
        if !has_room {
            return Admitted::Later;
        }
        let taken = bytes.len() + OVERHEAD;
        seen.insert(bytes);
        Admitted::Counts(taken)
    }
}

/// Whether a call's rows are sorted before it takes them.
pub(super) fn is_sorted(call: &AggregateCall) -> bool {
    !call.order.is_empty() || (call.distinct && call.aggregate.run.takes != Takes::AnyOrder)
}

/// Appends the bytes by which a call's rows are sorted: equal ones of DISTINCT are the same arguments.
pub(super) fn put_sort_key(
    call: &AggregateCall,
    args: &[Datum],
    row: &[Datum],
    eval: &EvalCx<'_>,
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    for by in &call.order {
        key::encode(&*by.expr.eval(row, eval)?, by.ty, by.order, out);
    }
    if call.distinct {
        put_args(call, args, out);
    }
    Ok(())
}

fn put_args(call: &AggregateCall, args: &[Datum], out: &mut Vec<u8>) {
    for (arg, ty) in args.iter().zip(&call.types) {
        key::encode(arg, *ty, KeyOrder::default(), out);
    }
}

/// What a call's state may look at.
pub(crate) fn state_cx<'a>(call: &'a AggregateCall, eval: &'a EvalCx<'_>) -> StateCx<'a> {
    let formatting = eval.formatting();
    let call_cx = Call { formatting, types: &call.types, result: call.result, declared: None };
    StateCx { call: call_cx, order: &call.order }
}

/// Calls `f` with the arguments of a row, if it counts: not where FILTER says no, nor for NULL if the aggregate is strict.
pub(crate) fn with_args<T>(
    call: &AggregateCall,
    row: &[Datum],
    eval: &EvalCx<'_>,
    f: impl FnOnce(&[Datum]) -> SqlResult<T>,
) -> SqlResult<Option<T>> {
    if let Some(filter) = &call.filter
        && !filter.is_true(row, eval)?
    {
        return Ok(None);
    }
    let (one, several);
    let args = match &call.args[..] {
        [] => &[],
        [arg] => {
            one = arg.eval(row, eval)?;
            std::slice::from_ref(&*one)
        }
        args => {
            several = args
                .iter()
                .map(|arg| arg.eval(row, eval).map(Cow::into_owned))
                .collect::<SqlResult<Vec<_>>>()?;
            several.as_slice()
        }
    };
    if call.aggregate.strict && args.iter().any(Datum::is_null) {
        return Ok(None);
    }
    f(args).map(Some)
}
