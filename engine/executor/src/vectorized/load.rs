//! Loads column vectors directly from rows encoded by `sextant_values::row`. Irregular rows go through that module's general
//! decoder. A row is irregular if it was written before the column was added, is longer than 64 KiB, or has out-of-line values.

use sextant_layout::row::{ColumnLocation, null_bit};
use sextant_tables::table::RowBatch;
use sextant_values::row::{RowLayout, decode_value};
use sextant_values::{Datum, oids, trim_blanks};

use super::datums::{TextArena, vector_of};
use super::decimal::Decimals;
use super::vector::{Values, Vector, VectorKind};
use super::{RowFallback, VectorResult};

/// A batch of encoded rows, with their layout.
#[derive(Clone, Copy)]
pub(crate) struct Rows<'a> {
    pub(super) batch: &'a RowBatch,
    pub(super) layout: &'a RowLayout,
    /// Holds the texts that are not part of an encoded row.
    pub(super) texts: &'a TextArena,
}

impl<'a> Rows<'a> {
    /// Loads one column of the rows at the positions `picked`.
    pub(super) fn load(&self, column: usize, kind: VectorKind, picked: &[u32]) -> VectorResult<Vector<'a>> {
        if let Some(vector) = self.load_plain(column, kind, picked) {
            return Ok(vector);
        }
        let decode = |row: &u32| match self
            .layout
            .read(self.batch.get(*row as usize).1)
            .and_then(|row| row.get(column))
        {
            Ok(Datum::Large(_)) if kind != VectorKind::NullFlagOnly => Err(RowFallback),
            other => other.map_err(|_| RowFallback),
        };
        let values = picked.iter().map(decode).collect::<VectorResult<_>>()?;
        vector_of(values, self.layout.column_type(column), kind, self.texts)
    }

    /// Returns `None` if the general decoder is needed.
    fn load_plain(&self, column: usize, kind: VectorKind, picked: &[u32]) -> Option<Vector<'a>> {
        let (offsets, mut nulls) = (self.layout.offsets(), Vec::new());
        let of = (column, picked, &mut nulls);
        let values = match (kind, *offsets.column_locations.get(column)?) {
            (VectorKind::Int, ColumnLocation::Fixed { at, len }) => Values::Ints(match len {
                8 => self.fixed(of, at, i64::from_le_bytes)?,
                2 => self.fixed(of, at, |b| i16::from_le_bytes(b).into())?,
                _ if self.layout.column_type(column).oid == oids::OID => {
                    self.fixed(of, at, |b| u32::from_le_bytes(b).into())?
                }
                _ => self.fixed(of, at, |b| i32::from_le_bytes(b).into())?,
            }),
            (VectorKind::Float, ColumnLocation::Fixed { at, len }) => Values::Floats(match len {
                8 => self.fixed(of, at, f64::from_le_bytes)?,
                _ => self.fixed(of, at, |b| f32::from_le_bytes(b).into())?,
            }),
            (VectorKind::Bool, ColumnLocation::Fixed { at, .. }) => {
                Values::Bools(self.fixed(of, at, |[b]| b != 0)?)
            }
            (VectorKind::Text, ColumnLocation::Var { ordinal }) => {
                Values::Texts(self.each(of, |row| offsets.var_column_bytes(row, ordinal, false))?)
            }
            (VectorKind::Text, ColumnLocation::Fixed { at, len }) => {
                Values::Texts(self.each(of, |row| row.get(at..at + len))?)
            }
            (VectorKind::Decimal, ColumnLocation::Var { ordinal }) => {
                let mut values = Decimals { values: Vec::with_capacity(picked.len()), ..Decimals::default() };
                for bytes in self.each(of, |row| offsets.var_column_bytes(row, ordinal, false).map(Some))? {
                    match bytes {
                        Some(bytes) => values.push(bytes).ok()?,
                        None => values.push_null(),
                    }
                }
                Values::Decimals(values)
            }
            (VectorKind::Datum, ColumnLocation::Fixed { at, len }) => {
                let (ty, mut values) = (self.layout.column_type(column), Vec::with_capacity(picked.len()));
                for bytes in self.each(of, |row| row.get(at..at + len).map(Some))? {
                    values.push(match bytes {
                        Some(bytes) => decode_value(bytes, ty, self.layout.user_types()).ok()?,
                        None => Datum::Null,
                    });
                }
                Values::Datums(values)
            }
            (VectorKind::NullFlagOnly, _) => self.each(of, |_| Some(())).map(|_| Values::NullFlagOnly)?,
            _ => return None,
        };
        Some(Vector::new(values, nulls))
    }

    /// Reads a column of `N` bytes at offset `at`.
    fn fixed<const N: usize, T: Copy + Default>(
        &self,
        of: (usize, &[u32], &mut Vec<bool>),
        at: usize,
        read: impl Fn([u8; N]) -> T,
    ) -> Option<Vec<T>> {
        self.each(of, |row| row.get(at..)?.first_chunk().map(|bytes| read(*bytes)))
    }

    /// Calls `read` with each picked row in which the column is not NULL. The flags in `nulls` stay empty until the first NULL.
    #[inline(never)]
    fn each<T: Copy + Default>(
        &self,
        (column, picked, nulls): (usize, &[u32], &mut Vec<bool>),
        read: impl Fn(&'a [u8]) -> Option<T>,
    ) -> Option<Vec<T>> {
        let (offsets, (flags, mask)) = (self.layout.offsets(), null_bit(column));
        let mut values = vec![T::default(); picked.len()];
        for (n, (value, row)) in values.iter_mut().zip(picked).enumerate() {
            let (_, row) = self.batch.get(*row as usize);
            if !offsets.is_plain_row(row) {
                return None;
            }
            if row.get(flags)? & mask == 0 {
                *value = read(row)?;
            } else {
                nulls.resize(picked.len(), false);
                nulls[n] = true;
            }
        }
        Some(values)
    }
}

/// Returns a text's bytes as they are stored, which for char(n) is without trailing blanks.
pub(super) fn bare(text: &str, padded: bool) -> &[u8] {
    if padded { trim_blanks(text).as_bytes() } else { text.as_bytes() }
}
