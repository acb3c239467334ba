//! Buffers the rows of consecutive [`PlainInsert`](crate::PlainInsert)s into tables without an index, as in
//! a loop or an audit trigger. A leaf then gets its rows with one log record.
//!
//! Such a row cannot be rejected, and only a later command of its own transaction could see it.
//!
//! Invariants:
//! - A routine flushes before it does anything else with the transaction, such as setting a savepoint. This
//!   also writes the buffered changes of an UPDATE or DELETE that has called the routine.
//! - A routine flushes when it returns, unless its caller is bound to: the queue of AFTER ROW triggers, or a
//!   statement with buffered changes.

use std::sync::Arc;

use sextant_catalog::{TableInfo, relation};
use sextant_tables::table::RowBytes;
use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::bulk_insert::{PendingIndexKeys, UNBUFFERED_ROWS, flush_pending_keys};
use crate::node::BATCH;

#[derive(Default)]
pub(super) struct InsertSeries {
    /// The number of insertions since the last interruption, plus the rows that were buffered then.
    length: u64,
    tables: Vec<TableRows>,
}

/// The encoded new rows of one table.
pub(super) struct TableRows {
    table: Arc<TableInfo>,
    rows: Vec<Vec<u8>>,
}

impl InsertSeries {
    pub(super) fn is_empty(&self) -> bool {
        self.tables.is_empty()
    }

    fn row_count(&self) -> usize {
        self.tables.iter().map(|part| part.rows.len()).sum()
    }

    pub(super) fn take_rows(&mut self) -> Vec<TableRows> {
        std::mem::take(&mut self.tables)
    }
}

impl TableRows {
    pub(super) async fn write(self, txn: &mut Transaction) -> SqlResult<()> {
        let rows: Vec<RowBytes<'_>> = self.rows.iter().map(|row| RowBytes::from(&row[..])).collect();
        let first = self.table.store.allocate_row_ids(rows.len() as u64).await?;
        Ok(self.table.store.insert_many(txn, first, &rows).await?)
    }
}

/// Buffers a validated row. Returns false if the caller must write it, because the series is still short or
/// the row is large.
pub(super) async fn append(txn: &mut Transaction, table: &Arc<TableInfo>, row: &[Datum]) -> SqlResult<bool> {
    let series = &mut PendingIndexKeys::of(txn).series;
    series.length += 1;
    if series.length <= UNBUFFERED_ROWS {
        return Ok(false);
    }
    let Some(bytes) = relation::encode_inline(table, row)? else { return Ok(false) };
    match series.tables.iter_mut().find(|part| part.table.oid == table.oid) {
        Some(part) => part.rows.push(bytes),
        None => series.tables.push(TableRows { table: table.clone(), rows: vec![bytes] }),
    }
    if series.row_count() >= BATCH {
        flush_pending_keys(txn).await?;
    }
    Ok(true)
}

/// Whether rows or changes of a table are buffered. They must be written before another row of that table.
pub(super) fn has_buffered_rows(txn: &Transaction, table: &TableInfo) -> bool {
    txn.attached::<PendingIndexKeys>().is_some_and(|pending| {
        pending.changes.as_ref().is_some_and(|changes| changes.table.oid == table.oid)
            || pending.series.tables.iter().any(|part| part.table.oid == table.oid)
    })
}

/// Ends the series for other work of a routine. Returns whether [`flush_pending_keys`] must be called first.
#[must_use]
pub fn interrupt(txn: &mut Transaction) -> bool {
    let Some(pending) = txn.attached_mut::<PendingIndexKeys>() else { return false };
    pending.series.length = pending.series.row_count() as u64;
    pending.changes.is_some() || !pending.series.is_empty()
}

/// Like [`interrupt`], for a routine that returns.
#[must_use]
pub fn leave_routine(txn: &mut Transaction) -> bool {
    txn.attached::<PendingIndexKeys>().is_some_and(|pending| pending.changes.is_none()) && interrupt(txn)
}
