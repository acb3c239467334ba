//! The detail of a broken constraint shows a row or its key. A role that may write a table but not read all of it does not get that.

use sextant_catalog::{Commented, Relation, Rights, TableInfo};
use sextant_values::{SqlError, sqlstate};

use super::Prepared;
use super::task::Task;

/// The class of SQLSTATEs for constraints.
const INTEGRITY: &str = "23";

impl Prepared {
    /// An error of its run as its role may see it.
    #[cold]
    pub(super) fn censored(&self, error: SqlError) -> SqlError {
        let shows_values =
            error.sqlstate.starts_with(INTEGRITY) || error.sqlstate == sqlstate::CHECK_OPTION_VIOLATION;
        // One that has a context is of a routine's statement, which has the rights that it ran with.
        if !shows_values || error.context.is_some() {
            return error;
        }
        let own = if let Task::Change(change) = &self.task { Some(&*change.table) } else { None };
        let named = || match self
            .view
            .find(self.view.namespace(error.schema.as_deref()?)?, error.table.as_deref()?)?
        {
            Relation::Table(table) => Some(&**table),
            _ => None,
        };
        // A foreign key's error names the child, whichever of the two has the key.
        let table = if error.sqlstate == sqlstate::FOREIGN_KEY_VIOLATION {
            own.or_else(named)
        } else {
            named().or(own)
        };
        if table.is_none_or(|table| self.may_see(table)) { error } else { error.without_detail() }
    }

    /// Whether its role reads every row and column of a table, or of one that this is a partition of.
    fn may_see(&self, table: &TableInfo) -> bool {
        let reads = |on: u32, part: usize| {
            self.view.rights(self.role, Commented::Relation(on, part as i32)).has(Rights::SELECT)
        };
        let sees = |table: &TableInfo| {
            self.view.is_secured(table, self.role).is_none()
                && (reads(table.oid, 0) || table.live_columns().all(|(n, _)| reads(table.oid, n + 1)))
        };
        sees(table)
            || self
                .view
                .line_of(table.oid)
                .iter()
                .any(|above| self.view.table(*above).is_some_and(|above| sees(above)))
    }
}
