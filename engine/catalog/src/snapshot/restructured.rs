//! Keeps a replica from reading a table with a snapshot that is older than the table's structure.
//!
//! On the writer, locks keep a table as it is while a statement uses it. A replica's locks do not delay the writer, so a function that
//! uses its caller's snapshot, or an imported snapshot, could meet a newer definition and silently miss rows or values.

use std::collections::HashMap;

use sextant_redo::Lsn;

use crate::{CatalogSnapshot, Relation, TableInfo};

/// For each table, the catalog version of its last change of some kind, and the LSN below which a snapshot must not meet that.
type Changes = HashMap<u32, (u64, Lsn)>;

/// The tables that have changed since a replica started.
#[derive(Debug, Default)]
pub(crate) struct RestructuredTables {
    restructured: Changes,
    /// The tables with an index that a later writer has built. Until its replicas have reported, a new writer indexes only the row
    /// versions that were current when it took over.
    indexed: Changes,
    /// An LSN at or after the last change of writer. Only the first database of a volume has it.
    pub(crate) writer_change: Lsn,
}

impl RestructuredTables {
    /// Records the changes from `current` to `next`, which is about to be published at LSN `at`.
    pub(crate) fn record(
        &mut self,
        current: &CatalogSnapshot,
        next: &CatalogSnapshot,
        at: Lsn,
        writer_change: Lsn,
    ) {
        let (mut changed, mut indexed) = (Vec::new(), Vec::new());
        for (view, other) in [(current, next), (next, current)] {
            // Both maps are sorted by OID.
            let mut others = other.relations.iter().peekable();
            for (oid, relation) in view.relations.iter() {
                let Relation::Table(table) = relation else { continue };
                while others.next_if(|(earlier, _)| *earlier < oid).is_some() {}
                match others.next_if(|(same, _)| *same == oid) {
                    Some((_, Relation::Table(same))) if has_same_structure(table, same) => {
                        if std::ptr::eq(view, next) && has_new_index(table, same) {
                            indexed.push((view, *oid));
                        }
                    }
                    _ => changed.push((view, *oid)),
                }
            }
        }
        add(&mut self.restructured, changed, next, at);
        add(&mut self.indexed, indexed, next, writer_change);
    }

    /// Whether `view` has a structure of the table that is newer than `snapshot`.
    pub(crate) fn is_newer(&self, table: u32, view: &CatalogSnapshot, snapshot: Lsn) -> bool {
        let version = view.pinned.as_deref().unwrap_or(view).version;
        let mut changes = self.restructured.get(&table).into_iter().chain(self.indexed.get(&table));
        changes.any(|(changed, at)| *at > snapshot && version >= *changed)
    }
}

fn add(changes: &mut Changes, mut tables: Vec<(&CatalogSnapshot, u32)>, next: &CatalogSnapshot, at: Lsn) {
    // The rows of a table are also rows of its ancestors.
    while let Some((view, oid)) = tables.pop() {
        changes.insert(oid, (next.version, at));
        let parents = view.table(oid).into_iter().flat_map(|table| &table.inherits).copied();
        tables.extend(parents.chain(view.partition_parent(oid)).map(|parent| (view, parent)));
    }
    changes.retain(|oid, _| next.table(*oid).is_some());
}

fn has_new_index(next: &TableInfo, before: &TableInfo) -> bool {
    !std::ptr::eq(next, before)
        && next.indexes.iter().any(|new| before.indexes.iter().all(|old| old.store.tree != new.store.tree))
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
