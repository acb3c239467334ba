//! Sub-queries in expressions.
//!
//! One that looks at nothing around it is run once, before its statement (`Before` in the executor); an error of its values waits until somebody asks.
//! Any other is a [`SubPlan`]: what it looks at are its arguments, and it is run for their values, when an expression asks for it
//! ([`Wanted::Subquery`](super::expr::Wanted)). So is a volatile one in CASE or COALESCE, which may never be asked for.

use std::sync::{Arc, OnceLock};

use sextant_values::SqlType;

use super::bind::{Subquery, SubqueryKind, WorkingTable};
use super::expr::Expr;
use super::plan;
use super::plan::{Plan, Shown};
use crate::session::debug_switches::Rewrites;

/// A planned one.
#[derive(Debug)]
pub struct PlannedSubquery {
    pub plan: Plan,
    pub kind: SubqueryKind,
    /// The type of its column.
    pub ty: SqlType,
    pub is_volatile: bool,
}

/// One that looks at the row around it, with what it looks at.
#[derive(Debug, Clone)]
pub struct SubPlan {
    pub query: Arc<OuterSubquery>,
    pub args: Vec<Expr>,
}

/// Its query, planned when it is first run.
#[derive(Debug)]
pub struct OuterSubquery {
    pub bound: Subquery,
    /// It may give something else each time.
    pub is_volatile: bool,
    /// Those of recursive queries around it that it reads: its answers are for one of their rounds.
    pub working: Vec<Arc<WorkingTable>>,
    rewrites: Rewrites,
    planned: OnceLock<PlannedSubquery>,
}

impl OuterSubquery {
    pub fn new(bound: Subquery, rewrites: Rewrites) -> OuterSubquery {
        let (is_volatile, working) = (bound.rel.is_volatile(), bound.rel.working_tables());
        OuterSubquery { is_volatile, working, bound, rewrites, planned: OnceLock::new() }
    }

    pub fn planned(&self) -> &PlannedSubquery {
        self.planned.get_or_init(|| PlannedSubquery::new(self.bound.clone(), self.rewrites))
    }
}

impl PlannedSubquery {
    pub fn new(bound: Subquery, rewrites: Rewrites) -> PlannedSubquery {
        let is_volatile = bound.rel.is_volatile();
        let plan = match (bound.kind, bound.rel.width()) {
            (SubqueryKind::Exists, width) => plan::plan_columns(bound.rel, vec![false; width], rewrites),
            _ => plan::plan(bound.rel, rewrites),
        };
        PlannedSubquery { plan, kind: bound.kind, ty: bound.ty, is_volatile }
    }

    /// As EXPLAIN shows it.
    pub fn explain(&self, n: usize, shown: &mut Shown<'_>) {
        shown.subquery(n, self.place(), &self.plan);
    }

    /// Where it lies. Not all of it: that may be where its plan lies, too.
    pub fn place(&self) -> usize {
        std::ptr::from_ref(&self.kind).addr()
    }

    pub fn plan(&self) -> &Plan {
        &self.plan
    }
}
