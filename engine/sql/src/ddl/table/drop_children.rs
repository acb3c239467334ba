//! Propagation of DROP TABLE and DROP INDEX to partitions and child tables.

use std::sync::Arc;

use sextant_catalog::{IndexInfo, TableInfo, matches_parent_index};
use sextant_tables::txn::TableLock;
use sextant_values::SqlResult;
use sextant_volume::BoxFuture;

use crate::ddl::cascade::dependent_objects_error;
use crate::ddl::{Ddl, refuse_pending};

impl Ddl<'_> {
    /// Drops all partitions of a table, recursively.
    pub(crate) fn drop_partitions<'s>(
        &'s mut self,
        table: u32,
        along: &'s [u32],
        cascade: bool,
    ) -> BoxFuture<'s, SqlResult<()>> {
        Box::pin(async move {
            for part in self.view().direct_partitions(table) {
                self.lock_oid(part.oid, TableLock::AccessExclusive).await?;
                let Some(part) = self.view().table(part.oid).cloned() else { continue };
                refuse_pending("DROP TABLE", &part, self.txn)?;
                let what = format!("table {}", part.name);
                self.drop_dependent_views(part.oid, None, &what, along, cascade).await?;
                self.drop_referencing_keys(part.oid, None, along, (&what, &what), cascade).await?;
                self.drop_partitions(part.oid, along, cascade).await?;
                // The cascade may have dropped one of the partition's own foreign keys.
                let part = self.view().table(part.oid).cloned().unwrap_or(part);
                self.db.catalog.drop_table(self.txn, &part).await?;
            }
            Ok(())
        })
    }

    /// Drops an index and the corresponding index of each partition.
    pub(crate) fn drop_index_recursively<'s>(
        &'s mut self,
        table: &'s TableInfo,
        index: &'s IndexInfo,
        cascade: bool,
    ) -> BoxFuture<'s, SqlResult<()>> {
        Box::pin(async move {
            self.db.catalog.drop_index(self.txn, table, index).await?;
            for part in self.view().direct_partitions(table.oid) {
                self.lock_oid(part.oid, TableLock::AccessExclusive).await?;
                let view = self.view();
                let Some(part) = view.table(part.oid) else { continue };
                let like =
                    part.indexes.iter().filter(|own| matches_parent_index((part, own), (table, index)));
                // If several of the partition's indexes match, treat the oldest as the attached one. Prefer those that back a
                // constraint if and only if the parent index does.
                let own = like.min_by_key(|own| (own.constraint != index.constraint, own.oid));
                let Some(own) = own.filter(|own| view.dependent_parent_index(own).is_none()) else {
                    continue;
                };
                let what = format!("index {}", own.name);
                self.drop_referencing_keys(part.oid, Some(own.oid), &[], (&what, &what), cascade).await?;
                let part = self.view().table(part.oid).unwrap_or(part).clone();
                self.drop_index_recursively(&part, own, cascade).await?;
            }
            Ok(())
        })
    }

    /// Drops the child tables that inherit from `table`, or fails with 2BP01 without `cascade`.
    pub(crate) async fn drop_child_tables(
        &mut self,
        table: &TableInfo,
        what: &str,
        along: &[u32],
        cascade: bool,
    ) -> SqlResult<()> {
        let view = self.view();
        let mut heirs = view.child_tables_of(table.oid);
        // A child that the same statement also names is dropped later. For now it is only detached from its parent.
        let (alongside, others): (Vec<_>, Vec<_>) =
            heirs.drain(..).partition(|heir| along.contains(&heir.oid));
        for heir in alongside {
            self.leave_parent(&heir, table.oid).await?;
        }
        let mut below = others;
        let mut lines: Vec<String> = Vec::new();
        let mut next = 0;
        let mut above = vec![what.to_owned(); below.len()];
        while let Some(heir) = below.get(next).cloned() {
            lines.push(format!("table {} depends on {}", heir.name, above[next]));
            for one in view.child_tables_of(heir.oid) {
                if !along.contains(&one.oid) && !below.iter().any(|known| known.oid == one.oid) {
                    below.push(one);
                    above.push(format!("table {}", heir.name));
                }
            }
            next += 1;
        }
        if below.is_empty() {
            return Ok(());
        }
        if !cascade {
            return Err(dependent_objects_error(what, lines));
        }
        self.note_cascade(&below.iter().map(|heir| format!("table {}", heir.name)).collect::<Vec<_>>());
        let along: Vec<u32> = along.iter().copied().chain(below.iter().map(|heir| heir.oid)).collect();
        // Drop children before their parents.
        for heir in below.iter().rev() {
            self.lock_oid(heir.oid, TableLock::AccessExclusive).await?;
            let Some(heir) = self.view().table(heir.oid).cloned() else { continue };
            refuse_pending("DROP TABLE", &heir, self.txn)?;
            let what = format!("table {}", heir.name);
            self.drop_dependent_views(heir.oid, None, &what, &along, true).await?;
            self.drop_referencing_keys(heir.oid, None, &along, (&what, &what), true).await?;
            self.db.catalog.drop_table(self.txn, &heir).await?;
        }
        Ok(())
    }

    async fn leave_parent(&mut self, heir: &Arc<TableInfo>, parent: u32) -> SqlResult<()> {
        let mut inherits = heir.inherits.clone();
        inherits.retain(|oid| *oid != parent);
        self.set_parents(heir, inherits).await.map(|_| ())
    }
}
