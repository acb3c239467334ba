//! Finds partitions by key and by OID in logarithmic time.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use sextant_values::{Datum, SqlType, compare};

use super::{
    PartitionBound, PartitionColumnMap, PartitionEntry, Partitions, Strategy, compare_to_range_bound,
};
use crate::snapshot::{LinkKind, Lookup};
use crate::{CatalogSnapshot, TableInfo, TriggerInfo};

/// The search structures of a [`Partitions`].
#[derive(Debug, Default)]
pub(crate) struct PartitionSearch {
    /// The listed values in ascending order, each with the position of its partition.
    values: OnceLock<Vec<(Datum, usize)>>,
    /// The positions of the hash partitions, by modulus and remainder.
    remainders: OnceLock<BTreeMap<u64, BTreeMap<u64, usize>>>,
    leaves: OnceLock<Vec<Arc<TableInfo>>>,
    linked_tables: OnceLock<BTreeSet<u32>>,
    row_triggers: Vec<Arc<TriggerInfo>>,
}

impl PartitionSearch {
    pub(super) fn new(view: &CatalogSnapshot, parent: u32, children: &[PartitionEntry]) -> PartitionSearch {
        let tables =
            view.partition_ancestors(parent).into_iter().chain(children.iter().map(|part| part.table.oid));
        let own = tables.flat_map(|oid| view.triggers_on(oid)).filter(|trigger| trigger.each_row);
        let below = children
            .iter()
            .filter_map(|part| part.subpartitions.as_deref())
            .flat_map(Partitions::row_triggers);
        let mut row_triggers: Vec<_> = own.chain(below).cloned().collect();
        row_triggers.sort_by_key(|trigger| trigger.oid);
        row_triggers.dedup_by_key(|trigger| trigger.oid);
        PartitionSearch { row_triggers, ..PartitionSearch::default() }
    }
}

fn nulls_last(a: &Datum, b: &Datum, ty: SqlType) -> Ordering {
    compare(a, b, ty).unwrap_or_else(|| a.is_null().cmp(&b.is_null()))
}

impl Partitions {
    /// Returns the position in `children` of the partition for a row with this key.
    pub fn position_for_key(&self, key: &[Datum]) -> Option<usize> {
        let by = &self.partitioning;
        let contains = |n: &usize| self.children.get(*n).is_some_and(|part| part.bound.contains(key, by));
        let found = match by.strategy {
            // The ranges do not overlap, so only the first one that ends after the key can contain it.
            Strategy::Range => {
                let ends_before = |part: &PartitionEntry| match &part.bound {
                    PartitionBound::Range(_, to) => compare_to_range_bound(key, to, &by.keys).is_ge(),
                    _ => false,
                };
                Some(self.children.partition_point(ends_before)).filter(contains)
            }
            Strategy::List => self.list_candidate(key).filter(contains),
            Strategy::Hash => self.hash_position(by.hash_of(key)),
        };
        found.or_else(|| self.default_position())
    }

    /// Returns the position in `children` of the default partition.
    pub fn default_position(&self) -> Option<usize> {
        self.children.len().checked_sub(1).filter(|n| self.children[*n].bound == PartitionBound::Default)
    }

    fn list_candidate(&self, key: &[Datum]) -> Option<usize> {
        let (key, ty) = (key.first()?, self.partitioning.keys.first()?.ty);
        let values = self.search.values.get_or_init(|| {
            let mut all = Vec::new();
            for (n, part) in self.children.iter().enumerate() {
                if let PartitionBound::In(values) = &part.bound {
                    all.extend(values.iter().map(|value| (value.clone(), n)));
                }
            }
            all.sort_by(|a, b| nulls_last(&a.0, &b.0, ty));
            all
        });
        values.get(values.partition_point(|(value, _)| nulls_last(value, key, ty).is_lt())).map(|(_, n)| *n)
    }

    fn hash_position(&self, hash: u64) -> Option<usize> {
        let by_modulus = self.search.remainders.get_or_init(|| {
            let mut all = BTreeMap::<u64, BTreeMap<u64, usize>>::new();
            for (n, part) in self.children.iter().enumerate() {
                if let PartitionBound::Hash { modulus, remainder } = part.bound {
                    all.entry(modulus.into()).or_default().insert(remainder.into(), n);
                }
            }
            all
        });
        by_modulus
            .iter()
            .find_map(|(modulus, positions)| positions.get(&hash.checked_rem(*modulus)?).copied())
    }

    /// Returns the tables that store the rows, at any level, in the order of their OIDs.
    pub fn leaves(&self) -> &[Arc<TableInfo>] {
        self.search.leaves.get_or_init(|| {
            let mut all: Vec<_> = self.leaf_partitions().into_iter().map(|(leaf, _)| leaf).collect();
            all.sort_by_key(|leaf| leaf.oid);
            all
        })
    }

    /// Returns the one of [`Partitions::leaves`] that has this OID.
    pub fn leaf(&self, oid: u32) -> Option<&Arc<TableInfo>> {
        let leaves = self.leaves();
        leaves.binary_search_by_key(&oid, |leaf| leaf.oid).ok().map(|n| &leaves[n])
    }

    /// Returns the row-level triggers that may fire for a leaf.
    pub fn row_triggers(&self) -> &[Arc<TriggerInfo>] {
        &self.search.row_triggers
    }

    /// Makes the plan that is being bound depend on the tables that foreign keys link to any partition.
    pub fn record_linked_tables(&self, view: &CatalogSnapshot) {
        let linked = self.search.linked_tables.get_or_init(|| {
            let referenced = self.leaves().iter().flat_map(|leaf| &leaf.foreign_keys).map(|key| key.parent);
            let referrers = |oid| view.links.targets(LinkKind::DeclaredReferrer, oid);
            referenced.chain(self.descendants().into_iter().flat_map(referrers)).collect()
        });
        linked.iter().for_each(|oid| Lookup::Relation(*oid).record());
    }

    fn descendants(&self) -> Vec<u32> {
        let (mut tables, mut levels) = (Vec::new(), vec![self]);
        while let Some(level) = levels.pop() {
            tables.extend(level.children.iter().map(|part| part.table.oid));
            levels.extend(level.children.iter().filter_map(|part| part.subpartitions.as_deref()));
        }
        tables
    }
}

impl TableInfo {
    /// Returns the positions of this table's columns in one of its partitions or child tables.
    pub fn column_map_to(&self, below: &TableInfo) -> PartitionColumnMap {
        let place = |(n, column): (usize, &crate::ColumnInfo)| match below.columns.get(n) {
            _ if column.dropped => None,
            Some(same) if !same.dropped && same.name == column.name => Some(n),
            _ => below.column_position(&column.name),
        };
        self.columns.iter().enumerate().map(place).collect()
    }
}
