//! Buffers the rows of a window partition for access by position. Rows beyond `work_mem` spill to disk and are read back one chunk
//! at a time.

use std::collections::VecDeque;

use sextant_catalog::RowBatch;
use sextant_tables::spill::{Budget, SpillFile};
use sextant_values::{Datum, SqlError, SqlResult};

use crate::spill::{SpilledRun, row_size, store};

/// The maximum size of a chunk, in bytes. A chunk is written to disk as a unit.
const CHUNK_BYTES: usize = 256 << 10;
/// The maximum number of rows that a partition takes from its input before they are needed.
const ROWS_AHEAD: usize = 128;
/// The least and the greatest number of spilled chunks cached in memory. Window calls read at several positions of a partition at
/// once, and this usually allows one chunk per position.
const READ_CHUNKS: (usize, usize) = (6, 32);

/// The buffered rows of a window partition.
pub(super) struct PartitionBuffer {
    width: usize,
    /// The chunks, in row order and without gaps.
    chunks: VecDeque<Chunk>,
    len: usize,
    /// The size at which a chunk ends, in bytes.
    chunk_bytes: usize,
    /// The binary logarithm of the number of rows at which a chunk ends. It follows from the size of the first row.
    shift: u32,
    budget: Budget,
    file: Option<SpillFile>,
    /// The cache of spilled chunks, keyed by their first row. The chunk that was read last is first.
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
        let chunk_bytes = (budget.limit() / 8).clamp(1, CHUNK_BYTES);
        PartitionBuffer { width, chunks, len: 0, chunk_bytes, shift: 0, budget, file: None, read }
    }

    /// Returns the number of rows that may be added before they are needed.
    pub(super) fn rows_ahead(&self) -> usize {
        ROWS_AHEAD.min(1 << self.shift)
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
    #[inline]
    pub(super) fn push(&mut self, batch: &mut RowBatch, n: usize) -> bool {
        let bytes = row_size(batch.row(n));
        if self.len == 0 {
            self.shift = (self.chunk_bytes / 2 / bytes).max(1).ilog2();
        }
        let (most_rows, most_bytes) = (1usize << self.shift, self.chunk_bytes);
        let has_room = |chunk: &Chunk| chunk.len < most_rows && chunk.bytes < most_bytes;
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
        let guess = self.chunks.get(n.checked_sub(self.chunks.front()?.start)? >> self.shift);
        if let Some(chunk) = guess.filter(|chunk| (chunk.start..chunk.start + chunk.len).contains(&n)) {
            return Some(chunk);
        }
        let behind = self.chunks.partition_point(|chunk| chunk.start <= n);
        self.chunks.get(behind.checked_sub(1)?).filter(|chunk| n < chunk.start + chunk.len)
    }

    /// Whether so much memory is in use that no row should be added before it is needed.
    #[inline]
    pub(super) fn is_crowded(&self) -> bool {
        self.chunks.back().is_some_and(|last| last.bytes > self.budget.limit() / 16)
    }

    /// Reads the chunk of row `n` from disk, so that [`PartitionBuffer::get`] can return the row.
    pub(super) async fn load(&mut self, n: usize) -> SqlResult<()> {
        let Some(Chunk { start, len, rows: Held::Disk(stored), .. }) = self.chunk_of(n) else {
            return Err(lost());
        };
        let (start, rows) = (*start, stored.read_all(self.width).await?);
        if rows.len() != *len {
            return Err(lost());
        }
        self.read.push_front((start, rows));
        self.read
            .truncate((self.budget.limit() / 4 * 3 / self.chunk_bytes).clamp(READ_CHUNKS.0, READ_CHUNKS.1));
        Ok(())
    }

    /// Returns row `n`, or `None` if it is not in memory.
    #[inline]
    pub(super) fn get(&self, n: usize) -> Option<&[Datum]> {
        let chunk = self.chunk_of(n)?;
        let rows = match &chunk.rows {
            Held::Memory(rows) => rows,
            Held::Disk(_) => &self.read.iter().find(|(start, _)| *start == chunk.start)?.1,
        };
        Some(rows.row(n - chunk.start))
    }

    /// Discards the chunks that lie entirely before row `n`.
    pub(super) fn forget_before(&mut self, n: usize) {
        while let Some(chunk) = self.chunks.front().filter(|chunk| chunk.start + chunk.len <= n) {
            self.budget.release(chunk.bytes);
            self.chunks.pop_front();
        }
    }
}

pub(super) fn lost() -> SqlError {
    SqlError::internal("a row of the window partition is missing from its buffer")
}
