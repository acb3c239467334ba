//! Brings indexes back into use that lack only a [narrow](sextant_values::rule_versions::is_narrow) correction, such as those on
//! `lower(email)` after an upgrade.
//!
//! The writer reads the table once, and looks up the keys of the few rows that the correction may affect. If the index has them
//! all, it gets this build's versions. Otherwise the writer rebuilds it concurrently. Neither step blocks queries or writes.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{IndexInfo, Property, TableInfo, stored, system_tables};
use sextant_expr::Expr;
use sextant_expr::immutable::index_expr_tree;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::table::{RowBatch, RowId, TableScan};
use sextant_tables::txn::{Isolation, LockWait, Snapshot, TableLock, Transaction};
use sextant_tables::yielding;
use sextant_values::rule_versions::has_corrected_character;
use sextant_values::{Datum, SqlError, SqlResult};

use super::concurrent::current_table_and_index;
use super::reindex_concurrently::{drop_twin, register_twin, replace_with_twin};
use crate::ddl::table::placement::place_old_rows;

/// How long the first sessions wait for the verification, so that their queries do not read whole tables instead.
const OPENING_DELAY_MAX: Duration = Duration::from_secs(3);
/// The number of rows that are read under one lock, for which DDL may wait.
const ROWS_PER_LOCK: usize = 20_000;

/// An index, by the OID of its table and its own.
type Target = (u32, u32);

/// Starts the verification of a database that a writer is opening, and waits briefly for its end.
pub(crate) async fn verify_old_indexes(db: &Arc<OpenDatabase>) {
    let view = db.catalog.view(None);
    let all = view.tables_for_maintenance().flat_map(|table| &table.indexes);
    let mut due: Vec<&Arc<IndexInfo>> =
        all.filter(|index| index.valid && index.awaits_verification()).collect();
    // The sessions of an earlier writer may have hidden a changed key, as by turning `İ` into `i`.
    let checks_all_rows = set_begun(db, !due.is_empty()).await.unwrap_or_else(|error| {
        tracing::warn!(%error, "could not record that old indexes are verified; REINDEX them after a crash");
        true
    });
    if due.is_empty() && !view.tables_for_maintenance().any(|table| view.has_outdated_placement(table)) {
        return;
    }
    due.sort_by_key(|index| (!index.unique, index.entries.has_method(), index.oid));
    let targets: Vec<Target> = due.iter().map(|index| (index.table, index.oid)).collect();
    tracing::warn!(
        indexes = targets.len(),
        "verifying indexes and partitions that were built with other rules; queries are slower meanwhile"
    );
    // The snapshot precedes all sessions, because an update that keeps a key under the new rules leaves the old entry.
    let mut reader = db.txns.begin(Isolation::ReadCommitted);
    reader.begin_statement();
    let snapshot = reader.snapshot();
    // No snapshot shows the rows of a prepared transaction.
    let can_verify =
        db.txns.prepared_transactions().iter().all(|info| info.database != db.txns.database_oid());
    let db = db.clone();
    let task = tokio::spawn(async move {
        let wrong =
            if can_verify { verify_all(&db, &snapshot, targets, checks_all_rows).await } else { targets };
        // A concurrent build waits for older snapshots.
        drop((snapshot, reader));
        for target in wrong {
            report(&db, target, "rebuilt", Box::pin(rebuild(&db, target)).await.err());
        }
        // An outdated unique index would refuse the rows that move.
        Box::pin(place_old_rows(&db)).await;
    });
    let _ = tokio::time::timeout(OPENING_DELAY_MAX, task).await;
}

/// Records whether this writer's sessions start before all indexes are verified. Returns the former value.
async fn set_begun(db: &OpenDatabase, has_begun: bool) -> SqlResult<bool> {
    let (place, flag) = ((system_tables::PG_CLASS.oid, 1), Property::VERIFICATION_BEGUN);
    let had_begun = db.catalog.view(None).property(place.0, place.1, flag).is_some();
    if had_begun != has_begun {
        let mut txn = db.txns.begin(Isolation::ReadCommitted);
        txn.begin_statement();
        db.catalog.set_property(&mut txn, place, flag, if has_begun { "t" } else { "" }).await?;
        txn.commit().await?;
    }
    Ok(had_begun)
}

/// Gives the current versions to the indexes that have the right entries, and returns the others.
async fn verify_all(
    db: &Arc<OpenDatabase>,
    snapshot: &Snapshot,
    targets: Vec<Target>,
    checks_all_rows: bool,
) -> Vec<Target> {
    let mut wrong = Vec::new();
    for target in targets {
        match has_all_entries(db, snapshot, target, checks_all_rows).await {
            Ok(true) => report(db, target, "verified", Box::pin(record_versions(db, target)).await.err()),
            Ok(false) => wrong.push(target),
            Err(error) => report(db, target, "verified", Some(error)),
        }
    }
    wrong
}

fn report(db: &OpenDatabase, (table, index): Target, step: &str, failure: Option<SqlError>) {
    let Some((_, index)) = current_table_and_index(db, table, index) else { return };
    let (index, database) = (index.name.as_str(), db.name().unwrap_or_default());
    match failure {
        None => tracing::info!(index, database = &*database, "an old index was {step} and is used again"),
        Some(error) => tracing::error!(
            index,
            database = &*database,
            %error,
            "an old index could not be {step}, so queries do not use it; remove the cause and run REINDEX"
        ),
    }
}

/// Locks the table of an index. Returns `None` if the index has been dropped or rebuilt meanwhile.
async fn lock(
    db: &OpenDatabase,
    (table, index): Target,
    mode: TableLock,
) -> SqlResult<Option<(Transaction, Arc<TableInfo>, Arc<IndexInfo>)>> {
    if db.is_dropped() {
        return Ok(None);
    }
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    txn.lock_table(table, mode, LockWait::Block).await?;
    let found = current_table_and_index(db, table, index).filter(|(_, index)| index.awaits_verification());
    Ok(found.map(|(table, index)| (txn, table, index)))
}

/// Whether the expressions of an index may produce a corrected character from a row that has none.
fn may_add_characters(index: &IndexInfo) -> bool {
    let mut adds = |part: &Expr| match part {
        Expr::Const(value) => has_corrected_character(value),
        Expr::Call(call) => matches!(call.function.name, "chr" | "normalize" | "xpath"),
        _ => false,
    };
    let mut all = index.columns.iter().filter_map(|column| column.expression()).chain(&index.predicate);
    all.any(|expr| !expr.routines().is_empty() || index_expr_tree(expr).any_subexpr(&mut adds))
}

async fn has_all_entries(
    db: &OpenDatabase,
    snapshot: &Snapshot,
    target: Target,
    checks_all_rows: bool,
) -> SqlResult<bool> {
    let (mut first, mut batch) = (RowId(0), RowBatch::new());
    while let Some((_guard, table, index)) = lock(db, target, TableLock::AccessShare).await? {
        if table.partitioning.is_some() {
            break;
        }
        db.catalog.view(None).require_readable(&table)?;
        let (checks_all_rows, mut count) = (checks_all_rows || may_add_characters(&index), 0);
        let mut scan = TableScan::for_range(snapshot.clone(), first, RowId(u64::MAX));
        while count < ROWS_PER_LOCK {
            if !scan.next_batch(&table.store, &mut batch).await? {
                return Ok(true);
            }
            for (id, bytes) in batch.iter() {
                let row = stored::decode(&table, id, bytes, |n| index.inputs.contains(&n)).await?;
                let may_differ =
                    checks_all_rows || index.inputs.iter().any(|n| has_corrected_character(&row[*n]));
                if may_differ && !has_entries(&table, &index, id, &row).await? {
                    return Ok(false);
                }
                (first, count) = (RowId(id.0 + 1), count + 1);
                yielding::yield_if_due_amortized().await;
            }
        }
    }
    Ok(true)
}

async fn has_entries(table: &TableInfo, index: &IndexInfo, id: RowId, row: &[Datum]) -> SqlResult<bool> {
    let (mut keys, mut key) = (index.method_keys(table, row)?, Vec::new());
    if index.encode_key(row, &mut key)?.is_some() {
        keys.push(key);
    }
    for key in keys {
        if !index.store.has_entry(&table.store, &key, id).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

async fn record_versions(db: &OpenDatabase, target: Target) -> SqlResult<()> {
    let Some((mut txn, table, index)) = lock(db, target, TableLock::ShareUpdateExclusive).await? else {
        return Ok(());
    };
    let mut changed = TableInfo::clone(&table);
    for own in changed.indexes.iter_mut().filter(|own| own.oid == index.oid) {
        *own = Arc::new(index.with_current_versions());
    }
    txn.begin_statement();
    db.catalog.alter_table(&mut txn, &table, changed).await?;
    db.catalog.commit_ddl_step(txn).await
}

async fn rebuild(db: &Arc<OpenDatabase>, target: Target) -> SqlResult<()> {
    let (table, old) = target;
    if db.catalog.view(None).is_partitioned(table) {
        return record_versions(db, target).await;
    }
    let Some((mut guard, ..)) = lock(db, target, TableLock::ShareUpdateExclusive).await? else {
        return Ok(());
    };
    let ctx = SessionContext::new("", "");
    let Some(beside) = register_twin(db, &ctx, &guard, table, old).await? else { return Ok(()) };
    let outcome = replace_with_twin(db, &ctx, &mut guard, table, (old, beside)).await;
    if outcome.is_err() {
        drop_twin(db, &mut guard, table, beside).await?;
    }
    outcome
}
