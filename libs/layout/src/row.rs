//! The layout of a stored row.
//!
//! ```text
//! u16 LE  column count (14 bits) | has large columns (bit 14) | wide offsets (top bit)
//! bitmap  one bit per column, set for NULL, ceil(columns / 8) bytes
//! fixed   the fixed-size columns in order, little-endian, at constant offsets (a NULL keeps its place, zeroed)
//! ends    one u16 LE (u32 if wide) per variable-length column: its end offset, counted from the start of `data`
//! data    the variable-length columns' bytes; char(n) without its trailing blanks; arrays and rows as in `nested`
//! large   pointers to out-of-line values (see `large`), if the row has any
//! ```
//!
//! A *plain* row has all the columns of its table and neither flag. Vectorized scans and storage filters read only plain rows
//! directly.

/// The flag, in a row's first two bytes, for column end offsets of 32 instead of 16 bits.
pub const FLAG_WIDE_OFFSETS: u16 = 0x8000;
/// The flag, in a row's first two bytes, for a row that has out-of-line values.
pub const FLAG_LARGE_VALUES: u16 = 0x4000;
pub const FLAGS_MASK: u16 = FLAG_WIDE_OFFSETS | FLAG_LARGE_VALUES;

/// The offset of the NULL bitmap.
pub const NULL_BITMAP_OFFSET: usize = 2;

/// Returns the row's first two bytes, which hold the column count and the flags, or `None` if the row is too
/// short.
#[inline]
pub fn header(row: &[u8]) -> Option<u16> {
    row.first_chunk().map(|raw| u16::from_le_bytes(*raw))
}

/// Returns the offset of the byte that holds a column's NULL bit, and the bit's mask.
#[inline]
pub fn null_bit(column: usize) -> (usize, u8) {
    (NULL_BITMAP_OFFSET + column / 8, 1 << (column % 8))
}

/// Whether a column is NULL; `None` if the row is too short.
#[inline]
pub fn is_null(row: &[u8], column: usize) -> Option<bool> {
    let (at, mask) = null_bit(column);
    row.get(at).map(|bits| bits & mask != 0)
}

/// Returns the size in bytes of one entry in the array that stores where each variable-length column ends.
#[inline]
pub const fn end_offset_size(wide: bool) -> usize {
    if wide { 4 } else { 2 }
}

/// The location of a column's value in a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ColumnLocation {
    /// A fixed-size value, at a constant offset from the start of the row.
    Fixed { at: usize, len: usize },
    /// A variable-length value, which follows `ordinal` other variable-length values.
    Var { ordinal: usize },
}

/// The byte offsets of the columns in a stored row, computed once for a table's column list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowOffsets {
    pub column_locations: Vec<ColumnLocation>,
    /// The position in the row of the array that stores where each variable-length column ends.
    pub end_offsets_start: usize,
    /// The number of variable-length columns.
    pub var_column_count: usize,
}

impl RowOffsets {
    /// Computes the offsets from each column's size in bytes. A size of 0 marks a variable-length column.
    pub fn new(lengths: impl ExactSizeIterator<Item = usize>) -> RowOffsets {
        let (mut at, mut vars) = (NULL_BITMAP_OFFSET + lengths.len().div_ceil(8), 0);
        let slot = |len| {
            if len == 0 {
                vars += 1;
                return ColumnLocation::Var { ordinal: vars - 1 };
            }
            at += len;
            ColumnLocation::Fixed { at: at - len, len }
        };
        let slots = lengths.map(slot).collect();
        RowOffsets { column_locations: slots, end_offsets_start: at, var_column_count: vars }
    }

    /// Returns the offset of the variable-length values.
    #[inline]
    pub fn var_data_offset(&self, wide: bool) -> usize {
        self.end_offsets_start + end_offset_size(wide) * self.var_column_count
    }

    /// Whether a row is plain: it has all columns, and neither wide offsets nor out-of-line values.
    #[inline]
    pub fn is_plain_row(&self, row: &[u8]) -> bool {
        header(row).map(usize::from) == Some(self.column_locations.len())
            && row.len() >= self.var_data_offset(false)
    }

    /// Returns the bytes of a column of a plain row; `None` if the row is damaged.
    #[inline]
    pub fn plain_row_column_bytes<'r>(&self, row: &'r [u8], column: usize) -> Option<&'r [u8]> {
        match *self.column_locations.get(column)? {
            ColumnLocation::Fixed { at, len } => row.get(at..at + len),
            ColumnLocation::Var { ordinal } => self.var_column_bytes(row, ordinal, false),
        }
    }

    /// Returns the bytes of a variable-length value; `None` if the row is damaged.
    #[inline]
    pub fn var_column_bytes<'r>(&self, row: &'r [u8], ordinal: usize, wide: bool) -> Option<&'r [u8]> {
        let end = |n: usize| {
            let raw = row.get(self.end_offsets_start + n * end_offset_size(wide)..)?;
            Some(if wide {
                u32::from_le_bytes(*raw.first_chunk()?) as usize
            } else {
                u16::from_le_bytes(*raw.first_chunk()?).into()
            })
        };
        let start = ordinal.checked_sub(1).map_or(Some(0), end)?;
        row.get(self.var_data_offset(wide)..)?.get(start..end(ordinal)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The row (7, 'ab', NULL, 'c') of the columns (smallint, text, smallint, text).
    const ROW: [u8; 14] = [4, 0, 0b100, 7, 0, 0, 0, 2, 0, 3, 0, b'a', b'b', b'c'];

    #[test]
    fn columns_are_found_in_a_plain_row() {
        let offsets = RowOffsets::new([2, 0, 2, 0].into_iter());
        assert!(offsets.is_plain_row(&ROW));
        let values: Vec<_> = (0..4).map(|n| offsets.plain_row_column_bytes(&ROW, n).unwrap()).collect();
        assert_eq!(values, [&[7, 0][..], b"ab", &[0, 0], b"c"]);
        assert_eq!((is_null(&ROW, 1), is_null(&ROW, 2)), (Some(false), Some(true)));
    }

    #[test]
    fn a_truncated_or_older_row_is_noticed() {
        let offsets = RowOffsets::new([2, 0, 2, 0].into_iter());
        assert!((0..ROW.len()).all(|len| offsets.plain_row_column_bytes(&ROW[..len], 3).is_none()));
        assert!(!RowOffsets::new([2, 0, 2, 0, 1].into_iter()).is_plain_row(&ROW));
    }
}
