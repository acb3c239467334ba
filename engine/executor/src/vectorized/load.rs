//! Loads column vectors directly from rows encoded by `sextant_values::row`. Irregular rows go through that module's general
//! decoder. A row is irregular if it was written before the column was added, is longer than 64 KiB, or has out-of-line values.

use sextant_layout::row::is_null;
use sextant_tables::table::RowBatch;
use sextant_values::row::RowLayout;
use sextant_values::{Datum, trim_blanks};

use super::decimal::Decimals;
use super::vector::{Values, Vector, VectorKind, constant};
use super::{RowFallback, VectorResult};

/// A batch of encoded rows, with their layout.
#[derive(Clone, Copy)]
pub(crate) struct Rows<'a> {
    pub(super) batch: &'a RowBatch,
    pub(super) layout: &'a RowLayout,
}

/// The result of locating a column in an encoded row.
enum Found<'a> {
    Null,
    Bytes(&'a [u8]),
    /// The row is irregular and needs the general decoder.
    Other(&'a [u8]),
}

impl<'a> Rows<'a> {
    /// Loads one column of the rows at the positions `picked`.
    pub(super) fn load(&self, column: usize, kind: VectorKind, picked: &[u32]) -> VectorResult<Vector<'a>> {
        let count = picked.len();
        let mut nulls = Nulls(Vec::new());
        let values = match kind {
            VectorKind::Int => {
                let mut values = Vec::with_capacity(count);
                let ty = self.layout.column_type(column);
                match ty.len() {
                    8 => self.each(column, picked, &mut nulls, &mut values, |b| {
                        Ok(i64::from_le_bytes(first(b)?))
                    })?,
                    2 => self.each(column, picked, &mut nulls, &mut values, |b| {
                        Ok(i16::from_le_bytes(first(b)?).into())
                    })?,
                    _ if ty.is_oid() => self.each(column, picked, &mut nulls, &mut values, |b| {
                        Ok(u32::from_le_bytes(first(b)?).into())
                    })?,
                    _ => self.each(column, picked, &mut nulls, &mut values, |b| {
                        Ok(i32::from_le_bytes(first(b)?).into())
                    })?,
                }
                Values::Ints(values)
            }
            VectorKind::Float => {
                let mut values = Vec::with_capacity(count);
                self.each(column, picked, &mut nulls, &mut values, |b| Ok(f64::from_le_bytes(first(b)?)))?;
                Values::Floats(values)
            }
            VectorKind::Bool => {
                let mut values = Vec::with_capacity(count);
                self.each(column, picked, &mut nulls, &mut values, |b| Ok(first::<1>(b)?[0] != 0))?;
                Values::Bools(values)
            }
            VectorKind::Text => {
                let mut values = Vec::with_capacity(count);
                self.each(column, picked, &mut nulls, &mut values, Ok)?;
                Values::Texts(values)
            }
            VectorKind::Decimal => Values::Decimals(self.decimals(column, picked, &mut nulls)?),
            VectorKind::NullFlagOnly => {
                self.presence(column, picked, &mut nulls)?;
                Values::NullFlagOnly
            }
        };
        Ok(Vector::new(values, nulls.0))
    }

    /// Appends the column's value for each picked row.
    #[inline]
    fn each<T: FromDatum<'a>>(
        &self,
        column: usize,
        picked: &[u32],
        nulls: &mut Nulls,
        out: &mut Vec<T>,
        read: impl Fn(&'a [u8]) -> VectorResult<T>,
    ) -> VectorResult<()> {
        for row in picked {
            match self.find(*row, column)? {
                Found::Bytes(bytes) => {
                    out.push(read(bytes)?);
                    nulls.not(out.len());
                }
                Found::Null => {
                    out.push(T::default());
                    nulls.yes(out.len());
                }
                Found::Other(bytes) => match self.datum(bytes, column)? {
                    Datum::Null => {
                        out.push(T::default());
                        nulls.yes(out.len());
                    }
                    value => {
                        out.push(T::of(&value).ok_or(RowFallback)?);
                        nulls.not(out.len());
                    }
                },
            }
        }
        Ok(())
    }

    fn decimals(&self, column: usize, picked: &[u32], nulls: &mut Nulls) -> VectorResult<Decimals> {
        let mut out = Decimals::default();
        out.values.reserve(picked.len());
        for row in picked {
            match self.find(*row, column)? {
                Found::Bytes(bytes) => {
                    out.push(bytes)?;
                    nulls.not(out.values.len());
                }
                Found::Null => {
                    out.push_null();
                    nulls.yes(out.values.len());
                }
                // Irregular rows are rare enough to leave to the row executor.
                Found::Other(_) => return Err(RowFallback),
            }
        }
        Ok(out)
    }

    fn presence(&self, column: usize, picked: &[u32], nulls: &mut Nulls) -> VectorResult<()> {
        for (n, row) in picked.iter().enumerate() {
            let is_null = match self.find_null(*row, column) {
                Ok(is_null) => is_null,
                Err(bytes) => self.any_datum(bytes, column)?.is_null(),
            };
            if is_null { nulls.yes(n + 1) } else { nulls.not(n + 1) }
        }
        Ok(())
    }

    /// Returns whether the column is NULL, or the row's bytes as `Err` if the row is irregular.
    #[inline]
    fn find_null(&self, row: u32, column: usize) -> Result<bool, &'a [u8]> {
        let (_, bytes) = self.batch.get(row as usize);
        is_null(bytes, column).filter(|_| self.layout.offsets().is_plain_row(bytes)).ok_or(bytes)
    }

    #[inline]
    fn find(&self, row: u32, column: usize) -> VectorResult<Found<'a>> {
        let (_, bytes) = self.batch.get(row as usize);
        match self.find_null(row, column) {
            Ok(true) => return Ok(Found::Null),
            Ok(false) => {}
            Err(bytes) => return Ok(Found::Other(bytes)),
        }
        self.layout.offsets().plain_row_column_bytes(bytes, column).map(Found::Bytes).ok_or(RowFallback)
    }

    #[cold]
    fn datum(&self, bytes: &[u8], column: usize) -> VectorResult<Datum> {
        let value = self.any_datum(bytes, column)?;
        if matches!(value, Datum::Large(_)) { Err(RowFallback) } else { Ok(value) }
    }

    /// Decodes a column with the general decoder. The result may be a reference to an out-of-line value.
    fn any_datum(&self, bytes: &[u8], column: usize) -> VectorResult<Datum> {
        self.layout.read(bytes).and_then(|row| row.get(column)).map_err(|_| RowFallback)
    }
}

#[inline]
fn first<const N: usize>(bytes: &[u8]) -> VectorResult<[u8; N]> {
    bytes.first_chunk::<N>().copied().ok_or(RowFallback)
}

/// The NULL flags of a vector being built. They stay empty until the first NULL.
struct Nulls(Vec<bool>);

impl Nulls {
    /// Records that the last of `count` values is not NULL.
    #[inline]
    fn not(&mut self, count: usize) {
        if !self.0.is_empty() {
            self.0.resize(count, false);
        }
    }

    /// Records that the last of `count` values is NULL.
    fn yes(&mut self, count: usize) {
        self.0.resize(count - 1, false);
        self.0.push(true);
    }
}

/// A vector element type that can be converted from a `Datum`.
trait FromDatum<'a>: Default + Sized {
    fn of(value: &Datum) -> Option<Self>;
}

impl FromDatum<'_> for i64 {
    fn of(value: &Datum) -> Option<i64> {
        match constant(value)?.2.values {
            Values::Ints(values) => values.first().copied(),
            _ => None,
        }
    }
}

impl FromDatum<'_> for f64 {
    fn of(value: &Datum) -> Option<f64> {
        if let Datum::Float8(f) = value { Some(*f) } else { None }
    }
}

impl FromDatum<'_> for bool {
    fn of(value: &Datum) -> Option<bool> {
        if let Datum::Bool(b) = value { Some(*b) } else { None }
    }
}

impl<'a> FromDatum<'a> for &'a [u8] {
    /// Text vectors borrow from the encoded row, so they cannot hold a decoded value.
    fn of(_: &Datum) -> Option<&'a [u8]> {
        None
    }
}

/// Returns a text's bytes as they are stored, which for char(n) is without trailing blanks.
pub(super) fn bare(text: &str, padded: bool) -> &[u8] {
    if padded { trim_blanks(text).as_bytes() } else { text.as_bytes() }
}
