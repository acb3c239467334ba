//! Indexes on partitioned tables.
//!
//! Such an index has no entries: it represents a matching index on every partition. It is valid only if each partition has a valid
//! matching index, because ON CONFLICT and foreign keys rely on that. CREATE INDEX ON ONLY leaves it invalid until ALTER INDEX ...
//! ATTACH PARTITION finds it complete.

use std::sync::Arc;

use sextant_catalog::stored_expr::{Renaming, rename};
use sextant_catalog::{IndexInfo, Relation, TableInfo};
use sextant_parser::ast::ObjectName;
use sextant_query::bind::undefined_table;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume::BoxFuture;

use crate::ddl::Ddl;
use crate::ddl::index::KeySpec;

impl Ddl<'_> {
    /// Creates a copy of a table's new index on each partition, unless ONLY was specified. Returns the updated table.
    pub(crate) async fn index_partitions(
        &mut self,
        table: Arc<TableInfo>,
        name: &str,
    ) -> SqlResult<Arc<TableInfo>> {
        let index = table.indexes.iter().find(|index| index.name == name);
        let Some(index) = index.filter(|_| !self.view().direct_partitions(table.oid).is_empty()) else {
            return Ok(table);
        };
        if self.only {
            return self.set_validity(&table, index.oid, false).await;
        }
        self.lock_tree(table.oid, TableLock::ShareRowExclusive).await?;
        for part in self.view().direct_partitions(table.oid) {
            self.copy_index_to_partition(&table, index, part).await?;
        }
        Ok(table)
    }

    /// Creates a copy of the parent's index on a partition and its subpartitions, unless a valid matching index exists.
    pub(crate) fn copy_index_to_partition<'s>(
        &'s mut self,
        parent: &'s TableInfo,
        index: &'s IndexInfo,
        mut table: Arc<TableInfo>,
    ) -> BoxFuture<'s, SqlResult<Arc<TableInfo>>> {
        Box::pin(async move {
            if self.view().matching_index(&table, parent, index).is_some() {
                return Ok(table);
            }
            let renamed = |text: &str| rename(text, Renaming::Table { from: &parent.name, to: &table.name });
            let key = KeySpec::like(&self.view(), index, parent, &renamed)?;
            if key.primary {
                if table.primary_key().is_some() {
                    return Err(super::create::several_primary_keys(&table.name));
                }
                let names: Vec<String> = key.columns.iter().map(|column| column.name.clone()).collect();
                table = self.set_columns_not_null(table, names.iter().map(String::as_str)).await?;
            }
            // ONLY applies just to the table that the statement names.
            let alone = std::mem::take(&mut self.only);
            let made = self.add_index(&table, key).await;
            self.only = alone;
            made
        })
    }

    /// Executes ALTER INDEX ... ATTACH PARTITION.
    pub(crate) async fn attach_index(&mut self, index: &IndexInfo, part: &ObjectName) -> SqlResult<()> {
        let own = match self.find(part)? {
            Some(Relation::Index(own)) => own,
            Some(other) => {
                let message = format!("\"{}\" is not an index", other.name().1);
                return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
            }
            None => return Err(undefined_table(part)),
        };
        self.lock_oid(index.table, TableLock::ShareUpdateExclusive).await?;
        self.lock_oid(own.table, TableLock::ShareUpdateExclusive).await?;
        let view = self.view();
        let (Some(parent), Some(table)) = (view.table(index.table), view.table(own.table)) else {
            return Err(undefined_table(part));
        };
        let message =
            format!("cannot attach index \"{}\" as a partition of index \"{}\"", own.name, index.name);
        if view.partition_parent(table.oid) != Some(parent.oid) {
            let detail = format!(
                "Index \"{}\" is not an index on any partition of table \"{}\".",
                own.name, parent.name
            );
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message).detail(detail));
        }
        if !view.matches_parent_index((table, &own), (parent, index)) {
            let plain = IndexInfo { primary: index.primary, ..(*own).clone() };
            if !view.matches_parent_index((table, &plain), (parent, index)) {
                let error = SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message);
                return Err(error.detail("The index definitions do not match."));
            }
            // A primary key and a plain unique index are not interchangeable here, so create an exact match.
            self.lock_tree(table.oid, TableLock::ShareRowExclusive).await?;
            self.copy_index_to_partition(parent, index, table.clone()).await?;
        }
        self.validate_upward(index.oid).await
    }

    /// Marks a partitioned index valid if every partition has a valid matching index, and then does the same for its parent index.
    async fn validate_upward(&mut self, mut oid: u32) -> SqlResult<()> {
        loop {
            let view = self.view();
            let Some(Relation::Index(index)) = view.relation(oid) else { return Ok(()) };
            if !index.valid {
                self.lock_oid(index.table, TableLock::ShareUpdateExclusive).await?;
                let Some(table) = self.view().table(index.table).cloned() else { return Ok(()) };
                if !self
                    .view()
                    .direct_partitions(table.oid)
                    .iter()
                    .all(|part| self.view().matching_index(part, &table, index).is_some())
                {
                    return Ok(());
                }
                self.set_validity(&table, oid, true).await?;
            }
            let Some(above) = view.partition_parent(oid) else { return Ok(()) };
            oid = above;
        }
    }

    async fn set_validity(
        &mut self,
        table: &TableInfo,
        index: u32,
        valid: bool,
    ) -> SqlResult<Arc<TableInfo>> {
        let mut changed = table.clone();
        for own in changed.indexes.iter_mut().filter(|own| own.oid == index) {
            Arc::make_mut(own).valid = valid;
        }
        self.db.catalog.alter_table(self.txn, table, changed).await
    }
}
