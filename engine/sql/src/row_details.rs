//! Decides whether an error may show the values of a row. A role may be allowed to write a table but not to read all of it.

use sextant_catalog::{CatalogSnapshot, ObjectAddress, PrivilegeSet, TableInfo};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::Transaction;
use sextant_values::SqlError;

/// Adds the withheld row values to an error's DETAIL if `role` may read them, and otherwise discards them.
#[cold]
pub(crate) fn reveal_row_detail(view: &CatalogSnapshot, role: u32, error: SqlError) -> SqlError {
    error.reveal_row_detail(|oid| {
        view.is_superuser(role) || view.table(oid).is_some_and(|table| may_see(view, role, table))
    })
}

/// Like [`reveal_row_detail`], for the session's current role and the catalog that `txn` sees.
pub(crate) fn reveal_to_session(
    db: &OpenDatabase,
    ctx: &SessionContext,
    txn: Option<&Transaction>,
    error: SqlError,
) -> SqlError {
    reveal_row_detail(&db.catalog.snapshot_for(txn), ctx.role(), error)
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
