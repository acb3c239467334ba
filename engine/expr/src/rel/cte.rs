//! Bound common table expressions (CTEs), shared by the relations that read them.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use sextant_session::session::debug_switches::RewriteMode;

use super::{PlanSlot, Rel, WorkingTable};

/// A bound CTE. A CTE with a single reader is inlined, unless that would change the result or MATERIALIZED forbids it. A CTE that
/// is not inlined runs once for all its readers.
#[derive(Debug)]
pub struct Cte {
    pub name: String,
    pub column_count: usize,
    pub rel: Rel,
    /// The working tables of enclosing recursive CTEs that this CTE reads. It is re-evaluated in each of their iterations.
    pub outer_working_tables: Vec<Arc<WorkingTable>>,
    /// `Some(true)` for MATERIALIZED, `Some(false)` for NOT MATERIALIZED.
    materialized: Option<bool>,
    /// Whether the CTE must run exactly once, because it modifies or locks rows, is recursive, or is volatile.
    runs_once: bool,
    /// Whether this is a data-modifying CTE, whose rows come from RETURNING.
    pub changes_rows: bool,
    /// See [`Cte::order_after_main_statement`].
    pub order_after_main_statement: OnceLock<usize>,
    /// The depth of the query tree, including those of the CTEs that it reads.
    pub depth: usize,
    readers: AtomicUsize,
    /// Whether the CTE is recursive and read below a LIMIT. Without that LIMIT, the recursion might never
    /// end.
    may_be_endless: AtomicBool,
    pub rewrites: RewriteMode,
    pub plans: PlanSlot,
}

impl Cte {
    pub fn new(
        name: &str,
        rel: Rel,
        materialized: Option<bool>,
        runs_once: bool,
        rewrites: RewriteMode,
    ) -> Cte {
        let runs_once = runs_once || rel.is_volatile() || rel.locks_rows();
        Cte {
            name: name.to_owned(),
            column_count: rel.width(),
            outer_working_tables: rel.working_tables(),
            depth: 0,
            rel,
            materialized,
            runs_once,
            changes_rows: false,
            order_after_main_statement: OnceLock::new(),
            readers: AtomicUsize::new(0),
            may_be_endless: AtomicBool::new(false),
            rewrites,
            plans: PlanSlot::default(),
        }
    }

    /// If this data-modifying CTE runs after the main statement, returns a number that orders it among such CTEs.
    pub fn order_after_main_statement(&self) -> Option<usize> {
        self.order_after_main_statement.get().copied()
    }

    pub fn add_reader(&self) {
        self.readers.fetch_add(1, Ordering::Relaxed);
    }

    /// Whether only one relation reads the CTE, and running it a second time would give the same rows and have no effect.
    pub fn can_stream(&self) -> bool {
        self.readers.load(Ordering::Relaxed) == 1
            && self.materialized.is_none()
            && !(self.changes_rows || self.rel.is_volatile() || self.rel.locks_rows())
    }

    /// Returns the CTE's query if it is to be inlined into its readers.
    pub fn inlined(&self) -> Option<&Rel> {
        let is_inlined = match self.materialized {
            None => self.readers.load(Ordering::Relaxed) == 1,
            Some(materialized) => !materialized,
        };
        (is_inlined && !self.runs_once).then_some(&self.rel)
    }

    /// Marks the recursive CTEs whose rows stream into a LIMIT over `rel`.
    pub fn mark_limited(rel: &Rel) {
        fn is_recursive(rel: &Rel) -> bool {
            let mut found = matches!(rel, Rel::Recursive { .. });
            rel.each_input(&mut |input| found = found || is_recursive(input));
            found
        }
        match rel {
            Rel::CteScan(cte, _) if is_recursive(&cte.rel) => {
                cte.may_be_endless.store(true, Ordering::Relaxed)
            }
            Rel::CteScan(cte, _) => cte.inlined().into_iter().for_each(Cte::mark_limited),
            Rel::Sort(..) | Rel::Aggregate { .. } | Rel::Limit { .. } => {}
            _ => rel.each_input(&mut Cte::mark_limited),
        }
    }

    /// Whether a join must stream this CTE's rows instead of loading them all.
    pub fn may_be_endless(&self) -> bool {
        self.may_be_endless.load(Ordering::Relaxed)
    }
}
