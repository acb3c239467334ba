//! Planned subqueries in expressions.
//!
//! An uncorrelated subquery runs once, when its result is first needed. A correlated subquery is a `SubPlan`: its
//! outer references are its arguments, and it runs for their values.

use std::sync::OnceLock;

use sextant_expr::rel::{CorrelatedSubquery, Subquery, SubqueryKind};
use sextant_session::session::debug_switches::RewriteMode;
use sextant_values::SqlType;

use crate::{ExplainOutput, HashedExists, Plan, PlannerContext, hashed_exists};

/// A subquery with its plan.
#[derive(Debug)]
pub struct PlannedSubquery {
    pub plan: Plan,
    pub kind: SubqueryKind,
    /// The type of the subquery's output column.
    pub ty: SqlType,
    pub is_volatile: bool,
}

impl PlannedSubquery {
    pub fn new(bound: Subquery, rewrites: RewriteMode) -> PlannedSubquery {
        let is_volatile = bound.rel.is_volatile();
        let plan = match (bound.kind, bound.rel.width()) {
            (SubqueryKind::Exists, width) => {
                crate::plan_for_needed_columns(bound.rel, vec![false; width], rewrites)
            }
            _ => crate::plan(bound.rel, rewrites),
        };
        PlannedSubquery { plan, kind: bound.kind, ty: bound.ty, is_volatile }
    }

    /// Adds the subquery's plan to EXPLAIN output.
    pub fn explain(&self, n: usize, shown: &mut ExplainOutput<'_>) {
        shown.add_init_plan(n, self.node_id(), &self.plan);
    }

    /// Returns an address that identifies this subquery. The address of a field is used, because the struct and its plan may start
    /// at the same address.
    pub fn node_id(&self) -> usize {
        std::ptr::from_ref(&self.kind).addr()
    }

    pub fn plan(&self) -> &Plan {
        &self.plan
    }
}

/// What the planner caches in a [`CorrelatedSubquery`].
#[derive(Default)]
struct Cached {
    planned: OnceLock<PlannedSubquery>,
    hashed: OnceLock<Option<HashedExists>>,
    is_hashed_in_use: OnceLock<()>,
}

/// The plans of a [`CorrelatedSubquery`], each of which is built on first use.
pub trait SubqueryPlans {
    fn planned(&self) -> &PlannedSubquery;

    /// Returns the hashed form of an EXISTS subquery.
    fn hashed(&self) -> Option<&HashedExists>;
}

impl SubqueryPlans for CorrelatedSubquery {
    fn planned(&self) -> &PlannedSubquery {
        let cached: &Cached = self.plans.get();
        cached.planned.get_or_init(|| PlannedSubquery::new(self.bound_subquery.clone(), self.rewrites))
    }

    fn hashed(&self) -> Option<&HashedExists> {
        let hashed = plan_hashed(self)?;
        self.plans.get::<Cached>().is_hashed_in_use.get_or_init(|| ());
        Some(hashed)
    }
}

/// Returns the hashed form of a subquery, without showing it in EXPLAIN.
pub(crate) fn plan_hashed(query: &CorrelatedSubquery) -> Option<&HashedExists> {
    let Subquery { rel, kind, .. } = &query.bound_subquery;
    let is_repeatable = !query.is_volatile && query.outer_working_tables.is_empty();
    if *kind != SubqueryKind::Exists || !is_repeatable {
        return None;
    }
    let build =
        || hashed_exists::build(&PlannerContext::of(query.rewrites)?, rel.clone(), &query.planned().plan);
    query.plans.get::<Cached>().hashed.get_or_init(build).as_ref()
}

/// Returns the hashed form of a subquery if an execution has asked for it.
pub(crate) fn hashed_if_planned(query: &CorrelatedSubquery) -> Option<&HashedExists> {
    query.plans.get::<Cached>().is_hashed_in_use.get().and_then(|()| plan_hashed(query))
}
