//! The hashed form of a correlated EXISTS that cannot become a join, as in a select list or below OR. The subquery runs once without
//! its correlation, and each outer row looks its key up in the result. The executor switches to this form once the separate runs
//! have cost as much.

use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_session::session::planner_switches::Rewrite;
use sextant_values::{Comparison, SqlType};

use super::estimate::{BUILD, LOOKUP, estimate};
use super::fallibility::{may_fail, rel_may_fail};
use super::subplan::{is_outer, stripped, without_outer};
use super::{Plan, Request, build_query, system_join};
use crate::PlannerContext;

/// The cost of starting a subquery for one outer row.
const START: f64 = 4.0 * LOOKUP;

/// An EXISTS subquery without its correlation.
#[derive(Debug)]
pub struct HashedExists {
    /// The plan that returns the key of every row.
    pub plan: Plan,
    /// Each key column as an expression over the outer references, with the type in which it is compared.
    pub outer_keys: Vec<(Expr, SqlType)>,
    /// The estimated number of separate runs that cost as much as `plan`.
    pub break_even_runs: usize,
    /// The number of further runs for which one counts that finds no row, because it cannot stop early.
    pub extra_runs_per_miss: usize,
}

/// Plans the hashed form of a subquery whose only outer references are in equalities. `separate` is its plan for one outer row.
pub(super) fn build(cx: &PlannerContext, subquery: Rel, separate: &Plan) -> Option<HashedExists> {
    let (rows, conditions) = without_outer(stripped(subquery, false)?.0)?;
    // The hashed form evaluates the conditions for rows that no outer row asks for.
    if !cx.allows_rewrite(Rewrite::HashExists)
        || system_join::is_catalog(&rows)
        || rel_may_fail(&rows)
        || conditions.iter().any(may_fail)
    {
        return None;
    }
    let has_outer = |expr: &Expr| expr.any_subexpr(&mut |part| matches!(part, Expr::Outer(_)));
    let (correlated, own): (Vec<Expr>, Vec<Expr>) = conditions.into_iter().partition(has_outer);
    let (mut inner_keys, mut outer_keys) = (Vec::new(), Vec::new());
    for condition in correlated {
        let Expr::Compare(Comparison::Eq, ty, pair) = condition else { return None };
        let (inner, outer) = if is_outer(&pair.0) { (pair.1, pair.0) } else { *pair };
        if has_outer(&inner) || !is_outer(&outer) {
            return None;
        }
        inner_keys.push(inner);
        outer_keys.push((outer, ty));
    }
    if outer_keys.is_empty() {
        return None;
    }
    let rows = match Expr::from_conjuncts(own) {
        Some(condition) => Rel::Filter(Box::new(rows), condition),
        None => rows,
    };
    let plan = build_query(cx, Rel::Project(Box::new(rows), inner_keys), Request::default());
    let (all, each) = (estimate(&plan), estimate(separate));
    let until_first_row = START + each.startup + (each.total - each.startup) / each.rows;
    let break_even_runs = ((all.total + all.rows * BUILD) / until_first_row) as usize;
    let extra_runs_per_miss = (((START + each.total) / until_first_row) as usize).saturating_sub(1);
    Some(HashedExists { plan, outer_keys, break_even_runs, extra_runs_per_miss })
}
