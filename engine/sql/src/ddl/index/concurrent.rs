//! CREATE INDEX CONCURRENTLY and DROP INDEX CONCURRENTLY.
//!
//! Each runs as several transactions, and waits between them for transactions that still see the previous state of the index. A
//! failure or crash partway leaves an invalid index, which the user must drop.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{IndexInfo, TableInfo};
use sextant_parser::ast::{CreateIndex, Drop, ObjectReference, Statement};
use sextant_session::{Notice, OpenDatabase, SessionContext};
use sextant_tables::txn::{Isolation, TableLock, Transaction};
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::ddl::Ddl;
use crate::ddl::event_trigger::{self, EventTriggerState};
use crate::run_pre_commit;

/// Executes CREATE INDEX CONCURRENTLY.
pub(crate) async fn create_concurrently(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    (statement, create, source): (&Statement, &CreateIndex, &str),
    lock_timeout: Option<Duration>,
    notices: &mut Vec<Notice>,
) -> SqlResult<()> {
    let (events, mut txn) = Events::begin(db, ctx, statement, lock_timeout).await?;
    // This transaction holds the table lock until the end. It blocks other DDL and vacuum, but not writers.
    let mut guard = db.txns.begin(Isolation::ReadCommitted);
    guard.set_lock_timeout(lock_timeout);
    let mut unused = Vec::new();
    let mut ddl = Ddl::new(db, ctx, &mut guard, &mut unused);
    let table = ddl.lock(&create.table.name, TableLock::ShareUpdateExclusive).await?;
    guard.end_statement();
    if table.partitioning.is_some() {
        let message = format!("cannot create index on partitioned table \"{}\" concurrently", table.name);
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
            .hint("Create the index ON ONLY the table, then concurrently on each partition, and attach those indexes."));
    }

    txn.begin_statement();
    let mut ddl = Ddl { source, ..Ddl::new(db, ctx, &mut txn, notices) };
    let Some((new, clauses)) = ddl.index_definition(&table, create)? else {
        return events.finish(txn, None).await;
    };
    ddl.check_key_functions(&new.columns, new.predicate.as_ref())?;
    let name = new.name.clone();
    let before = ddl.view();
    let index =
        db.catalog.register_concurrent_index_with_clauses(ddl.txn, &table, (new, clauses.clone())).await?;
    ddl.complete_index(&table, &name, clauses).await?;
    ddl.adopt_level_of_changes(0, &before).await?;
    events.commit(txn).await?;
    // Wait for transactions that locked the table earlier: they may write rows without maintaining the new index.
    guard.wait_for_table_lockers(table.oid, TableLock::Share).await?;

    let txn = complete_concurrent_build(db, ctx, table.oid, index, lock_timeout).await?;
    events.finish(txn, Some(index)).await
}

/// The event triggers of a statement that runs as several transactions. They fire in its first and last transaction.
struct Events<'a> {
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    triggers: Option<EventTriggerState>,
}

impl<'a> Events<'a> {
    /// Starts the statement's first transaction, and fires the `ddl_command_start` triggers in it.
    async fn begin(
        db: &'a Arc<OpenDatabase>,
        ctx: &'a SessionContext,
        statement: &Statement,
        lock_timeout: Option<Duration>,
    ) -> SqlResult<(Events<'a>, Transaction)> {
        let mut txn = begin(db);
        txn.set_lock_timeout(lock_timeout);
        let triggers = event_trigger::begin(db, ctx, &mut txn, statement).await?;
        txn.end_statement();
        Ok((Events { db, ctx, triggers }, txn))
    }

    /// Runs the deferred constraint checks for rows that the event triggers wrote, and then commits the
    /// transaction.
    async fn commit(&self, mut txn: Transaction) -> SqlResult<()> {
        if self.triggers.is_some() {
            run_pre_commit(self.db, self.ctx, &mut txn).await?;
        }
        self.db.catalog.commit_ddl_step(txn).await
    }

    /// Fires the remaining triggers for the index that was created or dropped, if any, and commits the last transaction.
    async fn finish(self, mut txn: Transaction, index: Option<u32>) -> SqlResult<()> {
        if let Some(triggers) = &self.triggers {
            triggers.end_for_objects(self.db, self.ctx, &mut txn, index.into_iter().collect()).await?;
        }
        self.commit(txn).await
    }
}

/// Adds the existing rows to an index that all writers already maintain. Returns the uncommitted transaction that marks it valid
/// for readers.
pub(crate) async fn complete_concurrent_build(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    table: u32,
    index: u32,
    lock_timeout: Option<Duration>,
) -> SqlResult<Transaction> {
    let mut txn = begin(db);
    let Some((table, index)) = current_table_and_index(db, table, index) else { return Ok(txn) };
    txn.set_lock_timeout(lock_timeout);
    if let Err(error) =
        db.catalog.finish_concurrent_index_within(&mut txn, (&table, &index), ctx.maintenance_memory()).await
    {
        txn.rollback();
        let mut txn = begin(db);
        db.catalog.mark_index_not_ready(&mut txn, &table, &index).await?;
        db.catalog.commit_ddl_step(txn).await?;
        return Err(error);
    }
    Ok(txn)
}

/// Executes DROP INDEX CONCURRENTLY. New queries stop using the index first, while writers maintain it for the remaining readers.
/// Then writers stop too.
pub(crate) async fn drop_concurrently(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    (statement, drop): (&Statement, &Drop),
    lock_timeout: Option<Duration>,
    notices: &mut Vec<Notice>,
) -> SqlResult<()> {
    let refused = |what: &str| {
        let message = format!("DROP INDEX CONCURRENTLY does not support {what}");
        SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
    };
    let [ObjectReference::Name(name)] = &drop.objects[..] else {
        return Err(refused("dropping multiple objects"));
    };
    if drop.cascade {
        return Err(refused("CASCADE"));
    }
    let (events, txn) = Events::begin(db, ctx, statement, lock_timeout).await?;
    let mut guard = db.txns.begin(Isolation::ReadCommitted);
    guard.set_lock_timeout(lock_timeout);
    let mut ddl = Ddl::new(db, ctx, &mut guard, notices);
    let Some((table, index)) = ddl.index_to_drop(name, drop.if_exists).await? else {
        return events.finish(txn, None).await;
    };
    guard.end_statement();
    events.commit(txn).await?;
    let txn = drop_index_concurrently(db, &mut guard, &table, &index).await?;
    events.finish(txn, Some(index.oid)).await
}

/// Takes an index out of use, and returns the uncommitted transaction that drops it. `guard` must hold a table lock that blocks
/// other DDL.
pub(crate) async fn drop_index_concurrently(
    db: &Arc<OpenDatabase>,
    guard: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
) -> SqlResult<Transaction> {
    let mut txn = begin(db);
    db.catalog.mark_index_invalid(&mut txn, table, index).await?;
    db.catalog.commit_ddl_step(txn).await?;
    guard.wait_for_table_lockers(table.oid, TableLock::AccessExclusive).await?;
    // The index has no readers left. Move its predicate locks to the table while writers still report conflicts on it.
    db.txns.on_index_drop(index.oid, table.oid);

    let Some((table, index)) = current_table_and_index(db, table.oid, index.oid) else {
        return Ok(begin(db));
    };
    let mut txn = begin(db);
    db.catalog.mark_index_not_ready(&mut txn, &table, &index).await?;
    db.catalog.commit_ddl_step(txn).await?;
    guard.wait_for_table_lockers(table.oid, TableLock::AccessExclusive).await?;

    let Some((table, index)) = current_table_and_index(db, table.oid, index.oid) else {
        return Ok(begin(db));
    };
    let mut txn = begin(db);
    db.catalog.drop_index(&mut txn, &table, &index).await?;
    Ok(txn)
}

pub(crate) fn begin(db: &OpenDatabase) -> Transaction {
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    txn
}

/// Returns the latest committed definitions of a table and its index.
pub(crate) fn current_table_and_index(
    db: &OpenDatabase,
    table: u32,
    index: u32,
) -> Option<(Arc<TableInfo>, Arc<IndexInfo>)> {
    let view = db.catalog.view(None);
    let table = view.table(table)?;
    let index = table.indexes.iter().find(|other| other.oid == index)?;
    Some((table.clone(), index.clone()))
}
