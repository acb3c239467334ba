//! Reads and writes the chunks into which the stored bytes of an out-of-line value are split.

use std::ops::{Bound, ControlFlow, Range};

use sextant_pages::btree::{Direction, Resume, RunEntry, Tree};
use sextant_pages::buffer::{BufferPool, Step, StepInterruption};
use sextant_values::large::LargeRef;

use super::{KEY, chunk_key, damaged};
use crate::table::prefetch::leaves_from;
use crate::table::run::put_run;
use crate::table::{RowId, Table};
use crate::txn::TxnError;

/// The chunk size of a packed value. Four chunks fill a leaf.
pub(super) const PACKED_CHUNK_BYTES: usize = 1984;
/// The chunk size of any other value.
const BARE_CHUNK_BYTES: usize = 3600;
/// The most chunks that are written or buffered at a time.
pub(super) const CHUNKS_AT_ONCE: usize = 256;

pub(super) fn chunk_bytes(at: LargeRef) -> usize {
    if at.is_packed() { PACKED_CHUNK_BYTES } else { BARE_CHUNK_BYTES }
}

/// A read of the chunks that cover a range of a value's stored bytes.
pub(super) struct ChunkRead {
    tree: Tree,
    row: RowId,
    at: LargeRef,
    /// The offset of the next chunk.
    pub(super) offset: usize,
    end: usize,
    /// The key at which to look for the next chunk.
    from: Vec<u8>,
}

impl ChunkRead {
    pub(super) fn new(tree: Tree, row: RowId, at: LargeRef, range: Range<usize>) -> ChunkRead {
        let first = range.start / chunk_bytes(at);
        let from = chunk_key(row, at.writer, at.number, first as u32).to_vec();
        ChunkRead { tree, row, at, offset: first * chunk_bytes(at), end: range.end, from }
    }

    pub(super) fn is_done(&self) -> bool {
        self.offset >= self.end
    }

    /// Appends the remaining chunks. If a leaf is not cached, it starts to read the later ones too.
    pub(super) fn finish(&mut self, table: &Table, into: &mut Vec<u8>) -> Step<()> {
        let start = self.offset;
        while !self.is_done() {
            self.step(table.system.pool(), into).map_err(|stop| {
                let from = Bound::Included(self.from.clone());
                let end = chunk_key(self.row, self.at.writer, self.at.number, u32::MAX);
                let leaves = leaves_from(&table.system, &self.tree, (&from, Some(&end)), usize::MAX);
                table.system.shared_pool().prefetch(&leaves.pages, 0);
                stop.after_progress(self.offset > start)
            })?;
        }
        Ok(())
    }

    /// Appends the chunks of one leaf.
    pub(super) fn step(&mut self, pool: &BufferPool, into: &mut Vec<u8>) -> Step<()> {
        let (at, size, mut fits) = (self.at, chunk_bytes(self.at), true);
        let from = Bound::Included(&self.from[..]);
        let resume = self.tree.scan_leaf(pool, from, Direction::Forward, &mut |key, bytes| {
            let has_its_length = match at.is_packed() {
                true => (size.min(self.end - self.offset)..=size).contains(&bytes.len()),
                false => bytes.len() == size.min(at.len as usize - self.offset),
            };
            fits = has_its_length
                && key == chunk_key(self.row, at.writer, at.number, (self.offset / size) as u32);
            if fits {
                into.extend_from_slice(bytes);
                self.offset += bytes.len();
            }
            if fits && self.offset < self.end { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        match resume {
            _ if self.is_done() => Ok(()),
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
    /// Writes the concatenation of `head` and `rest` as chunks, which are numbered from `first`.
    pub(super) async fn put_chunks(
        &self,
        (row, at): (RowId, LargeRef),
        mut first: usize,
        (head, rest): (&[u8], &[u8]),
    ) -> Result<(), TxnError> {
        let size = chunk_bytes(at);
        let (filler, rest) = rest.split_at(rest.len().min(head.len().next_multiple_of(size) - head.len()));
        let head = [head, filler].concat();
        let mut chunks = head.chunks(size).chain(rest.chunks(size));
        loop {
            let part: Vec<&[u8]> = chunks.by_ref().take(CHUNKS_AT_ONCE).collect();
            if part.is_empty() {
                return Ok(());
            }
            let keys: Vec<[u8; KEY]> =
                (first..first + part.len()).map(|n| chunk_key(row, at.writer, at.number, n as u32)).collect();
            first += part.len();
            let run: Vec<RunEntry<'_>> = keys.iter().map(|key| &key[..]).zip(part).collect();
            self.system.check_size_limit(self.oid).await?;
            put_run(self.system.pool(), &self.tree, &run).await?;
        }
    }
}
