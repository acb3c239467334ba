//! The `sum` and `avg` aggregates. Integers and numerics are summed exactly. Floats are summed in input order, as in PostgreSQL.

use sextant_values::operators::ADD;
use sextant_values::{Datum, Numeric, SqlError, SqlResult, function, oids};

use super::counts::Fold;
use super::deviation::Floats;
use super::{Aggregate, AggregateContext, PartialAggregate, TransitionState, any_order, in_order};

pub(super) const ALL: &[Aggregate] = &[
    function!("sum", [INT2] -> INT8, any_order(|| Integers::start(false))),
    function!("sum", [INT4] -> INT8, any_order(|| Integers::start(false))),
    function!("sum", [INT8] -> NUMERIC, any_order(|| Integers::start(false))),
    function!("sum", [NUMERIC] -> NUMERIC, any_order(|| Numerics::start(false))),
    function!("sum", [FLOAT4] -> FLOAT4, in_order(|| Fold::start(&ADD))),
    function!("sum", [FLOAT8] -> FLOAT8, in_order(|| Fold::start(&ADD))),
    function!("avg", [INT2] -> NUMERIC, any_order(|| Integers::start(true))),
    function!("avg", [INT4] -> NUMERIC, any_order(|| Integers::start(true))),
    function!("avg", [INT8] -> NUMERIC, any_order(|| Integers::start(true))),
    function!("avg", [NUMERIC] -> NUMERIC, any_order(|| Numerics::start(true))),
    function!("avg", [FLOAT4] -> FLOAT8, in_order(|| Floats::start(Floats::mean))),
    function!("avg", [FLOAT8] -> FLOAT8, in_order(|| Floats::start(Floats::mean))),
];

struct Integers {
    average: bool,
    /// An `i128` can hold the sum of 2^64 maximal `bigint` values.
    sum: i128,
    count: i64,
}

impl Integers {
    fn start(average: bool) -> Box<dyn TransitionState> {
        Box::new(Integers { average, sum: 0, count: 0 })
    }
}

fn integer(args: &[Datum]) -> i128 {
    args.first().and_then(Datum::as_i64).unwrap_or_default().into()
}

impl TransitionState for Integers {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        self.sum += integer(args);
        self.count += 1;
        Ok(0)
    }

    fn remove(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<bool> {
        self.sum -= integer(args);
        self.count -= 1;
        Ok(true)
    }

    fn join(&mut self, part: PartialAggregate, _: &AggregateContext<'_>) -> SqlResult<()> {
        if let PartialAggregate::Integers(sum, rows) = part {
            self.sum += sum;
            self.count += rows;
        }
        Ok(())
    }

    fn result(&self, cx: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(match self.count {
            0 => Datum::Null,
            n if self.average => Datum::numeric(Numeric::from(self.sum).div(&Numeric::from(n))?),
            _ if cx.result.oid == oids::INT8 => {
                Datum::Int8(i64::try_from(self.sum).map_err(|_| SqlError::out_of_range("bigint"))?)
            }
            _ => Datum::numeric(Numeric::from(self.sum)),
        })
    }
}

/// A running sum of numerics that supports removing values.
pub(super) struct Total {
    pub(super) sum: Numeric,
    pub(super) count: i64,
    /// The largest scale of any value, which is also the scale of the sum.
    scale: u32,
    /// The number of values whose scale is `scale`.
    with_scale: u64,
}

impl Total {
    pub(super) fn new() -> Total {
        Total { sum: Numeric::from(0i64), count: 0, scale: 0, with_scale: 0 }
    }

    pub(super) fn add(&mut self, value: &Numeric) {
        if value.scale() > self.scale {
            (self.scale, self.with_scale) = (value.scale(), 0);
        }
        self.with_scale += u64::from(value.scale() == self.scale);
        self.sum = self.sum.add(value);
        self.count += 1;
    }

    /// Adds the sum of `rows` values.
    pub(super) fn add_sum(&mut self, sum: &Numeric, rows: i64) {
        self.add(sum);
        self.count += rows - 1;
    }

    /// Removes a value from the sum. Returns false, and leaves the sum unusable, if the value is NaN or infinite or if the scale
    /// of the remaining values is unknown.
    pub(super) fn remove(&mut self, value: &Numeric) -> bool {
        self.count -= 1;
        if self.count == 0 {
            *self = Total::new();
            return true;
        }
        if value.scale() == self.scale {
            self.with_scale -= 1;
        }
        let negative = value.neg();
        // A value plus its negation is zero only if the value is finite: infinities and NaN do not cancel.
        let is_finite = value.add(&negative).is_zero();
        self.sum = self.sum.add(&negative);
        is_finite && (self.with_scale > 0 || self.scale == 0)
    }
}

struct Numerics {
    average: bool,
    total: Total,
}

impl Numerics {
    fn start(average: bool) -> Box<dyn TransitionState> {
        Box::new(Numerics { average, total: Total::new() })
    }
}

impl TransitionState for Numerics {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        if let Some(Datum::Numeric(value)) = args.first() {
            self.total.add(value);
        }
        Ok(0)
    }

    fn remove(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<bool> {
        match args.first() {
            Some(Datum::Numeric(value)) => Ok(self.total.remove(value)),
            _ => Ok(true),
        }
    }

    fn join(&mut self, part: PartialAggregate, _: &AggregateContext<'_>) -> SqlResult<()> {
        if let PartialAggregate::Numerics(sum, rows) = part {
            self.total.add_sum(&sum, rows);
        }
        Ok(())
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(match self.total.count {
            0 => Datum::Null,
            n if self.average => Datum::numeric(self.total.sum.div(&Numeric::from(n))?),
            _ => Datum::numeric(self.total.sum.clone()),
        })
    }
}
