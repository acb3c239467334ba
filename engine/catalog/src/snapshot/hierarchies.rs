//! Caches the partition hierarchies of a snapshot, so that a statement need not list the partitions.
//!
//! Invariant: a change to a partition renews the stamps and the caches of all its ancestors. A plan therefore depends on every
//! partition by looking up the partitioned table alone.

use std::sync::Arc;

use sextant_resources::sync::Mutex;

use super::validity::without_recording;
use super::{CatalogSnapshot, LinkKind, Lookup};
use crate::{Partitions, Relation, TableInfo};

/// A hierarchy, and the stamp of the whole snapshot that it was built from.
type Stamped = (u64, Arc<Partitions>);

/// A table's hierarchy without and with the partitions whose detach is pending. Snapshots share it until it is renewed.
#[derive(Debug, Default)]
pub(super) struct HierarchyCache([Mutex<Option<Stamped>>; 2]);

impl CatalogSnapshot {
    pub fn default_partition_oid(&self, table: u32) -> Option<u32> {
        Lookup::Relation(table).record();
        self.links.targets(LinkKind::DefaultPartition, table).next()
    }

    /// Returns a table and the partitioned tables below it.
    pub(crate) fn partitioned_levels(&self, table: u32) -> Vec<u32> {
        Lookup::Relation(table).record();
        let (mut levels, mut next) = (vec![table], 0);
        while let Some(level) = levels.get(next).copied() {
            levels.extend(
                self.links.targets(LinkKind::PartitionedPartition, level).filter(|oid| *oid != table),
            );
            next += 1;
        }
        levels
    }

    /// Invalidates the plans and hierarchies that contain a relation.
    pub(super) fn touch_relation(&mut self, mut oid: u32) {
        // The parents in a damaged catalog may form a cycle.
        for _ in 0..=self.relations.len() {
            self.stamps.touch(Lookup::Relation(oid));
            let (is_partitioned, parent) = match self.relations.get(&oid) {
                Some(Relation::Table(table)) => {
                    (table.partitioning.is_some(), table.partition_of.as_ref().map(|of| of.parent))
                }
                _ => (false, None),
            };
            match is_partitioned {
                true => self.hierarchies.insert(oid, Arc::default()),
                false => self.hierarchies.remove(&oid),
            };
            let Some(parent) = parent else { return };
            oid = parent;
        }
    }

    pub(crate) fn cached_partitions(
        &self,
        table: &Arc<TableInfo>,
        with_pending: bool,
    ) -> Option<Arc<Partitions>> {
        table.partitioning.as_ref()?;
        let is_current = self.table(table.oid).is_some_and(|own| Arc::ptr_eq(own, table));
        let Some(cache) =
            self.hierarchies.get(&table.oid).filter(|_| is_current && self.load_failures.is_empty())
        else {
            return self.build_partitions(table, with_pending);
        };
        let mut cached = cache.0[usize::from(with_pending)].lock();
        if cached.as_ref().is_none_or(|(stamp, _)| *stamp != self.stamps.whole) {
            let built = without_recording(|| self.build_partitions(table, with_pending))?;
            self.count_work(built.children.len());
            *cached = Some((self.stamps.whole, built));
        }
        cached.as_ref().map(|(_, partitions)| partitions.clone())
    }
}
