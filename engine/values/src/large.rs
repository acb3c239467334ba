//! Out-of-line storage for values too large for their row, like TOAST. The row holds a pointer with each value's length and
//! location. In memory, fetched values are appended to the row.
//!
//! ```text
//! row       the row, with its large columns empty; a header flag marks that the rest follows (`row`)
//! values    the values that are compressed in the row; in memory, also those that were fetched
//! pointers  18 bytes per large column, in column order: u16 column, u32 length, u32 number, u64 writer, LE
//!           (writer 0: the value was fetched, and `number` is its offset from the row's first byte)
//! u16 LE    the number of pointers
//! ```

mod deferred;
mod source;
pub mod stub;

use std::ops::Range;

pub use deferred::{Deferral, DeferredValue, is_deferred, whole_value};
pub use source::{ByteSource, Compression, LargeSource};

/// The size in bytes of the pointer that a row holds for each out-of-line value.
pub const POINTER_BYTES: usize = 18;

/// The maximum size of a column value in bytes, as in PostgreSQL.
pub const MAX_VALUE_BYTES: usize = (1 << 30) - 1;

/// A pointer to an out-of-line value. It identifies the value among all versions of its row, and records its length.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LargeRef {
    /// The ID of the transaction that wrote the value.
    pub writer: u64,
    /// The sequence number of the value among the large values written by that transaction.
    pub number: u32,
    /// The length of the value in bytes.
    pub len: u32,
}

impl LargeRef {
    /// The flag in `number` for a value that is stored as blocks with a directory.
    pub const PACKED: u32 = 1 << 31;
    /// The flag in `writer` for a value that is compressed in its row. The other bits are then its stored size, and `number` is
    /// its offset in the row.
    const INLINE: u64 = 1 << 63;

    /// Whether the value is compressed in its row. Such a pointer is valid only within that version of the row.
    #[must_use]
    pub fn is_inline(self) -> bool {
        self.writer & LargeRef::INLINE != 0
    }

    #[must_use]
    pub fn is_packed(self) -> bool {
        self.is_inline() || self.number & LargeRef::PACKED != 0
    }

    /// Returns the stored bytes of a value that is compressed in `row`. They are empty for any other or an invalid pointer.
    #[must_use]
    pub fn inline_bytes(self, row: &[u8]) -> &[u8] {
        let rest = row.get(self.number as usize..).filter(|_| self.is_inline());
        rest.and_then(|rest| rest.get(..(self.writer & !LargeRef::INLINE) as usize)).unwrap_or_default()
    }
}

impl crate::Datum {
    /// Whether this is an unread value that is [compressed in its row](LargeRef::is_inline).
    #[inline]
    #[must_use]
    pub fn is_compressed_in_row(&self) -> bool {
        matches!(self, crate::Datum::Large(at) if at.is_inline())
    }
}

/// The location of a large column's value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LargeValueLocation {
    /// The value is stored out of line, in the table's B+tree, or is still [compressed in the row](LargeRef::is_inline).
    Elsewhere(LargeRef),
    /// The value was fetched and appended to the row, at this byte range.
    Here(Range<usize>),
}

fn take<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..)?.first_chunk().copied()
}

/// Returns the offset of the row's pointer array, or `None` if the bytes are too short to hold one.
fn places_at(row: &[u8]) -> Option<usize> {
    let count = usize::from(u16::from_le_bytes(*row.last_chunk()?));
    row.len().checked_sub(2 + count * POINTER_BYTES)
}

/// Returns the large columns of a row that has some, with their locations, in column order. Returns `None` if the row is corrupt.
#[must_use]
pub fn large_columns(row: &[u8]) -> Option<Vec<(usize, LargeValueLocation)>> {
    let start = places_at(row)?;
    let entries = row[start..row.len() - 2].chunks_exact(POINTER_BYTES);
    entries
        .map(|entry| {
            let column = usize::from(u16::from_le_bytes(take(entry, 0)?));
            let len = u32::from_le_bytes(take(entry, 2)?);
            let number = u32::from_le_bytes(take(entry, 6)?);
            let writer = u64::from_le_bytes(take(entry, 10)?);
            if writer != 0 {
                return Some((column, LargeValueLocation::Elsewhere(LargeRef { writer, number, len })));
            }
            let end = (number as usize).checked_add(len as usize).filter(|end| *end <= start)?;
            Some((column, LargeValueLocation::Here(number as usize..end)))
        })
        .collect()
}

/// Returns a row's pointers to unfetched out-of-line values, or `None` if the row is corrupt.
#[must_use]
pub fn unfetched_refs(row: &[u8]) -> Option<Vec<LargeRef>> {
    let elsewhere = |(_, place)| match place {
        LargeValueLocation::Elsewhere(at) => (!at.is_inline()).then_some(at),
        LargeValueLocation::Here(_) => None,
    };
    Some(large_columns(row)?.into_iter().filter_map(elsewhere).collect())
}

/// Appends the pointer array and its count. `places` must be in column order.
pub(super) fn put_pointers(places: &[(usize, LargeRef)], out: &mut Vec<u8>) {
    for (column, at) in places {
        put_place(*column, at.writer, at.number, at.len, out);
    }
    out.extend_from_slice(&(places.len() as u16).to_le_bytes());
}

fn put_place(column: usize, writer: u64, number: u32, len: u32, out: &mut Vec<u8>) {
    out.extend_from_slice(&(column as u16).to_le_bytes());
    out.extend_from_slice(&len.to_le_bytes());
    out.extend_from_slice(&number.to_le_bytes());
    out.extend_from_slice(&writer.to_le_bytes());
}

/// A builder that appends fetched out-of-line values to a row.
pub struct LargeValueInliner {
    buffer_mut: Vec<u8>,
    places: Vec<(usize, LargeValueLocation)>,
}

impl LargeValueInliner {
    /// Starts from a row that has large columns. Returns `None` if the row is corrupt.
    #[must_use]
    pub fn new(row: &[u8]) -> Option<LargeValueInliner> {
        let places = large_columns(row)?;
        let bytes = row[..places_at(row)?].to_vec();
        Some(LargeValueInliner { buffer_mut: bytes, places })
    }

    /// Returns the columns whose values have not been fetched yet.
    #[must_use]
    pub fn unfetched_columns(&self) -> Vec<(usize, LargeRef)> {
        let elsewhere = |(column, place): &(usize, LargeValueLocation)| match place {
            LargeValueLocation::Elsewhere(at) => Some((*column, *at)),
            LargeValueLocation::Here(_) => None,
        };
        self.places.iter().filter_map(elsewhere).collect()
    }

    /// Returns the buffer to append a fetched value to. Call [`LargeValueInliner::record_fetched`] afterward to record its column.
    pub fn buffer_mut(&mut self) -> &mut Vec<u8> {
        &mut self.buffer_mut
    }

    /// Records that the bytes from `start` to the end of the buffer are the value of `column`.
    pub fn record_fetched(&mut self, column: usize, start: usize) {
        if let Some((_, place)) = self.places.iter_mut().find(|(c, _)| *c == column) {
            *place = LargeValueLocation::Here(start..self.buffer_mut.len());
        }
    }

    /// Stores the compressed value of a large column in the row. `len` is the value's length before compression.
    pub fn put_compressed(&mut self, column: usize, stored: &[u8], len: usize) {
        if let Some((_, place)) = self.places.iter_mut().find(|(c, _)| *c == column) {
            let (writer, number) = (LargeRef::INLINE | stored.len() as u64, self.buffer_mut.len() as u32);
            *place = LargeValueLocation::Elsewhere(LargeRef { writer, number, len: len as u32 });
            self.buffer_mut.extend_from_slice(stored);
        }
    }

    /// Returns the row with the fetched values and the updated pointers.
    #[must_use]
    pub fn finish(mut self) -> Vec<u8> {
        for (column, place) in &self.places {
            match place {
                LargeValueLocation::Elsewhere(at) => {
                    put_place(*column, at.writer, at.number, at.len, &mut self.buffer_mut)
                }
                LargeValueLocation::Here(range) => {
                    put_place(*column, 0, range.start as u32, range.len() as u32, &mut self.buffer_mut)
                }
            }
        }
        self.buffer_mut.extend_from_slice(&(self.places.len() as u16).to_le_bytes());
        self.buffer_mut
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `LargeValueInliner`")]
pub use self::LargeValueInliner as Filling;
#[deprecated(since = "0.3.0", note = "renamed to `LargeValueLocation`")]
pub use self::LargeValueLocation as Place;
#[deprecated(since = "0.3.0", note = "renamed to `MAX_VALUE_BYTES`")]
pub use self::MAX_VALUE_BYTES as MAX_VALUE;
#[deprecated(since = "0.3.0", note = "renamed to `POINTER_BYTES`")]
pub use self::POINTER_BYTES as PLACE;
#[deprecated(since = "0.3.0", note = "renamed to `large_columns`")]
pub use self::large_columns as places;
#[deprecated(since = "0.3.0", note = "renamed to `unfetched_refs`")]
pub use self::unfetched_refs as refs;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const AT: LargeRef = LargeRef { writer: 9, number: 3, len: 4 };

    #[test]
    fn a_value_is_put_behind_its_row() {
        let mut row = b"row".to_vec();
        let other = LargeRef { number: 4, ..AT };
        put_pointers(&[(2, AT), (7, other)], &mut row);
        assert_eq!(row.len(), 3 + 2 * POINTER_BYTES + 2);
        assert_eq!(unfetched_refs(&row).unwrap(), [AT, other]);
        let mut filling = LargeValueInliner::new(&row).unwrap();
        assert_eq!(filling.unfetched_columns(), [(2, AT), (7, other)]);
        let start = filling.buffer_mut().len();
        filling.buffer_mut().extend_from_slice(b"text");
        filling.record_fetched(7, start);
        let row = filling.finish();
        assert_eq!(
            large_columns(&row).unwrap(),
            [(2, LargeValueLocation::Elsewhere(AT)), (7, LargeValueLocation::Here(3..7))]
        );
        assert_eq!(&row[3..7], b"text");
        let again = LargeValueInliner::new(&row).unwrap();
        assert_eq!(again.unfetched_columns(), [(2, AT)]);
        assert_eq!(again.finish(), row);
    }

    proptest! {
        #[test]
        fn any_bytes_are_read_without_panic(bytes: Vec<u8>) {
            if let Some(places) = large_columns(&bytes) {
                for (_, place) in places {
                    if let LargeValueLocation::Here(range) = place {
                        prop_assert!(bytes.get(range).is_some());
                    }
                }
            }
            if let Some(filling) = LargeValueInliner::new(&bytes) {
                prop_assert!(unfetched_refs(&filling.finish()).is_some());
            }
        }
    }
}
