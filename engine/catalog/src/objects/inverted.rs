//! Inverted (GIN) indexes, which have one entry per element of a row's values.
//!
//! A key consists of the index column number and a hash of the element ([`sextant_values::inverted`]). A row with a value too long
//! for key extraction has only the key [`OVERSIZED_VALUE_KEY`], which every search also looks up.
//!
//! GIN indexes created by builds without inverted entries stay empty until REINDEX.

use std::sync::Arc;

use sextant_pages::space;
use sextant_tables::table::{KeyExtractor, MAX_INDEXED_VALUE_BYTES, RowId};
use sextant_tables::txn::{Transaction, TxnError};
use sextant_values::inverted::GinOperatorClass;
use sextant_values::{Datum, SqlResult};
use sextant_volume::BoxFuture;

use super::access_method::{AccessMethod, IndexEntryKind};
use super::index::{IndexColumn, IndexInfo, inputs};
use crate::model::{ColumnInfo, TableInfo};
use crate::{Catalog, IndexExpr};

/// The GIN key of rows with a value that is too long for key extraction.
pub const OVERSIZED_VALUE_KEY: [u8; 9] = [255, 0, 0, 0, 0, 0, 0, 0, 0];

/// The number of keys buffered before they are inserted into the index.
const HELD_MAX: usize = 50_000;

/// An extra flag in `pg_index.indoption`: the GIN index has entries.
const HAS_ENTRIES: i16 = 4;
/// An extra flag in `pg_index.indoption`: the column uses `jsonb_path_ops`.
const OF_PATHS: i16 = 8;
/// An extra flag in `pg_index.indoption`: the column has no entries, as with `btree_gin`.
const IS_WHOLE: i16 = 16;

/// Returns the GIN key for an element's hash in the zero-based index column.
pub fn gin_key(column: usize, hash: u64) -> Vec<u8> {
    let mut key = Vec::with_capacity(OVERSIZED_VALUE_KEY.len() + 8);
    key.push(column as u8);
    key.extend_from_slice(&hash.to_be_bytes());
    key
}

/// Returns the GIN flags of an index column for `pg_index.indoption`.
pub(crate) fn option(index: &IndexInfo, part: &IndexColumn) -> i64 {
    let has_entries = if index.entries == IndexEntryKind::Inverted { HAS_ENTRIES } else { 0 };
    let of_paths = if part.class == Some(GinOperatorClass::Paths) { OF_PATHS } else { 0 };
    let is_whole = if index.method == AccessMethod::Gin && part.class.is_none() { IS_WHOLE } else { 0 };
    i64::from(has_entries | of_paths | is_whole)
}

/// Decodes the GIN flags in `indoption`. Sets each column's operator class and returns the kind of entries that the index has.
pub(crate) fn read_options(
    method: AccessMethod,
    options: &[i16],
    parts: &mut [IndexColumn],
) -> IndexEntryKind {
    if method != AccessMethod::Gin {
        return method.entry_kind();
    }
    for (part, option) in parts.iter_mut().zip(options) {
        let of_type = GinOperatorClass::default_for_type(part.ty);
        let is_of_paths = option & OF_PATHS != 0 && of_type == Some(GinOperatorClass::Document);
        let of_string = part.ty.is_string().then_some(GinOperatorClass::Trigrams);
        part.class = match option {
            _ if option & IS_WHOLE != 0 => None,
            _ if is_of_paths => Some(GinOperatorClass::Paths),
            _ => of_type.or(of_string),
        };
    }
    if options.iter().all(|option| option & HAS_ENTRIES != 0) {
        IndexEntryKind::Inverted
    } else {
        IndexEntryKind::None
    }
}

/// Returns the GIN keys of a row, sorted and without duplicates.
fn keys_of_row(
    parts: &[IndexColumn],
    predicate: Option<&IndexExpr>,
    row: &[Datum],
) -> SqlResult<Vec<Vec<u8>>> {
    if let Some(predicate) = predicate
        && !predicate.eval(row)?.is_true()
    {
        return Ok(Vec::new());
    }
    let (mut keys, mut hashes) = (Vec::new(), Vec::new());
    for (column, part) in parts.iter().enumerate() {
        let Some(class) = part.class else { continue };
        match part.column() {
            Some(n) => class.extract_keys(&row[n], &mut hashes),
            None => class.extract_keys(&part.value(row)?, &mut hashes),
        }
        hashes.sort_unstable();
        hashes.dedup();
        keys.extend(hashes.drain(..).map(|hash| gin_key(column, hash)));
    }
    Ok(keys)
}

/// Returns the function that extracts GIN keys from stored rows. A row version whose expression fails has no keys, because the
/// statement that wrote it failed.
pub(crate) fn keys_of(
    parts: Vec<IndexColumn>,
    predicate: Option<Arc<IndexExpr>>,
    columns: &[ColumnInfo],
) -> KeyExtractor {
    let layout = TableInfo::row_layout_for(columns);
    let inputs = inputs(&parts, predicate.as_deref());
    let wanted: Vec<bool> = (0..columns.len()).map(|n| inputs.contains(&n)).collect();
    KeyExtractor::Several(Arc::new(move |bytes| {
        let Some(bytes) = bytes else { return vec![OVERSIZED_VALUE_KEY.to_vec()] };
        let mut row = Vec::with_capacity(wanted.len());
        match layout.decode_into(bytes, &wanted, &mut row) {
            Ok(()) => keys_of_row(&parts, predicate.as_deref(), &row).unwrap_or_default(),
            Err(_) => Vec::new(),
        }
    }))
}

impl IndexColumn {
    /// Returns the name of the column's operator class, unless it is the default for the type.
    #[must_use]
    pub fn non_default_opclass(&self) -> Option<&'static str> {
        self.class
            .filter(|class| GinOperatorClass::default_for_type(self.ty) != Some(*class))
            .map(GinOperatorClass::name)
    }
}

impl IndexInfo {
    /// Whether this is a valid GIN index that queries can use.
    #[must_use]
    pub fn is_inverted(&self) -> bool {
        self.valid && self.entries == IndexEntryKind::Inverted
    }

    /// Returns a row's GIN keys, sorted and without duplicates. Other kinds of index have none.
    pub fn gin_keys(&self, table: &TableInfo, row: &[Datum]) -> SqlResult<Vec<Vec<u8>>> {
        if self.entries != IndexEntryKind::Inverted {
            return Ok(Vec::new());
        }
        // Apply the same length limit as for stored rows.
        if self.store.reads.iter().any(|n| table.layout.is_longer_than(*n, &row[*n], MAX_INDEXED_VALUE_BYTES))
        {
            return Ok(vec![OVERSIZED_VALUE_KEY.to_vec()]);
        }
        keys_of_row(&self.columns, self.predicate.as_deref(), row)
    }
}

fn maintained_gin_indexes(table: &TableInfo) -> impl Iterator<Item = &Arc<IndexInfo>> {
    table.indexes.iter().filter(|index| index.ready && index.entries == IndexEntryKind::Inverted)
}

/// Whether a table has GIN indexes that writers must maintain.
pub(crate) fn has_gin_indexes(table: &TableInfo) -> bool {
    maintained_gin_indexes(table).next().is_some()
}

/// Adds newly inserted rows to the table's GIN indexes.
pub(crate) fn insert<'a>(
    txn: &'a mut Transaction,
    table: &'a TableInfo,
    rows: Vec<(RowId, &'a [Datum])>,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        for index in maintained_gin_indexes(table) {
            let mut keys = Vec::new();
            for (id, row) in &rows {
                keys.extend(index.gin_keys(table, row)?.into_iter().map(|key| (*id, key)));
                if keys.len() >= HELD_MAX {
                    index.store.insert_keys(txn, &table.store, std::mem::take(&mut keys)).await?;
                }
            }
            index.store.insert_keys(txn, &table.store, keys).await?;
        }
        Ok(())
    })
}

/// Updates the table's GIN indexes with the keys that an updated row gained and lost.
pub(crate) fn update<'a>(
    txn: &'a mut Transaction,
    table: &'a TableInfo,
    id: RowId,
    (old, new): (&'a [Datum], &'a [Datum]),
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        for index in maintained_gin_indexes(table).filter(|index| !index.has_same_inputs(old, new)) {
            let (mut gone, keys) = (index.gin_keys(table, old)?, index.gin_keys(table, new)?);
            let (stay, added): (Vec<_>, Vec<_>) =
                keys.into_iter().partition(|key| gone.binary_search(key).is_ok());
            gone.retain(|key| stay.binary_search(key).is_err());
            index.store.insert_keys(txn, &table.store, added.into_iter().map(|key| (id, key))).await?;
            if !gone.is_empty() {
                index.store.mark_keys_obsolete(txn, &table.store, id, gone).await?;
            }
        }
        Ok(())
    })
}

impl Catalog {
    /// Returns the kind of entries for a new index with this method and these columns. For GIN, first raises the volume format to
    /// exclude builds that would not maintain the index.
    pub(crate) async fn prepare_entry_kind(
        &self,
        method: AccessMethod,
        of: &[IndexColumn],
    ) -> SqlResult<IndexEntryKind> {
        let entries = method.entry_kind();
        if entries == IndexEntryKind::Inverted {
            let is_of_words = |part: &IndexColumn| {
                matches!(part.class, Some(GinOperatorClass::Lexemes | GinOperatorClass::Trigrams))
            };
            let format = if of.iter().any(is_of_words) {
                space::FORMAT_WITH_TEXT_SEARCH
            } else {
                space::FORMAT_WITH_GIN
            };
            let raised = space::raise_format(self.system.pool(), format).await;
            raised.map_err(TxnError::from)?;
        }
        Ok(entries)
    }
}
