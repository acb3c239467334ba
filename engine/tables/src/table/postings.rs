//! Posting lists: the ids of the rows that have one index key, in ascending order.

use std::ops::Bound;

use sextant_pages::btree::Direction;

use super::{Index, IndexScan, RowBatch, RowId, Table};
use crate::txn::{Snapshot, TxnError};

/// A cursor over the posting list of one key, which reads one leaf at a time. As in [`IndexScan`], entries may be stale.
pub struct PostingCursor {
    key: Vec<u8>,
    rows: RowBatch,
    /// The number of entries of `rows` already skipped.
    at: usize,
    /// The first row id that has not been read, or `None` if the whole list has been read.
    unread: Option<RowId>,
    /// Whether a seek has reached the unread part of the list.
    needs_read: bool,
}

/// The result of [`PostingCursor::seek`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SeekResult {
    /// The first row at or after the requested id.
    Row(RowId),
    /// The list has no further rows.
    End,
    /// [`PostingCursor::read`] must be called before the answer is known.
    Unread,
}

impl PostingCursor {
    /// Creates a cursor over the rows that have `key`.
    #[must_use]
    pub fn new(key: Vec<u8>) -> PostingCursor {
        PostingCursor { key, rows: RowBatch::new(), at: 0, unread: Some(RowId(0)), needs_read: true }
    }

    /// Returns the first row at or after `from`. The cursor never moves backward.
    pub fn seek(&mut self, from: RowId) -> SeekResult {
        let is_before = |n: usize| self.rows.id(n).is_some_and(|row| row < from);
        // The target is usually among the next few entries, so try those before a binary search.
        let mut low = self.at;
        while low < self.at + 8 && is_before(low) {
            low += 1;
        }
        if is_before(low) {
            let mut high = self.rows.len();
            while low < high {
                let middle = low.midpoint(high);
                if is_before(middle) { low = middle + 1 } else { high = middle }
            }
        }
        self.at = low;
        match (self.rows.id(low), self.unread) {
            (Some(row), _) => SeekResult::Row(row),
            (None, None) => SeekResult::End,
            (None, Some(unread)) => {
                self.unread = Some(unread.max(from));
                self.needs_read = true;
                SeekResult::Unread
            }
        }
    }

    /// Reads the next leaf that has entries for the key.
    pub async fn read(&mut self, snapshot: &Snapshot, index: &Index, table: &Table) -> Result<(), TxnError> {
        self.needs_read = false;
        let Some(unread) = self.unread.take() else { return Ok(()) };
        let mut start = self.key.clone();
        start.extend_from_slice(&unread.0.to_be_bytes());
        let end = Bound::Included(self.key.clone());
        let mut scan = IndexScan::new(snapshot, index, Bound::Included(start), end, Direction::Forward);
        scan.continue_earlier_scan(table);
        self.at = 0;
        while scan.next_batch(table, &mut self.rows).await? {
            if let Some(last) = self.rows.len().checked_sub(1).and_then(|last| self.rows.id(last)) {
                self.unread = (!scan.is_done()).then_some(RowId(last.0 + 1));
                break;
            }
        }
        Ok(())
    }

    /// Whether [`PostingCursor::read`] must be called before the cursor can advance.
    #[must_use]
    pub fn needs_read(&self) -> bool {
        self.needs_read
    }

    /// Estimates the number of rows with the key, in a table with `ids` row ids. Call this after the first [`PostingCursor::read`],
    /// which shows how dense the entries are.
    #[must_use]
    pub fn estimate_row_count(&self, ids: u64) -> u64 {
        let read = self.rows.len() as u64;
        match self.unread {
            None => read,
            Some(RowId(next)) => read.saturating_mul(ids) / next.max(1),
        }
    }
}
