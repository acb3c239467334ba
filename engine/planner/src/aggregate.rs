//! Plans aggregation. Conditions on group keys are pushed below it, and unused aggregates are removed so that they cannot fail the
//! query.

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_expr::rel::{AggregateCall, Rel};
use sextant_values::Datum;

use super::fallibility::call_may_fail;
use super::ordering::{WantedOrder, incremental_grouping};
use super::pushdown::keeps_groups_whole;
use super::{Aggregation, Plan, Request, build_remapped, filtered, min_max, precompute_in_projection};

pub(super) fn build(input: Rel, mut of: Aggregation, mut request: Request) -> Plan {
    let filters = request.keep_filters(of.group_keys.len() + of.calls.len());
    let columns = drop_unread(&mut of, &request);
    let input = precompute_in_projection(input, of.group_keys.iter_mut().map(|(key, _)| key));
    // Push no condition down if the aggregation returns a group even for empty input, as an empty grouping set does. Filtering
    // the input would not remove that group.
    let key_type =
        |n: usize| of.group_keys.get(n).map(|(_, ty)| *ty).filter(|_| of.empty_input_groups.is_empty());
    let (mut below, above): (Vec<Expr>, Vec<Expr>) =
        filters.into_iter().partition(|filter| !filter.is_costly() && keeps_groups_whole(filter, &key_type));
    if !below.is_empty() {
        let keys: Vec<Expr> = of.group_keys.iter().map(|(key, _)| key.clone()).collect();
        below.iter_mut().for_each(|filter| filter.substitute_columns(&keys));
    }
    let plan =
        min_max::plan_min_max(&input, &of).unwrap_or_else(|| over_rows(input, of, below, &request.order));
    match columns {
        Some(columns) => filtered(Plan::Project(Box::new(plan), Arc::new(columns)), above),
        None => filtered(plan, above),
    }
}

fn over_rows(input: Rel, mut of: Aggregation, filters: Vec<Expr>, order: &WantedOrder) -> Plan {
    let width = input.width();
    let mut below = Request::new(filters, &vec![false; width]);
    if of.empty_input_groups.is_empty() {
        below.order = order.below_grouping(&of.group_keys);
    }
    let mut sort_keys = below.order.keys.clone();
    for expr in of.group_keys.iter().map(|(e, _)| e).chain(of.calls.iter().flat_map(AggregateCall::exprs)) {
        below.mark(width, expr);
    }
    let input = build_remapped(input, below);
    let of_calls = of.calls.iter_mut().flat_map(AggregateCall::exprs_mut);
    of.group_keys.iter_mut().map(|(key, _)| key).chain(of_calls).for_each(|expr| input.remap(expr));
    sort_keys.iter_mut().for_each(|key| input.remap(&mut key.expr));
    incremental_grouping(Plan::Aggregate(Box::new(input.plan), Arc::new(of)), sort_keys)
}

/// Removes unused aggregate calls that could fail. If any were removed, returns the projection that restores the original column
/// positions.
fn drop_unread(of: &mut Aggregation, request: &Request) -> Option<Vec<Expr>> {
    let keys = of.group_keys.len();
    let is_dropped = |n: usize, call: &AggregateCall| {
        !request.needs(keys + n) && call_may_fail(call) && !call.exprs().any(Expr::is_volatile)
    };
    if !of.calls.iter().enumerate().any(|(n, call)| is_dropped(n, call)) {
        return None;
    }
    let mut columns: Vec<Expr> = (0..keys).map(Expr::Column).collect();
    for (n, call) in std::mem::take(&mut of.calls).into_iter().enumerate() {
        if is_dropped(n, &call) {
            columns.push(Expr::Const(Datum::Null));
        } else {
            columns.push(Expr::Column(keys + of.calls.len()));
            of.calls.push(call);
        }
    }
    Some(columns)
}
