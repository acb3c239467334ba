//! Reads and writes table rows as values, and maintains the table's indexes. Both DML and the catalog itself write through this
//! module.

use std::ops::Bound;

use sextant_pages::btree::Direction;
use sextant_pages::buffer::StorageError;
use sextant_tables::table::{IndexScan, KeyChange, MAX_ROW, RowBatch, RowId, TableScan};
use sextant_tables::txn::{LockWait, RowLock, Snapshot, Transaction, TxnError};
use sextant_tables::yielding;
use sextant_values::row::has_large_values;
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, key, sqlstate, to_text};

use super::model::TableInfo;
use super::stored;
use crate::deferred::{DeferredChecks, UNIQUE_CHECK_BYTES_MAX, UniqueCheck};
use crate::objects::access_method::IndexEntryKind;
use crate::objects::exclusion::{find_exclusion_conflict, passes_exclusion_at_once};
use crate::objects::index::{IndexColumn, IndexInfo};
use crate::objects::index_method;

/// Inserts a row and its index entries. A duplicate key fails with 23505, which names the constraint.
pub fn insert(
    txn: &mut Transaction,
    table: &TableInfo,
    row: &[Datum],
) -> impl Future<Output = SqlResult<RowId>> {
    insert_where(txn, table, row, |_| true)
}

/// Like [`insert`], but of the indexes that have an index method, only the `wanted` ones get the row's keys.
pub async fn insert_where(
    txn: &mut Transaction,
    table: &TableInfo,
    row: &[Datum],
    wanted: fn(&IndexInfo) -> bool,
) -> SqlResult<RowId> {
    let id = table.store.allocate_row_ids(1).await?;
    let bytes = stored::encode_new_row(txn, table, id, row).await?;
    let inserted = table.store.insert_with_id(txn, id, stored::row_bytes(&bytes)).await;
    inserted.map_err(|e| too_big(e, table))?;
    for index in table.indexes.iter().filter(|index| index.ready) {
        let mut key = Vec::with_capacity(16);
        if let Some(has_null) = index.encode_key(row, &mut key)? {
            insert_index_entry(txn, table, index, &key, has_null, id, row).await?;
        }
    }
    if index_method::has_indexes(table) {
        Box::pin(index_method::insert(txn, table, vec![(id, row)], wanted)).await?;
    }
    Ok(id)
}

/// Inserts a row, or returns the existing row that conflicts with it in one of the `arbiters` indexes (ON CONFLICT). While this
/// call waits for a conflicting transaction, the new row is not in the table. A conflict in any other unique index fails with
/// 23505.
pub async fn insert_or_find(
    txn: &mut Transaction,
    table: &TableInfo,
    arbiters: &[u32],
    row: &[Datum],
) -> SqlResult<Option<RowId>> {
    let mut keys = Vec::with_capacity(table.indexes.len());
    for index in table.indexes.iter().filter(|index| index.ready) {
        let mut key = Vec::with_capacity(16);
        if let Some(has_null) = index.encode_key(row, &mut key)? {
            index.require_comparable_key(row)?;
            let decides = index.exclusion.is_none() && arbiters.contains(&index.oid) && !has_null;
            keys.push((index, key, has_null, decides));
        }
    }
    let exclusions: Vec<_> = table
        .indexes
        .iter()
        .filter(|index| index.exclusion.is_some() && arbiters.contains(&index.oid))
        .collect();
    'again: loop {
        for index in &exclusions {
            if let Some(other) = Box::pin(find_exclusion_conflict(txn, table, index, row)).await? {
                return Ok(Some(other));
            }
        }
        for (index, key, ..) in keys.iter().filter(|(.., decides)| *decides) {
            let found = index.store.find_live_row(txn, &table.store, key).await;
            if let Some(other) = found.map_err(|error| index_insert_error(error, table, index))? {
                return Ok(Some(other));
            }
        }
        let id = table.store.allocate_row_ids(1).await?;
        let bytes = stored::encode_new_row(txn, table, id, row).await?;
        let inserted = table.store.insert_with_id(txn, id, stored::row_bytes(&bytes)).await;
        inserted.map_err(|e| too_big(e, table))?;
        // Use the same index order whatever the arbiters are, so that two transactions inserting the same keys cannot deadlock.
        for (index, key, has_null, decides) in &keys {
            if !decides {
                insert_index_entry(txn, table, index, key, *has_null, id, row).await?;
                continue;
            }
            let entered = index.store.insert_speculative(txn, &table.store, key, id).await;
            if !entered.map_err(|error| index_insert_error(error, table, index))? {
                table.store.withdraw(txn, id).await?;
                continue 'again;
            }
        }
        if index_method::has_indexes(table) {
            Box::pin(index_method::insert(txn, table, vec![(id, row)], |_| true)).await?;
        }
        for index in &exclusions {
            if !Box::pin(passes_exclusion_at_once(txn, table, index, row)).await? {
                table.store.withdraw(txn, id).await?;
                continue 'again;
            }
        }
        return Ok(None);
    }
}

/// Whether two rows have the same key in any of the given indexes.
pub fn have_same_key(table: &TableInfo, indexes: &[u32], a: &[Datum], b: &[Datum]) -> SqlResult<bool> {
    for index in table.indexes.iter().filter(|index| indexes.contains(&index.oid)) {
        let (mut one, mut other) = (Vec::new(), Vec::new());
        let both = (index.encode_key(a, &mut one)?, index.encode_key(b, &mut other)?);
        if both == (Some(false), Some(false)) && one == other {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Inserts rows without index entries. Returns the first row's id, which the others follow consecutively.
pub async fn insert_unindexed(
    txn: &mut Transaction,
    table: &TableInfo,
    rows: &crate::RowBatch,
) -> SqlResult<RowId> {
    let first = table.store.allocate_row_ids(rows.len() as u64).await?;
    let (mut bytes, mut ends) = (Vec::new(), Vec::with_capacity(rows.len()));
    for (id, row) in (first.0..).map(RowId).zip(rows.rows()) {
        yielding::yield_if_due_amortized().await;
        stored::append_new(txn, table, id, row, &mut bytes).await?;
        ends.push(bytes.len());
    }
    let starts = std::iter::once(0).chain(ends.iter().copied());
    let encoded: Vec<_> = starts.zip(&ends).map(|(from, to)| stored::row_bytes(&bytes[from..*to])).collect();
    let inserted = table.store.insert_many(txn, first, &encoded).await;
    inserted.map_err(|e| too_big(e, table))?;
    Ok(first)
}

/// Adds newly inserted rows, whose ids start at `first`, to the table's indexes that have an index method.
pub async fn insert_method_entries(
    txn: &mut Transaction,
    table: &TableInfo,
    first: RowId,
    rows: &crate::RowBatch,
) -> SqlResult<()> {
    insert_method_entries_where(txn, table, (first, rows), |_| true).await
}

/// Like [`insert_method_entries`], for only the `wanted` indexes.
pub async fn insert_method_entries_where(
    txn: &mut Transaction,
    table: &TableInfo,
    (first, rows): (RowId, &crate::RowBatch),
    wanted: fn(&IndexInfo) -> bool,
) -> SqlResult<()> {
    if !index_method::has_indexes(table) {
        return Ok(());
    }
    index_method::insert(txn, table, (first.0..).map(RowId).zip(rows.rows()).collect(), wanted).await
}

/// Updates a row that the transaction has locked. Only indexes whose keys changed are modified.
pub async fn update(
    txn: &mut Transaction,
    table: &TableInfo,
    id: RowId,
    old: &[Datum],
    new: &[Datum],
) -> SqlResult<()> {
    let bytes = stored::encode_changed(txn, table, id, old, new).await?;
    let updated = table.store.update(txn, id, stored::row_bytes(&bytes)).await;
    updated.map_err(|e| too_big(e, table))?;
    for index in table.indexes.iter().filter(|index| index.ready) {
        if index.has_same_inputs(old, new) {
            continue;
        }
        let (mut before, mut key) = (Vec::new(), Vec::with_capacity(16));
        let was_in = index.encode_key(old, &mut before)?.is_some();
        match index.encode_key(new, &mut key)? {
            // The entry stays, so it must have the key that this build computes.
            Some(_) if was_in && before == key => index.require_comparable_key(old)?,
            Some(has_null) => insert_index_entry(txn, table, index, &key, has_null, id, new).await?,
            None if was_in => index.store.mark_entry_obsolete(txn, &table.store, id).await?,
            None => {}
        }
    }
    if index_method::has_indexes(table) {
        Box::pin(index_method::update(txn, table, id, (old, new))).await?;
    }
    Ok(())
}

/// An update that can be written together with later ones.
pub struct DeferrableUpdate {
    /// The encoded new version.
    pub bytes: Vec<u8>,
    /// The keys that change, each with the position of its index among the table's.
    pub keys: Vec<(usize, KeyChange)>,
}

/// The indexes in which a deferred update may change keys, besides the B-trees that are not unique.
#[derive(Clone, Copy, Debug, Default)]
pub struct DeferrableKeys {
    /// Unique B-trees without a deferrable constraint. The caller must check each new key, none of which has a NULL.
    pub unique: bool,
    pub inverted: bool,
}

/// Prepares an update, if it involves no out-of-line value and changes only keys of B-trees that are not unique.
pub fn deferrable_update(
    table: &TableInfo,
    row: RowId,
    versions: (&[Datum], &[Datum]),
) -> SqlResult<Option<DeferrableUpdate>> {
    deferrable_update_of(table, row, versions, DeferrableKeys::default())
}

/// Like [`deferrable_update`], but the update may also change the `allowed` keys.
pub fn deferrable_update_of(
    table: &TableInfo,
    row: RowId,
    (old, new): (&[Datum], &[Datum]),
    allowed: DeferrableKeys,
) -> SqlResult<Option<DeferrableUpdate>> {
    let Some(bytes) = encode_inline(table, new)? else { return Ok(None) };
    let mut keys = Vec::new();
    for (n, index) in table.indexes.iter().enumerate().filter(|(_, index)| !index.has_same_inputs(old, new)) {
        let is_allowed = match index.entries {
            IndexEntryKind::Inverted => allowed.inverted,
            _ if index.unique => allowed.unique && !index.timing.is_deferrable() && !index.is_outdated(),
            entries => !entries.has_method(),
        };
        if !is_allowed || index.exclusion.is_some() || !index.ready {
            return Ok(None);
        }
        if index.entries == IndexEntryKind::Inverted {
            let [lost, gained] = index.lost_and_gained_keys(table, (old, new))?;
            keys.extend(lost.into_iter().map(|key| (n, KeyChange { row, old: Some(key), new: None })));
            keys.extend(gained.into_iter().map(|key| (n, KeyChange { row, old: None, new: Some(key) })));
            continue;
        }
        let (mut before, mut after) = (Vec::with_capacity(16), Vec::with_capacity(16));
        let (was_in, has_null) = (index.encode_key(old, &mut before)?, index.encode_key(new, &mut after)?);
        if (index.unique && has_null == Some(true)) || table.store.check_key_length(after.len()).is_err() {
            return Ok(None);
        }
        let change = KeyChange { row, old: was_in.map(|_| before), new: has_null.map(|_| after) };
        if change.old != change.new {
            keys.push((n, change));
        }
    }
    Ok(Some(DeferrableUpdate { bytes, keys }))
}

/// Encodes the new version of a row, if the update changes no index key and involves no out-of-line value.
#[deprecated(since = "0.4.0", note = "use `deferrable_update`")]
pub fn encode_plain_update(table: &TableInfo, old: &[Datum], new: &[Datum]) -> SqlResult<Option<Vec<u8>>> {
    let update = deferrable_update(table, RowId(0), (old, new))?;
    Ok(update.filter(|update| update.keys.is_empty()).map(|update| update.bytes))
}

/// Encodes a row, if it fits in a page without an out-of-line value.
pub fn encode_inline(table: &TableInfo, row: &[Datum]) -> SqlResult<Option<Vec<u8>>> {
    let bytes = stored::encode_whole(table, row)?;
    Ok(bytes.filter(|bytes| bytes.len() <= MAX_ROW && !has_large_values(bytes)))
}

/// Whether a table has no index of any kind, so that nothing can reject a validated row.
#[must_use]
pub fn is_unindexed(table: &TableInfo) -> bool {
    table.indexes.is_empty() && !index_method::has_indexes(table)
}

/// Inserts the index entry of a newly inserted or updated row. Fails with 23505 if another row has the same unique key.
#[allow(clippy::too_many_arguments, reason = "the callers already have these as separate values")]
pub async fn insert_index_entry(
    txn: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
    key: &[u8],
    has_null: bool,
    id: RowId,
    row: &[Datum],
) -> SqlResult<()> {
    index.require_comparable_key(row)?;
    if index.unique && index.timing.is_deferrable() && !has_null {
        let entered = index.store.insert_with_deferred_check(txn, &table.store, key, id).await;
        if entered.map_err(|error| index_insert_error(error, table, index))? {
            let check = UniqueCheck { table_oid: table.oid, index_oid: index.oid, row_id: id };
            let queue = DeferredChecks::for_transaction(txn);
            queue.enqueue(check, index.timing);
            if queue.memory_bytes() > UNIQUE_CHECK_BYTES_MAX {
                Box::pin(DeferredChecks::spill(txn)).await?;
            }
        }
        return Ok(());
    }
    let entered = index.store.insert(txn, &table.store, key, id, !has_null).await;
    entered.map_err(|error| match error {
        TxnError::UniqueViolation { .. } => unique_violation(table, index, row),
        other => index_insert_error(other, table, index),
    })
}

/// Runs the deferred unique check for the latest version of a row. Fails with 23505 if another row has its key.
pub async fn check_deferred_unique(
    txn: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
    id: RowId,
) -> SqlResult<()> {
    let newest = txn.unbounded_snapshot();
    let mut bytes = Vec::new();
    if !table.store.get(&newest, id, &mut bytes).await? {
        return Ok(());
    }
    let row = stored::decode(table, id, &bytes, |n| index.store.reads.contains(&n)).await?;
    let mut key = Vec::with_capacity(16);
    if index.encode_key(&row, &mut key)? != Some(false) {
        return Ok(());
    }
    let asked = index.store.check_unique(txn, &table.store, &key, id).await;
    asked.map_err(|error| match error {
        TxnError::UniqueViolation { .. } => unique_violation(table, index, &row),
        other => other.into(),
    })
}

/// Returns the `23505` error for a row with a duplicate key.
pub fn unique_violation(table: &TableInfo, index: &IndexInfo, row: &[Datum]) -> SqlError {
    let plain = FormatContext::default();
    let name = |part: &IndexColumn| part.display_text(&table.columns);
    let names: Vec<String> = index.columns.iter().map(name).collect();
    // These index expressions already succeeded when the row's key was computed, so they do not fail here.
    let value = |part: &IndexColumn| match part.value(row).unwrap_or_default() {
        Datum::Null => "null".to_owned(),
        value => to_text(&value, part.ty, &plain),
    };
    let values: Vec<String> = index.columns.iter().map(value).collect();
    SqlError::new(
        sqlstate::UNIQUE_VIOLATION,
        format!("duplicate key value violates unique constraint \"{}\"", index.name),
    )
    .row_detail(table.oid, format!("Key ({})=({}) already exists.", names.join(", "), values.join(", ")))
    .schema(table.schema.clone())
    .table(table.name.clone())
    .constraint(index.name.clone())
}

fn too_big(error: TxnError, table: &TableInfo) -> SqlError {
    match error {
        TxnError::Storage(StorageError::ValueTooLarge { len, limit }) => {
            limit_of(format!("row is too big: size {len}, maximum size {limit}"), table)
        }
        other => other.into(),
    }
}

/// Converts an index insertion error to a SQL error. An oversized key becomes `54000`.
pub fn index_insert_error(error: TxnError, table: &TableInfo, index: &IndexInfo) -> SqlError {
    let name = &index.name;
    match error {
        TxnError::Storage(
            StorageError::KeyTooLarge { len, limit } | StorageError::KeySourceTooLarge { len, limit },
        ) => limit_of(format!("index row size {len} exceeds maximum {limit} for index \"{name}\""), table)
            .hint("Consider an index over a hash of the value, such as md5."),
        other => other.into(),
    }
}

fn limit_of(message: String, table: &TableInfo) -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT, message).schema(table.schema.clone()).table(table.name.clone())
}

/// Returns the visible rows whose leading index columns equal `values`, fully decoded, including out-of-line values.
pub async fn find_by_key(
    snapshot: &Snapshot,
    table: &TableInfo,
    index: &IndexInfo,
    values: &[Datum],
) -> SqlResult<Vec<(RowId, Vec<Datum>)>> {
    find_with(snapshot, table, index, values, usize::MAX, |_| true).await
}

/// Like [`find_by_key`], but returns at most `limit` rows and fetches only the out-of-line values that the index reads.
pub async fn find_by_key_limited(
    snapshot: &Snapshot,
    table: &TableInfo,
    index: &IndexInfo,
    values: &[Datum],
    limit: usize,
) -> SqlResult<Vec<(RowId, Vec<Datum>)>> {
    let wanted = |n| index.store.reads.contains(&n);
    if index.unique
        && values.len() == index.columns.len()
        && let Some(mut found) = find_cached(snapshot, table, index, &key_prefix(index, values))
    {
        yielding::yield_if_due_amortized().await;
        found.truncate(limit);
        return Ok(found);
    }
    Box::pin(find_with(snapshot, table, index, values, limit, wanted)).await
}

/// Returns the visible rows with a complete key, or `None` if finding them needs a scan.
fn find_cached(
    snapshot: &Snapshot,
    table: &TableInfo,
    index: &IndexInfo,
    key: &[u8],
) -> Option<Vec<(RowId, Vec<Datum>)>> {
    let mut found = Vec::new();
    index.store.lookup_cached((&table.store, snapshot), key, &mut |id, bytes| {
        if has_large_values(bytes) {
            return None;
        }
        let (row, mut own) = (table.layout.decode(bytes).ok()?, Vec::with_capacity(key.len()));
        if index.encode_key(&row, &mut own).ok()?.is_some() && own == key {
            found.push((id, row));
        }
        Some(())
    })?;
    Some(found)
}

/// Encodes the values of an index's leading columns.
#[must_use]
pub fn key_prefix(index: &IndexInfo, values: &[Datum]) -> Vec<u8> {
    let mut prefix = Vec::new();
    for (part, value) in index.columns.iter().zip(values) {
        key::encode(value, part.ty, part.order, &mut prefix);
    }
    prefix
}

async fn find_with(
    snapshot: &Snapshot,
    table: &TableInfo,
    index: &IndexInfo,
    values: &[Datum],
    limit: usize,
    wanted: impl Fn(usize) -> bool,
) -> SqlResult<Vec<(RowId, Vec<Datum>)>> {
    let (mut scan, mut found) = (KeyScan::new(snapshot, table, index, values), Vec::new());
    while found.len() < limit
        && let Some(row) = scan.next_row(&wanted).await?
    {
        found.push(row);
    }
    Ok(found)
}

/// A scan of the visible rows whose leading index columns have given values.
pub struct KeyScan<'a> {
    snapshot: &'a Snapshot,
    table: &'a TableInfo,
    index: &'a IndexInfo,
    scan: IndexScan,
    entries: RowBatch,
    /// The number of `entries` that have been examined.
    done: usize,
    bytes: Vec<u8>,
}

impl<'a> KeyScan<'a> {
    #[must_use]
    pub fn new(
        snapshot: &'a Snapshot,
        table: &'a TableInfo,
        index: &'a IndexInfo,
        values: &[Datum],
    ) -> KeyScan<'a> {
        let bound = Bound::Included(key_prefix(index, values));
        let scan = IndexScan::new(snapshot, &index.store, bound.clone(), bound, Direction::Forward)
            .with_complete_bounds(values.len() == index.columns.len());
        KeyScan { snapshot, table, index, scan, entries: RowBatch::new(), done: 0, bytes: Vec::new() }
    }

    /// Returns the next row, with the out-of-line values of the `wanted` columns, which must include those of the index.
    pub async fn next_row(
        &mut self,
        wanted: impl Fn(usize) -> bool,
    ) -> SqlResult<Option<(RowId, Vec<Datum>)>> {
        loop {
            while self.done >= self.entries.len() {
                if !self.scan.next_batch(&self.table.store, &mut self.entries).await? {
                    return Ok(None);
                }
                self.done = 0;
            }
            let (id, entry_key) = self.entries.get(self.done);
            self.done += 1;
            if !self.table.store.get(self.snapshot, id, &mut self.bytes).await? {
                continue;
            }
            let (row, mut key) = (stored::decode(self.table, id, &self.bytes, &wanted).await?, Vec::new());
            if self.index.encode_key(&row, &mut key)?.is_some() && key == entry_key {
                return Ok(Some((id, row)));
            }
        }
    }
}

/// Returns all visible rows, decoded. It is meant for the small system tables.
pub async fn scan(snapshot: Snapshot, table: &TableInfo) -> SqlResult<Vec<Vec<Datum>>> {
    let mut scan = TableScan::new(snapshot);
    let (mut batch, mut rows) = (RowBatch::new(), Vec::new());
    while scan.next_batch(&table.store, &mut batch).await? {
        for (id, bytes) in batch.iter() {
            rows.push(stored::decode(table, id, bytes, |_| true).await?);
        }
    }
    Ok(rows)
}

/// Locks a row that is about to be changed. Returns false if another transaction deleted it in the meantime.
pub async fn lock(txn: &mut Transaction, table: &TableInfo, id: RowId) -> SqlResult<bool> {
    let mut newest = Vec::new();
    let outcome = table.store.lock_row(txn, id, RowLock::Update, LockWait::Block, &mut newest).await?;
    Ok(!matches!(outcome, sextant_tables::table::LockOutcome::Gone))
}
