//! `pg_class` as a query with a locking clause reads it.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use sextant_catalog::CatalogSnapshot;
use sextant_catalog::system_tables::PG_CLASS;
use sextant_expr::EvalCx;
use sextant_expr::rel::{RowLocking, SystemHeading, SystemKey, SystemSource};
use sextant_tables::txn::LockWait;
use sextant_values::{Datum, SqlResult};

use crate::SystemRelation;

#[derive(Debug)]
struct LockedClasses {
    classes: &'static SystemRelation,
    locking: RowLocking,
}

/// Plans refer to static sources, so there is one for each lock mode and wait policy.
static SOURCES: [[OnceLock<LockedClasses>; 3]; 4] = [const { [const { OnceLock::new() }; 3] }; 4];

impl SystemRelation {
    /// Returns this relation with a lock on the rows that a query returns, or `None` if its rows cannot be locked.
    #[must_use]
    pub fn with_locking(&'static self, locking: RowLocking) -> Option<&'static dyn SystemSource> {
        if self.oid != PG_CLASS.oid {
            return None;
        }
        let policy = usize::from(locking.wait_policy == LockWait::NoWait) + usize::from(locking.skip_locked);
        let source: &'static LockedClasses =
            SOURCES[locking.lock as usize][policy].get_or_init(|| LockedClasses { classes: self, locking });
        Some(source)
    }
}

impl Deref for LockedClasses {
    type Target = SystemHeading;

    fn deref(&self) -> &SystemHeading {
        self.classes
    }
}

impl SystemSource for LockedClasses {
    fn key(&self, column: usize) -> Option<&dyn SystemKey> {
        self.classes.key(column)
    }

    fn locking(&self) -> Option<RowLocking> {
        Some(self.locking)
    }

    fn compute_rows(
        &self,
        view: Arc<CatalogSnapshot>,
        cx: &EvalCx<'_>,
        sources: Option<&[u32]>,
        wanted: &[bool],
    ) -> SqlResult<Vec<Vec<Datum>>> {
        self.classes.compute_rows(view, cx, sources, wanted)
    }
}
