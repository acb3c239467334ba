//! Planned subqueries in expressions.
//!
//! An uncorrelated subquery runs once, before its statement (`InitPlans` in the executor); an error in its values is raised only
//! when the result is used. A correlated subquery is a [`SubPlan`]: its outer references are its arguments, and it runs on demand
//! for their values ([`PendingCall::Subquery`](super::expr::PendingCall::Subquery)). A volatile subquery in CASE or COALESCE is
//! also a subplan, because it may never be evaluated.

use std::sync::{Arc, OnceLock};

use sextant_values::SqlType;

use super::bind::{Subquery, SubqueryKind, WorkingTable};
use super::expr::Expr;
use super::plan;
use super::plan::{ExplainOutput, HashedExists, Plan};
use crate::session::debug_switches::RewriteMode;

/// A subquery with its plan.
#[derive(Debug)]
pub struct PlannedSubquery {
    pub plan: Plan,
    pub kind: SubqueryKind,
    /// The type of the subquery's output column.
    pub ty: SqlType,
    pub is_volatile: bool,
}

/// A subquery that runs on demand, with the expressions for its outer references.
#[derive(Debug, Clone)]
pub struct SubPlan {
    pub query: Arc<CorrelatedSubquery>,
    pub outer_refs: Vec<Expr>,
}

/// The query of a `SubPlan`, which is planned on first use.
#[derive(Debug)]
pub struct CorrelatedSubquery {
    pub bound_subquery: Subquery,
    /// Whether the subquery may return a different result each time.
    pub is_volatile: bool,
    /// The working tables of enclosing recursive CTEs that the subquery reads. Its results are valid for only one of their
    /// iterations.
    pub outer_working_tables: Vec<Arc<WorkingTable>>,
    pub(crate) rewrites: RewriteMode,
    planned: OnceLock<PlannedSubquery>,
    hashed: OnceLock<Option<HashedExists>>,
}

impl CorrelatedSubquery {
    pub fn new(bound: Subquery, rewrites: RewriteMode) -> CorrelatedSubquery {
        let (is_volatile, working) = (bound.rel.is_volatile(), bound.rel.working_tables());
        CorrelatedSubquery {
            is_volatile,
            outer_working_tables: working,
            bound_subquery: bound,
            rewrites,
            planned: OnceLock::new(),
            hashed: OnceLock::new(),
        }
    }

    pub fn planned(&self) -> &PlannedSubquery {
        self.planned.get_or_init(|| PlannedSubquery::new(self.bound_subquery.clone(), self.rewrites))
    }

    /// Returns the hashed form of an EXISTS subquery, and plans it on first use.
    pub fn hashed(&self) -> Option<&HashedExists> {
        let Subquery { rel, kind, .. } = &self.bound_subquery;
        let is_repeatable = !self.is_volatile && self.outer_working_tables.is_empty();
        if *kind != SubqueryKind::Exists || !is_repeatable {
            return None;
        }
        self.hashed
            .get_or_init(|| plan::plan_hashed_exists(rel.clone(), &self.planned().plan, self.rewrites))
            .as_ref()
    }

    /// Returns the hashed form if an execution has asked for it.
    pub(crate) fn hashed_if_planned(&self) -> Option<&HashedExists> {
        self.hashed.get()?.as_ref()
    }
}

impl PlannedSubquery {
    pub fn new(bound: Subquery, rewrites: RewriteMode) -> PlannedSubquery {
        let is_volatile = bound.rel.is_volatile();
        let plan = match (bound.kind, bound.rel.width()) {
            (SubqueryKind::Exists, width) => {
                plan::plan_for_needed_columns(bound.rel, vec![false; width], rewrites)
            }
            _ => plan::plan(bound.rel, rewrites),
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
