//! The `min` and `max` aggregates.

use sextant_values::{Datum, SqlResult, compare, function, oids};

use super::{Aggregate, AggregateContext, TransitionState, any_order};

macro_rules! extremes {
    ($($ty:ident)*) => {
        &[$(
            function!("min", [$ty] -> $ty, any_order(|| Best::start(false))),
            function!("max", [$ty] -> $ty, any_order(|| Best::start(true))),
        )*]
    };
}

pub(super) const ALL: &[Aggregate] = extremes! {
    INT2 INT4 INT8 OID FLOAT4 FLOAT8 NUMERIC TEXT BPCHAR CITEXT TID DATE TIMESTAMP TIMESTAMPTZ ANYENUM ANYARRAY
    INTERVAL TIME TIMETZ MONEY INET PG_LSN XID8
};

/// Returns `Some(true)` for `max`, `Some(false)` for `min` and `None` for any other aggregate.
pub fn is_greatest(aggregate: &Aggregate) -> Option<bool> {
    match aggregate.name {
        "max" => Some(true),
        "min" => Some(false),
        _ => None,
    }
}

struct Best {
    greatest: bool,
    value: Datum,
}

impl Best {
    fn start(greatest: bool) -> Box<dyn TransitionState> {
        Box::new(Best { greatest, value: Datum::Null })
    }
}

impl TransitionState for Best {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let (Some(value), Some(ty)) = (args.first(), cx.types.first()) else { return Ok(0) };
        // As in PostgreSQL, the last of equal values wins, such as 1.00 after 1.0. For `char(n)` the first one does.
        let is_better = compare(value, &self.value, *ty).is_none_or(|order| {
            if order.is_eq() { ty.oid != oids::BPCHAR } else { order.is_gt() == self.greatest }
        });
        if !is_better {
            return Ok(0);
        }
        let kept = value.heap_bytes().saturating_sub(self.value.heap_bytes());
        self.value = value.clone();
        Ok(kept)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(self.value.clone())
    }
}
