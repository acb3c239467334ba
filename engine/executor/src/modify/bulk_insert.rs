//! Batched index maintenance for multi-row inserts. Rows go into their table at once. Their index keys are buffered and then
//! inserted in index order, so that adjacent keys reach a leaf together, which saves time and log volume.
//! Rows that triggers or routines produce one at a time can be buffered too, and are flushed with the keys.
//! So are the updates and deletions of [`super::bulk_change`], and the rows of [`super::insert_series`].
//!
//! Invariants:
//! - Keys are buffered only while nothing can look them up. They are flushed when the statement ends, when it calls a routine, or
//!   when the buffer is full.
//! - The statement fails on the first row, in statement order, that has a duplicate key. An error in a later row does not hide
//!   that violation.
//! - The buffer is attached to the transaction, so that code which calls a routine can flush it. A rollback discards it.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use foldhash::HashSet;
use sextant_catalog::relation::DeferrableKeys;
use sextant_catalog::{IndexEntryKind, IndexInfo, RowBatch, TableInfo, relation, stored};
use sextant_redo::Lsn;
use sextant_session::SessionContext;
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::table::{KeyBuffer, KeyChange, PostingBuffer, RowId};
use sextant_tables::txn::{Isolation, Transaction, TransactionAttachment};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult};
use sextant_volume_interface::BoxFuture;

use super::bulk_change::{UnwrittenChanges, write_changes};
use super::insert_series::InsertSeries;
use crate::node::{BATCH, BATCH_BYTES};
use crate::spill::row_size;

/// Single rows are buffered only after the statement has written this many.
pub(super) const UNBUFFERED_ROWS: u64 = 16;

/// The index keys of a statement's inserted rows that are not yet in their indexes.
#[derive(Default)]
pub(crate) struct PendingIndexKeys {
    tables: BTreeMap<u32, Part>,
    /// The memory that `tables` holds, in bytes.
    held: usize,
    unwritten: Option<UnwrittenRows>,
    pub(super) changes: Option<UnwrittenChanges>,
    /// The hashes of the unique keys that buffered updates give their rows.
    pub(super) gained_unique_keys: HashSet<u64>,
    /// Whether `tables` holds unique keys of new rows.
    has_new_unique_keys: bool,
    pub(super) series: InsertSeries,
    /// The number of rows that the statement has inserted so far.
    rows: u64,
    /// The ordinal (position within the statement) of the row that caused the last error.
    failed: Option<u64>,
}

/// Validated rows that are not yet in their table. They follow all rows whose keys are buffered.
struct UnwrittenRows {
    table: Arc<TableInfo>,
    /// The OID of the partition from which the rows have moved, if they have.
    source: Option<u32>,
    rows: RowBatch,
    bytes: usize,
}

/// The buffered index keys of one table.
struct Part {
    table: Arc<TableInfo>,
    /// One buffer for each of the table's indexes, in order. It stays empty for an index that is not being maintained.
    keys: Vec<KeyBuffer>,
    /// Likewise for inverted indexes.
    postings: Vec<PostingBuffer>,
    numbers: Numbers,
    /// The ascending ids of the rows that have moved here, with the OID of the partition whose privileges protect their values.
    sources: Vec<(Range<u64>, u32)>,
}

/// Maps row ids to the ordinals that errors report. A run of consecutive ids and ordinals is stored as one entry.
#[derive(Default)]
struct Numbers(Vec<(RowId, u64)>);

impl Numbers {
    fn note(&mut self, row: RowId, number: u64) {
        let follows = |(first, of_first): &(RowId, u64)| {
            row.0.checked_sub(first.0).is_some_and(|further| of_first.checked_add(further) == Some(number))
        };
        if !self.0.last().is_some_and(follows) {
            self.0.push((row, number));
        }
    }

    fn of(&self, row: RowId) -> u64 {
        let behind = self.0.partition_point(|(first, _)| *first <= row);
        let (first, number) = behind.checked_sub(1).map_or((row, 0), |at| self.0[at]);
        number + (row.0 - first.0)
    }

    fn held(&self) -> usize {
        self.0.len() * size_of::<(RowId, u64)>()
    }
}

impl TransactionAttachment for PendingIndexKeys {
    fn committed(&mut self, _: Lsn) {
        debug_assert!(self.changes.is_none() && self.series.is_empty(), "each statement writes its rows");
    }

    fn mark(&self) -> usize {
        0
    }

    fn rollback_to(&mut self, _: usize) {
        self.tables.clear();
        self.held = 0;
        self.unwritten = None;
        self.changes = None;
        self.gained_unique_keys.clear();
        self.has_new_unique_keys = false;
        self.series = InsertSeries::default();
    }
}

impl PendingIndexKeys {
    pub(super) fn of(txn: &mut Transaction) -> &mut PendingIndexKeys {
        if txn.attached::<PendingIndexKeys>().is_none() {
            txn.attach(Box::<PendingIndexKeys>::default());
        }
        txn.attached_mut().expect("the key buffer was just attached to the transaction")
    }

    /// Whether the buffer holds rows or keys that may still violate a constraint.
    fn has_unchecked_rows(&self) -> bool {
        !self.tables.is_empty() || self.unwritten.is_some() || !self.gained_unique_keys.is_empty()
    }

    /// Whether buffered rows may have unique keys that have not been checked.
    pub(super) fn takes_unique_keys(&self) -> bool {
        self.has_new_unique_keys || self.unwritten.is_some() || !self.gained_unique_keys.is_empty()
    }

    /// Whether the buffered keys must be inserted, given a limit of `most` bytes.
    pub(super) fn is_full(&self, most: usize) -> bool {
        self.held + 2 * size_of::<u64>() * self.gained_unique_keys.len() >= KeyBuffer::full_size(most)
    }

    fn part(&mut self, table: &Arc<TableInfo>) -> &mut Part {
        self.tables.entry(table.oid).or_insert_with(|| {
            let keys = table.indexes.iter().map(|_| KeyBuffer::default()).collect();
            let postings = table.indexes.iter().map(|_| PostingBuffer::default()).collect();
            Part { table: table.clone(), keys, postings, numbers: Numbers::default(), sources: Vec::new() }
        })
    }

    /// Buffers the keys that updated rows have gained in the table's index at position `at`.
    pub(super) fn add_gained_keys(
        &mut self,
        (table, at): (&Arc<TableInfo>, usize),
        changes: Vec<KeyChange>,
    ) -> SqlResult<()> {
        let (index, part) = (&table.indexes[at], self.part(table));
        let before = part.held();
        for KeyChange { row, new, .. } in changes {
            let Some(key) = new else { continue };
            if is_inverted(index) {
                part.postings[at].push(row, key);
                continue;
            }
            part.keys[at].push(row, |out| {
                out.extend_from_slice(&key);
                SqlResult::Ok(Some(index.unique))
            })?;
        }
        let added = part.held() - before;
        self.held += added;
        Ok(())
    }
}

pub(super) fn is_inverted(index: &IndexInfo) -> bool {
    index.entries == IndexEntryKind::Inverted
}

/// Whether the keys of inverted indexes may be buffered. SSI must learn of all keys of a row together.
pub(super) fn can_buffer_postings(txn: &Transaction) -> bool {
    !matches!(txn.isolation(), Isolation::Serializable)
}

impl Part {
    fn held(&self) -> usize {
        let postings = self.postings.iter().map(PostingBuffer::memory_bytes);
        self.numbers.held() + self.keys.iter().map(KeyBuffer::memory_bytes).chain(postings).sum::<usize>()
    }

    /// Buffers the index keys of `rows`. An error is returned with the ordinal of the row that caused it.
    async fn note(
        &mut self,
        rows: &RowBatch,
        (RowId(first), wanted): (RowId, DeferrableKeys),
        number: impl Fn(usize) -> u64,
    ) -> Result<(), (u64, SqlError)> {
        for (n, row) in rows.rows().enumerate() {
            // Yield regularly, because an index expression may be slow to evaluate.
            yielding::yield_if_due_amortized().await;
            let id = RowId(first + n as u64);
            self.numbers.note(id, number(n));
            for (at, index) in self.table.indexes.iter().enumerate() {
                if !index.ready || (index.unique && !wanted.unique) {
                    continue;
                }
                if wanted.inverted && is_inverted(index) {
                    let postings = &mut self.postings[at];
                    let added = index.visit_method_keys(&self.table, row, &mut |key| postings.add(id, key));
                    added.map_err(|error| (number(n), error))?;
                    continue;
                }
                let written = self.keys[at].push(id, |out| {
                    let start = out.len();
                    index.require_comparable_key(row)?;
                    let has_null = index.encode_key(row, out)?;
                    let fits = self.table.store.check_key_length(out.len() - start);
                    fits.map_err(|error| relation::index_insert_error(error.into(), &self.table, index))?;
                    Ok::<_, SqlError>(has_null.map(|has_null| !has_null))
                });
                written.map_err(|error| (number(n), error))?;
            }
        }
        Ok(())
    }
}

/// Inserts rows and buffers their index keys until [`finish`]. `numbers` are the row ordinals to report in errors, and `most` is
/// the buffer limit in bytes.
pub async fn insert(
    txn: &mut Transaction,
    table: &Arc<TableInfo>,
    rows: &RowBatch,
    numbers: Option<&[u64]>,
    most: usize,
) -> SqlResult<()> {
    insert_numbered(txn, table, rows, numbers, most).await.map(drop)
}

/// Like [`insert`], and returns the id of the first row, which the others follow consecutively.
pub(super) async fn insert_numbered(
    txn: &mut Transaction,
    table: &Arc<TableInfo>,
    rows: &RowBatch,
    numbers: Option<&[u64]>,
    most: usize,
) -> SqlResult<RowId> {
    FastPath::BulkInsert.count_use();
    write_buffered_rows(txn, most).await?;
    write_rows(txn, table, rows, numbers, most).await
}

/// Returns the ordinal that errors would report for the next row.
pub(super) fn next_ordinal(txn: &mut Transaction) -> u64 {
    let pending = PendingIndexKeys::of(txn);
    pending.rows + pending.unwritten.as_ref().map_or(0, |some| some.rows.len() as u64)
}

/// Like [`insert`] for one row, which may get its id and reach its table only with later ones. `source` is the OID of the
/// partition from which the row moves.
pub(super) async fn insert_later(
    txn: &mut Transaction,
    table: &Arc<TableInfo>,
    (row, source): (&[Datum], Option<u32>),
    ctx: &SessionContext,
) -> SqlResult<()> {
    // Moving rows are part of a buffered UPDATE.
    if source.is_none() {
        FastPath::BulkInsert.count_use();
    }
    let is_closed = |some: &UnwrittenRows| {
        (some.table.oid, some.source) != (table.oid, source)
            || some.rows.len() >= BATCH
            || some.bytes >= BATCH_BYTES
    };
    if PendingIndexKeys::of(txn).unwritten.as_ref().is_some_and(is_closed) {
        Box::pin(write_buffered_rows(txn, ctx.maintenance_memory())).await?;
    }
    let empty = || UnwrittenRows { table: table.clone(), source, rows: RowBatch::new(row.len()), bytes: 0 };
    let unwritten = PendingIndexKeys::of(txn).unwritten.get_or_insert_with(empty);
    unwritten.bytes += row_size(row);
    unwritten.rows.push(row.iter().cloned());
    Ok(())
}

async fn write_buffered_rows(txn: &mut Transaction, most: usize) -> SqlResult<()> {
    let Some(UnwrittenRows { table, source, rows, .. }) = PendingIndexKeys::of(txn).unwritten.take() else {
        return Ok(());
    };
    if let Some(source) = source {
        let first = Box::pin(relation::insert_unindexed(txn, &table, &rows)).await?;
        PendingIndexKeys::of(txn).part(&table).sources.push((first.0..first.0 + rows.len() as u64, source));
        return Box::pin(buffer_keys(txn, &table, (first, &rows), (None, true), most)).await;
    }
    match rows.len() == 1 && !has_pending_keys(txn) {
        true => relation::insert(txn, &table, rows.row(0)).await.map(drop),
        false => Box::pin(write_rows(txn, &table, &rows, None, most)).await.map(drop),
    }
}

async fn write_rows(
    txn: &mut Transaction,
    table: &Arc<TableInfo>,
    rows: &RowBatch,
    numbers: Option<&[u64]>,
    most: usize,
) -> SqlResult<RowId> {
    let first = relation::insert_unindexed(txn, table, rows).await?;
    buffer_keys(txn, table, (first, rows), (numbers, true), most).await?;
    Ok(first)
}

/// Buffers the keys of rows that are in their table, with consecutive ids from `first`. Unless `with_unique` is set, they are
/// already in the unique indexes.
pub(super) async fn buffer_keys(
    txn: &mut Transaction,
    table: &Arc<TableInfo>,
    (first, rows): (RowId, &RowBatch),
    (numbers, with_unique): (Option<&[u64]>, bool),
    most: usize,
) -> SqlResult<()> {
    let wanted = DeferrableKeys { unique: with_unique, inverted: can_buffer_postings(txn) };
    let loading = PendingIndexKeys::of(txn);
    loading.has_new_unique_keys |= with_unique && table.indexes.iter().any(|index| index.unique);
    let before = loading.rows;
    loading.rows += rows.len() as u64;
    let number = |n: usize| numbers.and_then(|numbers| numbers.get(n).copied()).unwrap_or(before + n as u64);
    let part = loading.part(table);
    let held = part.held();
    if let Err((number, error)) = part.note(rows, (first, wanted), number).await {
        loading.failed = Some(number);
        return Err(error);
    }
    let added = part.held().saturating_sub(held);
    loading.held += added;
    let is_much = loading.is_full(most);
    match wanted.inverted {
        true => {
            relation::insert_method_entries_where(txn, table, (first, rows), |index| !is_inverted(index))
                .await?
        }
        false => relation::insert_method_entries(txn, table, first, rows).await?,
    }
    if is_much { Box::pin(enter_all(txn)).await } else { Ok(()) }
}

/// Whether the transaction has buffered index keys or rows.
pub(crate) fn has_pending_keys(txn: &Transaction) -> bool {
    txn.attached::<PendingIndexKeys>().is_some_and(|loading| {
        loading.has_unchecked_rows() || loading.changes.is_some() || !loading.series.is_empty()
    })
}

/// Whether a flush may raise a unique violation, which must precede the effects of a routine.
#[must_use]
pub fn has_unchecked_rows(txn: &Transaction) -> bool {
    txn.attached::<PendingIndexKeys>().is_some_and(PendingIndexKeys::has_unchecked_rows)
}

/// Inserts all buffered keys into their indexes. Must be called before anything can look them up.
pub async fn flush_pending_keys(txn: &mut Transaction) -> SqlResult<()> {
    if has_pending_keys(txn) { flush(txn).await } else { Ok(()) }
}

#[inline(never)]
fn flush(txn: &mut Transaction) -> BoxFuture<'_, SqlResult<()>> {
    Box::pin(async move {
        Box::pin(write_changes(txn)).await?;
        for part in PendingIndexKeys::of(txn).series.take_rows() {
            Box::pin(part.write(txn)).await?;
        }
        let written = write_buffered_rows(txn, usize::MAX).await;
        if has_pending_keys(txn) && written.as_ref().err().is_none_or(SqlError::is_about_data) {
            Box::pin(enter_all(txn)).await?;
        }
        written
    })
}

/// Flushes the buffered keys at the end of an inserting statement, whose outcome so far is `result`.
pub async fn finish(txn: &mut Transaction, result: SqlResult<()>) -> SqlResult<()> {
    match result {
        Ok(()) => flush_pending_keys(txn).await,
        // A unique violation in an earlier row takes precedence over this error.
        Err(error) if error.is_about_data() => flush_pending_keys(txn).await.and(Err(error)),
        Err(error) => Err(error),
    }
}

/// Takes the ordinal of the row whose buffered key caused the last error, if any.
pub fn take_failed_row_number(txn: &mut Transaction) -> Option<u64> {
    txn.attached_mut::<PendingIndexKeys>()?.failed.take()
}

/// Like [`take_failed_row_number`], but returns the number of rows that were written after that row.
pub(super) fn take_rows_after_failed(txn: &mut Transaction) -> Option<u64> {
    let loading = txn.attached_mut::<PendingIndexKeys>()?;
    let failed = loading.failed.take()?;
    loading.rows.checked_sub(failed + 1)
}

/// An index entry that the batched insertion rejected, and that must be inserted individually.
struct RejectedEntry {
    number: u64,
    /// The position of the index among the table's indexes.
    index: usize,
    row: RowId,
    key: Vec<u8>,
    /// The OID of the partition from which the row has moved, if it has.
    source: Option<u32>,
}

fn source_of(sources: &[(Range<u64>, u32)], RowId(row): RowId) -> Option<u32> {
    let (rows, source) = sources.get(sources.partition_point(|(rows, _)| rows.end <= row))?;
    rows.contains(&row).then_some(*source)
}

/// Inserts the buffered keys. The buffered changes come first, because they may free a unique key.
async fn enter_all(txn: &mut Transaction) -> SqlResult<()> {
    Box::pin(write_changes(txn)).await?;
    let pending = PendingIndexKeys::of(txn);
    let tables = std::mem::take(&mut pending.tables);
    (pending.held, pending.has_new_unique_keys) = (0, false);
    pending.gained_unique_keys = HashSet::default();
    let mut left = Vec::new();
    for Part { table, keys, postings, numbers, sources } in tables.into_values() {
        for (index, postings) in table.indexes.iter().zip(postings) {
            if !postings.is_empty() {
                index.store.insert_postings(txn, &table.store, postings).await?;
            }
        }
        for (at, (index, keys)) in table.indexes.iter().zip(keys).enumerate() {
            if keys.is_empty() {
                continue;
            }
            let refused = index.store.insert_all(txn, &table.store, keys).await;
            let refused = refused.map_err(|error| relation::index_insert_error(error, &table, index))?;
            let one = |(row, key)| {
                (
                    table.clone(),
                    RejectedEntry {
                        number: numbers.of(row),
                        index: at,
                        row,
                        key,
                        source: source_of(&sources, row),
                    },
                )
            };
            left.extend(refused.into_iter().map(one));
        }
    }
    left.sort_by_key(|(_, one): &(Arc<TableInfo>, RejectedEntry)| (one.number, one.row, one.index));
    for (table, one) in left {
        if let Err(error) = enter_one(txn, &table, &one).await {
            PendingIndexKeys::of(txn).failed = Some(one.number);
            return Err(error.with_row_source(table.oid, one.source.unwrap_or(table.oid)));
        }
    }
    Ok(())
}

/// Inserts a key that conflicts, or may conflict, with another row. Waits for that row's transaction, or fails with a unique
/// violation.
async fn enter_one(txn: &mut Transaction, table: &TableInfo, one: &RejectedEntry) -> SqlResult<()> {
    let index = &table.indexes[one.index];
    let Some(bytes) = table.store.read_newest_version(one.row).await? else {
        return Err(SqlError::internal("could not find a row that this statement just wrote"));
    };
    let row = stored::decode(table, one.row, &bytes, |n| index.store.reads.contains(&n)).await?;
    relation::insert_index_entry(txn, table, index, &one.key, false, one.row, &row).await
}
