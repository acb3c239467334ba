//! Copies the contents of a template database for CREATE DATABASE.
//!
//! The creating transaction writes everything into new trees, which are freed unless it commits. OIDs are preserved, and catalog
//! rows are copied unchanged except for the root pages of trees.

use std::collections::HashMap;
use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

use sextant_pages::btree::{Direction, Edit, Resume, Tree};
use sextant_pages::buffer::StepInterruption;
use sextant_redo::PageId;
use sextant_tables::table::{RowBatch, RowId, TableScan};
use sextant_tables::txn::{Transaction, TxnError};
use sextant_tables::yielding;
use sextant_values::row::has_large_values;
use sextant_values::{Datum, SqlResult};

use super::model::{Relation, TableInfo};
use super::{Catalog, CatalogSnapshot, bootstrap, packages, relation, stored};
use crate::objects::index::IndexInfo;
use crate::system_tables;
use crate::system_tables::SystemRow;

/// The root pages of a copied database.
#[derive(Debug, Clone, Copy)]
pub struct CopiedDatabase {
    /// The root page of the copy's pg_class.
    pub pg_class_root: PageId,
    /// The root page of the copy's sequence values.
    pub sequences_root: PageId,
}

impl Catalog {
    /// Like [`Catalog::copy_database`]. If this database has never had the files of extensions, as `template0`, the
    /// copy gets those of `creator`, which is the transaction's own database.
    pub async fn copy_database_with_packages(
        &self,
        txn: &mut Transaction,
        memory: usize,
        creator: &CatalogSnapshot,
    ) -> SqlResult<CopiedDatabase> {
        let view = self.view(None);
        // The transaction belongs to another database, so its snapshots keep no undo records of this one.
        let _snapshot = self.system.begin(txn.isolation()).snapshot();
        let mut roots = HashMap::new();
        for relation in view.relations() {
            if let Relation::Table(table) = relation
                && (!table.is_system() || system_tables::is_read_on_demand(table.oid))
            {
                self.copy_table(txn, table, memory, &mut roots).await?;
            }
        }
        let mut own = system_tables::per_database_tables(view.has_object_tables());
        own.extend(crate::replication_tables::ALL.into_iter().filter(|_| view.has_replication_tables()));
        own.extend(crate::objects::text_search::TABLES.into_iter().filter(|_| view.has_text_search_tables()));
        let of_format_28 = crate::objects::foreign_data::TABLES.into_iter().chain(packages::TABLES);
        own.extend(of_format_28.filter(|def| view.table(def.oid).is_some()));
        own.retain(|def| !system_tables::is_read_on_demand(def.oid));
        let tables = bootstrap::tables(txn, &own).await?;
        for table in tables.values() {
            roots.insert(table.oid, table.store.tree.root);
            roots.extend(table.indexes.iter().map(|index| (index.oid, index.store.tree.root)));
        }
        for def in own {
            let (Some(from), to) = (view.table(def.oid), &tables[&def.oid]) else { continue };
            for mut row in relation::scan(txn.unbounded_snapshot(), from).await? {
                if def.oid == system_tables::PG_CLASS.oid {
                    let oid = SystemRow { table: def, row: &row }.oid("oid");
                    if let Some(root) = roots.get(&oid) {
                        row[def.column_position("relroot")] = Datum::Int8(root.0 as i64);
                    }
                }
                relation::insert(txn, to, &row).await?;
                yielding::yield_if_due().await;
            }
        }
        if view.table(packages::PACKAGES.oid).is_none() && creator.table(packages::PACKAGES.oid).is_some() {
            copy_packages(txn, creator, &tables).await?;
        }
        let sequences = self.copy_sequences(txn).await?.root;
        Ok(CopiedDatabase { pg_class_root: roots[&system_tables::PG_CLASS.oid], sequences_root: sequences })
    }

    async fn copy_table(
        &self,
        txn: &mut Transaction,
        table: &Arc<TableInfo>,
        memory: usize,
        roots: &mut HashMap<u32, PageId>,
    ) -> SqlResult<()> {
        let tree = txn.create_tree_like(table.store.tree).await?;
        roots.insert(table.oid, tree.root);
        let mut copy = TableInfo { store: self.system.table(table.oid, tree), ..TableInfo::clone(table) };
        for index in &mut copy.indexes {
            let tree = txn.create_tree_like(tree).await?;
            roots.insert(index.oid, tree.root);
            *index = index.with_root_and_columns(tree.root, &table.columns);
        }
        copy_rows(txn, table, &copy).await?;
        txn.begin_statement();
        // Queries do not use an invalid index, and building it might fail.
        let valid = |index: &&Arc<IndexInfo>| index.valid;
        for index in copy.indexes.iter().filter(valid) {
            self.build_index(txn, &copy, index, memory).await?;
        }
        Ok(())
    }

    /// Copies the current value of every sequence into a new tree.
    async fn copy_sequences(&self, txn: &mut Transaction) -> SqlResult<Tree> {
        let (from, to) = (self.sequences.tree(), txn.create_tree().await?);
        let pool = self.system.pool();
        let mut next: Option<Bound<Vec<u8>>> = Some(Bound::Unbounded);
        while let Some(start) = next.take() {
            let read = || {
                let mut entries: Vec<(Vec<u8>, Vec<u8>)> = Vec::new();
                let start = match &start {
                    Bound::Included(key) => Bound::Included(key.as_slice()),
                    Bound::Excluded(key) => Bound::Excluded(key.as_slice()),
                    Bound::Unbounded => Bound::Unbounded,
                };
                let resume = from.scan_leaf(pool, start, Direction::Forward, &mut |key, value| {
                    entries.push((key.to_vec(), value.to_vec()));
                    ControlFlow::Continue(())
                })?;
                Ok::<_, StepInterruption>((entries, resume))
            };
            let (entries, resume) = pool.run(read).await.map_err(TxnError::from)?;
            for (key, value) in entries {
                let value = self.sequences.cached_next_value(&key).unwrap_or(value);
                let put = pool.write(|mtr| to.edit(mtr, &key, |_, _| Ok((Edit::Put(value.clone()), ()))));
                put.await.map_err(TxnError::from)?;
            }
            if let Resume::Continue(more) = resume {
                next = Some(more);
            }
        }
        Ok(to)
    }
}

/// Adds the files of the extensions in `from` to a new database, whose system tables are `catalog`.
async fn copy_packages(
    txn: &mut Transaction,
    from: &CatalogSnapshot,
    catalog: &HashMap<u32, TableInfo>,
) -> SqlResult<()> {
    let added = bootstrap::tables(txn, &packages::TABLES).await?;
    for (def, row) in bootstrap::describe(added.values()) {
        relation::insert(txn, &catalog[&def.oid], &row).await?;
    }
    let snapshot = txn.latest_snapshot();
    for oid in [packages::PACKAGES.oid, packages::SCRIPTS.oid] {
        let Some(table) = from.table(oid) else { continue };
        for row in relation::scan(snapshot.clone(), table).await? {
            relation::insert(txn, &added[&oid], &row).await?;
            yielding::yield_if_due().await;
        }
    }
    Ok(())
}

/// Copies rows and their out-of-line values byte for byte.
async fn copy_rows(txn: &mut Transaction, from: &TableInfo, to: &TableInfo) -> SqlResult<()> {
    let mut scan = TableScan::new(txn.unbounded_snapshot());
    let mut batch = RowBatch::new();
    while scan.next_batch(&from.store, &mut batch).await? {
        let first = to.store.allocate_row_ids(batch.len() as u64).await?;
        let mut rows = Vec::with_capacity(batch.len());
        for (n, (id, bytes)) in batch.iter().enumerate() {
            if has_large_values(bytes) {
                to.store.copy_values(RowId(first.0 + n as u64), (&from.store, id), &[bytes]).await?;
            }
            rows.push(stored::row_bytes(bytes));
        }
        to.store.insert_many(txn, first, &rows).await?;
        yielding::yield_if_due().await;
    }
    Ok(())
}
