//! Keeps the plans of a prepared statement for other roles than the one that prepared it. Privileges and policies are part of a
//! plan, so no plan runs as another role. An application that sets a role for each request would otherwise plan each one.

use std::sync::Arc;

use sextant_resources::sync::Mutex;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::Transaction;

use super::PreparedPlan;

const PLANS_MAX: usize = 8;

/// The recent plans, oldest first.
#[derive(Default)]
pub(super) struct RolePlans(Mutex<Vec<Arc<PreparedPlan>>>);

impl RolePlans {
    /// Returns a current plan for the session's role and settings. Its tables may not be locked yet.
    pub(super) fn find(
        &self,
        db: &OpenDatabase,
        ctx: &SessionContext,
        txn: &Transaction,
    ) -> Option<Arc<PreparedPlan>> {
        let found = self.0.lock().iter().rfind(|plan| plan.fits_session(ctx)).cloned();
        found.filter(|plan| !plan.is_stale(db, Some(txn)))
    }

    pub(super) fn keep(&self, plan: &Arc<PreparedPlan>) {
        let mut plans = self.0.lock();
        if plans.len() == PLANS_MAX {
            plans.remove(0);
        }
        plans.push(plan.clone());
    }
}
