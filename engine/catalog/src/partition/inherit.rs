//! Tables that inherit others: rows of theirs are rows of these, too.
//!
//! A table with heirs is read and changed as a partitioned one is, but that it is one of its own parts, and that rows stay where they
//! are. `pg_inherits` has a row for each parent; without a bound, which partitions have.

use std::collections::HashSet;
use std::sync::Arc;

use sextant_pages::space;
use sextant_tables::txn::TxnError;
use sextant_values::SqlResult;

use super::{Part, PartitionBound, Partitioning, Partitions, Strategy};
use crate::Catalog;
use crate::model::{CatalogView, TableInfo};

impl CatalogView {
    /// The tables that inherit a table directly, the oldest first.
    pub fn heirs_of(&self, table: u32) -> Vec<Arc<TableInfo>> {
        self.heirs.get(&table).into_iter().flatten().filter_map(|oid| self.table(*oid)).cloned().collect()
    }

    /// The tables whose columns follow those of a table: its partitions, or its heirs.
    pub fn followers_of(&self, table: u32) -> Vec<Arc<TableInfo>> {
        let mut followers = self.parts_of(table);
        followers.extend(self.heirs_of(table));
        followers
    }

    /// A table, then its partitions or heirs at every level, each once, parents first.
    pub fn with_descendants(&self, table: u32) -> Vec<u32> {
        let (mut all, mut seen) = (vec![table], HashSet::from([table]));
        let mut next = 0;
        while let Some(oid) = all.get(next) {
            all.extend(self.followers_of(*oid).iter().map(|one| one.oid).filter(|oid| seen.insert(*oid)));
            next += 1;
        }
        all
    }

    /// The tables that a table has columns of.
    pub fn parents_of(&self, table: &TableInfo) -> Vec<Arc<TableInfo>> {
        let of = table.partition_of.iter().map(|of| of.parent);
        of.chain(table.inherits.iter().copied()).filter_map(|oid| self.table(oid)).cloned().collect()
    }

    /// Whether a column is one of a table that this one inherits, or is a partition of.
    pub fn is_inherited(&self, table: &TableInfo, column: &str) -> bool {
        self.parents_of(table).iter().any(|parent| parent.column(column).is_some())
    }

    /// Whether a table has defined a column itself, whatever it inherits.
    pub fn is_own_column(&self, table: &TableInfo, name: &str) -> bool {
        let is_merged = table.column(name).is_some_and(|n| table.columns[n].merged);
        is_merged && table.partition_of.is_none() || !self.is_inherited(table, name)
    }

    /// From how many parents a table has a condition.
    pub fn parents_with_check(&self, table: &TableInfo, name: &str) -> usize {
        let gives =
            |parent: &&Arc<TableInfo>| parent.checks.iter().any(|check| check.name == name && !check.alone);
        self.parents_of(table).iter().filter(gives).count()
    }

    /// Whether a table has defined a condition itself, whatever it inherits.
    pub fn is_own_check(&self, table: &TableInfo, name: &str) -> bool {
        let is_merged = table.checks.iter().any(|check| check.name == name && check.merged);
        is_merged && table.partition_of.is_none() || self.parents_with_check(table, name) == 0
    }

    /// A table with those that its rows lie in, if there are others than itself.
    pub fn spread(&self, table: &Arc<TableInfo>) -> Option<Arc<Partitions>> {
        if table.partitioning.is_some() {
            return self.partitions(table);
        }
        let mut all = vec![table.clone()];
        let mut next = 0;
        while let Some(one) = all.get(next) {
            for heir in self.heirs_of(one.oid) {
                if !all.iter().any(|known| known.oid == heir.oid) {
                    all.push(heir);
                }
            }
            next += 1;
        }
        if all.len() == 1 {
            return None;
        }
        let part = |own: Arc<TableInfo>| {
            let place = |column: &crate::ColumnInfo| {
                if column.dropped { None } else { own.column(&column.name) }
            };
            let columns = table.columns.iter().map(place).collect();
            Part { table: own, bound: PartitionBound::Default, columns, below: None }
        };
        let partitioning = Arc::new(Partitioning { strategy: Strategy::List, keys: Vec::new() });
        let parts = all.into_iter().map(part).collect();
        Some(Arc::new(Partitions {
            table: table.clone(),
            partitioning,
            parts,
            inherited: true,
            broken: None,
        }))
    }
}

impl Catalog {
    /// Before the first table that inherits, builds that know none are shut out.
    pub async fn allow_heirs(&self) -> SqlResult<()> {
        let raised = space::raise_format(self.system.pool(), space::WITH_WORDS).await;
        Ok(raised.map_err(TxnError::from)?)
    }
}
