//! Buffers the rows of RETURNING until the statement has finished. Rows stay in memory up to `work_mem` and then spill to local
//! disk.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_planner::Plan;
use sextant_tables::spill::Budget;
use sextant_values::{Datum, SqlResult};
use sextant_volume_interface::BoxFuture;

use crate::ExecCx;
use crate::node::{BATCH, Node};
use crate::spill::{SpilledRowReader, Spool, budget};

/// A batch with fewer rows absorbs the next one.
const MERGED_ROWS_MAX: usize = 32;

/// Returns the approximate memory size of a batch, in bytes.
#[inline(never)]
fn batch_size(rows: &RowBatch) -> usize {
    let outside = rows.rows().flatten().filter(|value| !value.is_plain()).map(Datum::heap_bytes);
    rows.len() * (1 + rows.width() * size_of::<Datum>()) + outside.sum::<usize>()
}

/// A buffer that collects result rows and spills them to disk beyond `work_mem`.
pub struct ReturnedRowsBuilder {
    width: usize,
    /// The columns of the added rows that are kept, or `None` for all.
    columns: Option<Arc<[usize]>>,
    /// The rows in memory, and their size.
    batches: Vec<RowBatch>,
    bytes: usize,
    budget: Option<Budget>,
    spool: Option<Box<Spool>>,
}

impl ReturnedRowsBuilder {
    pub fn new(width: usize) -> ReturnedRowsBuilder {
        ReturnedRowsBuilder { width, columns: None, batches: Vec::new(), bytes: 0, budget: None, spool: None }
    }

    /// Creates a buffer that keeps only these distinct columns of its rows.
    pub fn for_columns(columns: Arc<[usize]>) -> ReturnedRowsBuilder {
        let width = columns.len();
        ReturnedRowsBuilder { columns: Some(columns), ..ReturnedRowsBuilder::new(width) }
    }

    /// Adds a row to a buffer that keeps all columns.
    pub(super) async fn push_row(&mut self, row: Vec<Datum>, cx: &ExecCx<'_>) -> SqlResult<()> {
        let row = RowBatch::from_row(row);
        let last = self.batches.last_mut().filter(|last| last.len() < BATCH);
        let (Some(last), Some(budget)) = (last, &mut self.budget) else {
            return self.push_batch(row, cx).await;
        };
        let bytes = batch_size(&row);
        budget.charge(bytes);
        self.bytes += bytes;
        row.append_to(last, &[]);
        if budget.is_full() { Box::pin(self.spill()).await } else { Ok(()) }
    }

    pub async fn push_batch(&mut self, mut rows: RowBatch, cx: &ExecCx<'_>) -> SqlResult<()> {
        if rows.is_empty() {
            return Ok(());
        }
        if let Some(columns) = &self.columns {
            rows = rows.into_columns(columns);
        }
        if let Some(spool) = &mut self.spool {
            return Box::pin(spool.push_all(&rows)).await;
        }
        let budget = self.budget.get_or_insert_with(|| budget(cx));
        let bytes = batch_size(&rows);
        budget.charge(bytes);
        self.bytes += bytes;
        match self.batches.last_mut() {
            Some(last) if last.len() < MERGED_ROWS_MAX && last.width() == rows.width() => {
                rows.append_to(last, &[])
            }
            _ => {
                self.batches.last_mut().into_iter().for_each(RowBatch::shrink_to_fit);
                self.batches.push(rows);
            }
        }
        if budget.is_full() { Box::pin(self.spill()).await } else { Ok(()) }
    }

    /// Moves the rows in memory to a temporary file, which then takes all later ones.
    async fn spill(&mut self) -> SqlResult<()> {
        let Some(budget) = &mut self.budget else { return Ok(()) };
        let spool = self.spool.insert(Box::new(Spool::new(budget)?));
        for batch in std::mem::take(&mut self.batches) {
            Box::pin(spool.push_all(&batch)).await?;
        }
        budget.release(std::mem::take(&mut self.bytes));
        Ok(())
    }

    /// Adds all rows of a query, and returns their number.
    #[inline(never)]
    pub fn push_query<'a>(
        &'a mut self,
        plan: &'a Plan,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<u64>> {
        Box::pin(async move {
            let (mut node, mut count) = (Node::new(plan), 0);
            if let Some(columns) = &self.columns {
                node.hint_used_columns(columns.to_vec());
            }
            while !node.is_exhausted()
                && let Some(batch) = node.fetch(cx).await?
            {
                count += batch.len() as u64;
                self.push_batch(batch, cx).await?;
            }
            Ok(count)
        })
    }

    /// Ends the collection and returns a reader of the rows.
    pub async fn finish(self) -> SqlResult<ReturnedRows> {
        Ok(match (self.spool, self.budget) {
            (Some(spool), Some(budget)) => {
                let run = Box::pin(spool.finish()).await?;
                let spilled = Some(Box::new(run.read(self.width, budget.block_size())));
                ReturnedRows::Stored(Box::new(StoredRows { batches: VecDeque::new(), taken: 0, spilled }))
            }
            _ => ReturnedRows::from_batches(self.batches),
        })
    }
}

/// A reader of buffered result rows, in their original order.
pub enum ReturnedRows {
    Memory { width: usize, rows: std::vec::IntoIter<Vec<Datum>> },
    Stored(Box<StoredRows>),
}

/// Non-empty batches in memory, or rows in a temporary file.
pub struct StoredRows {
    batches: VecDeque<RowBatch>,
    /// The number of rows of the first batch that have been returned.
    taken: usize,
    spilled: Option<Box<SpilledRowReader>>,
}

impl StoredRows {
    fn pop_row(&mut self) -> Option<Vec<Datum>> {
        let batch = self.batches.front_mut()?;
        if batch.len() == self.taken + 1 {
            return self.pop_batch()?.into_first_row();
        }
        self.taken += 1;
        Some(batch.take_row(self.taken - 1))
    }

    fn pop_batch(&mut self) -> Option<RowBatch> {
        let mut batch = self.batches.pop_front()?;
        batch.skip(std::mem::take(&mut self.taken));
        Some(batch)
    }
}

impl ReturnedRows {
    /// Returns an empty result, for a statement without RETURNING.
    pub fn empty() -> ReturnedRows {
        ReturnedRows::Memory { width: 0, rows: Vec::new().into_iter() }
    }

    /// Returns a reader of these batches.
    pub fn from_batches(mut batches: Vec<RowBatch>) -> ReturnedRows {
        batches.retain(|batch| !batch.is_empty());
        ReturnedRows::Stored(Box::new(StoredRows { batches: batches.into(), taken: 0, spilled: None }))
    }

    /// Whether the reader is known to have no more rows.
    pub(crate) fn is_exhausted(&self) -> bool {
        match self {
            ReturnedRows::Memory { rows, .. } => rows.as_slice().is_empty(),
            ReturnedRows::Stored(rows) => rows.batches.is_empty() && rows.spilled.is_none(),
        }
    }

    /// Returns the next row, or `None` at the end.
    pub async fn next_row(&mut self) -> SqlResult<Option<Vec<Datum>>> {
        match self {
            ReturnedRows::Memory { rows, .. } => Ok(rows.next()),
            ReturnedRows::Stored(rows) => match &mut rows.spilled {
                Some(spilled) => Box::pin(spilled.next_row()).await,
                None => Ok(rows.pop_row()),
            },
        }
    }

    /// Returns the next non-empty batch, or `None` at the end.
    pub async fn next_batch(&mut self) -> SqlResult<Option<RowBatch>> {
        match self {
            ReturnedRows::Memory { width, rows } => {
                let mut batch = RowBatch::new(*width);
                batch.reserve(rows.len().min(BATCH));
                rows.take(BATCH).for_each(|row| batch.push(row));
                Ok((!batch.is_empty()).then_some(batch))
            }
            ReturnedRows::Stored(rows) => match &mut rows.spilled {
                Some(spilled) => Box::pin(spilled.next()).await,
                None => Ok(rows.pop_batch()),
            },
        }
    }
}
