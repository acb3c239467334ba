//! The build phase of a hash join, which loads the right rows into a hash table. When memory runs out, some partitions spill to
//! disk with all their current and future rows.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::rel::JoinKind;
use sextant_planner::Join;
use sextant_tables::spill::Budget;
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::SqlResult;

use super::key_filter::SpilledKeyFilter;
use super::rows::{InputRow, join_key};
use super::table::Table;
use crate::ExecCx;
use crate::spill::{LEVELS, PARTITIONS, Partitions, Source, SpilledRun, Spool, hash_of, partition};

/// Whether the right rows fit in memory, if necessary by spilling partitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fit {
    Yes,
    /// Memory is full, and further partitioning would not help.
    No,
}

/// An asynchronous step that must run before the next row is added.
enum Need {
    Flush(usize),
    Room,
    /// The time slice has ended, so the task must yield.
    Turn,
}

/// The partitioning state during the build phase. The first `resident` partitions are in memory.
struct Dividing {
    resident: usize,
    partitions: Partitions,
    keys: SpilledKeyFilter,
}

/// The partitions of the right side after the build phase.
pub(super) struct SpilledBuild {
    pub(super) level: u32,
    pub(super) resident: usize,
    /// The spilled rows of each partition. The entries of in-memory partitions are empty.
    pub(super) right: Vec<SpilledRun>,
    pub(super) keys: SpilledKeyFilter,
}

/// The state of the build phase of a hash join.
pub(super) struct Build {
    join: Arc<Join>,
    table: Table,
    level: u32,
    /// The number of right rows added so far, in memory or on disk.
    rows: u64,
    dividing: Option<Dividing>,
    /// Rows of the current batch that were not added because memory ran out.
    rest: RowBatch,
    /// The encoded key of the current row.
    key: Vec<u8>,
}

impl Build {
    pub(super) fn new(join: Arc<Join>, budget: Budget, level: u32) -> Build {
        let (table, rest) = (Table::new(budget), RowBatch::default());
        Build { join, table, level, rows: 0, dividing: None, rest, key: Vec::new() }
    }

    pub(super) async fn take(&mut self, mut batch: RowBatch, cx: &mut ExecCx<'_>) -> SqlResult<Fit> {
        let mut taken = 0;
        while let Some(need) = self.take_some(&mut batch, &mut taken, cx).await? {
            match need {
                Need::Flush(n) => {
                    if let Some(dividing) = &mut self.dividing {
                        dividing.partitions.flush(n).await?;
                    }
                }
                Need::Turn => yielding::yield_if_due().await,
                Need::Room if self.level < LEVELS => self.divide().await?,
                Need::Room => {
                    batch.skip(taken);
                    self.rest = batch;
                    return Ok(Fit::No);
                }
            }
        }
        Ok(Fit::Yes)
    }

    /// Adds the rows after the first `taken` until none is left or an asynchronous step is needed.
    async fn take_some(
        &mut self,
        batch: &mut RowBatch,
        taken: &mut usize,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Need>> {
        let (eval, mut pace) = (cx.eval_context(), YieldCheck::default());
        loop {
            if pace.should_yield() {
                return Ok(Some(Need::Turn));
            }
            let row = *taken;
            if row == batch.len() {
                return Ok(None);
            }
            *taken += 1;
            self.key.clear();
            if !join_key(&self.join, InputRow::Right(batch.row(row)), &eval, cx, &mut self.key).await? {
                if self.join.kind != JoinKind::Full {
                    continue;
                }
                // A full join must still output a row with a NULL key, so store it under the empty key, which matches no left row.
                self.key.clear();
            }
            self.rows += 1;
            if let Some(dividing) = &mut self.dividing {
                let hash = hash_of(self.level, &self.key);
                let n = partition(hash);
                if n >= dividing.resident {
                    dividing.keys.add(hash);
                    match dividing.partitions.put(n, batch.row(row)) {
                        true => return Ok(Some(Need::Flush(n))),
                        false => continue,
                    }
                }
            }
            self.table.push(Some(&self.key[..]), batch, row);
            if self.table.budget.is_full() {
                return Ok(Some(Need::Room));
            }
        }
    }

    /// Spills half of the in-memory partitions to disk.
    async fn divide(&mut self) -> SqlResult<()> {
        let dividing = match &mut self.dividing {
            Some(dividing) => dividing,
            None => self.dividing.insert(Dividing {
                resident: PARTITIONS,
                partitions: Partitions::new(&self.table.budget, self.level)?,
                keys: SpilledKeyFilter::new(&mut self.table.budget),
            }),
        };
        dividing.resident /= 2;
        let (batches, keys) = self.table.drain();
        let mut first = 0;
        for mut batch in batches {
            for row in 0..batch.len() {
                let key = keys.of(first + row);
                let hash = hash_of(self.level, key);
                let n = partition(hash);
                if n < dividing.resident {
                    self.table.push(Some(key), &mut batch, row);
                    continue;
                }
                dividing.keys.add(hash);
                if dividing.partitions.put(n, batch.row(row)) {
                    dividing.partitions.flush(n).await?;
                }
            }
            first += batch.len();
        }
        Ok(())
    }

    /// Ends the build phase. Returns the hash table and the spilled partitions, if any.
    pub(super) async fn finish(self) -> SqlResult<(Table, Option<SpilledBuild>)> {
        let Some(Dividing { resident, partitions, keys }) = self.dividing else {
            return Ok((self.table, None));
        };
        let mut right = partitions.finish().await?;
        for stored in &mut right {
            // If one partition received every row, the rows probably share a key, and no other hash would split them.
            if stored.rows() == self.rows {
                stored.level = LEVELS;
            }
        }
        Ok((self.table, Some(SpilledBuild { level: self.level, resident, right, keys })))
    }

    /// Returns the rows that a build at the last partitioning level has taken, without those that cannot match.
    pub(super) fn into_batches(self) -> VecDeque<RowBatch> {
        let mut batches = self.table.into_batches();
        if !self.rest.is_empty() {
            batches.push_back(self.rest);
        }
        batches
    }

    /// Discards the in-memory rows, which the caller already has on disk, and returns a fresh memory budget.
    pub(super) fn into_budget(self) -> Budget {
        self.table.budget.empty_with_same_limit()
    }

    /// Writes the rows added so far and all remaining rows of `right` to a temporary file.
    pub(super) async fn store(
        mut self,
        mut right: Source,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<(SpilledRun, Budget)> {
        let mut spool = Spool::new(&self.table.budget)?;
        let (batches, _) = self.table.drain();
        for batch in batches {
            spool.push_all(&batch).await?;
        }
        spool.push_all(&self.rest).await?;
        while let Some(batch) = right.next(cx).await? {
            spool.push_all(&batch).await?;
        }
        Ok((spool.finish().await?, self.into_budget()))
    }
}
