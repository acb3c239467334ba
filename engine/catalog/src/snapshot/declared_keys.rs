//! Finds the foreign keys that were declared on a table, without visiting the copies that its partitions have.

use std::sync::Arc;

use super::{CatalogSnapshot, LinkKind};
use crate::{ForeignKeyInfo, Relation, TableInfo};

fn foreign_keys(relation: Option<&Relation>) -> &[Arc<ForeignKeyInfo>] {
    match relation {
        Some(Relation::Table(table)) => &table.foreign_keys,
        _ => &[],
    }
}

impl CatalogSnapshot {
    /// Like [`CatalogSnapshot::referencing_foreign_keys`], but omits the keys that partitions inherit.
    #[must_use]
    pub fn declared_foreign_keys_to(&self, table: u32) -> Vec<(Arc<TableInfo>, Arc<ForeignKeyInfo>)> {
        let (mut keys, mut level) = (Vec::new(), self.table(table));
        while let Some(referenced) = level {
            let referrers = self.links.targets(LinkKind::DeclaredReferrer, referenced.oid);
            for referrer in referrers.filter_map(|oid| self.table(oid)) {
                let declared = referrer.foreign_keys.iter().filter(|key| {
                    key.parent == referenced.oid && self.parent_foreign_key(referrer.oid, key.oid).is_none()
                });
                keys.extend(declared.map(|key| (referrer.clone(), key.clone())));
            }
            level = referenced.partition_of.as_ref().and_then(|of| self.table(of.parent));
        }
        keys.sort_by_key(|(_, key)| key.oid);
        keys
    }

    /// Returns the table on which a foreign key of `table` was declared, and the key's OID there.
    #[must_use]
    pub fn foreign_key_declaration(&self, table: &Arc<TableInfo>, key: u32) -> (Arc<TableInfo>, u32) {
        let (mut table, mut key) = (table, key);
        while let Some(parent) = table.partition_of.as_ref().and_then(|of| self.table(of.parent))
            && let Some(inherited) = self.parent_foreign_key(table.oid, key)
        {
            (table, key) = (parent, inherited);
        }
        (table.clone(), key)
    }

    /// Updates the index of declared keys after a relation was stored or removed.
    pub(super) fn index_declared_keys(&mut self, oid: u32, old: Option<&Relation>, new: Option<&Relation>) {
        if foreign_keys(old).is_empty() && foreign_keys(new).is_empty() {
            return;
        }
        for key in foreign_keys(old) {
            self.links.set((LinkKind::DeclaredReferrer, key.parent, oid), false);
        }
        let mut tables = vec![oid];
        // A partition's keys are paired with those of its parent by their definitions and column names.
        let [before, after] =
            [old, new].map(|one| one.into_iter().flat_map(Relation::columns).map(|column| &column.name));
        if foreign_keys(old) != foreign_keys(new) || !before.eq(after) {
            tables.extend(self.links.targets(LinkKind::Partition, oid));
        }
        for table in tables {
            let keys = foreign_keys(self.relations.get(&table)).iter();
            let mut keys: Vec<(bool, u32)> =
                keys.map(|key| (self.parent_foreign_key(table, key.oid).is_none(), key.parent)).collect();
            // The declared keys come last, because one of them suffices for a link.
            keys.sort_unstable();
            for (is_declared, referenced) in keys {
                self.links.set((LinkKind::DeclaredReferrer, referenced, table), is_declared);
            }
        }
    }
}
