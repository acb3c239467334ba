//! Buffers the rows of RETURNING until the statement has finished. Rows stay in memory up to `work_mem` and then spill to local
//! disk.

use sextant_catalog::RowBatch;
use sextant_planner::Plan;
use sextant_tables::spill::Budget;
use sextant_values::{Datum, SqlResult};
use sextant_volume_interface::BoxFuture;

use crate::ExecCx;
use crate::node::{BATCH, Node};
use crate::spill::{SpilledRowReader, Spool, budget, row_size};

/// A buffer that collects result rows and spills them to disk beyond `work_mem`.
pub struct ReturnedRowsBuilder {
    width: usize,
    /// The rows in memory, and their size.
    batches: Vec<RowBatch>,
    bytes: usize,
    budget: Option<Budget>,
    spool: Option<Box<Spool>>,
}

impl ReturnedRowsBuilder {
    pub fn new(width: usize) -> ReturnedRowsBuilder {
        ReturnedRowsBuilder { width, batches: Vec::new(), bytes: 0, budget: None, spool: None }
    }

    pub async fn push_batch(&mut self, rows: RowBatch, cx: &ExecCx<'_>) -> SqlResult<()> {
        if let Some(spool) = &mut self.spool {
            return Box::pin(spool.push_all(&rows)).await;
        }
        let budget = self.budget.get_or_insert_with(|| budget(cx));
        let bytes: usize = rows.rows().map(row_size).sum();
        budget.charge(bytes);
        self.bytes += bytes;
        match self.batches.last_mut() {
            Some(last) if last.len() < BATCH && last.width() == rows.width() => rows.append_to(last, &[]),
            _ => self.batches.push(rows),
        }
        if budget.is_full() {
            let spool = self.spool.insert(Box::new(Spool::new(budget)?));
            for batch in std::mem::take(&mut self.batches) {
                Box::pin(spool.push_all(&batch)).await?;
            }
            budget.release(std::mem::take(&mut self.bytes));
        }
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
                ReturnedRows::Stored(Box::new(run.read(self.width, budget.block_size())))
            }
            _ => {
                let mut rows = Vec::with_capacity(self.batches.iter().map(RowBatch::len).sum());
                self.batches.into_iter().for_each(|batch| rows.extend(batch.into_rows()));
                ReturnedRows::Memory { width: self.width, rows: rows.into_iter() }
            }
        })
    }
}

/// A reader of buffered result rows, in their original order.
pub enum ReturnedRows {
    Memory { width: usize, rows: std::vec::IntoIter<Vec<Datum>> },
    Stored(Box<SpilledRowReader>),
}

impl ReturnedRows {
    /// Returns an empty result, for a statement without RETURNING.
    pub fn empty() -> ReturnedRows {
        ReturnedRows::Memory { width: 0, rows: Vec::new().into_iter() }
    }

    /// Returns the next row, or `None` at the end.
    pub async fn next_row(&mut self) -> SqlResult<Option<Vec<Datum>>> {
        match self {
            ReturnedRows::Memory { rows, .. } => Ok(rows.next()),
            ReturnedRows::Stored(rows) => Box::pin(rows.next_row()).await,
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
            ReturnedRows::Stored(rows) => Box::pin(rows.next()).await,
        }
    }
}
