//! Scans of CTEs that are not inlined. Each CTE runs once, and only as far as its readers need. Its rows are cached
//! for the other readers, in memory up to `work_mem` and then in temporary files.
//!
//! A recursive CTE with one reader is not cached, unless that reader runs again. A CTE that runs with many outer values
//! [rescans](crate::rescan) its nodes.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::Expr;
use sextant_expr::rel::Cte;
use sextant_planner::{CtePlan, Instrumentation, Plan};
use sextant_resources::sync::Mutex;
use sextant_tables::spill::Budget;
use sextant_values::{Datum, SqlError, SqlResult};

use super::ExecCx;
use super::node::Node;
use super::spill::{SpilledRowReader, SpilledRun, Spool, budget, row_size};
use crate::rescan::Rescan;

/// The cached rows of a CTE, shared by its readers.
pub(crate) struct CteRows {
    /// The values of the outer references for which the CTE runs.
    args: Vec<Datum>,
    /// Whether the nodes are kept after their last row, for the run with the next arguments.
    keeps_nodes: bool,
    kept: Mutex<CteBuffer>,
}

struct CteBuffer {
    /// The plan node that produces the remaining rows.
    source: Option<Box<Node>>,
    /// That node, once it has returned all rows.
    spent: Option<Box<Node>>,
    /// The chunks of rows that have spilled to temporary files.
    stored: Vec<SpilledRun>,
    /// The rows that follow the spilled chunks.
    memory: Vec<RowBatch>,
    budget: Option<Budget>,
}

/// The place from which a reader gets its next rows.
enum Found {
    Batch(RowBatch),
    Stored(SpilledRun),
    /// The reader has consumed all cached rows and must run the CTE further.
    Source(Box<Node>),
    End,
}

impl CteRows {
    pub(crate) fn new(source: Node, args: Vec<Datum>) -> CteRows {
        let source = Some(Box::new(source));
        let kept = CteBuffer { source, spent: None, stored: Vec::new(), memory: Vec::new(), budget: None };
        CteRows { args, keeps_nodes: false, kept: Mutex::new(kept) }
    }

    /// Starts a run of `plan` with other arguments. It takes over the nodes of this run, if no reader can still need them.
    fn next_run(&self, plan: &Plan, args: Vec<Datum>, watch: Option<&Instrumentation>) -> CteRows {
        let spent = self.kept.lock().spent.take();
        let source = Rescan { watch, has_new_outer_values: true }.renewed(spent.map(|node| *node), plan);
        CteRows { keeps_nodes: self.keeps_nodes || !plan.has_ordered_effects(), ..CteRows::new(source, args) }
    }

    /// Reads the next batch of the CTE and caches it.
    async fn read_on(&self, mut source: Box<Node>, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let mut inner = ExecCx { outer_values: &self.args, epq_rows: &[], ..cx.reborrow() };
        // This reader may postpone an error, and the others must not take the rows so far for all rows.
        let fail = |error: &SqlError| self.kept.lock().source = Some(Box::new(Node::Failed(error.clone())));
        let Some(batch) = source.next_boxed(&mut inner).await.inspect_err(fail)? else {
            if self.keeps_nodes {
                self.kept.lock().spent = Some(source);
            }
            return Ok(());
        };
        let overflowing = {
            let mut kept = self.kept.lock();
            let held: usize = batch.rows().map(row_size).sum();
            kept.source = Some(source);
            kept.memory.push(batch);
            let budget = kept.budget.get_or_insert_with(|| budget(cx));
            budget.charge(held);
            match budget.is_full() {
                true => kept.budget.take().map(|budget| (std::mem::take(&mut kept.memory), budget)),
                false => None,
            }
        };
        if let Some((batches, budget)) = overflowing {
            let mut spool = Spool::new(&budget)?;
            for row in batches.iter().flat_map(RowBatch::rows) {
                spool.push(row).await?;
            }
            let stored = spool.finish().await?;
            self.kept.lock().stored.push(stored);
        }
        Ok(())
    }
}

/// The executor node that scans a shared CTE.
pub struct CteScanNode {
    query: Arc<Cte>,
    args: Arc<Vec<Expr>>,
    rows: Option<Arc<CteRows>>,
    /// The CTE's nodes and outer values, if its rows are passed on without being cached.
    stream: Option<(Box<Node>, Vec<Datum>)>,
    /// The index of the chunk being read.
    part: usize,
    /// The index of the next batch, if the chunk is in memory.
    batch: usize,
    /// The number of rows read from the chunk.
    read: usize,
    /// The reader of a spilled chunk, and the number of rows to skip because they were already read from memory.
    file: Option<(SpilledRowReader, usize)>,
    /// Whether an early-stop hint ([`Node::hint_early_stop`]) still has to be forwarded to the CTE's plan.
    has_hint: bool,
}

impl CteScanNode {
    pub(super) fn new(query: Arc<Cte>, args: Arc<Vec<Expr>>) -> CteScanNode {
        CteScanNode {
            query,
            args,
            rows: None,
            stream: None,
            part: 0,
            batch: 0,
            read: 0,
            file: None,
            has_hint: false,
        }
    }

    /// Returns to the start, if this is the node with `args`.
    pub(super) fn rescan(&mut self, args: &Arc<Vec<Expr>>) -> bool {
        (self.rows, self.stream, self.file) = (None, None, None);
        (self.part, self.batch, self.read) = (0, 0, 0);
        Arc::ptr_eq(&self.args, args)
    }

    /// Hints that the consumer will stop early; see [`Node::hint_early_stop`].
    pub(super) fn hint_early_stop(&mut self) {
        self.has_hint = true;
    }

    /// Finds the CTE's cached rows, or starts it.
    async fn start(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let values = cx.values(&self.args, &[]).await?;
        let remembered = cx.subplan_cache()?;
        let plan = sextant_resources::interruptible(|| self.query.plan())?;
        let watch = remembered.watch.as_ref();
        let source = || Node::instrumented(plan, watch);
        if remembered.is_first_scan_of(&self.query) && self.query.can_stream() {
            self.stream = Some((Box::new(source()), values));
        } else {
            self.rows = Some(remembered.cte_rows(&self.query, &values, |before| match before {
                Some(before) => before.next_run(plan, values.clone(), watch),
                None => CteRows::new(source(), values.clone()),
            }));
        }
        Ok(())
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        if self.rows.is_none() && self.stream.is_none() {
            self.start(cx).await?;
        }
        if let Some((source, args)) = &mut self.stream {
            if std::mem::take(&mut self.has_hint) {
                source.hint_early_stop(false);
            }
            return source
                .next_boxed(&mut ExecCx { outer_values: args, epq_rows: &[], ..cx.reborrow() })
                .await;
        }
        let Some(rows) = self.rows.clone() else { return Ok(None) };
        loop {
            match self.find(&rows) {
                Found::Batch(batch) => {
                    self.batch += 1;
                    self.read += batch.len();
                    return Ok(Some(batch));
                }
                Found::Source(mut source) => {
                    if std::mem::take(&mut self.has_hint) {
                        source.hint_early_stop(false);
                    }
                    rows.read_on(source, cx).await?;
                }
                Found::End => return Ok(None),
                Found::Stored(stored) => {
                    let (file, skip) = match &mut self.file {
                        Some(file) => file,
                        None => {
                            let rows = stored.read(self.query.column_count, budget(cx).block_size());
                            self.file.insert((rows, self.read))
                        }
                    };
                    let Some(mut batch) = file.next().await? else {
                        self.file = None;
                        self.part += 1;
                        (self.batch, self.read) = (0, 0);
                        continue;
                    };
                    let skipped = (*skip).min(batch.len());
                    batch.skip(skipped);
                    *skip -= skipped;
                    if !batch.is_empty() {
                        return Ok(Some(batch));
                    }
                }
            }
        }
    }

    fn find(&self, rows: &CteRows) -> Found {
        let mut kept = rows.kept.lock();
        if let Some(stored) = kept.stored.get(self.part) {
            return Found::Stored(stored.clone());
        }
        match kept.memory.get(self.batch) {
            Some(batch) => Found::Batch(batch.clone()),
            None => kept.source.take().map_or(Found::End, Found::Source),
        }
    }
}
