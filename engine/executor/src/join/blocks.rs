//! Right rows passing by blocks of left rows: for right rows that do not fit in memory and cannot be divided. Each block of left
//! rows is as large as memory allows, and costs one reading of all right rows.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_query::bind::JoinKind;
use sextant_query::plan::Join;
use sextant_tables::spill::Budget;
use sextant_tables::turn;
use sextant_tables::turn::Pace;
use sextant_values::{Datum, SqlResult};

use super::rows::JoinRows;
use super::table::Table;
use crate::Cx;
use crate::node::BATCH;
use crate::spill::{Source, Stored, StoredRows};

/// See the module.
pub(super) struct Blocks {
    join: Arc<Join>,
    left: Source,
    /// Left rows for which the last block had no room, the first last.
    rest: Vec<Vec<Datum>>,
    right: Stored,
    /// The block, and which of its rows have matched.
    table: Table,
    matched: Vec<bool>,
    /// Of a full join: which right rows were found, by their number.
    found: Vec<bool>,
    phase: Phase,
}

enum Phase {
    /// A block is read.
    Load,
    /// Right rows pass by it.
    Pass(Box<Passing>),
    /// Its rows from here on that come out alone do so.
    Alone(usize),
    /// There are no more left rows: right rows that none of them found come out.
    Rest(Box<StoredRows>, usize),
    Done,
}

struct Passing {
    rows: StoredRows,
    /// The right rows at hand, and which of them is looking.
    batch: RowBatch,
    row: usize,
    /// The number of the first one among all right rows.
    first: usize,
    scratch: RowBatch,
    /// Its next candidate in the block; `None` when it did not begin.
    candidate: Option<Option<usize>>,
    key: Vec<u8>,
}

impl Blocks {
    pub(super) fn new(join: Arc<Join>, left: Source, right: Stored, budget: Budget) -> Blocks {
        let (rest, matched) = (Vec::new(), Vec::new());
        let count = if join.kind == JoinKind::Full { right.rows() as usize } else { 0 };
        let found = vec![false; count];
        Blocks { join, left, rest, right, table: Table::new(budget), matched, found, phase: Phase::Load }
    }

    pub(super) async fn next(&mut self, cx: &mut Cx<'_>) -> SqlResult<Option<RowBatch>> {
        let mut out = RowBatch::new(self.join.width());
        loop {
            match &mut self.phase {
                Phase::Load => {
                    self.load(cx).await?;
                    if self.table.len() == 0 {
                        self.phase = match self.found.is_empty() {
                            true => Phase::Done,
                            false => {
                                let rows = self.right.read(self.join.right_width, self.table.budget.block());
                                Phase::Rest(Box::new(rows), 0)
                            }
                        };
                        continue;
                    }
                    self.matched.resize(self.table.len(), false);
                    self.phase = Phase::Pass(Box::new(Passing {
                        rows: self.right.read(self.join.right_width, self.table.budget.block()),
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
                    if passing.fill(&self.join, &self.table, marks, cx, &mut out)? {
                        if out.len() < BATCH {
                            turn::give_way().await;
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
                Phase::Done => return Ok((!out.is_empty()).then_some(out)),
            }
            if out.len() >= BATCH {
                return Ok(Some(out));
            }
        }
    }

    /// Reads the next block.
    async fn load(&mut self, cx: &mut Cx<'_>) -> SqlResult<()> {
        self.matched.clear();
        self.table = Table::new(self.table.budget.another());
        loop {
            self.load_rest(cx)?;
            if self.is_full() {
                return Ok(());
            }
            let Some(batch) = self.left.next(cx).await? else { return Ok(()) };
            self.rest.extend(batch.into_rows());
            self.rest.reverse();
        }
    }

    /// A block has one row at least, however little may be held.
    fn is_full(&self) -> bool {
        self.table.len() > 0 && self.table.budget.is_full()
    }

    /// Takes rows as long as there is room.
    fn load_rest(&mut self, cx: &Cx<'_>) -> SqlResult<()> {
        let eval = cx.eval();
        while !self.is_full()
            && let Some(row) = self.rest.pop()
        {
            let mut key = Vec::with_capacity(16);
            let has_key = self.join.left_key(&row, &eval, &mut key)?;
            self.table.push(has_key.then_some(key), row);
        }
        Ok(())
    }
}

impl Passing {
    /// Joins the right rows at hand until they are used up (false), the batch is full, or the turn is over.
    fn fill(
        &mut self,
        join: &Join,
        table: &Table,
        (matched, found): (&mut [bool], &mut [bool]),
        cx: &Cx<'_>,
        out: &mut RowBatch,
    ) -> SqlResult<bool> {
        let (eval, mut pace) = (cx.eval(), Pace::default());
        while self.row < self.batch.len() {
            if pace.is_over() {
                return Ok(true);
            }
            let right = self.batch.row(self.row);
            let mut candidate = match self.candidate.take() {
                Some(candidate) => candidate,
                None => {
                    self.key.clear();
                    let has_key = join.right_key(right, &eval, &mut self.key)?;
                    if has_key { table.first(&self.key) } else { None }
                }
            };
            while let Some(n) = candidate {
                let is_done = matched[n] && join.kind.gives_left();
                if !is_done && join.meet((table.row(n), right), &eval, &mut self.scratch, out)? {
                    matched[n] = true;
                    if let Some(mark) = found.get_mut(self.first + self.row) {
                        *mark = true;
                    }
                }
                candidate = table.after(n);
                if out.len() >= BATCH || pace.is_over() {
                    self.candidate = Some(candidate);
                    return Ok(true);
                }
            }
            self.row += 1;
        }
        Ok(false)
    }
}
