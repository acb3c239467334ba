//! Removes a left join whose right side is not used and matches at most one row.

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_values::Comparison;

use super::PassContext;
use super::tree::padded;
use super::used_columns::rewrite_by_use;
use crate::access;
use crate::apply::parameterize_condition;
use crate::lookup::below_projection;
use crate::system_join::is_catalog;

pub(super) fn apply(rel: Rel, cx: &PassContext<'_>) -> Rel {
    if has_left_join(&rel) { rewrite_by_use(rel, cx, remove) } else { rel }
}

fn has_left_join(rel: &Rel) -> bool {
    let mut is_found = matches!(rel, Rel::Join { kind: JoinKind::Left, .. });
    rel.each_input(&mut |input| is_found = is_found || has_left_join(input));
    is_found
}

fn remove(mut rel: Rel, used: &[bool]) -> Rel {
    let mut is_changed = false;
    loop {
        match rel {
            Rel::Join { kind: JoinKind::Left, left, right, on: Some(on) }
                if is_removable(&left, &right, &on, used) =>
            {
                (rel, is_changed) = (*left, true);
            }
            rest if is_changed => return padded(rest, used.len()),
            rest => return rest,
        }
    }
}

fn is_removable(left: &Rel, right: &Rel, on: &Expr, used: &[bool]) -> bool {
    let left_width = left.width();
    if used[left_width..].contains(&true) || on.is_volatile() || right.is_volatile() || is_catalog(right) {
        return false;
    }
    let mut conditions = Vec::new();
    on.clone().collect_conjuncts(&mut conditions);
    conditions
        .iter_mut()
        .for_each(|condition| parameterize_condition(condition, left_width, &mut Vec::new()));
    has_at_most_one_row(right, conditions)
}

fn has_at_most_one_row(rel: &Rel, mut conditions: Vec<Expr>) -> bool {
    match rel {
        Rel::Table { table, locking: None, .. } => access::finds_at_most_one_row(table, &conditions),
        Rel::Filter(input, condition) | Rel::SecurityBarrier(input, condition) => {
            condition.clone().collect_conjuncts(&mut conditions);
            has_at_most_one_row(input, conditions)
        }
        Rel::Project(input, exprs) => has_at_most_one_row(input, below_projection(&conditions, exprs)),
        Rel::Aggregate { input, keys, always, .. } if always.is_empty() && !input.locks_rows() => {
            keys.iter().enumerate().all(|(n, (_, key))| {
                conditions.iter().any(|condition| match condition {
                    Expr::Compare(Comparison::Eq, ty, pair)
                        if ty.oid == key.oid && ty.has_same_equality(*key) =>
                    {
                        let fixes = |a: &Expr, b: &Expr| *a == Expr::Column(n) && b.is_runtime_constant();
                        fixes(&pair.0, &pair.1) || fixes(&pair.1, &pair.0)
                    }
                    _ => false,
                })
            })
        }
        _ => false,
    }
}
