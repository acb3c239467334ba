//! Filter and projection pushdown: a storage node reduces a table leaf to the rows and columns that a scan needs. This is the only
//! place where storage interprets page contents.
//!
//! | file | purpose |
//! | --- | --- |
//! | `selection` | the requested columns and predicates |
//! | `shape` | packs a row without its unneeded columns, and unpacks it |
//! | `cut` | filters one page |
//!
//! Storage cannot know which row version a snapshot sees. It uses the newest versions and lists the transactions that wrote them,
//! including those of omitted rows. The result is valid only for a reader that sees all of these transactions; any other reader
//! must read the whole page.
//!
//! ```text
//! 0..8    page LSN, u64 LE (as all numbers)
//! 8..16   root page of the tree
//! 16..32  the first row id that belongs to the leaf, and the first that does not
//! 32..34  bytes of rows, u16
//! 34..    rows: varint (id minus the previous id, or the leaf's first) << 1 | whole; a whole row is a byte string, others are as in `shape`
//! ..      the writing transactions, u64 each, possibly repeated
//! ```

mod cut;
mod selection;
mod shape;
#[cfg(test)]
mod tests;

use std::ops::Range;

use bytes::Bytes;

use crate::codec::{DecodeError, Reader};
use crate::{Lsn, PAGE_SIZE, PageId};

pub use cut::PageFilter;
pub use selection::{Column, Predicate, Selection};

/// The exclusive upper bound of row IDs. A table's B-tree uses the keys from this value up for large
/// out-of-line values.
pub const ROWS_END: u64 = 1 << 63;

/// Returns the smallest row ID whose key is at least `key`, or [`ROWS_END`] if there is none.
#[must_use]
pub fn row_id_lower_bound(key: &[u8]) -> u64 {
    let mut raw = [0; 8];
    let len = key.len().min(raw.len());
    raw[..len].copy_from_slice(&key[..len]);
    u64::from_be_bytes(raw).saturating_add(u64::from(key.len() > len)).min(ROWS_END)
}

/// A table leaf that a storage node has reduced to the requested rows and columns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FilteredPage {
    /// The page LSN of the leaf.
    pub lsn: Lsn,
    /// The root page of the leaf's tree.
    pub root: PageId,
    /// The range of row IDs that the leaf covers.
    pub ids: Range<u64>,
    rows: Bytes,
    writers: Bytes,
}

impl FilteredPage {
    /// Decodes the output of [`PageFilter::apply`].
    pub fn decode(bytes: &Bytes) -> Result<FilteredPage, DecodeError> {
        let mut r = Reader::new(bytes);
        let (lsn, root, ids) = (Lsn(r.u64()?), PageId(r.u64()?), r.u64()?..r.u64()?);
        let len = r.u16()?.into();
        let rows = bytes.slice_ref(r.bytes(len)?);
        let writers = bytes.slice(bytes.len() - r.remaining()..);
        if bytes.len() > PAGE_SIZE || !writers.len().is_multiple_of(size_of::<u64>()) {
            return Err(DecodeError::OutOfRange { what: "filtered page length" });
        }
        Ok(FilteredPage { lsn, root, ids, rows, writers })
    }

    /// Returns the approximate size on the wire, in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        self.rows.len() + self.writers.len()
    }

    /// Iterates over the transactions that wrote the newest versions of the leaf's rows.
    pub fn writer_xids(&self) -> impl Iterator<Item = u64> {
        self.writers.as_chunks().0.iter().map(|raw| u64::from_le_bytes(*raw))
    }

    /// Appends the rows to `out` in the table's row format, with NULL in unrequested columns. Calls `each` with every row's ID and
    /// byte range.
    pub fn unpack(
        &self,
        selection: &Selection,
        out: &mut Vec<u8>,
        mut each: impl FnMut(u64, Range<usize>),
    ) -> Result<(), DecodeError> {
        let (mut r, mut id) = (Reader::new(&self.rows), self.ids.start);
        while !r.is_empty() {
            let (step, start) = (r.varint()?, out.len());
            id = id.saturating_add(step >> 1);
            match step & 1 {
                0 => selection.shape.unpack(&mut r, out)?,
                _ => out.extend_from_slice(r.byte_string(PAGE_SIZE, "length of a row")?),
            }
            each(id, start..out.len());
        }
        Ok(())
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FilteredPage`")]
pub use self::FilteredPage as Excerpt;
#[deprecated(since = "0.3.0", note = "renamed to `PageFilter`")]
pub use self::PageFilter as Cutter;
#[deprecated(since = "0.3.0", note = "renamed to `Predicate`")]
pub use self::Predicate as Test;
#[deprecated(since = "0.3.0", note = "renamed to `row_id_lower_bound`")]
pub use self::row_id_lower_bound as row_from;
