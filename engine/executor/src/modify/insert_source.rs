//! Orders the expressions of an INSERT so that an error follows as many side effects as in PostgreSQL.

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_planner::Plan;

/// Computes a query's select list together with defaults that have side effects, as PostgreSQL does. An error
/// in the list then follows the defaults of the earlier rows and columns.
pub(super) fn with_defaults_in_select_list(source: Plan) -> Plan {
    let Plan::Project(query, row) = source else { return source };
    let mut read = Vec::new();
    row.iter().for_each(|value| value.collect_columns(&mut read));
    read.sort_unstable();
    let can_merge = row.iter().any(Expr::has_side_effects) && read.is_sorted_by(|a, b| a < b);
    match *query {
        Plan::Project(input, list)
            if can_merge
                && !matches!(*input, Plan::ProjectSet(..))
                && !list.iter().any(Expr::is_volatile) =>
        {
            let mut row = Arc::unwrap_or_clone(row);
            row.iter_mut().for_each(|value| value.substitute_columns(&list));
            Plan::Project(input, Arc::new(row))
        }
        query => Plan::Project(Box::new(query), row),
    }
}
