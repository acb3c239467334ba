//! Saves the counts of updated and deleted rows when an engine stops, so that a table whose engine runs only briefly is still
//! analyzed. Inserts need no saving, because row ids count them. A crash or a change of writer loses the counts.

use std::cmp::Reverse;

use sextant_catalog::TableInfo;
use sextant_session::OpenDatabase;
use sextant_tables::txn::{Isolation, LockWait, TableLock, TxnError};
use sextant_values::SqlResult;

use super::background::allows_maintenance;

/// The most tables of a database whose counts are saved, which bounds the time of a stop. Those with the most changes come first.
const TABLES_MAX: usize = 1000;

/// Stores the counts of a database's tables in one transaction.
pub async fn save_change_counts(db: &OpenDatabase) -> SqlResult<()> {
    let view = db.catalog.view(None);
    let has_changed = |table: &TableInfo| {
        table.activity.change_count() > 0 && table.statistics.is_some() && allows_maintenance(table)
    };
    let mut changed: Vec<_> = view.tables_for_maintenance().filter(|table| has_changed(table)).collect();
    if changed.is_empty() {
        return Ok(());
    }
    changed.sort_by_cached_key(|table| Reverse(table.activity.change_count()));
    let (mut txn, mut saved) = (db.txns.begin(Isolation::ReadCommitted), Vec::new());
    for oid in changed.into_iter().take(TABLES_MAX).map(|table| table.oid) {
        match txn.lock_table(oid, TableLock::ShareUpdateExclusive, LockWait::NoWait).await {
            Err(TxnError::LockNotAvailable) => continue,
            other => other?,
        }
        txn.begin_statement();
        let Some(table) = db.catalog.view(Some(&mut txn)).table(oid).cloned() else { continue };
        let count = table.activity.change_count();
        db.catalog.put_change_count(&mut txn, &table, table.saved_change_count() + count).await?;
        saved.push((table, count));
    }
    txn.commit().await?;
    saved.iter().for_each(|(table, count)| table.activity.subtract_changes(*count));
    Ok(())
}
