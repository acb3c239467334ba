//! DETACH PARTITION, with CONCURRENTLY and FINALIZE. The table keeps its rows and indexes.
//!
//! CONCURRENTLY commits a mark that hides the partition from new snapshots, waits for the transactions that use the parent, and
//! then detaches it. If the statement is cancelled or the writer fails in between, the mark stays until FINALIZE.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{PartitionBound, Relation, TableInfo, identifiers};
use sextant_expr::EvalCx;
use sextant_parser::ast::{AlterTable, AlterTableAction as Action, ObjectName, Statement};
use sextant_session::{Notice, OpenDatabase, SessionContext};
use sextant_tables::txn::TableLock;
use sextant_values::{DateStyle, SqlError, SqlResult, sqlstate};

use super::check::column_of_check;
use super::partition_rows::belongs_in;
use crate::ddl::steps::{Events, begin};
use crate::ddl::{Ddl, DdlInput, Params, run_subcommand};

const FINALIZE_HINT: &str =
    "Use ALTER TABLE ... DETACH PARTITION ... FINALIZE to complete the pending detach operation.";

fn wrong_state(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message.into())
}

fn require_partition(parent: &TableInfo, table: &TableInfo) -> SqlResult<()> {
    if table.partition_of.as_ref().is_some_and(|of| of.parent == parent.oid) {
        return Ok(());
    }
    let message = format!("relation \"{}\" is not a partition of relation \"{}\"", table.name, parent.name);
    Err(SqlError::new(sqlstate::UNDEFINED_TABLE, message))
}

/// Executes DETACH PARTITION CONCURRENTLY.
pub(crate) async fn detach_concurrently(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    (statement, alter, source): (&Statement, &AlterTable, &str),
    lock_timeout: Option<Duration>,
    notices: &mut Vec<Notice>,
) -> SqlResult<()> {
    let [Action::DetachPartition { name: part, .. }] = &alter.actions[..] else {
        return Err(SqlError::internal("expected DETACH PARTITION CONCURRENTLY"));
    };
    let (events, mut txn) = Events::begin(db, ctx, statement, lock_timeout).await?;
    txn.begin_statement();
    run_subcommand(db, ctx, &mut txn, DdlInput { statement, source, params: Params::default() }, notices)
        .await?;
    let mut ddl = Ddl::new(db, ctx, &mut txn, notices);
    let (Some(Relation::Table(parent)), Some(Relation::Table(table))) =
        (ddl.find(&alter.table.name)?, ddl.find(part)?)
    else {
        return events.finish(txn, None).await;
    };
    let view = ddl.view();
    if !view.is_detach_pending(table.oid) {
        return events.finish(txn, Some(table.oid)).await;
    }
    events.commit(txn).await?;

    // A statement on an ancestor locks the parent before it relies on the parent's partitions. As in PostgreSQL, the users of
    // referencing tables are waited for too.
    let mut used = vec![parent.oid];
    used.extend(view.referencing_foreign_keys(parent.oid).iter().map(|(referencing, _)| referencing.oid));
    let mut txn = begin(db, ctx, lock_timeout);
    txn.wait_for_lockers(&used, TableLock::AccessExclusive).await?;
    Ddl::new(db, ctx, &mut txn, notices).end_detach(&parent, &table).await?;
    events.finish(txn, Some(table.oid)).await
}

impl Ddl<'_> {
    /// Executes a plain DETACH PARTITION.
    pub(super) async fn detach_partition(&mut self, name: &ObjectName, part: &ObjectName) -> SqlResult<()> {
        let (parent, _) = self.lock_partitioned(name, TableLock::AccessExclusive).await?;
        let table = self.lock(part, TableLock::AccessExclusive).await?;
        require_partition(&parent, &table)?;
        if self.view().is_detach_pending(table.oid) {
            return Err(wrong_state(format!("cannot detach partition \"{}\"", table.name))
                .detail("The partition is being detached concurrently or has an unfinished detach.")
                .hint(FINALIZE_HINT));
        }
        self.lock_tree(table.oid, TableLock::AccessExclusive).await?;
        self.check_partition_unreferenced(&table).await?;
        self.unlink_partition(&parent, &table).await
    }

    /// Runs the first transaction of DETACH PARTITION CONCURRENTLY.
    pub(super) async fn begin_detach(&mut self, name: &ObjectName, part: &ObjectName) -> SqlResult<()> {
        if !self.db.txns.pool().has_online_ddl_format() {
            self.notices.push(Notice::warning("DETACH PARTITION CONCURRENTLY locks like a plain DETACH until the upgrade of the cluster is finished"));
            return self.detach_partition(name, part).await;
        }
        let parent = self.lock(name, TableLock::ShareUpdateExclusive).await?;
        let view = self.view();
        let siblings = view.direct_partitions(parent.oid);
        if siblings
            .iter()
            .filter_map(|one| one.partition_of.as_ref())
            .any(|of| of.bound == PartitionBound::Default)
        {
            return Err(wrong_state("cannot detach partitions concurrently when a default partition exists"));
        }
        self.lock_partitioned(name, TableLock::ShareUpdateExclusive).await?;
        let table = self.lock(part, TableLock::ShareUpdateExclusive).await?;
        if let Some(pending) = siblings.iter().find(|one| view.is_detach_pending(one.oid)) {
            let message = format!(
                "partition \"{}\" already pending detach in partitioned table \"{}.{}\"",
                pending.name, parent.schema, parent.name
            );
            return Err(wrong_state(message).hint(FINALIZE_HINT));
        }
        require_partition(&parent, &table)?;
        self.lock_tree(table.oid, TableLock::ShareUpdateExclusive).await?;
        self.check_partition_unreferenced(&table).await?;
        self.keep_bound_as_check(&parent, &table).await?;
        self.db.catalog.set_detach_pending(self.txn, table.oid, true).await
    }

    /// Adds a CHECK constraint with the partition's bounds, unless its constraints imply them. No row is read.
    async fn keep_bound_as_check(&mut self, parent: &TableInfo, table: &TableInfo) -> SqlResult<()> {
        let Some(of) =
            table.partition_of.as_ref().filter(|of| !matches!(of.bound, PartitionBound::Hash { .. }))
        else {
            return Ok(());
        };
        let (view, facts) = (self.view(), self.row_facts(table)?);
        if belongs_in(&view, parent, &of.bound, table).is_some_and(|bounds| facts.prove(&bounds)) {
            return Ok(());
        }
        // With these settings, the text of a value is read back exactly.
        let mut ctx = self.ctx.with_catalog(view.clone());
        ctx.update_session_info(|session| {
            session.styles.date_style = DateStyle::Iso;
            session.styles.float_digits = 1;
        });
        let Some(source) =
            sextant_functions::partition_check(&EvalCx::new(self.db, &ctx, &[]), &view, table)?
        else {
            return Ok(());
        };
        let condition = sextant_parser::parse_expression(&source)
            .map_err(|_| SqlError::internal(format!("could not parse the partition constraint {source}")))?;
        let mut ddl = Ddl { source: &source, ..Ddl::new(self.db, &ctx, self.txn, self.notices) };
        let mut columns = Vec::new();
        ddl.binder()?.bind_check_condition(table, &condition)?.collect_columns(&mut columns);
        let text = ddl.binder()?.stored_expr_text(&condition)?;

        let tree: Vec<_> =
            view.table_and_descendants(table.oid).into_iter().filter_map(|oid| view.table(oid)).collect();
        let name =
            identifiers::default_name_candidates(&table.name, &column_of_check(table, &columns), "check")
                .find(|name| !tree.iter().any(|one| one.has_constraint(name)))
                .unwrap_or_default();
        for one in tree {
            self.db.catalog.add_check(self.txn, one, (name.clone(), text.clone()), (true, false)).await?;
        }
        Ok(())
    }

    /// Executes DETACH PARTITION FINALIZE.
    pub(super) async fn finalize_detach(&mut self, name: &ObjectName, part: &ObjectName) -> SqlResult<()> {
        let (parent, _) = self.lock_partitioned(name, TableLock::ShareUpdateExclusive).await?;
        let table = self.lock(part, TableLock::ShareUpdateExclusive).await?;
        self.require_pending_detach(&parent, &table)?;
        // Older snapshots may still need the partition, so it is locked against them only after they have ended.
        let lsn = self.txn.snapshot_lsn();
        self.txn.end_statement();
        self.txn.wait_for_older_snapshots(lsn).await?;
        self.end_detach(&parent, &table).await
    }

    fn require_pending_detach(&mut self, parent: &TableInfo, table: &TableInfo) -> SqlResult<()> {
        require_partition(parent, table)?;
        if self.view().is_detach_pending(table.oid) {
            return Ok(());
        }
        Err(wrong_state(format!("cannot complete detaching partition \"{}\"", table.name))
            .detail("There's no pending concurrent detach."))
    }

    /// Completes a pending detach. Both definitions may be outdated.
    async fn end_detach(&mut self, parent: &TableInfo, table: &TableInfo) -> SqlResult<()> {
        self.lock_oid(parent.oid, TableLock::ShareUpdateExclusive).await?;
        self.lock_default_partition(parent.oid).await?;
        self.lock_tree(table.oid, TableLock::AccessExclusive).await?;
        let view = self.view();
        let current = |kind: &str, old: &TableInfo| {
            view.table(old.oid)
                .cloned()
                .ok_or_else(|| wrong_state(format!("{kind} \"{}\" was removed concurrently", old.name)))
        };
        let (parent, table) = (current("partitioned table", parent)?, current("partition", table)?);
        self.require_pending_detach(&parent, &table)?;
        self.db.catalog.set_detach_pending(self.txn, table.oid, false).await?;
        self.unlink_partition(&parent, &table).await
    }

    async fn unlink_partition(&mut self, parent: &TableInfo, table: &TableInfo) -> SqlResult<()> {
        // The table's foreign keys become its own, so writers of the referenced tables must look for them again.
        for key in &parent.foreign_keys {
            self.lock_with_partitions(key.parent, TableLock::ShareRowExclusive).await?;
        }
        let Some(table) = self.view().table(table.oid).cloned() else { return Ok(()) };
        self.keep_inherited_labels(&table, parent.oid).await?;
        let changed = TableInfo { partition_of: None, ..(*table).clone() };
        self.db.catalog.alter_table(self.txn, &table, changed).await?;
        self.share_identity_below(table.oid).await
    }

    /// Rejects ALTER TABLE on a partition whose detach is pending.
    pub(super) fn refuse_incomplete_detach(
        &mut self,
        table: &TableInfo,
        actions: &[Action],
    ) -> SqlResult<()> {
        if !self.view().is_detach_pending(table.oid)
            || matches!(actions, [Action::DetachPartition { finalize: true, .. }])
        {
            return Ok(());
        }
        Err(wrong_state(format!("cannot alter partition \"{}\" with an incomplete detach", table.name))
            .hint(FINALIZE_HINT))
    }
}
