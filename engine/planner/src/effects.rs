//! Finds the plans whose side effects another operator can observe between two rows.

use sextant_expr::{Expr, FunctionScanItem};

use crate::Plan;

fn has_ordered_effects(expr: &Expr) -> bool {
    expr.uses_session_state() && expr.has_side_effects()
}

fn any_volatile(items: &[FunctionScanItem]) -> bool {
    items.iter().any(|item| item.source.is_volatile())
}

impl Plan {
    /// Whether a select list or a condition of the plan calls a routine that sees the rows which its statement has written.
    pub fn can_see_earlier_row_changes(&self) -> bool {
        let mut is_found = match self {
            Plan::Filter(_, condition) => condition.can_see_earlier_row_changes(),
            Plan::Project(_, exprs) => exprs.iter().any(Expr::can_see_earlier_row_changes),
            Plan::Values(rows, _) => rows.iter().flatten().any(Expr::can_see_earlier_row_changes),
            _ => false,
        };
        self.for_each_input(&mut |input| is_found = is_found || input.can_see_earlier_row_changes());
        is_found
    }

    /// Whether the plan may change a sequence, a setting or a table while it returns rows. It must then not run
    /// ahead of a consumer that [uses them](Expr::uses_session_state).
    pub fn has_ordered_effects(&self) -> bool {
        let mut is_found = match self {
            Plan::Filter(_, condition) => has_ordered_effects(condition),
            Plan::Project(_, exprs) => exprs.iter().any(has_ordered_effects),
            Plan::Values(rows, _) => rows.iter().flatten().any(has_ordered_effects),
            Plan::Functions(items, _) | Plan::ProjectSet(_, items) => any_volatile(items),
            Plan::Window(_, group) => {
                group.calls.iter().flat_map(|(call, _)| call.exprs()).any(has_ordered_effects)
            }
            Plan::CteScan(cte, _) => cte.rel.is_volatile(),
            _ => false,
        };
        self.for_each_input(&mut |input| is_found = is_found || input.has_ordered_effects());
        is_found
    }
}
