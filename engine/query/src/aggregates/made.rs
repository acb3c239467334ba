//! Aggregates that users made. Their functions may be routines, which have to be waited for, so the executor calls what is here and not
//! [`State::add`].

use sextant_values::{Datum, SqlError, SqlResult, function};

use super::{Aggregate, State, StateCx, in_order};

/// What stands for any of them where only the system's are looked at.
pub(crate) static MADE: Aggregate =
    function!(nullable "", [] -> ANY, in_order(|| Box::new(Folded::default())));

/// What the rows of a group came to so far.
#[derive(Default)]
pub struct Folded {
    /// `None` before the first row.
    pub state: Option<Datum>,
    /// Rows that it was made of.
    pub rows: u64,
    pub result: Option<Datum>,
}

impl State for Folded {
    fn add(&mut self, _: &[Datum], _: &StateCx<'_>) -> SqlResult<usize> {
        Err(SqlError::internal("a row was given to an aggregate that has to be waited for"))
    }

    fn result(&self, _: &StateCx<'_>) -> SqlResult<Datum> {
        self.result.clone().ok_or_else(|| SqlError::internal("an aggregate was not waited for"))
    }

    fn folded(&mut self) -> Option<&mut Folded> {
        Some(self)
    }
}
