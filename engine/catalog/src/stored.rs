//! Encodes and decodes rows, storing values that are too large for a page out of line, as TOAST does.

use sextant_tables::table::{MAX_ROW, RowBytes, RowId};
use sextant_tables::txn::Transaction;
use sextant_values::large::{LargeRef, LargeValueLocation};
use sextant_values::row::has_large_values;
use sextant_values::{Datum, SqlError, SqlResult, large};

use super::model::TableInfo;

/// Wraps an encoded row for writing.
pub(super) fn row_bytes(bytes: &[u8]) -> RowBytes<'_> {
    RowBytes { bytes, large: has_large_values(bytes) }
}

/// Whether a row fits in a page with all its values inline.
pub(super) fn fits(table: &TableInfo, row: &[Datum]) -> bool {
    table.layout.choose_out_of_line_columns(row, MAX_ROW).is_empty()
}

/// Encodes a new row. If it is too long, its largest values are first written out of line.
pub async fn encode_new_row(
    txn: &mut Transaction,
    table: &TableInfo,
    id: RowId,
    row: &[Datum],
) -> SqlResult<Vec<u8>> {
    match encode_whole(table, row)? {
        Some(bytes) => Ok(bytes),
        None => Box::pin(encode_with(txn, table, id, row, &[])).await,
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
    out.extend(Box::pin(encode_with(txn, table, id, row, &[])).await?);
    Ok(())
}

/// Encodes a row that replaces `old`. Unchanged out-of-line values are not written again.
pub(super) async fn encode_changed(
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
    let mut kept = Vec::new();
    if let Some(bytes) = table.store.read_newest_version(id).await?
        && has_large_values(&bytes)
    {
        let places = large::large_columns(&bytes)
            .ok_or_else(|| SqlError::corrupt("cannot decode a row's out-of-line value references"))?;
        for (column, place) in places {
            if let LargeValueLocation::Elsewhere(at) = place
                && old.get(column) == new.get(column)
            {
                kept.push((column, at));
            }
        }
    }
    encode_with(txn, table, id, new, &kept).await
}

async fn encode_with(
    txn: &mut Transaction,
    table: &TableInfo,
    id: RowId,
    row: &[Datum],
    kept: &[(usize, LargeRef)],
) -> SqlResult<Vec<u8>> {
    let mut row = row.to_vec();
    for (column, at) in kept {
        row[*column] = Datum::Large(*at);
    }
    for column in table.layout.choose_out_of_line_columns(&row, MAX_ROW) {
        let value = table.layout.stored_bytes(column, &row[column]);
        let at = table.store.write_large_value(txn, id, &value).await?;
        drop(value);
        row[column] = Datum::Large(at);
    }
    encode(table, &row)
}

/// Encodes a row with all its values inline, or returns `None` if it does not fit in a page.
pub(super) fn encode_whole(table: &TableInfo, row: &[Datum]) -> SqlResult<Option<Vec<u8>>> {
    if fits(table, row) { encode(table, row).map(Some) } else { Ok(None) }
}

fn encode(table: &TableInfo, row: &[Datum]) -> SqlResult<Vec<u8>> {
    let mut bytes = Vec::with_capacity(64);
    table.layout.encode(row, &mut bytes)?;
    Ok(bytes)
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
