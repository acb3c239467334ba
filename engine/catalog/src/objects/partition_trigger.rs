//! The row-level triggers that partitions inherit.
//!
//! Only the trigger of the partitioned table is stored. The system catalogs show a clone of it on each partition, as PostgreSQL's do.
//! A clone's OID is derived from its partition and its position among that partition's clones.

use std::sync::Arc;

use sextant_values::types::ROW_TYPE_OID_OFFSET;

use crate::{CatalogSnapshot, TriggerInfo};

/// The bit that distinguishes the OID of a clone from all allocated OIDs.
const CLONE_FLAG: u32 = 1 << 31;

/// The number of low bits of a clone's OID that hold its position.
const POSITION_BITS: u32 = 8;

fn clone_oid(partition: u32, position: usize) -> u32 {
    CLONE_FLAG | (partition << POSITION_BITS) | position as u32
}

impl CatalogSnapshot {
    /// Returns the row-level triggers of the partitioned tables above `table`, which also fire for it. Those of the root come first.
    pub fn inherited_triggers(&self, table: u32) -> impl Iterator<Item = &Arc<TriggerInfo>> {
        let ancestors = self.partition_ancestors(table).into_iter().skip(1).rev();
        ancestors.flat_map(|ancestor| self.triggers_on(ancestor)).filter(|one| one.each_row)
    }

    /// Returns the clones of triggers on a partition.
    pub fn trigger_clones_on(&self, partition: u32) -> impl Iterator<Item = Arc<TriggerInfo>> {
        self.inherited_triggers(partition).filter_map(move |stored| self.clone_trigger(stored, partition))
    }

    /// Returns the clones of a stored trigger on all levels of partitions.
    pub fn clones_of_trigger(&self, stored: &TriggerInfo) -> Vec<Arc<TriggerInfo>> {
        let members = self.partition_tree(stored.relation);
        members.iter().filter_map(|member| self.clone_trigger(stored, member.oid)).collect()
    }

    /// Looks up a stored trigger or a clone by OID.
    pub fn trigger_or_clone(&self, oid: u32) -> Option<Arc<TriggerInfo>> {
        match self.trigger_clone_origin(oid) {
            Some((stored, partition)) => self.clone_trigger(stored, partition),
            None => self.trigger(oid).cloned(),
        }
    }

    /// Returns the parent table of a clone's partition, and the OID that the trigger has there.
    pub fn parent_trigger(&self, clone: u32) -> Option<(u32, u32)> {
        let (stored, partition) = self.trigger_clone_origin(clone)?;
        let parent = self.partition_parent(partition)?;
        Some((parent, self.clone_trigger(stored, parent).map_or(stored.oid, |above| above.oid)))
    }

    /// Returns the stored trigger and the partition of a clone.
    pub fn trigger_clone_origin(&self, oid: u32) -> Option<(&Arc<TriggerInfo>, u32)> {
        let low_bits = oid.checked_sub(CLONE_FLAG)? >> POSITION_BITS;
        let position = (oid % (1 << POSITION_BITS)) as usize;
        // The clone's OID lacks the high bits of its partition's OID.
        let mut partitions = (low_bits..ROW_TYPE_OID_OFFSET).step_by((CLONE_FLAG >> POSITION_BITS) as usize);
        partitions.find_map(|partition| Some((self.inherited_triggers(partition).nth(position)?, partition)))
    }

    fn clone_trigger(&self, stored: &TriggerInfo, partition: u32) -> Option<Arc<TriggerInfo>> {
        let position = self
            .inherited_triggers(partition)
            .take(1 << POSITION_BITS)
            .position(|one| one.oid == stored.oid)?;
        let (root, table) = (self.table(stored.relation)?, self.table(partition)?);
        let columns =
            stored.columns.iter().filter_map(|n| table.column_position(&root.columns.get(*n)?.name));
        Some(Arc::new(TriggerInfo {
            oid: clone_oid(partition, position),
            relation: partition,
            columns: columns.collect(),
            state: self.trigger_state(stored, partition).to_owned(),
            ..stored.clone()
        }))
    }
}
