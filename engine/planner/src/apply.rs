//! Plans LATERAL joins. When the right side is planned, its outer references are treated as constants, and so are the left side's
//! values in the join conditions.

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};

use super::join::{Side, side};
use super::{Apply, Plan, Request, filtered};

/// A LATERAL join: its inputs, the outer references of the right side (`args`) and the join condition.
pub(super) struct Lateral {
    pub(super) kind: JoinKind,
    pub(super) left: Rel,
    pub(super) right: Rel,
    pub(super) args: Vec<Expr>,
    pub(super) on: Option<Expr>,
}

pub(super) fn build(lateral: Lateral, request: Request) -> Plan {
    let Lateral { kind, left, right, mut args, on } = lateral;
    let (left_width, right_width) = (left.width(), right.width());
    let width = left_width + right_width;
    let mut needed = Request::new(Vec::new(), &request.needed_flags(width));
    let (mut to_left, mut to_right, mut above) = (Vec::new(), Vec::new(), Vec::new());
    if let Some(on) = on {
        on.collect_conjuncts(&mut to_right);
    }
    // A condition on the left row may keep the right side from running for a value on which it would fail.
    if kind == JoinKind::Inner {
        let guards =
            |condition: &mut Expr| side(condition, left_width) == Side::Left && !condition.is_volatile();
        to_left.extend(to_right.extract_if(.., guards));
    }
    for filter in request.filters {
        match side(&filter, left_width) {
            Side::Left | Side::Neither if !filter.is_volatile() => to_left.push(filter),
            _ if kind == JoinKind::Inner => to_right.push(filter),
            _ => above.push(filter),
        }
    }
    for condition in &mut to_right {
        parameterize_condition(condition, left_width, &mut args);
    }
    for expr in above.iter().chain(&args) {
        needed.mark(width, expr);
    }
    let needed = needed.needed.unwrap_or_default();
    let order = request.order.if_required().of_first_columns(left_width);
    let left = super::build(left, Request { order, ..Request::new(to_left, &needed[..left_width]) });
    let locks_rows = right.locks_rows();
    let right = super::build(right, Request::new(to_right, &needed[left_width..]));
    let apply = Apply { kind, outer_refs: args, locks_rows, left_width, right_width };
    filtered(Plan::Apply(Box::new(left), Arc::new(right), Arc::new(apply)), above)
}

/// Rewrites a condition over the joined row into one over the right row. Left columns and outer references become entries of
/// `args`.
pub(super) fn parameterize_condition(expr: &mut Expr, left_width: usize, args: &mut Vec<Expr>) {
    match expr {
        Expr::Column(n) if *n >= left_width => *n -= left_width,
        Expr::Column(_) | Expr::Outer(_) => {
            let n = args.iter().position(|arg| *arg == *expr).unwrap_or_else(|| {
                args.push(expr.clone());
                args.len() - 1
            });
            *expr = Expr::Outer(n);
        }
        _ => expr.for_each_child_mut(&mut |part| parameterize_condition(part, left_width, args)),
    }
}
