//! Computes an index key with a subquery before the scan, as in `LATERAL (... WHERE b.id = (SELECT ... a.id))`. A scan
//! does not treat a correlated subquery as a key, and would read the whole table for each outer row.

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_session::session::planner_switches::Rewrite;

use crate::PlannerContext;
use crate::subplan::has_indexed_correlation;

/// Returns `table` with its `filters` as a LATERAL join to one row that holds the key, or `None` if the rewrite does not apply.
pub(crate) fn with_precomputed_key(cx: &PlannerContext, table: &Rel, filters: &[Expr]) -> Option<Rel> {
    let is_key = |filter: &Expr| has_indexed_correlation(table, std::slice::from_ref(filter));
    let position = filters.iter().position(is_key)?;
    if filters.iter().any(|filter| is_key(filter) && !filter.has_subquery() || filter.is_volatile())
        || !cx.allows_rewrite(Rewrite::JoinSubquery)
    {
        return None;
    }
    let mut conditions = filters.to_vec();
    conditions.iter_mut().for_each(|condition| condition.shift_columns(&|n| n + 1));
    let Expr::Compare(_, _, pair) = &mut conditions[position] else { return None };
    let operand = if pair.0.has_subquery() { &mut pair.0 } else { &mut pair.1 };
    let key = std::mem::replace(operand, Expr::Column(0));
    // Conditions on the outer row may guard the key against errors.
    let guards = conditions.extract_if(.., |condition| condition.is_one_time_condition()).collect();
    let row = match Expr::from_conjuncts(guards) {
        Some(guard) => Rel::Filter(Box::new(Rel::SingleRow), guard),
        None => Rel::SingleRow,
    };
    let join = Rel::Apply {
        kind: JoinKind::Inner,
        left: Box::new(Rel::Project(Box::new(row), vec![key])),
        right: Box::new(table.clone()),
        args: Vec::new(),
        on: Expr::from_conjuncts(conditions),
    };
    Some(Rel::Project(Box::new(join), (1..=table.width()).map(Expr::Column).collect()))
}
