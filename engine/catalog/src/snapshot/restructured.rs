//! Keeps a replica from reading a table with a snapshot that is older than the table's structure.
//!
//! On the writer, locks keep a table as it is while a statement uses it. A replica's locks do not delay the writer, so a function that
//! uses its caller's snapshot, or an imported snapshot, could meet a newer definition and silently miss rows or values.

use std::collections::HashMap;

use sextant_redo::Lsn;

use crate::{CatalogSnapshot, Relation, TableInfo};

/// The tables that were created or restructured since a replica started. Each has the catalog version and LSN of its last such change.
#[derive(Debug, Default)]
pub(crate) struct RestructuredTables(HashMap<u32, (u64, Lsn)>);

impl RestructuredTables {
    /// Records the changes from `current` to `next`, which is about to be published at LSN `at`.
    pub(crate) fn record(&mut self, current: &CatalogSnapshot, next: &CatalogSnapshot, at: Lsn) {
        let mut changed = Vec::new();
        for (view, other) in [(current, next), (next, current)] {
            // Both maps are sorted by OID.
            let mut others = other.relations.iter().peekable();
            for (oid, relation) in view.relations.iter() {
                let Relation::Table(table) = relation else { continue };
                while others.next_if(|(earlier, _)| *earlier < oid).is_some() {}
                match others.next_if(|(same, _)| *same == oid) {
                    Some((_, Relation::Table(same))) if has_same_structure(table, same) => {}
                    _ => changed.push((view, *oid)),
                }
            }
        }
        // The rows of a table are also rows of its ancestors.
        while let Some((view, oid)) = changed.pop() {
            self.0.insert(oid, (next.version, at));
            let parents = view.table(oid).into_iter().flat_map(|table| &table.inherits).copied();
            changed.extend(parents.chain(view.partition_parent(oid)).map(|parent| (view, parent)));
        }
        self.0.retain(|oid, _| next.table(*oid).is_some());
    }

    /// Whether `view` has a structure of the table that is newer than `snapshot`.
    pub(crate) fn is_newer(&self, table: u32, view: &CatalogSnapshot, snapshot: Lsn) -> bool {
        let version = view.pinned.as_deref().unwrap_or(view).version;
        self.0.get(&table).is_some_and(|(changed, at)| *at > snapshot && version >= *changed)
    }
}

/// Whether two versions of a table have the same storage, parents and bounds, and the same meaning for the columns that both have.
fn has_same_structure(a: &TableInfo, b: &TableInfo) -> bool {
    std::ptr::eq(a, b)
        || (a.store.tree.root, &a.inherits, &a.partition_of)
            == (b.store.tree.root, &b.inherits, &b.partition_of)
            && a.columns
                .iter()
                .zip(&b.columns)
                .all(|(a, b)| (&a.name, a.dropped, a.ty) == (&b.name, b.dropped, b.ty))
}
