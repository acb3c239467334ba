//! ANALYZE: computes table statistics from a sample of rows and stores them in the catalog. Storing statistics invalidates all
//! cached plans.
//!
//! | module | purpose |
//! | --- | --- |
//! | `sample` | random sampling of rows |
//! | `column` | column statistics from a sample |
//! | `elements` | statistics of array elements, `jsonb` members and lexemes |
//! | `joint` | statistics about several columns, for CREATE STATISTICS |
//! | `row_count` | row counts without column statistics, from VACUUM and for partitioned tables |
//! | `visibility_maps` | automatic builds of the visibility maps that index-only scans need |
//! | `saved_changes` | the counts that make ANALYZE due, across a stop of the engine |
//! | `background` | automatic ANALYZE of tables that have changed substantially |

mod background;
mod column;
mod elements;
mod joint;
mod row_count;
mod sample;
mod saved_changes;
mod visibility_maps;

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{ExtendedStatistics, JointStatistics, TableInfo, TableStatistics};
use sextant_pages::btree::Tree;
use sextant_session::OpenDatabase;
use sextant_tables::stats::RelationCounter;
use sextant_tables::txn::{Isolation, LockWait, Snapshot, TableLock, Transaction, TxnError};
use sextant_values::{SqlError, SqlResult, now_micros};

pub use self::background::{analyze_due_tables, giving_way, start_auto_analyze};
use self::column::{Sample, summarize};
pub use self::row_count::{sample_row_count, store_partitioned_row_count, store_vacuumed_row_count};
pub use self::saved_changes::save_change_counts;
pub use self::visibility_maps::build_due_visibility_maps;

/// Statistics that were computed for a table and are not yet stored in the catalog.
pub struct ComputedStatistics {
    table: u32,
    /// The B+tree that held the table's rows when they were sampled.
    tree: Tree,
    /// The table's count of updates and deletes when it was sampled.
    changes: u64,
    statistics: TableStatistics,
    joint: Vec<JointStatistics>,
}

/// Whether ANALYZE samples a table. System tables and partitioned tables have no column statistics.
pub fn is_analyzable(table: &TableInfo) -> bool {
    !table.is_system() && table.partitioning.is_none() && !table.is_foreign
}

/// Computes a table's statistics. Returns `None` if the table was dropped or cannot be locked within the
/// timeout `max_wait`. If `max_wait` is `None`, as for automatic ANALYZE, the function does not wait for the
/// lock, and gives up if another session waits for it.
pub async fn compute_statistics(
    db: &Arc<OpenDatabase>,
    oid: u32,
    max_wait: Option<Duration>,
) -> SqlResult<Option<ComputedStatistics>> {
    let mut txn = db.txns.begin(Isolation::RepeatableRead);
    txn.exempt_from_snapshot_waits();
    txn.set_lock_timeout(max_wait);
    let wait = if max_wait.is_some() { LockWait::Block } else { LockWait::NoWait };
    match txn.lock_table(oid, TableLock::ShareUpdateExclusive, wait).await {
        Err(TxnError::LockNotAvailable | TxnError::LockTimeout) => return Ok(None),
        other => other?,
    }
    txn.begin_statement();
    let view = db.catalog.view(None);
    let Some(table) = view.table(oid).filter(|table| is_analyzable(table)).cloned() else { return Ok(None) };
    let objects = view.statistics_objects_to_analyze(&table);
    let sampling = Box::pin(TableSample::of(table, txn.snapshot()));
    let seen =
        if max_wait.is_some() { Some(sampling.await) } else { giving_way(&mut txn, oid, sampling).await };
    let Some(seen) = seen.transpose()? else { return Ok(None) };
    txn.rollback();
    seen.learned(objects, max_wait.is_none()).await.map(Some)
}

/// A sample of a table under one snapshot, with the table's counters at that time.
struct TableSample {
    table: Arc<TableInfo>,
    changes: u64,
    ids: u64,
    drawn: sample::RowSample,
}

impl TableSample {
    async fn of(table: Arc<TableInfo>, snapshot: Snapshot) -> SqlResult<TableSample> {
        let changes = table.activity.change_count();
        // Initialize the table's row id counter, because `allocated_row_id_count` returns 0 until that is done.
        table.store.row_count_upper_bound().await?;
        let ids = table.store.allocated_row_id_count();
        let drawn = sample::sample_rows(&table, snapshot).await?;
        Ok(TableSample { table, changes, ids, drawn })
    }

    async fn learned(
        self,
        objects: Vec<ExtendedStatistics>,
        by_itself: bool,
    ) -> SqlResult<ComputedStatistics> {
        let TableSample { table, changes, ids, drawn } = self;
        let (oid, tree) = (table.oid, table.store.tree);
        table
            .store
            .stats
            .table
            .add(if by_itself { RelationCounter::AutoAnalyzes } else { RelationCounter::Analyzes }, 1);
        // Sorting a column's values takes too long to run on a session's thread.
        let summary = tokio::task::spawn_blocking(move || {
            let joint = objects
                .iter()
                .take(joint::OBJECTS_MAX)
                .filter_map(|of| joint::summarize(of, &drawn.rows, drawn.estimated_rows));
            (joint.collect(), summary(&table, drawn))
        });
        let (joint, (rows, columns)) =
            summary.await.map_err(|_| SqlError::internal("ANALYZE was interrupted"))?;
        let statistics = TableStatistics { rows, ids, at: now_micros(), by_itself, columns };
        Ok(ComputedStatistics { table: oid, tree, changes, statistics, joint })
    }
}

/// Analyzes a table inside the caller's transaction, which may have created or filled it. The statistics commit with that
/// transaction.
#[deprecated(since = "0.5.0", note = "Sextant no longer uses it")]
pub async fn analyze_in_transaction(db: &OpenDatabase, txn: &mut Transaction, oid: u32) -> SqlResult<()> {
    txn.lock_table(oid, TableLock::ShareUpdateExclusive, LockWait::Block).await?;
    let view = db.catalog.view(Some(txn));
    let Some(table) = view.table(oid).filter(|table| is_analyzable(table)) else { return Ok(()) };
    analyze_columns(db, txn, table, &[]).await.map(drop)
}

/// Analyzes a table that `txn` has locked, and returns its estimated number of rows. If `columns` is not empty, the other columns
/// keep their statistics.
pub async fn analyze_columns(
    db: &OpenDatabase,
    txn: &mut Transaction,
    table: &Arc<TableInfo>,
    columns: &[usize],
) -> SqlResult<f64> {
    txn.begin_statement();
    let objects = db.catalog.view(Some(txn)).statistics_objects_to_analyze(table);
    let ComputedStatistics { changes, mut statistics, mut joint, .. } =
        TableSample::of(table.clone(), txn.snapshot()).await?.learned(objects, false).await?;
    if !columns.is_empty() {
        statistics.columns.retain(|of| columns.contains(&of.column));
        let others = (0..table.columns.len()).filter(|column| !columns.contains(column));
        statistics.columns.extend(others.filter_map(|column| table.column_statistics(column)).cloned());
        statistics.columns.sort_by_key(|of| of.column);
        let is_covered = |of: &JointStatistics| of.columns.iter().all(|(column, _)| columns.contains(column));
        joint.retain(is_covered);
        joint.extend(table.joint_statistics().iter().filter(|of| !is_covered(of)).cloned());
    }
    db.catalog.put_statistics(txn, table, &statistics, &joint).await?;
    if columns.is_empty() {
        forget_analyzed_changes(table, changes);
    } else {
        keep_unanalyzed_changes(table, statistics.ids);
    }
    Ok(statistics.rows)
}

/// Notes that the stored row count now covers `ids` row ids. The new rows and the saved changes still count toward the next automatic ANALYZE.
fn keep_unanalyzed_changes(table: &TableInfo, ids: u64) {
    let before = table.table_statistics().map_or(0, |then| then.ids);
    // The ids start again after TRUNCATE.
    table.activity.record_changes(ids.checked_sub(before).unwrap_or(ids) + table.saved_change_count());
    table.store.forget_deletions();
}

fn forget_analyzed_changes(table: &TableInfo, changes: u64) {
    table.activity.subtract_changes(changes);
    table.store.forget_deletions();
}

fn summary(table: &TableInfo, drawn: sample::RowSample) -> (f64, Vec<sextant_catalog::ColumnStatistics>) {
    let sample::RowSample { mut rows, estimated_rows: all } = drawn;
    let columns = table.live_columns().map(|(column, info)| {
        let values: Vec<_> = rows.iter_mut().map(|row| std::mem::take(&mut row[column])).collect();
        summarize(&Sample { column, ty: info.ty, values: &values, rows: all })
    });
    let columns = if all > 0.0 { columns.collect() } else { Vec::new() };
    (all, columns)
}

/// Stores computed statistics in one transaction. Skips tables that were rewritten since they were sampled, and tables on which
/// another transaction holds a conflicting lock.
pub async fn store_statistics(db: &OpenDatabase, learned: &[ComputedStatistics]) -> SqlResult<()> {
    if learned.is_empty() {
        return Ok(());
    }
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    let mut kept = Vec::new();
    for one in learned {
        match txn.lock_table(one.table, TableLock::ShareUpdateExclusive, LockWait::NoWait).await {
            Err(TxnError::LockNotAvailable) => continue,
            other => other?,
        }
        txn.begin_statement();
        let view = db.catalog.view(Some(&mut txn));
        let Some(table) = view.table(one.table).filter(|table| table.store.tree == one.tree) else {
            continue;
        };
        db.catalog.put_statistics(&mut txn, table, &one.statistics, &one.joint).await?;
        kept.push((table.clone(), one.changes));
    }
    txn.commit().await?;
    kept.iter().for_each(|(table, changes)| forget_analyzed_changes(table, *changes));
    Ok(())
}
