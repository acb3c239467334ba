//! The entries of a sort in memory. Each is a record: the length of the key as a `u32`, the key, and the payload.

use std::cmp::Ordering;

use sextant_values::{SqlError, SqlResult};

/// The number of bytes before the key of a record.
const KEY_START: usize = size_of::<u32>();
const PREFIX_BYTES: usize = size_of::<u128>();

/// The first bytes of a key, padded with zeros. They decide most comparisons.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Prefix(u64, u64);

impl Prefix {
    #[inline]
    pub(super) fn of(key: &[u8]) -> Prefix {
        let (mut bytes, len) = ([0; PREFIX_BYTES], key.len().min(PREFIX_BYTES));
        bytes[..len].copy_from_slice(&key[..len]);
        let number = u128::from_be_bytes(bytes);
        Prefix((number >> 64) as u64, number as u64)
    }
}

/// The place of a record in the buffer.
#[derive(Clone, Copy)]
struct Entry {
    prefix: Prefix,
    start: usize,
    key_len: u32,
    len: u32,
}

impl Entry {
    fn record<'b>(&self, bytes: &'b [u8]) -> &'b [u8] {
        &bytes[self.start..][..self.len as usize]
    }

    /// Orders two entries with equal prefixes by their keys, and then by their arrival.
    fn order_of_rest(&self, other: &Entry, bytes: &[u8]) -> Ordering {
        let rest = |entry: &Entry| &bytes[entry.start + KEY_START..][PREFIX_BYTES..entry.key_len as usize];
        let keys = match self.key_len.min(other.key_len) as usize > PREFIX_BYTES {
            true => rest(self).cmp(rest(other)),
            false => self.key_len.cmp(&other.key_len),
        };
        keys.then(self.start.cmp(&other.start))
    }
}

/// A list of records in one buffer.
#[derive(Default)]
pub(super) struct Records {
    bytes: Vec<u8>,
    entries: Vec<Entry>,
}

impl Records {
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the memory in use, in bytes.
    pub(super) fn held(&self) -> usize {
        self.bytes.len() + size_of_val(&self.entries[..])
    }

    #[inline]
    pub(super) fn get(&self, n: usize) -> Option<&[u8]> {
        self.entries.get(n).map(|entry| entry.record(&self.bytes))
    }

    /// Adds a record whose payload `encode` appends, and returns the memory that it takes. The records will take about `limit` bytes at most.
    #[inline]
    pub(super) fn push(&mut self, key: &[u8], encode: impl FnOnce(&mut Vec<u8>), limit: usize) -> usize {
        let start = self.bytes.len();
        let last = self.entries.last().map_or(0, |last| last.len as usize);
        if self.entries.len() == self.entries.capacity() || self.bytes.capacity() - start < 2 * last {
            self.grow(limit);
        }
        self.bytes.extend_from_slice(&(key.len() as u32).to_le_bytes());
        self.bytes.extend_from_slice(key);
        encode(&mut self.bytes);
        let len = self.bytes.len() - start;
        self.entries.push(Entry {
            prefix: Prefix::of(key),
            start,
            key_len: key.len() as u32,
            len: len as u32,
        });
        len + size_of::<Entry>()
    }

    /// Makes room for more records. The buffers double, but not far beyond `limit`.
    #[cold]
    fn grow(&mut self, limit: usize) {
        let (held, free) = (self.held().max(1), limit.saturating_sub(self.held()));
        let eighths = (free.min(held) * 8 / held).max(1);
        self.entries.reserve_exact(self.entries.len() * eighths / 8 + 4);
        self.bytes.reserve_exact(self.bytes.len() * eighths / 8 + 64);
    }

    /// Removes all records. The buffers are kept unless they are larger than `limit`.
    pub(super) fn clear(&mut self, limit: usize) {
        self.bytes.clear();
        self.bytes.shrink_to(limit);
        self.entries.clear();
    }

    /// Sorts the records stably by their keys, and frees all but the first `keep`.
    pub(super) fn sort_and_truncate(&mut self, keep: usize) {
        let Records { bytes, entries } = self;
        entries.sort_unstable_by(|a, b| a.prefix.cmp(&b.prefix).then_with(|| a.order_of_rest(b, bytes)));
        if entries.len() > keep {
            entries.truncate(keep);
            let mut kept = Vec::with_capacity(entries.iter().map(|entry| entry.len as usize).sum());
            for entry in entries {
                let record = entry.record(bytes);
                entry.start = kept.len();
                kept.extend_from_slice(record);
            }
            *bytes = kept;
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
