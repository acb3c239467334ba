//! Hides row values in constraint violation errors. The error detail shows a row or key, which a role must not see if it may write
//! the table but not read all of it.

use sextant_catalog::{CatalogSnapshot, ObjectAddress, PrivilegeSet, Relation, TableInfo};
use sextant_values::{SqlError, sqlstate};

use super::PreparedPlan;
use super::task::Task;

/// The SQLSTATE class of integrity constraint violations.
const INTEGRITY: &str = "23";

impl PreparedPlan {
    /// Removes the detail from an error if it shows values that the statement's role may not read.
    pub(super) fn redact_error(&self, error: SqlError) -> SqlError {
        let target = if let Task::Change(change) = &self.task { Some(&*change.table) } else { None };
        redact_error(&self.view, self.role, target, error)
    }
}

/// Removes the detail from the error of a statement that writes to `target` if it shows values that `role` may not read.
#[cold]
pub(crate) fn redact_error(
    view: &CatalogSnapshot,
    role: u32,
    target: Option<&TableInfo>,
    error: SqlError,
) -> SqlError {
    let shows_values =
        error.sqlstate.starts_with(INTEGRITY) || error.sqlstate == sqlstate::CHECK_OPTION_VIOLATION;
    // An error with a context comes from a statement inside a routine, and was already filtered for the role that ran it.
    if !shows_values || error.context.is_some() {
        return error;
    }
    let named =
        || match view.find_relation(view.namespace(error.schema.as_deref()?)?, error.table.as_deref()?)? {
            Relation::Table(table) => Some(&**table),
            _ => None,
        };
    // For a foreign key error, prefer the statement's own table. The error always names the referencing
    // table, even if the displayed key comes from the referenced one.
    let table = if error.sqlstate == sqlstate::FOREIGN_KEY_VIOLATION {
        target.or_else(named)
    } else {
        named().or(target)
    };
    if table.is_none_or(|table| may_see(view, role, table)) { error } else { error.without_detail() }
}

/// Whether `role` may read every row and column of `table`, or of a table that it is a partition of.
fn may_see(view: &CatalogSnapshot, role: u32, table: &TableInfo) -> bool {
    let reads = |on: u32, part: usize| {
        view.privileges_on(role, ObjectAddress::Relation(on, part as i32)).contains(PrivilegeSet::SELECT)
    };
    let sees = |table: &TableInfo| {
        view.row_security_applies(table, role).is_none()
            && (reads(table.oid, 0) || table.live_columns().all(|(n, _)| reads(table.oid, n + 1)))
    };
    sees(table)
        || view
            .partition_ancestors(table.oid)
            .iter()
            .any(|above| view.table(*above).is_some_and(|above| sees(above)))
}
