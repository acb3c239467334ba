//! Moves each condition down to the nearest scan or join, or to the first node that it must not pass. Physical planning turns the
//! conditions above a scan into its access path, and distributes those above a join together with choosing the join order.
//!
//! The conditions of an inner filter precede those that arrive from above, because they may guard those against errors.

use sextant_expr::Expr;
use sextant_expr::rel::Rel;

use super::PassContext;
use super::tree::{conjuncts, map_inputs, with_filter};
use crate::operators::{has_only_columns, precompute_in_projection};
use crate::pushdown::keeps_groups_whole;
use crate::security::is_view_barrier;
use crate::{guards, security};

pub(super) fn apply(rel: Rel, _: &PassContext<'_>) -> Rel {
    push(rel, Vec::new())
}

/// Returns the rows of `rel` that satisfy `filters`.
fn push(rel: Rel, mut filters: Vec<Expr>) -> Rel {
    match rel {
        Rel::Filter(input, condition) => {
            let is_empty = guards::is_never_true(&condition);
            let mut conditions = conjuncts(condition);
            let guard = if is_empty { None } else { guards::take_one_time(&input, &mut conditions) };
            conditions.append(&mut filters);
            match is_empty {
                true => with_filter(*input, conditions),
                false => with_filter(push(*input, conditions), guard.into_iter().collect()),
            }
        }
        rel if filters.is_empty() => map_inputs(rel, &mut |input| push(input, Vec::new())),
        // As in PostgreSQL, the plain conditions decide which rows are locked.
        Rel::Lock(input) => {
            let below = filters.extract_if(.., |one| !one.is_volatile() && !one.has_subquery()).collect();
            with_filter(Rel::Lock(Box::new(with_filter(*input, below))), filters)
        }
        Rel::SecurityBarrier(query, condition) if is_view_barrier(&query, &condition) => {
            let below = security::take_for_view(&query, &mut filters);
            with_filter(Rel::SecurityBarrier(Box::new(push(*query, below)), condition), filters)
        }
        rel => {
            let mut below: Vec<Expr> = filters.extract_if(.., |filter| passes(&rel, filter)).collect();
            let rel = translate(rel, &mut below);
            with_filter(map_inputs(rel, &mut |input| push(input, below.clone())), filters)
        }
    }
}

/// Whether a condition on the rows of a node may be applied to its inputs instead.
fn passes(rel: &Rel, filter: &Expr) -> bool {
    let reads_only = |test: &dyn Fn(usize) -> bool| {
        !filter.any_subexpr(&mut |part| matches!(part, Expr::Column(n) if !test(*n)))
    };
    match rel {
        Rel::Sort(..) | Rel::RowCopy(..) => true,
        Rel::Append(inputs) => !inputs.is_empty(),
        // As in PostgreSQL, volatile columns are computed only for the rows that pass the conditions on the others.
        Rel::Project(_, exprs) => {
            reads_only(&|n| has_only_columns(&exprs[n]))
                && (!filter.has_subquery() || exprs.iter().all(has_only_columns))
        }
        Rel::ProjectSet(input, _) => {
            let width = input.width();
            !filter.is_volatile() && reads_only(&|n| n < width)
        }
        // A volatile condition would be evaluated once for each duplicate.
        Rel::Distinct(..) => !filter.is_volatile(),
        Rel::DistinctOn(_, keys) => keeps_groups_whole(filter, &|n| {
            keys.iter().find(|(key, _)| *key == Expr::Column(n)).map(|(_, ty)| *ty)
        }),
        // Filtering the input would not remove a group that exists without rows, such as that of an empty grouping set.
        Rel::Aggregate { keys, always, .. } => {
            always.is_empty()
                && !filter.is_costly()
                && keeps_groups_whole(filter, &|n| keys.get(n).map(|(_, ty)| *ty))
        }
        Rel::Window { windowing, .. } => keeps_groups_whole(filter, &|n| {
            windowing.partition_by.iter().find(|(column, _)| *column == n).map(|(_, ty)| *ty)
        }),
        Rel::SetOp { types, .. } => {
            !filter.is_costly() && keeps_groups_whole(filter, &|n| types.get(n).copied())
        }
        _ => false,
    }
}

/// Rewrites conditions on the columns of a node into conditions on those of its inputs.
fn translate(rel: Rel, filters: &mut [Expr]) -> Rel {
    match rel {
        Rel::Project(input, exprs) => {
            filters.iter_mut().for_each(|filter| filter.substitute_columns(&exprs));
            Rel::Project(input, exprs)
        }
        Rel::Aggregate { input, mut keys, calls, always } if !filters.is_empty() => {
            let input = Box::new(precompute_in_projection(*input, keys.iter_mut().map(|(key, _)| key)));
            let columns: Vec<Expr> = keys.iter().map(|(key, _)| key.clone()).collect();
            filters.iter_mut().for_each(|filter| filter.substitute_columns(&columns));
            Rel::Aggregate { input, keys, calls, always }
        }
        other => other,
    }
}
