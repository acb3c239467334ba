//! Skips the operands of an operation whose result a constant operand decides, as PostgreSQL's planner does.
//!
//! The operands stay in the tree, so that the checks of grouping, volatility and dependencies still see them.

use sextant_expr::Expr;
use sextant_values::{Datum, oids};

use super::TypedExpr;

/// The depth to which a constant NULL is searched. An operation above a deeper one has been skipped already.
const NULL_DEPTH_MAX: usize = 3;

pub(super) fn is_strict(expr: &Expr) -> bool {
    match expr {
        Expr::Unary(..) | Expr::Binary(..) | Expr::Compare(..) | Expr::Cast(_) | Expr::Not(_) => true,
        Expr::Call(call) => call.function.strict,
        Expr::Routine(call) => call.callee.routine.strict && call.callee.result_type.oid != oids::RECORD,
        _ => false,
    }
}

fn any_operand(expr: &Expr, test: impl Fn(&Expr) -> bool) -> bool {
    let mut is_found = false;
    expr.for_each_child(&mut |operand| is_found = is_found || test(operand));
    is_found
}

fn is_always_null(expr: &Expr, depth: usize) -> bool {
    match expr {
        Expr::Const(value) => value.is_null(),
        Expr::Case(whens, otherwise) => {
            matches!(
                (&whens[..], &**otherwise),
                ([(Expr::Const(Datum::Bool(false)), _)], Expr::Const(Datum::Null))
            )
        }
        _ => depth > 0 && is_strict(expr) && any_operand(expr, |operand| is_always_null(operand, depth - 1)),
    }
}

impl TypedExpr {
    pub(super) fn is_always_null(&self) -> bool {
        is_always_null(&self.expr, NULL_DEPTH_MAX)
    }

    /// Keeps a strict operation with a constant NULL from evaluating its other operands. Returns whether that
    /// has added a level to the tree.
    pub(super) fn skip_if_always_null(&mut self) -> bool {
        let expr = &mut self.expr;
        let is_computed = |operand: &Expr| {
            !matches!(operand, Expr::Const(_) | Expr::Column(_) | Expr::Param(_) | Expr::Outer(_))
        };
        if !is_strict(expr) || !is_always_null(expr, NULL_DEPTH_MAX) || !any_operand(expr, is_computed) {
            return false;
        }
        // An index or a partition key may answer this comparison without reading a row.
        if matches!(expr, Expr::Compare(..)) && expr.is_immutable() {
            return false;
        }
        let null = || Expr::Const(Datum::Null);
        let skipped = std::mem::replace(expr, null());
        *expr = Expr::Case(vec![(Expr::Const(Datum::Bool(false)), skipped)], Box::new(null()));
        true
    }
}

/// Moves the constant that decides an AND or OR before the operands that may have effects.
pub(super) fn test_constant_first(operands: &mut [Expr], decisive: bool) {
    let decides = |operand: &Expr| matches!(operand, Expr::Const(Datum::Bool(value)) if *value == decisive);
    if let Some(at) = operands.iter().position(decides)
        && !operands[..at].iter().all(Expr::is_immutable)
    {
        operands[..=at].rotate_right(1);
    }
}
