//! A statement writes a table by the description that it began with. A function or trigger of it may change that description, and the
//! rows behind would be lost or miss an index: such a statement fails.

use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Catalog, CatalogView, IndexInfo, Overlay, TableInfo};

impl Catalog {
    /// To be called when a statement has written these tables of `before`; 55006 if its own transaction has remade one of them meanwhile.
    pub fn refuse_remade(
        &self,
        txn: &mut Transaction,
        before: &CatalogView,
        written: impl Iterator<Item = u32>,
    ) -> SqlResult<()> {
        if txn.attached::<Overlay>().is_none() {
            return Ok(());
        }
        let view = self.view(Some(txn));
        let is_remade = |then: &&TableInfo| {
            // Others may attach partitions meanwhile.
            let parts = view.children_of(then.oid);
            let is_divided_alike =
                parts == before.children_of(then.oid) || parts == self.view(None).children_of(then.oid);
            !is_divided_alike || view.table(then.oid).is_none_or(|now| !is_written_alike(then, now))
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

/// Whether rows that were written by one description are right by the other. An index that is not valid is somebody else's, who builds it
/// concurrently.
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
