//! The state of user-defined aggregates. Their support functions may be user-defined routines, which run asynchronously, so the
//! executor updates this state directly instead of calling [`TransitionState::add`].

use sextant_values::{Datum, SqlError, SqlResult, function};

use super::{Aggregate, AggregateContext, TransitionState, in_order};

/// The placeholder for any user-defined aggregate in code that expects a built-in one.
pub static USER_DEFINED_AGGREGATE: Aggregate =
    function!(nullable "", [] -> ANY, in_order(|| Box::new(UserAggregateState::default())));

/// The transition state of a user-defined aggregate for one group.
#[derive(Default)]
pub struct UserAggregateState {
    /// The transition value, or `None` before the first row.
    pub state: Option<Datum>,
    /// The number of rows accumulated into `state`.
    pub row_count: u64,
    pub result: Option<Datum>,
}

impl TransitionState for UserAggregateState {
    fn add(&mut self, _: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        Err(SqlError::internal("a user-defined aggregate was advanced synchronously"))
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        self.result
            .clone()
            .ok_or_else(|| SqlError::internal("a user-defined aggregate was read before it was finalized"))
    }

    fn folded(&mut self) -> Option<&mut UserAggregateState> {
        Some(self)
    }
}
