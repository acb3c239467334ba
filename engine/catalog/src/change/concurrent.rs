//! Builds and drops indexes without blocking writers. An index is first registered, so that new writers maintain it, then filled,
//! and finally marked valid for queries. Dropping reverses these steps.

use std::sync::Arc;

use sextant_tables::table::{BuildError, Index};
use sextant_tables::txn::{Transaction, TxnError};
use sextant_values::SqlResult;

use super::{Catalog, NewIndex};
use crate::IndexClauses;
use crate::model::TableInfo;
use crate::objects::index::IndexInfo;

/// The default of `maintenance_work_mem`.
const DEFAULT_BUILD_MEMORY: usize = 64 << 20;

impl Catalog {
    /// Registers an empty index and returns its OID. After this transaction commits, writers maintain the index, but queries do
    /// not use it.
    pub async fn register_concurrent_index(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        new: NewIndex,
    ) -> SqlResult<u32> {
        self.register_concurrent_index_with_clauses(txn, table, (new, IndexClauses::default())).await
    }

    /// Like [`Catalog::register_concurrent_index`], and stores the index's clauses.
    pub async fn register_concurrent_index_with_clauses(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        (new, clauses): (NewIndex, IndexClauses),
    ) -> SqlResult<u32> {
        let index = self.new_index(txn, table, (new, &clauses), false).await?;
        self.register_index(txn, table, index.clone()).await?;
        self.set_index_clauses(txn, &index, clauses).await?;
        Ok(index.oid)
    }

    /// Indexes the rows written before the index was registered, and marks the index valid for queries once this transaction
    /// commits. No transaction may still be writing with an older table definition. Fails with 23505 on duplicates.
    pub async fn finish_concurrent_index(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        index: &IndexInfo,
    ) -> SqlResult<()> {
        self.finish_concurrent_index_within(txn, (table, index), DEFAULT_BUILD_MEMORY).await
    }

    /// Like [`Catalog::finish_concurrent_index`], with the memory in bytes that an index method may use.
    pub async fn finish_concurrent_index_within(
        &self,
        txn: &mut Transaction,
        (table, index): (&TableInfo, &IndexInfo),
        memory: usize,
    ) -> SqlResult<()> {
        self.require_owner_may_build(txn, table, index).await?;
        self.check_index_expressions(txn, table, index).await?;
        index.store.build_beside_writers(txn, &table.store, memory).await.map_err(|error| match error {
            BuildError::Txn(error) => error.into(),
            BuildError::Spill(error) => error,
        })?;
        if index.unique {
            // From now on, writers see all index entries and detect duplicates themselves. This pass finds duplicates written
            // earlier.
            match index.store.validate_uniqueness(txn, &table.store).await {
                Err(TxnError::UniqueViolation { row, .. }) => {
                    return Err(self.not_unique(txn, table, index, row).await);
                }
                other => other?,
            }
        }
        self.flag_index(txn, table, IndexInfo { valid: true, ..index.clone() }).await
    }

    /// Marks an index invalid, so that queries stop using it once this transaction commits. Writers still maintain it.
    pub async fn mark_index_invalid(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        index: &IndexInfo,
    ) -> SqlResult<()> {
        self.flag_index(txn, table, IndexInfo { valid: false, ..index.clone() }).await
    }

    /// Marks a failed or soon to be dropped index as not ready, so that writers stop maintaining it. The index remains until it is
    /// dropped.
    pub async fn mark_index_not_ready(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        index: &IndexInfo,
    ) -> SqlResult<()> {
        self.flag_index(txn, table, IndexInfo { ready: false, ..index.clone() }).await
    }

    /// Swaps the storage of two indexes that have the same keys.
    pub async fn swap_index_storage(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        one: &IndexInfo,
        other: &IndexInfo,
    ) -> SqlResult<()> {
        let mut changed = table.clone();
        for index in &mut changed.indexes {
            let from = match index.oid {
                oid if oid == one.oid => other,
                oid if oid == other.oid => one,
                _ => continue,
            };
            let taken = IndexInfo {
                entries: from.entries,
                columns: from.columns.clone(),
                store: Index { oid: index.oid, tree: index.store.tree, ..from.store.clone() },
                ..IndexInfo::clone(index)
            };
            let taken = taken.with_root_and_columns(from.store.tree.root, &table.columns);
            *index = Arc::new(IndexInfo { valid: from.valid, ready: from.ready, ..IndexInfo::clone(&taken) });
        }
        self.alter_table(txn, table, changed).await?;
        Ok(())
    }

    async fn flag_index(&self, txn: &mut Transaction, table: &TableInfo, index: IndexInfo) -> SqlResult<()> {
        let mut changed = table.clone();
        changed.indexes.retain(|other| other.oid != index.oid);
        changed.indexes.push(Arc::new(index));
        changed.indexes.sort_by_key(|i| (!i.primary, i.oid));
        self.alter_table(txn, table, changed).await?;
        Ok(())
    }
}
