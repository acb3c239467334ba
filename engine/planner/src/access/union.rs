//! Plans an OR as the union of one index scan for each branch, like PostgreSQL's BitmapOr.

use sextant_catalog::TableInfo;
use sextant_expr::Expr;
use sextant_session::session::planner_switches::Method;

use super::{AccessPath, IndexAccess, Output, best};
use crate::PlannerContext;
use crate::estimate::index_scan_cost;
use crate::term::{Term, TermKind, branches, terms};

/// The most index scans in a union.
const SCANS_MAX: usize = 100;
/// The most OR conditions that are tried, and the most other conditions that are combined with each branch.
const CONDITIONS_MAX: usize = 16;

/// Returns a union for each OR among `filters` whose branches all have an index, unless that is the index `current` for all of them.
pub(super) fn choose<'t>(
    cx: &'t PlannerContext,
    table: &'t TableInfo,
    filters: &'t [Expr],
    current: Option<u32>,
) -> impl Iterator<Item = AccessPath> + 't {
    let is_or = |filter: &&Expr| matches!(filter, Expr::Or(_));
    filters.iter().filter(is_or).take(CONDITIONS_MAX).filter_map(move |filter| {
        let branches =
            branches(filter).filter(|all| all.len() <= SCANS_MAX && cx.allows(Method::BitmapScan))?;
        let (mut scans, mut cost) = (Vec::new(), 0.0);
        for own in branches {
            let shared = filters.iter().filter(|other| !is_or(other)).take(CONDITIONS_MAX);
            let conditions: Vec<Expr> = own.into_iter().chain(shared).cloned().collect();
            let scan = scan_for(cx, table, &conditions)?;
            cost += index_scan_cost(table, &conditions, &scan);
            scans.push(scan);
        }
        scans.iter().any(|scan| Some(scan.index.oid) != current).then_some(AccessPath::Union { scans, cost })
    })
}

/// Returns a union of a single scan, which stands in for an index scan while those are disabled.
pub(super) fn of_one_scan(cx: &PlannerContext, table: &TableInfo, filters: &[Expr]) -> Option<AccessPath> {
    let scan = scan_for(cx, table, filters).filter(|_| cx.allows(Method::BitmapScan))?;
    Some(AccessPath::Union { cost: index_scan_cost(table, filters, &scan), scans: vec![scan] })
}

fn scan_for(cx: &PlannerContext, table: &TableInfo, conditions: &[Expr]) -> Option<IndexAccess> {
    let mut usable: Vec<Term<'_>> = conditions.iter().flat_map(terms).collect();
    // A subquery keeps its values only while they are few.
    usable.retain(|term| !matches!(term.kind, TermKind::InSubquery(_)));
    best(cx, table, conditions, Output::default(), &usable)
}
