//! What dropping a table or an index does to those below it.

use std::sync::Arc;

use sextant_catalog::{IndexInfo, TableInfo, is_index_like};
use sextant_tables::txn::TableLock;
use sextant_values::SqlResult;
use sextant_volume::BoxFuture;

use crate::ddl::cascade::others_depend;
use crate::ddl::{Ddl, refuse_pending};

impl Ddl<'_> {
    /// Partitions go with their table.
    pub(crate) fn drop_parts<'s>(
        &'s mut self,
        table: u32,
        along: &'s [u32],
        cascade: bool,
    ) -> BoxFuture<'s, SqlResult<()>> {
        Box::pin(async move {
            for part in self.view().parts_of(table) {
                self.lock_oid(part.oid, TableLock::AccessExclusive).await?;
                let Some(part) = self.view().table(part.oid).cloned() else { continue };
                refuse_pending("DROP TABLE", &part, self.txn)?;
                let what = format!("table {}", part.name);
                self.release_views(part.oid, None, &what, along, cascade).await?;
                self.release_referrers(part.oid, None, along, (&what, &what), cascade).await?;
                self.drop_parts(part.oid, along, cascade).await?;
                // A foreign key of its own may be gone.
                let part = self.view().table(part.oid).cloned().unwrap_or(part);
                self.db.catalog.drop_table(self.txn, &part).await?;
            }
            Ok(())
        })
    }

    /// Drops an index, and the one that each partition has for it.
    pub(crate) fn drop_index_with_parts<'s>(
        &'s mut self,
        table: &'s TableInfo,
        index: &'s IndexInfo,
        cascade: bool,
    ) -> BoxFuture<'s, SqlResult<()>> {
        Box::pin(async move {
            self.db.catalog.drop_index(self.txn, table, index).await?;
            for part in self.view().parts_of(table.oid) {
                self.lock_oid(part.oid, TableLock::AccessExclusive).await?;
                let view = self.view();
                let Some(part) = view.table(part.oid) else { continue };
                let like = part.indexes.iter().filter(|own| is_index_like((part, own), (table, index)));
                // Of several the oldest became a part of it; one that is no constraint where it is none.
                let own = like.min_by_key(|own| (own.constraint != index.constraint, own.oid));
                let Some(own) = own.filter(|own| view.needs_index(own).is_none()) else { continue };
                let what = format!("index {}", own.name);
                self.release_referrers(part.oid, Some(own.oid), &[], (&what, &what), cascade).await?;
                let part = self.view().table(part.oid).unwrap_or(part).clone();
                self.drop_index_with_parts(&part, own, cascade).await?;
            }
            Ok(())
        })
    }

    /// Tables that inherit one go with it, with CASCADE; 2BP01 without.
    pub(crate) async fn drop_heirs(
        &mut self,
        table: &TableInfo,
        what: &str,
        along: &[u32],
        cascade: bool,
    ) -> SqlResult<()> {
        let view = self.view();
        let mut heirs = view.heirs_of(table.oid);
        // What is dropped by the same statement is dropped in its turn, and has its parent no more.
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
            for one in view.heirs_of(heir.oid) {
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
            return Err(others_depend(what, lines));
        }
        self.note_cascade(&below.iter().map(|heir| format!("table {}", heir.name)).collect::<Vec<_>>());
        let along: Vec<u32> = along.iter().copied().chain(below.iter().map(|heir| heir.oid)).collect();
        // Heirs before those whose heirs they are.
        for heir in below.iter().rev() {
            self.lock_oid(heir.oid, TableLock::AccessExclusive).await?;
            let Some(heir) = self.view().table(heir.oid).cloned() else { continue };
            refuse_pending("DROP TABLE", &heir, self.txn)?;
            let what = format!("table {}", heir.name);
            self.release_views(heir.oid, None, &what, &along, true).await?;
            self.release_referrers(heir.oid, None, &along, (&what, &what), true).await?;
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
