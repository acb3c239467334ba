//! Evaluates conditions before the work that they guard, as PostgreSQL does. A function in FROM then neither fails nor has side
//! effects for a row that the query removes.

use sextant_expr::rel::{JoinKind, Rel};
use sextant_expr::{Expr, immutable};

use super::fallibility::rel_may_fail;
use super::join::{Side, side};

/// Removes from `conditions` and returns those that read no column of `input`, if running `input` could have an effect. They are
/// evaluated once, before the input runs.
pub(super) fn take_one_time(input: &Rel, conditions: &mut Vec<Expr>) -> Option<Expr> {
    let is_guard =
        |condition: &Expr| condition.is_one_time_condition() && !matches!(condition, Expr::Const(_));
    if !conditions.iter().any(is_guard) || !(input.is_volatile() || rel_may_fail(input)) {
        return None;
    }
    Expr::from_conjuncts(conditions.extract_if(.., |condition| is_guard(condition)).collect())
}

/// Moves the conditions on the left side of a LATERAL join into that side. Ordinary conditions get there anyway, but one with a
/// subquery would become a join above it, and a volatile one would stay above it.
pub(super) fn move_left_of_lateral(input: Rel, conditions: &mut Vec<Expr>) -> Rel {
    let Rel::Apply { kind: kind @ (JoinKind::Inner | JoinKind::Left), mut left, right, args, on } = input
    else {
        return input;
    };
    let is_left = |condition: &Expr| side(condition, left.width()) == Side::Left;
    if conditions.iter().any(|one| is_left(one) && (one.has_subquery() || one.is_volatile()))
        && let Some(condition) = Expr::from_conjuncts(conditions.extract_if(.., |one| is_left(one)).collect())
    {
        left = Box::new(Rel::Filter(left, condition));
    }
    Rel::Apply { kind, left, right, args, on }
}

/// Whether a condition is constantly false or NULL. Client tools use `WHERE 1 = 0` to get a query's columns and expect it not to
/// run.
pub(super) fn is_never_true(condition: &Expr) -> bool {
    match condition {
        Expr::And(parts) => parts.iter().any(is_never_true),
        _ => {
            condition.is_runtime_constant()
                && immutable::constant(condition).is_some_and(|value| !value.is_true())
        }
    }
}
