//! Physical planning: a walk from the root that passes down what each node requires of its input, and chooses operators by cost.
//!
//! The passes have put each condition where it belongs. A scan or a join takes over the conditions directly above it, and any other
//! node is followed by a filter. A join that derives new conditions for an input runs the passes on that input again.

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_expr::rel::Rel;

use crate::apply::{self, Lateral};
use crate::ordering::WantedOrder;
use crate::passes::tree::{conjuncts, is_column_or_null, is_leaf, with_filter};
use crate::remapped::RemappedPlan;
use crate::security::is_view_barrier;
use crate::{
    Plan, PlannerContext, guards, join, operators, partitions, passes, placement, rewrites, security,
    system_scan, table_scan,
};

/// What a parent node requires of the plan below it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Request {
    /// The conditions that the rows must satisfy. Their columns need not be in `needed`, because the node that applies a condition
    /// marks its columns as needed.
    pub(crate) filters: Vec<Expr>,
    /// The conditions of higher security levels, which a node above evaluates. They only prune partitions and admit partial indexes.
    pub(crate) later: Vec<Expr>,
    /// The columns that the parent uses, or `None` for all.
    pub(crate) needed: Option<Vec<bool>>,
    pub(crate) order: WantedOrder,
    /// The number of rows after which the parent stops reading, if it has a LIMIT. Only a sort uses it.
    pub(crate) row_goal: Option<f64>,
}

impl Request {
    pub(crate) fn new(filters: Vec<Expr>, needed: &[bool]) -> Request {
        Request { filters, needed: Some(needed.to_vec()), ..Request::default() }
    }

    pub(crate) fn needs(&self, column: usize) -> bool {
        self.needed.as_ref().is_none_or(|needed| needed.get(column).copied().unwrap_or(false))
    }

    /// Returns for each of `width` columns whether the parent uses it.
    pub(crate) fn needed_flags(&self, width: usize) -> Vec<bool> {
        (0..width).map(|column| self.needs(column)).collect()
    }

    /// Takes the filters for a node that applies them to its own rows of `width` columns, and marks their columns as needed.
    pub(crate) fn keep_filters(&mut self, width: usize) -> Vec<Expr> {
        let filters = std::mem::take(&mut self.filters);
        filters.iter().for_each(|filter| self.mark(width, filter));
        filters
    }

    pub(crate) fn mark(&mut self, width: usize, expr: &Expr) {
        let Some(needed) = &mut self.needed else { return };
        needed.resize(width, false);
        let mut columns = Vec::new();
        expr.collect_columns(&mut columns);
        for n in columns {
            needed[n] = true;
        }
    }
}

/// Runs all passes on a query, and plans it. The request must have no conditions.
pub(crate) fn build_query(cx: &PlannerContext, rel: Rel, request: Request) -> Plan {
    let (rel, levels) = passes::run(cx, rel, request.needed.as_deref());
    match levels {
        Some(levels) => levels.enforce(build(&cx.with_security_levels(), rel, request)),
        None => build(cx, rel, request),
    }
}

/// Plans a relation with conditions that the passes have not seen, such as those that a join derives for its input.
pub(crate) fn build_restricted(cx: &PlannerContext, rel: Rel, request: Request) -> RemappedPlan {
    fn takes_conditions(rel: &Rel) -> bool {
        match rel {
            Rel::Filter(input, _) => takes_conditions(input),
            Rel::SecurityBarrier(input, condition) => !is_view_barrier(input, condition),
            _ => is_leaf(rel) || matches!(rel, Rel::Apply { .. }),
        }
    }
    match request.filters.is_empty() || takes_conditions(&rel) {
        true => build_remapped(cx, rel, request),
        false => build_rewritten(cx, rel, request),
    }
}

/// Plans a relation that physical planning has put together, after the passes have seen it with the request's conditions.
pub(crate) fn build_rewritten(cx: &PlannerContext, rel: Rel, mut request: Request) -> RemappedPlan {
    let rel = with_filter(rel, std::mem::take(&mut request.filters));
    let rel = passes::run_again(cx, rel, request.needed.as_deref());
    build_remapped(cx, rel, request)
}

/// Plans a relation that the passes have rewritten.
pub(crate) fn build(cx: &PlannerContext, rel: Rel, mut request: Request) -> Plan {
    sextant_resources::checkpoint();
    if matches!(rel, Rel::Table { locking: None, with_id: false, .. })
        && let Some(rel) = rewrites::with_precomputed_key(cx, &rel, &request.filters)
    {
        return build(cx, rel, Request { filters: Vec::new(), ..request });
    }
    match rel {
        Rel::Table { table, alias, locking, with_id } => {
            table_scan::build(cx, table, alias, (locking, with_id), request)
        }
        Rel::System(relation, size) => system_scan::build(relation, size, request),
        Rel::Functions(items, _) if sextant_expr::foreign::ForeignScan::of(&items).is_some() => {
            crate::foreign_scan::build(items, request)
        }
        Rel::Partitions { of, inputs, .. } => partitions::build(cx, &of, inputs, request),
        Rel::Apply { kind, left, right, args, on } => {
            apply::build(cx, Lateral { kind, left: *left, right: *right, args, on }, request)
        }
        Rel::SecurityBarrier(ref input, ref policy) if !is_view_barrier(input, policy) => {
            security::build_scan(cx, rel, request)
        }
        Rel::Join { .. } | Rel::Filter(..) | Rel::SecurityBarrier(..) => {
            build_remapped(cx, rel, request).restored()
        }
        _ if request.filters.is_empty() => operators::build(cx, rel, request),
        _ => {
            let filters = request.keep_filters(rel.width());
            filtered(operators::build(cx, rel, Request { row_goal: None, ..request }), filters)
        }
    }
}

/// Like [`build`], but the plan may reorder or drop columns.
pub(crate) fn build_remapped(cx: &PlannerContext, rel: Rel, request: Request) -> RemappedPlan {
    if let Some(driven) = rewrites::as_driven_join(cx, &rel, &request) {
        return build_rewritten(cx, driven, request);
    }
    match rel {
        Rel::Join { kind, left, right, on } => join::build(cx, kind, *left, *right, on, request),
        Rel::Filter(input, condition) => filter(cx, *input, condition, request),
        Rel::Project(input, columns) if only_renames_join(&input, &columns) => {
            build_replacement(cx, *input, columns, request)
        }
        Rel::SecurityBarrier(input, condition) if is_view_barrier(&input, &condition) => {
            security::build_view(cx, *input, request)
        }
        other => {
            let width = other.width();
            RemappedPlan::whole(build(cx, other, request), width)
        }
    }
}

/// Whether a projection only rearranges the columns of a join, or stands in for a join that was removed. It needs no operator.
fn only_renames_join(input: &Rel, columns: &[Expr]) -> bool {
    fn is_join(rel: &Rel) -> bool {
        match rel {
            Rel::Filter(input, _) => is_join(input),
            Rel::Project(input, columns) => only_renames_join(input, columns),
            _ => matches!(rel, Rel::Join { .. }),
        }
    }
    let appends_nulls = || {
        let width = input.width();
        let is_in_place = |(n, column): (usize, &Expr)| {
            if n < width { *column == Expr::Column(n) } else { !matches!(column, Expr::Column(_)) }
        };
        columns.len() > width && columns.iter().enumerate().all(is_in_place)
    };
    columns.iter().all(is_column_or_null) && (is_join(input) || appends_nulls())
}

/// Plans `rel` in place of a relation whose columns are `columns`, each a column of `rel` or NULL.
pub(crate) fn build_replacement(
    cx: &PlannerContext,
    rel: Rel,
    mut columns: Vec<Expr>,
    mut request: Request,
) -> RemappedPlan {
    let width = rel.width();
    let mut below = Request::new(std::mem::take(&mut request.filters), &vec![false; width]);
    below.filters.iter_mut().for_each(|filter| filter.substitute_columns(&columns));
    below.row_goal = request.row_goal;
    below.order = request.order.below_projection(&columns);
    for (_, column) in columns.iter().enumerate().filter(|(n, _)| request.needs(*n)) {
        below.mark(width, column);
    }
    let planned = build_remapped(cx, rel, below);
    columns.iter_mut().for_each(|column| planned.remap(column));
    RemappedPlan { columns: Some(columns), ..planned }
}

fn filter(cx: &PlannerContext, input: Rel, condition: Expr, mut request: Request) -> RemappedPlan {
    if guards::is_never_true(&condition) && !matches!(input, Rel::SingleRow) {
        let width = input.width();
        return RemappedPlan::whole(Plan::nothing(width), width);
    }
    let mut conditions = conjuncts(condition);
    let guard = guards::take_one_time(&input, &mut conditions);
    // The filter's own conditions come first, because they may guard the outer ones against errors.
    conditions.append(&mut request.filters);
    let planned = build_remapped(cx, input, Request { filters: conditions, ..request });
    RemappedPlan { plan: filtered(planned.plan, guard.into_iter().collect()), ..planned }
}

pub(crate) fn filtered(plan: Plan, mut filters: Vec<Expr>) -> Plan {
    placement::order_by_cost(&mut filters);
    match Expr::from_conjuncts(filters) {
        Some(filter) => Plan::Filter(Box::new(plan), Arc::new(filter)),
        None => plan,
    }
}
