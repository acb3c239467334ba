//! Table inheritance, in which the rows of child tables also count as rows of their parents.
//!
//! A table with child tables is read and modified like a partitioned table, except that it also holds rows itself and rows never
//! move between tables. `pg_inherits` has one row per parent, without the bound that a partition's row has.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use sextant_pages::space;
use sextant_tables::txn::TxnError;
use sextant_values::SqlResult;

use super::{PartitionBound, PartitionEntry, Partitioning, Partitions, Strategy};
use crate::Catalog;
use crate::model::{CatalogSnapshot, TableInfo};
use crate::snapshot::LinkKind;

impl CatalogSnapshot {
    /// Returns the direct child tables of a table, oldest first.
    pub fn child_tables_of(&self, table: u32) -> Vec<Arc<TableInfo>> {
        self.linked(LinkKind::Child, table).filter_map(|oid| self.table(oid)).cloned().collect()
    }

    /// Returns the direct partitions and child tables of a table, which inherit its columns.
    pub fn partitions_and_children(&self, table: u32) -> Vec<Arc<TableInfo>> {
        let mut followers = self.direct_partitions(table);
        followers.extend(self.child_tables_of(table));
        followers
    }

    /// Returns a table and all its partitions or child tables at every level, each once, parents first.
    pub fn table_and_descendants(&self, table: u32) -> Vec<u32> {
        let (mut all, mut seen) = (vec![table], HashSet::from([table]));
        let mut next = 0;
        while let Some(oid) = all.get(next) {
            all.extend(
                self.partitions_and_children(*oid).iter().map(|one| one.oid).filter(|oid| seen.insert(*oid)),
            );
            next += 1;
        }
        all
    }

    /// Returns the tables from which a table inherits columns, as a partition or as a child table.
    pub fn parents_of(&self, table: &TableInfo) -> Vec<Arc<TableInfo>> {
        let of = table.partition_of.iter().map(|of| of.parent);
        of.chain(table.inherits.iter().copied()).filter_map(|oid| self.table(oid)).cloned().collect()
    }

    /// Whether a table inherits the named column from a parent, as a partition or as a child table.
    pub fn is_inherited_column(&self, table: &TableInfo, column: &str) -> bool {
        self.parents_of(table).iter().any(|parent| parent.column_position(column).is_some())
    }

    /// Whether a table defines the named column locally, whether or not it also inherits it.
    pub fn is_local_column(&self, table: &TableInfo, name: &str) -> bool {
        let is_merged = table.column_position(name).is_some_and(|n| table.columns[n].merged);
        is_merged && table.partition_of.is_none() || !self.is_inherited_column(table, name)
    }

    /// Returns the number of parents from which a table inherits the named CHECK constraint.
    pub fn check_constraint_parent_count(&self, table: &TableInfo, name: &str) -> usize {
        let gives =
            |parent: &&Arc<TableInfo>| parent.checks.iter().any(|check| check.name == name && !check.alone);
        self.parents_of(table).iter().filter(gives).count()
    }

    /// Whether a table defines the named CHECK constraint locally, whether or not it also inherits it.
    pub fn is_local_check(&self, table: &TableInfo, name: &str) -> bool {
        let is_merged = table.checks.iter().any(|check| check.name == name && check.merged);
        is_merged && table.partition_of.is_none() || self.check_constraint_parent_count(table, name) == 0
    }

    /// Returns the partitions or child tables that hold a table's rows, or `None` if only the table itself does.
    pub fn expand_hierarchy(&self, table: &Arc<TableInfo>) -> Option<Arc<Partitions>> {
        self.expand_hierarchy_except(table, &|_| false)
    }

    /// Like [`CatalogSnapshot::expand_hierarchy`], without the child tables for which `is_hidden` returns true.
    pub fn expand_hierarchy_except(
        &self,
        table: &Arc<TableInfo>,
        is_hidden: &dyn Fn(&TableInfo) -> bool,
    ) -> Option<Arc<Partitions>> {
        if table.partitioning.is_some() {
            return self.partitions(table);
        }
        let (mut all, mut seen) = (vec![table.clone()], BTreeSet::new());
        let mut next = 0;
        while let Some(one) = all.get(next) {
            for child in self.child_tables_of(one.oid) {
                if !is_hidden(&child) && child.oid != table.oid && seen.insert(child.oid) {
                    all.push(child);
                }
            }
            next += 1;
        }
        if all.len() == 1 {
            return None;
        }
        let part = |own: Arc<TableInfo>| {
            let columns = table.column_map_to(&own);
            PartitionEntry {
                table: own,
                bound: PartitionBound::Default,
                column_map: columns,
                subpartitions: None,
            }
        };
        let partitioning = Arc::new(Partitioning { strategy: Strategy::List, keys: Vec::new() });
        let parts: Vec<_> = all.into_iter().map(part).collect();
        Some(self.with_search(Partitions {
            parent_table: table.clone(),
            partitioning,
            children: parts,
            is_inheritance: true,
            load_error: None,
        }))
    }
}

impl Catalog {
    /// Raises the volume format to exclude builds without table inheritance. Call it before creating the first child table.
    pub async fn enable_inheritance(&self) -> SqlResult<()> {
        let raised = space::raise_format(self.system.pool(), space::FORMAT_WITH_TEXT_SEARCH).await;
        Ok(raised.map_err(TxnError::from)?)
    }
}
