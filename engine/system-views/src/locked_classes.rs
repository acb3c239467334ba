//! `pg_class` as a query with a locking clause reads it.

use std::ops::Deref;
use std::sync::Arc;

use sextant_catalog::CatalogSnapshot;
use sextant_catalog::system_tables::PG_CLASS;
use sextant_expr::EvalCx;
use sextant_expr::rel::{RowLocking, SystemHeading, SystemKey, SystemSource};
use sextant_resources::sync::Mutex;
use sextant_values::{Datum, SqlResult};

use crate::SystemRelation;

#[derive(Debug)]
struct LockedClasses {
    classes: &'static SystemRelation,
    locking: RowLocking,
}

/// Plans refer to static sources, so there is one for each shape of the relation, lock mode and wait policy.
static SOURCES: Mutex<Vec<&'static LockedClasses>> = Mutex::new(Vec::new());

impl SystemRelation {
    /// Returns this relation with a lock on the rows that a query returns, or `None` if its rows cannot be locked.
    #[must_use]
    pub fn with_locking(&'static self, locking: RowLocking) -> Option<&'static dyn SystemSource> {
        if self.oid != PG_CLASS.oid {
            return None;
        }
        let mut sources = SOURCES.lock();
        let known = sources.iter().position(|one| std::ptr::eq(one.classes, self) && one.locking == locking);
        let n = known.unwrap_or_else(|| {
            sources.push(Box::leak(Box::new(LockedClasses { classes: self, locking })));
            sources.len() - 1
        });
        Some(sources[n])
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
