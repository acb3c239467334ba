//! Plans without optional rewrites, for `sextant.debug_rewrites = off`: each relation becomes one plan node, conditions stay where they
//! are written, and every table is read whole. Tests compare the results of rewritten plans with the results of these.

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel, WindowGroup};

use super::guards::is_never_true;
use super::operators::precompute_in_projection;
use super::passes::postpone;
use super::{
    Aggregation, Apply, Join, Plan, PlannerContext, RecursiveUnion, Request, WithTiesParams, apply,
    build_query, filtered, join,
};

pub(super) fn plan(rel: Rel) -> Plan {
    build(postpone::apply(rel))
}

fn build(rel: Rel) -> Plan {
    let boxed = |rel: Box<Rel>| Box::new(build(*rel));
    match rel {
        // A locking scan locks the rows that pass its conditions, so the conditions must be pushed down to it.
        Rel::Filter(..) | Rel::SecurityBarrier(..) if rel.locks_rows() => {
            build_query(&PlannerContext::ALL_ENABLED, rel, Request::default())
        }
        Rel::SingleRow
        | Rel::Table { .. }
        | Rel::Partitions { .. }
        | Rel::Values { .. }
        | Rel::Functions(..)
        | Rel::System(..)
        | Rel::WorkTableScan(_) => build_query(&PlannerContext::ALL_ENABLED, rel, Request::default()),
        Rel::Filter(input, condition) if is_never_true(&condition) => Plan::nothing(input.width()),
        Rel::Filter(input, condition) | Rel::SecurityBarrier(input, condition) => {
            Plan::Filter(boxed(input), Arc::new(condition))
        }
        Rel::Lock(input) => super::row_marks::build(*input, Default::default(), |rel, _| plan(rel)),
        Rel::RowCopy(input, alias) => Plan::Copied(boxed(input), alias),
        Rel::ProjectSet(input, sets) => Plan::ProjectSet(boxed(input), Arc::new(sets)),
        Rel::Project(input, exprs) => Plan::Project(boxed(input), Arc::new(exprs)),
        Rel::Join { kind, left, right, on } => joined(kind, *left, *right, on),
        Rel::Apply { kind, left, right, args, on } => lateral(kind, *left, *right, args, on),
        Rel::CteScan(query, args) => Plan::CteScan(query, Arc::new(args)),
        Rel::Recursive { base, step, working, distinct } => Plan::Recursive(
            boxed(base),
            Arc::new(build(*step)),
            Arc::new(RecursiveUnion { working_table: working, distinct_types: distinct }),
        ),
        Rel::Aggregate { input, mut keys, calls, always } => {
            let input = precompute_in_projection(*input, keys.iter_mut().map(|(key, _)| key));
            Plan::Aggregate(
                Box::new(build(input)),
                Arc::new(Aggregation { group_keys: keys, calls, empty_input_groups: always }),
            )
        }
        Rel::Window { input, windowing } => window(*input, windowing),
        Rel::Sort(input, keys) => Plan::Sort(boxed(input), Arc::new(keys)),
        Rel::Limit { input, limit: None, offset: None } => build(*input),
        Rel::Limit { input, limit, offset } => {
            Plan::Limit(boxed(input), limit.map(Arc::new), offset.map(Arc::new))
        }
        Rel::LimitWithTies { input, keys, limit, offset } => {
            Plan::Ties(boxed(input), Arc::new(WithTiesParams { keys, limit, offset }))
        }
        Rel::Distinct(input, types) => Plan::Distinct(boxed(input), Arc::new(types)),
        Rel::DistinctOn(input, keys) => Plan::DistinctOn(boxed(input), Arc::new(keys)),
        Rel::Append(inputs) => Plan::Append(inputs.into_iter().map(build).collect(), None),
        Rel::SetOp { operation, all, left, right, types } => {
            Plan::SetOp(boxed(left), boxed(right), operation, all, Arc::new(types))
        }
    }
}

/// Plans a join in the written order, using the equalities of its own ON clause as hash keys.
fn joined(kind: JoinKind, left: Rel, right: Rel, on: Option<Expr>) -> Plan {
    if kind != JoinKind::Full && on.as_ref().is_some_and(super::placement::runs_last) {
        if kind == JoinKind::Inner {
            return filtered(joined(kind, left, right, None), on.into_iter().collect());
        }
        let args = right.outer_arguments();
        return lateral(kind, left, right, args, on);
    }
    let (left_width, right_width) = (left.width(), right.width());
    let mut conditions = Vec::new();
    on.into_iter().for_each(|on| on.collect_conjuncts(&mut conditions));
    let (keys, rest) = join::keys(conditions, left_width);
    let join = Join {
        kind,
        hash_keys: keys,
        filter: Expr::from_conjuncts(rest),
        left_width,
        right_width,
        index_lookup: None,
    };
    Plan::Join(Box::new(build(left)), Box::new(build(right)), Arc::new(join))
}

fn lateral(kind: JoinKind, left: Rel, right: Rel, mut args: Vec<Expr>, mut on: Option<Expr>) -> Plan {
    let (left_width, right_width) = (left.width(), right.width());
    on.iter_mut().for_each(|on| apply::parameterize_condition(on, left_width, &mut args));
    let locks_rows = right.locks_rows();
    let right = filtered(build(right), on.into_iter().collect());
    Plan::Apply(
        Box::new(build(left)),
        Arc::new(right),
        Arc::new(Apply { kind, outer_refs: args, locks_rows, left_width, right_width }),
    )
}

fn window(input: Rel, mut windowing: WindowGroup) -> Plan {
    let width = input.width();
    let input = super::window::precompute_arguments(input, &mut windowing);
    let results = input.width()..input.width() + windowing.calls.len();
    let columns = (0..width).chain(results).map(Expr::Column).collect();
    Plan::Project(Box::new(Plan::Window(Box::new(build(input)), Arc::new(windowing))), Arc::new(columns))
}
