//! Where the columns lie in a plain row (`docs/formats/engine-rows.md`): one that has all of its table's columns, and all values within.
//!
//! Packed, such a row is the bytes of its bitmap and of its columns of fixed size that are wanted, then a byte string for each wanted
//! column of varying size.

use std::ops::Range;

use super::Column;
use crate::PAGE_SIZE;
use crate::codec::{DecodeError, Reader, put_byte_string};

/// Where the bitmap of NULLs begins, behind the number of columns.
const BITMAP: usize = 2;
/// Bytes that say where a value of varying size ends.
const END: usize = 2;

#[derive(Debug, Clone, PartialEq, Eq)]
enum Place {
    Fixed(Range<usize>),
    /// So many others are in front of it.
    Varying(usize),
}

/// See the module.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Shape {
    places: Vec<Place>,
    /// Where the ends of values of varying size are noted. These values lie behind that.
    ends: Range<usize>,
    /// What is wanted: of the bitmap; of it and the columns of fixed size; of the others.
    nulls: Range<usize>,
    fixed: Vec<Range<usize>>,
    varying: Vec<usize>,
    /// A row with NULL in all columns that are not wanted, and zero bytes in the others.
    blank: Vec<u8>,
}

impl Shape {
    pub(super) fn new(columns: &[Column]) -> Shape {
        let mut blank = (columns.len() as u16).to_le_bytes().to_vec();
        blank.resize(BITMAP + columns.len().div_ceil(8), 0);
        let is_wanted = |column: &Column| column.is_wanted;
        let nulls = match (columns.iter().position(is_wanted), columns.iter().rposition(is_wanted)) {
            (Some(first), Some(last)) => BITMAP + first / 8..BITMAP + last / 8 + 1,
            _ => 0..0,
        };
        let mut fixed = Vec::from_iter((!nulls.is_empty()).then(|| nulls.clone()));
        let (mut places, mut varying, mut ordinal) = (Vec::new(), Vec::new(), 0);
        for (n, column) in columns.iter().enumerate() {
            blank[BITMAP + n / 8] |= u8::from(!column.is_wanted) << (n % 8);
            if column.size == 0 {
                places.push(Place::Varying(ordinal));
                varying.extend(column.is_wanted.then_some(ordinal));
                ordinal += 1;
                continue;
            }
            let place = blank.len()..blank.len() + usize::from(column.size);
            blank.resize(place.end, 0);
            match fixed.last_mut() {
                _ if !column.is_wanted => {}
                Some(before) if before.end == place.start => before.end = place.end,
                _ => fixed.push(place.clone()),
            }
            places.push(Place::Fixed(place));
        }
        let ends = blank.len()..blank.len() + END * ordinal;
        blank.resize(ends.end, 0);
        Shape { places, ends, nulls, fixed, varying, blank }
    }

    /// Whether a row is plain. What follows is asked of such alone.
    #[inline]
    pub(super) fn fits(&self, row: &[u8]) -> bool {
        row.len() >= self.blank.len() && row[..BITMAP] == self.blank[..BITMAP]
    }

    #[inline]
    pub(super) fn is_null(row: &[u8], column: usize) -> bool {
        row[BITMAP + column / 8] & 1 << (column % 8) != 0
    }

    /// A column's bytes; `None` if the row is damaged.
    #[inline]
    pub(super) fn value<'r>(&self, row: &'r [u8], column: usize) -> Option<&'r [u8]> {
        match &self.places[column] {
            Place::Fixed(place) => row.get(place.clone()),
            Place::Varying(ordinal) => self.varying_value(row, *ordinal),
        }
    }

    #[inline]
    fn varying_value<'r>(&self, row: &'r [u8], ordinal: usize) -> Option<&'r [u8]> {
        let (ends, _) = row[self.ends.clone()].as_chunks::<END>();
        let end = |n: usize| usize::from(u16::from_le_bytes(ends[n]));
        row[self.ends.end..].get(ordinal.checked_sub(1).map_or(0, end)..end(ordinal))
    }

    /// Appends what is wanted of a row; `None` if it is damaged.
    #[inline]
    pub(super) fn pack(&self, row: &[u8], out: &mut Vec<u8>) -> Option<()> {
        self.fixed.iter().for_each(|place| out.extend_from_slice(&row[place.clone()]));
        for ordinal in &self.varying {
            put_byte_string(out, self.varying_value(row, *ordinal)?);
        }
        Some(())
    }

    /// Appends the row of which that was taken.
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
            // Those that are not wanted behind it are empty: they end where it does.
            let end = ((out.len() - start - self.ends.end) as u16).to_le_bytes();
            let (ends, _) = out[start..][self.ends.clone()].as_chunks_mut::<END>();
            let next = self.varying.get(n + 1).copied().unwrap_or(ends.len());
            ends[*ordinal..next].fill(end);
        }
        Ok(())
    }
}
