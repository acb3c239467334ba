//! Excerpts: what a scan wants of a leaf of a table, cut out by the storage node that has the page. They are all that storage knows of
//! what lies in pages.
//!
//! | file | idea |
//! | --- | --- |
//! | `selection` | which columns and rows are wanted |
//! | `shape` | where columns lie in a row; a row without those that nobody wants, and back |
//! | `cut` | from a page to its excerpt |
//!
//! Storage cannot know which version of a row a snapshot sees. It takes the newest ones and says who wrote them, those that it leaves out
//! included: an excerpt is for a reader that sees all of these transactions. Any other reads the page.
//!
//! ```text
//! 0..8    page LSN, u64 LE (as all numbers)
//! 8..16   root page of the tree
//! 16..32  the first row id that belongs to the leaf, and the first that does not
//! 32..34  bytes of rows, u16
//! 34..    rows: varint (id less the one before, or the leaf's first) << 1 | whole; a whole one is a byte string, another as in `shape`
//! ..      the writers, u64 each; one may be named again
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

pub use cut::Cutter;
pub use selection::{Column, Selection, Test};

/// Row ids are less. Behind them a table's tree has its large values.
pub const ROWS_END: u64 = 1 << 63;

/// The least row id whose key is not less than this one; [`ROWS_END`] if there is none.
#[must_use]
pub fn row_from(key: &[u8]) -> u64 {
    let mut raw = [0; 8];
    let len = key.len().min(raw.len());
    raw[..len].copy_from_slice(&key[..len]);
    u64::from_be_bytes(raw).saturating_add(u64::from(key.len() > len)).min(ROWS_END)
}

/// See the module.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Excerpt {
    /// The page's.
    pub lsn: Lsn,
    /// The tree that the leaf is of.
    pub root: PageId,
    /// The rows that belong to the leaf.
    pub ids: Range<u64>,
    rows: Bytes,
    writers: Bytes,
}

impl Excerpt {
    /// Reads what [`Cutter::cut`] made.
    pub fn decode(bytes: &Bytes) -> Result<Excerpt, DecodeError> {
        let mut r = Reader::new(bytes);
        let (lsn, root, ids) = (Lsn(r.u64()?), PageId(r.u64()?), r.u64()?..r.u64()?);
        let len = r.u16()?.into();
        let rows = bytes.slice_ref(r.bytes(len)?);
        let writers = bytes.slice(bytes.len() - r.remaining()..);
        if bytes.len() > PAGE_SIZE || !writers.len().is_multiple_of(size_of::<u64>()) {
            return Err(DecodeError::OutOfRange { what: "length of an excerpt" });
        }
        Ok(Excerpt { lsn, root, ids, rows, writers })
    }

    /// About the bytes that it took to send.
    #[must_use]
    pub fn size(&self) -> usize {
        self.rows.len() + self.writers.len()
    }

    /// The transactions that wrote the newest versions of the leaf's rows.
    pub fn writers(&self) -> impl Iterator<Item = u64> {
        self.writers.as_chunks().0.iter().map(|raw| u64::from_le_bytes(*raw))
    }

    /// Appends its rows to `out` as a table keeps them, with NULL in columns that are not wanted, and tells the id and place of each.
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
