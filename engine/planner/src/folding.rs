//! Computes the constant operands of a scan's conditions at planning, instead of once for each row. Examples are
//! `to_tsquery('english', 'word')`, `ARRAY[1, 2]` and a date plus an interval.
//!
//! This follows the choice of the access path, because a condition must match an index's definition as written.

use sextant_expr::{Expr, immutable};
use sextant_values::{Comparison, Datum, SqlType, USECS_PER_DAY, oids};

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
    if let Some(of_dates) = as_date_comparison(condition) {
        *condition = of_dates;
    }
}

/// Turns the comparison of a date with a finite timestamp into one of two dates, which needs no cast for each row and which storage
/// nodes can evaluate.
fn as_date_comparison(condition: &Expr) -> Option<Expr> {
    let Expr::Compare(op, _, pair) = condition else { return None };
    let (cast, op, time) = match &**pair {
        (Expr::Cast(cast), Expr::Const(Datum::Timestamp(time))) => (cast, *op, *time),
        (Expr::Const(Datum::Timestamp(time)), Expr::Cast(cast)) => (cast, op.commutator(), *time),
        _ => return None,
    };
    // A cast that the query spells out must still fail for a date beyond the range of timestamps.
    if !cast.is_compared || cast.source_type.oid != oids::DATE || matches!(time, i64::MIN | i64::MAX) {
        return None;
    }
    let op = match op {
        _ if time.rem_euclid(USECS_PER_DAY) == 0 => op,
        Comparison::Lt | Comparison::Le => Comparison::Le,
        Comparison::Gt | Comparison::Ge => Comparison::Gt,
        Comparison::Eq | Comparison::Ne => return None,
    };
    let day = Datum::Date(i32::try_from(time.div_euclid(USECS_PER_DAY)).ok()?);
    Some(Expr::Compare(op, SqlType::DATE, Box::new((cast.expr.clone(), Expr::Const(day)))))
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
