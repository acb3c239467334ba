//! Stores the rows that a cursor has fetched, so that it can move backward. Rows stay in memory up to `work_mem` and then spill to
//! local disk.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::spill::{Budget, SpillFile};
use sextant_values::{Datum, SqlResult};

use super::spill::{SpilledRun, budget_of, row_size, store};

/// How many of its past rows a cursor retains.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CursorRetention {
    /// Only the latest batch is retained.
    Last,
    /// All rows are retained while they fit in memory; after that, only the latest batch.
    InMemory,
    /// All rows are retained, on disk if necessary.
    All,
}

/// One batch of stored rows. `first` is the position of its first row in the result.
struct Chunk {
    first: u64,
    len: usize,
    width: usize,
    rows: Place,
}

enum Place {
    Memory(RowBatch),
    Disk(SpilledRun),
}

/// The rows that a cursor has fetched so far.
pub struct CursorRows {
    keeping: CursorRetention,
    chunks: Vec<Chunk>,
    count: u64,
    budget: Budget,
    file: Option<SpillFile>,
    /// The index and the rows of the chunk that was last read back from disk.
    read: Option<(usize, RowBatch)>,
    /// The index of the first chunk in memory. Earlier chunks are on disk.
    in_memory: usize,
}

impl CursorRows {
    #[must_use]
    pub fn new(db: &Arc<OpenDatabase>, ctx: &SessionContext, keeping: CursorRetention) -> CursorRows {
        let budget = budget_of(&db.spill, ctx);
        CursorRows { keeping, chunks: Vec::new(), count: 0, budget, file: None, read: None, in_memory: 0 }
    }

    /// Returns the number of rows added so far, including discarded ones.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.count
    }

    /// Returns the number of leading rows that have been discarded.
    #[must_use]
    pub fn discarded_count(&self) -> u64 {
        self.chunks.first().map_or(self.count, |chunk| chunk.first)
    }

    /// Retains all current and future rows from now on.
    pub fn keep_all(&mut self) {
        self.keeping = CursorRetention::All;
    }

    /// Appends a batch, then discards or spills older rows if necessary.
    pub async fn push(&mut self, rows: RowBatch) -> SqlResult<()> {
        if self.keeping == CursorRetention::Last {
            self.chunks.clear();
        }
        let bytes: usize =
            if self.keeping == CursorRetention::Last { 0 } else { rows.rows().map(row_size).sum() };
        let (first, len, width) = (self.count, rows.len(), rows.width());
        self.count += len as u64;
        self.chunks.push(Chunk { first, len, width, rows: Place::Memory(rows) });
        if self.keeping == CursorRetention::Last {
            return Ok(());
        }
        self.budget.charge(bytes);
        if !self.budget.is_full() {
            return Ok(());
        }
        if self.keeping == CursorRetention::InMemory {
            self.keeping = CursorRetention::Last;
            self.chunks.drain(..self.chunks.len() - 1);
            self.budget.release(usize::MAX);
            return Ok(());
        }
        let file = match &self.file {
            Some(file) => file.clone(),
            None => self.file.insert(self.budget.create_file()?).clone(),
        };
        for chunk in &mut self.chunks[self.in_memory..] {
            if let Place::Memory(rows) = &chunk.rows {
                let bytes: usize = rows.rows().map(row_size).sum();
                chunk.rows = Place::Disk(Box::pin(store(&file, rows)).await?);
                self.budget.release(bytes);
            }
        }
        self.in_memory = self.chunks.len();
        Ok(())
    }

    /// Gives up the values of a row that is never read again, if the next row follows it in memory.
    pub fn take_passed(&mut self, n: u64) -> Option<Vec<Datum>> {
        let at = self.chunks.partition_point(|chunk| chunk.first <= n).checked_sub(1)?;
        let Chunk { first, len, rows: Place::Memory(rows), .. } = &mut self.chunks[at] else { return None };
        let place = (n - *first) as usize;
        (place + 1 < *len).then(|| rows.take_row(place))
    }

    /// Returns the batch that holds the row at a zero-based position, and the row's position in it, if that batch is in memory.
    #[must_use]
    pub fn batch_in_memory(&self, n: u64) -> Option<(&RowBatch, usize)> {
        let at = self.chunks.partition_point(|chunk| chunk.first <= n).checked_sub(1)?;
        let Chunk { first, rows: Place::Memory(rows), .. } = &self.chunks[at] else { return None };
        (n < self.count).then(|| (rows, (n - first) as usize))
    }

    /// Returns the row at a zero-based position, or `None` if it has not been added yet or was discarded.
    pub async fn get(&mut self, n: u64) -> SqlResult<Option<&[Datum]>> {
        let at = self.chunks.partition_point(|chunk| chunk.first <= n);
        let Some(at) = at.checked_sub(1).filter(|_| n < self.count) else { return Ok(None) };
        let chunk = &self.chunks[at];
        let place = (n - chunk.first) as usize;
        if let Place::Disk(stored) = &chunk.rows
            && self.read.as_ref().is_none_or(|(read, _)| *read != at)
        {
            self.read = Some((at, Box::pin(stored.read_all(chunk.width)).await?));
        }
        Ok(match (&chunk.rows, &self.read) {
            (Place::Memory(rows), _) => Some(rows.row(place)),
            (Place::Disk(_), Some((_, rows))) => Some(rows.row(place)),
            (Place::Disk(_), None) => None,
        })
    }
}
