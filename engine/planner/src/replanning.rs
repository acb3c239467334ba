//! Limits which relations are planned more than once. Alternatives that nest would otherwise make the planning time exponential.

use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_session::session::planner_switches::Method;

use crate::PlannerContext;
use crate::passes::tree::is_fence;

/// The most joins and subqueries in a relation that a join plans again.
const JOINS_MAX: usize = 5;
/// The deepest nesting of limits below a sort that is planned twice.
const NESTED_LIMITS_MAX: usize = 2;

/// Whether a join may plan a relation several times, and run it for only some of its rows.
pub(super) fn can_plan_join_input_again(rel: &Rel) -> bool {
    fn exceeds(rel: &Rel, count: &mut usize) -> bool {
        *count += usize::from(matches!(rel, Rel::Join { .. } | Rel::Apply { .. } | Rel::CteScan(..)));
        rel.each_expr(&mut |expr| *count += usize::from(expr.has_subquery()));
        *count > JOINS_MAX || any_part(rel, &mut |part| exceeds(part, count))
    }
    !exceeds(rel, &mut 0) && !rel.is_volatile() && !rel.locks_rows()
}

/// Whether a sort may plan its input a second time, and read only the first rows.
pub(super) fn can_plan_sort_input_again(cx: &PlannerContext, rel: &Rel) -> bool {
    fn exceeds(cx: &PlannerContext, rel: &Rel, depth: usize) -> bool {
        let is_planned_twice = matches!(rel, Rel::Limit { .. } | Rel::LimitWithTies { .. }) && !is_fence(rel)
            || matches!(rel, Rel::Sort(..)) && !cx.allows(Method::Sort);
        let depth = depth + usize::from(is_planned_twice);
        depth > NESTED_LIMITS_MAX || any_part(rel, &mut |part| exceeds(cx, part, depth))
    }
    !exceeds(cx, rel, 0) && !rel.is_volatile()
}

/// Whether `test` holds for a relation that may be planned as a part of `rel`: an input, an inlined CTE or a correlated subquery.
fn any_part(rel: &Rel, test: &mut dyn FnMut(&Rel) -> bool) -> bool {
    sextant_resources::checkpoint();
    let mut found = matches!(rel, Rel::CteScan(query, _) if query.inlined().is_some_and(&mut *test));
    rel.each_input(&mut |input| found = found || test(input));
    rel.each_expr(&mut |expr| {
        found = found
            || expr.any_subexpr(
                &mut |part| matches!(part, Expr::SubPlan(plan) if test(&plan.query.bound_subquery.rel)),
            );
    });
    found
}
