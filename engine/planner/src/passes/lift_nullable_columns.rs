//! Moves computed columns from the nullable side of a left join above the join, if they can fail. They are then evaluated only for the
//! rows that the query returns, as in PostgreSQL.

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_values::Datum;

use super::PassContext;
use super::tree::{is_column_or_null, map_inputs};
use crate::fallibility::may_fail;
use crate::system_join::is_catalog;

pub(super) fn apply(rel: Rel, _: &PassContext<'_>) -> Rel {
    lift(rel)
}

fn lift(rel: Rel) -> Rel {
    let rel = match rel {
        Rel::Join { kind: kind @ JoinKind::Left, left, right, on } => match *right {
            Rel::Project(input, exprs) if is_movable_projection(&input, &exprs) && !is_catalog(&input) => {
                join_below_projection(*left, *input, exprs, on)
            }
            other => Rel::Join { kind, left, right: Box::new(other), on },
        },
        other => other,
    };
    map_inputs(rel, &mut lift)
}

/// Whether `right` is a projection with a column that [`join_below_projection`] would move.
pub(super) fn has_movable_column(right: &Rel) -> bool {
    matches!(right, Rel::Project(input, exprs) if is_movable_projection(input, exprs))
}

fn is_movable_projection(input: &Rel, exprs: &[Expr]) -> bool {
    !exprs.iter().any(Expr::is_volatile)
        && (exprs.iter().any(is_movable) || exprs.iter().all(is_column_or_null) && has_movable_column(input))
}

/// Returns a left join of `left` with the projection of `exprs` over `input`, in which the movable columns are computed last.
fn join_below_projection(left: Rel, input: Rel, mut exprs: Vec<Expr>, mut on: Option<Expr>) -> Rel {
    let left_width = left.width();
    let is_plain = exprs.iter().all(|expr| is_movable(expr) || is_column_or_null(expr));
    // If some columns must stay below the join, the input's columns are appended to them.
    let input_start = left_width + if is_plain { 0 } else { exprs.len() };
    let mut columns: Vec<Expr> = (0..left_width + exprs.len()).map(Expr::Column).collect();
    for (column, expr) in columns[left_width..].iter_mut().zip(&mut exprs) {
        if is_plain || is_movable(expr) {
            *column = std::mem::replace(expr, Expr::Const(Datum::Null));
            column.shift_columns(&|n| n + input_start);
        }
    }
    on.iter_mut().for_each(|on| on.substitute_columns(&columns));
    exprs.extend((0..input.width()).map(Expr::Column));
    let right = if is_plain { input } else { Rel::Project(Box::new(input), exprs) };
    let join = Rel::Join { kind: JoinKind::Left, left: Box::new(left), right: Box::new(right), on };
    Rel::Project(Box::new(join), columns)
}

fn is_movable(expr: &Expr) -> bool {
    may_fail(expr) && is_strict(expr) && !expr.is_costly()
}

/// Whether the expression is NULL for a row of NULLs, without calling any function on that row.
fn is_strict(expr: &Expr) -> bool {
    let passes_null_on = match expr {
        Expr::Column(_) => return true,
        Expr::Unary(..) | Expr::Binary(..) | Expr::Compare(..) | Expr::Cast(_) | Expr::Field(..) => true,
        Expr::Call(call) => call.function.strict,
        _ => false,
    };
    let (mut has_null, mut has_other) = (false, false);
    expr.for_each_child(&mut |operand| match is_strict(operand) {
        true => has_null = true,
        false => has_other |= !operand.is_runtime_constant(),
    });
    passes_null_on && has_null && !has_other
}
