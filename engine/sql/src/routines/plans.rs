//! The per-session cache of plans for routine statements. A plan stays valid while the catalog objects that it uses and the
//! session's settings are unchanged.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use sextant_catalog::{CatalogSnapshot, PlanValidity};
use sextant_expr::Expr;
use sextant_session::{SessionContext, SessionInfo, VariableType, VariableUse};
use sextant_values::SqlType;

use super::frame::SlotType;
use crate::PreparedPlan;

/// The maximum number of cached plans. The cache is cleared when it is full.
const PLANS_MAX: usize = 4000;

/// A cache key: the number that identifies a routine's compiled code, and the ID of a statement, expression or declaration in that
/// code.
pub(super) type PlanKey = (u64, u32);

/// A session's cache of plans for routine statements and expressions.
#[derive(Default)]
pub(crate) struct Plans(Mutex<HashMap<PlanKey, Arc<CachedFragment>>>);

/// The plan of one statement, expression or declaration in a routine.
pub(super) struct CachedFragment {
    pub(super) validity: Arc<PlanValidity>,
    /// The catalog snapshot of the fragment's first plan in this session.
    pub(super) first_catalog: Arc<CatalogSnapshot>,
    /// The settings at planning time.
    pub(super) session: Arc<SessionInfo>,
    /// The variables that the plan uses.
    pub(super) used: Vec<VariableUse>,
    /// The types of the variables in `used` at planning time.
    pub(super) types: Vec<VariableType>,
    pub(super) what: FragmentPlan,
}

pub(super) enum FragmentPlan {
    /// An expression that references only variables.
    Value(Expr, SqlType),
    Query(Arc<PreparedPlan>),
    /// The resolved type of a declared variable.
    Declared(SlotType),
}

impl Plans {
    /// Returns the plan cache of a session.
    pub(super) fn of(ctx: &SessionContext) -> &Plans {
        ctx.routine_plan_cache().get_or_init(Plans::default)
    }

    pub(super) fn get(&self, place: PlanKey) -> Option<Arc<CachedFragment>> {
        self.0.lock().get(&place).cloned()
    }

    pub(super) fn put(&self, place: PlanKey, planned: Arc<CachedFragment>) {
        let mut kept = self.0.lock();
        if kept.len() >= PLANS_MAX {
            kept.clear();
        }
        kept.insert(place, planned);
    }
}
