//! Queries of WITH, as relations read them.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use super::{Rel, WorkingTable};
use crate::plan;
use crate::plan::{Estimate, Plan, estimate};
use crate::session::debug_switches::Rewrites;

/// A query of WITH. One that is read in one place stands there as if it were written there, unless that makes a difference or was
/// forbidden; any other runs once for all its readers.
#[derive(Debug)]
pub struct CommonQuery {
    pub name: String,
    pub width: usize,
    rel: Rel,
    /// Those of recursive queries around it that it reads: it runs anew for each of their rounds.
    pub working: Vec<Arc<WorkingTable>>,
    /// MATERIALIZED (true), NOT MATERIALIZED (false).
    materialized: Option<bool>,
    /// It must run once: it changes rows, is recursive, or gives something else each time.
    runs_once: bool,
    /// It is a change of rows, whose RETURNING is read.
    pub(super) changes_rows: bool,
    readers: AtomicUsize,
    rewrites: Rewrites,
    plan: OnceLock<Plan>,
    estimate: OnceLock<Estimate>,
}

impl CommonQuery {
    pub(super) fn new(
        name: &str,
        rel: Rel,
        materialized: Option<bool>,
        runs_once: bool,
        rewrites: Rewrites,
    ) -> CommonQuery {
        let runs_once = runs_once || rel.is_volatile() || rel.locks_rows();
        CommonQuery {
            name: name.to_owned(),
            width: rel.width(),
            working: rel.working_tables(),
            rel,
            materialized,
            runs_once,
            changes_rows: false,
            readers: AtomicUsize::new(0),
            rewrites,
            plan: OnceLock::new(),
            estimate: OnceLock::new(),
        }
    }

    pub(super) fn add_reader(&self) {
        self.readers.fetch_add(1, Ordering::Relaxed);
    }

    /// The query, if it stands where it is read.
    pub(crate) fn inlined(&self) -> Option<&Rel> {
        let is_inlined = match self.materialized {
            None => self.readers.load(Ordering::Relaxed) == 1,
            Some(materialized) => !materialized,
        };
        (is_inlined && !self.runs_once).then_some(&self.rel)
    }

    pub fn plan(&self) -> &Plan {
        self.plan.get_or_init(|| plan::plan(self.rel.clone(), self.rewrites))
    }

    /// How many rows it gives.
    pub(crate) fn estimate(&self) -> Estimate {
        *self.estimate.get_or_init(|| estimate(self.plan()))
    }
}
