//! Leaves conditions, columns and limits to the server of a foreign table.

use std::sync::Arc;

use sextant_expr::foreign::ForeignScan;
use sextant_expr::{Expr, FunctionScanItem, SortKey};

use crate::{Plan, Request, filtered};

/// Plans the function scan of a foreign table.
pub(crate) fn build(mut items: Vec<FunctionScanItem>, mut request: Request) -> Plan {
    let mut local = Vec::new();
    if let Some(scan) = ForeignScan::of_mut(&mut items) {
        request.filters.retain(|condition| !scan.push_condition(condition));
        local = request.keep_filters(scan.width());
        scan.columns.retain(|column| request.needs(*column));
    }
    filtered(Plan::Functions(Arc::new(items), false), local)
}

/// Passes a limit on to a scan of a foreign table that is below only projections and a sort. Any other plan is
/// returned unchanged.
pub(crate) fn with_limit(mut plan: Plan, limit: Option<&Expr>, offset: Option<&Expr>) -> Plan {
    let Some(limit) = limit.filter(|_| is_above_scan(&plan, true)) else { return plan };
    let (mut below, mut keys): (&mut Plan, Vec<SortKey>) = (&mut plan, Vec::new());
    loop {
        match below {
            Plan::Project(input, exprs) => {
                keys.iter_mut().for_each(|key| key.expr.substitute_columns(exprs));
                below = &mut **input;
            }
            Plan::Sort(input, own) => {
                keys = own.to_vec();
                below = &mut **input;
            }
            Plan::Functions(items, _) => {
                if let Some(scan) = ForeignScan::of_mut(Arc::make_mut(items).as_mut_slice()) {
                    scan.push_limit(&keys, limit, offset);
                }
                break;
            }
            _ => break,
        }
    }
    plan
}

fn is_above_scan(plan: &Plan, may_sort: bool) -> bool {
    match plan {
        // A projection below a sort is computed for all rows.
        Plan::Project(input, exprs) => is_above_scan(input, may_sort) && !exprs.iter().any(Expr::is_volatile),
        Plan::Sort(input, _) => may_sort && is_above_scan(input, false),
        Plan::Functions(items, _) => ForeignScan::of(items).is_some(),
        _ => false,
    }
}
