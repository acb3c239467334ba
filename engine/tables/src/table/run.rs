//! Bulk insertion of sorted entries into a B+tree, and the buffer of index keys that await it.

use std::cmp::Ordering;

use sextant_pages::btree::{RunEntry, RunFilter, Tree, max_run_log_bytes};
use sextant_pages::buffer::BufferPool;
use sextant_pages::mtr::MiniTxn;
use sextant_pages::space;
use sextant_redo::PAGE_SIZE;

use super::index::split_entry;
use super::long_key::{ROW_ID_BYTES, shorten_in_place};
use super::pacing::keep_pace;
use super::{Index, RowId, Table};
use crate::txn::{KeyRange, Transaction, TxnError};
use crate::yielding;

/// A bulk insertion that may log more than this many bytes may need several new pages, so it first prefetches
/// pages from the free list.
const FEW_PAGES: u64 = 2 * PAGE_SIZE as u64;
/// The number of entries passed to the tree at a time.
pub(super) const AT_ONCE: usize = 4096;
/// The maximum number of keys sorted without yielding.
const SORTED_AT_ONCE: usize = 8192;

/// The log bytes to reserve for each step of a run. Measuring a run takes longer than a step that inserts a few entries, so a
/// result is kept until half of the entries are done.
#[derive(Default)]
pub(super) struct StepSize {
    log: u64,
    measured_entries: usize,
}

impl StepSize {
    /// Prefetches the free pages that the next step may need, and returns the log bytes to reserve for it.
    pub(super) async fn prepare(
        &mut self,
        pool: &BufferPool,
        rest: &[RunEntry<'_>],
    ) -> Result<u64, TxnError> {
        if self.measured_entries == 0 || 2 * rest.len() <= self.measured_entries {
            *self = StepSize { log: max_run_log_bytes(rest), measured_entries: rest.len() };
        }
        if self.log > FEW_PAGES {
            space::prefetch_free_pages(pool, (self.log / PAGE_SIZE as u64) as usize + 1).await?;
        }
        Ok(self.log)
    }
}

/// Inserts new entries, given in ascending order. Entries for the same leaf are inserted together.
pub(super) async fn put_run(pool: &BufferPool, tree: &Tree, run: &[RunEntry<'_>]) -> Result<(), TxnError> {
    let (mut rest, mut size) = (run, StepSize::default());
    while !rest.is_empty() {
        yielding::yield_if_due().await;
        let log = size.prepare(pool, rest).await?;
        let step = |mtr: &mut MiniTxn<'_>| tree.insert_sorted(mtr, rest, &mut RunFilter::New);
        let done = pool.write_with_reservation(log, step).await?.0;
        rest = &rest[done..];
        keep_pace(pool).await?;
    }
    Ok(())
}

/// Inserts sorted entries into a unique index. Returns the positions of the entries that were skipped because another row has, or
/// may have, the same key.
async fn put_unique_run(
    pool: &BufferPool,
    tree: &Tree,
    run: &[RunEntry<'_>],
) -> Result<Vec<usize>, TxnError> {
    let (mut at, mut refused, mut size) = (0, Vec::new(), StepSize::default());
    while at < run.len() {
        yielding::yield_if_due().await;
        let rest = &run[at..];
        let log = size.prepare(pool, rest).await?;
        let mut here = Vec::new();
        let step = |mtr: &mut MiniTxn<'_>| {
            here.clear();
            tree.insert_sorted(mtr, rest, &mut RunFilter::Alone(ROW_ID_BYTES, &mut here))
        };
        let done = pool.write_with_reservation(log, step).await?.0;
        refused.extend(here.iter().map(|n| at + n));
        at += done;
    }
    Ok(refused)
}

/// The location of an entry in the key buffer.
#[derive(Debug, Clone, Copy)]
struct Place {
    /// The entry's first eight bytes, which decide most comparisons.
    head: u64,
    at: u32,
    len: u16,
    distinct: bool,
}

impl Place {
    fn entry<'b>(&self, bytes: &'b [u8]) -> &'b [u8] {
        let at = self.at as usize;
        &bytes[at..at + usize::from(self.len)]
    }

    fn order(&self, other: &Place, bytes: &[u8]) -> Ordering {
        self.head.cmp(&other.head).then_with(|| self.entry(bytes).cmp(other.entry(bytes)))
    }
}

/// A buffer of new rows' keys, to be inserted into an index in bulk.
#[derive(Debug, Default)]
pub struct KeyBuffer {
    /// The concatenated entries.
    bytes: Vec<u8>,
    places: Vec<Place>,
    /// The length of the longest pushed key, before it was shortened.
    longest_key: usize,
}

impl KeyBuffer {
    /// The maximum size of the buffer, in bytes.
    pub const BYTES_MAX: usize = 1 << 30;

    /// Returns the size at which the buffers of one statement are full, if its settings allow `memory` bytes. A buffer doubles as it
    /// grows, so it stops at half of what the memory limits leave to one operator.
    #[must_use]
    pub fn full_size(memory: usize) -> usize {
        memory.min(Self::BYTES_MAX).min(sextant_resources::operator_limit() / 2)
    }

    /// Adds a key for a row. `write` appends the key to the buffer and returns whether a unique index must check it for
    /// duplicates. Nothing is added if `write` returns `None` or fails.
    pub fn push<E>(
        &mut self,
        RowId(row): RowId,
        write: impl FnOnce(&mut Vec<u8>) -> Result<Option<bool>, E>,
    ) -> Result<(), E> {
        let at = self.bytes.len();
        let written = write(&mut self.bytes);
        let Ok(Some(distinct)) = written else {
            self.bytes.truncate(at);
            return written.map(drop);
        };
        self.longest_key = self.longest_key.max(self.bytes.len() - at);
        shorten_in_place(&mut self.bytes, at);
        self.bytes.extend_from_slice(&row.to_be_bytes());
        self.end(at, distinct);
        Ok(())
    }

    /// Adds a row's stored key.
    pub(super) fn add(&mut self, RowId(row): RowId, key: &[u8], distinct: bool) {
        let at = self.bytes.len();
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(&row.to_be_bytes());
        self.end(at, distinct);
    }

    /// Adds a complete entry, which is a key followed by its row id.
    pub(super) fn add_entry(&mut self, entry: &[u8], distinct: bool) {
        let at = self.bytes.len();
        self.bytes.extend_from_slice(entry);
        self.end(at, distinct);
    }

    fn end(&mut self, at: usize, distinct: bool) {
        let entry = &self.bytes[at..];
        let mut head = [0; 8];
        let len = entry.len().min(8);
        head[..len].copy_from_slice(&entry[..len]);
        let len = entry.len() as u16;
        self.places.push(Place { head: u64::from_be_bytes(head), at: at as u32, len, distinct });
    }

    /// Returns the memory in use, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        self.bytes.len() + self.places.len() * size_of::<Place>()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    fn entry(&self, place: &Place) -> &[u8] {
        place.entry(&self.bytes)
    }

    /// Iterates over the entries in their current order, each with whether it needs a unique check.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&[u8], bool)> {
        self.places.iter().map(|place| (self.entry(place), place.distinct))
    }

    /// Whether the entries are already sorted.
    pub(super) fn is_sorted(&self) -> bool {
        self.places.is_sorted_by(|a, b| a.order(b, &self.bytes).is_le())
    }

    /// Sorts the entries in pieces, yielding between them.
    pub(super) async fn sort(&mut self) {
        if self.is_sorted() {
            return;
        }
        let KeyBuffer { bytes, places, .. } = self;
        let bytes = &bytes[..];
        sort_in_pieces(places, |a: &Place, b: &Place| a.order(b, bytes)).await;
    }
}

/// Sorts in pieces, yielding between them.
pub(super) async fn sort_in_pieces<T>(items: &mut [T], order: impl Fn(&T, &T) -> Ordering + Copy) {
    let mut parts = vec![items];
    while let Some(part) = parts.pop() {
        yielding::yield_if_due().await;
        if part.len() <= SORTED_AT_ONCE {
            part.sort_unstable_by(order);
            continue;
        }
        let (below, _, above) = part.select_nth_unstable_by(part.len() / 2, order);
        parts.extend([above, below]);
    }
}

impl Index {
    /// Inserts the keys of rows that were just inserted or updated, in index order. Returns, in row order, the keys of a unique index that conflict or
    /// may conflict with other rows. The caller must insert those individually ([`Index::insert`]).
    pub async fn insert_all(
        &self,
        txn: &mut Transaction,
        table: &Table,
        mut keys: KeyBuffer,
    ) -> Result<Vec<(RowId, Vec<u8>)>, TxnError> {
        table.check_key_length(keys.longest_key)?;
        keys.sort().await;
        let (pool, mut left) = (table.system.pool(), Vec::new());
        for part in keys.places.chunks(AT_ONCE) {
            if table.coordinates_with_purge(txn) {
                for place in part {
                    let Some((key, row)) = split_entry(keys.entry(place)) else { continue };
                    self.before_insertion(txn, table, key, row).await?;
                }
            }
            let entries = |distinct: bool| -> Vec<RunEntry<'_>> {
                let meant = part.iter().filter(|place| (self.unique && place.distinct) == distinct);
                meant.map(|place| (keys.entry(place), &[][..])).collect()
            };
            put_run(pool, &self.tree, &entries(false)).await?;
            let alone = entries(true);
            if !alone.is_empty() {
                let _running = table.system.runs.begin();
                let refused = put_unique_run(pool, &self.tree, &alone).await?;
                left.extend(
                    refused
                        .iter()
                        .filter_map(|n| split_entry(alone[*n].0))
                        .map(|(key, row)| (row, key.to_vec())),
                );
            }
            if txn.is_tracked() {
                for place in part {
                    txn.record_write(self.oid, || KeyRange::key(keys.entry(place)))?;
                }
            }
        }
        left.sort_unstable_by_key(|(row, _)| *row);
        Ok(left)
    }
}
