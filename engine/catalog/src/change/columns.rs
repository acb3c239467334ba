//! Catalog changes for table columns.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::{Catalog, rows};
use crate::model::{ColumnInfo, Relation, TableInfo};
use crate::system_tables;

fn key(table: &TableInfo, n: usize) -> [Datum; 2] {
    [Datum::Oid(table.oid), Datum::Int2(n as i16 + 1)]
}

impl Catalog {
    /// Fails for a column that could not be loaded, because its type is a placeholder that must not be stored.
    fn require_column_loaded(&self, txn: &Transaction, table: &TableInfo, n: usize) -> SqlResult<()> {
        self.snapshot_for(Some(txn)).require_loaded(crate::DefinitionId::Column(table.oid, n))
    }

    /// Sets or clears NOT NULL on the given zero-based columns and returns the changed table. Before setting it, the caller
    /// validates the existing rows.
    pub async fn set_not_null(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        columns: &[usize],
        not_null: bool,
    ) -> SqlResult<Arc<TableInfo>> {
        let mut changed = table.clone();
        for n in columns {
            self.require_column_loaded(txn, table, *n)?;
            if !std::mem::replace(&mut changed.columns[*n].not_null, not_null) {
                // An earlier build, or an online rewrite, leaves the record of a dropped constraint behind.
                self.set_numbered_property(txn, (table.oid, n + 1), crate::objects::property::NOT_NULL, "")
                    .await?;
            }
            let row = rows::attribute(table.oid, *n, &changed.columns[*n]);
            self.replace(txn, 0, &key(table, *n), row).await?;
        }
        let changed = Arc::new(changed);
        self.put(txn, Relation::Table(changed.clone()));
        Ok(changed)
    }

    /// Sets or removes the DEFAULT of the zero-based column `n`. Returns the changed table.
    pub async fn set_default(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        n: usize,
        default: Option<String>,
    ) -> SqlResult<Arc<TableInfo>> {
        self.require_column_loaded(txn, table, n)?;
        let mut changed = table.clone();
        changed.columns[n].default = default;
        self.delete(txn, &system_tables::PG_ATTRDEF, 0, &key(table, n)).await?;
        let mut new = rows::column_rows(table.oid, n, &changed.columns[n]);
        self.replace(txn, 0, &key(table, n), new.remove(0)).await?;
        self.add(txn, new).await?;
        let changed = Arc::new(changed);
        self.put(txn, Relation::Table(changed.clone()));
        Ok(changed)
    }

    /// Appends a column and returns the changed table. Existing rows read the column's `missing` value.
    pub async fn add_column(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        column: ColumnInfo,
    ) -> SqlResult<Arc<TableInfo>> {
        let n = table.columns.len();
        let mut changed = table.clone();
        changed.columns.push(column);
        changed.store.record_added_column(txn.assign_id().await?);
        changed.layout = TableInfo::row_layout_for(&changed.columns);
        for index in &mut changed.indexes {
            *index = index.with_root_and_columns(index.store.tree.root, &changed.columns);
        }
        self.add(txn, rows::column_rows(table.oid, n, &changed.columns[n])).await?;
        self.replace(txn, 0, &[Datum::Oid(table.oid)], rows::table_pg_class_row(&changed)).await?;
        for index in &changed.indexes {
            self.put(txn, Relation::Index(index.clone()));
        }
        let changed = Arc::new(changed);
        self.put(txn, Relation::Table(changed.clone()));
        Ok(changed)
    }
}
