//! Replaces the expressions, aggregates and window functions whose results nothing reads by NULL, so that they neither cost time
//! nor fail the query. Volatile ones stay.

use sextant_expr::Expr;
use sextant_expr::rel::{AggregateCall, Rel};
use sextant_values::Datum;

use super::PassContext;
use super::tree::padded;
use super::used_columns::rewrite_by_use;
use crate::fallibility::call_may_fail;

pub(super) fn apply(rel: Rel, cx: &PassContext<'_>) -> Rel {
    rewrite_by_use(rel, cx, prune)
}

fn prune(mut rel: Rel, used: &[bool]) -> Rel {
    if !used.contains(&false) {
        return rel;
    }
    if let Rel::Aggregate { keys, calls, .. } = &mut rel
        && let Some(columns) = drop_unused_calls(keys.len(), calls, used)
    {
        return Rel::Project(Box::new(rel), columns);
    }
    let has_volatile = |rel: &Rel| {
        let mut is_found = false;
        rel.each_expr(&mut |expr| is_found |= expr.is_volatile());
        is_found
    };
    let is_removable = matches!(&rel, Rel::Window { input, .. } if !used[input.width()..].contains(&true) && !has_volatile(&rel));
    match rel {
        Rel::Window { input, .. } if is_removable => padded(*input, used.len()),
        Rel::Project(input, mut exprs) => {
            for (expr, is_used) in exprs.iter_mut().zip(used) {
                if !is_used && !matches!(expr, Expr::Column(_)) && !expr.is_volatile() {
                    *expr = Expr::Const(Datum::Null);
                }
            }
            Rel::Project(input, exprs)
        }
        other => other,
    }
}

/// Removes unused aggregate calls that could fail. If any were removed, returns the projection that restores the original column
/// positions.
fn drop_unused_calls(keys: usize, calls: &mut Vec<AggregateCall>, used: &[bool]) -> Option<Vec<Expr>> {
    let is_dropped = |n: usize, call: &AggregateCall| {
        !used[keys + n]
            && call_may_fail(call)
            && !call.exprs().chain(&call.direct_args).any(Expr::is_volatile)
    };
    if !calls.iter().enumerate().any(|(n, call)| is_dropped(n, call)) {
        return None;
    }
    let mut columns: Vec<Expr> = (0..keys).map(Expr::Column).collect();
    for (n, call) in std::mem::take(calls).into_iter().enumerate() {
        if is_dropped(n, &call) {
            columns.push(Expr::Const(Datum::Null));
        } else {
            columns.push(Expr::Column(keys + calls.len()));
            calls.push(call);
        }
    }
    Some(columns)
}
