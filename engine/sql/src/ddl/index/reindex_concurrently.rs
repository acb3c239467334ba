//! REINDEX CONCURRENTLY: builds a second index without blocking reads or writes, swaps the contents of the two, and drops the
//! second index, which then holds the old entries.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{IndexInfo, NewIndex};
use sextant_session::{Notice, OpenDatabase, ReindexSpec, SessionContext};
use sextant_tables::stats::progress::as_reindex;
use sextant_tables::txn::{Isolation, LockWait, TableLock, Transaction};
use sextant_values::SqlResult;
use sextant_volume_interface::BoxFuture;

use super::concurrent::{complete_concurrent_build, current_table_and_index, drop_index_concurrently};
use crate::ddl::Ddl;
use crate::ddl::steps::begin;
use crate::row_details::reveal_to_session;

/// Runs REINDEX CONCURRENTLY and returns its notices. Must be called outside a transaction.
pub fn reindex_concurrently<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    spec: &'a ReindexSpec,
    lock_timeout: Option<Duration>,
) -> BoxFuture<'a, SqlResult<Vec<Notice>>> {
    Box::pin(async move {
        as_reindex(run(db, ctx, spec, lock_timeout))
            .await
            .map_err(|error| reveal_to_session(db, ctx, None, error))
    })
}

async fn run(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    spec: &ReindexSpec,
    lock_timeout: Option<Duration>,
) -> SqlResult<Vec<Notice>> {
    let mut notices = Vec::new();
    let mut guard = begin(db, ctx, lock_timeout);
    let mut ddl = Ddl::new(db, ctx, &mut guard, &mut notices);
    let tables = ddl.lock_reindex_targets(spec, TableLock::ShareUpdateExclusive).await?;
    guard.end_statement();
    for (table, indexes) in tables {
        // Only the partition in work stays locked. That blocks other DDL and vacuum, but not writers.
        let earlier = std::mem::replace(&mut guard, begin(db, ctx, lock_timeout));
        let is_free =
            guard.lock_table(table.oid, TableLock::ShareUpdateExclusive, LockWait::NoWait).await.is_ok();
        drop(earlier);
        if !is_free {
            guard.lock_table(table.oid, TableLock::ShareUpdateExclusive, LockWait::Block).await?;
        }
        if indexes.is_empty() {
            let message =
                format!("table \"{}\" has no indexes that can be reindexed concurrently", table.name);
            notices.push(Notice::new(message));
        }
        for old in indexes {
            // An interrupted run leaves its index behind, as in PostgreSQL.
            if let Some(beside) = register_twin(db, ctx, &guard, table.oid, old).await? {
                replace_with_twin(db, ctx, &mut guard, table.oid, (old, beside)).await?;
            }
        }
    }
    Ok(notices)
}

/// Creates an empty index with the keys of index `old`, and returns its OID. `guard` must hold a table lock that blocks other DDL.
pub(super) async fn register_twin(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    guard: &Transaction,
    table: u32,
    old: u32,
) -> SqlResult<Option<u32>> {
    let Some((table, index)) = current_table_and_index(db, table, old) else { return Ok(None) };
    let (mut txn, mut notices) = (guard.begin_inner(Isolation::ReadCommitted), Vec::new());
    let clauses = db.catalog.view(None).index_definition_clauses(index.oid).clone();
    let name = Ddl::new(db, ctx, &mut txn, &mut notices).free_name(table.namespace, &index.name, "", "ccnew");
    let twin = (like(&index, name), clauses);
    let beside = db.catalog.register_concurrent_index_with_clauses(&mut txn, &table, twin).await?;
    db.catalog.commit_ddl_step(txn).await?;
    Ok(Some(beside))
}

/// Builds the index `beside`, gives its entries to the index `old`, and drops it.
pub(super) async fn replace_with_twin(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    guard: &mut Transaction,
    table: u32,
    (old, beside): (u32, u32),
) -> SqlResult<()> {
    db.catalog.commit_ddl_step(complete_concurrent_build(db, ctx, guard, table, beside).await?).await?;
    let (Some((table, index)), Some((_, new))) =
        (current_table_and_index(db, table, old), current_table_and_index(db, table, beside))
    else {
        return Ok(());
    };
    let mut txn = guard.begin_inner(Isolation::ReadCommitted);
    db.catalog.swap_index_storage(&mut txn, &table, &index, &new).await?;
    db.catalog.commit_ddl_step(txn).await?;
    drop_twin(db, guard, table.oid, beside).await
}

pub(super) async fn drop_twin(
    db: &Arc<OpenDatabase>,
    guard: &mut Transaction,
    table: u32,
    beside: u32,
) -> SqlResult<()> {
    let Some((table, gone)) = current_table_and_index(db, table, beside) else { return Ok(()) };
    db.catalog.commit_ddl_step(drop_index_concurrently(db, guard, &table, &gone).await?).await
}

/// Returns the definition of an index with the same keys as `index` that backs no constraint.
fn like(index: &IndexInfo, name: String) -> NewIndex {
    NewIndex {
        name,
        method: index.method,
        unique: index.unique,
        nulls_equal: index.nulls_equal,
        primary: false,
        constraint: false,
        exclusion: None,
        timing: index.timing,
        columns: index.columns.clone(),
        include: index.include.clone(),
        predicate: index.predicate.clone(),
    }
}
