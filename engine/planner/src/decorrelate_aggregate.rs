//! Decorrelates scalar aggregate subqueries, such as `price < (SELECT avg(price) FROM t WHERE t.kind = outer.kind)`. If no index
//! covers the correlation, the subquery's rows are grouped once by the correlated columns and joined. This also computes groups
//! that the query does not need, so it is done only if computing a group cannot raise an error.

use sextant_expr::Expr;
use sextant_expr::rel::{AggregateCall, JoinKind, Rel, SubPlan, SubqueryKind};
use sextant_values::{Comparison, Datum, SqlType};

use super::fallibility::{call_may_fail, may_fail, rel_may_fail};
use super::subplan::{has_indexed_correlation, is_outer, rewrite_for_join};

/// The aggregates that return NULL for empty input.
const NULLS: [&str; 7] = ["sum", "avg", "min", "max", "bool_and", "bool_or", "every"];
/// The aggregate that returns 0 for empty input.
const COUNT: &str = "count";

/// A join with a grouped subquery that replaces a correlated condition.
pub(super) struct GroupedJoin {
    pub(super) right: Rel,
    on: Expr,
    condition: Expr,
    kind: JoinKind,
}

impl GroupedJoin {
    /// Applies the join to `rel` and returns the rows that satisfy the original condition.
    pub(super) fn join(self, rel: Rel, width: usize) -> Rel {
        let GroupedJoin { right, on, condition, kind } = self;
        let joined = Rel::Join { kind, left: Box::new(rel), right: Box::new(right), on: Some(on) };
        let passing = Rel::Filter(Box::new(joined), condition);
        Rel::Project(Box::new(passing), (0..width).map(Expr::Column).collect())
    }
}

/// Converts a condition over rows of `width` columns into a join with a grouped subquery, if possible.
pub(super) fn as_grouped_join(condition: &Expr, width: usize) -> Option<GroupedJoin> {
    let mut found: Vec<&SubPlan> = Vec::new();
    subplans(condition, &mut found);
    let [plan] = found[..] else { return None };
    let bound = &plan.query.bound_subquery;
    if bound.kind != SubqueryKind::Scalar
        || plan.query.is_volatile
        || plan.outer_refs.iter().any(Expr::is_costly)
    {
        return None;
    }
    let Rel::Project(aggregate, exprs) = &bound.rel else { return None };
    let (Rel::Aggregate { input, keys, calls, .. }, [result]) = (&**aggregate, &exprs[..]) else {
        return None;
    };
    let is_known =
        |call: &AggregateCall| NULLS.contains(&call.aggregate.name) || call.aggregate.name == COUNT;
    let looks_out = |expr: &Expr| expr.any_subexpr(&mut |part| matches!(part, Expr::Outer(_)));
    if !keys.is_empty()
        || !calls.iter().all(is_known)
        || calls.iter().flat_map(AggregateCall::exprs).any(looks_out)
        || looks_out(result)
        || result.is_costly()
    {
        return None;
    }
    let (mut rows, mut conditions) = (&**input, Vec::new());
    while let Rel::Filter(input, condition) = rows {
        condition.clone().collect_conjuncts(&mut conditions);
        rows = input;
    }
    if rows.locks_rows()
        || rows.any_expr(&mut |expr| looks_out(expr))
        || has_indexed_correlation(rows, &conditions)
    {
        return None;
    }
    // The expressions compared with outer references become the grouping keys.
    let mut keys: Vec<(Expr, SqlType)> = Vec::new();
    let (mut on, mut own) = (Vec::new(), Vec::new());
    for condition in conditions {
        if !looks_out(&condition) {
            own.push(condition);
            continue;
        }
        let Expr::Compare(Comparison::Eq, ty, pair) = condition else { return None };
        let (inner, mut outer) = match (is_outer(&pair.0), is_outer(&pair.1)) {
            (false, true) if !looks_out(&pair.0) => (pair.0, pair.1),
            (true, false) if !looks_out(&pair.1) => (pair.1, pair.0),
            _ => return None,
        };
        rewrite_for_join(&mut outer, width, plan);
        let key = Expr::Column(width + keys.len());
        keys.push((inner, ty));
        on.push(Expr::Compare(Comparison::Eq, ty, Box::new((outer, key))));
    }
    let on = Expr::from_conjuncts(on)?;
    // The aggregate results follow the keys in the joined row, and are NULL if no group matches.
    let counts = calls.iter().any(|call| call.aggregate.name == COUNT);
    let columns: Vec<Expr> = calls
        .iter()
        .enumerate()
        .map(|(n, call)| {
            let column = Expr::Column(width + keys.len() + n);
            let zero = Expr::Const(Datum::Int8(0));
            if call.aggregate.name == COUNT { Expr::Coalesce(vec![column, zero]) } else { column }
        })
        .collect();
    let mut result = result.clone();
    result.substitute_columns(&columns);
    // The join evaluates the outer keys for every row, even where CASE or OR would have skipped the subquery.
    if may_fail(&on) && !always_runs_subplan(condition) {
        return None;
    }
    let mut condition = condition.clone();
    put(&mut condition, &result);
    if calls.iter().any(call_may_fail)
        || own.iter().any(may_fail)
        || keys.iter().any(|(key, _)| may_fail(key))
        || rel_may_fail(rows)
    {
        return None;
    }
    // A strict comparison is never true for an empty group, so outer rows without a match can be dropped.
    let is_strict = match &condition {
        Expr::Compare(_, _, pair) => is_strict(&pair.0, width) || is_strict(&pair.1, width),
        _ => false,
    };
    // Use a left join if the condition can fail, so that it is evaluated only for groups that match an outer row.
    let kind = if is_strict && !counts && !may_fail(&condition) { JoinKind::Inner } else { JoinKind::Left };
    let input = match Expr::from_conjuncts(own) {
        Some(condition) => Rel::Filter(Box::new(rows.clone()), condition),
        None => rows.clone(),
    };
    let right = Rel::Aggregate { input: Box::new(input), keys, calls: calls.clone(), always: Vec::new() };
    Some(GroupedJoin { right, on, condition, kind })
}

/// Whether every evaluation of `expr` evaluates the subquery in it.
fn always_runs_subplan(expr: &Expr) -> bool {
    match expr {
        Expr::SubPlan(_) => true,
        Expr::Compare(_, _, pair) | Expr::Binary(_, pair) => {
            always_runs_subplan(&pair.0) || always_runs_subplan(&pair.1)
        }
        Expr::Cast(cast) => always_runs_subplan(&cast.expr),
        Expr::Coalesce(parts) => parts.first().is_some_and(always_runs_subplan),
        _ => false,
    }
}

fn subplans<'e>(expr: &'e Expr, out: &mut Vec<&'e SubPlan>) {
    if let Expr::SubPlan(plan) = expr {
        out.push(plan);
    }
    expr.for_each_child(&mut |part| subplans(part, out));
}

/// Replaces the subquery in `expr` with `result`.
fn put(expr: &mut Expr, result: &Expr) {
    match expr {
        Expr::SubPlan(_) => *expr = result.clone(),
        _ => expr.for_each_child_mut(&mut |part| put(part, result)),
    }
}

/// Whether `expr` is NULL when no group matches, that is, when the columns after the first `width` are NULL.
fn is_strict(expr: &Expr, width: usize) -> bool {
    match expr {
        Expr::Column(n) => *n >= width,
        Expr::Binary(_, pair) => is_strict(&pair.0, width) || is_strict(&pair.1, width),
        Expr::Cast(cast) => is_strict(&cast.expr, width),
        _ => false,
    }
}
