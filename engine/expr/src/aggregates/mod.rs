//! Built-in aggregates. Each one is declared like a function, as a row in a table of one of the modules below, together with the
//! state that it keeps for a group or a window frame. Calls are resolved by the same rules as function calls.
//!
//! | file | aggregates |
//! | --- | --- |
//! | `counts` | count, and the boolean and bitwise aggregates |
//! | `sums` | sum, avg |
//! | `extremes` | min, max |
//! | `collect` | array_agg, string_agg, xmlagg, any_value |
//! | `deviation` | variance and standard deviation |
//! | `regression` | regression, covariance and correlation |
//! | `percentiles`, `hypothetical` | ordered-set and hypothetical-set aggregates (WITHIN GROUP) |
//! | `operator_fold` | aggregates that fold their input with an operator |
//! | `json` | json_agg and related aggregates |
//! | `ranges` | range_agg, range_intersect_agg |
//! | `vectors` | sum and avg of vectors |
//! | `extensions` | the aggregates that extensions declare |
//! | `two_stage` | the aggregates that combine the results of smaller groups |
//! | `user_defined` | user-defined aggregates |
//! | `window` | window functions that are not aggregates |
//!
//! Invariants: the state of a strict aggregate never receives NULL. After a row is removed from a state, the result is exactly
//! what it would have been without that row.

mod collect;
mod counts;
mod deviation;
mod extensions;
mod extremes;
mod hypothetical;
mod json;
mod operator_fold;
mod percentiles;
mod ranges;
mod regression;
mod sums;
mod two_stage;
mod user_defined;
mod vectors;
mod window;

use std::collections::HashMap;
use std::ops::Deref;

pub use deviation::Moments;
pub use extremes::{is_greatest, moving_extreme};
use sextant_resources::Lazy;
use sextant_values::functions::resolve::{OverloadError, ResolvedBuiltin, resolve};
use sextant_values::functions::{CallContext, Function, ScalarBody};
use sextant_values::{Datum, Numeric, SqlError, SqlResult, SqlType};
pub use two_stage::in_two_stages;
pub use user_defined::{USER_DEFINED_AGGREGATE, UserAggregateState};
pub use window::WindowFunction;

use crate::overloads::find_pure_operator;
use crate::{FunctionImpl, SortKey};

/// The transition state of an aggregate.
pub trait TransitionState: Send + Sync {
    /// Adds one row's arguments. Returns the number of additional bytes that the state retains.
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize>;

    /// Removes the oldest row (the inverse transition). Returns false if that cannot be done exactly, in which case the state must
    /// be discarded.
    fn remove(&mut self, _args: &[Datum], _cx: &AggregateContext<'_>) -> SqlResult<bool> {
        Ok(false)
    }

    /// Prepares an ordered-set aggregate before its first row, with the direct arguments and the number of input rows.
    fn expect(&mut self, _direct: &[Datum], _rows: u64, _cx: &AggregateContext<'_>) -> SqlResult<()> {
        Ok(())
    }

    /// Takes the next row of a sorted input without its arguments, if the result does not depend on them. Otherwise it returns false,
    /// and the row must be added.
    fn skip(&mut self) -> bool {
        false
    }

    /// Merges the partial result of a batch of rows into this state.
    fn join(&mut self, part: PartialAggregate, cx: &AggregateContext<'_>) -> SqlResult<()> {
        match part {
            PartialAggregate::Value(value) => self.add(&[value], cx).map(drop),
            _ => Err(SqlError::internal("an aggregate received a partial result of the wrong kind")),
        }
    }

    /// Returns the state of a user-defined aggregate, or `None` for a built-in one.
    fn folded(&mut self) -> Option<&mut UserAggregateState> {
        None
    }

    /// Returns the aggregate's result for the rows added so far.
    fn result(&self, cx: &AggregateContext<'_>) -> SqlResult<Datum>;
}

/// The partial result of an aggregate over a batch of rows, to be merged into a [`TransitionState`].
#[derive(Debug, Clone)]
pub enum PartialAggregate {
    /// A row count.
    Rows(i64),
    /// The sum of the values and their count.
    Integers(i128, i64),
    Numerics(Numeric, i64),
    Floats(f64, i64),
    /// The sum of the values, the sum of their squares, and their count.
    NumericSquares(Numeric, Numeric, i64),
    FloatMoments(Moments),
    /// A result that is equivalent to a single input row with this value.
    Value(Datum),
}

/// The context of an aggregate's state: the types of the call and the output format settings.
#[derive(Clone, Copy)]
pub struct AggregateContext<'a> {
    pub call: CallContext<'a>,
    /// The sort order of the aggregate's input.
    pub sort_keys: &'a [SortKey],
}

impl<'a> Deref for AggregateContext<'a> {
    type Target = CallContext<'a>;

    fn deref(&self) -> &CallContext<'a> {
        &self.call
    }
}

/// How an aggregate depends on the order of its input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InputOrder {
    /// The result does not depend on the input order.
    AnyOrder,
    /// The result may depend on the input order.
    OrderSensitive,
    /// An ordered-set aggregate (WITHIN GROUP) with this many direct arguments.
    OrderedSet(usize),
    /// A hypothetical-set aggregate, which has one direct argument for each WITHIN GROUP sort key.
    Hypothetical,
}

/// The implementation of a built-in aggregate.
#[derive(Debug, Clone, Copy)]
pub struct AggregateImpl {
    pub input_order: InputOrder,
    /// Creates the initial state.
    pub init_state: Start,
}

type Start = fn() -> Box<dyn TransitionState>;

const fn any_order(start: Start) -> AggregateImpl {
    AggregateImpl { input_order: InputOrder::AnyOrder, init_state: start }
}

const fn in_order(start: Start) -> AggregateImpl {
    AggregateImpl { input_order: InputOrder::OrderSensitive, init_state: start }
}

const fn sorted(direct: usize, start: Start) -> AggregateImpl {
    AggregateImpl { input_order: InputOrder::OrderedSet(direct), init_state: start }
}

/// A built-in aggregate: its signature and implementation.
pub type Aggregate = Function<AggregateImpl>;

static BY_NAME: Lazy<HashMap<&'static str, Vec<Aggregate>>> = Lazy::new(|| {
    let tables = [
        counts::ALL,
        sums::ALL,
        extremes::ALL,
        collect::ALL,
        deviation::ALL,
        regression::ALL,
        percentiles::ALL,
        hypothetical::ALL,
        ranges::ALL,
        vectors::ALL,
        json::ALL,
        operator_fold::ALL,
    ];
    let mut by_name: HashMap<_, Vec<Aggregate>> = HashMap::new();
    let all = tables.into_iter().flatten().copied().chain(extensions::all());
    all.for_each(|of| by_name.entry(of.name).or_default().push(of));
    by_name
});

/// Returns all built-in aggregates.
pub fn all() -> impl Iterator<Item = &'static Aggregate> {
    BY_NAME.values().flatten()
}

/// Returns all overloads of the built-in aggregate `name`.
pub fn overloads(name: &str) -> &'static [Aggregate] {
    BY_NAME.get(name).map_or(&[], Vec::as_slice)
}

/// Resolves a call to a built-in aggregate by name and argument types.
pub fn find(name: &str, given: &[SqlType]) -> Result<ResolvedBuiltin<'static, AggregateImpl>, OverloadError> {
    resolve(overloads(name), given)
}

/// A built-in binary operator that has been resolved for the types of its operands.
struct Operator {
    body: ScalarBody,
    types: Vec<SqlType>,
    result: SqlType,
}

impl Operator {
    fn find(symbol: &str, types: [SqlType; 2]) -> SqlResult<Operator> {
        let ResolvedBuiltin { function, types, result } = find_pure_operator(symbol, &types)
            .map_err(|_| SqlError::internal("could not resolve an aggregate's operator"))?;
        match function.run {
            FunctionImpl::Values(body) => Ok(Operator { body, types, result }),
            _ => Err(SqlError::internal("an aggregate's operator depends on session state")),
        }
    }

    fn apply(&self, args: [Datum; 2], cx: &AggregateContext<'_>) -> SqlResult<Datum> {
        (self.body)(&CallContext { types: &self.types, result: self.result, ..cx.call }, &args)
    }
}

/// Applies the built-in binary operator `symbol` to `args`.
fn operate(
    symbol: &str,
    args: [Datum; 2],
    types: [SqlType; 2],
    cx: &AggregateContext<'_>,
) -> SqlResult<Datum> {
    Operator::find(symbol, types)?.apply(args, cx)
}
