//! The `min` and `max` aggregates.

use std::collections::VecDeque;

use sextant_values::{Datum, SqlResult, SqlType, compare, function, oids};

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
    INTERVAL TIME TIMETZ MONEY INET PG_LSN XID8 BYTEA RECORD
};

/// Returns `Some(true)` for `max`, `Some(false)` for `min` and `None` for any other aggregate.
pub fn is_greatest(aggregate: &Aggregate) -> Option<bool> {
    match aggregate.name {
        "max" => Some(true),
        "min" => Some(false),
        _ => None,
    }
}

/// Whether `value` takes the place of an earlier one. As in PostgreSQL, the last of equal values wins, such as 1.00 after 1.0. For
/// `char(n)` the first one does.
#[inline]
fn replaces(value: &Datum, earlier: &Datum, ty: SqlType, greatest: bool) -> bool {
    compare(value, earlier, ty)
        .is_none_or(|order| if order.is_eq() { ty.oid != oids::BPCHAR } else { order.is_gt() == greatest })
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
        if !replaces(value, &self.value, *ty, self.greatest) {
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

/// Returns a state of `min` or `max` from which rows can be removed, or `None` for any other aggregate.
pub fn moving_extreme(aggregate: &Aggregate) -> Option<Box<dyn TransitionState>> {
    Some(Box::new(Candidates { greatest: is_greatest(aggregate)?, ..Candidates::default() }))
}

/// The memory that the values of [`Candidates`] may take, in bytes.
const CANDIDATE_BYTES: usize = 256 << 10;

/// The values that become the result as earlier rows are removed.
#[derive(Default)]
struct Candidates {
    greatest: bool,
    /// The values that no later one replaces, each with the number of its row. The first is the result.
    values: VecDeque<(u64, Datum)>,
    bytes: usize,
    /// Whether the last candidates were left out for lack of memory.
    is_cut: bool,
    added: u64,
    removed: u64,
}

fn candidate_bytes(value: &Datum) -> usize {
    size_of::<(u64, Datum)>() + value.estimated_bytes()
}

impl TransitionState for Candidates {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let (Some(value), Some(ty)) = (args.first(), cx.types.first()) else { return Ok(0) };
        while let Some((_, last)) = self.values.back()
            && replaces(value, last, *ty, self.greatest)
        {
            // The value also replaces all that were left out after this one.
            (self.bytes, self.is_cut) = (self.bytes - candidate_bytes(last), false);
            self.values.pop_back();
        }
        self.is_cut |= self.bytes >= CANDIDATE_BYTES;
        if !self.is_cut {
            self.bytes += candidate_bytes(value);
            self.values.push_back((self.added, value.clone()));
        }
        self.added += 1;
        Ok(0)
    }

    fn remove(&mut self, _: &[Datum], _: &AggregateContext<'_>) -> SqlResult<bool> {
        if let Some((row, first)) = self.values.front()
            && *row == self.removed
        {
            self.bytes -= candidate_bytes(first);
            self.values.pop_front();
        }
        self.removed += 1;
        Ok(!(self.is_cut && self.values.is_empty()))
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(self.values.front().map_or(Datum::Null, |(_, value)| value.clone()))
    }
}
