//! The per-session cache of plans for routine statements. A plan stays valid while the catalog and the session's settings are
//! unchanged.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use sextant_query::bind::{Use, VariableType};
use sextant_query::expr::Expr;
use sextant_query::{SessionContext, SessionInfo};
use sextant_values::SqlType;

use super::frame::Holds;
use crate::Prepared;

/// The maximum number of cached plans. The cache is cleared when it is full.
const PLANS_MAX: usize = 4000;

/// A cache key: the number of a routine's compiled code, and the ID of a fragment in it.
pub(super) type Place = (u64, u32);

/// A session's cache of plans for routine statements and expressions.
#[derive(Default)]
pub(crate) struct Plans(Mutex<HashMap<Place, Arc<Planned>>>);

/// The plan of one statement, expression or declaration in a routine.
pub(super) struct Planned {
    /// The catalog version at planning time. `session` holds the settings at that time.
    pub(super) version: u64,
    pub(super) session: Arc<SessionInfo>,
    /// The variables that the plan uses. `types` holds their types at planning time.
    pub(super) used: Vec<Use>,
    pub(super) types: Vec<VariableType>,
    pub(super) what: What,
}

pub(super) enum What {
    /// An expression that references only variables.
    Value(Expr, SqlType),
    Query(Arc<Prepared>),
    /// The resolved type of a declared variable.
    Declared(Holds),
}

impl Plans {
    /// Returns the plan cache of a session.
    pub(super) fn of(ctx: &SessionContext) -> &Plans {
        ctx.plans().get_or_init(Plans::default)
    }

    pub(super) fn get(&self, place: Place) -> Option<Arc<Planned>> {
        self.0.lock().get(&place).cloned()
    }

    pub(super) fn put(&self, place: Place, planned: Arc<Planned>) {
        let mut kept = self.0.lock();
        if kept.len() >= PLANS_MAX {
            kept.clear();
        }
        kept.insert(place, planned);
    }
}
