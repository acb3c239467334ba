//! Plans an OR whose branches need indexes of different methods, such as two trigram indexes, as one scan for each branch. Each
//! scan leaves out the rows of the earlier branches. A union of B-trees needs only one scan (`access::union`).

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_session::session::planner_switches::Method;

use crate::estimate::estimate;
use crate::{AccessPath, Plan, PlannerContext, Scan};

/// The most branches. The conditions of all scans together grow with the square of this.
const BRANCHES_MAX: usize = 16;
/// The most OR conditions that are tried.
const CONDITIONS_MAX: usize = 4;

/// Returns the scans for the branches of an OR among `filters`, if each has an index, in place of the sequential scan `whole`. `plan` plans a
/// scan of the same table with other conditions.
pub(super) fn expanded(
    cx: &PlannerContext,
    whole: &Arc<Scan>,
    filters: &[Expr],
    plan: impl Fn(Vec<Expr>) -> Scan,
) -> Option<Plan> {
    let is_possible = cx.allows(Method::BitmapScan)
        && matches!(whole.access, AccessPath::Table)
        && whole.locking.is_none()
        && !whole.outputs_row_id
        && whole.table.indexes.iter().any(|index| index.usable_method().is_some())
        && !filters.iter().any(|filter| filter.is_volatile() || filter.is_costly());
    let of_branches = |branches: &Vec<Expr>| {
        let scan = |n: usize| {
            let earlier =
                branches[..n].iter().map(|branch| Expr::IsBool(true, true, Box::new(branch.clone())));
            let mut conditions: Vec<Expr> = filters.iter().cloned().chain(earlier).collect();
            branches[n].clone().collect_conjuncts(&mut conditions);
            let scan = plan(conditions);
            (!matches!(scan.access, AccessPath::Table)).then(|| Plan::Scan(scan.into()))
        };
        Some(Plan::Append((0..branches.len()).map(scan).collect::<Option<_>>()?, None))
    };
    let ors = filters.iter().filter_map(|filter| match filter {
        Expr::Or(branches) if is_possible && branches.len() <= BRANCHES_MAX => Some(branches),
        _ => None,
    });
    let costed = ors.take(CONDITIONS_MAX).filter_map(of_branches).map(|plan| (estimate(&plan).total, plan));
    let (cost, cheapest) = costed.min_by(|a, b| a.0.total_cmp(&b.0))?;
    // Each branch that matches many rows falls back to a sequential scan of its own.
    let is_better = !cx.allows(Method::SeqScan) || cost < estimate(&Plan::Scan(whole.clone())).total;
    is_better.then_some(cheapest)
}
