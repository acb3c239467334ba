//! Packs and unpacks the requested columns of a plain row (`docs/formats/engine-rows.md`). A plain row has all of its table's
//! columns and stores all values inline.
//!
//! A packed row consists of the relevant bytes of the null bitmap, the requested fixed-size columns, and a byte string for each
//! requested variable-length column.

use std::ops::Range;

use sextant_layout::row::{ColumnLocation, NULL_BITMAP_OFFSET, RowOffsets, end_offset_size, null_bit};

use super::Column;
use crate::PAGE_SIZE;
use crate::codec::{DecodeError, Reader, put_byte_string};

/// The length of an end offset in a plain row.
const END: usize = end_offset_size(false);

/// The positions of the requested columns within a plain row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Shape {
    pub(super) offsets: RowOffsets,
    /// The bytes of the null bitmap that cover the requested columns.
    nulls: Range<usize>,
    fixed: Vec<Range<usize>>,
    varying: Vec<usize>,
    /// A template row with NULL in all unrequested columns and zero bytes in the others.
    blank: Vec<u8>,
}

impl Shape {
    pub(super) fn new(columns: &[Column]) -> Shape {
        let offsets = RowOffsets::new(columns.iter().map(|column| column.size.into()));
        let mut blank = (columns.len() as u16).to_le_bytes().to_vec();
        blank.resize(offsets.var_data_offset(false), 0);
        let is_wanted = |column: &Column| column.is_wanted;
        let nulls = match (columns.iter().position(is_wanted), columns.iter().rposition(is_wanted)) {
            (Some(first), Some(last)) => NULL_BITMAP_OFFSET + first / 8..NULL_BITMAP_OFFSET + last / 8 + 1,
            _ => 0..0,
        };
        let (mut fixed, mut varying) =
            (Vec::from_iter((!nulls.is_empty()).then(|| nulls.clone())), Vec::new());
        for (n, (column, slot)) in columns.iter().zip(&offsets.column_locations).enumerate() {
            match (*slot, fixed.last_mut()) {
                _ if !column.is_wanted => {
                    let (at, mask) = null_bit(n);
                    blank[at] |= mask;
                }
                (ColumnLocation::Var { ordinal }, _) => varying.push(ordinal),
                (ColumnLocation::Fixed { at, len }, Some(before)) if before.end == at => before.end += len,
                (ColumnLocation::Fixed { at, len }, _) => fixed.push(at..at + len),
            }
        }
        Shape { offsets, nulls, fixed, varying, blank }
    }

    /// Appends the requested parts of a row. Returns `None` if the row is damaged.
    #[inline]
    pub(super) fn pack(&self, row: &[u8], out: &mut Vec<u8>) -> Option<()> {
        self.fixed.iter().for_each(|place| out.extend_from_slice(&row[place.clone()]));
        for ordinal in &self.varying {
            put_byte_string(out, self.offsets.var_column_bytes(row, *ordinal, false)?);
        }
        Some(())
    }

    /// Reads a packed row and appends it in the table's row format.
    #[inline]
    pub(super) fn unpack(&self, r: &mut Reader<'_>, out: &mut Vec<u8>) -> Result<(), DecodeError> {
        let start = out.len();
        out.extend_from_slice(&self.blank);
        let row = &mut out[start..];
        for place in &self.fixed {
            row[place.clone()].copy_from_slice(r.bytes(place.len())?);
        }
        self.nulls.clone().for_each(|at| row[at] |= self.blank[at]);
        for (n, ordinal) in self.varying.iter().enumerate() {
            out.extend_from_slice(r.byte_string(PAGE_SIZE, "length of a value")?);
            // The unrequested columns that follow are empty, so they share this column's end offset.
            let end = ((out.len() - start - self.blank.len()) as u16).to_le_bytes();
            let (ends, _) =
                out[start..][self.offsets.end_offsets_start..self.blank.len()].as_chunks_mut::<END>();
            let next = self.varying.get(n + 1).copied().unwrap_or(ends.len());
            ends[*ordinal..next].fill(end);
        }
        Ok(())
    }
}
