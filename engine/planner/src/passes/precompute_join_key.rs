//! Computes a join key with a subquery in the input that it reads, as in `a JOIN b ON b.id = (SELECT ... a.id)`. Such
//! a key can then be hashed or looked up. Only joins without another key are rewritten, because they would compare all pairs.

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_values::Datum;

use super::PassContext;
use super::tree::{conjuncts, map_inputs, with_filter};
use crate::join::{Side, hash_key, side};
use crate::system_join::is_catalog;

pub(super) fn apply(rel: Rel, _: &PassContext<'_>) -> Rel {
    precompute(rel)
}

fn precompute(rel: Rel) -> Rel {
    let (mut rel, mut filters) = match rel {
        Rel::Filter(input, condition) if matches!(*input, Rel::Join { .. }) => (*input, conjuncts(condition)),
        other => (other, Vec::new()),
    };
    if matches!(rel, Rel::Join { .. }) && !is_catalog(&rel) {
        rewrite(&mut rel, &mut filters);
    }
    with_filter(map_inputs(rel, &mut precompute), filters)
}

/// Rewrites a join, which gets a projection to its original columns. An inner join that is rewritten takes over the `filters`.
fn rewrite(join: &mut Rel, filters: &mut Vec<Expr>) {
    let Rel::Join { kind, left, right, on } = join else { return };
    let (kind, mut no_filters) = (*kind, Vec::new());
    let filters = if kind == JoinKind::Inner { filters } else { &mut no_filters };
    let all = || on.iter().chain(filters.iter());
    if kind == JoinKind::Full
        || !all().any(Expr::has_subquery)
        || all().any(Expr::is_volatile)
        || left.locks_rows()
        || right.locks_rows()
    {
        return;
    }
    let (left_width, mut conditions) = (left.width(), Vec::new());
    all().for_each(|condition| condition.clone().collect_conjuncts(&mut conditions));
    let Some((position, key_side)) = key_with_subquery(kind, &conditions, left_width) else { return };
    let (input, first) = if key_side == Side::Left { (left, 0) } else { (right, left_width) };
    let column = first + input.width();
    let Some(mut key) = take_key(&mut conditions, (position, key_side), left_width, column) else { return };
    key.shift_columns(&|n| n - first);
    project(input, (0..column - first).map(Expr::Column).chain([key]).collect());
    *on = Expr::from_conjuncts(conditions);
    filters.clear();
    project(join, (0..join.width()).filter(|n| *n != column).map(Expr::Column).collect());
}

fn project(rel: &mut Rel, exprs: Vec<Expr>) {
    *rel = Rel::Project(Box::new(std::mem::replace(rel, Rel::SingleRow)), exprs);
}

/// Returns the position of the equality to use, and the side whose operand has the subquery.
fn key_with_subquery(kind: JoinKind, conditions: &[Expr], left_width: usize) -> Option<(usize, Side)> {
    let mut found = None;
    for (position, condition) in conditions.iter().enumerate() {
        match hash_key(condition, left_width)
            .map(|(left, right, _)| (left.has_subquery(), right.has_subquery()))
        {
            Some((false, false)) => return None,
            Some((true, false)) => found = found.or(Some((position, Side::Left))),
            Some((false, true)) if kind == JoinKind::Inner => found = found.or(Some((position, Side::Right))),
            _ => {}
        }
    }
    found
}

/// Replaces the key by a column that is inserted at `column`, and returns its expression. The key is NULL for rows that fail
/// the earlier conditions on its side, because those may guard it against errors.
fn take_key(
    conditions: &mut [Expr],
    (position, key_side): (usize, Side),
    left_width: usize,
    column: usize,
) -> Option<Expr> {
    let is_guard = |condition: &&Expr| [key_side, Side::Neither].contains(&side(condition, left_width));
    let guard = Expr::from_conjuncts(conditions[..position].iter().filter(is_guard).cloned().collect());
    conditions.iter_mut().for_each(|condition| condition.shift_columns(&|n| n + usize::from(n >= column)));
    let Expr::Compare(_, _, pair) = &mut conditions[position] else { return None };
    let operand = if pair.0.has_subquery() { &mut pair.0 } else { &mut pair.1 };
    let key = std::mem::replace(operand, Expr::Column(column));
    Some(match guard {
        Some(guard) => Expr::Case(vec![(guard, key)], Box::new(Expr::Const(Datum::Null))),
        None => key,
    })
}
