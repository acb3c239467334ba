//! Builds the visibility map of an index once index-only scans have fetched about as many rows as a build reads. The background work
//! is thus in proportion to the work that it saves.

use std::sync::Arc;

use sextant_catalog::{IndexInfo, TableInfo};
use sextant_session::OpenDatabase;
use sextant_tables::txn::{Isolation, LockWait, TableLock, TxnError};
use sextant_values::SqlResult;

use super::background::{allows_maintenance, giving_way};

/// No map is built for fewer fetched rows than this.
const FETCHED_ROWS_MIN: f64 = 1000.0;

/// Brings the stored maps up to date. Then builds the maps that are due, except those of tables that are locked against vacuum.
pub async fn build_due_visibility_maps(db: &Arc<OpenDatabase>) -> SqlResult<()> {
    let view = db.catalog.view(None);
    let tables: Vec<Arc<TableInfo>> = view.tables_for_maintenance().cloned().collect();
    for table in tables {
        table.store.restore_stored_visibility().await?;
    }
    let has_due = |table: &TableInfo| table.indexes.iter().any(|index| is_due(table, index));
    let due: Vec<u32> =
        view.tables_for_maintenance().filter(|table| has_due(table)).map(|table| table.oid).collect();
    for oid in due {
        let mut txn = db.txns.begin(Isolation::ReadCommitted);
        match txn.lock_table(oid, TableLock::ShareUpdateExclusive, LockWait::NoWait).await {
            Err(TxnError::LockNotAvailable) => continue,
            other => other?,
        }
        let Some(table) = db.catalog.view(None).table(oid).cloned() else { continue };
        for index in table.indexes.iter().filter(|index| is_due(&table, index)) {
            if let Some(covering) = table.covering_index(index) {
                let build = Box::pin(table.store.build_visibility_map(&covering));
                giving_way(&mut txn, oid, build).await.transpose()?;
            }
        }
    }
    Ok(())
}

fn is_due(table: &TableInfo, index: &IndexInfo) -> bool {
    let fetched = table.store.fetched_row_count(&index.store) as f64;
    fetched >= FETCHED_ROWS_MIN && fetched >= table.estimated_row_count() && allows_maintenance(table)
}
