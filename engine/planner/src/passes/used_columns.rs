//! Traces which columns of each relation the query uses.

use sextant_expr::Expr;
use sextant_expr::rel::{AggregateCall, Rel};

use super::PassContext;
use super::tree::map_inputs;

/// Calls `rewrite` for each node, from the root down, with a flag for each of its columns that tells whether it is used.
pub(super) fn rewrite_by_use(rel: Rel, cx: &PassContext<'_>, rewrite: fn(Rel, &[bool]) -> Rel) -> Rel {
    let is_used = |n: usize| cx.used.is_none_or(|used| used.get(n) == Some(&true));
    let used = (0..rel.width()).map(is_used).collect();
    descend(rel, used, rewrite)
}

fn descend(rel: Rel, used: Vec<bool>, rewrite: fn(Rel, &[bool]) -> Rel) -> Rel {
    let rel = rewrite(rel, &used);
    let mut of_inputs = used_of_inputs(&rel, used).into_iter();
    map_inputs(rel, &mut |input| {
        let used = of_inputs.next().unwrap_or_else(|| vec![true; input.width()]);
        descend(input, used, rewrite)
    })
}

/// Returns the used columns of each input, or an empty list if all are used.
fn used_of_inputs(rel: &Rel, mut used: Vec<bool>) -> Vec<Vec<bool>> {
    let mut read = Vec::new();
    let mut note = |expr: &Expr| expr.collect_columns(&mut read);
    match rel {
        Rel::Filter(..) | Rel::SecurityBarrier(..) | Rel::Sort(..) | Rel::Limit { .. } | Rel::RowCopy(..) => {
            rel.each_expr(&mut note);
        }
        Rel::LimitWithTies { keys, .. } => keys.iter().for_each(|key| note(&key.expr)),
        Rel::Project(input, exprs) => {
            let computed = exprs.iter().zip(&used).filter(|(expr, is_used)| **is_used || expr.is_volatile());
            computed.for_each(|(expr, _)| note(expr));
            used = vec![false; input.width()];
        }
        Rel::Aggregate { input, keys, calls, .. } => {
            keys.iter().map(|(key, _)| key).chain(calls.iter().flat_map(AggregateCall::exprs)).for_each(note);
            used = vec![false; input.width()];
        }
        Rel::ProjectSet(input, _) => {
            rel.each_expr(&mut note);
            used.truncate(input.width());
        }
        Rel::Window { input, windowing } => {
            rel.each_expr(&mut note);
            read.extend(windowing.partition_by.iter().map(|(n, _)| *n));
            read.extend(windowing.order_by.iter().map(|(n, _)| *n));
            used.truncate(input.width());
        }
        Rel::Join { left, right, .. } | Rel::Apply { left, right, .. } => {
            rel.each_expr(&mut note);
            let left_width = left.width();
            used.resize(left_width + right.width(), false);
            read.into_iter().for_each(|n| used[n] = true);
            let of_right = used.split_off(left_width);
            return vec![used, of_right];
        }
        Rel::Append(inputs) => return vec![used; inputs.len()],
        _ => return Vec::new(),
    }
    read.into_iter().for_each(|n| used[n] = true);
    vec![used]
}
