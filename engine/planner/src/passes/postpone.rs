//! Postpones select list expressions until after the sort, as PostgreSQL does: volatile ones always, so that they
//! run in the order of the result, and expensive ones under a LIMIT, so that they run only for its rows. The
//! costly columns of a view or subquery move to the expression that uses them, for the same reason. So do those that can fail, if a
//! condition guards their use.

use sextant_expr::rel::{AggregateCall, JoinKind, Rel};
use sextant_expr::{Expr, SortKey};
use sextant_values::{Datum, SqlType};

use super::tree::{fenced, is_fence, map_inputs};
use crate::fallibility::may_fail;

/// PostgreSQL postpones a column that costs more than this many operators.
const CHEAP_COST_MAX: f32 = 10.0;
/// The cost of a subquery.
const HIGH_COST: f32 = 100.0;

/// SQL defines when volatile and costly columns are computed, so an unoptimized plan has this pass too.
pub(crate) fn apply(rel: Rel) -> Rel {
    let rel = match rel {
        rel if is_fence(&rel) => rel,
        Rel::Project(mut input, mut exprs) => {
            into_conditionals(&mut input, &mut exprs);
            Rel::Project(input, exprs)
        }
        Rel::Aggregate { mut input, mut keys, mut calls, always } => {
            into_guarded_calls(&mut input, &mut keys, &mut calls);
            Rel::Aggregate { input, keys, calls, always }
        }
        Rel::Sort(input, keys) => match above_sort(*input, keys) {
            sort @ Rel::Sort(..) => sort,
            moved => return apply(moved),
        },
        Rel::DistinctOn(input, keys) => match above_distinct_on(*input, keys) {
            distinct @ Rel::DistinctOn(..) => distinct,
            moved => return apply(moved),
        },
        Rel::Limit { input, limit, offset } => match above_limit(*input, limit, offset) {
            limit @ Rel::Limit { .. } => limit,
            // The projection that was moved above the limit still runs for every row that the limit returns.
            moved => fenced(moved),
        },
        Rel::LimitWithTies { input, keys, limit, offset } => {
            Rel::LimitWithTies { input: Box::new(below_ties(*input)), keys, limit, offset }
        }
        other => other,
    };
    map_inputs(rel, &mut apply)
}

/// Estimates the cost of one evaluation, in operators. A routine counts with its COST.
fn cost(expr: &Expr) -> f32 {
    let mut total = match expr {
        Expr::SubPlan(_) => HIGH_COST,
        Expr::Routine(call) => call.callee.inlined_body.as_ref().map_or(call.callee.routine.cost, cost),
        Expr::Call(call) => sextant_expr::builtin_cost(call.function.name),
        Expr::Unary(..) | Expr::Binary(..) | Expr::Compare(..) | Expr::Cast(_) => 1.0,
        _ => 0.0,
    };
    expr.for_each_child(&mut |part| total += cost(part));
    total
}

fn is_late_under_limit(expr: &Expr) -> bool {
    expr.is_volatile() || cost(expr) > CHEAP_COST_MAX
}

/// Builds a sort, moving the input's volatile columns above it unless they are sort keys.
fn above_sort(input: Rel, keys: Vec<SortKey>) -> Rel {
    sorted(input, keys, Expr::is_volatile)
}

fn sorted(input: Rel, keys: Vec<SortKey>, is_late: fn(&Expr) -> bool) -> Rel {
    let Rel::Project(inner, mut exprs) = input else { return Rel::Sort(Box::new(input), keys) };
    let mut inner = match sort_below(inner, &exprs, &keys) {
        Ok(sorted) => return Rel::Project(sorted, exprs),
        Err(inner) => inner,
    };
    let (mut sorted_by, width) = (Vec::new(), exprs.len());
    keys.iter().for_each(|key| key.expr.collect_columns(&mut sorted_by));
    let late = take_late(&mut inner, &mut exprs, &sorted_by, is_late);
    let sorted = Rel::Sort(Box::new(Rel::Project(inner, exprs)), keys);
    if late.is_empty() {
        return sorted;
    }
    Rel::Project(Box::new(sorted), with_late(width, late))
}

/// Returns the original `width` columns of a projection from which [`take_late`] has taken some.
fn with_late(width: usize, late: Vec<(usize, Expr)>) -> Vec<Expr> {
    let mut all: Vec<Expr> = (0..width).map(Expr::Column).collect();
    late.into_iter().for_each(|(n, expr)| all[n] = expr);
    all
}

/// Moves the late columns of subqueries into the expressions that read them. A column stays if an early
/// expression reads it, or if it is an operand more than once.
fn merge_subqueries(
    input: &mut Rel,
    exprs: &mut [Expr],
    is_early: &dyn Fn(usize, &Expr) -> bool,
    is_late: fn(&Expr) -> bool,
) {
    let (mut early, mut others) = (Vec::new(), Vec::new());
    for (n, expr) in exprs.iter().enumerate() {
        if is_early(n, expr) {
            expr.collect_columns(&mut early);
        } else if !matches!(expr, Expr::Column(_)) {
            expr.collect_columns(&mut others);
        }
    }
    others.sort_unstable();
    early.extend(others.windows(2).filter(|pair| pair[0] == pair[1]).map(|pair| pair[0]));
    if let Some(columns) = take_late_of_subquery(input, early, is_late) {
        exprs.iter_mut().for_each(|expr| expr.substitute_columns(&columns));
    }
}

fn is_conditional(expr: &Expr) -> bool {
    expr.any_subexpr(&mut |part| {
        matches!(part, Expr::Case(..) | Expr::Switch(_) | Expr::Coalesce(_) | Expr::And(_) | Expr::Or(_))
    })
}

/// Moves the costly and the fallible columns of subqueries into the conditional expressions of a projection that read them, so
/// that they run only for the rows that need them.
fn into_conditionals(input: &mut Rel, exprs: &mut [Expr]) {
    if exprs.iter().any(is_conditional) {
        merge_subqueries(input, exprs, &|_, expr| !is_conditional(expr), Expr::is_costly);
        merge_fallible(input, exprs.iter_mut().map(|expr| (is_conditional(expr), expr)).collect());
    }
}

/// Moves the fallible columns of subqueries into the aggregate calls that read them under a FILTER or in a conditional expression.
fn into_guarded_calls(input: &mut Rel, keys: &mut [(Expr, SqlType)], calls: &mut [AggregateCall]) {
    let mut readers: Vec<_> = keys.iter_mut().map(|(key, _)| (is_conditional(key), key)).collect();
    for call in calls {
        let has_filter = call.filter.is_some();
        readers.extend(call.exprs_mut().map(|expr| (has_filter || is_conditional(expr), expr)));
    }
    merge_fallible(input, readers);
}

/// Moves a cheap column that can fail into its readers, if a condition guards each of them.
fn merge_fallible(input: &mut Rel, readers: Vec<(bool, &mut Expr)>) {
    if !readers.iter().any(|(is_guarded, _)| *is_guarded) {
        return;
    }
    let mut early = Vec::new();
    for (_, expr) in readers.iter().filter(|(is_guarded, _)| !is_guarded) {
        expr.collect_columns(&mut early);
    }
    if let Some(columns) = take_late_of_subquery(input, early, |expr| may_fail(expr) && !expr.is_costly()) {
        readers.into_iter().for_each(|(_, expr)| expr.substitute_columns(&columns));
    }
}

/// Builds DISTINCT ON below the volatile columns of its sorted input.
fn above_distinct_on(input: Rel, on: Vec<(Expr, SqlType)>) -> Rel {
    let input = match input {
        Rel::Sort(inner, keys) => above_sort(*inner, keys),
        other => return Rel::DistinctOn(Box::new(other), on),
    };
    match input {
        Rel::Project(sort, exprs) if matches!(*sort, Rel::Sort(..)) => {
            Rel::Project(Box::new(Rel::DistinctOn(sort, on)), exprs)
        }
        other => Rel::DistinctOn(Box::new(other), on),
    }
}

/// Replaces the late columns of a projection by NULL, except those in `early`, and appends the columns that they
/// read. Returns the position of each, with its expression over the projection's new output.
fn take_late(
    input: &mut Rel,
    exprs: &mut Vec<Expr>,
    early: &[usize],
    is_late: fn(&Expr) -> bool,
) -> Vec<(usize, Expr)> {
    merge_subqueries(input, exprs, &|n, _| early.contains(&n), is_late);
    let (mut late, mut looked_at, width) = (Vec::new(), Vec::new(), exprs.len());
    for (n, expr) in exprs.iter_mut().enumerate() {
        if !early.contains(&n) && is_late(expr) {
            expr.collect_columns(&mut looked_at);
            late.push((n, std::mem::replace(expr, Expr::Const(Datum::Null))));
        }
    }
    looked_at.sort_unstable();
    looked_at.dedup();
    exprs.extend(looked_at.iter().copied().map(Expr::Column));
    for (_, expr) in &mut late {
        expr.shift_columns(&|column| width + looked_at.partition_point(|known| *known < column));
    }
    late
}

/// Like [`take_late`], for the views, subqueries and CTEs in FROM, which PostgreSQL merges into the query unless
/// they have volatile columns. If that changes `rel`, returns its original columns over its new ones.
fn take_late_of_subquery(
    rel: &mut Rel,
    mut early: Vec<usize>,
    is_late: fn(&Expr) -> bool,
) -> Option<Vec<Expr>> {
    match rel {
        Rel::Filter(input, condition) => {
            condition.collect_columns(&mut early);
            let columns = take_late_of_subquery(input, early, is_late)?;
            condition.substitute_columns(&columns);
            Some(columns)
        }
        Rel::Project(input, exprs) if !exprs.iter().any(Expr::is_volatile) => {
            let width = exprs.len();
            let late = take_late(input, exprs, &early, is_late);
            (!late.is_empty()).then(|| with_late(width, late))
        }
        Rel::CteScan(cte, args) if args.is_empty() => {
            let mut query = cte.inlined().filter(|query| query.any_expr(&mut |expr| is_late(expr)))?.clone();
            let columns = take_late_of_subquery(&mut query, early, is_late)?;
            *rel = query;
            Some(columns)
        }
        Rel::Join { kind, left, right, on } if *kind != JoinKind::Full => {
            on.iter().for_each(|on| on.collect_columns(&mut early));
            let (left_width, right_width) = (left.width(), right.width());
            let early_right: Vec<usize> = early.iter().filter_map(|n| n.checked_sub(left_width)).collect();
            early.retain(|n| *n < left_width);
            let of_left = take_late_of_subquery(left, early, is_late);
            // The columns of an unmatched row must be NULL, whatever their expressions return.
            let of_right = match kind {
                JoinKind::Inner => take_late_of_subquery(right, early_right, is_late),
                _ => None,
            };
            if of_left.is_none() && of_right.is_none() {
                return None;
            }
            let mut columns = of_left.unwrap_or_else(|| with_late(left_width, Vec::new()));
            let offset = left.width();
            for mut column in of_right.unwrap_or_else(|| with_late(right_width, Vec::new())) {
                column.shift_columns(&|n| n + offset);
                columns.push(column);
            }
            on.iter_mut().for_each(|on| on.substitute_columns(&columns));
            if kind.outputs_left_only() {
                columns.truncate(left_width);
            }
            Some(columns)
        }
        _ => None,
    }
}

/// Moves the sort below set-returning functions if its keys do not use their results.
fn sort_below(inner: Box<Rel>, exprs: &[Expr], keys: &[SortKey]) -> Result<Box<Rel>, Box<Rel>> {
    let Rel::ProjectSet(input, sets) = *inner else { return Err(inner) };
    let width = input.width();
    let mut below = keys.to_vec();
    below.iter_mut().for_each(|key| key.expr.substitute_columns(exprs));
    let is_below = |key: &SortKey| {
        let mut columns = Vec::new();
        key.expr.collect_columns(&mut columns);
        columns.iter().all(|n| *n < width) && !key.expr.is_volatile() && !key.expr.is_costly()
    };
    match below.iter().all(is_below) {
        true => Ok(Box::new(Rel::ProjectSet(Box::new(Rel::Sort(input, below)), sets))),
        false => Err(Box::new(Rel::ProjectSet(input, sets))),
    }
}

/// Builds the locking of sorted rows, below their expensive columns. Volatile columns precede the lock, because
/// PostgreSQL also computes them for the rows that it then skips.
fn above_lock(input: Rel) -> Rel {
    let Rel::Sort(inner, keys) = input else { return Rel::Lock(Box::new(input)) };
    match sorted(*inner, keys, |expr| !expr.is_volatile() && cost(expr) > CHEAP_COST_MAX) {
        Rel::Project(sort, exprs) => Rel::Project(Box::new(Rel::Lock(sort)), exprs),
        sort => Rel::Lock(Box::new(sort)),
    }
}

/// Returns the input of FETCH ... WITH TIES, with its volatile and expensive columns above the sort.
fn below_ties(input: Rel) -> Rel {
    match input {
        Rel::Sort(inner, keys) => sorted(*inner, keys, is_late_under_limit),
        other => other,
    }
}

/// Builds a LIMIT below a projection with volatile or expensive expressions.
fn above_limit(input: Rel, limit: Option<Expr>, offset: Option<Expr>) -> Rel {
    let is_sorted_and_limited = limit.is_some() && matches!(input, Rel::Sort(..) | Rel::Lock(_));
    let is_late: fn(&Expr) -> bool =
        if is_sorted_and_limited { is_late_under_limit } else { Expr::is_volatile };
    let input = match input {
        Rel::Sort(inner, keys) => sorted(*inner, keys, is_late),
        Rel::Lock(inner) if limit.is_some() => above_lock(*inner),
        other => other,
    };
    // Side effects beside set-returning functions also follow the end of each set, so they stay next to them.
    if let Rel::Project(inner, exprs) = &input
        && matches!(**inner, Rel::ProjectSet(..))
        && exprs.iter().any(Expr::has_side_effects)
    {
        return Rel::Limit { input: Box::new(input), limit, offset };
    }
    let known = |count: &Option<Expr>| match count {
        Some(Expr::Const(Datum::Int8(count))) => Some(*count),
        _ => None,
    };
    if let (Some(count), Some(skipped)) = (known(&limit), known(&offset)) {
        return match input {
            // The expressions are still evaluated for the rows that OFFSET skips.
            Rel::Project(inner, exprs)
                if exprs.iter().any(is_late) && !matches!(*inner, Rel::Limit { .. }) =>
            {
                let most = Some(Expr::Const(Datum::Int8(count.saturating_add(skipped))));
                let inner = Box::new(Rel::Limit { input: inner, limit: most, offset: None });
                Rel::Limit { input: Box::new(Rel::Project(inner, exprs)), limit, offset }
            }
            input => Rel::Limit { input: Box::new(input), limit, offset },
        };
    }
    match input {
        Rel::Project(inner, exprs) if offset.is_none() && exprs.iter().any(is_late) => {
            Rel::Project(Box::new(Rel::Limit { input: inner, limit, offset }), exprs)
        }
        input => Rel::Limit { input: Box::new(input), limit, offset },
    }
}
