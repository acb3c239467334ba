//! Lets a selective subquery drive a semi join: the distinct keys of the subquery are joined to the outer rows, which an index can
//! then find.

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_session::session::planner_switches::Rewrite;
use sextant_values::Comparison;

use crate::estimate::{LOOKUP, estimate};
use crate::join::{Side, keys, side};
use crate::physical::build_rewritten;
use crate::replanning::can_plan_join_input_again;
use crate::system_join::is_catalog;
use crate::{PlannerContext, Request, build_restricted, lookup};

/// The subquery drives the join only if what that adds costs less than this fraction of reading the outer rows.
const GAIN: f64 = 0.5;

/// Returns the inner join that replaces `rel`, if that is a semi join which its subquery should drive.
pub(crate) fn as_driven_join(cx: &PlannerContext, rel: &Rel, request: &Request) -> Option<Rel> {
    let Rel::Join { kind: JoinKind::Semi, left, right, on: Some(on) } = rel else { return None };
    if request.order.is_required || !cx.allows_rewrite(Rewrite::DriveSemiJoin) || is_catalog(rel) {
        return None;
    }
    let inner = as_inner_join(cx, (&**left, &**right), on, request)?;
    Some(Rel::Project(Box::new(inner), (0..left.width()).map(Expr::Column).collect()))
}

fn as_inner_join(
    cx: &PlannerContext,
    (left, right): (&Rel, &Rel),
    on: &Expr,
    request: &Request,
) -> Option<Rel> {
    if on.is_volatile()
        || on.has_subquery()
        || !can_plan_join_input_again(left)
        || !can_plan_join_input_again(right)
    {
        return None;
    }
    let (width, mut conditions) = (left.width(), Vec::new());
    on.clone().collect_conjuncts(&mut conditions);
    let (keys, others) = keys(conditions, width);
    if keys.is_empty() || others.iter().any(|condition| side(condition, width) == Side::Both) {
        return None;
    }
    let (mut of_right, mut of_left): (Vec<Expr>, Vec<Expr>) =
        others.into_iter().partition(|condition| side(condition, width) == Side::Right);
    let equalities = |value: &dyn Fn(usize) -> Expr| -> Vec<Expr> {
        let pairs = keys.iter().enumerate();
        pairs
            .map(|(n, (key, _, ty))| Expr::Compare(Comparison::Eq, *ty, Box::new((key.clone(), value(n)))))
            .collect()
    };
    let own = [&request.filters[..], &of_left[..]].concat();
    let keyed = [own.clone(), equalities(&Expr::Outer)].concat();
    lookup::indexed_share(cx, left, &keyed)?;

    of_right.iter_mut().for_each(|condition| condition.shift_columns(&|n| n - width));
    let rows = match Expr::from_conjuncts(of_right) {
        Some(condition) => Rel::Filter(Box::new(right.clone()), condition),
        None => right.clone(),
    };
    let (values, types) =
        keys.iter().map(|(_, value, ty)| (value.clone(), ty.for_equality_comparison())).unzip();
    let distinct = Rel::Distinct(Box::new(Rel::Project(Box::new(rows), values)), types);
    let of_outer =
        |filters| estimate(&build_restricted(cx, left.clone(), Request::new(filters, &[])).restored());
    let (driver, outer) =
        (estimate(&build_rewritten(cx, distinct.clone(), Request::default()).plan), of_outer(own));
    // A semi join that reads all outer rows computes the subquery too, or looks each of them up.
    let shared = if request.row_goal.is_none() { driver.total.min(outer.rows * LOOKUP) } else { 0.0 };
    let budget = GAIN * outer.total + shared;
    if driver.total >= budget || driver.total + driver.rows * of_outer(keyed).total >= budget {
        return None;
    }
    of_left.extend(equalities(&|n| Expr::Column(width + n)));
    let (left, right) = (Box::new(left.clone()), Box::new(distinct));
    Some(Rel::Join { kind: JoinKind::Inner, left, right, on: Expr::from_conjuncts(of_left) })
}
