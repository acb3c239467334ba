//! Out-of-line storage for values that are too large for their row, like PostgreSQL's TOAST. They are split into chunks and stored
//! in the table's own tree, after all rows:
//!
//! ```text
//! row id with its top bit set, u64 BE ++ writer u64 BE ++ number u32 BE ++ chunk u32 BE -> bytes
//! ```
//!
//! Dropping or truncating the tree therefore also removes the table's large values. Each row lists its values
//! ([`LargeRef`]).
//!
//! Invariants:
//! - A value is immutable. It is written before the row that references it, under a name that is unique within that row: its
//!   writer's transaction id and a number.
//! - A value stays while a possibly visible version of its row references it, or while its writer is in progress. Otherwise
//!   purge removes it. Like an index entry, an unreferenced value is harmless garbage, so neither a
//!   rollback nor a crash needs to undo anything.

mod chunks;
mod fetched;
mod packed;
mod reader;
mod wide_row;

use std::borrow::Cow;
use std::collections::HashSet;
use std::ops::{Bound, ControlFlow, RangeInclusive};

use sextant_pages::btree::{Direction, Resume, Tree};
use sextant_pages::buffer::{Step, StorageError};
use sextant_values::large;
use sextant_values::large::{DeferredValue, LargeRef, LargeValueInliner};

use self::chunks::{CHUNKS_AT_ONCE, PACKED_CHUNK_BYTES, chunk_bytes};
pub(super) use self::fetched::FetchedValues;
use self::packed::Header;
pub use self::packed::PackedValue;
pub use self::reader::ValueReader;
use super::{Index, RowId, Table};
use crate::txn::{Transaction, TxId, TxnError};
use crate::yielding;

/// The first key of the large values in a table's tree. All smaller keys belong to rows.
const FIRST: u64 = sextant_redo::excerpt::ROWS_END;
/// The maximum size, in bytes, of a value from which an index method computes keys.
pub const MAX_INDEXED_VALUE_BYTES: usize = 256 << 10;
pub(super) const ALL_WRITERS: RangeInclusive<TxId> = TxId(0)..=TxId(u64::MAX);
/// The maximum number of bytes preallocated for a value before any of it is read.
const SET_ASIDE: usize = 1 << 20;

/// Returns the key at which the rows of a table's tree end and the large values begin.
pub(super) fn end_of_rows() -> [u8; 8] {
    FIRST.to_be_bytes()
}

/// Whether a key of a table's tree lies after all rows, in the range of large values.
pub(super) fn is_value(key: &[u8]) -> bool {
    key.first().is_some_and(|first| first & 0x80 != 0)
}

/// Returns the row that owns the chunk with this key.
pub(super) fn row_of_value(key: &[u8]) -> Option<RowId> {
    let row = u64::from_be_bytes(*key.first_chunk()?);
    (row >= FIRST && key.len() == KEY).then_some(RowId(row & !FIRST))
}

const KEY: usize = 24;

fn chunk_key(row: RowId, writer: u64, number: u32, chunk: u32) -> [u8; KEY] {
    let mut key = [0; KEY];
    key[..8].copy_from_slice(&(row.0 | FIRST).to_be_bytes());
    key[8..16].copy_from_slice(&writer.to_be_bytes());
    key[16..20].copy_from_slice(&number.to_be_bytes());
    key[20..].copy_from_slice(&chunk.to_be_bytes());
    key
}

/// Returns the greatest possible chunk key of a row's large values.
pub(super) fn last_of_row(row: RowId) -> Vec<u8> {
    chunk_key(row, u64::MAX, u32::MAX, u32::MAX).to_vec()
}

/// Extracts a large value's ID from a chunk key: the transaction that wrote it, and a number that is unique in that transaction.
fn value_id_of(key: &[u8]) -> Option<(u64, u32)> {
    let writer = u64::from_be_bytes(*key.get(8..)?.first_chunk()?);
    Some((writer, u32::from_be_bytes(*key.get(16..)?.first_chunk()?)))
}

fn damaged(tree: &Tree, what: &'static str) -> StorageError {
    StorageError::Corrupt { page: tree.root, what }
}

/// Builds the corruption error for a row with an invalid list of large values.
pub(super) fn damaged_list(tree: &Tree) -> StorageError {
    damaged(tree, "a row has an invalid list of large values")
}

fn damaged_value(tree: &Tree) -> StorageError {
    damaged(tree, "a large value has an invalid header, offset or compressed block")
}

impl Table {
    /// Whether every engine that may use the volume can read a [`PackedValue`].
    #[must_use]
    pub fn can_pack_values(&self) -> bool {
        self.system.pool().has_aging_format()
    }

    /// Returns what a [`ValueReader`] needs to read a large value of the row version `bytes`.
    #[must_use]
    pub fn deferred_value<'b>(&self, (row, bytes): (RowId, &'b [u8]), at: LargeRef) -> DeferredValue<'b> {
        DeferredValue { at, root: self.tree.root.0, row: row.0, inline: at.inline_bytes(bytes), value: None }
    }

    /// Writes a large value for a row that the transaction is about to insert or update. Unless the row references it, the value
    /// becomes garbage.
    ///
    /// # Errors
    /// [`StorageError::ValueTooLarge`] if the value exceeds [`large::MAX_VALUE_BYTES`].
    pub async fn write_large_value(
        &self,
        txn: &mut Transaction,
        row: RowId,
        value: &[u8],
    ) -> Result<LargeRef, TxnError> {
        if value.len() > PACKED_CHUNK_BYTES && self.can_pack_values() {
            return self.write_packed_value(txn, row, &PackedValue::uncompressed(value).await).await;
        }
        let at = self.new_value(txn, row, value.len()).await?;
        self.put_chunks((row, at), 0, (&[], value)).await?;
        Ok(at)
    }

    /// Like [`Table::write_large_value`]. It requires [`Table::can_pack_values`].
    pub async fn write_packed_value(
        &self,
        txn: &mut Transaction,
        row: RowId,
        value: &PackedValue<'_>,
    ) -> Result<LargeRef, TxnError> {
        let mut at = self.new_value(txn, row, value.value_len).await?;
        at.number |= LargeRef::PACKED;
        self.put_chunks((row, at), 0, (&value.head[..], &value.blocks[..])).await?;
        Ok(at)
    }

    /// Names a value of `len` bytes whose chunks are about to be written.
    async fn new_value(&self, txn: &mut Transaction, row: RowId, len: usize) -> Result<LargeRef, TxnError> {
        if len > large::MAX_VALUE_BYTES {
            return Err(StorageError::ValueTooLarge { len, limit: large::MAX_VALUE_BYTES }.into());
        }
        let by = txn.id_for_write().await?;
        txn.write_notes(self, |notes| notes.large_value(row.0)).await?;
        // Numbers may wrap around, because they need only differ within a row.
        Ok(LargeRef {
            writer: by.0,
            number: txn.next_large_value_number() & !LargeRef::PACKED,
            len: len as u32,
        })
    }

    /// Copies the large values that the given row versions reference from another table. Each value keeps its writer id and
    /// number.
    pub async fn copy_values(
        &self,
        row: RowId,
        (source, from): (&Table, RowId),
        versions: &[&[u8]],
    ) -> Result<(), TxnError> {
        let mut copied = HashSet::new();
        for bytes in versions {
            for at in large::unfetched_refs(bytes).ok_or_else(|| damaged_list(&source.tree))? {
                if !copied.insert((at.writer, at.number)) {
                    continue;
                }
                let mut reader = ValueReader::new(source.system.pool(), source.tree, from, at, &[]);
                let len = reader.header().await?.map_or(at.len as usize, Header::stored_len);
                let piece = chunk_bytes(at) * CHUNKS_AT_ONCE;
                for start in (0..len).step_by(piece) {
                    let stored = reader.stored(start..len.min(start + piece)).await?;
                    self.put_chunks((row, at), start / chunk_bytes(at), (&[], stored)).await?;
                }
            }
        }
        Ok(())
    }

    /// Returns a copy of the row with the out-of-line values of the `wanted` columns appended.
    pub async fn inline_large_values(
        &self,
        row: RowId,
        bytes: &[u8],
        wanted: impl Fn(usize) -> bool,
    ) -> Result<Vec<u8>, TxnError> {
        let bytes = &*self.resolve_stub(row, bytes).await?;
        let mut filling = LargeValueInliner::new(bytes).ok_or_else(|| damaged_list(&self.tree))?;
        for (column, at) in filling.unfetched_columns() {
            if wanted(column) {
                let start = filling.buffer_mut().len();
                self.read_value((row, bytes), at, filling.buffer_mut()).await?;
                filling.record_fetched(column, start);
            }
        }
        Ok(filling.finish())
    }

    /// Appends a large value of the row version `bytes`.
    async fn read_value(
        &self,
        (row, bytes): (RowId, &[u8]),
        at: LargeRef,
        into: &mut Vec<u8>,
    ) -> Result<(), TxnError> {
        let end = into.len().saturating_add(at.len as usize);
        if u32::try_from(end).is_err() {
            let (len, limit) = (end, u32::MAX as usize);
            return Err(StorageError::ValueTooLarge { len, limit }.into());
        }
        into.reserve(SET_ASIDE.min(at.len as usize));
        ValueReader::new(self.system.pool(), self.tree, row, at, at.inline_bytes(bytes))
            .read(0..at.len as usize, into)
            .await
    }

    /// The synchronous form of [`Table::inline_large_values`], used to compute index keys in code that cannot
    /// await.
    pub(super) fn with_key_values<'b>(
        &self,
        row: RowId,
        bytes: &'b [u8],
        index: &Index,
        fetched: &mut FetchedValues,
    ) -> Step<Cow<'b, [u8]>> {
        let resolved = self.resolve_stub_step(row, bytes, fetched)?;
        let bytes = &*resolved;
        let mut filling = LargeValueInliner::new(bytes).ok_or_else(|| damaged_list(&self.tree))?;
        let mut missing = filling.unfetched_columns();
        missing.retain(|(column, _)| index.reads.contains(column));
        if missing.is_empty() {
            fetched.end_version();
            return Ok(resolved);
        }
        // A B-tree has no key that stands for a value too long to read. Its limit only keeps the memory in proportion to the cache.
        let limit = match index.method() {
            Some(_) => MAX_INDEXED_VALUE_BYTES,
            None => MAX_INDEXED_VALUE_BYTES.max(self.system.pool().size_bytes() / 4 / missing.len()),
        };
        for (column, at) in missing {
            let len = at.len as usize;
            if len > limit {
                return Err(StorageError::KeySourceTooLarge { len, limit }.into());
            }
            let into = filling.buffer_mut();
            let start = into.len();
            fetched.read(self, (row, bytes), at, into)?;
            filling.record_fetched(column, start);
        }
        fetched.end_version();
        Ok(filling.finish().into())
    }

    /// Returns the writer and number of each large value that one of `writers` has stored for a row.
    pub(super) async fn values_of(
        &self,
        row: RowId,
        writers: RangeInclusive<TxId>,
    ) -> Result<Vec<(TxId, u32)>, TxnError> {
        let (pool, mut found) = (self.system.pool(), Vec::<(TxId, u32)>::new());
        let mut from = chunk_key(row, writers.start().0, 0, 0).to_vec();
        loop {
            yielding::yield_if_due_amortized().await;
            let mut collect = |key: &[u8], _: &[u8]| {
                let id = value_id_of(key).map(|(writer, number)| (TxId(writer), number));
                let Some(id) = id.filter(|id| row_of_value(key) == Some(row) && writers.contains(&id.0))
                else {
                    return ControlFlow::Break(());
                };
                found.extend((found.last() != Some(&id)).then_some(id));
                ControlFlow::Continue(())
            };
            let step = || self.tree.scan_leaf(pool, Bound::Included(&from), Direction::Forward, &mut collect);
            let Resume::Continue(Bound::Included(next)) = pool.run(step).await? else { return Ok(found) };
            // The other chunks of the last value may fill many leaves.
            let last =
                found.last().map(|(writer, number)| chunk_key(row, writer.0, *number, u32::MAX).to_vec());
            from = next.max(last.unwrap_or_default());
        }
    }

    /// Returns the first row with large values at or after the chunk key `from`.
    pub(super) async fn next_with_values(&self, from: Bound<Vec<u8>>) -> Result<Option<RowId>, TxnError> {
        Ok(self.first_behind(from).await?.and_then(|key| row_of_value(&key)))
    }

    async fn first_behind(&self, from: Bound<Vec<u8>>) -> Result<Option<Vec<u8>>, TxnError> {
        let mut from = from;
        loop {
            let step = || {
                let mut first = None;
                let bound = from.as_ref().map(Vec::as_slice);
                let resume =
                    self.tree.scan_leaf(self.system.pool(), bound, Direction::Forward, &mut |key, _| {
                        first = Some(key.to_vec());
                        ControlFlow::Break(())
                    })?;
                Ok((first, resume))
            };
            match self.system.pool().run(step).await? {
                (Some(key), _) => return Ok(Some(key)),
                (None, Resume::Continue(next)) => from = next,
                (None, _) => return Ok(None),
            }
        }
    }

    /// Returns the keys of a value's remaining chunks from one leaf, or none if no chunk is left.
    pub(super) async fn some_chunks(
        &self,
        row: RowId,
        (writer, number): (TxId, u32),
    ) -> Result<Vec<Vec<u8>>, TxnError> {
        let from = Bound::Included(chunk_key(row, writer.0, number, 0).to_vec());
        let Some(first) = self.first_behind(from).await? else {
            return Ok(Vec::new());
        };
        let step = || {
            let mut keys = Vec::new();
            let from = Bound::Included(&first[..]);
            self.tree.scan_leaf(self.system.pool(), from, Direction::Forward, &mut |key, _| {
                if row_of_value(key) != Some(row) || value_id_of(key) != Some((writer.0, number)) {
                    return ControlFlow::Break(());
                }
                keys.push(key.to_vec());
                ControlFlow::Continue(())
            })?;
            Ok(keys)
        };
        Ok(self.system.pool().run(step).await?)
    }
}
