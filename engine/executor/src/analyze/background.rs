//! Automatic ANALYZE of tables that have changed substantially, using the same threshold as PostgreSQL's autovacuum.

use std::sync::{Arc, Weak};
use std::time::Duration;

use sextant_catalog::{TEMP_SCHEMA_PREFIX, TableInfo};
use sextant_session::OpenDatabase;
use sextant_tables::txn::{Isolation, LockWait, TableLock, Transaction};
use sextant_values::{Datum, FormatContext, SqlResult, SqlType, decode_text};

use super::{build_due_visibility_maps, compute_statistics, is_analyzable, store_statistics};

/// The interval between checks for tables that need ANALYZE.
const INTERVAL: Duration = Duration::from_secs(10);
/// The interval at which background work checks whether a statement waits for its table lock.
const GIVE_WAY_INTERVAL: Duration = Duration::from_millis(20);
/// The maximum number of tables whose statistics are stored in one transaction.
const AT_ONCE: usize = 32;
/// PostgreSQL's default for `autovacuum_analyze_threshold`.
const CHANGES_MIN: f64 = 50.0;
/// PostgreSQL's default for `autovacuum_analyze_scale_factor`.
const CHANGES_SHARE: f64 = 0.1;

/// Starts the automatic ANALYZE task, which runs until the database is closed.
pub fn start_auto_analyze(db: &Arc<OpenDatabase>) {
    tokio::spawn(passes(Arc::downgrade(db)));
}

async fn passes(db: Weak<OpenDatabase>) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        let Some(db) = db.upgrade().filter(|db| !db.is_dropped()) else { return };
        match analyze_due_tables(&db).await {
            Ok(()) => {}
            Err(error) => tracing::warn!(%error, "automatic ANALYZE could not store statistics; will retry"),
        }
        if let Err(error) = db.catalog.remove_leftovers().await {
            tracing::warn!(%error, "could not remove the counters of dropped sequences; will retry");
        }
        if let Err(error) = build_due_visibility_maps(&db).await {
            tracing::warn!(%error, "could not build a visibility map; index-only scans read the table meanwhile");
        }
    }
}

/// Analyzes every table that has changed enough since it was last analyzed.
pub async fn analyze_due_tables(db: &Arc<OpenDatabase>) -> SqlResult<()> {
    let view = db.catalog.view(None);
    let mut due = Vec::new();
    for table in view.tables_for_maintenance().filter(|table| is_used(table)) {
        // After a start, only an insert reads the row id counter by itself.
        if table.store.allocated_row_id_count() == 0 && !read_row_id_counter(db, table).await {
            continue;
        }
        due.extend(is_due(table).then_some(table.oid));
    }
    for some in due.chunks(AT_ONCE) {
        let mut learned = Vec::new();
        for oid in some {
            match compute_statistics(db, *oid, None).await {
                Ok(found) => learned.extend(found),
                // A failure on one table does not stop the analysis of the others.
                Err(error) => {
                    tracing::warn!(%error, table = oid, "automatic ANALYZE of a table failed; will retry")
                }
            }
        }
        store_statistics(db, &learned).await?;
    }
    Ok(())
}

/// Runs background work on a table that `txn` has locked. If another session waits for that lock, it cancels the work and returns
/// `None`, because the application's queries would queue behind that session.
pub async fn giving_way<F: Future + Unpin>(
    txn: &mut Transaction,
    oid: u32,
    mut work: F,
) -> Option<F::Output> {
    while !txn.blocks_table_request(oid) {
        if let Ok(done) = tokio::time::timeout(GIVE_WAY_INTERVAL, &mut work).await {
            return Some(done);
        }
    }
    None
}

/// Whether a table is permanent and does not have `autovacuum_enabled = false`.
pub(super) fn allows_maintenance(table: &TableInfo) -> bool {
    let is_off = |option: &String| {
        let value = option.strip_prefix("autovacuum_enabled=");
        value.is_some_and(|value| {
            matches!(decode_text(value, SqlType::BOOL, &FormatContext::default()), Ok(Datum::Bool(false)))
        })
    };
    !table.schema.starts_with(TEMP_SCHEMA_PREFIX) && !table.options.iter().any(is_off)
}

/// Whether this engine has used a table that it may analyze.
fn is_used(table: &TableInfo) -> bool {
    table.store.allocated_row_id_count() + table.activity.change_count() > 0
        && is_analyzable(table)
        && allows_maintenance(table)
}

/// Initializes a table's row id counter. Returns false if the table is locked, gone or unreadable.
async fn read_row_id_counter(db: &OpenDatabase, table: &TableInfo) -> bool {
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    txn.lock_table(table.oid, TableLock::AccessShare, LockWait::NoWait).await.is_ok()
        && db.catalog.view(None).table(table.oid).is_some_and(|now| now.store.tree == table.store.tree)
        && table.store.row_count_upper_bound().await.is_ok()
}

fn is_due(table: &TableInfo) -> bool {
    let ids = table.store.allocated_row_id_count();
    let changes = table.saved_change_count() + table.activity.change_count();
    let (rows, inserted) = match table.table_statistics() {
        None => (0.0, ids),
        // The table was truncated after it was last analyzed, so all its rows count as changes.
        Some(then) if ids < then.ids => (0.0, ids),
        Some(then) => (then.rows, ids - then.ids),
    };
    (inserted + changes) as f64 > CHANGES_MIN + CHANGES_SHARE * rows
}
