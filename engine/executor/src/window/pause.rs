//! Window calls are computed by synchronous code, which returns a [`Pause`] when it needs something that only asynchronous code can
//! do. The node does that, and calls the same code again.
//!
//! Invariant: code that can pause records its progress first, so that the repeated call does nothing twice.

use sextant_expr::{EvalCx, Expr, Interrupt};
use sextant_tables::yielding::YieldCheck;
use sextant_values::{Datum, SqlError};

use super::partition::Partition;

/// Why the computation of a row cannot continue.
pub(super) enum Pause {
    Failed(SqlError),
    /// The time slice has ended.
    Yield,
    /// The next batch of the input is needed.
    Input,
    /// The buffered rows have filled the memory.
    Spill,
    /// The row at this position is on disk.
    Load(usize),
    Argument(Box<WaitingArgument>),
    /// A user-defined aggregate must add the row whose arguments have been computed, or remove it.
    Transition {
        is_inverse: bool,
    },
    /// A user-defined aggregate must compute its result.
    Final,
}

/// An interrupted evaluation, whose result belongs at the end of [`CallInput::values`].
pub(super) struct WaitingArgument {
    /// The position of the expression in [`WindowCall::exprs`](sextant_expr::rel::WindowCall::exprs).
    pub(super) position: usize,
    pub(super) row: usize,
    pub(super) stop: Interrupt,
}

pub(super) type Step<T> = Result<T, Pause>;

impl From<SqlError> for Pause {
    fn from(error: SqlError) -> Pause {
        Pause::Failed(error)
    }
}

/// The source of a call's arguments.
pub(super) struct CallInput<'w, 'a> {
    pub(super) rows: &'w mut Partition,
    pub(super) eval: &'w EvalCx<'a>,
    /// The values computed so far for one call of a function, or for one input row of an aggregate. They outlive a pause.
    pub(super) values: &'w mut Vec<Datum>,
    pub(super) pace: &'w mut YieldCheck,
}

impl CallInput<'_, '_> {
    /// Returns value number `turn`, which is that of the call's expression at `position` for `row`.
    #[inline]
    pub(super) fn value(
        &mut self,
        turn: usize,
        (position, expr): (usize, &Expr),
        row: usize,
    ) -> Step<&Datum> {
        if self.values.len() <= turn {
            let value = match expr.start(self.rows.row(row)?, self.eval) {
                Ok(value) => value.into_owned(),
                Err(stop) => return Err(Pause::Argument(Box::new(WaitingArgument { position, row, stop }))),
            };
            self.values.push(value);
        }
        Ok(&self.values[turn])
    }

    /// Whether a row passes FILTER, whose result is the first value.
    pub(super) fn passes(&mut self, (position, filter): (usize, &Expr), row: usize) -> Step<bool> {
        if self.values.is_empty() {
            match filter.start_test(self.rows.row(row)?, self.eval) {
                Ok(passes) => self.values.push(Datum::Bool(passes)),
                Err(stop) => return Err(Pause::Argument(Box::new(WaitingArgument { position, row, stop }))),
            }
        }
        Ok(self.values[0].is_true())
    }

    /// Like [`CallInput::value`], for the last value that a function needs.
    #[inline]
    pub(super) fn result(
        &mut self,
        turn: usize,
        (position, expr): (usize, &Expr),
        row: usize,
    ) -> Step<Datum> {
        if let Expr::Column(n) = expr {
            return Ok(self.rows.row(row)?[*n].clone());
        }
        self.value(turn, (position, expr), row)?;
        Ok(self.values.pop().unwrap_or_default())
    }
}
