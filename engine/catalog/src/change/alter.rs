//! Catalog changes for ALTER TABLE. The old and new catalog rows of the table are compared, and only the differences are written.
//! The table's data is rewritten if its stored bytes must change.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_tables::txn::{LockWait, TableLock, Transaction};
use sextant_values::{Datum, SqlResult, SqlType, key};

use super::rows::CatalogRow;
use super::{Catalog, name_taken, relations, rows};
use crate::broken::DefinitionId;
use crate::model::{Change, Relation, TableInfo};
use crate::objects::exclusion::validate_exclusion;
use crate::objects::index::IndexInfo;
use crate::objects::index_clauses::IndexClauses;

/// The identity of a catalog row: the system table's OID and the encoded key. It sorts deterministically.
pub(crate) type CatalogRowKey = (u32, Vec<u8>);

/// Returns the identity of a row and its key values in the system table's first index, which is unique.
pub(crate) fn catalog_row_key(row: &CatalogRow) -> (CatalogRowKey, Vec<Datum>) {
    let (def, row) = row;
    let values: Vec<Datum> =
        def.indexes[0].column_names.iter().map(|column| row[def.column_position(column)].clone()).collect();
    let mut bytes = Vec::new();
    // These keys consist only of numbers and names, so one type serves to encode all their values.
    values.iter().for_each(|value| key::encode(value, SqlType::INT8, Default::default(), &mut bytes));
    ((def.oid, bytes), values)
}

impl Catalog {
    /// Replaces the definition of a table, including its indexes and constraints, with `new`. Returns the changed table.
    pub async fn alter_table(
        &self,
        txn: &mut Transaction,
        old: &TableInfo,
        mut new: TableInfo,
    ) -> SqlResult<Arc<TableInfo>> {
        let old = &*Box::pin(self.lock_changed_indexes(txn, old, &mut new)).await?;
        let view = self.view(Some(txn));
        for (n, (before, after)) in old.columns.iter().zip(&new.columns).enumerate() {
            // The type of a broken column is a placeholder, which may be stored only once the column is dropped.
            let definition = DefinitionId::Column(old.oid, n);
            let stored = |column| rows::attribute(old.oid, n, column).1;
            if view.is_broken(definition) && !after.dropped && stored(before) != stored(after) {
                view.require_loaded(definition)?;
            }
        }
        let written = self
            .write_changes(txn, rows::all_table_rows(old, &view), rows::all_table_rows(&new, &view))
            .await;
        written.map_err(|error| name_taken(error, &new.name))?;
        for index in &old.indexes {
            let kept = new.indexes.iter().find(|other| other.oid == index.oid);
            // A rebuilt index may encode its keys differently, so that new ones miss the ranges that were read.
            if kept.is_none_or(|kept| kept.store.tree.root != index.store.tree.root) {
                self.system.on_index_drop(index.oid, old.oid);
            }
            if kept.is_none() {
                txn.drop_tree(index.store.tree).await?;
                self.drop_filenode(txn, index.oid).await?;
                self.change(txn, Change::Remove(index.oid));
            } else if kept.is_some_and(|kept| kept.store.tree != index.store.tree) {
                self.renew_filenode(txn, index.oid).await?;
            }
        }
        if new.store.tree != old.store.tree {
            self.renew_filenode(txn, old.oid).await?;
        }
        let is_exclusive = txn.has_recently_locked(&[(old.oid, TableLock::AccessExclusive)]);
        for index in &new.indexes {
            match old.indexes.iter().find(|before| before.oid == index.oid) {
                // Another transaction may be rebuilding it.
                Some(before) if !is_exclusive && Arc::ptr_eq(before, index) => continue,
                Some(before) if before.name != index.name => {
                    self.change(txn, Change::IndexName(index.oid, index.name.clone()));
                }
                _ => {}
            }
            self.put(txn, Relation::Index(index.clone()));
            // A column's new type may not accept its operator class or collation.
            let keep_fitting = |clauses: &mut IndexClauses| {
                *clauses = IndexClauses::from_stored(clauses.to_stored(), &index.columns);
            };
            self.edit_index_clauses(txn, index, &keep_fitting).await?;
        }
        let new = Arc::new(new);
        self.put(txn, Relation::Table(new.clone()));
        Ok(new)
    }

    /// Writes the difference between an object's old and new catalog rows.
    pub(super) async fn write_changes(
        &self,
        txn: &mut Transaction,
        before: Vec<CatalogRow>,
        after: Vec<CatalogRow>,
    ) -> SqlResult<()> {
        let by_place = |rows: Vec<CatalogRow>| -> BTreeMap<CatalogRowKey, CatalogRow> {
            rows.into_iter().map(|row| (catalog_row_key(&row).0, row)).collect()
        };
        let mut before = by_place(before);
        let mut added = Vec::new();
        let mut changed = Vec::new();
        for (at, row) in by_place(after) {
            match before.remove(&at) {
                None => added.push(row),
                Some(was) if was.1 != row.1 => changed.push(row),
                Some(_) => {}
            }
        }
        // Delete first, because an added row may reuse the name of a deleted one.
        for gone in before.into_values() {
            self.delete_row(txn, gone).await?;
        }
        for row in changed {
            self.replace_row(txn, row).await?;
        }
        self.add(txn, added).await
    }

    /// Returns the table `new` with empty trees, into which the caller copies the rows of `old`. The old trees are dropped when
    /// the transaction commits.
    pub async fn create_empty_copy(
        &self,
        txn: &mut Transaction,
        old: &TableInfo,
        mut new: TableInfo,
    ) -> SqlResult<TableInfo> {
        let view = self.view(Some(txn));
        view.require_writable(&new)?;
        new.require_key_privileges(&view, None)?;
        txn.record_truncation(relations(old))?;
        let tree = self.fresh_tree(txn, old.store.tree).await?;
        new.store = self.system.table(old.oid, tree);
        for index in &mut new.indexes {
            let tree = self.fresh_tree(txn, index.store.tree).await?;
            *index = index.with_root_and_columns(tree.root, &new.columns);
        }
        Ok(new)
    }

    /// Rebuilds the given indexes of a table in new trees, which also makes an invalid index valid. Each index is sorted within
    /// `memory` bytes. Fails with 23505 on duplicates.
    pub async fn rebuild_indexes(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        which: &[u32],
        memory: usize,
    ) -> SqlResult<()> {
        let mut changed = table.clone();
        for index in changed.indexes.iter_mut().filter(|index| which.contains(&index.oid)) {
            self.view(Some(txn)).require_loaded(DefinitionId::Index(index.oid))?;
            let tree = self.fresh_tree(txn, index.store.tree).await?;
            let entries = self.prepare_entry_kind(index.method, &index.columns).await?;
            let mut columns = index.columns.clone();
            if self.use_lexeme_texts(&mut columns).await? || entries != index.entries {
                // The new keys would miss the ranges that SERIALIZABLE readers lock in the old tree.
                txn.lock_table(table.oid, TableLock::AccessExclusive, LockWait::Block).await?;
            }
            let fresh = IndexInfo { entries, columns, ..IndexInfo::clone(index) }.with_storage(
                tree.root,
                &table.columns,
                self.view(Some(txn)).index_definition_clauses(index.oid),
            );
            // The validity of a partitioned table's index depends on the partitions' indexes.
            let valid = index.valid || table.partitioning.is_none();
            let fresh = IndexInfo { valid, ready: true, ..IndexInfo::clone(&fresh) };
            self.build_index(txn, table, &fresh, memory).await?;
            if fresh.exclusion.is_some() {
                validate_exclusion(txn, table, &fresh).await?;
            }
            *index = Arc::new(fresh);
        }
        self.alter_table(txn, table, changed).await?;
        Ok(())
    }

    /// Builds the indexes of a table returned by `create_empty_copy`, after its rows have been copied. Each index is sorted within
    /// `memory` bytes.
    pub async fn fill_indexes(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        memory: usize,
    ) -> SqlResult<()> {
        for index in &table.indexes {
            self.build_index(txn, table, index, memory).await?;
        }
        Ok(())
    }

    /// Like [`Catalog::fill_indexes`], for rows that were copied unchanged. As in PostgreSQL, an invalid index becomes valid,
    /// unless it has a constraint, which the rows may violate and which is not checked.
    pub async fn refill_indexes(
        &self,
        txn: &mut Transaction,
        table: &mut TableInfo,
        memory: usize,
    ) -> SqlResult<()> {
        for (n, index) in table.indexes.clone().iter().enumerate() {
            let mut built = IndexInfo::clone(index);
            built.store.unique &= index.valid;
            if !index.valid && !index.unique && index.exclusion.is_none() {
                (built.valid, built.ready) = (true, true);
                table.indexes[n] = Arc::new(built.clone());
            }
            if built.ready {
                self.build_index(txn, table, &built, memory).await?;
            }
        }
        Ok(())
    }
}
