//! Buffers the rows of consecutive [`PlainInsert`](crate::PlainInsert)s into tables without an index, as in
//! a loop or an audit trigger. A leaf then gets its rows with one log record. Of a table with inverted indexes, only
//! the keys for those are buffered.
//!
//! Such a row or key cannot be rejected, and only a later command of its own transaction could see it.
//!
//! Invariants:
//! - A routine flushes before it does anything else with the transaction, such as setting a savepoint. This
//!   also writes the buffered changes of an UPDATE or DELETE that has called the routine.
//! - A routine flushes when it returns, unless its caller is bound to: the queue of AFTER ROW triggers, or a
//!   statement with buffered changes.

use std::sync::Arc;

use sextant_catalog::{IndexInfo, TableInfo, relation};
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::table::{PostingBuffer, RowBytes};
use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::bulk_insert::{PendingIndexKeys, UNBUFFERED_ROWS, flush_pending_keys, is_inverted};
use crate::node::{BATCH, BATCH_BYTES};

#[derive(Default)]
pub(super) struct InsertSeries {
    /// The number of insertions since the last interruption, plus the rows that were buffered then.
    length: u64,
    tables: Vec<TableRows>,
}

/// What is buffered of the new rows of one table.
pub(super) struct TableRows {
    table: Arc<TableInfo>,
    /// The encoded rows that are not in the table yet.
    rows: Vec<Vec<u8>>,
    /// The keys that are not in their inverted indexes yet.
    postings: Vec<(Arc<IndexInfo>, PostingBuffer)>,
    /// The number of rows that are in `rows` or `postings`.
    count: usize,
}

impl InsertSeries {
    pub(super) fn is_empty(&self) -> bool {
        self.tables.is_empty()
    }

    fn row_count(&self) -> usize {
        self.tables.iter().map(|part| part.count).sum()
    }

    fn is_full(&self) -> bool {
        let postings = self.tables.iter().flat_map(|part| &part.postings);
        self.row_count() >= BATCH
            || postings.map(|(_, keys)| keys.memory_bytes()).sum::<usize>() >= BATCH_BYTES
    }

    /// Counts a row of a table as buffered, and returns the table's buffers.
    fn add_row(&mut self, table: &Arc<TableInfo>) -> &mut TableRows {
        FastPath::InsertSeries.count_use();
        let known = self.tables.iter().position(|part| part.table.oid == table.oid);
        let at = known.unwrap_or(self.tables.len());
        if known.is_none() {
            self.tables.push(TableRows {
                table: table.clone(),
                rows: Vec::new(),
                postings: Vec::new(),
                count: 0,
            });
        }
        self.tables[at].count += 1;
        &mut self.tables[at]
    }

    pub(super) fn take_rows(&mut self) -> Vec<TableRows> {
        std::mem::take(&mut self.tables)
    }
}

impl TableRows {
    /// Returns the buffer of an index. Statements that were planned at different times may know different indexes.
    fn postings_of(&mut self, index: &Arc<IndexInfo>) -> &mut PostingBuffer {
        let known = self.postings.iter().position(|(other, _)| other.store.tree == index.store.tree);
        let at = known.unwrap_or(self.postings.len());
        if known.is_none() {
            self.postings.push((index.clone(), PostingBuffer::default()));
        }
        &mut self.postings[at].1
    }

    pub(super) async fn write(self, txn: &mut Transaction) -> SqlResult<()> {
        let TableRows { table, rows, postings, .. } = self;
        for (index, keys) in postings {
            index.store.insert_postings(txn, &table.store, keys).await?;
        }
        if rows.is_empty() {
            return Ok(());
        }
        let rows: Vec<RowBytes<'_>> = rows.iter().map(|row| RowBytes::from(&row[..])).collect();
        let first = table.store.allocate_row_ids(rows.len() as u64).await?;
        Ok(table.store.insert_many(txn, first, &rows).await?)
    }
}

/// Counts an insertion, and returns whether the series is long enough to buffer it.
pub(super) fn lengthen(txn: &mut Transaction) -> bool {
    let series = &mut PendingIndexKeys::of(txn).series;
    series.length += 1;
    series.length > UNBUFFERED_ROWS
}

/// Buffers a validated row of a table without indexes. Returns false if the caller must write it, because it is large.
pub(super) async fn append(txn: &mut Transaction, table: &Arc<TableInfo>, row: &[Datum]) -> SqlResult<bool> {
    let Some(bytes) = relation::encode_inline(table, row)? else { return Ok(false) };
    let series = &mut PendingIndexKeys::of(txn).series;
    series.add_row(table).rows.push(bytes);
    if series.is_full() {
        flush_pending_keys(txn).await?;
    }
    Ok(true)
}

/// Whether a writer must maintain an inverted index of the table.
pub(super) fn has_inverted_index(table: &TableInfo) -> bool {
    table.indexes.iter().any(|index| index.ready && is_inverted(index))
}

/// Inserts a validated row, and buffers its keys for inverted indexes.
pub(super) async fn insert_with_buffered_postings(
    txn: &mut Transaction,
    table: &Arc<TableInfo>,
    row: &[Datum],
) -> SqlResult<()> {
    let id = relation::insert_where(txn, table, row, |index| !is_inverted(index)).await?;
    let series = &mut PendingIndexKeys::of(txn).series;
    let part = series.add_row(table);
    for index in &table.indexes {
        if index.ready && is_inverted(index) {
            let postings = part.postings_of(index);
            index.visit_method_keys(table, row, &mut |key| postings.add(id, key))?;
        }
    }
    if series.is_full() {
        flush_pending_keys(txn).await?;
    }
    Ok(())
}

/// Whether rows or changes of a table are buffered. They must be written before another row of that table.
pub(super) fn has_buffered_rows(txn: &Transaction, table: &TableInfo) -> bool {
    txn.attached::<PendingIndexKeys>().is_some_and(|pending| {
        pending.changes.as_ref().is_some_and(|changes| changes.table.oid == table.oid)
            || pending.series.tables.iter().any(|part| part.table.oid == table.oid && !part.rows.is_empty())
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
