//! The plans of CTEs that are not inlined. All readers of a CTE share one plan.

use std::sync::OnceLock;

use sextant_expr::rel::Cte;

use super::{Estimate, Plan, estimate, plan};

/// What the planner caches in a [`Cte`].
#[derive(Default)]
struct Cached {
    plan: OnceLock<Plan>,
    estimate: OnceLock<Estimate>,
}

/// The plan of a [`Cte`], which is built on first use.
pub trait CtePlan {
    fn plan(&self) -> &Plan;
}

impl CtePlan for Cte {
    fn plan(&self) -> &Plan {
        self.plans.get::<Cached>().plan.get_or_init(|| plan(self.rel.clone(), self.rewrites))
    }
}

/// Returns the estimated number of rows of a CTE.
pub(crate) fn estimate_cte(cte: &Cte) -> Estimate {
    *cte.plans.get::<Cached>().estimate.get_or_init(|| estimate(cte.plan()))
}
