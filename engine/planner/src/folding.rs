//! Computes the constant operands of a scan's conditions at planning, instead of once for each row. Examples are
//! `to_tsquery('english', 'word')`, `ARRAY[1, 2]` and a date plus an interval.
//!
//! This follows the choice of the access path, because a condition must match an index's definition as written.

use sextant_expr::{Expr, immutable};
use sextant_values::SqlType;

/// A larger value is not kept in a plan, in bytes.
const FOLDED_BYTES_MAX: usize = 64 << 10;

/// Returns the condition with its constant operands replaced by their values.
pub(super) fn with_folded_operands(mut condition: Expr) -> Expr {
    fold_operands(&mut condition);
    condition
}

fn fold_operands(condition: &mut Expr) {
    match condition {
        Expr::And(_) | Expr::Or(_) | Expr::Not(_) => condition.for_each_child_mut(&mut fold_operands),
        Expr::Compare(..) | Expr::Call(_) => condition.for_each_child_mut(&mut fold),
        _ => {}
    }
}

/// An operand that fails stays as it is, because no row may reach it.
fn fold(operand: &mut Expr) {
    let is_text = |ty: SqlType| ty.element().unwrap_or(ty).is_string();
    let is_plain = |part: &Expr| match part {
        // The text form of a value can depend on the session's settings.
        Expr::Cast(cast) => is_text(cast.source_type) || !is_text(cast.target_type),
        _ => matches!(part, Expr::Const(_) | Expr::Call(_) | Expr::Binary(..) | Expr::Unary(..)),
    };
    if !matches!(operand, Expr::Const(_))
        && !operand.any_subexpr(&mut |part| !is_plain(part))
        && !operand.uses_session_state()
        && let Some(value) = immutable::constant(operand)
        && value.heap_bytes() <= FOLDED_BYTES_MAX
    {
        *operand = Expr::Const(value);
    }
}
