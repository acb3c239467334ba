//! Evaluation of immutable expressions outside any session.

use std::any::Any;

use sextant_catalog::IndexExpr;
use sextant_catalog::query_layer::RowExpr;
use sextant_resources::Lazy;
use sextant_values::{Datum, SqlResult};

use crate::SessionContext;
use crate::expr::{EvalCx, Expr};

/// A placeholder session for evaluating expressions that do not depend on session state.
pub(crate) static DETACHED_SESSION: Lazy<SessionContext> = Lazy::new(|| SessionContext::new("", ""));

/// Folds an expression to a constant. Returns `None` if it is not immutable or its evaluation fails.
pub(crate) fn constant(expr: &Expr) -> Option<Datum> {
    match expr {
        Expr::Const(value) => Some(value.clone()),
        _ if !expr.is_immutable() || !expr.is_runtime_constant() => None,
        _ => eval_immutable(expr, &[]),
    }
}

/// Evaluates an immutable expression over a row. Returns `None` if evaluation fails.
pub fn eval_immutable(expr: &Expr, row: &[Datum]) -> Option<Datum> {
    expr.eval(row, &EvalCx::detached(&DETACHED_SESSION)).ok().map(std::borrow::Cow::into_owned)
}

/// Whether a row satisfies an immutable condition. Returns `None` if evaluation fails.
pub(crate) fn holds(condition: &Expr, row: &[Datum]) -> Option<bool> {
    condition.is_true(row, &EvalCx::detached(&DETACHED_SESSION)).ok()
}

impl RowExpr for Expr {
    fn value(&self, row: &[Datum]) -> SqlResult<Datum> {
        Ok(self.eval(row, &EvalCx::detached(&DETACHED_SESSION))?.into_owned())
    }
}

/// Returns the tree of an index expression. An expression that could not be bound counts as NULL.
pub fn index_expr_tree(index_expr: &IndexExpr) -> &Expr {
    static NULL: Expr = Expr::Const(Datum::Null);
    index_expr.bound_expr().and_then(|expr| (expr as &dyn Any).downcast_ref()).unwrap_or(&NULL)
}
