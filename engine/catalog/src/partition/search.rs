//! Finds partitions by key and by OID in logarithmic time.
//!
//! All fields of [`Partitions`] are public and released, so its search structures are kept with its parent table. They must not
//! own a table, because that could form a cycle of references.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock, Weak};

use sextant_resources::sync::RwLock;
use sextant_values::{Datum, SqlType, compare};

use super::{
    PartitionBound, PartitionColumnMap, PartitionEntry, Partitions, Strategy, compare_to_range_bound,
};
use crate::objects::index_version::depend_on_rules;
use crate::snapshot::{LinkKind, Lookup};
use crate::{CatalogSnapshot, TableInfo, TriggerInfo};

/// The search structures of a [`Partitions`].
#[derive(Debug, Default)]
struct PartitionSearch {
    /// The listed values in ascending order, each with the position of its partition.
    values: OnceLock<Vec<(Datum, usize)>>,
    /// The positions of the hash partitions, by modulus and remainder.
    remainders: OnceLock<BTreeMap<u64, BTreeMap<u64, usize>>>,
    /// The OIDs of the leaves in ascending order, each with the position of the partition that is or contains it.
    leaves: OnceLock<Arc<[(u32, usize)]>>,
    linked_tables: OnceLock<BTreeSet<u32>>,
    row_triggers: Arc<[Arc<TriggerInfo>]>,
    foreign_leaves: OnceLock<Vec<u32>>,
    has_stateful_checks: OnceLock<bool>,
    has_outdated_placement: bool,
}

/// The search structures of the hierarchies below one table.
#[derive(Debug, Default)]
pub(crate) struct PartitionSearches(RwLock<Searches>);

#[derive(Debug, Default)]
struct Searches {
    /// The weak reference keeps the address from being reused.
    by_address: BTreeMap<usize, (Weak<Partitions>, PartitionSearch)>,
    /// The number of entries at which those of dropped hierarchies are removed.
    sweep_at: usize,
}

impl CatalogSnapshot {
    /// Gives a new hierarchy its search structures.
    pub(super) fn with_search(&self, of: Partitions) -> Arc<Partitions> {
        let children = of.children.iter().map(|part| part.table.oid);
        let tables = self.partition_ancestors(of.parent_table.oid).into_iter().chain(children);
        let own = tables.flat_map(|oid| self.triggers_on(oid)).filter(|trigger| trigger.each_row);
        let mut row_triggers: Vec<Arc<TriggerInfo>> = own.cloned().collect();
        for below in of.children.iter().filter_map(|part| part.subpartitions.as_deref()) {
            row_triggers.extend_from_slice(&below.row_triggers());
        }
        row_triggers.sort_by_key(|trigger| trigger.oid);
        row_triggers.dedup_by_key(|trigger| trigger.oid);
        let search = PartitionSearch {
            row_triggers: row_triggers.into(),
            has_outdated_placement: self.has_outdated_placement(&of.parent_table),
            ..PartitionSearch::default()
        };

        let of = Arc::new(of);
        let mut all = of.parent_table.activity.partition_searches.0.write();
        if all.by_address.len() >= all.sweep_at {
            all.by_address.retain(|_, (hierarchy, _)| hierarchy.strong_count() > 0);
            all.sweep_at = 2 * all.by_address.len();
        }
        all.by_address.insert(Arc::as_ptr(&of).addr(), (Arc::downgrade(&of), search));
        drop(all);
        of
    }
}

fn nulls_last(a: &Datum, b: &Datum, ty: SqlType) -> Ordering {
    compare(a, b, ty).unwrap_or_else(|| a.is_null().cmp(&b.is_null()))
}

impl Partitions {
    /// Calls `f` with the search structures, which are temporary if the catalog has not built this hierarchy. Calls must not nest.
    fn search<T>(&self, f: impl FnOnce(&PartitionSearch) -> T) -> T {
        let all = self.parent_table.activity.partition_searches.0.read();
        match all.by_address.get(&std::ptr::from_ref(self).addr()) {
            Some((_, search)) => f(search),
            None => f(&PartitionSearch::default()),
        }
    }

    /// Whether the existing rows with a key are certainly in the partition that the bounds give for it.
    pub fn can_prune(&self) -> bool {
        let is_outdated =
            depend_on_rules(&self.partitioning.keys) && self.search(|search| search.has_outdated_placement);
        self.load_error.is_none() && !is_outdated
    }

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
            Strategy::List => self.search(|search| self.list_candidate(search, key)).filter(contains),
            Strategy::Hash => {
                let hash = by.hash_of(key);
                self.search(|search| self.hash_position(search, hash))
            }
        };
        found.or_else(|| self.default_position())
    }

    /// Returns the position in `children` of the default partition.
    pub fn default_position(&self) -> Option<usize> {
        self.children.len().checked_sub(1).filter(|n| self.children[*n].bound == PartitionBound::Default)
    }

    fn list_candidate(&self, search: &PartitionSearch, key: &[Datum]) -> Option<usize> {
        let (key, ty) = (key.first()?, self.partitioning.keys.first()?.ty);
        let values = search.values.get_or_init(|| {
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

    fn hash_position(&self, search: &PartitionSearch, hash: u64) -> Option<usize> {
        let by_modulus = search.remainders.get_or_init(|| {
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

    fn leaf_positions(&self) -> Arc<[(u32, usize)]> {
        let build = || {
            let mut all = Vec::new();
            for (n, part) in self.children.iter().enumerate() {
                match &part.subpartitions {
                    None => all.push((part.table.oid, n)),
                    Some(below) => all.extend(below.leaf_partitions().iter().map(|(leaf, _)| (leaf.oid, n))),
                }
            }
            all.sort_unstable();
            Arc::<[(u32, usize)]>::from(all)
        };
        self.search(|search| search.leaves.get_or_init(build).clone())
    }

    /// Returns the tables that store the rows, at any level, in the order of their OIDs.
    pub fn leaves(&self) -> Vec<Arc<TableInfo>> {
        let mut all: Vec<_> = self.leaf_partitions().into_iter().map(|(leaf, _)| leaf).collect();
        all.sort_by_key(|leaf| leaf.oid);
        all
    }

    pub fn leaf_count(&self) -> usize {
        self.leaf_positions().len()
    }

    /// Returns every `step`th of [`Partitions::leaves`], from the last to the first.
    pub fn sample_leaves(&self, step: usize) -> Vec<&Arc<TableInfo>> {
        self.leaf_positions()
            .iter()
            .rev()
            .step_by(step.max(1))
            .filter_map(|(oid, _)| self.leaf(*oid))
            .collect()
    }

    /// Returns the one of [`Partitions::leaves`] that has this OID.
    pub fn leaf(&self, oid: u32) -> Option<&Arc<TableInfo>> {
        let leaves = self.leaf_positions();
        let (_, position) = leaves[leaves.binary_search_by_key(&oid, |(oid, _)| *oid).ok()?];
        let part = &self.children[position];
        part.subpartitions.as_ref().map_or(Some(&part.table), |below| below.leaf(oid))
    }

    /// Returns those of [`Partitions::leaves`] that are foreign tables.
    pub fn foreign_leaves(&self) -> Vec<Arc<TableInfo>> {
        let build = || self.leaves().iter().filter(|leaf| leaf.is_foreign).map(|leaf| leaf.oid).collect();
        let oids = self.search(|search| search.foreign_leaves.get_or_init(build).clone());
        oids.into_iter().filter_map(|oid| self.leaf(oid).cloned()).collect()
    }

    /// Returns the row-level triggers that may fire for a leaf.
    pub fn row_triggers(&self) -> Arc<[Arc<TriggerInfo>]> {
        self.search(|search| search.row_triggers.clone())
    }

    /// Whether a CHECK constraint that the parent lacks may use the session's state. `None` until the binder has recorded it.
    pub fn has_stateful_checks(&self) -> Option<bool> {
        self.search(|search| search.has_stateful_checks.get().copied())
    }

    pub fn record_stateful_checks(&self, has_any: bool) {
        self.search(|search| _ = search.has_stateful_checks.set(has_any));
    }

    /// Makes the plan that is being bound depend on the tables that foreign keys link to any partition.
    pub fn record_linked_tables(&self, view: &CatalogSnapshot) {
        let build = || {
            let leaves = self.leaves();
            let referenced = leaves.iter().flat_map(|leaf| &leaf.foreign_keys).map(|key| key.parent);
            let referrers = |oid| view.links.targets(LinkKind::DeclaredReferrer, oid);
            referenced.chain(self.descendants().into_iter().flat_map(referrers)).collect::<BTreeSet<u32>>()
        };
        self.search(|search| {
            search.linked_tables.get_or_init(build).iter().for_each(|oid| Lookup::Relation(*oid).record())
        });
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
