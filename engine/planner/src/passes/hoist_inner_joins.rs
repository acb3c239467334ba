//! Moves inner joins before the left joins that they do not depend on: `a LEFT JOIN b ON ab JOIN c ON ac` becomes `a JOIN c ON ac
//! LEFT JOIN b ON ab`. The inner joins then form one group, which can start with its most selective relation. A relation also
//! moves if the WHERE clause joins it, as in `FROM c, a LEFT JOIN b ON ab WHERE ac`.

use std::ops::Range;

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};

use super::PassContext;
use super::tree::{conjuncts, map_inputs};
use crate::order::can_flatten;
use crate::placement::runs_last;
use crate::system_join::is_catalog;

/// One join of a left-deep tree.
struct Step {
    kind: JoinKind,
    right: Box<Rel>,
    on: Option<Expr>,
    /// The positions of the right side's columns.
    columns: Range<usize>,
}

pub(super) fn apply(rel: Rel, _: &PassContext<'_>) -> Rel {
    hoist(rel, false)
}

fn is_inner(rel: &Rel) -> bool {
    matches!(rel, Rel::Join { kind: JoinKind::Inner, .. })
}

/// Rewrites the top of each group of inner joins. `is_below_group` says that the parent of `rel` belongs to one.
fn hoist(rel: Rel, is_below_group: bool) -> Rel {
    let is_in_group = is_below_group && can_flatten(&rel);
    match rel {
        Rel::Filter(join, condition) if is_inner(&join) && !is_in_group => {
            let join = rewrite(*join, Some(&condition));
            Rel::Filter(Box::new(hoist_inputs(join, false)), condition)
        }
        join if is_inner(&join) && !is_in_group => hoist_inputs(rewrite(join, None), false),
        other => hoist_inputs(other, is_in_group),
    }
}

fn hoist_inputs(rel: Rel, is_in_group: bool) -> Rel {
    let is_in_group = is_in_group || is_inner(&rel);
    map_inputs(rel, &mut |input| hoist(input, is_in_group))
}

/// Reorders a tree of joins, whose rows must also satisfy `above`.
fn rewrite(join: Rel, above: Option<&Expr>) -> Rel {
    // Clients rely on the row order of catalog queries, which have their own join order.
    if !has_left_join(&join) || join.is_volatile() || join.locks_rows() || is_catalog(&join) {
        return join;
    }
    let mut steps = Vec::new();
    let base = flatten(join, &mut steps);
    let above: Vec<Vec<usize>> =
        above.cloned().map_or_else(Vec::new, conjuncts).iter().map(joined_columns).collect();
    // For each column, whether its relation is the first one or is hoisted.
    let mut is_early = vec![true; base.width()];
    is_early.resize(steps.last().map_or(0, |last| last.columns.end), false);
    let leading = steps.iter().take_while(|step| step.kind == JoinKind::Inner).count();
    let mut early: Vec<Step> = steps.drain(..leading).collect();
    early.iter().for_each(|step| is_early[step.columns.clone()].fill(true));
    while let Some(n) = steps.iter().position(|step| joins_early_columns(step, &above, &is_early)) {
        is_early[steps[n].columns.clone()].fill(true);
        early.push(steps.remove(n));
    }
    let mut places: Vec<usize> = (0..is_early.len()).collect();
    let moved = early.iter().chain(&steps).flat_map(|step| step.columns.clone());
    moved.zip(base.width()..).for_each(|(n, place)| places[n] = place);
    let rel = early.into_iter().chain(steps).fold(base, |left, Step { kind, right, mut on, .. }| {
        on.iter_mut().for_each(|on| on.shift_columns(&|n| places[n]));
        Rel::Join { kind, left: Box::new(left), right, on }
    });
    match places.is_sorted() {
        true => rel,
        false => Rel::Project(Box::new(rel), places.into_iter().map(Expr::Column).collect()),
    }
}

/// Returns the first relation of a tree, and appends the joins that follow it. `c CROSS JOIN (a LEFT JOIN b)` becomes two of them.
fn flatten(rel: Rel, steps: &mut Vec<Step>) -> Rel {
    let Rel::Join { kind: kind @ (JoinKind::Inner | JoinKind::Left), left, mut right, on } = rel else {
        return rel;
    };
    let base = flatten(*left, steps);
    let first = steps.last().map_or_else(|| base.width(), |last| last.columns.end);
    let mut outer = Vec::new();
    while kind == JoinKind::Inner && on.is_none() && matches!(*right, Rel::Join { kind: JoinKind::Left, .. })
    {
        let Rel::Join { kind, left, right: nullable, mut on } =
            std::mem::replace(&mut *right, Rel::SingleRow)
        else {
            break;
        };
        on.iter_mut().for_each(|on| on.shift_columns(&|n| first + n));
        let start = first + left.width();
        outer.push(Step { kind, columns: start..start + nullable.width(), right: nullable, on });
        right = left;
    }
    steps.push(Step { kind, columns: first..first + right.width(), right, on });
    steps.extend(outer.into_iter().rev());
    base
}

fn has_left_join(rel: &Rel) -> bool {
    let is_left = |rel: &Rel| matches!(rel, Rel::Join { kind: JoinKind::Left, .. });
    match rel {
        Rel::Join { kind: JoinKind::Inner, left, right, on } => {
            on.is_none() && is_left(right) || has_left_join(left)
        }
        _ => is_left(rel),
    }
}

/// Returns the columns that a condition reads, or none if it must follow all joins.
fn joined_columns(condition: &Expr) -> Vec<usize> {
    let mut columns = Vec::new();
    if !runs_last(condition) {
        condition.collect_columns(&mut columns);
    }
    columns
}

/// Whether an inner join needs no columns but those marked in `is_early`, and its condition or one `above` ties it to them.
fn joins_early_columns(step: &Step, above: &[Vec<usize>], is_early: &[bool]) -> bool {
    let is_known = |n: &usize| is_early[*n] || step.columns.contains(n);
    let has_early = |columns: &[usize]| columns.iter().any(|n| is_early[*n]);
    let own = step.on.as_ref().map(joined_columns).unwrap_or_default();
    let ties = |columns: &Vec<usize>| {
        columns.iter().all(is_known) && has_early(columns) && columns.iter().any(|n| step.columns.contains(n))
    };
    step.kind == JoinKind::Inner
        && !step.on.as_ref().is_some_and(runs_last)
        && own.iter().all(is_known)
        && (has_early(&own) || above.iter().any(ties))
}
