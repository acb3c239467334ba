//! Gives a volume its object tables, and moves into them the rows that earlier formats stored in pg_description and pg_proc.
//!
//! A writer migrates while it opens the volume, before any session exists. One transaction covers all databases, so a crash leaves
//! the earlier format, and the next writer starts again.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use sextant_pages::space;
use sextant_redo::Lsn;
use sextant_tables::table::{RowBatch, RowId, TableScan};
use sextant_tables::txn::{Isolation, Transaction, TransactionAttachment, TransactionSystem, TxnError};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult};

use super::legacy;
use crate::change::catalog_row_key;
use crate::load::StoredCatalog;
use crate::races::lock_unchanged;
use crate::system_tables::{SystemRow, SystemTable, is_shared_table};
use crate::{CatalogSnapshot, TableInfo, bootstrap, relation, stored};

/// Makes replicas load the catalog again when the transaction commits.
struct CatalogChanged;

impl TransactionAttachment for CatalogChanged {
    fn changes_catalog(&self) -> bool {
        true
    }

    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        0
    }

    fn rollback_to(&mut self, _: usize) {}
}

/// Migrates all databases of the volume. `first` is the catalog of one of them, which must be loaded again afterwards.
pub(crate) async fn migrate(system: &Arc<TransactionSystem>, first: &StoredCatalog) -> SqlResult<()> {
    let mut txn = system.begin(Isolation::ReadCommitted);
    txn.attach(Box::new(CatalogChanged));
    txn.begin_statement();
    let (shared, own): (Vec<&'static SystemTable>, Vec<&'static SystemTable>) =
        super::ALL.into_iter().partition(|def| is_shared_table(def.oid));
    let shared = bootstrap::tables(&mut txn, &shared).await?;
    let mut moved = migrate_database(&mut txn, &first.view, &own, &shared).await?;
    for database in first.view.databases().filter(|database| database.catalog != first.root) {
        let other = StoredCatalog::load(system, database.catalog, None, first.view.query_layer()?).await?;
        moved += migrate_database(&mut txn, &other.view, &own, &shared).await?;
    }
    space::raise_format(system.pool(), space::FORMAT_WITH_OBJECT_TABLES).await.map_err(TxnError::from)?;
    txn.commit().await?;
    tracing::info!(moved, "migrated the system catalog to format 16");
    Ok(())
}

/// Migrates one database: creates the tables `own`, adds them and the `shared` tables to its pg_class, and
/// moves the legacy rows into them. Returns the number of rows moved.
async fn migrate_database(
    txn: &mut Transaction,
    view: &CatalogSnapshot,
    own: &[&'static SystemTable],
    shared: &HashMap<u32, TableInfo>,
) -> SqlResult<usize> {
    let own = bootstrap::tables(txn, own).await?;
    // Earlier builds could store two rows for one extension if two sessions installed it concurrently. Keep
    // the last row, as the loader does.
    let mut moved = BTreeMap::new();
    for host in legacy::HOSTS {
        let Some(table) = view.table(host.oid) else { continue };
        // The legacy rows of a shared table are all moved with the first database, so later databases find
        // none.
        for (id, values) in rows_with_ids(txn, table).await? {
            let Some(row) = legacy::upgrade(&SystemRow { table: host, row: &values }) else { continue };
            lock_unchanged(txn, table, id, &values).await?;
            table.store.delete(txn, id).await?;
            moved.insert(catalog_row_key(&row).0, row);
            yielding::yield_if_due().await;
        }
    }
    let count = moved.len();
    let described = bootstrap::describe(own.values().chain(shared.values()));
    for (def, values) in described.into_iter().chain(moved.into_values()) {
        let table = own.get(&def.oid).or(shared.get(&def.oid)).or(view.table(def.oid).map(AsRef::as_ref));
        let table = table.ok_or_else(|| {
            SqlError::corrupt(format!("system table {} is missing from the catalog", def.name))
        })?;
        relation::insert(txn, table, &values).await?;
        yielding::yield_if_due().await;
    }
    txn.begin_statement();
    Ok(count)
}

async fn rows_with_ids(txn: &mut Transaction, table: &TableInfo) -> SqlResult<Vec<(RowId, Vec<Datum>)>> {
    let mut scan = TableScan::new(txn.unbounded_snapshot());
    let (mut batch, mut rows) = (RowBatch::new(), Vec::new());
    while scan.next_batch(&table.store, &mut batch).await? {
        for (id, bytes) in batch.iter() {
            rows.push((id, stored::decode(table, id, bytes, |_| true).await?));
        }
    }
    Ok(rows)
}
