//! Indexes on partitioned tables.
//!
//! Such an index has no entries: it represents a matching index on every partition. It is valid only if each partition has a valid
//! matching index, because ON CONFLICT and foreign keys rely on that. CREATE INDEX ON ONLY leaves it invalid until ALTER INDEX ...
//! ATTACH PARTITION finds it complete. Foreign partitions have no indexes, so they rule out unique ones.

use std::sync::Arc;

use sextant_catalog::stored_expr::{Renaming, rename};
use sextant_catalog::{CatalogSnapshot, IndexInfo, Property, Relation, TableInfo};
use sextant_parser::ast::ObjectName;
use sextant_query::bind::undefined_table;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;

use crate::ddl::Ddl;
use crate::ddl::index::KeySpec;

/// Returns an index of the parent table, other than `index`, to which a partition's index is attached.
fn other_parent_index<'p>(
    view: &CatalogSnapshot,
    own: (&TableInfo, &IndexInfo),
    (parent, index): (&'p TableInfo, &IndexInfo),
) -> Option<&'p Arc<IndexInfo>> {
    parent.indexes.iter().find(|other| other.oid != index.oid && view.is_attached(own, (parent, other)))
}

/// Fails if an index of a partitioned table enforces a constraint, which it cannot do for a foreign partition.
fn refuse_constraint_index(parent: &TableInfo, index: &IndexInfo, foreign: &TableInfo) -> SqlResult<()> {
    if !index.unique && index.exclusion.is_none() {
        return Ok(());
    }
    let message = format!(
        "partitioned table \"{}\" cannot have both a unique index and a foreign partition",
        parent.name
    );
    let detail =
        format!("Index \"{}\" cannot check the rows of foreign table \"{}\".", index.name, foreign.name);
    Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
        .detail(detail)
        .hint("Create the unique index on each local partition instead."))
}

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
        // Only plain indexes can be added to a table by several transactions at once.
        let mode = if index.constraint { TableLock::ShareRowExclusive } else { TableLock::Share };
        self.lock_tree(table.oid, mode).await?;
        for part in self.view().direct_partitions(table.oid) {
            self.copy_index_to_partition(&table, index, part).await?;
        }
        Ok(table)
    }

    /// Records the parent index to which a partition's index is attached.
    pub(crate) async fn set_parent_index(
        &mut self,
        own: &IndexInfo,
        parent: Option<&IndexInfo>,
    ) -> SqlResult<()> {
        let oid = parent.map_or(0, |parent| parent.oid).to_string();
        self.db.catalog.set_property(self.txn, (own.oid, 0), Property::ParentIndex, &oid).await
    }

    /// Attaches an equivalent unattached index of a partition to the parent's index, or else creates a copy on the partition and its
    /// subpartitions.
    pub(crate) fn copy_index_to_partition<'s>(
        &'s mut self,
        parent: &'s TableInfo,
        index: &'s IndexInfo,
        mut table: Arc<TableInfo>,
    ) -> BoxFuture<'s, SqlResult<Arc<TableInfo>>> {
        Box::pin(async move {
            if table.is_foreign {
                return refuse_constraint_index(parent, index, &table).map(|()| table);
            }
            let view = self.view();
            let can_attach = |own: &&Arc<IndexInfo>| {
                own.valid
                    && (own.constraint || !index.constraint)
                    && view.has_same_definition((&table, own), (parent, index))
                    && other_parent_index(&view, (&table, own), (parent, index)).is_none()
            };
            if let Some(own) = table.indexes.iter().filter(can_attach).min_by_key(|own| own.oid) {
                self.set_parent_index(own, Some(index)).await?;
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
            let made = made?;
            for own in made.indexes.iter().filter(|own| table.indexes.iter().all(|old| old.oid != own.oid)) {
                self.set_parent_index(own, Some(index)).await?;
            }
            Ok(made)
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
        self.lock_oid(own.table, TableLock::AccessShare).await?;
        self.lock_index(&own).await?;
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
        let refused = |detail: String| {
            Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message.clone()).detail(detail))
        };
        let is_other = |other: &Arc<IndexInfo>| {
            other.oid != own.oid && view.recorded_parent_index(other.oid) == Some(index.oid)
        };
        if view.is_attached((table, &own), (parent, index)) {
            return self.validate_upward(index.oid).await;
        } else if table.indexes.iter().any(is_other) {
            return refused(format!("Another index is already attached for partition \"{}\".", table.name));
        } else if other_parent_index(&view, (table, &own), (parent, index)).is_some() {
            return refused(format!("Index \"{}\" is already attached to another index.", own.name));
        } else if !view.has_same_definition((table, &own), (parent, index)) {
            let error = SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message);
            return Err(error.detail("The index definitions do not match."));
        } else if index.constraint && !own.constraint {
            // Dumps from release 0.2.0 attach a plain index to a parent index that backs a constraint. The
            // partition needs a constraint too, so copy the parent's index to it instead.
            self.lock_tree(table.oid, TableLock::ShareRowExclusive).await?;
            self.copy_index_to_partition(parent, index, table.clone()).await?;
        } else {
            self.set_parent_index(&own, Some(index)).await?;
        }
        self.validate_upward(index.oid).await
    }

    /// Marks a partitioned index valid if every partition has a valid attached index, and then does the same for its parent index.
    async fn validate_upward(&mut self, mut oid: u32) -> SqlResult<()> {
        loop {
            let view = self.view();
            let Some(Relation::Index(index)) = view.relation(oid) else { return Ok(()) };
            if !index.valid {
                self.lock_oid(index.table, TableLock::ShareUpdateExclusive).await?;
                let view = self.view();
                let Some(table) = view.table(index.table).cloned() else { return Ok(()) };
                let is_covered = |part: &Arc<TableInfo>| match part.is_foreign {
                    true => refuse_constraint_index(&table, index, part).is_ok(),
                    false => view.attached_index(part, &table, index).is_some(),
                };
                if !view.direct_partitions(table.oid).iter().all(is_covered) {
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
