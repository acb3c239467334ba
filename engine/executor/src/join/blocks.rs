//! Block nested loop join, for right rows that neither fit in memory nor can be partitioned. Each block holds as many left rows as
//! fit in memory, and costs one scan of all right rows.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::rel::JoinKind;
use sextant_planner::Join;
use sextant_tables::spill::Budget;
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::{SqlError, SqlResult};

use super::rows::{InputRow, JoinRows, join_key, meet};
use super::table::Table;
use crate::ExecCx;
use crate::node::BATCH;
use crate::postponed_error::BatchStart;
use crate::spill::{Source, SpilledRowReader, SpilledRun};

/// The state of a block nested loop join.
pub(super) struct BlockNestedLoop {
    join: Arc<Join>,
    left: Source,
    /// The current batch of left rows.
    rest: RowBatch,
    /// The number of rows of `rest` that have been moved into blocks.
    loaded: usize,
    right: SpilledRun,
    /// The current block of left rows.
    table: Table,
    /// Marks the rows of the block that have found a match.
    matched: Vec<bool>,
    /// For a full join, marks the right rows that have found a match, by position.
    found: Vec<bool>,
    phase: Phase,
}

enum Phase {
    /// Loading the next block of left rows.
    Load,
    /// Scanning the right rows against the block.
    Pass(Box<Passing>),
    /// Emitting the left rows that are output without a right row, as in left, semi and anti joins. Holds the
    /// index of the next row in the block.
    Alone(usize),
    /// Emitting the unmatched right rows of a full join, after the last block.
    Rest(Box<SpilledRowReader>, usize),
    /// The error that follows the last batch.
    Failed(SqlError),
    Done,
}

struct Passing {
    rows: SpilledRowReader,
    /// The current batch of right rows.
    batch: RowBatch,
    /// The index in `batch` of the row that is probing the block.
    row: usize,
    /// The position of the batch's first row among all right rows.
    first: usize,
    scratch: RowBatch,
    /// The current right row's next candidate in the block, or `None` if that row has not started probing.
    candidate: Option<Option<usize>>,
    key: Vec<u8>,
}

impl BlockNestedLoop {
    pub(super) fn new(join: Arc<Join>, left: Source, right: SpilledRun, budget: Budget) -> BlockNestedLoop {
        let (rest, matched) = (RowBatch::default(), Vec::new());
        let count = if join.kind == JoinKind::Full { right.rows() as usize } else { 0 };
        let found = vec![false; count];
        BlockNestedLoop {
            join,
            left,
            rest,
            loaded: 0,
            right,
            table: Table::new(budget),
            matched,
            found,
            phase: Phase::Load,
        }
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        let mut out = RowBatch::new(self.join.width());
        loop {
            match &mut self.phase {
                Phase::Load => {
                    self.load(cx).await?;
                    if self.table.len() == 0 {
                        self.phase = match self.found.is_empty() {
                            true => Phase::Done,
                            false => {
                                let rows =
                                    self.right.read(self.join.right_width, self.table.budget.block_size());
                                Phase::Rest(Box::new(rows), 0)
                            }
                        };
                        continue;
                    }
                    self.matched.resize(self.table.len(), false);
                    self.phase = Phase::Pass(Box::new(Passing {
                        rows: self.right.read(self.join.right_width, self.table.budget.block_size()),
                        batch: RowBatch::default(),
                        row: 0,
                        first: 0,
                        scratch: self.join.scratch(),
                        candidate: None,
                        key: Vec::new(),
                    }));
                }
                Phase::Pass(passing) => {
                    let marks = (&mut self.matched[..], &mut self.found[..]);
                    let start = BatchStart::now(cx);
                    let filled = passing.fill(&self.join, &self.table, marks, cx, &mut out).await;
                    let has_more = match filled {
                        Ok(has_more) => has_more,
                        Err(error) => {
                            self.phase = Phase::Failed(start.postpone(error, &out, cx)?);
                            return Ok(Some(out));
                        }
                    };
                    if has_more {
                        if out.len() < BATCH {
                            yielding::yield_if_due().await;
                        }
                    } else if let Some(batch) = passing.rows.next().await? {
                        passing.first += passing.batch.len();
                        passing.batch = batch;
                        passing.row = 0;
                    } else {
                        self.phase = Phase::Alone(0);
                    }
                }
                Phase::Alone(from) => {
                    let mut rows = *from..self.table.len();
                    let alone = rows.by_ref().filter(|n| self.join.gives_alone(self.matched[*n]));
                    for n in alone.take(BATCH) {
                        self.join.alone(self.table.row(n), &mut out);
                    }
                    *from = rows.start;
                    if *from == self.table.len() {
                        self.phase = Phase::Load;
                    }
                }
                Phase::Rest(rows, first) => match rows.next().await? {
                    Some(batch) => {
                        for (right, found) in batch.rows().zip(&self.found[*first..]) {
                            if !found {
                                self.join.right_alone(right, &mut out);
                            }
                        }
                        *first += batch.len();
                    }
                    None => self.phase = Phase::Done,
                },
                Phase::Failed(error) => return Err(error.clone()),
                Phase::Done => return Ok((!out.is_empty()).then_some(out)),
            }
            if out.len() >= BATCH {
                return Ok(Some(out));
            }
        }
    }

    /// Loads the next block of left rows.
    async fn load(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        self.matched.clear();
        self.table = Table::new(self.table.budget.empty_with_same_limit());
        loop {
            self.load_rest(cx).await?;
            if self.is_full() {
                return Ok(());
            }
            let Some(batch) = self.left.next(cx).await? else { return Ok(()) };
            (self.rest, self.loaded) = (batch, 0);
        }
    }

    /// Whether the block is full. A block holds at least one row, however small the memory budget is.
    fn is_full(&self) -> bool {
        self.table.len() > 0 && self.table.budget.is_full()
    }

    /// Moves pending left rows into the block until it is full.
    async fn load_rest(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let (eval, mut key) = (cx.eval_context(), Vec::new());
        while !self.is_full() && self.loaded < self.rest.len() {
            key.clear();
            let row = InputRow::Left(self.rest.row(self.loaded));
            let has_key = join_key(&self.join, row, &eval, cx, &mut key).await?;
            self.table.push(has_key.then_some(&key[..]), &mut self.rest, self.loaded);
            self.loaded += 1;
        }
        Ok(())
    }
}

impl Passing {
    /// Joins the current batch of right rows with the block. Returns false when that batch is used up, and true when the output is
    /// full or the time slice has ended.
    async fn fill(
        &mut self,
        join: &Join,
        table: &Table,
        (matched, found): (&mut [bool], &mut [bool]),
        cx: &mut ExecCx<'_>,
        out: &mut RowBatch,
    ) -> SqlResult<bool> {
        let (eval, mut pace) = (cx.eval_context(), YieldCheck::default());
        while self.row < self.batch.len() {
            if pace.should_yield() {
                return Ok(true);
            }
            let right = self.batch.row(self.row);
            let mut candidate = match self.candidate.take() {
                Some(candidate) => candidate,
                None => {
                    self.key.clear();
                    let has_key = join_key(join, InputRow::Right(right), &eval, cx, &mut self.key).await?;
                    if has_key { table.first(&self.key) } else { None }
                }
            };
            while let Some(n) = candidate {
                let (is_done, joined) = (matched[n] && join.kind.outputs_left_only(), out.len());
                let is_match = match is_done {
                    true => Ok(false),
                    false => {
                        meet(join, (table.row(n), right), &eval, cx, (&mut self.scratch, &mut *out)).await
                    }
                };
                if is_match.inspect_err(|_| out.truncate(joined))? {
                    matched[n] = true;
                    if let Some(mark) = found.get_mut(self.first + self.row) {
                        *mark = true;
                    }
                }
                candidate = table.after(n);
                if out.len() >= BATCH || pace.should_yield() {
                    self.candidate = Some(candidate);
                    return Ok(true);
                }
            }
            self.row += 1;
        }
        Ok(false)
    }
}
