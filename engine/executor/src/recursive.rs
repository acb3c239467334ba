//! Executes WITH RECURSIVE. The non-recursive term fills the first working table. The recursive term then runs once per working
//! table, and its output becomes the next one, until that is empty.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use sextant_catalog::RowBatch;
use sextant_expr::rel::WorkingTable;
use sextant_planner::{Instrumentation, Plan, RecursiveUnion};
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::spill::Budget;
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::{SqlError, SqlResult};

use super::ExecCx;
use super::node::{BATCH, BATCH_BYTES, Node, put_row_key};
use super::spill::{SpilledRowReader, SpilledRun, Spool, budget, hash_budget, row_size};
use crate::dependence::Dependence;
use crate::key_index::KeyIndex;
use crate::postponed_error::BatchStart;
use crate::recursive_inline::{InlineTerm, Stopped};
use crate::rescan::{RepeatedTree, Rescan};
use crate::vectorized::{run_ahead, tree};

/// For a consumer that may stop early, iterations without nodes end once their rows have this many bytes.
const ON_DEMAND_BYTES: usize = 16 << 10;

/// The rows of a recursive CTE's working table.
pub(crate) struct WorkingRows {
    /// A process-wide unique id of this working table.
    pub(super) number: u64,
    held: Held,
}

enum Held {
    Memory(Vec<RowBatch>),
    Stored(SpilledRun),
}

/// The next working table, while it is being filled.
#[derive(Default)]
struct Collected {
    batches: Vec<RowBatch>,
    /// The memory of `batches`, in bytes.
    bytes: usize,
    budget: Option<Budget>,
    spool: Option<Spool>,
}

impl Collected {
    async fn add(&mut self, batch: &RowBatch, cx: &ExecCx<'_>) -> SqlResult<()> {
        if let Some(spool) = &mut self.spool {
            return Box::pin(spool.push_all(batch)).await;
        }
        let (budget, bytes) = (self.budget.get_or_insert_with(|| budget(cx)), bytes_of(batch));
        budget.charge(bytes);
        self.bytes += bytes;
        match self.batches.last_mut().filter(|last| last.len() + batch.len() <= BATCH) {
            Some(last) => batch.rows().for_each(|row| last.push(row.iter().cloned())),
            None => self.batches.push(batch.clone()),
        }
        if budget.is_full() {
            budget.release(std::mem::take(&mut self.bytes));
            let spool = self.spool.insert(Spool::new(budget)?);
            for batch in std::mem::take(&mut self.batches) {
                Box::pin(spool.push_all(&batch)).await?;
            }
        }
        Ok(())
    }

    /// Puts `batch` in place of the only batch, which has been removed.
    fn replace(&mut self, batch: RowBatch) {
        let bytes = bytes_of(&batch);
        if let Some(budget) = &mut self.budget {
            budget.release(std::mem::replace(&mut self.bytes, bytes));
            budget.charge(bytes);
        }
        self.batches.extend((!batch.is_empty()).then_some(batch));
    }

    /// Takes the rows that were added since the last call, if there are any.
    async fn finish(&mut self) -> SqlResult<Option<WorkingRows>> {
        static NUMBERS: AtomicU64 = AtomicU64::new(1);
        let held = match self.spool.take() {
            Some(spool) => Held::Stored(Box::pin(spool.finish()).await?),
            None if self.batches.is_empty() => return Ok(None),
            None => Held::Memory(std::mem::take(&mut self.batches)),
        };
        if let Some(budget) = &mut self.budget {
            budget.release(std::mem::take(&mut self.bytes));
        }
        Ok(Some(WorkingRows { number: NUMBERS.fetch_add(1, Ordering::Relaxed), held }))
    }
}

fn bytes_of(batch: &RowBatch) -> usize {
    batch.rows().map(row_size).sum()
}

/// The executor node for a recursive CTE.
pub struct RecursiveNode {
    recursion: Arc<RecursiveUnion>,
    base: Node,
    step: Arc<Plan>,
    tree: RepeatedTree,
    watch: Option<Instrumentation>,
    /// Whether the recursive term has no effects, so that it may run before its rows are needed.
    is_pure: bool,
    /// The recursive term, if it can run without nodes.
    inline: Option<InlineTerm>,
    is_on_demand: bool,
    run: Run,
}

/// The state of one run of a recursive CTE.
#[derive(Default)]
struct Run {
    /// The working table of the current iteration, or `None` while the non-recursive term runs.
    working: Option<Arc<WorkingRows>>,
    next: Collected,
    /// Whether the term that ran last has returned all its rows.
    is_term_over: bool,
    is_over: bool,
    /// For UNION without ALL, the encoded rows seen so far.
    seen: KeyIndex,
    key: Vec<u8>,
    budget: Option<Budget>,
    /// The number of rows returned so far.
    returned: usize,
    /// The error that follows the last batch.
    postponed: Option<SqlError>,
}

impl RecursiveNode {
    pub(super) fn new(
        base: Node,
        step: Arc<Plan>,
        recursion: Arc<RecursiveUnion>,
        watch: Option<&Instrumentation>,
    ) -> RecursiveNode {
        let is_pure = Dependence::of(&step) < Dependence::Anything;
        // EXPLAIN ANALYZE counts the rows of each node.
        let inline = InlineTerm::of(&step, &recursion.working_table).filter(|_| is_pure && watch.is_none());
        RecursiveNode {
            recursion,
            base,
            is_pure,
            inline,
            step,
            tree: RepeatedTree::default(),
            watch: watch.cloned(),
            is_on_demand: false,
            run: Run::default(),
        }
    }

    /// Returns to the start, if this is the node for `recursion`.
    pub(super) fn rescan(&mut self, base: &Plan, recursion: &Arc<RecursiveUnion>, how: Rescan<'_>) -> bool {
        let is_own = Arc::ptr_eq(&self.recursion, recursion);
        if is_own {
            self.base.rescan(base, how);
            self.run = Run::default();
        }
        is_own
    }

    /// Hints that the consumer will stop early; see [`Node::hint_early_stop`].
    pub(super) fn hint_early_stop(&mut self) {
        self.is_on_demand = true;
        self.running().into_iter().for_each(|running| running.hint_early_stop(false));
    }

    /// Returns the node that is producing rows: first the non-recursive term, then the recursive term.
    fn running(&mut self) -> Option<&mut Node> {
        match self.run.working {
            _ if self.run.is_over => None,
            Some(_) => self.tree.running(),
            None => Some(&mut self.base),
        }
    }

    /// Returns the next batch. It may join the rows of several iterations, up to as many as were returned before.
    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        if let Some(error) = &self.run.postponed {
            return Err(error.clone());
        }
        if let Some(working) = &self.run.working {
            // Install this node's working table again: another execution of the same CTE may have
            // replaced it.
            cx.subplan_cache()?.set_working(&self.recursion.working_table, working.clone());
        }
        let Some(mut out) = self.next_new_rows(cx).await? else { return Ok(None) };
        let wanted = if self.reads_ahead() { self.run.returned.min(BATCH / 2) } else { 0 };
        let (start, mut bytes) = (BatchStart::now(cx), 0);
        while out.len() < wanted && bytes < BATCH_BYTES {
            match self.next_new_rows(cx).await {
                Ok(Some(more)) => {
                    bytes += bytes_of(&more);
                    more.append_to(&mut out, &[]);
                }
                Ok(None) => break,
                Err(error) => {
                    self.run.postponed = Some(start.postpone(error, &out, cx)?);
                    break;
                }
            }
        }
        self.run.returned += out.len();
        Ok(Some(out))
    }

    fn reads_ahead(&self) -> bool {
        self.is_pure && !self.is_on_demand && self.run.working.is_some()
    }

    /// Returns the next rows of either term, and adds them to the next working table.
    async fn next_new_rows(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        while !self.run.is_over {
            yielding::yield_if_due_amortized().await;
            if let Some(error) = &self.run.postponed {
                return Err(error.clone());
            }
            if self.run.is_term_over {
                match self.iterate_inline(cx)? {
                    Some(rows) if !rows.is_empty() => return Ok(Some(rows)),
                    Some(_) => continue,
                    None => self.start_iteration(cx).await?,
                }
            }
            let Some(running) = self.running() else { break };
            let found = if running.is_exhausted() { None } else { running.next_batch(cx).await? };
            let Some(mut batch) = found else {
                self.run.is_term_over = true;
                continue;
            };
            self.keep_new(&mut batch, cx)?;
            if !batch.is_empty() {
                self.run.next.add(&batch, cx).await?;
                return Ok(Some(batch));
            }
        }
        Ok(None)
    }

    /// Runs some iterations without nodes and returns their rows, or `None` if the next iteration needs the nodes.
    fn iterate_inline(&mut self, cx: &ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        let next = &mut self.run.next;
        let is_small = next.spool.is_none() && next.batches.len() == 1;
        let is_allowed = cx.ctx.allows_fast_path(FastPath::RecursiveInline);
        let Some(mut term) = self.inline.take_if(|_| is_small && is_allowed) else { return Ok(None) };
        FastPath::RecursiveInline.count_use();
        let mut working = next.batches.pop().unwrap_or_default();
        let (mut out, mut fresh) = (RowBatch::new(working.width()), RowBatch::new(working.width()));
        let (eval, mut pace, mut bytes) = (cx.eval_context(), YieldCheck::default(), 0);
        let (wanted, most) = (
            self.run.returned.clamp(1, BATCH),
            if self.is_on_demand { ON_DEMAND_BYTES } else { BATCH_BYTES },
        );
        let mut outcome = Ok(());
        while outcome.is_ok()
            && !working.is_empty()
            && out.len() < wanted
            && bytes < most
            && !pace.should_yield()
        {
            fresh.truncate(0);
            outcome = term.run(&working, &eval, &mut fresh);
            if matches!(outcome, Err(Stopped::Waiting | Stopped::TooLong)) {
                break;
            }
            self.keep_new(&mut fresh, cx)?;
            bytes += bytes_of(&fresh);
            fresh.rows().for_each(|row| out.push(row.iter().cloned()));
            std::mem::swap(&mut working, &mut fresh);
        }
        self.inline = Some(term);
        self.run.next.replace(working);
        match outcome {
            Err(Stopped::Failed(error)) => {
                self.run.postponed = Some(BatchStart::now(cx).postpone(error, &out, cx)?)
            }
            Err(_) if out.is_empty() => return Ok(None),
            _ => {}
        }
        Ok(Some(out))
    }

    /// Starts the recursive term for the rows that the previous term has returned, if there are any.
    async fn start_iteration(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let Some(working) = self.run.next.finish().await?.map(Arc::new) else {
            self.run.is_over = true;
            return Ok(());
        };
        cx.subplan_cache()?.set_working(&self.recursion.working_table, working.clone());
        self.run.is_term_over = false;
        let is_first = self.run.working.replace(working).is_none();
        let (watch, reads_ahead) = (self.watch.as_ref(), self.reads_ahead());
        self.tree.expect_rescans(&self.step, watch);
        let node = self.tree.start(&self.step, Rescan { watch, has_new_outer_values: is_first });
        if self.is_on_demand {
            node.hint_early_stop(false);
        } else if reads_ahead && tree::is_sequential(node, cx) {
            run_ahead(node, cx).await?;
        }
        Ok(())
    }

    /// For UNION without ALL, removes the rows that were seen before.
    fn keep_new(&mut self, batch: &mut RowBatch, cx: &ExecCx<'_>) -> SqlResult<()> {
        let Some(types) = &self.recursion.distinct_types else { return Ok(()) };
        let Run { seen, key, budget, .. } = &mut self.run;
        let budget = budget.get_or_insert_with(|| hash_budget(cx));
        batch.retain(|row| {
            put_row_key(row, types, key);
            let is_new = seen.insert(key);
            if is_new {
                budget.charge(KeyIndex::size_of(key));
            }
            SqlResult::Ok(is_new)
        })
    }
}

/// The executor node that scans a recursive CTE's working table.
pub struct WorkTableScanNode {
    table: Arc<WorkingTable>,
    rows: Option<Arc<WorkingRows>>,
    /// The position of the next batch in memory.
    at: usize,
    file: Option<SpilledRowReader>,
}

impl WorkTableScanNode {
    pub(super) fn new(table: Arc<WorkingTable>) -> WorkTableScanNode {
        WorkTableScanNode { table, rows: None, at: 0, file: None }
    }

    /// Returns to the start, if this is the node for `table`.
    pub(super) fn rescan(&mut self, table: &Arc<WorkingTable>) -> bool {
        (self.rows, self.at, self.file) = (None, 0, None);
        Arc::ptr_eq(&self.table, table)
    }

    pub(super) fn is_exhausted(&self) -> bool {
        matches!(self.rows.as_deref(), Some(WorkingRows { held: Held::Memory(batches), .. }) if self.at >= batches.len())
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
            Held::Memory(batches) => {
                self.at += 1;
                Ok(batches.get(self.at - 1).cloned())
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
