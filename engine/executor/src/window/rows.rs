//! Buffers the rows of a window partition for access by position. Rows beyond `work_mem` spill to disk and are read back one chunk
//! at a time.

use std::collections::VecDeque;

use sextant_catalog::RowBatch;
use sextant_tables::spill::{Budget, SpillFile};
use sextant_values::{Datum, SqlError, SqlResult};

use crate::spill::{SpilledRun, row_size, store};

/// The maximum number of rows in a chunk.
const CHUNK: usize = 128;
/// The number of spilled chunks cached in memory. Window calls read at several positions of a partition at once, and this usually
/// allows one chunk per position.
const READ_MAX: usize = 6;

/// The buffered rows of a window partition.
pub(crate) struct PartitionBuffer {
    width: usize,
    /// The chunks, in row order and without gaps.
    chunks: VecDeque<Chunk>,
    len: usize,
    budget: Budget,
    file: Option<SpillFile>,
    /// The cache of spilled chunks, keyed by their first row. The most recently used chunk is first.
    read: VecDeque<(usize, RowBatch)>,
}

struct Chunk {
    /// The position of the chunk's first row.
    start: usize,
    len: usize,
    /// The memory that the chunk uses, in bytes.
    bytes: usize,
    rows: Held,
}

enum Held {
    Memory(RowBatch),
    Disk(SpilledRun),
}

impl PartitionBuffer {
    pub(super) fn new(width: usize, budget: Budget) -> PartitionBuffer {
        let (chunks, read) = (VecDeque::new(), VecDeque::new());
        PartitionBuffer { width, chunks, len: 0, budget, file: None, read }
    }

    /// Returns the number of rows added, including discarded ones.
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) async fn push(&mut self, row: Vec<Datum>) -> SqlResult<()> {
        let (bytes, most) = (row_size(&row), self.budget.limit() / 8);
        let has_room = |chunk: &Chunk| chunk.len < CHUNK && chunk.bytes < most;
        if self.budget.is_full() || !self.chunks.back().is_some_and(has_room) {
            let rows = Held::Memory(RowBatch::new(self.width));
            self.chunks.push_back(Chunk { start: self.len, len: 0, bytes: 0, rows });
        }
        if let Some(Chunk { rows: Held::Memory(rows), len, bytes: held, .. }) = self.chunks.back_mut() {
            rows.push(row);
            *len += 1;
            *held += bytes;
        }
        self.len += 1;
        self.budget.charge(bytes);
        if self.budget.is_full() {
            self.make_room().await?;
        }
        Ok(())
    }

    /// Spills all chunks except the last to disk.
    async fn make_room(&mut self) -> SqlResult<()> {
        let file = match &self.file {
            Some(file) => file,
            None => self.file.insert(self.budget.create_file()?),
        };
        let full = self.chunks.len().saturating_sub(1);
        for chunk in self.chunks.iter_mut().take(full) {
            if let Held::Memory(rows) = &chunk.rows {
                chunk.rows = Held::Disk(store(file, rows).await?);
                self.budget.release(std::mem::take(&mut chunk.bytes));
            }
        }
        Ok(())
    }

    fn chunk_of(&self, n: usize) -> Option<&Chunk> {
        let behind = self.chunks.partition_point(|chunk| chunk.start <= n);
        self.chunks.get(behind.checked_sub(1)?)
    }

    /// Loads row `n` from disk if necessary, so that [`PartitionBuffer::get`] can return it.
    pub(super) async fn load(&mut self, n: usize) -> SqlResult<()> {
        if self.file.is_none() {
            return Ok(());
        }
        let Some(Chunk { start, rows: Held::Disk(stored), .. }) = self.chunk_of(n) else { return Ok(()) };
        let start = *start;
        if let Some(at) = self.read.iter().position(|(first, _)| *first == start) {
            self.read.swap(0, at);
            return Ok(());
        }
        // A chunk is smaller than a batch, so one read returns all of it.
        let rows = stored.read(self.width, usize::MAX).next().await?;
        self.read.push_front((start, rows.ok_or_else(lost)?));
        self.read.truncate(READ_MAX);
        Ok(())
    }

    /// Returns row `n`, which must have been loaded.
    pub(super) fn get(&self, n: usize) -> SqlResult<&[Datum]> {
        let chunk = self.chunk_of(n).filter(|chunk| n - chunk.start < chunk.len).ok_or_else(lost)?;
        match &chunk.rows {
            Held::Memory(rows) => Ok(rows.row(n - chunk.start)),
            Held::Disk(_) => {
                let read = self.read.iter().find(|(start, _)| *start == chunk.start).ok_or_else(lost)?;
                Ok(read.1.row(n - chunk.start))
            }
        }
    }

    /// Discards the chunks that lie entirely before row `n`.
    pub(super) fn forget_before(&mut self, n: usize) {
        while let Some(chunk) = self.chunks.front().filter(|chunk| chunk.start + chunk.len <= n) {
            self.budget.release(chunk.bytes);
            self.chunks.pop_front();
        }
    }
}

fn lost() -> SqlError {
    SqlError::internal("a row of the window partition is missing from its buffer")
}
