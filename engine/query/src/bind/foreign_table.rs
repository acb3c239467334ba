//! Binds foreign tables in FROM, and as the targets of INSERT, UPDATE and DELETE.

use std::sync::Arc;

use sextant_catalog::TableInfo;
use sextant_expr::foreign::{ForeignRelation, ForeignScan};
use sextant_expr::rel::Rel;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::locking::Locks;
use super::returning::Returning;
use super::{Binder, Scope};

/// Returns the error for something that only local tables support. `what` completes "is not supported for foreign tables".
pub(super) fn unsupported_for(what: &str, table: &TableInfo) -> SqlError {
    let message = format!("{what} is not supported for foreign tables");
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).table(table.name.clone())
}

impl Binder<'_> {
    /// Resolves a foreign table for the role whose privileges apply to the part that is being bound.
    pub fn foreign_relation(&mut self, table: &Arc<TableInfo>) -> SqlResult<Arc<ForeignRelation>> {
        let view = &self.catalog_snapshot;
        if self.notes.is_none() {
            self.ctx.check_foreign_tables_allowed()?;
        }
        // The binder does not keep the role of a superuser, who has all privileges.
        let owner =
            || view.view_privilege_role(self.within.last()?).filter(|owner| view.is_superuser(*owner));
        let role = self.whose.or_else(owner).unwrap_or(self.ctx.role());
        let relation = ForeignRelation::new(view, table.clone(), role)?;
        Ok(Arc::new(ForeignRelation { domains: self.column_domains(table)?, ..relation }))
    }

    /// Binds a scan of a foreign table. The server takes the row locks.
    pub(super) fn foreign_rows(
        &mut self,
        table: &Arc<TableInfo>,
        alias: &str,
        locks: &Locks<'_>,
    ) -> SqlResult<(Rel, Scope)> {
        let scan = ForeignScan::new(self.foreign_relation(table)?, alias.to_owned(), locks.lock_for(alias));
        Ok((scan.into_rel(), Scope::for_table(table, alias)))
    }
}

impl super::view::DmlTarget {
    /// Returns the foreign table that the statement changes, if it changes one.
    pub(super) fn foreign_target(&self, returning: &Returning) -> SqlResult<Option<Arc<ForeignRelation>>> {
        match self.foreign.is_some() && returning.has_versions {
            true => Err(unsupported_for("OLD or NEW in RETURNING", &self.table)),
            false => Ok(self.foreign.clone()),
        }
    }
}
