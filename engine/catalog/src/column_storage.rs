//! Shortens a long row by compressing values and moving them out of line, in PostgreSQL's order and by each column's STORAGE and
//! COMPRESSION.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_tables::table::{MAX_ROW, PackedValue, RowId, ValueReader};
use sextant_tables::txn::{FIRST_USER_OID, Transaction};
use sextant_values::large::{
    self, Compression, LargeRef, LargeSource, LargeValueInliner, LargeValueLocation, POINTER_BYTES,
};
use sextant_values::{Datum, SqlError, SqlResult};

use crate::model::{CatalogSnapshot, TableInfo};
use crate::{Catalog, Property, rows};

/// The size above which a row is shortened, and the default of `toast_tuple_target`.
pub(crate) const LONG_ROW_BYTES: usize = 2032;
/// A value of at most this size is never compressed, and leaves its row only where wide rows cannot be stored.
const SHORT_VALUE_BYTES: usize = 128;
/// The most out-of-line values of a row. The stub of a wide row must have room for their pointers.
const OUT_OF_LINE_MAX: usize = 200;
/// Stands for a value that is packed in its row, until `encode` completes the pointer.
const UNPLACED: Datum = Datum::Large(LargeRef { writer: 0, number: 0, len: 0 });

/// Whether a long row that fits in a page has a value worth compressing or moving.
pub(crate) fn can_shorten(table: &TableInfo, row: &[Datum]) -> bool {
    let is_long = |(n, datum): (usize, &Datum)| {
        !matches!(datum, Datum::Large(_)) && table.layout.is_longer_than(n, datum, SHORT_VALUE_BYTES)
    };
    is_configurable(table) && row.iter().enumerate().any(is_long)
}

fn is_configurable(table: &TableInfo) -> bool {
    table.oid >= FIRST_USER_OID && table.store.can_pack_values()
}

fn target_bytes(table: &TableInfo) -> usize {
    let option =
        table.options.iter().find_map(|option| option.strip_prefix("toast_tuple_target=")?.parse().ok());
    if is_configurable(table) { option.unwrap_or(LONG_ROW_BYTES).min(MAX_ROW) } else { MAX_ROW }
}

fn invalid_pointers() -> SqlError {
    SqlError::corrupt("cannot decode a row's out-of-line value references")
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Storage {
    /// EXTENDED or EXTERNAL.
    Movable,
    Main,
    Plain,
}

/// A row that is being shortened.
pub(crate) struct LongRow<'a> {
    txn: &'a mut Transaction,
    table: &'a TableInfo,
    id: RowId,
    catalog: Option<Arc<CatalogSnapshot>>,
    row: Vec<Datum>,
    /// The values that are compressed in the row, by column. They are [`Datum::Large`] in `row`.
    compressed: BTreeMap<usize, PackedValue<'a>>,
}

impl<'a> LongRow<'a> {
    pub(crate) fn new(
        txn: &'a mut Transaction,
        table: &'a TableInfo,
        id: RowId,
        row: &[Datum],
    ) -> LongRow<'a> {
        let catalog = Catalog::view_of_writer(txn);
        LongRow { txn, table, id, catalog, row: row.to_vec(), compressed: BTreeMap::new() }
    }

    fn settings(&self, column: usize) -> (Storage, Option<Compression>) {
        let property = |property| self.catalog.as_ref()?.property(self.table.oid, column + 1, property);
        let method = self.table.store.can_pack_values().then(|| match property(Property::Compression) {
            Some("l") => Compression::Lz4,
            Some(_) => Compression::Zstd,
            None => self.txn.default_compression(),
        });
        match property(Property::Storage)
            .unwrap_or(rows::toast_strategy(self.table.layout.column_type(column)))
        {
            "p" => (Storage::Plain, None),
            "e" => (Storage::Movable, None),
            "m" => (Storage::Main, method),
            _ => (Storage::Movable, method),
        }
    }

    /// Reuses the unchanged large values of the version that the row replaces, which is `old` when decoded.
    pub(crate) async fn keep_unchanged(&mut self, version: &'a [u8], old: &[Datum]) -> SqlResult<()> {
        for (column, place) in large::large_columns(version).ok_or_else(invalid_pointers)? {
            if let LargeValueLocation::Elsewhere(at) = place
                && let (Some(old), Some(new)) = (old.get(column), self.row.get(column))
                && old == new
                && (is_same_object(old, new) || self.is_stored_as_configured(column, at, version).await?)
            {
                self.row[column] = Datum::Large(at);
                if at.is_inline() {
                    self.compressed
                        .insert(column, PackedValue::from_bytes(at.inline_bytes(version), at.len as usize));
                }
            }
        }
        Ok(())
    }

    /// Whether storing a value again would use the same compression. Assigning an equal value is how users apply a new setting.
    async fn is_stored_as_configured(&self, column: usize, at: LargeRef, version: &[u8]) -> SqlResult<bool> {
        let value = self.table.store.deferred_value((self.id, version), at);
        let stored = ValueReader::open(self.txn.system().pool(), value).compression().await?;
        Ok(match stored {
            Some((method, _)) => self.settings(column).1 == Some(method),
            None => self.try_compress(column).await.is_none(),
        })
    }

    async fn try_compress(&self, column: usize) -> Option<PackedValue<'static>> {
        let method = self.settings(column).1?;
        let value = self.table.layout.stored_bytes(column, &self.row[column]);
        if value.len() > SHORT_VALUE_BYTES { PackedValue::compress(&value, method).await } else { None }
    }

    fn size(&self) -> usize {
        self.table.layout.size_bound(&self.row)
            + self.compressed.values().map(PackedValue::stored_len).sum::<usize>()
    }

    /// Returns the bytes by which the row shrinks if a value moves out of line.
    fn saving(&self, column: usize) -> usize {
        match self.compressed.get(&column) {
            Some(packed) => packed.stored_len(),
            None => {
                self.table.layout.value_size_bound(column, &self.row[column]).saturating_sub(POINTER_BYTES)
            }
        }
    }

    /// Returns the columns of one kind whose saving exceeds `least`, the longest first.
    fn candidates(&self, storage: Storage, least: usize) -> Vec<usize> {
        let is_candidate = |n: &usize| self.saving(*n) > least && self.settings(*n).0 == storage;
        let mut columns: Vec<usize> = (0..self.row.len()).filter(is_candidate).collect();
        columns.sort_by_cached_key(|n| Reverse(self.saving(*n)));
        columns
    }

    /// Compresses values until the row has at most `target` bytes. A value that alone exceeds `limit` moves at once, which spares
    /// the shorter ones.
    async fn compress_until(&mut self, storage: Storage, target: usize, limit: usize) -> SqlResult<()> {
        for column in self.candidates(storage, SHORT_VALUE_BYTES) {
            if self.size() <= target {
                break;
            }
            if let Some(packed) = self.try_compress(column).await {
                self.row[column] = UNPLACED;
                self.compressed.insert(column, packed);
            }
            if self.saving(column) > limit {
                self.move_out(column).await?;
            }
        }
        Ok(())
    }

    async fn move_until(&mut self, storage: Storage, target: usize, least: usize) -> SqlResult<()> {
        let mut size = self.size();
        if size <= target {
            return Ok(());
        }
        for column in self.candidates(storage, least) {
            size -= self.saving(column);
            self.move_out(column).await?;
            if size <= target {
                break;
            }
        }
        Ok(())
    }

    async fn move_out(&mut self, column: usize) -> SqlResult<()> {
        let TableInfo { store, layout, .. } = self.table;
        let large = self.row.iter().filter(|datum| matches!(datum, Datum::Large(_))).count();
        if large >= OUT_OF_LINE_MAX + self.compressed.len() && is_configurable(self.table) {
            // The value stays in the row. It still gets a pointer, from which index methods learn its length.
            if !matches!(self.row[column], Datum::Large(_)) {
                let value = std::mem::replace(&mut self.row[column], UNPLACED);
                let packed = PackedValue::copy_of(&layout.stored_bytes(column, &value)).await;
                self.compressed.insert(column, packed);
            }
            return Ok(());
        }
        let at = match self.compressed.remove(&column) {
            Some(packed) => store.write_packed_value(self.txn, self.id, &packed).await?,
            None => {
                store
                    .write_large_value(self.txn, self.id, &layout.stored_bytes(column, &self.row[column]))
                    .await?
            }
        };
        self.row[column] = Datum::Large(at);
        Ok(())
    }

    /// Shortens and encodes the row.
    pub(crate) async fn encode(mut self) -> SqlResult<Vec<u8>> {
        if self.size() > LONG_ROW_BYTES {
            let target = target_bytes(self.table);
            self.compress_until(Storage::Movable, target, target).await?;
            self.move_until(Storage::Movable, target, SHORT_VALUE_BYTES).await?;
            self.compress_until(Storage::Main, target, MAX_ROW).await?;
            // Many short values are cheaper to store together, as a wide row.
            let least = if is_configurable(self.table) { SHORT_VALUE_BYTES } else { 0 };
            for storage in [Storage::Movable, Storage::Main, Storage::Plain] {
                self.move_until(storage, MAX_ROW, least).await?;
            }
        }
        let is_lost =
            |(n, datum): (usize, &Datum)| datum.is_compressed_in_row() && !self.compressed.contains_key(&n);
        if self.row.iter().enumerate().any(is_lost) {
            return Err(SqlError::internal("a new row refers to a compressed value of another row"));
        }
        let mut bytes = Vec::new();
        self.table.layout.encode(&self.row, &mut bytes)?;
        if !self.compressed.is_empty() {
            let mut filling = LargeValueInliner::new(&bytes).ok_or_else(invalid_pointers)?;
            for (column, packed) in &self.compressed {
                filling.put_compressed(*column, &packed.to_bytes(), packed.value_len());
            }
            bytes = filling.finish();
        }
        if bytes.len() > MAX_ROW && is_configurable(self.table) {
            return Ok(self.table.store.store_wide_row(self.txn, self.id, bytes).await?);
        }
        Ok(bytes)
    }
}

/// Whether one of two equal values is a copy of the other, as in a column that an UPDATE does not assign.
fn is_same_object(a: &Datum, b: &Datum) -> bool {
    match (a, b) {
        (Datum::Large(_), _) => true,
        (Datum::Text(a), Datum::Text(b)) => std::ptr::eq(a.as_bytes(), b.as_bytes()),
        (Datum::Bytea(a), Datum::Bytea(b)) => Arc::ptr_eq(a, b),
        (Datum::Jsonb(a), Datum::Jsonb(b)) => a.is_same_object(b),
        (Datum::Array(a), Datum::Array(b)) => Arc::ptr_eq(a, b),
        _ => a.described().zip(b.described()).is_some_and(|(a, b)| std::ptr::addr_eq(a, b)),
    }
}
