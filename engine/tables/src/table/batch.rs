//! A batch of rows or index entries in one arena, which avoids an allocation per row.

use std::ops::Range;

use super::RowId;

#[derive(Debug, Clone, Copy)]
pub(super) struct Entry {
    row: RowId,
    start: usize,
    end: usize,
}

/// A batch of row ids in scan order, each with its row's bytes or its index key.
#[derive(Debug, Default)]
pub struct RowBatch {
    entries: Vec<Entry>,
    bytes: Vec<u8>,
}

impl RowBatch {
    #[must_use]
    pub fn new() -> RowBatch {
        RowBatch::default()
    }

    /// Removes all rows but keeps the allocated memory.
    pub fn clear(&mut self) {
        self.entries.clear();
        self.bytes.clear();
    }

    #[inline]
    #[must_use]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    #[inline]
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns the id and bytes of the `n`-th row. Panics if `n >= len()`.
    #[inline]
    #[must_use]
    pub fn get(&self, n: usize) -> (RowId, &[u8]) {
        let entry = self.entries[n];
        (entry.row, &self.bytes[entry.start..entry.end])
    }

    /// Returns the id of the `n`-th row, or `None` if `n` is out of range.
    #[must_use]
    #[inline]
    pub fn id(&self, n: usize) -> Option<RowId> {
        self.entries.get(n).map(|entry| entry.row)
    }

    /// Iterates over the id and bytes of each row.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = (RowId, &[u8])> {
        (0..self.len()).map(|n| self.get(n))
    }

    /// Returns the number of bytes in the arena.
    pub(super) fn arena_len(&self) -> usize {
        self.bytes.len()
    }

    /// Returns the arena, so that the caller can append data that contains rows.
    pub(super) fn arena(&mut self) -> &mut Vec<u8> {
        &mut self.bytes
    }

    /// Splits the batch into its mutable entry list and its arena, to register rows that are already in the arena.
    pub(super) fn parts(&mut self) -> (Entries<'_>, &[u8]) {
        (Entries(&mut self.entries), &self.bytes)
    }

    /// Splits the batch into its entry list and its arena, both mutable.
    pub(super) fn parts_mut(&mut self) -> (Entries<'_>, &mut Vec<u8>) {
        (Entries(&mut self.entries), &mut self.bytes)
    }

    pub(super) fn push(&mut self, row: RowId, bytes: &[u8]) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(bytes);
        let end = self.bytes.len();
        self.entries.push(Entry { row, start, end });
    }

    /// Replaces the bytes of the `n`-th row.
    pub(super) fn replace(&mut self, n: usize, bytes: &[u8]) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(bytes);
        let end = self.bytes.len();
        let row = self.entries[n].row;
        self.entries[n] = Entry { row, start, end };
    }

    /// Removes the rows at the positions in `gone`, which must be sorted.
    pub(super) fn remove(&mut self, gone: &[usize]) {
        let mut n = 0;
        self.entries.retain(|_| {
            n += 1;
            gone.binary_search(&(n - 1)).is_err()
        });
    }
}

/// The entry list of a batch, for registering rows whose bytes are already in its arena.
pub(super) struct Entries<'a>(&'a mut Vec<Entry>);

impl Entries<'_> {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn push(&mut self, row: RowId, place: Range<usize>) {
        self.0.push(Entry { row, start: place.start, end: place.end });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_can_be_replaced_and_removed() {
        let mut batch = RowBatch::new();
        for n in 0..4 {
            batch.push(RowId(n), &[n as u8; 3]);
        }
        batch.replace(2, b"other");
        batch.remove(&[0, 3]);
        let rows: Vec<_> = batch.iter().collect();
        assert_eq!(rows, vec![(RowId(1), &[1u8; 3][..]), (RowId(2), &b"other"[..])]);
        batch.clear();
        assert!(batch.is_empty());
    }
}
