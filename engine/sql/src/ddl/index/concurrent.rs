//! CREATE INDEX CONCURRENTLY and DROP INDEX CONCURRENTLY.
//!
//! Each runs as several transactions, and waits between them for transactions that still see the previous state of the index. A
//! failure or crash partway leaves an invalid index, which the user must drop.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{IndexInfo, TableInfo};
use sextant_parser::ast::{CreateIndex, Drop, ObjectReference, Statement};
use sextant_session::{Notice, OpenDatabase, SessionContext};
use sextant_tables::stats::progress::{self, Command};
use sextant_tables::txn::{Isolation, TableLock, Transaction};
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::ddl::Ddl;
use crate::ddl::steps::{Events, begin};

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
    let mut guard = begin(db, ctx, lock_timeout);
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
    ddl.check_usage_of_named_types(&before)?;
    ddl.adopt_level_of_changes(0, &before).await?;
    events.commit(txn).await?;
    let txn = complete_concurrent_build(db, ctx, &mut guard, table.oid, index).await?;
    events.finish(txn, Some(index)).await
}

/// Adds the existing rows to an index whose registration has committed. Returns the uncommitted transaction that marks it valid
/// for readers.
pub(crate) async fn complete_concurrent_build(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    guard: &mut Transaction,
    table: u32,
    index: u32,
) -> SqlResult<Transaction> {
    let command = Command::CreateIndex { index, is_concurrent: true };
    let database = db.catalog.view(None).current_database_oid();
    let _reporting = progress::begin(command, database, table, "waiting for writers before build");
    // Transactions that locked the table earlier may write rows without maintaining the new index.
    guard.wait_for_table_lockers(table, TableLock::Share).await?;
    let mut txn = guard.begin_inner(Isolation::ReadCommitted);
    txn.exempt_from_snapshot_waits();
    txn.begin_statement();
    let Some((table, index)) = current_table_and_index(db, table, index) else { return Ok(txn) };
    if let Err(error) =
        db.catalog.finish_concurrent_index_within(&mut txn, (&table, &index), ctx.maintenance_memory()).await
    {
        txn.rollback();
        let mut txn = guard.begin_inner(Isolation::ReadCommitted);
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
    let mut guard = begin(db, ctx, lock_timeout);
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
/// other DDL. The steps share its locks, also without a session.
pub(crate) async fn drop_index_concurrently(
    db: &Arc<OpenDatabase>,
    guard: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
) -> SqlResult<Transaction> {
    let mut txn = guard.begin_inner(Isolation::ReadCommitted);
    db.catalog.mark_index_invalid(&mut txn, table, index).await?;
    db.catalog.commit_ddl_step(txn).await?;
    guard.wait_for_table_lockers(table.oid, TableLock::AccessExclusive).await?;
    // The index has no readers left. Move its predicate locks to the table while writers still report conflicts on it.
    db.txns.on_index_drop(index.oid, table.oid);

    let Some((table, index)) = current_table_and_index(db, table.oid, index.oid) else {
        return Ok(guard.begin_inner(Isolation::ReadCommitted));
    };
    let mut txn = guard.begin_inner(Isolation::ReadCommitted);
    db.catalog.mark_index_not_ready(&mut txn, &table, &index).await?;
    db.catalog.commit_ddl_step(txn).await?;
    guard.wait_for_table_lockers(table.oid, TableLock::AccessExclusive).await?;

    let Some((table, index)) = current_table_and_index(db, table.oid, index.oid) else {
        return Ok(guard.begin_inner(Isolation::ReadCommitted));
    };
    let mut txn = guard.begin_inner(Isolation::ReadCommitted);
    db.catalog.drop_index(&mut txn, &table, &index).await?;
    Ok(txn)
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
