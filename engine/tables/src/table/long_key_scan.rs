//! Restores the whole keys and the order of long index entries (`long_key`) during a scan.
//!
//! A *group* is the entries that share their first [`PREFIX_BYTES`] bytes. A scan reads a group to its end, computes the keys from
//! the visible rows, and returns those within its bounds in order. Most groups have one entry.

use std::collections::VecDeque;
use std::ops::{Bound, RangeBounds};

use sextant_pages::btree::Direction;
use sextant_pages::buffer::StorageError;
use sextant_values::row::has_large_values;
use sextant_values::{SqlError, SqlResult};

use super::index::{entry_key, split_entry};
use super::long_key::{PREFIX_BYTES, ROW_ID_BYTES, stored_key};
use super::{Index, KeyExtractor, RowBatch, Table};
use crate::spill::{Budget, Payload, SortedReader, Sorter};
use crate::txn::{Snapshot, TxnError};

/// The memory in which a group is sorted before it spills to disk.
const SORT_BYTES: usize = 1 << 20;
/// The size at which a batch of restored keys ends.
const BATCH_BYTES: usize = 64 << 10;

/// A lower and an upper bound of entries with whole keys.
pub(super) type EntryBounds = (Bound<Vec<u8>>, Bound<Vec<u8>>);

/// Whether a batch of stored entries has one that belongs to a group.
#[inline]
pub(super) fn has_long_entry(entries: &RowBatch) -> bool {
    let is_long = |key_bytes: usize| key_bytes + ROW_ID_BYTES >= PREFIX_BYTES;
    is_long(entries.arena_len()) && entries.iter().any(|(_, key)| is_long(key.len()))
}

struct NoPayload;

impl Payload for NoPayload {
    fn held(&self) -> usize {
        0
    }

    fn encode(&self, _: &mut Vec<u8>) {}

    fn decode(_: &[u8]) -> SqlResult<NoPayload> {
        Ok(NoPayload)
    }
}

/// Turns stored entries, in the order of the tree, into entries with whole keys in the order of the index.
pub(super) struct KeyRestorer {
    pub(super) bounds: EntryBounds,
    direction: Direction,
    /// The stored entries that have not been examined.
    input: VecDeque<Vec<u8>>,
    /// The prefix of the current group. The sorter holds only the rest of each entry.
    prefix: Vec<u8>,
    collecting: Option<Sorter<NoPayload>>,
    sorted: Option<SortedReader<NoPayload>>,
}

impl KeyRestorer {
    pub(super) fn new(bounds: EntryBounds, direction: Direction) -> Box<KeyRestorer> {
        let (input, prefix) = (VecDeque::new(), Vec::new());
        Box::new(KeyRestorer { bounds, direction, input, prefix, collecting: None, sorted: None })
    }

    /// Whether the next entries of the tree are needed to make progress.
    pub(super) fn needs_input(&self) -> bool {
        self.input.is_empty() && self.sorted.is_none()
    }

    /// Whether no entry is held back.
    pub(super) fn is_empty(&self) -> bool {
        self.needs_input() && self.collecting.is_none()
    }

    /// Takes the stored entries in `batch`, and replaces them with those whose turn has come, which may be none. `is_last` tells
    /// that no stored entries follow.
    pub(super) async fn exchange(
        &mut self,
        table: &Table,
        (index, snapshot): &(Index, Snapshot),
        batch: &mut RowBatch,
        is_last: bool,
    ) -> Result<(), TxnError> {
        self.input.extend(batch.iter().map(|(row, key)| entry_key(key, row)));
        batch.clear();
        while batch.arena_len() < BATCH_BYTES {
            if let Some(sorted) = &mut self.sorted {
                match sorted.next().await.map_err(temp_file_error)? {
                    Some((rest, _)) => push(batch, &[&self.prefix[..], &self.oriented(rest)[..]].concat()),
                    None => self.sorted = None,
                }
                continue;
            }
            let has_ended = self.input.front().map_or(is_last, |next| !next.starts_with(&self.prefix));
            if let Some(group) = self.collecting.take_if(|_| has_ended) {
                self.sorted = Some(group.finish().await.map_err(temp_file_error)?);
                continue;
            }
            let Some(stored) = self.input.pop_front() else { break };
            if stored.len() < PREFIX_BYTES {
                push(batch, &stored);
            } else if let Some(entry) = whole_entry(table, index, snapshot, &stored).await?
                && self.bounds.contains(&entry)
            {
                self.add_to_group(table, entry).await.map_err(temp_file_error)?;
            }
        }
        Ok(())
    }

    async fn add_to_group(&mut self, table: &Table, mut entry: Vec<u8>) -> SqlResult<()> {
        let rest = self.oriented(entry.split_off(PREFIX_BYTES));
        self.prefix = entry;
        let new = || Sorter::new(Budget::new(&table.system.spill, SORT_BYTES), usize::MAX);
        let group = self.collecting.get_or_insert_with(new);
        if group.push(rest, NoPayload) {
            group.prune_or_spill().await?;
        }
        Ok(())
    }

    /// Converts to or from the sorter's order. Inverted bits reverse the order, because no entry is a prefix of another.
    fn oriented(&self, mut bytes: Vec<u8>) -> Vec<u8> {
        if self.direction == Direction::Backward {
            bytes.iter_mut().for_each(|byte| *byte = !*byte);
        }
        bytes
    }
}

fn push(batch: &mut RowBatch, entry: &[u8]) {
    if let Some((key, row)) = split_entry(entry) {
        batch.push(row, key);
    }
}

/// Returns an entry with its whole key, or `None` if it does not belong to a visible row version.
async fn whole_entry(
    table: &Table,
    index: &Index,
    snapshot: &Snapshot,
    stored: &[u8],
) -> Result<Option<Vec<u8>>, TxnError> {
    let (Some((stored, row)), KeyExtractor::One(key_of)) = (split_entry(stored), &index.key_of) else {
        return Ok(None);
    };
    let mut bytes = Vec::new();
    if !table.get(snapshot, row, &mut bytes).await? {
        return Ok(None);
    }
    if has_large_values(&bytes) {
        bytes = table.inline_large_values(row, &bytes, |n| index.reads.contains(&n)).await?;
    }
    Ok(key_of(&bytes).filter(|key| *stored_key(&key.bytes) == *stored).map(|key| entry_key(&key.bytes, row)))
}

fn temp_file_error(error: SqlError) -> TxnError {
    StorageError::TempFile { sqlstate: error.sqlstate, message: error.message.as_str().into() }.into()
}
