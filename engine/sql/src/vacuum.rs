//! VACUUM and ANALYZE.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{Commented, Relation, TableInfo};
use sextant_executor::analyze::{is_analyzed, keep, learn, learn_within};
use sextant_query::bind::find_relation;
use sextant_query::{Notice, OpenDatabase, SessionContext, VacuumSpec};
use sextant_tables::txn::{Isolation, LockWait, TableLock, Transaction, TxnError};
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume::BoxFuture;

/// How long ANALYZE waits for others that are changing a table's definition.
const PATIENCE: Duration = Duration::from_secs(5);

/// Runs VACUUM or ANALYZE; the command tag. Each table has transactions of its own, but for ANALYZE in one that has written something:
/// what it made and filled counts.
pub fn vacuum<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: Option<&'a mut Transaction>,
    spec: &'a VacuumSpec,
) -> BoxFuture<'a, SqlResult<&'static str>> {
    let txn = txn.filter(|txn| !spec.vacuum && txn.id().is_some());
    Box::pin(run(db, ctx, txn, spec))
}

async fn run(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    mut txn: Option<&mut Transaction>,
    spec: &VacuumSpec,
) -> SqlResult<&'static str> {
    let view = db.catalog.view(txn.as_deref_mut());
    let mut tables: Vec<Arc<TableInfo>> = Vec::new();
    for (schema, name) in &spec.tables {
        match find_relation(&view, ctx, schema.as_deref(), name)? {
            Some(Relation::Table(table)) => tables.push(table),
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
        let on = Commented::Relation(table.oid, 0);
        if !view.owns(ctx.role(), on) && !view.owns(ctx.role(), view.this_database()) {
            // Nobody expects to be told of the system's.
            if all && table.is_system() {
                continue;
            }
            let verb = tag.to_lowercase();
            let message =
                format!("skipping \"{}\" --- only table or database owner can {verb} it", table.name);
            let fields = SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message);
            ctx.tell(Notice { severity: "WARNING", fields });
            continue;
        }
        if spec.vacuum {
            one(db, &table, all).await?;
        }
        if !spec.analyze || !is_analyzed(&table) {
            continue;
        }
        if let Some(txn) = txn.as_deref_mut() {
            learn_within(db, txn, table.oid).await?;
        } else if !analyzed(db, &table, all).await? && !all {
            let message = format!("skipping analyze of \"{}\" --- lock not available", table.name);
            let fields = SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, message);
            ctx.tell(Notice { severity: "WARNING", fields });
        }
    }
    Ok(tag)
}

/// Learns about a table, and keeps it. False when others kept it from that.
async fn analyzed(db: &Arc<OpenDatabase>, table: &TableInfo, skip_locked: bool) -> SqlResult<bool> {
    let patience = if skip_locked { Duration::from_millis(1) } else { PATIENCE };
    match learn(db, table.oid, Some(patience)).await? {
        Some(learned) => keep(db, &[learned]).await.map(|()| true),
        None => Ok(false),
    }
}

/// Vacuums a table by its newest description. When all are vacuumed, one that is locked is left out.
async fn one(db: &Arc<OpenDatabase>, table: &TableInfo, skip_locked: bool) -> SqlResult<()> {
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    let wait = if skip_locked { LockWait::NoWait } else { LockWait::Block };
    match txn.lock_table(table.oid, TableLock::ShareUpdateExclusive, wait).await {
        Err(TxnError::LockNotAvailable) if skip_locked => return Ok(()),
        other => other?,
    }
    // Dropped, or truncated, while the lock was waited for.
    let view = db.catalog.view(None);
    if let Some(table) = view.table(table.oid) {
        table.store.vacuum(&table.indexes_to_vacuum()).await?;
    }
    txn.rollback();
    Ok(())
}
