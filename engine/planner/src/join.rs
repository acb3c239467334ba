//! Plans joins: pushes conditions down to the inputs and extracts the hash keys. Inner joins are reordered first (`order`).

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_values::{Comparison, SqlType};

use super::apply::Lateral;
use super::fallibility::{may_fail, rel_may_fail};
use super::partitions::fixed_keys::{
    has_partitioned_table, implied_by_conjunct, implied_by_join_input, implied_by_rows,
};
use super::placement::runs_last;
use super::pushdown::{implied, implied_by_coalesce, implied_by_constant};
use super::remapped::RemappedPlan;
use super::rewrites::with_cheaper_semi_join_order;
use super::system_scan::tested_column;
use super::{
    Join, Plan, PlannerContext, Request, apply, build_remapped, build_restricted, filtered, foreign_scan,
    lookup, order, security, system_join,
};

/// The join inputs that an expression refers to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Neither,
    Left,
    Right,
    Both,
}

pub(super) fn side(expr: &Expr, left_width: usize) -> Side {
    let mut columns = Vec::new();
    expr.collect_columns(&mut columns);
    let (left, right) = (columns.iter().any(|n| *n < left_width), columns.iter().any(|n| *n >= left_width));
    match (left, right) {
        (false, false) => Side::Neither,
        (true, false) => Side::Left,
        (false, true) => Side::Right,
        (true, true) => Side::Both,
    }
}

/// Extends `needed`, which has one flag for each of the join's `given` output columns, to cover the `width` columns of both
/// inputs.
fn resized(needed: Option<Vec<bool>>, given: usize, width: usize) -> Vec<bool> {
    let mut needed = needed.unwrap_or_else(|| vec![true; given]);
    needed.resize(width, false);
    needed
}

pub(super) fn build(
    cx: &PlannerContext,
    kind: JoinKind,
    left: Rel,
    right: Rel,
    on: Option<Expr>,
    request: Request,
) -> RemappedPlan {
    if let Some(plan) = super::method_join::build(cx, kind, (&left, &right), on.as_ref(), &request) {
        return plan;
    }
    if kind == JoinKind::Inner {
        return order::build(cx, left, right, on, request);
    }
    let (left_width, right_width) = (left.width(), right.width());
    let width = left_width + right_width;
    // A WHERE condition that tests a column of the right side rejects the NULLs of unmatched rows. A left join with system
    // relations can then be planned as an inner join, which may start with a key lookup on that column.
    let tests_right = |filter: &Expr| tested_column(filter).is_some_and(|column| column >= left_width);
    if kind == JoinKind::Left && system_join::is_catalog(&right) && request.filters.iter().any(tests_right) {
        return order::build(cx, left, right, on, request);
    }
    if kind != JoinKind::Full && on.as_ref().is_some_and(runs_last) {
        // In the right side of a nested loop, the other conditions can use indexes and a subquery can become a join.
        let args = right.outer_arguments();
        let plan = apply::build(cx, Lateral { kind, left, right, args, on }, request);
        return RemappedPlan::whole(plan, if kind.outputs_left_only() { left_width } else { width });
    }
    let order = match kind {
        JoinKind::Full => Default::default(),
        _ => request.order.if_required().of_first_columns(left_width),
    };
    let keeps_order = order.is_required;
    let given = if kind.outputs_left_only() { left_width } else { width };
    let needed = Some(resized(request.needed, given, width));
    let mut needed = Request { needed, ..Request::default() };
    let mut conditions = Vec::new();
    if let Some(on) = on {
        on.collect_conjuncts(&mut conditions);
    }
    let mut above = Vec::new();
    let (mut to_left, mut to_right, mut here) = (Vec::new(), Vec::new(), Vec::new());
    match kind {
        JoinKind::Inner | JoinKind::Full => above.extend(request.filters),
        JoinKind::Semi | JoinKind::Anti => to_left.extend(request.filters),
        JoinKind::Left => {
            for filter in request.filters {
                // A filter on the nullable side must be applied above the join.
                match side(&filter, left_width) {
                    Side::Left => to_left.push(filter),
                    _ => above.push(filter),
                }
            }
        }
    }
    for condition in conditions {
        match side(&condition, left_width) {
            Side::Left if kind == JoinKind::Semi => to_left.push(condition),
            Side::Right if kind != JoinKind::Full => to_right.push(condition),
            _ => here.push(condition),
        }
    }
    for (key, ty) in here.iter().filter_map(|equality| equated_columns(equality, left_width)) {
        if kind == JoinKind::Semi && has_partitioned_table(&left) {
            let fixed =
                to_right.iter().find_map(|condition| implied_by_conjunct(condition, (key.1, key.0), ty));
            let fixed = fixed.or_else(|| implied_by_rows(&right, (key.1 - left_width, key.0), ty));
            to_left.extend(fixed.filter(|fixed| !to_left.contains(fixed)));
        }
        if kind == JoinKind::Full {
            for [on_left, on_right] in above.iter().filter_map(|filter| implied_by_coalesce(filter, key, ty))
            {
                to_left.push(on_left);
                to_right.push(on_right);
            }
        } else if order::table_of(&right).is_none() {
            to_right.extend(to_left.iter().filter_map(|condition| implied(condition, key, ty)));
            to_right.extend(implied_by_constant(&left, key, ty));
            if has_partitioned_table(&right) {
                let fixed = implied_by_join_input(&left, &to_left, key, ty);
                to_right.extend(fixed.filter(|fixed| !to_right.contains(fixed)));
            }
        }
    }
    for condition in above.iter().chain(&here) {
        needed.mark(width, condition);
    }
    let needed = needed.needed.unwrap_or_default();
    // The conditions of a barrier view may be semi joins too, and must stay first.
    let is_secured = kind.outputs_left_only() && security::has_view_barrier(&left);
    let of_left = Request { order, ..Request::new(to_left, &needed[..left_width]) };
    let left = build_input(cx, left, of_left).narrowed(&needed[..left_width]);
    let left = if kind == JoinKind::Full { left.materialized() } else { left };
    // A lookup's conditions refer to the planned left row followed by the full right row.
    let mut columns = left.columns(0);
    columns.extend((left.width..left.width + right_width).map(Expr::Column));
    let mut conditions: Vec<Expr> = here.iter().chain(&to_right).cloned().collect();
    conditions.iter_mut().for_each(|condition| condition.substitute_columns(&columns));
    let may_run_earlier =
        kind.outputs_left_only() && !is_secured && !conditions.iter().any(may_fail) && !rel_may_fail(&right);
    for condition in &mut to_right {
        condition.shift_columns(&|n| n - left_width);
    }
    let needed = &needed[left_width..];
    let of_right = Request::new(to_right, needed);
    let (right, lookup) = match kind {
        JoinKind::Full => (build_input(cx, right, of_right).narrowed(needed), None),
        _ if lookup::is_query(&right) => {
            let whole = build_input(cx, right.clone(), of_right).only(needed);
            let lookup = lookup::of_query(cx, kind, (&right, &whole.plan), conditions, (left.width, needed));
            (whole, lookup)
        }
        _ => {
            let table = order::table_of(&right).map(|_| right.clone());
            let whole = build_input(cx, right, of_right).narrowed(needed);
            let lookup = table.and_then(|table| {
                lookup::of_table(cx, kind, (&table, &whole.plan), &conditions, (left.width, needed))
            });
            (whole, lookup)
        }
    };
    let lookup = lookup.and_then(|lookup| lookup.adapted(cx, keeps_order));
    let right = if kind.outputs_left_only() { right } else { right.materialized() };
    let mut columns = left.columns(0);
    columns.extend(right.columns(left.width));
    here.iter_mut().chain(&mut above).for_each(|condition| condition.substitute_columns(&columns));
    let (keys, rest) = keys(here, left.width);
    let (left_width, right_width) = (left.width, right.width);
    let join = Join {
        kind,
        hash_keys: keys,
        filter: Expr::from_conjuncts(rest),
        left_width,
        right_width,
        index_lookup: lookup,
    };
    let is_whole = left.columns.is_none() && (kind.outputs_left_only() || right.columns.is_none());
    columns.truncate(given);
    let plan = Plan::Join(Box::new(left.plan), Box::new(right.plan), Arc::new(join));
    let plan = foreign_scan::with_remote_join(cx, plan);
    let plan = if may_run_earlier { with_cheaper_semi_join_order(plan) } else { plan };
    RemappedPlan {
        plan: filtered(plan, above),
        width: left_width + if kind.outputs_left_only() { 0 } else { right_width },
        columns: (!is_whole).then_some(columns),
    }
}

/// Plans an input of an outer, semi or anti join.
fn build_input(cx: &PlannerContext, input: Rel, request: Request) -> RemappedPlan {
    // The passes have seen the conditions together with the whole tree of joins, but a key with a subquery counts only at its top.
    match matches!(input, Rel::Join { .. }) && !request.filters.iter().any(Expr::has_subquery) {
        true => build_remapped(cx, input, request),
        false => build_restricted(cx, input, request),
    }
}

/// Returns the left and the right column that a join condition equates, and the type that it compares them as.
pub(super) fn equated_columns(equality: &Expr, left_width: usize) -> Option<((usize, usize), SqlType)> {
    let Expr::Compare(Comparison::Eq, ty, pair) = equality else { return None };
    let (Expr::Column(a), Expr::Column(b)) = **pair else { return None };
    let (left, right) = (a.min(b), a.max(b));
    (left < left_width && right >= left_width).then_some(((left, right), *ty))
}

/// Splits join conditions into hash keys of the form `left = right` and the remaining conditions.
#[allow(clippy::type_complexity, reason = "the caller destructures the tuple immediately")]
pub(super) fn keys(conditions: Vec<Expr>, left_width: usize) -> (Vec<(Expr, Expr, SqlType)>, Vec<Expr>) {
    let mut keys = Vec::new();
    let mut rest = Vec::new();
    for condition in conditions {
        let Some((left, right, ty)) = hash_key(&condition, left_width) else {
            rest.push(condition);
            continue;
        };
        let mut right = right.clone();
        right.shift_columns(&|n| n - left_width);
        keys.push((left.clone(), right, ty));
    }
    (keys, rest)
}

/// Returns the operands of an equality between the two sides of a join, left side first, and the comparison type.
pub(super) fn hash_key(condition: &Expr, left_width: usize) -> Option<(&Expr, &Expr, SqlType)> {
    let Expr::Compare(Comparison::Eq, ty, pair) = condition else { return None };
    match (side(&pair.0, left_width), side(&pair.1, left_width)) {
        (Side::Left, Side::Right) => Some((&pair.0, &pair.1, *ty)),
        (Side::Right, Side::Left) => Some((&pair.1, &pair.0, *ty)),
        _ => None,
    }
}
