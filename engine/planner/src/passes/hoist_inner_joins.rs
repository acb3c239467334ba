//! Moves inner joins before the left joins that they do not depend on: `a LEFT JOIN b ON ab JOIN c ON ac` becomes `a JOIN c ON ac
//! LEFT JOIN b ON ab`. The inner joins then form one group, which can start with its most selective relation.

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};

use super::PassContext;
use super::tree::map_inputs;
use crate::order::can_flatten;
use crate::system_join::is_catalog;

/// One join of a left-deep tree.
struct Step {
    kind: JoinKind,
    right: Box<Rel>,
    on: Option<Expr>,
}

pub(super) fn apply(rel: Rel, _: &PassContext<'_>) -> Rel {
    hoist(rel, false)
}

/// Rewrites the top of each group of inner joins. `is_below_group` says that the parent of `rel` belongs to one.
fn hoist(rel: Rel, is_below_group: bool) -> Rel {
    let is_inner = |rel: &Rel| matches!(rel, Rel::Join { kind: JoinKind::Inner, .. });
    let is_in_group = is_below_group && can_flatten(&rel);
    let rel = if is_inner(&rel) && !is_in_group { rewrite(rel) } else { rel };
    let is_in_group = is_in_group || is_inner(&rel);
    map_inputs(rel, &mut |input| hoist(input, is_in_group))
}

fn rewrite(join: Rel) -> Rel {
    // Clients rely on the row order of catalog queries, which have their own join order.
    if !has_left_join(&join) || join.is_volatile() || join.locks_rows() || is_catalog(&join) {
        return join;
    }
    let (mut base, mut steps) = (join, Vec::new());
    while let Rel::Join { kind: kind @ (JoinKind::Inner | JoinKind::Left), left, right, on } = base {
        steps.push(Step { kind, right, on });
        base = *left;
    }
    // For each column so far, whether its relation is the first one or is hoisted.
    let mut is_early = vec![true; base.width()];
    let (mut early, mut late) = (Vec::new(), Vec::new());
    for step in steps.into_iter().rev() {
        let is_hoisted =
            step.kind == JoinKind::Inner && (late.is_empty() || joins_early_columns(&step, &is_early));
        is_early.resize(is_early.len() + step.right.width(), is_hoisted);
        if is_hoisted { early.push(step) } else { late.push(step) }
    }
    let mut reordered: Vec<usize> = (0..is_early.len()).collect();
    reordered.sort_by_key(|n| !is_early[*n]);
    let mut places = vec![0; reordered.len()];
    reordered.iter().enumerate().for_each(|(place, n)| places[*n] = place);
    let rel = early.into_iter().chain(late).fold(base, |left, Step { kind, right, mut on }| {
        on.iter_mut().for_each(|on| on.shift_columns(&|n| places[n]));
        Rel::Join { kind, left: Box::new(left), right, on }
    });
    match places.is_sorted() {
        true => rel,
        false => Rel::Project(Box::new(rel), places.into_iter().map(Expr::Column).collect()),
    }
}

fn has_left_join(rel: &Rel) -> bool {
    match rel {
        Rel::Join { kind: JoinKind::Inner, left, .. } => has_left_join(left),
        _ => matches!(rel, Rel::Join { kind: JoinKind::Left, .. }),
    }
}

/// Whether the join condition reads columns of the left side, and only those marked in `is_early`.
fn joins_early_columns(step: &Step, is_early: &[bool]) -> bool {
    let mut columns = Vec::new();
    step.on
        .iter()
        .filter(|on| !crate::placement::runs_last(on))
        .for_each(|on| on.collect_columns(&mut columns));
    columns.retain(|n| *n < is_early.len());
    !columns.is_empty() && columns.iter().all(|n| is_early[*n])
}
