//! The table columns that an index covers, and how an index-only scan restores them from an entry.

use std::sync::Arc;

use sextant_tables::table::CoveringIndex;
use sextant_values::row::RowLayout;
use sextant_values::{Datum, SqlError, SqlResult, key};

use crate::{IndexColumn, IndexInfo, TableInfo};

/// The longest value of an index entry. Rows with longer INCLUDE columns are fetched from the table.
const VALUE_BYTES_MAX: usize = 1500;

impl IndexInfo {
    /// Returns the leading key columns that can be told apart in an encoded key.
    fn separable_key_columns(&self) -> impl Iterator<Item = &IndexColumn> {
        self.columns.iter().take_while(|part| key::can_split(part.ty))
    }

    fn can_decode_from_key(&self, column: usize) -> bool {
        self.separable_key_columns().any(|part| part.column() == Some(column) && key::can_decode(part.ty))
    }

    /// Returns the table columns in the value of an entry. An index with INCLUDE also stores there the key columns that cannot be
    /// decoded.
    fn value_columns(&self) -> Vec<usize> {
        let keys = self.columns.iter().filter_map(IndexColumn::column).filter(|_| !self.include.is_empty());
        self.include.iter().copied().chain(keys).filter(|n| !self.can_decode_from_key(*n)).collect()
    }

    /// Whether an index-only scan can return a table column.
    #[must_use]
    pub fn covers(&self, column: usize) -> bool {
        self.can_decode_from_key(column)
            || self.include.contains(&column)
            || !self.include.is_empty() && self.has_column(column)
    }
}

impl TableInfo {
    /// Encodes the value of an index entry again. The bytes differ if a composite value has gained or lost a field since.
    #[must_use]
    pub fn reencode_included(&self, index: &IndexInfo, value: &[u8]) -> Option<Vec<u8>> {
        let (layout, mut bytes) = (self.layout.of_columns(&index.value_columns()), Vec::new());
        layout.encode(&layout.decode(value).ok()?, &mut bytes).ok().map(|()| bytes)
    }

    /// Returns an index of the table as vacuum needs it to build a visibility map, or `None` if queries cannot use it.
    #[must_use]
    pub fn covering_index(&self, index: &IndexInfo) -> Option<CoveringIndex> {
        let columns = index.value_columns();
        let encoder = |columns: Vec<usize>| {
            let (whole, narrow) = (RowLayout::clone(&self.layout), self.layout.of_columns(&columns));
            Arc::new(move |bytes: &[u8]| {
                let (row, mut value) = (whole.read(bytes).ok()?, Vec::new());
                let inline = |n: &usize| row.get(*n).ok().filter(|datum| !matches!(datum, Datum::Large(_)));
                narrow.encode(&columns.iter().map(inline).collect::<Option<Vec<_>>>()?, &mut value).ok()?;
                (value.len() <= VALUE_BYTES_MAX).then_some(value)
            }) as _
        };
        index.supports_key_lookup().then(|| CoveringIndex {
            index: index.store.clone(),
            included_values: (!columns.is_empty()).then(|| encoder(columns)),
        })
    }
}

/// Restores some columns of table rows from the entries of an index that covers them.
#[derive(Debug)]
pub struct EntryDecoder {
    /// The leading key columns, each with the table column to restore from it.
    key_columns: Vec<(IndexColumn, Option<usize>)>,
    /// The layout of an entry's value, if it is needed.
    value_layout: Option<RowLayout>,
    /// The positions in that layout to read, each with its table column.
    value_columns: Vec<(usize, usize)>,
}

impl EntryDecoder {
    /// Creates a decoder for the table columns that are marked in `needed`.
    #[must_use]
    pub fn new(table: &TableInfo, index: &IndexInfo, needed: &[bool]) -> EntryDecoder {
        let target = |part: &IndexColumn| part.column().filter(|n| needed[*n] && key::can_decode(part.ty));
        let mut key_columns: Vec<_> =
            index.separable_key_columns().map(|part| (part.clone(), target(part))).collect();
        while key_columns.pop_if(|(_, target)| target.is_none()).is_some() {}
        let stored = index.value_columns();
        let value_columns: Vec<_> = stored.iter().copied().enumerate().filter(|(_, n)| needed[*n]).collect();
        let value_layout = (!value_columns.is_empty()).then(|| table.layout.of_columns(&stored));
        EntryDecoder { key_columns, value_layout, value_columns }
    }

    /// Whether the decoder reads the values of entries.
    #[must_use]
    #[inline]
    pub fn needs_values(&self) -> bool {
        self.value_layout.is_some()
    }

    /// Sets the columns of `row` from an entry.
    #[inline]
    pub fn decode(&self, mut key: &[u8], value: &[u8], row: &mut [Datum]) -> SqlResult<()> {
        let invalid = || SqlError::corrupt("an index entry does not match the columns of its index");
        for (part, target) in &self.key_columns {
            let column = key::first_column(key, part.ty, part.order).ok_or_else(invalid)?;
            key = &key[column.len()..];
            if let Some(n) = target {
                row[*n] = key::decode(column, part.ty, part.order).ok_or_else(invalid)?;
            }
        }
        if let Some(layout) = &self.value_layout {
            let stored = layout.read(value)?;
            for (position, n) in &self.value_columns {
                row[*n] = stored.get(*position)?;
            }
        }
        Ok(())
    }
}
