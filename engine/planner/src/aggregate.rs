//! Plans aggregation.

use std::sync::Arc;

use sextant_expr::rel::{AggregateCall, Rel};

use super::operators::precompute_in_projection;
use super::ordering::{WantedOrder, incremental_grouping};
use super::{Aggregation, Plan, PlannerContext, Request, build_remapped, foreign_scan, min_max};

pub(super) fn build(cx: &PlannerContext, input: Rel, mut of: Aggregation, order: &WantedOrder) -> Plan {
    let input = precompute_in_projection(input, of.group_keys.iter_mut().map(|(key, _)| key));
    min_max::plan_min_max(cx, &input, &of).unwrap_or_else(|| over_rows(cx, input, of, order))
}

fn over_rows(cx: &PlannerContext, input: Rel, mut of: Aggregation, order: &WantedOrder) -> Plan {
    let width = input.width();
    let mut below = Request::new(Vec::new(), &vec![false; width]);
    if of.empty_input_groups.is_empty() {
        below.order = order.below_grouping(&of.group_keys);
    }
    let mut sort_keys = below.order.keys.clone();
    for expr in of.group_keys.iter().map(|(e, _)| e).chain(of.calls.iter().flat_map(AggregateCall::exprs)) {
        below.mark(width, expr);
    }
    let input = build_remapped(cx, input, below);
    let of_calls = of.calls.iter_mut().flat_map(AggregateCall::exprs_mut);
    of.group_keys.iter_mut().map(|(key, _)| key).chain(of_calls).for_each(|expr| input.remap(expr));
    if let Some(remote) = foreign_scan::remote_grouping(cx, &input.plan, &of) {
        return remote;
    }
    sort_keys.iter_mut().for_each(|key| input.remap(&mut key.expr));
    incremental_grouping(Plan::Aggregate(Box::new(input.plan), Arc::new(of)), sort_keys)
}
