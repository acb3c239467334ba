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
//!   `sweep` removes it under the row's lock. Like an index entry, an unreferenced value is harmless garbage, so neither a
//!   rollback nor a crash needs to undo anything.

use std::borrow::Cow;
use std::collections::HashSet;
use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::{Direction, Resume, RunEntry, Tree};
use sextant_pages::buffer::{BufferPool, Step, StepInterruption, StorageError};
use sextant_values::large;
use sextant_values::large::{LargeRef, LargeValueInliner};

use super::garbage::{Candidate, GarbageKind};
use super::prefetch::leaves_from;
use super::run::put_run;
use super::{Index, RowId, Table};
use crate::txn::{Transaction, TxId, TxnError};
use crate::yielding;

/// The size of a chunk in bytes. Two chunks fit in a leaf, even if 10% of the leaf is kept free.
const CHUNK: usize = 3600;
/// The first key of the large values in a table's tree. All smaller keys belong to rows.
const FIRST: u64 = sextant_redo::excerpt::ROWS_END;
/// The maximum size, in bytes, of a value from which an index method computes keys.
pub const MAX_INDEXED_VALUE_BYTES: usize = 256 << 10;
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

/// The state of reading one large value.
struct Reading<'v> {
    tree: Tree,
    row: RowId,
    at: LargeRef,
    into: &'v mut Vec<u8>,
    start: usize,
    /// The key at which to look for the next chunk.
    from: Vec<u8>,
}

impl<'v> Reading<'v> {
    fn new(tree: Tree, row: RowId, at: LargeRef, into: &'v mut Vec<u8>) -> Reading<'v> {
        let from = chunk_key(row, at.writer, at.number, 0).to_vec();
        let start = into.len();
        Reading { tree, row, at, into, start, from }
    }

    fn done(&self) -> usize {
        self.into.len() - self.start
    }

    fn is_whole(&self) -> bool {
        self.done() == self.at.len as usize
    }

    /// Starts to read the next leaves of the value, so that a step is not repeated for each of them.
    fn prefetch(&self, table: &Table) {
        let (from, end) = (
            Bound::Included(self.from.clone()),
            chunk_key(self.row, self.at.writer, self.at.number, u32::MAX),
        );
        let leaves = leaves_from(&table.system, &self.tree, (&from, Some(&end)), usize::MAX);
        table.system.shared_pool().prefetch(&leaves.pages, 0);
    }

    /// Reads the value's chunks from one leaf.
    fn step(&mut self, pool: &BufferPool) -> Step<()> {
        let LargeRef { writer, number, len } = self.at;
        let from = Bound::Included(&self.from[..]);
        let mut fits = true;
        let resume = self.tree.scan_leaf(pool, from, Direction::Forward, &mut |found, bytes| {
            let done = self.into.len() - self.start;
            let expected = CHUNK.min(len as usize - done);
            if found != chunk_key(self.row, writer, number, (done / CHUNK) as u32) || bytes.len() != expected
            {
                fits = false;
                return ControlFlow::Break(());
            }
            self.into.extend_from_slice(bytes);
            if done + expected == len as usize { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        match resume {
            _ if fits && self.is_whole() => Ok(()),
            Resume::Continue(Bound::Included(next)) if fits => {
                self.from = next;
                Ok(())
            }
            _ => {
                let what = "a chunk of a large value is missing or has the wrong length";
                Err(StepInterruption::Failed(damaged(&self.tree, what)))
            }
        }
    }
}

impl Table {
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
        if value.len() > large::MAX_VALUE_BYTES {
            let (len, limit) = (value.len(), large::MAX_VALUE_BYTES);
            return Err(StorageError::ValueTooLarge { len, limit }.into());
        }
        let by = txn.id_for_write().await?;
        let at = LargeRef { writer: by.0, number: txn.next_large_value_number(), len: value.len() as u32 };
        self.shared.garbage.add(Candidate { by, row, what: GarbageKind::Values });
        self.put_chunks(row, at, value).await?;
        Ok(at)
    }

    async fn put_chunks(&self, row: RowId, at: LargeRef, value: &[u8]) -> Result<(), TxnError> {
        // Write in groups, to bound the memory for keys.
        for (n, part) in value.chunks(CHUNK * 256).enumerate() {
            let keys: Vec<[u8; KEY]> = (0..part.len().div_ceil(CHUNK))
                .map(|m| chunk_key(row, at.writer, at.number, (n * 256 + m) as u32))
                .collect();
            let run: Vec<RunEntry<'_>> =
                keys.iter().zip(part.chunks(CHUNK)).map(|(key, chunk)| (&key[..], chunk)).collect();
            self.system.check_size_limit(self.oid).await?;
            put_run(self.system.pool(), &self.tree, &run).await?;
        }
        Ok(())
    }

    /// Copies the large values that the given row versions reference from another table. Each value keeps its writer id and
    /// number.
    pub(super) async fn copy_values(
        &self,
        row: RowId,
        (source, from): (&Table, RowId),
        versions: &[&[u8]],
    ) -> Result<(), TxnError> {
        let mut copied = HashSet::new();
        for bytes in versions {
            for (_, at) in
                LargeValueInliner::new(bytes).ok_or_else(|| damaged_list(&source.tree))?.unfetched_columns()
            {
                if copied.insert((at.writer, at.number)) {
                    let mut value = Vec::new();
                    source.read_value(from, at, &mut value).await?;
                    self.put_chunks(row, at, &value).await?;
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
        let mut filling = LargeValueInliner::new(bytes).ok_or_else(|| damaged_list(&self.tree))?;
        for (column, at) in filling.unfetched_columns() {
            if wanted(column) {
                let start = filling.buffer_mut().len();
                self.read_value(row, at, filling.buffer_mut()).await?;
                filling.record_fetched(column, start);
            }
        }
        Ok(filling.finish())
    }

    async fn read_value(&self, row: RowId, at: LargeRef, into: &mut Vec<u8>) -> Result<(), TxnError> {
        let end = into.len().saturating_add(at.len as usize);
        if u32::try_from(end).is_err() {
            let (len, limit) = (end, u32::MAX as usize);
            return Err(StorageError::ValueTooLarge { len, limit }.into());
        }
        into.reserve(SET_ASIDE.min(at.len as usize));
        let mut reading = Reading::new(self.tree, row, at, into);
        while !reading.is_whole() {
            yielding::yield_if_due_amortized().await;
            self.system.pool().run(|| reading.step(self.system.pool())).await?;
        }
        Ok(())
    }

    /// The synchronous form of [`Table::inline_large_values`], used to compute index keys in code that cannot
    /// await.
    pub(super) fn with_key_values<'b>(
        &self,
        row: RowId,
        bytes: &'b [u8],
        index: &Index,
    ) -> Step<Cow<'b, [u8]>> {
        let mut filling = LargeValueInliner::new(bytes).ok_or_else(|| damaged_list(&self.tree))?;
        let mut missing = filling.unfetched_columns();
        missing.retain(|(column, _)| index.reads.contains(column));
        if missing.is_empty() {
            return Ok(bytes.into());
        }
        // A B-tree has no key that stands for a value too long to read. Its limit only ensures that the step's pages fit in the cache.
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
            let mut reading = Reading::new(self.tree, row, at, into);
            while !reading.is_whole() {
                reading.step(self.system.pool()).inspect_err(|_| reading.prefetch(self))?;
            }
            filling.record_fetched(column, start);
        }
        Ok(filling.finish().into())
    }

    /// Returns the writer and number of each large value stored for a row.
    pub(super) async fn values_of(&self, row: RowId) -> Result<Vec<(TxId, u32)>, TxnError> {
        let mut found = Vec::new();
        let mut from = Bound::Included(chunk_key(row, 0, 0, 0).to_vec());
        while let Some(key) = self.first_behind(from).await? {
            let (true, Some((writer, number))) = (row_of_value(&key) == Some(row), value_id_of(&key)) else {
                break;
            };
            found.push((TxId(writer), number));
            from = Bound::Excluded(chunk_key(row, writer, number, u32::MAX).to_vec());
        }
        Ok(found)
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
