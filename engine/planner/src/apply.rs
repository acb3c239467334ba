//! Plans LATERAL joins. When the right side is planned, its outer references are treated as constants, and so are the left side's
//! values in the join conditions.

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_values::{Comparison, Datum};

use super::fallibility::may_fail;
use super::join::{Side, side};
use super::partitions::fixed_keys::restrict_lateral;
use super::physical::build_rewritten;
use super::subplan::{LOOKED_UP_COST_MIN, without_outer};
use super::{Apply, Plan, Request, Rewrite, build_restricted, estimate, filtered};
use crate::PlannerContext;

/// A LATERAL join: its inputs, the outer references of the right side (`args`) and the join condition.
pub(super) struct Lateral {
    pub(super) kind: JoinKind,
    pub(super) left: Rel,
    pub(super) right: Rel,
    pub(super) args: Vec<Expr>,
    pub(super) on: Option<Expr>,
}

impl Lateral {
    /// Returns an ordinary join if the right side only finds the rows with equal keys in a large table. The join
    /// chooses between index lookups and hashing.
    #[inline(never)]
    fn as_join(&self, cx: &PlannerContext) -> Option<Rel> {
        let Rel::Project(rows, outputs) = &self.right else { return None };
        let Rel::Filter(table, _) = &**rows else { return None };
        if !matches!(**table, Rel::Table { with_id: false, .. })
            || !matches!(self.kind, JoinKind::Inner | JoinKind::Left)
            || !cx.allows_rewrite(Rewrite::JoinSubquery)
            || !outputs.iter().all(|output| matches!(output, Expr::Column(_)))
            || !self.args.iter().all(|arg| matches!(arg, Expr::Column(_)))
            || self.on.as_ref().is_some_and(|on| *on != Expr::Const(Datum::Bool(true)))
            || self.left.locks_rows()
        {
            return None;
        }
        let (table, conditions) = without_outer((**rows).clone())?;
        let is_local = |condition: &Expr| {
            !may_fail(condition) && !condition.any_subexpr(&mut |part| matches!(part, Expr::Outer(_)))
        };
        if !conditions.iter().any(is_key)
            || !conditions.iter().all(|one| is_key(one) || is_local(one))
            || estimate(&super::build(cx, table.clone(), Request::default())).total <= LOOKED_UP_COST_MIN
        {
            return None;
        }
        let width = self.left.width();
        let over_join = |mut expr: Expr| {
            expr.shift_columns(&|n| n + width);
            expr.substitute_outer_refs(&self.args);
            expr
        };
        let on = Expr::from_conjuncts(conditions).map(over_join);
        let join =
            Rel::Join { kind: self.kind, left: Box::new(self.left.clone()), right: Box::new(table), on };
        let columns = (0..width).map(Expr::Column).chain(outputs.iter().cloned().map(over_join));
        Some(Rel::Project(Box::new(join), columns.collect()))
    }
}

/// Whether a condition equates a column with an outer reference.
fn is_key(condition: &Expr) -> bool {
    let Expr::Compare(Comparison::Eq, _, pair) = condition else { return false };
    matches!(**pair, (Expr::Column(_), Expr::Outer(_)) | (Expr::Outer(_), Expr::Column(_)))
}

pub(super) fn build(cx: &PlannerContext, lateral: Lateral, request: Request) -> Plan {
    if let Some(join) = lateral.as_join(cx) {
        return build_rewritten(cx, join, request).restored();
    }
    let Lateral { kind, left, mut right, mut args, on } = lateral;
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
    restrict_lateral(&mut right, &args, &left, &to_left);
    for condition in &mut to_right {
        parameterize_condition(condition, left_width, &mut args);
    }
    for expr in above.iter().chain(&args) {
        needed.mark(width, expr);
    }
    let needed = needed.needed.unwrap_or_default();
    let order = request.order.if_required().of_first_columns(left_width);
    let left = build_restricted(cx, left, Request { order, ..Request::new(to_left, &needed[..left_width]) })
        .restored();
    let locks_rows = right.locks_rows();
    let right = build_restricted(cx, right, Request::new(to_right, &needed[left_width..])).restored();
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
