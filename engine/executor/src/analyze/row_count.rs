//! Row counts that are stored without new column statistics. The caller's transaction has locked the table.

use sextant_catalog::{TableInfo, TableStatistics};
use sextant_session::OpenDatabase;
use sextant_tables::txn::Transaction;
use sextant_values::{SqlResult, now_micros};

use super::{keep_unanalyzed_changes, sample};

/// Estimates the number of rows in a table.
pub async fn sample_row_count(txn: &mut Transaction, table: &TableInfo) -> SqlResult<f64> {
    txn.begin_statement();
    Ok(sample::sample_rows(table, txn.snapshot()).await?.estimated_rows)
}

/// Stores the number of rows in all partitions of a table.
pub async fn store_partitioned_row_count(
    db: &OpenDatabase,
    txn: &mut Transaction,
    table: &TableInfo,
    rows: f64,
) -> SqlResult<()> {
    let statistics =
        TableStatistics { rows, ids: 0, at: now_micros(), by_itself: false, columns: Vec::new() };
    txn.begin_statement();
    db.catalog.put_statistics(txn, table, &statistics, &[]).await?;
    table.store.stats.record_partitioned_analyze();
    Ok(())
}

/// Corrects the row count in a table's statistics, if it has any.
pub async fn store_vacuumed_row_count(
    db: &OpenDatabase,
    txn: &mut Transaction,
    table: &TableInfo,
    rows: u64,
) -> SqlResult<()> {
    // This initializes the table's row id counter.
    table.store.row_count_upper_bound().await?;
    let ids = table.store.allocated_row_id_count();
    let Some(then) = table.table_statistics().filter(|then| (then.rows as u64, then.ids) != (rows, ids))
    else {
        return Ok(());
    };
    let statistics = TableStatistics { rows: rows as f64, ids, ..then.clone() };
    txn.begin_statement();
    db.catalog.put_statistics(txn, table, &statistics, table.joint_statistics()).await?;
    keep_unanalyzed_changes(table, ids);
    Ok(())
}
