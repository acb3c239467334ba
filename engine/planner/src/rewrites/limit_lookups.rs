//! Applies ORDER BY with LIMIT to each lookup of a join. In `... FROM tickets JOIN tenants ... WHERE tenants.name = 'x' ORDER BY
//! tickets.created LIMIT 20`, only the first 20 tickets of each tenant can be in the result, and an index on `(tenant, created)`
//! finds them however many the tenant has.

use sextant_expr::rel::{JoinKind, Rel};
use sextant_expr::{Expr, SortKey, immutable};
use sextant_session::session::planner_switches::Rewrite;
use sextant_values::Datum;

use crate::apply::parameterize_condition;
use crate::estimate::estimate;
use crate::order::JoinGroup;
use crate::ordering::keys_below;
use crate::replanning::{can_plan_join_input_again, can_plan_sort_input_again};
use crate::{Plan, PlannerContext, passes};

/// The lookups are limited only if that costs less than this fraction of the other plan.
const GAIN: f64 = 0.5;

/// Plans the input of a LIMIT with `plan`, as it is or with limited lookups.
pub(crate) fn with_limited_lookups(
    cx: &PlannerContext,
    input: Rel,
    (limit, offset): (Option<&Expr>, Option<&Expr>),
    plan: impl Fn(Rel) -> Plan,
) -> Plan {
    let count = |expr: &Expr| immutable::constant(expr)?.as_i64().filter(|count| *count >= 0);
    let rows = || count(limit?)?.checked_add(offset.map_or(Some(0), count)?);
    let is_possible = cx.allows_rewrite(Rewrite::LimitLookups) && has_sorted_join(&input, false);
    let Some(limited) = is_possible.then(rows).flatten().and_then(|rows| above_sort(cx, &input, rows)) else {
        return plan(input);
    };
    let (limited, plain) = (plan(passes::run_again(cx, limited, None)), plan(input));
    if estimate(&limited).total < GAIN * estimate(&plain).total { limited } else { plain }
}

fn has_sorted_join(rel: &Rel, is_sorted: bool) -> bool {
    match rel {
        Rel::Project(input, _) | Rel::Filter(input, _) => has_sorted_join(input, is_sorted),
        Rel::Sort(input, _) => has_sorted_join(input, true),
        _ => is_sorted && matches!(rel, Rel::Join { kind: JoinKind::Inner, .. }),
    }
}

fn above_sort(cx: &PlannerContext, rel: &Rel, rows: i64) -> Option<Rel> {
    match rel {
        Rel::Project(input, exprs) => {
            Some(Rel::Project(Box::new(above_sort(cx, input, rows)?), exprs.clone()))
        }
        Rel::Sort(input, keys)
            if can_plan_join_input_again(input) && can_plan_sort_input_again(cx, input) =>
        {
            Some(Rel::Sort(Box::new(below_sort(input, keys, rows)?), keys.clone()))
        }
        _ => None,
    }
}

fn below_sort(rel: &Rel, keys: &[SortKey], rows: i64) -> Option<Rel> {
    if let Rel::Project(input, exprs) = rel {
        return Some(Rel::Project(
            Box::new(below_sort(input, &keys_below(keys, exprs)?, rows)?),
            exprs.clone(),
        ));
    }
    let (group, mut outputs) = JoinGroup::of_one(rel.clone());
    let JoinGroup { mut leaves, width, conditions } = group;
    let mut keys = keys_below(keys, &outputs)?;
    let Expr::Column(leading) = keys.first()?.expr else { return None };
    let (first, sorted) = leaves.remove(leaves.partition_point(|(first, _)| *first <= leading) - 1);
    let own = first..first + sorted.width();
    let reads = |expr: &Expr, is_own: bool| {
        expr.any_subexpr(&mut |part| matches!(part, Expr::Column(n) if own.contains(n) == is_own))
    };
    if !has_index_for_order(&sorted, leading - first)
        || keys.iter().any(|key| reads(&key.expr, false))
        || conditions.iter().any(Expr::is_costly)
    {
        return None;
    }
    // The sorted table moves to the end of the joined row.
    let left_width = width - own.len();
    let moved = |n: usize| match own.contains(&n) {
        true => left_width + n - first,
        false if n < first => n,
        false => n - own.len(),
    };
    let (mut of_lookup, mut of_left): (Vec<Expr>, Vec<Expr>) =
        conditions.into_iter().partition(|one| reads(one, true));
    of_left.iter_mut().chain(&mut outputs).for_each(|expr| expr.shift_columns(&moved));
    let mut args = sorted.outer_arguments();
    for expr in of_lookup.iter_mut().chain(keys.iter_mut().map(|key| &mut key.expr)) {
        expr.shift_columns(&moved);
        parameterize_condition(expr, left_width, &mut args);
    }
    let cross_join = |left, right| Rel::Join {
        kind: JoinKind::Inner,
        left: Box::new(left),
        right: Box::new(right),
        on: None,
    };
    let left = leaves.into_iter().map(|(_, leaf)| leaf).reduce(cross_join)?;
    let left = match Expr::from_conjuncts(of_left) {
        Some(condition) => Rel::Filter(Box::new(left), condition),
        None => left,
    };
    let matches = Rel::Filter(Box::new(sorted), Expr::from_conjuncts(of_lookup)?);
    let input = Box::new(Rel::Sort(Box::new(matches), keys));
    let right = Box::new(Rel::Limit { input, limit: Some(Expr::Const(Datum::Int8(rows))), offset: None });
    let join = Rel::Apply { kind: JoinKind::Inner, left: Box::new(left), right, args, on: None };
    Some(Rel::Project(Box::new(join), outputs))
}

/// Whether `rel` is a table with an index in which `column` follows other columns.
fn has_index_for_order(rel: &Rel, column: usize) -> bool {
    let Rel::Table { table, locking: None, .. } = rel else { return false };
    table.indexes.iter().any(|index| index.columns.iter().skip(1).any(|part| part.column() == Some(column)))
}
