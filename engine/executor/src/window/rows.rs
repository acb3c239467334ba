//! The rows of a partition by their number. What does not fit `work_mem` lies on disk, and is read again a chunk at a time.

use std::collections::VecDeque;

use sextant_catalog::RowBatch;
use sextant_tables::spill::{Budget, SpillFile};
use sextant_values::{Datum, SqlError, SqlResult};

use crate::spill::{Stored, held, store};

/// Rows of a chunk at most.
const CHUNK: usize = 128;
/// Chunks that were read again and are kept: one for each place in the partition that is looked at, as a rule.
const READ_MAX: usize = 6;

/// See the module.
pub(crate) struct Rows {
    width: usize,
    /// In order, without gaps.
    chunks: VecDeque<Chunk>,
    len: usize,
    budget: Budget,
    file: Option<SpillFile>,
    /// Chunks that were read again, by their first row; that of the last call first.
    read: VecDeque<(usize, RowBatch)>,
}

struct Chunk {
    /// The number of its first row.
    start: usize,
    len: usize,
    /// What it holds in memory.
    bytes: usize,
    rows: Held,
}

enum Held {
    Memory(RowBatch),
    Disk(Stored),
}

impl Rows {
    pub(super) fn new(width: usize, budget: Budget) -> Rows {
        let (chunks, read) = (VecDeque::new(), VecDeque::new());
        Rows { width, chunks, len: 0, budget, file: None, read }
    }

    /// How many there are, with those that were forgotten.
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) async fn push(&mut self, row: Vec<Datum>) -> SqlResult<()> {
        let (bytes, most) = (held(&row), self.budget.limit() / 8);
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
        self.budget.take(bytes);
        if self.budget.is_full() {
            self.make_room().await?;
        }
        Ok(())
    }

    /// Writes all chunks but the last one.
    async fn make_room(&mut self) -> SqlResult<()> {
        let file = match &self.file {
            Some(file) => file,
            None => self.file.insert(self.budget.file()?),
        };
        let full = self.chunks.len().saturating_sub(1);
        for chunk in self.chunks.iter_mut().take(full) {
            if let Held::Memory(rows) = &chunk.rows {
                chunk.rows = Held::Disk(store(file, rows).await?);
                self.budget.give(std::mem::take(&mut chunk.bytes));
            }
        }
        Ok(())
    }

    fn chunk_of(&self, n: usize) -> Option<&Chunk> {
        let behind = self.chunks.partition_point(|chunk| chunk.start <= n);
        self.chunks.get(behind.checked_sub(1)?)
    }

    /// Sees to it that [`Rows::get`] finds a row.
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
        // Fewer rows than a reader gives at a time.
        let rows = stored.read(self.width, usize::MAX).next().await?;
        self.read.push_front((start, rows.ok_or_else(lost)?));
        self.read.truncate(READ_MAX);
        Ok(())
    }

    /// A row that was loaded.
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

    /// Lets go of the rows before one.
    pub(super) fn forget_before(&mut self, n: usize) {
        while let Some(chunk) = self.chunks.front().filter(|chunk| chunk.start + chunk.len <= n) {
            self.budget.give(chunk.bytes);
            self.chunks.pop_front();
        }
    }
}

fn lost() -> SqlError {
    SqlError::internal("a row of a window is not there")
}
