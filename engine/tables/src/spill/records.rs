//! The entries of a sort in memory. Each is a record: the length of the key as a `u32`, the key, and the payload.

use sextant_values::{SqlError, SqlResult};

use super::key_sort;

/// The size of the length that precedes each record in the buffer.
const HEADER: usize = size_of::<u32>();

/// A list of records in one buffer.
#[derive(Default)]
pub(super) struct Records {
    bytes: Vec<u8>,
    /// The offset of each record in `bytes`.
    offsets: Vec<u64>,
    /// The size of the record that was added last.
    last_len: usize,
}

/// Returns the record that starts at `offset`.
#[inline]
fn record_at(bytes: &[u8], offset: u64) -> &[u8] {
    let (before, rest) = bytes.split_at(offset as usize);
    &rest[..before.last_chunk().map_or(0, |len| u32::from_le_bytes(*len) as usize)]
}

impl Records {
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.offsets.len()
    }

    /// Returns the memory in use, in bytes.
    pub(super) fn held(&self) -> usize {
        self.bytes.len() + size_of_val(&self.offsets[..])
    }

    #[inline]
    pub(super) fn get(&self, n: usize) -> Option<&[u8]> {
        self.offsets.get(n).map(|offset| record_at(&self.bytes, *offset))
    }

    /// Starts to load some records from `n` on into the processor's cache, at every 32nd position. In a loop without branches, the
    /// cache misses overlap.
    #[inline]
    pub(super) fn warm(&self, n: usize) {
        const COUNT: usize = 32;
        if n.is_multiple_of(COUNT) {
            let next = self.offsets.get(n..).unwrap_or_default().iter().take(COUNT);
            std::hint::black_box(next.fold(0, |all, offset| all ^ self.bytes[*offset as usize]));
        }
    }

    /// Adds a record whose payload `encode` appends, and returns the memory that it takes. The records will take about `limit` bytes at most.
    #[inline]
    pub(super) fn push(&mut self, key: &[u8], encode: impl FnOnce(&mut Vec<u8>), limit: usize) -> usize {
        let start = self.bytes.len();
        if self.offsets.len() == self.offsets.capacity() || self.bytes.capacity() - start < 2 * self.last_len
        {
            self.grow(limit);
        }
        // This leaves room for the record's length, and writes that of the key.
        self.bytes.extend_from_slice(&((key.len() as u64) << 32).to_le_bytes());
        self.bytes.extend_from_slice(key);
        encode(&mut self.bytes);
        self.last_len = self.bytes.len() - start;
        self.bytes[start..start + HEADER].copy_from_slice(&((self.last_len - HEADER) as u32).to_le_bytes());
        self.offsets.push((start + HEADER) as u64);
        self.last_len + size_of::<u64>()
    }

    /// Makes room for more records. The buffers double, but not far beyond `limit`.
    #[cold]
    fn grow(&mut self, limit: usize) {
        let (held, free) = (self.held().max(1), limit.saturating_sub(self.held()));
        let eighths = (free.min(held) * 8 / held).max(1);
        self.offsets.reserve_exact(self.offsets.len() * eighths / 8 + 4);
        self.bytes.reserve_exact(self.bytes.len() * eighths / 8 + 64);
    }

    /// Removes all records. The buffers are kept unless they are larger than `limit`.
    pub(super) fn clear(&mut self, limit: usize) {
        self.bytes.clear();
        self.bytes.shrink_to(limit);
        self.offsets.clear();
        self.last_len = 0;
    }

    /// Sorts the records stably by their keys, and removes all but the first `keep`. The buffers keep their room for more.
    pub(super) fn sort_and_truncate(&mut self, keep: usize) {
        let Records { bytes, offsets, .. } = self;
        key_sort::sort(offsets, bytes);
        if offsets.len() > keep {
            offsets.truncate(keep);
            // The records stay in the order of their arrival, which keeps the next sort stable.
            let mut by_position: Vec<(u64, usize)> = offsets.iter().copied().zip(0..).collect();
            by_position.sort_unstable_by_key(|(offset, _)| *offset);
            let mut end = 0;
            for (offset, n) in by_position {
                let (start, len) = (offset as usize - HEADER, HEADER + record_at(bytes, offset).len());
                bytes.copy_within(start..start + len, end);
                offsets[n] = (end + HEADER) as u64;
                end += len;
            }
            bytes.truncate(end);
        }
    }
}

/// Returns the key and the payload of a record.
#[inline]
pub(super) fn split(record: &[u8]) -> SqlResult<(&[u8], &[u8])> {
    let parts = record
        .split_first_chunk()
        .and_then(|(len, rest)| rest.split_at_checked(u32::from_le_bytes(*len) as usize));
    parts.ok_or_else(|| SqlError::corrupt("a temporary file is corrupt"))
}
