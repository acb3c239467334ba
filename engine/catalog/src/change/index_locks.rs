//! Orders the changes to an index by a lock on the index itself. ALTER INDEX does not lock the table, so a statement that has
//! locked only the table may hold an outdated name or outdated storage parameters.

use std::sync::Arc;

use sextant_tables::txn::{LockWait, TableLock, Transaction};
use sextant_values::{Datum, SqlResult};

use super::{Catalog, name_taken, rows};
use crate::model::Change;
use crate::system_tables::{PG_CLASS, PG_CONSTRAINT};
use crate::{IndexClauses, IndexInfo, TableInfo};

/// Returns the catalog rows that hold the name of an index.
fn named_rows(index: &IndexInfo) -> Vec<Vec<Datum>> {
    let all = rows::index_rows(index, &IndexClauses::default()).into_iter();
    all.filter(|(table, _)| [PG_CLASS.oid, PG_CONSTRAINT.oid].contains(&table.oid))
        .map(|(_, row)| row)
        .collect()
}

impl Catalog {
    /// Locks an index against ALTER INDEX, and returns it with its current name.
    pub(crate) async fn lock_index(
        &self,
        txn: &mut Transaction,
        index: &IndexInfo,
    ) -> SqlResult<Arc<IndexInfo>> {
        txn.lock_table(index.oid, TableLock::ShareUpdateExclusive, LockWait::Block).await?;
        Ok(self.view(Some(txn)).with_current_name(&Arc::new(index.clone())))
    }

    /// Locks the indexes for which a change of their table rewrites a row that ALTER INDEX writes too. Updates their names in
    /// `new`, and in the returned copy of `old`.
    pub(super) async fn lock_changed_indexes(
        &self,
        txn: &mut Transaction,
        old: &TableInfo,
        new: &mut TableInfo,
    ) -> SqlResult<Box<TableInfo>> {
        let mut old = Box::new(old.clone());
        for before in &mut old.indexes {
            let after = new.indexes.iter_mut().find(|after| after.oid == before.oid);
            if after
                .as_deref()
                .is_some_and(|after| Arc::ptr_eq(before, after) || named_rows(before) == named_rows(after))
            {
                continue;
            }
            let current = self.lock_index(txn, before).await?;
            if let Some(after) = after.filter(|after| after.name == before.name) {
                Arc::make_mut(after).name.clone_from(&current.name);
            }
            *before = current;
        }
        Ok(old)
    }

    /// Renames an index and the constraint that it backs. The caller has locked the index.
    pub async fn rename_index(&self, txn: &mut Transaction, index: &IndexInfo, to: &str) -> SqlResult<()> {
        let view = self.view(Some(txn));
        let clauses = view.index_definition_clauses(index.oid);
        let after = rows::index_rows(&IndexInfo { name: to.to_owned(), ..index.clone() }, clauses);
        let written = self.write_changes(txn, rows::index_rows(index, clauses), after).await;
        written.map_err(|error| name_taken(error, to))?;
        self.change(txn, Change::IndexName(index.oid, to.to_owned()));
        txn.begin_statement();
        Ok(())
    }
}
