//! Validates existing rows against foreign keys. No row locks are needed: all tables are read with one snapshot, and later writers
//! enforce the constraint.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sextant_catalog::{ForeignKeyInfo, TableInfo};
use sextant_executor::modify::foreign_keys::{validate_partition_unreferenced, validate_referencing_rows};
use sextant_query::bind::{ForeignKeyLink, LinkId};
use sextant_tables::txn::{Snapshot, TableLock};
use sextant_values::SqlResult;

use crate::ddl::Ddl;
use crate::routines::plain_cx;

/// The validations that an ALTER TABLE runs at its end. All partitions have their new definitions then, and share one join.
#[derive(Default)]
pub(crate) struct QueuedValidations {
    links: BTreeSet<LinkId>,
    /// The columns that were added as NULL, by table OID and position, each with the table as it was then.
    null_columns: BTreeMap<(u32, usize), Arc<TableInfo>>,
}

impl QueuedValidations {
    /// Notes that a column without a value is being appended to a table.
    pub(super) fn note_null_column(&mut self, table: &Arc<TableInfo>) {
        self.null_columns.insert((table.oid, table.columns.len()), table.clone());
    }

    /// Whether new columns exempt every row from the key. A rewrite may have filled them.
    fn exempts_all_rows(&self, link: &ForeignKeyLink) -> bool {
        let (table, mut columns) = (&link.referencing_table, link.foreign_key.columns.iter());
        let is_null = |n: &usize| {
            self.null_columns.get(&(table.oid, *n)).is_some_and(|then| then.store.tree == table.store.tree)
        };
        if link.foreign_key.full { columns.all(is_null) } else { columns.any(is_null) }
    }
}

impl Ddl<'_> {
    /// Fails with 23503 if a row of `table` itself violates a foreign key. ALTER TABLE only queues this. The referenced table and
    /// its partitions must be locked.
    pub(crate) async fn validate_foreign_key(
        &mut self,
        table: &TableInfo,
        key: &ForeignKeyInfo,
    ) -> SqlResult<()> {
        let is_postponed = self.validations.is_some();
        let id = LinkId { constraint: key.oid, referencing: table.oid, referenced: key.parent };
        self.validations.get_or_insert_default().links.insert(id);
        if is_postponed { Ok(()) } else { Box::pin(self.run_queued_validations()).await }
    }

    /// Returns a snapshot of all commits. A link that was bound earlier might use an index that has been rebuilt for it.
    async fn snapshot_before_binding(&mut self) -> Snapshot {
        let latest = self.txn.latest_snapshot();
        self.db.catalog.wait_for_rebuilt_indexes(self.txn).await;
        latest
    }

    pub(super) async fn run_queued_validations(&mut self) -> SqlResult<()> {
        let Some(queued) = self.validations.take() else { return Ok(()) };
        let latest = self.snapshot_before_binding().await;
        let mut by_key: BTreeMap<u32, Vec<Arc<ForeignKeyLink>>> = BTreeMap::new();
        for id in &queued.links {
            let Some(link) = self.binder()?.bind_link(*id)? else { continue };
            if !queued.exempts_all_rows(&link) && self.has_rows(&link.referencing_table).await? {
                by_key.entry(link.declared_constraint_oid).or_default().push(link);
            }
        }
        for links in by_key.into_values() {
            let ctx = self.ctx.with_catalog(self.view());
            validate_referencing_rows(&links, &mut plain_cx(self.db, &ctx, self.txn, &latest)).await?;
        }
        Ok(())
    }

    /// Fails with 23503 if a foreign key references a row of a partition that is being detached. Keys that name the partition itself
    /// remain valid.
    pub(crate) async fn check_partition_unreferenced(&mut self, table: &TableInfo) -> SqlResult<()> {
        let Some(of) = &table.partition_of else { return Ok(()) };
        // Every check for a new reference locks the parent. Unless that stops them, the referencing tables must not change.
        let mode = match self.txn.has_recently_locked(&[(of.parent, TableLock::AccessExclusive)]) {
            true => TableLock::AccessShare,
            false => TableLock::Share,
        };
        for (child, key) in self.view().declared_foreign_keys_to(of.parent) {
            self.lock_with_partitions(table.oid, TableLock::AccessShare).await?;
            self.lock_with_partitions(child.oid, mode).await?;
            let latest = self.snapshot_before_binding().await;
            let id = LinkId { constraint: key.oid, referencing: child.oid, referenced: table.oid };
            let Some(link) = self.binder()?.bind_link(id)? else { continue };
            let ctx = self.ctx.with_catalog(self.view());
            validate_partition_unreferenced(&link, &mut plain_cx(self.db, &ctx, self.txn, &latest)).await?;
        }
        Ok(())
    }
}
