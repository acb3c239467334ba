//! The logical passes. Each turns a relation into one with the same rows and columns, and none depends on costs. With debug
//! assertions, `validate` checks the result of each.
//!
//! The passes stop at a lock node, whose input they rewrite once it has its row marks, and at the scan of a partitioned table.

mod decorrelate;
mod hoist_inner_joins;
mod inline_ctes;
mod lift_nullable_columns;
mod limit_window;
pub(crate) mod postpone;
mod precompute_join_key;
mod prune_columns;
mod push_predicates;
mod reduce_outer_joins;
mod remove_left_joins;
pub(crate) mod tree;
mod used_columns;
mod validate;

use sextant_expr::rel::Rel;
use sextant_session::session::planner_switches::Rewrite;

use self::validate::{Facts, Relations};
use crate::PlannerContext;
use crate::security::{SecurityLevels, is_view_barrier};

/// The passes that run once for a query, in order.
const PREPARING: [Pass; 4] = [
    Pass::new("inline_ctes", inline_ctes::apply).changing(Relations::Added),
    Pass::new("decorrelate", decorrelate::apply).changing(Relations::Added),
    Pass::new("postpone", |rel, _| postpone::apply(rel)),
    Pass::new("prune_columns", prune_columns::apply),
];

/// The passes that follow, in order. They depend on conditions, so they run again for a join input that receives new ones.
const RESTRICTING: [Pass; 9] = [
    PUSH_PREDICATES,
    REDUCE_OUTER_JOINS,
    Pass::new("precompute_join_key", precompute_join_key::apply).switched(Rewrite::JoinSubquery),
    Pass::new("hoist_inner_joins", hoist_inner_joins::apply).switched(Rewrite::HoistInnerJoins),
    Pass::new("remove_left_joins", remove_left_joins::apply)
        .switched(Rewrite::RemoveLeftJoin)
        .changing(Relations::Removed),
    Pass::new("lift_nullable_columns", lift_nullable_columns::apply),
    // The last passes have put projections between conditions and their joins.
    PUSH_PREDICATES,
    REDUCE_OUTER_JOINS,
    Pass::new("limit_window", limit_window::apply).switched(Rewrite::LimitWindow),
];

const PUSH_PREDICATES: Pass = Pass::new("push_predicates", push_predicates::apply);
const REDUCE_OUTER_JOINS: Pass =
    Pass::new("reduce_outer_joins", reduce_outer_joins::apply).switched(Rewrite::ReduceOuterJoins);

struct Pass {
    name: &'static str,
    apply: fn(Rel, &PassContext<'_>) -> Rel,
    /// The switch with which a session turns the pass off.
    switch: Option<Rewrite>,
    relations: Relations,
}

impl Pass {
    const fn new(name: &'static str, apply: fn(Rel, &PassContext<'_>) -> Rel) -> Pass {
        Pass { name, apply, switch: None, relations: Relations::Kept }
    }

    const fn switched(self, switch: Rewrite) -> Pass {
        Pass { switch: Some(switch), ..self }
    }

    const fn changing(self, relations: Relations) -> Pass {
        Pass { relations, ..self }
    }
}

/// What a pass knows besides its relation.
struct PassContext<'a> {
    planner: &'a PlannerContext,
    /// The output columns that are used, or `None` for all. A pass may replace the others by NULL.
    used: Option<&'a [bool]>,
}

/// Runs all passes on a query. Also returns its security levels, if it has any.
pub(crate) fn run(cx: &PlannerContext, rel: Rel, used: Option<&[bool]>) -> (Rel, Option<SecurityLevels>) {
    if is_simple(&rel) {
        let levels = SecurityLevels::of(&rel);
        return (rel, levels);
    }
    let rel = run_each(PREPARING.iter(), rel, &PassContext { planner: cx, used });
    let levels = SecurityLevels::of(&rel);
    (run_again(cx, rel, used), levels)
}

/// Runs the passes that depend on conditions, on a relation that physical planning has built from parts of a rewritten query.
pub(crate) fn run_again(cx: &PlannerContext, rel: Rel, used: Option<&[bool]>) -> Rel {
    run_each(RESTRICTING.iter(), rel, &PassContext { planner: cx, used })
}

fn run_each<'p>(passes: impl Iterator<Item = &'p Pass>, mut rel: Rel, cx: &PassContext<'_>) -> Rel {
    let mut facts =
        cfg!(debug_assertions).then(|| Facts::of(&rel).unwrap_or_else(|fault| invalid("binding", &fault)));
    for pass in passes.filter(|pass| pass.switch.is_none_or(|switch| cx.planner.allows_rewrite(switch))) {
        rel = (pass.apply)(rel, cx);
        facts = facts.map(|before| {
            before.check(&rel, pass.relations).unwrap_or_else(|fault| invalid(pass.name, &fault))
        });
    }
    rel
}

fn invalid(step: &str, fault: &str) -> ! {
    panic!("the query tree is invalid after {step}: {fault}")
}

/// Whether no pass can change a query, because it only filters and projects one scan.
fn is_simple(rel: &Rel) -> bool {
    fn is_scan(rel: &Rel) -> bool {
        match rel {
            Rel::SecurityBarrier(input, policy) => !is_view_barrier(input, policy) && is_scan(input),
            other => tree::is_leaf(other),
        }
    }
    let rows = match rel {
        Rel::Project(input, _) => &**input,
        other => other,
    };
    match rows {
        Rel::Filter(input, condition) => is_scan(input) && !condition.has_subquery(),
        other => is_scan(other),
    }
}
