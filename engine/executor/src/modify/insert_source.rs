//! Orders the expressions of an INSERT so that an error follows as many side effects as in PostgreSQL.

use std::sync::Arc;

use sextant_expr::immutable::DETACHED_SESSION;
use sextant_expr::{EvalCx, Expr};
use sextant_planner::Plan;
use sextant_values::sqlstate;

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

/// Returns the cast or arithmetic on constants that a column's value consists of, if that fails.
pub(super) fn failing_constant(value: &Expr) -> Option<&Expr> {
    let mut varies =
        |part: &Expr| !matches!(part, Expr::Const(_) | Expr::Cast(_) | Expr::Unary(..) | Expr::Binary(..));
    match value {
        Expr::Const(_) => None,
        Expr::Domain(value, _) => failing_constant(value),
        _ if value.any_subexpr(&mut varies) || !value.is_immutable() => None,
        _ => {
            let cx = EvalCx::detached(&DETACHED_SESSION);
            let errors =
                [sqlstate::STRING_TOO_LONG, sqlstate::NUMERIC_OUT_OF_RANGE, sqlstate::DIVISION_BY_ZERO];
            value.eval(&[], &cx).is_err_and(|error| errors.contains(&error.sqlstate)).then_some(value)
        }
    }
}

/// Evaluates a constant that fails, such as a string that is too long, before anything else in the first row.
/// PostgreSQL raises its error while planning, before it draws a sequence value.
pub(super) fn with_constant_error_first(mut source: Plan) -> Plan {
    match &mut source {
        Plan::Values(rows, _) => {
            if let Some(failing) = rows.iter().flatten().find_map(failing_constant).cloned() {
                Arc::make_mut(rows)[0][0] = failing;
            }
        }
        Plan::Project(_, row) => {
            if let Some(failing) = row.iter().find_map(failing_constant).cloned() {
                Arc::make_mut(row)[0] = failing;
            }
        }
        _ => {}
    }
    source
}
