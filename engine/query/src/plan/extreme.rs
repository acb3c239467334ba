//! `min` and `max` of what an index orders: its first entry that is not NULL, instead of all rows.

use std::sync::Arc;

use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlType};

use super::{Aggregation, Join, Plan, Request, build, ordering};
use crate::aggregates::is_greatest;
use crate::bind::{AggregateCall, JoinKind, Rel};
use crate::expr::Expr;

/// Calls for which the input is read apiece.
const CALLS_MAX: usize = 8;

/// The aggregation, if it is nothing but extremes that indexes know.
pub(super) fn by_indexes(input: &Rel, of: &Aggregation) -> Option<Plan> {
    if !of.keys.is_empty() || of.calls.is_empty() || of.calls.len() > CALLS_MAX || !is_of_table(input) {
        return None;
    }
    let mut plans = of.calls.iter().map(|call| first_entry(input, call));
    let mut all = plans.next()??;
    for (n, plan) in plans.enumerate() {
        // Each gives one row.
        let (kind, keys) = (JoinKind::Inner, Vec::new());
        let join = Join { kind, keys, filter: None, left_width: n + 1, right_width: 1, lookup: None };
        all = Plan::Join(Box::new(all), Box::new(plan?), Arc::new(join));
    }
    Some(all)
}

/// Whether it is one table's rows, perhaps some of them.
fn is_of_table(rel: &Rel) -> bool {
    match rel {
        Rel::Table { locking, .. } => locking.is_none(),
        Rel::Filter(input, condition) | Rel::Secured(input, condition) => {
            super::has_only_columns(condition) && is_of_table(input)
        }
        _ => false,
    }
}

/// Whether the index tells which rows count: else most of the table may be read in the index's order, which takes longest.
fn is_decided_by_index(plan: &Plan) -> bool {
    let Plan::Scan(scan) = plan else { return false };
    let Some(access) = scan.access.index() else { return false };
    let mut columns = Vec::new();
    scan.filter.iter().for_each(|filter| filter.columns(&mut columns));
    columns.iter().all(|n| access.index.inputs.contains(n))
}

fn first_entry(input: &Rel, call: &AggregateCall) -> Option<Plan> {
    let greatest = is_greatest(call.aggregate)?;
    let (None, [Expr::Column(n)]) = (&call.filter, &call.args[..]) else { return None };
    // Where the index has NULLs does not matter, for they are left out.
    [greatest, !greatest].into_iter().find_map(|nulls_first| {
        let text = call.types.first().map(|ty| ty.text_order()).unwrap_or_default();
        let order = vec![(*n, KeyOrder { descending: greatest, nulls_first }, text)];
        let mut request =
            Request { needed: Some(vec![false; input.width()]), order: order.clone(), filters: Vec::new() };
        let is_there = Expr::IsNull(true, Box::new(Expr::Column(*n)));
        request.mark(input.width(), &is_there);
        request.filters.push(is_there);
        let plan = build(input.clone(), request);
        if !ordering(&plan).starts_with(&order) || !is_decided_by_index(&plan) {
            return None;
        }
        let one = Arc::new(Expr::Const(Datum::Int8(1)));
        let first = Plan::Limit(Box::new(plan), Some(one), None);
        let keys: Vec<(Expr, SqlType)> = Vec::new();
        let alone = Aggregation { keys, calls: vec![call.clone()], always: vec![Vec::new()] };
        Some(Plan::Aggregate(Box::new(first), Arc::new(alone)))
    })
}
