//! Encodes and decodes rows, storing values that are too large for a page out of line, as TOAST does.

use sextant_tables::table::{MAX_ROW, RowBytes, RowId};
use sextant_tables::txn::Transaction;
use sextant_values::row::has_large_values;
use sextant_values::{Datum, SqlResult};

use super::column_storage::{LONG_ROW_BYTES, LongRow, can_shorten};
use super::model::TableInfo;

/// Wraps an encoded row for writing.
pub(super) fn row_bytes(bytes: &[u8]) -> RowBytes<'_> {
    RowBytes { bytes, large: has_large_values(bytes) }
}

/// Whether a row is stored with its values as they are.
pub(super) fn fits(table: &TableInfo, row: &[Datum]) -> bool {
    let size = table.layout.size_bound(row);
    size <= LONG_ROW_BYTES || size <= MAX_ROW && !can_shorten(table, row)
}

/// Encodes a new row. If it is too long, its largest values are first compressed or written out of line.
pub async fn encode_new_row(
    txn: &mut Transaction,
    table: &TableInfo,
    id: RowId,
    row: &[Datum],
) -> SqlResult<Vec<u8>> {
    match encode_whole(table, row)? {
        Some(bytes) => Ok(bytes),
        None => Box::pin(LongRow::new(txn, table, id, row).encode()).await,
    }
}

/// Encodes a new row like `encode_new_row` and appends it to `out`.
pub(super) async fn append_new(
    txn: &mut Transaction,
    table: &TableInfo,
    id: RowId,
    row: &[Datum],
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    if fits(table, row) {
        return table.layout.encode(row, out);
    }
    out.extend(Box::pin(LongRow::new(txn, table, id, row).encode()).await?);
    Ok(())
}

/// Encodes a row that replaces `old`. Unchanged out-of-line values are not written again.
pub async fn encode_changed(
    txn: &mut Transaction,
    table: &TableInfo,
    id: RowId,
    old: &[Datum],
    new: &[Datum],
) -> SqlResult<Vec<u8>> {
    match encode_whole(table, new)? {
        Some(bytes) => Ok(bytes),
        None => Box::pin(encode_keeping(txn, table, id, old, new)).await,
    }
}

async fn encode_keeping(
    txn: &mut Transaction,
    table: &TableInfo,
    id: RowId,
    old: &[Datum],
    new: &[Datum],
) -> SqlResult<Vec<u8>> {
    let version = table.store.read_newest_version(id).await?.filter(|bytes| has_large_values(bytes));
    let version = match &version {
        Some(bytes) => Some(table.store.resolve_stub(id, bytes).await?),
        None => None,
    };
    let mut row = LongRow::new(txn, table, id, new);
    if let Some(version) = &version {
        row.keep_unchanged(version, old).await?;
    }
    row.encode().await
}

/// Encodes a row with its values as they are, or returns `None` if it needs more than that.
pub(super) fn encode_whole(table: &TableInfo, row: &[Datum]) -> SqlResult<Option<Vec<u8>>> {
    let is_ready = fits(table, row) && !row.iter().any(Datum::is_compressed_in_row);
    if is_ready { encode(table, row).map(Some) } else { Ok(None) }
}

fn encode(table: &TableInfo, row: &[Datum]) -> SqlResult<Vec<u8>> {
    let mut bytes = Vec::with_capacity(64);
    table.layout.encode(row, &mut bytes)?;
    Ok(bytes)
}

/// Sets the dropped columns of a row to NULL, so that its next version does not store them.
#[inline]
pub fn clear_dropped_columns(table: &TableInfo, row: &mut [Datum]) {
    for (value, _) in row.iter_mut().zip(&table.columns).filter(|(_, column)| column.dropped) {
        *value = Datum::Null;
    }
}

/// Decodes a stored row. Out-of-line values of unwanted columns are not fetched and remain [`Datum::Large`].
pub async fn decode(
    table: &TableInfo,
    id: RowId,
    bytes: &[u8],
    wanted: impl Fn(usize) -> bool,
) -> SqlResult<Vec<Datum>> {
    if !has_large_values(bytes) {
        return table.layout.decode(bytes);
    }
    let whole = table.store.inline_large_values(id, bytes, wanted).await?;
    table.layout.decode(&whole)
}
