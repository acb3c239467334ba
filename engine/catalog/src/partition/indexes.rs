//! Navigates the partition hierarchy of tables and of their indexes.
//!
//! A partition's index records the parent index to which it is attached, as [`Property::ParentIndex`].
//! Release 0.2.0 did not record this. An index created by that release counts as attached to every parent
//! index that has the same keys and no other attached index in the partition.

use std::sync::Arc;

use sextant_values::PartitionMember;
use sextant_values::inverted::GinOperatorClass;

use crate::model::{CatalogSnapshot, ForeignKeyInfo, Relation, TableInfo};
use crate::objects::index::{IndexColumn, IndexInfo};
use crate::objects::property::Property;
use crate::stored_expr::{Renaming, rename};

/// Whether a partition's index has the same entries and uniqueness as an index on an ancestor.
fn has_same_keys((table, own): (&TableInfo, &IndexInfo), (parent, index): (&TableInfo, &IndexInfo)) -> bool {
    let names = |of: &TableInfo, index: &IndexInfo| -> Vec<String> {
        index.columns.iter().map(|part| part.display_text(&of.columns)).collect()
    };
    let order = |part: &IndexColumn| part.ty.text_order();
    let moved = Renaming::Table { from: &parent.name, to: &table.name };
    let predicate = index.predicate.as_ref().and_then(|predicate| rename(predicate.text(), moved).ok());
    let class = |part: &IndexColumn| part.class.map(GinOperatorClass::name);
    own.unique == index.unique
        && own.exclusion.as_ref().map(|of| &of.operators) == index.exclusion.as_ref().map(|of| &of.operators)
        && own.temporal_key() == index.temporal_key()
        && own.nulls_equal == index.nulls_equal
        && own.predicate.as_ref().map(|predicate| predicate.text().trim())
            == predicate.as_deref().map(str::trim)
        && own
            .include
            .iter()
            .map(|n| &table.columns[*n].name)
            .eq(index.include.iter().map(|n| &parent.columns[*n].name))
        && own.method == index.method
        && own.columns.iter().map(order).eq(index.columns.iter().map(order))
        && own.columns.iter().map(class).eq(index.columns.iter().map(class))
        && names(table, own) == names(parent, index)
}

impl TableInfo {
    /// Returns the partition's valid index that matches the unique index `index` on its ancestor `above`.
    pub fn matching_unique_index(&self, above: &TableInfo, index: &IndexInfo) -> Option<&Arc<IndexInfo>> {
        let alike = self.indexes.iter().filter(|own| own.valid && has_same_keys((self, own), (above, index)));
        alike.min_by_key(|own| own.timing.is_deferrable())
    }

    /// Returns the partition's copy of one of its parent's foreign keys. Keys with identical definitions are
    /// paired by name and then in creation order, so each copy belongs to one parent key.
    pub fn inherited_foreign_key(
        &self,
        above: &TableInfo,
        key: &ForeignKeyInfo,
    ) -> Option<&Arc<ForeignKeyInfo>> {
        let has_same_columns = |own: &ForeignKeyInfo| {
            let pairs = own.columns.iter().zip(&key.columns);
            own.columns.len() == key.columns.len()
                && pairs.map(|(a, b)| (&self.columns[*a], &above.columns[*b])).all(|(a, b)| a.name == b.name)
        };
        let is_it = |own: &&Arc<ForeignKeyInfo>| {
            (own.parent, &own.parent_columns) == (key.parent, &key.parent_columns)
                && (own.on_delete, own.on_update) == (key.on_delete, key.on_update)
                && has_same_columns(own)
        };
        let like = || self.foreign_keys.iter().filter(is_it);
        let twins = || {
            above.foreign_keys.iter().filter(|other| {
                (other.parent, &other.parent_columns, &other.columns)
                    == (key.parent, &key.parent_columns, &key.columns)
                    && (other.on_delete, other.on_update) == (key.on_delete, key.on_update)
            })
        };
        like().find(|own| own.name == key.name).or_else(|| {
            let unpaired = twins().filter(|other| like().all(|own| own.name != other.name));
            let rank = unpaired.take_while(|other| other.oid != key.oid).count();
            like().filter(|own| twins().all(|other| other.name != own.name)).nth(rank)
        })
    }
}

impl CatalogSnapshot {
    /// Whether a partition's index matches an index of its parent table closely enough to be attached to it.
    pub fn has_same_definition(
        &self,
        own: (&TableInfo, &IndexInfo),
        above: (&TableInfo, &IndexInfo),
    ) -> bool {
        let clauses = |index: &IndexInfo| -> Vec<(Option<u32>, Option<u32>)> {
            let all = self.index_definition_clauses(index.oid);
            let of = |(n, part): (usize, &IndexColumn)| {
                (
                    all.for_key_column(n).explicit_collation(part),
                    all.for_key_column(n).explicit_operator_class(part).map(|class| class.oid),
                )
            };
            index.columns.iter().enumerate().map(of).collect()
        };
        has_same_keys(own, above) && clauses(own.1) == clauses(above.1)
    }

    /// Returns the OID that a partition's index records as its parent index, which is 0 if it is not attached.
    pub fn recorded_parent_index(&self, index: u32) -> Option<u32> {
        self.property(index, 0, Property::ParentIndex)?.parse().ok()
    }

    /// Whether a partition's index is attached to this index of its parent table.
    pub fn is_attached(
        &self,
        (table, own): (&TableInfo, &IndexInfo),
        (parent, index): (&TableInfo, &IndexInfo),
    ) -> bool {
        match self.recorded_parent_index(own.oid) {
            Some(recorded) => recorded == index.oid,
            None => {
                own.primary == index.primary
                    && has_same_keys((table, own), (parent, index))
                    && table
                        .indexes
                        .iter()
                        .all(|other| self.recorded_parent_index(other.oid) != Some(index.oid))
            }
        }
    }

    /// Returns the valid index of the partition `table` that is attached to `index` on its parent.
    pub fn attached_index<'t>(
        &self,
        table: &'t TableInfo,
        parent: &TableInfo,
        index: &IndexInfo,
    ) -> Option<&'t Arc<IndexInfo>> {
        table.indexes.iter().find(|own| own.valid && self.is_attached((table, own), (parent, index)))
    }

    /// Returns the parent of a partition or of a partition's index.
    pub fn partition_parent(&self, relation: u32) -> Option<u32> {
        match self.relation(relation)? {
            Relation::Table(table) => table.partition_of.as_ref().map(|of| of.parent),
            Relation::Index(own) => {
                let table = self.table(own.table)?;
                let parent = self.table(table.partition_of.as_ref()?.parent)?;
                let is_it = |index: &&Arc<IndexInfo>| self.is_attached((table, own), (parent, index));
                parent.indexes.iter().find(is_it).map(|index| index.oid)
            }
            _ => None,
        }
    }

    /// Returns the OID of the parent table's foreign key from which a partition's foreign key was copied.
    pub fn parent_foreign_key(&self, table: u32, key: u32) -> Option<u32> {
        let table = self.table(table)?;
        let parent = self.table(table.partition_of.as_ref()?.parent)?;
        let gives = |above: &&Arc<ForeignKeyInfo>| {
            table.inherited_foreign_key(parent, above).is_some_and(|own| own.oid == key)
        };
        parent.foreign_keys.iter().find(gives).map(|above| above.oid)
    }

    /// Returns the parent table's index that would be left without a matching index on this partition if `own` were dropped.
    pub fn parent_index_requiring(&self, own: &IndexInfo) -> Option<&Arc<IndexInfo>> {
        let table = self.table(own.table).filter(|_| own.valid)?;
        let parent = self.table(table.partition_of.as_ref()?.parent)?;
        let above: Vec<_> = parent
            .indexes
            .iter()
            .filter(|index| index.valid && self.is_attached((table, own), (parent, index)))
            .collect();
        let first = *above.first()?;
        let like = table
            .indexes
            .iter()
            .filter(|index| index.valid && self.is_attached((table, index), (parent, first)));
        (like.count() <= above.len()).then_some(first)
    }

    /// Returns the OIDs of the direct partitions of a partitioned table or index.
    pub fn partition_children(&self, relation: u32) -> Vec<u32> {
        match self.relation(relation) {
            Some(Relation::Table(table)) => {
                self.direct_partitions(table.oid).iter().map(|part| part.oid).collect()
            }
            Some(Relation::Index(index)) => {
                let parts = self.direct_partitions(index.table);
                let indexes = parts.iter().flat_map(|part| &part.indexes).map(|own| own.oid);
                indexes.filter(|own| self.partition_parent(*own) == Some(relation)).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Whether a relation is a partitioned table or an index on one.
    pub fn is_partitioned(&self, relation: u32) -> bool {
        match self.relation(relation) {
            Some(Relation::Table(table)) => table.partitioning.is_some(),
            Some(Relation::Index(index)) => {
                self.table(index.table).is_some_and(|table| table.partitioning.is_some())
            }
            _ => false,
        }
    }

    /// Returns a relation and its partition ancestors, from the bottom up. The result is empty outside a partition hierarchy.
    pub fn partition_ancestors(&self, relation: u32) -> Vec<u32> {
        if !self.is_partitioned(relation) && self.partition_parent(relation).is_none() {
            return Vec::new();
        }
        std::iter::successors(Some(relation), |one| self.partition_parent(*one)).collect()
    }

    /// Returns a relation and all its partitions, level by level. The result is empty outside a partition hierarchy.
    pub fn partition_tree(&self, relation: u32) -> Vec<PartitionMember> {
        let mut members = Vec::new();
        let mut level = match self.partition_ancestors(relation).is_empty() {
            true => Vec::new(),
            false => vec![(relation, self.attached_ancestors(relation).get(1).copied())],
        };
        for depth in 0.. {
            let mut below = Vec::new();
            for (oid, parent) in level {
                members.push(PartitionMember {
                    oid,
                    parent,
                    is_leaf: !self.is_partitioned(oid),
                    level: depth,
                });
                let children = self
                    .partition_children(oid)
                    .into_iter()
                    .filter(|child| !self.is_hidden_by_detach(*child));
                below.extend(children.map(|child| (child, Some(oid))));
            }
            if below.is_empty() {
                return members;
            }
            level = below;
        }
        members
    }
}
