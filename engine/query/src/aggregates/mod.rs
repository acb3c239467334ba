//! Aggregates, as data: each is a line in one of the tables of the files below, declared like a function, with the state that it
//! keeps of a group's rows or of a window's frame. They are resolved by the rules for functions.
//!
//! | file | aggregates |
//! | --- | --- |
//! | `counts` | count, and those of booleans and bits |
//! | `sums` | sum, avg |
//! | `extremes` | min, max |
//! | `collect` | array_agg, string_agg |
//! | `deviation` | variances and standard deviations |
//! | `regression` | statistics of pairs of numbers |
//! | `percentiles`, `hypothetical` | those over sorted rows (WITHIN GROUP) |
//! | `operated` | those that put an operator between values |
//! | `json` | json_agg and its kin |
//! | `ranges` | range_agg, range_intersect_agg |
//! | `made` | those that users made |
//! | `window` | window functions that are no aggregates |
//!
//! What must hold: a strict aggregate's state never sees NULL; a state that can take rows out again gives the result that it would
//! have without them, to the last digit.

mod collect;
mod counts;
mod deviation;
mod extremes;
mod hypothetical;
mod json;
mod made;
mod operated;
mod percentiles;
mod ranges;
mod regression;
mod sums;
mod window;

use std::collections::HashMap;
use std::ops::Deref;
use std::sync::LazyLock;

pub(crate) use extremes::is_greatest;
pub use made::Folded;
pub(crate) use made::MADE;
use sextant_values::functions::resolve::{Resolved, Unresolved, resolve};
use sextant_values::functions::{Call, Function};
use sextant_values::{Datum, Numeric, SqlError, SqlResult, SqlType};
pub use window::WindowFunction;

use crate::bind::SortKey;
use crate::functions;
use crate::functions::Run;

/// What an aggregate has seen.
pub trait State: Send + Sync {
    /// Takes the arguments of a row. Bytes that it keeps of them.
    fn add(&mut self, args: &[Datum], cx: &StateCx<'_>) -> SqlResult<usize>;

    /// Takes the earliest row out again. False when that cannot be done exactly: the state is then of no more use.
    fn remove(&mut self, _args: &[Datum], _cx: &StateCx<'_>) -> SqlResult<bool> {
        Ok(false)
    }

    /// Before the first of sorted rows: the arguments that are the same for all of them, and how many rows will come.
    fn expect(&mut self, _direct: &[Datum], _rows: u64, _cx: &StateCx<'_>) -> SqlResult<()> {
        Ok(())
    }

    /// Takes over what was kept of rows that were worked on together.
    fn join(&mut self, part: Part, cx: &StateCx<'_>) -> SqlResult<()> {
        match part {
            Part::Value(value) => self.add(&[value], cx).map(drop),
            _ => Err(SqlError::internal("an aggregate was given what belongs to another")),
        }
    }

    /// The state of an aggregate that a user made, whose functions are waited for.
    fn folded(&mut self) -> Option<&mut Folded> {
        None
    }

    /// What the rows so far come to.
    fn result(&self, cx: &StateCx<'_>) -> SqlResult<Datum>;
}

/// What many rows come to, for the state that goes on with it.
#[derive(Debug, Clone)]
pub enum Part {
    /// So many rows.
    Rows(i64),
    /// Their sum, and how many they are.
    Integers(i128, i64),
    Numerics(Numeric, i64),
    Floats(f64, i64),
    /// As good as one row with this value.
    Value(Datum),
}

/// What a state may look at beside its rows: the types of the call, and how values are written.
#[derive(Clone, Copy)]
pub struct StateCx<'a> {
    pub call: Call<'a>,
    /// How its rows are sorted.
    pub order: &'a [SortKey],
}

impl<'a> Deref for StateCx<'a> {
    type Target = Call<'a>;

    fn deref(&self) -> &Call<'a> {
        &self.call
    }
}

/// What the order of rows means to an aggregate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Takes {
    /// Nothing: the result is the same in any.
    AnyOrder,
    /// The result may change with it.
    Order,
    /// Rows sorted by WITHIN GROUP, behind so many arguments that are the same for all of them.
    Sorted(usize),
    /// The same, with as many such arguments as there are sort keys: a row that might be among the others.
    Hypothetical,
}

/// How an aggregate works.
#[derive(Debug, Clone, Copy)]
pub struct Machine {
    pub takes: Takes,
    /// The state of no rows.
    pub start: Start,
}

type Start = fn() -> Box<dyn State>;

const fn any_order(start: Start) -> Machine {
    Machine { takes: Takes::AnyOrder, start }
}

const fn in_order(start: Start) -> Machine {
    Machine { takes: Takes::Order, start }
}

const fn sorted(direct: usize, start: Start) -> Machine {
    Machine { takes: Takes::Sorted(direct), start }
}

/// An aggregate.
pub type Aggregate = Function<Machine>;

static BY_NAME: LazyLock<HashMap<&'static str, Vec<Aggregate>>> = LazyLock::new(|| {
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
        json::ALL,
        operated::ALL,
    ];
    let mut by_name: HashMap<_, Vec<Aggregate>> = HashMap::new();
    tables.into_iter().flatten().for_each(|of| by_name.entry(of.name).or_default().push(*of));
    by_name
});

/// All of them.
pub(crate) fn all() -> impl Iterator<Item = &'static Aggregate> {
    BY_NAME.values().flatten()
}

/// All of one name.
pub(crate) fn named(name: &str) -> &'static [Aggregate] {
    BY_NAME.get(name).map_or(&[], Vec::as_slice)
}

/// The aggregate that a call means.
pub fn find(name: &str, given: &[SqlType]) -> Result<Resolved<'static, Machine>, Unresolved> {
    resolve(named(name), given)
}

/// `a symbol b`.
fn operate(symbol: &str, args: [Datum; 2], types: [SqlType; 2], cx: &StateCx<'_>) -> SqlResult<Datum> {
    match functions::find(symbol, &types) {
        Ok(Resolved { function, types, result }) => match function.run {
            Run::Values(body) => body(&Call { types: &types, result, ..cx.call }, &args),
            Run::Session(_) => Err(SqlError::internal("an aggregate's operator looks at the session")),
        },
        Err(_) => Err(SqlError::internal("an aggregate without its operator")),
    }
}
