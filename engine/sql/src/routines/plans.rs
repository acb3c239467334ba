//! What a session keeps of the statements of routines: their plans, as long as the catalog and its settings are the same.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use sextant_query::bind::{Use, VariableType};
use sextant_query::expr::Expr;
use sextant_query::{SessionContext, SessionInfo};
use sextant_values::SqlType;

use super::frame::Holds;
use crate::Prepared;

/// So many statements are kept; when there are more all are forgotten.
const PLANS_MAX: usize = 4000;

/// A program's number, and a piece's in it.
pub(super) type Place = (u64, u32);

/// See the module.
#[derive(Default)]
pub(crate) struct Plans(Mutex<HashMap<Place, Arc<Planned>>>);

/// A piece of a program that is ready to run.
pub(super) struct Planned {
    /// The catalog and the settings that it was made for.
    pub(super) version: u64,
    pub(super) session: Arc<SessionInfo>,
    /// The variables that it uses, and what they were.
    pub(super) used: Vec<Use>,
    pub(super) types: Vec<VariableType>,
    pub(super) what: What,
}

pub(super) enum What {
    /// An expression that looks at nothing but variables.
    Value(Expr, SqlType),
    Query(Arc<Prepared>),
    /// What a declared variable holds.
    Declared(Holds),
}

impl Plans {
    /// Returns the plans of a session.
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
