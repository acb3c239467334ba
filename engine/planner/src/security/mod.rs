//! Security levels, which keep the rows that policies and security barrier views hide from the statement's own expressions.
//!
//! Each policy condition and each barrier view is one [`Rel::SecurityBarrier`]. The level of a condition is the number of barriers
//! between it and the scan, so the first policy has level 0, and the statement's WHERE has the highest.
//!
//! Invariant: an operation that is not [leakproof](Expr::is_leakproof) sees a row only after a lower plan node has tested all
//! conditions of lower levels. One node never has both, so the executor may evaluate a node's conditions in any order and by any means:
//! in an index, on storage nodes, on a foreign server, or in vectors. `validate` checks the invariant for every finished plan.

mod flow;
mod validate;

use sextant_catalog::TableInfo;
use sextant_expr::Expr;
use sextant_expr::immutable::index_expr_tree;
use sextant_expr::rel::Rel;
use sextant_values::Datum;

pub(crate) use self::validate::SecurityLevels;
use crate::join::{Side, side};
use crate::ordering::{WantedOrder, substituted};
use crate::passes::tree::conjuncts;
use crate::remapped::RemappedPlan;
use crate::term::{has_all_rows, is_value_of};
use crate::{Plan, PlannerContext, Request, build_remapped, build_restricted, filtered, placement};

/// A condition on the rows of a scan, with its security level.
struct Condition {
    level: usize,
    expr: Expr,
}

/// Whether a security barrier stands for the conditions somewhere in its input, as that of a view does. Any other has a condition
/// for the rows of a scan.
pub(crate) fn is_view_barrier(input: &Rel, condition: &Expr) -> bool {
    !matches!(input, Rel::Table { .. } | Rel::Partitions { .. })
        && *condition == Expr::Const(Datum::Bool(true))
}

/// Whether the barrier of a view is anywhere in a tree.
pub(crate) fn has_view_barrier(rel: &Rel) -> bool {
    any_node(rel, &|node| matches!(node, Rel::SecurityBarrier(input, own) if is_view_barrier(input, own)))
}

fn has_barrier(rel: &Rel) -> bool {
    any_node(rel, &|node| matches!(node, Rel::SecurityBarrier(..)))
}

fn any_node(rel: &Rel, test: &dyn Fn(&Rel) -> bool) -> bool {
    let mut is_found = test(rel);
    rel.each_input(&mut |input| is_found = is_found || any_node(input, test));
    is_found
}

/// Plans a scan below its stack of barriers. The scan receives level 0 and all leakproof conditions. The rest of each level follows in
/// a filter of its own.
pub(crate) fn build_scan(cx: &PlannerContext, barriers: Rel, mut request: Request) -> Plan {
    let (width, mut conditions) = (barriers.width(), Vec::new());
    let (scan, level) = take_conditions(barriers, &mut conditions);
    conditions.extend(request.filters.drain(..).map(|expr| Condition { level, expr }));
    let early = conditions.extract_if(.., |one| one.level == 0 || one.expr.is_leakproof_condition());
    request.filters = early.map(|one| one.expr).collect();
    request.filters.extend(conditions.iter().filter_map(|one| leakproof_part(&one.expr)));
    conditions.iter().for_each(|one| request.mark(width, &one.expr));
    if conditions.iter().any(|one| one.level < level) {
        request.order = order_below_barrier(&scan, request.order);
    }
    let exprs = |of: &[Condition]| of.iter().map(|one| one.expr.clone()).collect::<Vec<Expr>>();
    request.later = exprs(&conditions);
    let plan = build_restricted(cx, scan, request).restored();
    conditions.chunk_by(|a, b| a.level == b.level).fold(plan, |plan, level| with_level(plan, exprs(level)))
}

/// Returns a leakproof condition that follows from `condition`. For example, `a = 1 AND f(b) OR a = 2 AND g(b)` implies `a = 1 OR a = 2`.
fn leakproof_part(condition: &Expr) -> Option<Expr> {
    match condition {
        Expr::And(parts) => Expr::from_conjuncts(parts.iter().filter_map(leakproof_part).collect()),
        Expr::Or(ways) => ways.iter().map(leakproof_part).collect::<Option<_>>().map(Expr::Or),
        _ => condition.is_leakproof_condition().then(|| condition.clone()),
    }
}

/// Returns the predicates of the partial indexes that a scan may use only because of `later` conditions. The table's owner wrote them,
/// and the proof reads no row.
pub(crate) fn proven_predicates(table: &TableInfo, filters: &[Expr], later: &[Expr]) -> Vec<Expr> {
    let partial = table.indexes.iter().filter(|index| index.predicate.is_some() && !later.is_empty());
    let proven = partial
        .filter(|index| !has_all_rows(index, filters) && has_all_rows(index, &[filters, later].concat()));
    proven
        .flat_map(|index| &index.predicate)
        .flat_map(|stored| conjuncts(index_expr_tree(stored).clone()))
        .collect()
}

/// Appends the conditions of a stack of barriers, lowest first. Returns the relation below them, and the next level.
fn take_conditions(rel: Rel, conditions: &mut Vec<Condition>) -> (Rel, usize) {
    match rel {
        Rel::SecurityBarrier(input, condition) if !is_view_barrier(&input, &condition) => {
            let (scan, level) = take_conditions(*input, conditions);
            conditions.extend(conjuncts(condition).into_iter().map(|expr| Condition { level, expr }));
            (scan, level + 1)
        }
        scan => (scan, 0),
    }
}

/// Plans the query of a barrier view, followed by the conditions that [`take_for_view`] has left above it.
pub(crate) fn build_view(cx: &PlannerContext, query: Rel, mut request: Request) -> RemappedPlan {
    let mut above = request.keep_filters(query.width());
    request.order = order_below_barrier(&query, request.order);
    let planned = build_remapped(cx, query, request);
    above.iter_mut().for_each(|filter| planned.remap(filter));
    RemappedPlan { plan: with_level(planned.plan, above), ..planned }
}

/// Filters a plan by the conditions of one level. Those that read no column are evaluated once, before the plan runs.
fn with_level(plan: Plan, conditions: Vec<Expr>) -> Plan {
    let (once, mut per_row): (Vec<Expr>, Vec<Expr>) =
        conditions.into_iter().partition(Expr::is_one_time_condition);
    placement::guards_first(&mut per_row);
    filtered(filtered(plan, per_row), once)
}

/// Returns the part of an order that may be asked of the input of a barrier. An index provides an order without evaluating its keys,
/// but the merge of several inputs evaluates them.
fn order_below_barrier(input: &Rel, order: WantedOrder) -> WantedOrder {
    match any_node(input, &|node| matches!(node, Rel::Append(_) | Rel::Partitions { .. })) {
        true => order.translated(|key| key.expr.is_leakproof().then(|| key.expr.clone())),
        false => order,
    }
}

/// Removes from `conditions` and returns those that may enter the query of a barrier view.
pub(crate) fn take_for_view(query: &Rel, conditions: &mut Vec<Expr>) -> Vec<Expr> {
    if conditions.is_empty() {
        return Vec::new();
    }
    let columns = leakproof_columns(query, &is_indexed);
    conditions.extract_if(.., |one| one.is_leakproof_condition() && reads_only(one, &columns)).collect()
}

fn reads_only(expr: &Expr, columns: &[bool]) -> bool {
    !expr.any_subexpr(&mut |part| matches!(part, Expr::Column(n) if columns.get(*n) != Some(&true)))
}

/// Returns for each column whether it is computed by leakproof operations alone, or passes `is_safe`. A condition that moves
/// down takes the expressions of its columns with it, and could make any other fail for a hidden row.
fn leakproof_columns(rel: &Rel, is_safe: &dyn Fn(&Rel, &Expr) -> bool) -> Vec<bool> {
    if let Rel::CteScan(cte, _) = rel
        && let Some(query) = cte.inlined()
    {
        return leakproof_columns(query, is_safe);
    }
    let mut inputs = Vec::new();
    rel.each_input(&mut |input| inputs.push(leakproof_columns(input, is_safe)));
    let of_expr = |expr: &Expr| expr.is_leakproof() && reads_only(expr, &inputs[0]);
    let mut columns: Vec<bool> = match rel {
        Rel::Project(input, exprs) => {
            exprs.iter().map(|expr| of_expr(expr) || is_safe(input, expr)).collect()
        }
        Rel::Aggregate { keys, .. } => keys.iter().map(|(key, _)| of_expr(key)).collect(),
        Rel::Append(_) | Rel::Partitions { .. } | Rel::SetOp { .. } => {
            (0..rel.width()).map(|n| inputs.iter().all(|input| input.get(n) == Some(&true))).collect()
        }
        _ => inputs.concat(),
    };
    columns.resize(rel.width(), true);
    columns
}

/// Whether an index has the value of an expression for every row of its table, which shows that no row makes it fail.
fn is_indexed(rel: &Rel, expr: &Expr) -> bool {
    match rel {
        Rel::Table { table, .. } => {
            let complete = table.indexes.iter().filter(|index| index.valid && index.predicate.is_none());
            complete.flat_map(|index| &index.columns).any(|part| is_value_of(part, expr))
        }
        Rel::Filter(input, _) | Rel::SecurityBarrier(input, _) => is_indexed(input, expr),
        Rel::Project(input, exprs) => substituted(expr, exprs).is_some_and(|below| is_indexed(input, &below)),
        Rel::Partitions { inputs, .. } => inputs.iter().all(|input| is_indexed(input, expr)),
        Rel::Join { left, right, .. } => match side(expr, left.width()) {
            Side::Left => is_indexed(left, expr),
            Side::Right => {
                let (mut own, width) = (expr.clone(), left.width());
                own.shift_columns(&|n| n - width);
                is_indexed(right, &own)
            }
            Side::Neither | Side::Both => false,
        },
        _ => false,
    }
}

/// Removes the conditions that the access path of `rel` cannot use, if it is a security barrier.
pub(crate) fn retain_for_access(rel: &Rel, conditions: &mut Vec<Expr>) {
    if matches!(rel, Rel::SecurityBarrier(..)) {
        conditions.retain(Expr::is_leakproof_condition);
    }
}

/// Whether the scan below the filters, projections and barriers of `rel` evaluates a condition on the rows of `rel`.
pub(crate) fn reaches_scan(rel: &Rel, condition: &Expr) -> bool {
    if !has_barrier(rel) {
        return true;
    }
    let above = conjuncts(condition.clone());
    let columns = leakproof_columns(rel, &|_, _| false);
    above.iter().all(|one| one.is_leakproof_condition() && reads_only(one, &columns))
}
