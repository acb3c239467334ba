//! Converts correlated subqueries to joins. EXISTS and ANY become semi or anti joins if the subquery has outer references only in
//! its own conditions. Any other subquery is run once for each distinct set of outer values.

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel, SubPlan, SubqueryKind};
use sextant_session::session::debug_switches::RewriteMode;
use sextant_values::{Comparison, Datum, SqlType};

use super::estimate::{ROW, estimate};
use super::fallibility::{may_fail, rel_may_fail};
use super::system_join::{column_share, is_catalog};
use super::{PlannerContext, Request, build_query, lookup};

/// An uncorrelated IN subquery is simply run if it costs less than this.
pub(super) const LOOKED_UP_COST_MIN: f64 = 2000.0 * ROW;

/// A semi or anti join that replaces a subquery condition.
pub(super) struct AsJoin {
    pub(super) kind: JoinKind,
    pub(super) right: Rel,
    pub(super) on: Expr,
}

/// Converts a condition over rows of `width` columns into a semi or anti join, if possible.
pub(super) fn as_join(condition: &Expr, width: usize) -> Option<AsJoin> {
    let (kind, plan, equal) = match condition {
        Expr::SubPlan(plan) => (JoinKind::Semi, plan, None),
        Expr::Not(negated) => match &**negated {
            Expr::SubPlan(plan) => (JoinKind::Anti, plan, None),
            _ => return None,
        },
        // `x = ANY (SELECT ...)` can be a semi join, because a filter treats NULL like FALSE.
        Expr::Quantified(of)
            if !of.requires_all && !of.left_operand.is_costly() && !of.left_operand.is_volatile() =>
        {
            match &of.array {
                Expr::SubPlan(plan) => (JoinKind::Semi, plan, Some((&of.left_operand, &of.comparison))),
                _ => return None,
            }
        }
        _ => return None,
    };
    let wanted = if equal.is_some() { SubqueryKind::Elements } else { SubqueryKind::Exists };
    let bound = &plan.query.bound_subquery;
    if bound.kind != wanted || plan.query.is_volatile || plan.outer_refs.iter().any(Expr::is_costly) {
        return None;
    }
    let (rel, first) = stripped(bound.rel.clone(), equal.is_some())?;
    let (right, mut conditions) = without_outer(rel)?;
    if is_better_as_subplan(&right, &conditions) {
        return None;
    }
    for condition in &mut conditions {
        rewrite_for_join(condition, width, plan);
    }
    if let Some((left, test)) = equal {
        // A join would compute the element for rows that match no outer row.
        let mut element = first.filter(|element| !may_fail(element))?;
        rewrite_for_join(&mut element, width, plan);
        let mut test = test.clone();
        test.substitute_columns(&[left.clone(), element]);
        take_fields(&mut test);
        test.collect_conjuncts(&mut conditions);
    }
    Some(AsJoin { kind, right, on: Expr::from_conjuncts(conditions)? })
}

/// Whether `value IN (rel)` should be a semi join although `rel` is uncorrelated: it has many rows, and indexes find those with a
/// given value.
pub fn is_worth_looking_up(rel: &Rel, ty: SqlType, rewrites: RewriteMode) -> bool {
    let Some(cx) = &PlannerContext::of(rewrites) else { return false };
    let key = Expr::Compare(Comparison::Eq, ty, Box::new((Expr::Column(0), Expr::Outer(0))));
    matches!(rel, Rel::Project(..))
        && !is_catalog(rel)
        && lookup::is_query(rel)
        && !rel_may_fail(rel)
        && lookup::indexed_share(cx, rel, &[key]).is_some()
        && estimate(&build_query(cx, rel.clone(), Request::default())).total > LOOKED_UP_COST_MIN
}

/// Strips the nodes that do not affect whether the query returns rows. Also returns the expression of its first output column,
/// which must be available if `wants_column` is set.
pub(super) fn stripped(rel: Rel, wants_column: bool) -> Option<(Rel, Option<Expr>)> {
    match rel {
        Rel::Project(input, exprs) => {
            let (mut rel, mut first) = (*input, exprs.into_iter().next());
            while let Rel::Project(input, exprs) = rel {
                if let Some(first) = &mut first {
                    first.substitute_columns(&exprs);
                }
                rel = *input;
            }
            Some((rel, first))
        }
        _ if wants_column => None,
        Rel::Sort(input, _) => stripped(*input, wants_column),
        Rel::Limit { input, limit: Some(Expr::Const(Datum::Int8(1..))), offset: None } => {
            stripped(*input, wants_column)
        }
        other => Some((other, None)),
    }
}

/// Splits off the top-level filters of `rel`. Returns `None` if the remaining relation has outer references.
pub(super) fn without_outer(mut rel: Rel) -> Option<(Rel, Vec<Expr>)> {
    let mut conditions = Vec::new();
    while let Rel::Filter(input, condition) = rel {
        condition.collect_conjuncts(&mut conditions);
        rel = *input;
    }
    let mut looks_out = |expr: &Expr| expr.any_subexpr(&mut |part| matches!(part, Expr::Outer(_)));
    if rel.locks_rows() || rel.any_expr(&mut looks_out) || conditions.iter().any(Expr::is_costly) {
        return None;
    }
    Some((rel, conditions))
}

/// Whether `rel` is a join in which an indexed column is equated with an outer reference, and for which an adaptive join either has
/// no lookups or could fail on unrelated rows.
fn is_better_as_subplan(rel: &Rel, conditions: &[Expr]) -> bool {
    let is_adaptive = || {
        !is_catalog(rel) && lookup::is_query(rel) && !rel_may_fail(rel) && !conditions.iter().any(may_fail)
    };
    matches!(rel, Rel::Join { .. }) && has_indexed_correlation(rel, conditions) && !is_adaptive()
}

/// Whether `expr` has outer references and no references to the subquery's own columns.
pub(super) fn is_outer(expr: &Expr) -> bool {
    let mut columns = Vec::new();
    expr.collect_columns(&mut columns);
    columns.is_empty() && expr.any_subexpr(&mut |part| matches!(part, Expr::Outer(_)))
}

/// Whether one of `conditions` equates an outer value with an indexed column of `rel`.
pub(super) fn has_indexed_correlation(rel: &Rel, conditions: &[Expr]) -> bool {
    let leads = |condition: &Expr| match condition {
        Expr::Compare(Comparison::Eq, _, pair) => match (&pair.0, &pair.1) {
            (Expr::Column(n), other) | (other, Expr::Column(n)) => is_outer(other) && has_index(rel, *n),
            _ => false,
        },
        _ => false,
    };
    conditions.iter().any(leads)
}

/// Whether `column` of a table or join is the leading column of an index, or a key of a system relation.
fn has_index(rel: &Rel, column: usize) -> bool {
    match rel {
        Rel::Table { table, .. } => table.indexes.iter().any(|index| {
            index.supports_key_lookup()
                && index.predicate.is_none()
                && index.columns[0].column() == Some(column)
        }),
        Rel::Filter(input, _) => has_index(input, column),
        Rel::Join { left, .. } if column < left.width() => has_index(left, column),
        Rel::Join { kind, left, right, .. } if !kind.outputs_left_only() => {
            has_index(right, column - left.width())
        }
        _ => column_share(rel, column).is_some_and(|share| share < 1.0),
    }
}

/// Rewrites an expression of the subquery into one over the joined row, in which the outer columns come first.
pub(super) fn rewrite_for_join(expr: &mut Expr, width: usize, plan: &SubPlan) {
    match expr {
        Expr::Outer(n) => *expr = plan.outer_refs[*n].clone(),
        Expr::Column(n) => *n += width,
        _ => expr.for_each_child_mut(&mut |part| rewrite_for_join(part, width, plan)),
    }
}

/// Simplifies `(ROW(...)).field` to the field's expression.
fn take_fields(expr: &mut Expr) {
    if let Expr::Field(row, n) = expr
        && let Expr::Row(_, fields) = &mut **row
    {
        *expr = fields.swap_remove(*n);
    }
    expr.for_each_child_mut(&mut |part| take_fields(part));
}
