//! Hides row values in constraint violation errors. The error detail shows a row or key, which a role must not see if it may write
//! the table but not read all of it.

use sextant_catalog::{ObjectAddress, PrivilegeSet, Relation, TableInfo};
use sextant_values::{SqlError, sqlstate};

use super::PreparedPlan;
use super::task::Task;

/// The SQLSTATE class of integrity constraint violations.
const INTEGRITY: &str = "23";

impl PreparedPlan {
    /// Removes the detail from an error if it shows values that the statement's role may not read.
    #[cold]
    pub(super) fn redact_error(&self, error: SqlError) -> SqlError {
        let shows_values =
            error.sqlstate.starts_with(INTEGRITY) || error.sqlstate == sqlstate::CHECK_OPTION_VIOLATION;
        // An error with a context comes from a statement inside a routine, and was already filtered for the role that ran it.
        if !shows_values || error.context.is_some() {
            return error;
        }
        let own = if let Task::Change(change) = &self.task { Some(&*change.table) } else { None };
        let named = || match self
            .view
            .find_relation(self.view.namespace(error.schema.as_deref()?)?, error.table.as_deref()?)?
        {
            Relation::Table(table) => Some(&**table),
            _ => None,
        };
        // For a foreign key error, prefer the statement's own table. The error always names the referencing
        // table, even if the displayed key comes from the referenced one.
        let table = if error.sqlstate == sqlstate::FOREIGN_KEY_VIOLATION {
            own.or_else(named)
        } else {
            named().or(own)
        };
        if table.is_none_or(|table| self.may_see(table)) { error } else { error.without_detail() }
    }

    /// Whether the statement's role may read every row and column of `table`, or of a table that it is a partition of.
    fn may_see(&self, table: &TableInfo) -> bool {
        let reads = |on: u32, part: usize| {
            self.view
                .privileges_on(self.role, ObjectAddress::Relation(on, part as i32))
                .contains(PrivilegeSet::SELECT)
        };
        let sees = |table: &TableInfo| {
            self.view.row_security_applies(table, self.role).is_none()
                && (reads(table.oid, 0) || table.live_columns().all(|(n, _)| reads(table.oid, n + 1)))
        };
        sees(table)
            || self
                .view
                .partition_ancestors(table.oid)
                .iter()
                .any(|above| self.view.table(*above).is_some_and(|above| sees(above)))
    }
}
