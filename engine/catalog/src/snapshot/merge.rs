//! Merges the changes that concurrent transactions make to the indexes of one table.
//!
//! A table embeds its indexes, but an index is created, rebuilt or renamed without excluding all other DDL on the table. A written
//! definition may therefore hold outdated copies.
//!
//! Invariants: only [`Change::IndexName`] renames an index, and an index with a new tree is put before its table.

use std::sync::Arc;

use super::{CatalogSnapshot, Change};
use crate::{IndexInfo, Relation, TableInfo};

impl CatalogSnapshot {
    /// Applies a change that a transaction wrote against a snapshot that may be older than this one.
    pub(crate) fn apply_written(&mut self, change: &Change) {
        let merged = match change {
            Change::Put(Relation::Table(table)) => Relation::Table(self.with_current_indexes(table)),
            Change::Put(Relation::Index(index)) => Relation::Index(self.with_current_name(index)),
            _ => return self.apply(change),
        };
        self.apply(&Change::Put(merged));
    }

    /// Returns an index without recording the lookup for a plan.
    pub(crate) fn stored_index(&self, oid: u32) -> Option<&Arc<IndexInfo>> {
        match self.relations.get(&oid) {
            Some(Relation::Index(index)) => Some(index),
            _ => None,
        }
    }

    pub(crate) fn with_current_name(&self, index: &Arc<IndexInfo>) -> Arc<IndexInfo> {
        match self.stored_index(index.oid) {
            Some(current) if current.name != index.name => renamed(index, &current.name),
            _ => index.clone(),
        }
    }

    fn with_current_indexes(&self, written: &Arc<TableInfo>) -> Arc<TableInfo> {
        let mut merged = written.clone();
        let Some(Relation::Table(table)) = self.relations.get(&written.oid) else { return merged };
        for (n, own) in written.indexes.iter().enumerate() {
            let index = match self.stored_index(own.oid) {
                Some(current) if current.store.tree != own.store.tree => current.clone(),
                _ => self.with_current_name(own),
            };
            if !Arc::ptr_eq(own, &index) {
                Arc::make_mut(&mut merged).indexes[n] = index;
            }
        }
        for index in &table.indexes {
            if written.indexes.iter().all(|own| own.oid != index.oid)
                && self.stored_index(index.oid).is_some()
            {
                let indexes = &mut Arc::make_mut(&mut merged).indexes;
                indexes.push(index.clone());
                indexes.sort_by_key(|index| (!index.primary, index.oid));
            }
        }
        merged
    }

    pub(super) fn put_index_name(&mut self, oid: u32, name: &str) {
        let Some(index) = self.stored_index(oid).cloned() else { return };
        self.store_relation(oid, Some(Relation::Index(renamed(&index, name))));
        let Some(Relation::Table(table)) = self.relations.get(&index.table) else { return };
        let mut table = TableInfo::clone(table);
        for own in table.indexes.iter_mut().filter(|own| own.oid == oid) {
            *own = renamed(own, name);
        }
        self.store_relation(index.table, Some(Relation::Table(Arc::new(table))));
    }
}

fn renamed(index: &IndexInfo, name: &str) -> Arc<IndexInfo> {
    Arc::new(IndexInfo { name: name.to_owned(), ..index.clone() })
}
