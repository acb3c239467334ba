//! Executes WITH RECURSIVE. The non-recursive term fills the first working table. The recursive term then runs once per working
//! table, and its output becomes the next one, until that is empty.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use sextant_catalog::RowBatch;
use sextant_expr::rel::WorkingTable;
use sextant_planner::{Instrumentation, Plan, RecursiveUnion};
use sextant_tables::spill::Budget;
use sextant_values::{Datum, SqlError, SqlResult};

use super::ExecCx;
use super::node::{BATCH, Node, row_key};
use super::spill::{SpilledRowReader, SpilledRun, Spool, budget, hash_budget, row_size};

/// The memory overhead of a hash set entry, in bytes.
const OVERHEAD: usize = 48;

/// The rows of a recursive CTE's working table.
pub(crate) struct WorkingRows {
    /// A process-wide unique id of this working table.
    pub(super) number: u64,
    held: Held,
}

enum Held {
    Memory(Vec<Vec<Datum>>),
    Stored(SpilledRun),
}

/// The next working table, while it is being filled.
#[derive(Default)]
struct Collected {
    rows: Vec<Vec<Datum>>,
    count: u64,
    budget: Option<Budget>,
    spool: Option<Spool>,
}

impl Collected {
    async fn add(&mut self, batch: &RowBatch, cx: &ExecCx<'_>) -> SqlResult<()> {
        self.count += batch.len() as u64;
        let budget = self.budget.get_or_insert_with(|| budget(cx));
        for row in batch.rows() {
            if let Some(spool) = &mut self.spool {
                spool.push(row).await?;
                continue;
            }
            budget.charge(row_size(row));
            self.rows.push(row.to_vec());
            if budget.is_full() {
                let spool = self.spool.insert(Spool::new(budget)?);
                for row in std::mem::take(&mut self.rows) {
                    budget.release(row_size(&row));
                    spool.push(&row).await?;
                }
            }
        }
        Ok(())
    }

    async fn finish(self) -> SqlResult<WorkingRows> {
        static NUMBERS: AtomicU64 = AtomicU64::new(1);
        let held = match self.spool {
            Some(spool) => Held::Stored(spool.finish().await?),
            None => Held::Memory(self.rows),
        };
        Ok(WorkingRows { number: NUMBERS.fetch_add(1, Ordering::Relaxed), held })
    }
}

/// The executor node for a recursive CTE.
pub struct RecursiveNode {
    recursion: Arc<RecursiveUnion>,
    step: Arc<Plan>,
    watch: Option<Instrumentation>,
    /// The node that is producing rows: first the non-recursive term, then one iteration of the recursive term.
    running: Option<Node>,
    working: Option<Arc<WorkingRows>>,
    next: Collected,
    /// For UNION without ALL, the encoded rows seen so far.
    seen: HashSet<Vec<u8>>,
    is_on_demand: bool,
    budget: Option<Budget>,
}

impl RecursiveNode {
    pub(super) fn new(
        base: Node,
        step: Arc<Plan>,
        recursion: Arc<RecursiveUnion>,
        watch: Option<&Instrumentation>,
    ) -> RecursiveNode {
        RecursiveNode {
            recursion,
            step,
            watch: watch.cloned(),
            running: Some(base),
            working: None,
            next: Collected::default(),
            seen: HashSet::new(),
            is_on_demand: false,
            budget: None,
        }
    }

    /// Hints that the consumer will stop early; see [`Node::hint_early_stop`].
    pub(super) fn hint_early_stop(&mut self) {
        self.is_on_demand = true;
        self.running.iter_mut().for_each(|running| running.hint_early_stop(false));
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        while let Some(running) = &mut self.running {
            if let Some(working) = &self.working {
                // Install this node's working table again: another execution of the same CTE may have
                // replaced it.
                cx.subplan_cache()?.set_working(&self.recursion.working_table, working.clone());
            }
            if let Some(mut batch) = running.next_boxed(cx).await? {
                self.keep_new(&mut batch, cx)?;
                if !batch.is_empty() {
                    self.next.add(&batch, cx).await?;
                    return Ok(Some(batch));
                }
                continue;
            }
            let found = std::mem::take(&mut self.next);
            self.running = None;
            if found.count > 0 {
                self.working = Some(Arc::new(found.finish().await?));
                self.running = Some(Node::instrumented(&self.step, self.watch.as_ref()));
                if self.is_on_demand {
                    self.hint_early_stop();
                }
            }
        }
        Ok(None)
    }

    /// For UNION without ALL, removes the rows that were seen before.
    fn keep_new(&mut self, batch: &mut RowBatch, cx: &ExecCx<'_>) -> SqlResult<()> {
        let Some(types) = &self.recursion.distinct_types else { return Ok(()) };
        let budget = self.budget.get_or_insert_with(|| hash_budget(cx));
        let seen = &mut self.seen;
        batch.retain(|row| {
            let key = row_key(row, types);
            let len = key.len();
            let is_new = seen.insert(key);
            if is_new {
                budget.charge(len + OVERHEAD);
            }
            SqlResult::Ok(is_new)
        })
    }
}

/// The executor node that scans a recursive CTE's working table.
pub struct WorkTableScanNode {
    table: Arc<WorkingTable>,
    rows: Option<Arc<WorkingRows>>,
    at: usize,
    file: Option<SpilledRowReader>,
}

impl WorkTableScanNode {
    pub(super) fn new(table: Arc<WorkingTable>) -> WorkTableScanNode {
        WorkTableScanNode { table, rows: None, at: 0, file: None }
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        let width = self.table.column_count;
        let rows = match &self.rows {
            Some(rows) => rows.clone(),
            None => {
                let rows = cx.subplan_cache()?.working(&self.table);
                let missing = || SqlError::internal("the working table of a recursive query is missing");
                self.rows.insert(rows.ok_or_else(missing)?).clone()
            }
        };
        match &rows.held {
            Held::Memory(rows) => {
                let mut out = RowBatch::new(width);
                rows[self.at..].iter().take(BATCH).for_each(|row| out.push(row.iter().cloned()));
                self.at += out.len();
                Ok((!out.is_empty()).then_some(out))
            }
            Held::Stored(stored) => {
                let file = match &mut self.file {
                    Some(file) => file,
                    None => self.file.insert(stored.read(width, budget(cx).block_size())),
                };
                file.next().await
            }
        }
    }
}
