//! The properties of a condition that limit where it is evaluated, besides its [fallibility](super::fallibility).

use sextant_expr::Expr;

use super::fallibility::may_fail;

/// Whether a condition is evaluated after the joins and the other conditions, for as few rows as possible: it has
/// a correlated subquery, or a costly call that is volatile.
pub(super) fn runs_last(condition: &Expr) -> bool {
    condition.has_subquery() || condition.is_costly() && condition.is_volatile()
}

/// Moves the plain comparisons of a conjunction before its costly conditions, which then see fewer rows.
pub(super) fn order_by_cost(conditions: &mut [Expr]) {
    if conditions.iter().any(Expr::is_costly) {
        conditions.sort_by_cached_key(|condition| !is_plain_comparison(condition) || condition.can_wait());
    }
}

/// Moves the conditions of a scan that cannot fail before costlier ones. PostgreSQL evaluates the cheapest first, so queries rely on
/// `d <> 0` guarding `n / d > 1` in either order. A condition that can fail never moves forward, because an earlier one may guard it.
/// The evaluator tests it after an error instead.
pub(super) fn guards_first(conditions: &mut Vec<Expr>) {
    if conditions.len() < 2 || !conditions.iter().any(may_fail) {
        return;
    }
    let (mut highest, mut floor) = (0_usize, 0_usize);
    let mut ranked: Vec<(usize, Expr)> = Vec::with_capacity(conditions.len());
    for condition in std::mem::take(conditions) {
        let cost = condition.operator_count().max(floor);
        highest = highest.max(cost);
        let is_barrier = condition.is_volatile() || condition.is_runtime_constant();
        if is_barrier {
            floor = highest;
        }
        let stays = is_barrier || may_fail(&condition) || runs_as_join_or_call(&condition);
        ranked.push((if stays { highest } else { cost }, condition));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    conditions.extend(ranked.into_iter().map(|(_, condition)| condition));
}

/// Whether a condition costs more than its operators. An uncorrelated scalar subquery adds nothing for a row.
fn runs_as_join_or_call(condition: &Expr) -> bool {
    condition.is_costly() || condition.any_subexpr(&mut |part| matches!(part, Expr::InSubquery(..)))
}

/// Whether a condition only compares columns and fixed values, and so cannot fail.
fn is_plain_comparison(condition: &Expr) -> bool {
    let is_plain = |part: &Expr| matches!(part, Expr::Column(_)) || is_fixed(part);
    match condition {
        Expr::Compare(_, _, pair) => is_plain(&pair.0) && is_plain(&pair.1),
        Expr::In(needle, list, ..) => is_plain(needle) && list.iter().all(is_fixed),
        Expr::Quantified(of) => {
            of.membership_test_type().is_some() && is_plain(&of.left_operand) && is_fixed(&of.array)
        }
        Expr::IsNull(_, of) => is_plain(of),
        _ => false,
    }
}

/// Whether a value is the same for all rows and cheap to compute.
fn is_fixed(value: &Expr) -> bool {
    value.is_runtime_constant() && !value.is_costly()
}
