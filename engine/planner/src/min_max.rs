//! Optimizes `min` and `max` of an indexed column by reading only the first non-NULL index entry.

use std::sync::Arc;

use sextant_expr::aggregates::is_greatest;
use sextant_expr::rel::{AggregateCall, JoinKind, Rel};
use sextant_expr::{Expr, SortKey};
use sextant_session::session::planner_switches::Rewrite;
use sextant_values::Datum;
use sextant_values::key::KeyOrder;

use super::estimate::estimate;
use super::operators::has_only_columns;
use super::ordering::{WantedOrder, cost_of_first_rows, sorted_prefix};
use super::{Aggregation, Join, Plan, Request, build, build_restricted, foreign_scan, partitions, skew};
use crate::PlannerContext;

/// The maximum number of aggregate calls that each get their own index scan.
const CALLS_MAX: usize = 8;

/// Plans the aggregation as index scans, if it consists only of `min` and `max` calls that indexes can answer.
pub(super) fn plan_min_max(cx: &PlannerContext, input: &Rel, of: &Aggregation) -> Option<Plan> {
    if !cx.allows_rewrite(Rewrite::MinMax)
        || !of.group_keys.is_empty()
        || of.calls.is_empty()
        || of.calls.len() > CALLS_MAX
        || !is_of_table(input)
    {
        return None;
    }
    let mut plans = of.calls.iter().map(|call| first_entry(cx, input, call));
    let mut all = plans.next()??;
    for (n, plan) in plans.enumerate() {
        // Each plan returns exactly one row, so a cross join combines them.
        let (kind, keys) = (JoinKind::Inner, Vec::new());
        let join = Join {
            kind,
            hash_keys: keys,
            filter: None,
            left_width: n + 1,
            right_width: 1,
            index_lookup: None,
        };
        all = Plan::Join(Box::new(all), Box::new(plan?), Arc::new(join));
    }
    Some(all)
}

/// Whether `rel` is a single table, which may be partitioned and filtered.
fn is_of_table(rel: &Rel) -> bool {
    match rel {
        Rel::Table { locking, .. } => locking.is_none(),
        Rel::Filter(input, condition) | Rel::SecurityBarrier(input, condition) => {
            has_only_columns(condition) && is_of_table(input)
        }
        Rel::Project(input, exprs) => exprs.iter().all(has_only_columns) && is_of_table(input),
        // The further inputs of a template are foreign partitions.
        Rel::Partitions { inputs, .. } if partitions::is_template(inputs) => is_of_table(&inputs[0]),
        Rel::Partitions { inputs, .. } => inputs.iter().all(is_of_table),
        _ => false,
    }
}

/// Whether the scan's filter uses only indexed columns, so that the scan is unlikely to read many rows before its first result.
fn is_decided_by_index(plan: &Plan) -> bool {
    let Plan::Scan(scan) = plan else { return false };
    let Some(access) = scan.access.index() else { return false };
    let mut columns = Vec::new();
    scan.filter.iter().for_each(|filter| filter.collect_columns(&mut columns));
    columns.iter().all(|n| access.index.inputs.contains(n))
}

fn first_entry(cx: &PlannerContext, input: &Rel, call: &AggregateCall) -> Option<Plan> {
    let greatest = is_greatest(call.aggregate)?;
    let (None, [Expr::Column(n)]) = (&call.filter, &call.args[..]) else { return None };
    // NULLs are filtered out, so an index with either NULL ordering will do.
    let mut attempts =
        [false, true].into_iter().flat_map(|is_required| [(is_required, greatest), (is_required, !greatest)]);
    attempts.find_map(|(is_required, nulls_first)| {
        let order = KeyOrder { descending: greatest, nulls_first };
        let keys = vec![SortKey { expr: Expr::Column(*n), ty: *call.arg_types.first()?, order }];
        let mut request = Request::new(Vec::new(), &vec![false; input.width()]);
        request.order = WantedOrder { keys: keys.clone(), is_required };
        let is_there = Expr::IsNull(true, Box::new(Expr::Column(*n)));
        request.mark(input.width(), &is_there);
        request.filters.push(is_there);
        let plan = build_restricted(cx, input.clone(), request.clone()).restored();
        if sorted_prefix(&plan, &keys) == 0 {
            return None;
        }
        let aggregate = |rows: Plan| {
            let alone = Aggregation {
                group_keys: Vec::new(),
                calls: vec![call.clone()],
                empty_input_groups: vec![Vec::new()],
            };
            Plan::Aggregate(Box::new(rows), Arc::new(alone))
        };
        let of_first = |plan| {
            let one = Expr::Const(Datum::Int8(1));
            let plan = foreign_scan::with_limit(plan, Some(&one), None);
            aggregate(Plan::Limit(Box::new(plan), Some(Arc::new(one)), None))
        };
        if !is_required && is_decided_by_index(&plan) {
            return Some(of_first(plan));
        }
        let all_rows = build(
            cx,
            input.clone(),
            Request { filters: Vec::new(), order: WantedOrder::default(), ..request },
        );
        let whole = estimate(&all_rows);
        if cost_of_first_rows(&plan, 1.0, whole.rows) < whole.total {
            return Some(of_first(plan));
        }
        let frequent = skew::values_for_streaming(&all_rows, &plan, 1.0)?;
        Some(Plan::Choice(Box::new(of_first(plan)), Box::new(aggregate(all_rows)), Arc::new(frequent)))
    })
}
