//! The VACUUM and ANALYZE statements.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{ObjectAddress, Relation, TableInfo};
use sextant_executor::analyze::{
    analyze_in_transaction, compute_statistics, is_analyzable, store_statistics,
};
use sextant_query::bind::find_relation;
use sextant_session::{Notice, OpenDatabase, SessionContext, VacuumSpec};
use sextant_tables::txn::{Isolation, LockWait, TableLock, Transaction, TxnError};
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;

use crate::ddl::vacuum_full;

/// How long ANALYZE waits for a table lock held by concurrent DDL.
const ANALYZE_LOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs VACUUM or ANALYZE and returns the command tag. Each table is processed in its own transactions. The exception is ANALYZE
/// in a transaction that has written, which runs in that transaction so that it sees the uncommitted tables and rows.
pub fn vacuum<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: Option<&'a mut Transaction>,
    spec: &'a VacuumSpec,
) -> BoxFuture<'a, SqlResult<&'static str>> {
    vacuum_with_lock_timeout(db, ctx, txn, spec, None)
}

/// Like [`vacuum`], but VACUUM FULL waits at most `lock_timeout` for each table.
pub fn vacuum_with_lock_timeout<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: Option<&'a mut Transaction>,
    spec: &'a VacuumSpec,
    lock_timeout: Option<Duration>,
) -> BoxFuture<'a, SqlResult<&'static str>> {
    let txn = txn.filter(|txn| !spec.vacuum && txn.id().is_some());
    Box::pin(run(db, ctx, txn, spec, lock_timeout))
}

async fn run(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    mut txn: Option<&mut Transaction>,
    spec: &VacuumSpec,
    lock_timeout: Option<Duration>,
) -> SqlResult<&'static str> {
    let view = db.catalog.view(txn.as_deref_mut());
    let mut tables: Vec<Arc<TableInfo>> = Vec::new();
    for (schema, name) in &spec.tables {
        match find_relation(&view, ctx, schema.as_deref(), name)? {
            Some(Relation::Table(table)) => {
                let mut next = tables.len();
                tables.push(table);
                while let Some(parent) = tables.get(next).cloned() {
                    if parent.partitioning.is_some() {
                        tables.extend(view.direct_partitions(parent.oid));
                    }
                    next += 1;
                }
            }
            Some(_) => {
                let message = format!("\"{name}\" is not a table");
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
            }
            None => {
                let message = format!("relation \"{name}\" does not exist");
                return Err(SqlError::new(sqlstate::UNDEFINED_TABLE, message));
            }
        }
    }
    let all = tables.is_empty();
    if all {
        tables.extend(view.relations().filter_map(|relation| match relation {
            Relation::Table(table) => Some(table.clone()),
            _ => None,
        }));
    }
    let tag = if spec.vacuum { "VACUUM" } else { "ANALYZE" };
    for table in tables {
        let on = ObjectAddress::Relation(table.oid, 0);
        if !view.may_maintain(ctx.role(), on)
            && !view.has_ownership(ctx.role(), view.current_database_address())
        {
            // Skip system tables silently when no table was named.
            if all && table.is_system() {
                continue;
            }
            let verb = tag.to_lowercase();
            let message =
                format!("skipping \"{}\" --- only table or database owner can {verb} it", table.name);
            let fields = SqlError::new(sqlstate::WARNING, message);
            ctx.queue_notice(Notice { severity: "WARNING", fields });
            continue;
        }
        if table.partitioning.is_some() {
            if spec.analyze {
                table.store.stats.record_partitioned_analyze();
            }
            continue;
        }
        if spec.full && !ctx.is_others_temporary_schema(&view, table.namespace) && can_rewrite(&table) {
            let max_wait = if spec.skip_locked { Some(Duration::from_millis(1)) } else { lock_timeout };
            match vacuum_full(db, ctx, table.oid, max_wait).await {
                Err(error) if spec.skip_locked && error.sqlstate == sqlstate::LOCK_NOT_AVAILABLE => {
                    let message = format!("skipping vacuum of \"{}\" --- lock not available", table.name);
                    let fields = SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, message);
                    ctx.queue_notice(Notice { severity: "WARNING", fields });
                    continue;
                }
                done => done?,
            }
        } else if spec.vacuum {
            vacuum_table(db, &table, all).await?;
        }
        if !spec.analyze || !is_analyzable(&table) {
            continue;
        }
        if let Some(txn) = txn.as_deref_mut() {
            analyze_in_transaction(db, txn, table.oid).await?;
        } else if !analyze_table(db, &table, all).await? && !all {
            let message = format!("skipping analyze of \"{}\" --- lock not available", table.name);
            let fields = SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, message);
            ctx.queue_notice(Notice { severity: "WARNING", fields });
        }
    }
    Ok(tag)
}

/// Whether VACUUM FULL rewrites the table. A system table keeps its root page, and shrinks by page merges instead.
fn can_rewrite(table: &TableInfo) -> bool {
    !table.is_system() && table.materialized.as_ref().is_none_or(|view| view.populated)
}

/// Collects and stores statistics for a table. Returns false if the table lock was not available.
async fn analyze_table(db: &Arc<OpenDatabase>, table: &TableInfo, skip_locked: bool) -> SqlResult<bool> {
    let max_wait = if skip_locked { Duration::from_millis(1) } else { ANALYZE_LOCK_TIMEOUT };
    match compute_statistics(db, table.oid, Some(max_wait)).await? {
        Some(learned) => store_statistics(db, &[learned]).await.map(|()| true),
        None => Ok(false),
    }
}

/// Vacuums one table, using its latest definition. With `skip_locked`, skips the table if it is locked.
async fn vacuum_table(db: &Arc<OpenDatabase>, table: &TableInfo, skip_locked: bool) -> SqlResult<()> {
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    let wait = if skip_locked { LockWait::NoWait } else { LockWait::Block };
    match txn.lock_table(table.oid, TableLock::ShareUpdateExclusive, wait).await {
        Err(TxnError::LockNotAvailable) if skip_locked => return Ok(()),
        other => other?,
    }
    // Look the table up again: it may have been dropped or truncated during the lock wait.
    let view = db.catalog.view(None);
    if let Some(table) = view.table(table.oid) {
        let covering: Vec<_> = table.indexes.iter().filter_map(|index| table.covering_index(index)).collect();
        table.store.vacuum_with_visibility_maps(&table.indexes_to_vacuum(), &covering).await?;
        table.store.stats.record_vacuum(false);
    }
    txn.rollback();
    Ok(())
}
