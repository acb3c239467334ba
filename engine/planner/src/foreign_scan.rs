//! Leaves conditions, columns, joins, groupings and limits to the server of a foreign table.

use std::sync::Arc;

use sextant_expr::foreign::ForeignScan;
use sextant_expr::rel::{AggregateCall, Rel};
use sextant_expr::{Expr, FunctionScanItem, SortKey};
use sextant_values::Comparison;

use crate::passes::tree::is_column_or_null;
use crate::{Aggregation, Plan, PlannerContext, Request, filtered};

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

/// Returns the scan that a plan consists of, and the plan's output as columns of that scan.
fn only_scan(plan: &Plan) -> Option<(&ForeignScan, Vec<Expr>)> {
    match plan {
        Plan::Functions(items, false) => {
            ForeignScan::of(items).map(|scan| (scan, (0..scan.width()).map(Expr::Column).collect()))
        }
        Plan::Project(input, exprs) if exprs.iter().all(is_column_or_null) => {
            let (scan, columns) = only_scan(input)?;
            Some((scan, exprs.iter().map(|expr| substituted(expr, &columns)).collect()))
        }
        _ => None,
    }
}

fn substituted(expr: &Expr, columns: &[Expr]) -> Expr {
    let mut expr = expr.clone();
    expr.substitute_columns(columns);
    expr
}

fn plan_of(scan: ForeignScan) -> Option<Plan> {
    let Rel::Functions(items, has_ordinality) = scan.into_rel() else { return None };
    Some(Plan::Functions(Arc::new(items), has_ordinality))
}

/// Replaces a join of two scans on one server by one scan, if the server can compute it. Any other plan is returned unchanged.
pub(crate) fn with_remote_join(cx: &PlannerContext, plan: Plan) -> Plan {
    let remote = || {
        let Plan::Join(left, right, join) = &plan else { return None };
        let ((left, of_left), (right, mut of_right)) = (only_scan(left)?, only_scan(right)?);
        of_right.iter_mut().for_each(|column| column.shift_columns(&|n| left.width() + n));
        let keys = join
            .hash_keys
            .iter()
            .map(|(a, b, ty)| (substituted(a, &of_left), substituted(b, &of_right), *ty));
        let (keys, both): (Vec<_>, _) = (keys.collect(), [&of_left[..], &of_right].concat());
        let filter = join.filter.as_ref().map(|filter| substituted(filter, &both));
        let scan = left.joined(right, join.kind, &keys, filter.as_ref())?;
        let output = if join.kind.outputs_left_only() { of_left } else { both };
        Some(Plan::Project(Box::new(plan_of(scan)?), Arc::new(output)))
    };
    cx.may_merge_foreign_scans().then(remote).flatten().unwrap_or(plan)
}

/// Returns a scan that computes a grouping of `input`, if that is a scan whose server can do so.
pub(crate) fn remote_grouping(cx: &PlannerContext, input: &Plan, of: &Aggregation) -> Option<Plan> {
    let is_plain = of.empty_input_groups.len() == usize::from(of.group_keys.is_empty());
    let (scan, columns) = only_scan(input).filter(|_| is_plain && cx.may_merge_foreign_scans())?;
    let keys: Vec<_> = of.group_keys.iter().map(|(key, ty)| (substituted(key, &columns), *ty)).collect();
    let mut calls = of.calls.clone();
    calls.iter_mut().flat_map(AggregateCall::exprs_mut).for_each(|expr| expr.substitute_columns(&columns));
    plan_of(scan.grouped(&keys, &calls)?)
}

/// Whether the server can look up a scan's rows by one of these conditions, which must equate a column with an outer reference.
pub(crate) fn has_lookup_key(scan: &ForeignScan, conditions: &[Expr]) -> bool {
    let is_outer = |expr: &Expr| expr.any_subexpr(&mut |part| matches!(part, Expr::Outer(_)));
    conditions.iter().any(|condition| {
        matches!(condition, Expr::Compare(Comparison::Eq, _, pair)
            if [(&pair.0, &pair.1), (&pair.1, &pair.0)].iter().any(|(own, other)| matches!(own, Expr::Column(_)) && is_outer(other)))
            && scan.clone().push_condition(condition)
    })
}

/// Passes a limit on to the scans of foreign tables that are below only projections, appends and a sort.
pub(crate) fn with_limit(mut plan: Plan, limit: Option<&Expr>, offset: Option<&Expr>) -> Plan {
    if let Some(limit) = limit {
        push_limit(&mut plan, None, (limit, offset));
    }
    plan
}

/// `keys` are those of a sort above the plan.
fn push_limit(plan: &mut Plan, keys: Option<Vec<SortKey>>, count: (&Expr, Option<&Expr>)) {
    if !is_above_scan(plan, keys.is_none()) {
        return;
    }
    match plan {
        Plan::Project(input, exprs) => {
            let mut keys = keys;
            keys.iter_mut().flatten().for_each(|key| key.expr.substitute_columns(exprs));
            push_limit(input, keys, count);
        }
        Plan::Sort(input, own) => push_limit(input, Some(own.to_vec()), count),
        Plan::Append(inputs, _) | Plan::MergeAppend(inputs, ..) => {
            inputs.iter_mut().for_each(|input| push_limit(input, keys.clone(), count));
        }
        Plan::Functions(items, _) => {
            if let Some(scan) = ForeignScan::of_mut(Arc::make_mut(items).as_mut_slice()) {
                scan.push_limit(&keys.unwrap_or_default(), count.0, count.1);
            }
        }
        _ => {}
    }
}

fn is_above_scan(plan: &Plan, may_sort: bool) -> bool {
    match plan {
        // A projection below a sort is computed for all rows.
        Plan::Project(input, exprs) => is_above_scan(input, may_sort) && !exprs.iter().any(Expr::is_volatile),
        Plan::Sort(input, _) => may_sort && is_above_scan(input, false),
        // With pruning at run time, the inputs are only a sample.
        Plan::Append(inputs, None) | Plan::MergeAppend(inputs, None, _) => {
            inputs.iter().any(|input| is_above_scan(input, may_sort))
        }
        Plan::Functions(items, _) => ForeignScan::of(items).is_some(),
        _ => false,
    }
}
