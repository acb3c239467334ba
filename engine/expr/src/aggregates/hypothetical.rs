//! Hypothetical-set aggregates: `rank`, `dense_rank`, `percent_rank` and `cume_dist` with WITHIN GROUP.

use std::cmp::Ordering;

use sextant_values::{Datum, SqlResult, function, key};

use super::{Aggregate, AggregateContext, AggregateImpl, InputOrder, Start, TransitionState};

const fn hypothetical(start: Start) -> AggregateImpl {
    AggregateImpl { input_order: InputOrder::Hypothetical, init_state: start }
}

pub(super) const ALL: &[Aggregate] = &[
    function!("rank", variadic [ANY] -> INT8, hypothetical(|| HypotheticalRank::start(|p| Datum::Int8(p.before + 1)))),
    function!(
        "dense_rank",
        variadic [ANY] -> INT8,
        hypothetical(|| HypotheticalRank::start(|p| Datum::Int8(p.different_before + 1)))
    ),
    function!(
        "percent_rank",
        variadic [ANY] -> FLOAT8,
        hypothetical(|| HypotheticalRank::start(|p| {
            Datum::Float8(if p.rows == 0 { 0.0 } else { p.before as f64 / p.rows as f64 })
        }))
    ),
    function!(
        "cume_dist",
        variadic [ANY] -> FLOAT8,
        hypothetical(|| HypotheticalRank::start(|p| Datum::Float8((p.before + p.equal + 1) as f64 / (p.rows + 1) as f64)))
    ),
];

/// The position of the hypothetical row among the sorted input rows.
struct HypotheticalRank {
    /// The encoded sort key of the hypothetical row.
    row: Vec<u8>,
    /// The encoded sort key of the latest input row.
    last: Vec<u8>,
    before: i64,
    different_before: i64,
    equal: i64,
    rows: i64,
    result: fn(&HypotheticalRank) -> Datum,
}

impl HypotheticalRank {
    fn start(result: fn(&HypotheticalRank) -> Datum) -> Box<dyn TransitionState> {
        let (row, last) = (Vec::new(), Vec::new());
        Box::new(HypotheticalRank { row, last, before: 0, different_before: 0, equal: 0, rows: 0, result })
    }
}

fn key_of(values: &[Datum], cx: &AggregateContext<'_>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(16);
    for (value, by) in values.iter().zip(cx.sort_keys) {
        key::encode_for_sort(value, by.ty, by.order, &mut bytes);
    }
    bytes
}

impl TransitionState for HypotheticalRank {
    fn expect(&mut self, direct: &[Datum], _: u64, cx: &AggregateContext<'_>) -> SqlResult<()> {
        self.row = key_of(direct, cx);
        Ok(())
    }

    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let key = key_of(args, cx);
        self.rows += 1;
        match key.cmp(&self.row) {
            Ordering::Less => {
                self.before += 1;
                self.different_before += i64::from(key != self.last);
            }
            Ordering::Equal => self.equal += 1,
            Ordering::Greater => {}
        }
        self.last = key;
        Ok(0)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok((self.result)(self))
    }
}
