//! Detects a table whose definition changed while a statement was writing to it.
//!
//! A statement writes with the table definition that it started with. If one of its functions or triggers alters the table, later
//! rows could be lost or miss an index, so the statement fails.

use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Catalog, CatalogSnapshot, IndexInfo, Overlay, TableInfo};

impl Catalog {
    /// Fails with 55006 if the transaction has restructured one of the `written` tables since the snapshot `before`. Call it after
    /// a statement has written those tables.
    pub fn check_not_altered_in_use(
        &self,
        txn: &mut Transaction,
        before: &CatalogSnapshot,
        written: impl Iterator<Item = u32>,
    ) -> SqlResult<()> {
        if txn.attached::<Overlay>().is_none() {
            return Ok(());
        }
        let view = self.view(Some(txn));
        let is_remade = |then: &&TableInfo| {
            // Other transactions may attach partitions concurrently, so the latest committed partition list
            // is accepted too.
            let parts = view.partition_children(then.oid);
            let is_divided_alike = parts == before.partition_children(then.oid)
                || parts == self.view(None).partition_children(then.oid);
            let lost_in = |later: &CatalogSnapshot| {
                before.row_types_with_lost_fields(later, before.field_types(then.oid))
            };
            let has_dropped_field = lost_in(&view).iter().any(|oid| !lost_in(&self.view(None)).contains(oid));
            !is_divided_alike
                || has_dropped_field
                || view.table(then.oid).is_none_or(|now| !is_written_alike(then, now))
        };
        let Some(table) = written.filter_map(|oid| before.table(oid)).map(|table| &**table).find(is_remade)
        else {
            return Ok(());
        };
        let message = format!(
            "cannot change \"{}\" because it is being used by active queries in this session",
            table.name
        );
        Err(SqlError::new(sqlstate::OBJECT_IN_USE, message))
    }
}

/// Whether rows written with the definition `then` are still correct under `now`. Invalid indexes are ignored, because another
/// transaction is building them concurrently.
fn is_written_alike(then: &TableInfo, now: &TableInfo) -> bool {
    let was_there = |index: &IndexInfo| then.indexes.iter().any(|known| known.store.tree == index.store.tree);
    let rules = |table: &TableInfo| {
        let filled = table.columns.iter().filter(|column| column.not_null).count();
        (table.columns.len(), filled, table.checks.len(), table.foreign_keys.len())
    };
    now.store.tree == then.store.tree
        && rules(now) == rules(then)
        && now.indexes.iter().all(|index| !index.valid || was_there(index))
}
