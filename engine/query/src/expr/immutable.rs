//! Evaluation of immutable expressions outside any session.

use std::any::Any;
use std::sync::LazyLock;

use sextant_catalog::Formula;
use sextant_catalog::query_layer::RowExpr;
use sextant_values::{Datum, SqlResult};

use crate::SessionContext;
use crate::expr::{EvalCx, Expr};

/// The session of expressions that look at none.
pub(crate) static NOBODY: LazyLock<SessionContext> = LazyLock::new(|| SessionContext::new("", ""));

/// The value of an expression that has the same one whoever asks, and when.
pub(crate) fn constant(expr: &Expr) -> Option<Datum> {
    match expr {
        Expr::Const(value) => Some(value.clone()),
        _ if !expr.is_immutable() || !expr.is_stable() => None,
        _ => value(expr, &[]),
    }
}

/// The value of an immutable expression over a row; `None` where that fails.
pub fn value(expr: &Expr, row: &[Datum]) -> Option<Datum> {
    expr.eval(row, &EvalCx::detached(&NOBODY)).ok().map(std::borrow::Cow::into_owned)
}

/// Whether a row passes an immutable condition; `None` where that fails.
pub(crate) fn holds(condition: &Expr, row: &[Datum]) -> Option<bool> {
    condition.is_true(row, &EvalCx::detached(&NOBODY)).ok()
}

impl RowExpr for Expr {
    fn value(&self, row: &[Datum]) -> SqlResult<Datum> {
        Ok(self.eval(row, &EvalCx::detached(&NOBODY))?.into_owned())
    }
}

/// Returns the tree of an index expression. An expression that could not be bound counts as NULL.
pub fn tree_of(index_expr: &Formula) -> &Expr {
    static NULL: Expr = Expr::Const(Datum::Null);
    index_expr.bound().and_then(|expr| (expr as &dyn Any).downcast_ref()).unwrap_or(&NULL)
}
