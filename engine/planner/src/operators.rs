//! Plans the nodes that take over no conditions, which are all but scans and joins.

use std::sync::Arc;

use sextant_expr::rel::{Cte, Rel};
use sextant_expr::{Expr, FunctionScanItem};
use sextant_values::{Datum, SqlType};

use crate::physical::{self, Request, build_query, build_remapped};
use crate::{
    Aggregation, Plan, PlannerContext, RecursiveUnion, WithTiesParams, aggregate, ordering, rewrites,
    row_marks, window,
};

/// The assumed number of rows in each group of DISTINCT ON.
const DISTINCT_ON_GROUP_ROWS: f64 = 10.0;

/// Plans a node for a request without conditions.
pub(super) fn build(cx: &PlannerContext, rel: Rel, mut request: Request) -> Plan {
    let planned = |input: Box<Rel>, request| Box::new(physical::build(cx, *input, request));
    let whole = |input| planned(input, Request::default());
    match rel {
        Rel::SingleRow => Plan::One,
        Rel::Values { rows, width } => Plan::Values(Arc::new(rows), width),
        Rel::Functions(items, ordinality) => Plan::Functions(Arc::new(items), ordinality),
        Rel::CteScan(query, args) => Plan::CteScan(query, Arc::new(args)),
        Rel::WorkTableScan(table) => Plan::WorkTableScan(table),
        Rel::Lock(input) => {
            let row_goal = request.row_goal;
            let plan = |rel, order| build_query(cx, rel, Request { order, row_goal, ..Request::default() });
            row_marks::build(*input, request.order, plan)
        }
        Rel::RowCopy(input, alias) => Plan::Copied(planned(input, request), alias),
        Rel::Project(input, exprs) => project(cx, *input, exprs, &request),
        Rel::ProjectSet(input, sets) => project_set(cx, *input, sets, &request),
        Rel::Aggregate { input, keys, calls, always } => {
            let of = Aggregation { group_keys: keys, calls, empty_input_groups: always };
            aggregate::build(cx, *input, of, &request.order)
        }
        Rel::Window { input, windowing } => window::build(cx, *input, windowing, &request),
        Rel::Recursive { base, step, working, distinct } => {
            let recursion = Arc::new(RecursiveUnion { working_table: working, distinct_types: distinct });
            Plan::Recursive(whole(base), whole(step).into(), recursion)
        }
        Rel::Sort(input, keys) => ordering::sort(cx, *input, keys, request),
        Rel::Limit { input, limit: None, offset: None } => physical::build(cx, *input, request),
        Rel::Limit { input, limit, offset } => limited(cx, *input, (limit, offset), request),
        Rel::LimitWithTies { input, keys, limit, offset } => {
            keys.iter().for_each(|key| request.mark(input.width(), &key.expr));
            request.row_goal = ordering::row_goal(Some(&limit), offset.as_ref());
            Plan::Ties(planned(input, request), Arc::new(WithTiesParams { keys, limit, offset }))
        }
        Rel::Distinct(input, types) => distinct(cx, *input, types, &request),
        Rel::DistinctOn(input, keys) => {
            let row_goal = request.row_goal.map(|groups| groups * DISTINCT_ON_GROUP_ROWS);
            Plan::DistinctOn(planned(input, Request { row_goal, ..Request::default() }), Arc::new(keys))
        }
        Rel::Append(inputs) => {
            request.order = ordering::below_append(&request.order);
            let plans = inputs.into_iter().map(|input| physical::build(cx, input, request.clone())).collect();
            ordering::append(plans, None, &request.order)
        }
        Rel::SetOp { operation, all, left, right, types } => {
            Plan::SetOp(whole(left), whole(right), operation, all, Arc::new(types))
        }
        Rel::Table { .. }
        | Rel::System(..)
        | Rel::Partitions { .. }
        | Rel::Join { .. }
        | Rel::Apply { .. }
        | Rel::Filter(..)
        | Rel::SecurityBarrier(..) => physical::build(cx, rel, request),
    }
}

fn limited(
    cx: &PlannerContext,
    input: Rel,
    (limit, offset): (Option<Expr>, Option<Expr>),
    mut request: Request,
) -> Plan {
    if limit.is_some() {
        Cte::mark_limited(&input);
    }
    request.order.is_required = false;
    request.row_goal = ordering::row_goal(limit.as_ref(), offset.as_ref());
    let (limit, offset) = (limit.map(Arc::new), offset.map(Arc::new));
    let plan = |input| {
        let input = physical::build(cx, input, request.clone());
        let input = crate::foreign_scan::with_limit(input, limit.as_deref(), offset.as_deref());
        Plan::Limit(Box::new(input), limit.clone(), offset.clone())
    };
    rewrites::with_limited_lookups(cx, input, (limit.as_deref(), offset.as_deref()), plan)
}

fn distinct(cx: &PlannerContext, input: Rel, types: Vec<SqlType>, request: &Request) -> Plan {
    let columns: Vec<_> = (0..).map(Expr::Column).zip(types.iter().copied()).collect();
    let order = request.order.below_grouping(&columns);
    let keys = order.keys.clone();
    let input = physical::build(cx, input, Request { order, ..Request::default() });
    ordering::incremental_grouping(Plan::Distinct(Box::new(input), Arc::new(types)), keys)
}

pub(super) fn project(cx: &PlannerContext, input: Rel, mut exprs: Vec<Expr>, request: &Request) -> Plan {
    let width = input.width();
    let mut below =
        Request { row_goal: request.row_goal, needed: Some(vec![false; width]), ..Request::default() };
    for (n, expr) in exprs.iter_mut().enumerate() {
        if request.needs(n) || expr.is_volatile() {
            below.mark(width, expr);
        } else if !matches!(expr, Expr::Column(_)) {
            // Only a condition that now lies below used this expression. Its input columns appear as NULL, which could make it fail.
            *expr = Expr::Const(Datum::Null);
        }
    }
    below.order = request.order.below_projection(&exprs);
    let mut input = build_remapped(cx, input, below);
    exprs.iter_mut().for_each(|expr| input.remap(expr));
    window::drop_unread_columns(&mut input.plan, &mut exprs);
    Plan::Project(Box::new(input.plan), Arc::new(exprs))
}

/// Plans set-returning functions in a select list.
fn project_set(cx: &PlannerContext, input: Rel, sets: Vec<FunctionScanItem>, request: &Request) -> Plan {
    let width = input.width();
    let mut below = Request { needed: Some(request.needed_flags(width)), ..Request::default() };
    sets.iter().flat_map(|set| set.source.exprs()).for_each(|expr| below.mark(width, expr));
    Plan::ProjectSet(Box::new(physical::build(cx, input, below)), Arc::new(sets))
}

/// Whether an expression may be evaluated in more than one place.
pub(super) fn has_only_columns(expr: &Expr) -> bool {
    !expr.is_volatile() && !expr.any_subexpr(&mut |part| matches!(part, Expr::Aggregate(_)))
}

/// Moves the expressions that are volatile or costly into a projection over `input`, and replaces them with
/// column references, for an operator that may evaluate them more than once for a row.
pub(super) fn precompute_in_projection<'e>(input: Rel, exprs: impl Iterator<Item = &'e mut Expr>) -> Rel {
    let width = input.width();
    let mut columns: Vec<Expr> = (0..width).map(Expr::Column).collect();
    for expr in exprs.filter(|expr| expr.is_costly() || expr.is_volatile()) {
        let n = columns.len();
        columns.push(std::mem::replace(expr, Expr::Column(n)));
    }
    if columns.len() == width { input } else { Rel::Project(Box::new(input), columns) }
}
