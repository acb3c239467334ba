//! Plans a join without an equality as a nested loop, if an index method finds the matches of each row, as in
//! `visit JOIN network ON network.addresses @> visit.address`.

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_session::session::planner_switches::Method;
use sextant_values::Comparison;

use super::apply::parameterize_condition;
use super::join::{Side, side};
use super::physical::build_replacement;
use super::remapped::RemappedPlan;
use super::{Request, index_method, order, security};
use crate::PlannerContext;

/// Whether an index of the table `inner` answers one of the join's conditions, in which the columns of `inner` come last.
fn has_index(inner: &Rel, conditions: &[Expr], outer_width: usize) -> bool {
    let mut conditions = conditions.to_vec();
    conditions
        .iter_mut()
        .for_each(|condition| parameterize_condition(condition, outer_width, &mut Vec::new()));
    security::retain_for_access(inner, &mut conditions);
    let access = order::table_of(inner).and_then(|table| index_method::choose(table, &conditions));
    access.is_some_and(|access| !access.has_only_comparisons())
}

/// Returns the plan, or `None` if no such index exists or the join can be hashed.
pub(super) fn build(
    cx: &PlannerContext,
    kind: JoinKind,
    (left, right): (&Rel, &Rel),
    on: Option<&Expr>,
    request: &Request,
) -> Option<RemappedPlan> {
    let has_method = |rel: &Rel| {
        order::table_of(rel).is_some_and(|table| table.indexes.iter().any(|index| index.entries.has_method()))
    };
    if kind == JoinKind::Full || !(has_method(left) || has_method(right)) || !cx.allows(Method::BitmapScan) {
        return None;
    }
    let (left_width, right_width) = (left.width(), right.width());
    let mut conditions = if kind == JoinKind::Inner { request.filters.clone() } else { Vec::new() };
    on.into_iter().for_each(|on| on.clone().collect_conjuncts(&mut conditions));
    conditions.retain(|condition| side(condition, left_width) == Side::Both);
    if conditions.iter().any(|condition| matches!(condition, Expr::Compare(Comparison::Eq, ..))) {
        return None;
    }
    let nested_loop = |outer: &Rel, inner: &Rel, columns: Vec<Expr>, on| {
        let (left, right) = (Box::new(outer.clone()), Box::new(inner.clone()));
        build_replacement(
            cx,
            Rel::Apply { kind, left, args: right.outer_arguments(), right, on },
            columns,
            request.clone(),
        )
    };
    if has_index(right, &conditions, left_width) {
        let width = if kind.outputs_left_only() { left_width } else { left_width + right_width };
        return Some(nested_loop(left, right, (0..width).map(Expr::Column).collect(), on.cloned()));
    }
    let exchanged: Vec<Expr> =
        (right_width..right_width + left_width).chain(0..right_width).map(Expr::Column).collect();
    let mut on = on.cloned();
    conditions.iter_mut().chain(&mut on).for_each(|condition| condition.substitute_columns(&exchanged));
    (kind == JoinKind::Inner && has_index(left, &conditions, right_width))
        .then(|| nested_loop(right, left, exchanged, on))
}
