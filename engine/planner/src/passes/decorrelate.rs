//! Turns the correlated subqueries of filters into joins: tests for existence into semi and anti joins ([`crate::subplan`]), and
//! comparisons with an aggregate into joins with a grouping ([`crate::decorrelate_aggregate`]).

use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_session::session::planner_switches::Rewrite;

use super::PassContext;
use super::inline_ctes::inline;
use super::tree::{conjuncts, map_inputs, with_filter};
use crate::decorrelate_aggregate::as_grouped_join;
use crate::subplan::{AsJoin, as_join};
use crate::{PlannerContext, guards};

/// The most subqueries of one condition that become joins. Each makes the plan one level deeper.
const SUBQUERY_JOINS_MAX: usize = 100;

pub(super) fn apply(rel: Rel, cx: &PassContext<'_>) -> Rel {
    let rel = match rel {
        Rel::Filter(input, condition)
            if (condition.has_subquery() || condition.is_volatile())
                && !guards::is_never_true(&condition) =>
        {
            join_subqueries(cx.planner, *input, conjuncts(condition))
        }
        other => other,
    };
    map_inputs(rel, &mut |input| apply(input, cx))
}

fn join_subqueries(cx: &PlannerContext, input: Rel, mut conditions: Vec<Expr>) -> Rel {
    let (width, mut joins) = (input.width(), 0);
    let mut plain: Vec<Expr> = guards::take_one_time(&input, &mut conditions).into_iter().collect();
    let mut rel = guards::move_left_of_lateral(input, &mut conditions);
    for condition in conditions {
        let is_allowed = |rewrite| joins < SUBQUERY_JOINS_MAX && cx.allows_rewrite(rewrite);
        if is_allowed(Rewrite::JoinSubquery)
            && let Some(AsJoin { kind, right, on }) = as_join(&condition, width)
        {
            rel = Rel::Join { kind, left: Box::new(rel), right: Box::new(inline(right)), on: Some(on) };
        } else if is_allowed(Rewrite::DecorrelateAggregate)
            && let Some(mut grouped) = as_grouped_join(&condition, width)
        {
            grouped.right = inline(grouped.right);
            rel = grouped.join(rel, width);
        } else {
            plain.push(condition);
            continue;
        }
        joins += 1;
    }
    with_filter(rel, plain)
}
