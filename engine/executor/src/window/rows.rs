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

    /// Removes all rows, for the next partition. The memory of one chunk is kept.
    pub(super) fn clear(&mut self) {
        self.budget.release(usize::MAX);
        self.chunks.truncate(1);
        match self.chunks.front_mut() {
            Some(Chunk { start, len, bytes, rows: Held::Memory(rows) }) => {
                (*start, *len, *bytes) = (0, 0, 0);
                rows.truncate(0);
            }
            _ => self.chunks.clear(),
        }
        self.read.clear();
        (self.len, self.file) = (0, None);
    }

    /// Moves row `n` of a batch into the buffer. Returns true if [`PartitionBuffer::make_room`] must be called.
    pub(super) fn push(&mut self, batch: &mut RowBatch, n: usize) -> bool {
        let (bytes, most) = (row_size(batch.row(n)), self.budget.limit() / 8);
        let has_room = |chunk: &Chunk| chunk.len < CHUNK && chunk.bytes < most;
        if self.budget.is_full() || !self.chunks.back().is_some_and(has_room) {
            let mut rows = RowBatch::new(self.width);
            rows.reserve(self.chunks.back().map_or(0, |chunk| chunk.len));
            let rows = Held::Memory(rows);
            self.chunks.push_back(Chunk { start: self.len, len: 0, bytes: 0, rows });
        }
        if let Some(Chunk { rows: Held::Memory(rows), len, bytes: held, .. }) = self.chunks.back_mut() {
            batch.move_row(n, rows);
            *len += 1;
            *held += bytes;
        }
        self.len += 1;
        self.budget.charge(bytes);
        self.budget.is_full()
    }

    /// Spills all chunks except the last to disk.
    pub(super) async fn make_room(&mut self) -> SqlResult<()> {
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

    #[inline]
    fn chunk_of(&self, n: usize) -> Option<&Chunk> {
        // Unless the rows are long, all chunks but the last are full.
        let guess = self.chunks.get(n.checked_sub(self.chunks.front()?.start)? / CHUNK);
        if let Some(chunk) = guess.filter(|chunk| (chunk.start..chunk.start + chunk.len).contains(&n)) {
            return Some(chunk);
        }
        let behind = self.chunks.partition_point(|chunk| chunk.start <= n);
        self.chunks.get(behind.checked_sub(1)?)
    }

    /// Whether so much memory is in use that no row should be added before it is needed.
    pub(super) fn is_crowded(&self) -> bool {
        self.has_spilled() || self.chunks.back().is_some_and(|last| last.bytes > self.budget.limit() / 16)
    }

    #[inline]
    pub(super) fn has_spilled(&self) -> bool {
        self.file.is_some()
    }

    /// Loads row `n` from disk if necessary, so that [`PartitionBuffer::get`] can return it.
    pub(super) async fn load(&mut self, n: usize) -> SqlResult<()> {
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
    #[inline]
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
