//! The `count` aggregate, and the boolean and bitwise aggregates.

use sextant_values::operators::{BIT_AND, BIT_OR, BIT_XOR, Binary};
use sextant_values::{Datum, SqlResult, function};

use super::{Aggregate, AggregateContext, PartialAggregate, TransitionState, any_order};

pub(super) const ALL: &[Aggregate] = &[
    function!("count", [] -> INT8, any_order(|| Box::new(Count(0)))),
    function!("count", [ANY] -> INT8, any_order(|| Box::new(Count(0)))),
    function!("regr_count", [FLOAT8, FLOAT8] -> INT8, any_order(|| Box::new(Count(0)))),
    function!("bool_and", [BOOL] -> BOOL, any_order(|| Booleans::start(true))),
    function!("every", [BOOL] -> BOOL, any_order(|| Booleans::start(true))),
    function!("bool_or", [BOOL] -> BOOL, any_order(|| Booleans::start(false))),
    function!("bit_and", [INT2] -> INT2, any_order(|| Fold::start(&BIT_AND))),
    function!("bit_and", [INT4] -> INT4, any_order(|| Fold::start(&BIT_AND))),
    function!("bit_and", [INT8] -> INT8, any_order(|| Fold::start(&BIT_AND))),
    function!("bit_or", [INT2] -> INT2, any_order(|| Fold::start(&BIT_OR))),
    function!("bit_or", [INT4] -> INT4, any_order(|| Fold::start(&BIT_OR))),
    function!("bit_or", [INT8] -> INT8, any_order(|| Fold::start(&BIT_OR))),
    function!("bit_xor", [INT2] -> INT2, any_order(|| Fold::start(&BIT_XOR))),
    function!("bit_xor", [INT4] -> INT4, any_order(|| Fold::start(&BIT_XOR))),
    function!("bit_xor", [INT8] -> INT8, any_order(|| Fold::start(&BIT_XOR))),
];

struct Count(i64);

impl TransitionState for Count {
    fn add(&mut self, _: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        self.0 += 1;
        Ok(0)
    }

    fn remove(&mut self, _: &[Datum], _: &AggregateContext<'_>) -> SqlResult<bool> {
        self.0 -= 1;
        Ok(true)
    }

    fn join(&mut self, part: PartialAggregate, _: &AggregateContext<'_>) -> SqlResult<()> {
        if let PartialAggregate::Rows(rows) = part {
            self.0 += rows;
        }
        Ok(())
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(Datum::Int8(self.0))
    }
}

struct Booleans {
    /// True for `bool_and`, false for `bool_or`.
    all: bool,
    yes: u64,
    no: u64,
}

impl Booleans {
    fn start(all: bool) -> Box<dyn TransitionState> {
        Box::new(Booleans { all, yes: 0, no: 0 })
    }

    fn of(&mut self, args: &[Datum]) -> &mut u64 {
        if args.first().is_some_and(Datum::is_true) { &mut self.yes } else { &mut self.no }
    }
}

impl TransitionState for Booleans {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        *self.of(args) += 1;
        Ok(0)
    }

    fn remove(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<bool> {
        *self.of(args) -= 1;
        Ok(true)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(match (self.yes, self.no) {
            (0, 0) => Datum::Null,
            (yes, no) => Datum::Bool(if self.all { no == 0 } else { yes > 0 }),
        })
    }
}

/// An aggregate state that folds its input values with a binary operator.
pub(super) struct Fold {
    operator: &'static Binary,
    value: Datum,
}

impl Fold {
    pub(super) fn start(operator: &'static Binary) -> Box<dyn TransitionState> {
        Box::new(Fold { operator, value: Datum::Null })
    }
}

impl TransitionState for Fold {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        if let Some(value) = args.first() {
            self.value = match &self.value {
                Datum::Null => value.clone(),
                so_far => (self.operator.run)(so_far, value)?,
            };
        }
        Ok(0)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(self.value.clone())
    }
}
