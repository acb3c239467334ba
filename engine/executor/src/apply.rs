//! LATERAL joins, which rescan the right side once for each left row. If that side is a plain index lookup and there are enough left
//! rows, their keys are looked up [in batches](BatchedLookups) instead.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::rel::JoinKind;
use sextant_pages::buffer::PrefetchWindow;
use sextant_planner::{Apply, Instrumentation, Plan};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult};

use super::ExecCx;
use super::node::{BATCH, Node};
use super::scan::FIRST_ROWS;
use super::scan::prefetch::prefetch_inner_side;
use crate::eval::evaluate;
use crate::limit::RowLimit;
use crate::postponed_error::BatchStart;
use crate::rescan::{RepeatedTree, Rescan};
use crate::vectorized::BatchedLookups;

/// The executor node for a LATERAL join.
pub struct ApplyNode {
    apply: Arc<Apply>,
    left: Node,
    right: Arc<Plan>,
    watch: Option<Instrumentation>,
    tree: RepeatedTree,
    /// The values of the outer references for the current left row.
    args: Vec<Datum>,
    /// The number of left rows for which the right side has started.
    runs: usize,
    /// The current batch of left rows.
    batch: RowBatch,
    /// The index in `batch` of the row for which the right side is running.
    row: usize,
    /// Whether the right side has returned a row for the current left row, once it has started.
    has_matched: Option<bool>,
    /// The number of rows at which the next batch ends.
    batch_rows: usize,
    /// Whether the right side has effects, and must run only when the consumer asks for its rows.
    is_stepwise: bool,
    /// The error that follows the last batch.
    postponed: Option<SqlError>,
    prefetch: PrefetchWindow,
    /// Whether the consumer may stop early, so that only a long run works ahead.
    stops_early: bool,
    /// Whether this run has not yet tried to start `batched`.
    may_batch: bool,
    batched: Option<Box<BatchedLookups>>,
}

impl ApplyNode {
    pub(super) fn new(
        left: Node,
        right: Arc<Plan>,
        apply: Arc<Apply>,
        watch: Option<&Instrumentation>,
    ) -> ApplyNode {
        let (batch, watch) = (RowBatch::new(0), watch.cloned());
        ApplyNode {
            apply,
            left,
            right,
            watch,
            batch,
            row: 0,
            tree: RepeatedTree::default(),
            args: Vec::new(),
            runs: 0,
            has_matched: None,
            batch_rows: BATCH,
            is_stepwise: false,
            postponed: None,
            prefetch: PrefetchWindow::default(),
            stops_early: false,
            may_batch: true,
            batched: None,
        }
    }

    /// Uses the nodes with which an earlier apply ran the same right side.
    pub(super) fn with_tree(self, tree: RepeatedTree) -> ApplyNode {
        ApplyNode { tree, ..self }
    }

    /// Returns the left input, the nodes of the right side, and the number of times that these have run.
    pub(super) fn into_parts(self) -> (Node, RepeatedTree, usize) {
        (self.left, self.tree, self.runs)
    }

    /// Returns to the start, if this is the node for `apply`.
    pub(super) fn rescan(&mut self, left: &Plan, apply: &Arc<Apply>, how: Rescan<'_>) -> bool {
        let is_own = Arc::ptr_eq(&self.apply, apply);
        if is_own {
            self.left.rescan(left, how);
            (self.batch, self.row, self.has_matched) = (RowBatch::new(0), 0, None);
            (self.batch_rows, self.postponed) = (BATCH, None);
            (self.stops_early, self.may_batch, self.batched) = (false, true, None);
        }
        is_own
    }

    /// Hints that the consumer will stop early; see [`Node::hint_early_stop`].
    pub(super) fn hint_early_stop(&mut self) {
        self.left.hint_early_stop(false);
        (self.batch_rows, self.stops_early) = (FIRST_ROWS, true);
        self.is_stepwise = self.right.has_ordered_effects();
    }

    pub(super) fn hint_row_count(&mut self, count: usize) {
        self.left.hint_row_count(count);
        (self.batch_rows, self.stops_early) = (count, true);
    }

    pub(super) fn hint_row_limit(&mut self, limit: RowLimit) {
        self.left.hint_row_limit(limit);
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        if let Some(error) = &self.postponed {
            return Err(error.clone());
        }
        let right_width = if self.apply.kind.outputs_left_only() { 0 } else { self.apply.right_width };
        let (mut start, mut out) = (BatchStart::now(cx), RowBatch::new(self.apply.left_width + right_width));
        let filled = self.fill(cx, &mut out, &mut start).await;
        if let Err(error) = filled {
            self.postponed = Some(start.postpone(error, &out, cx)?);
        }
        Ok((!out.is_empty()).then_some(out))
    }

    async fn fill(
        &mut self,
        cx: &mut ExecCx<'_>,
        out: &mut RowBatch,
        start: &mut BatchStart,
    ) -> SqlResult<()> {
        let gives_left = self.apply.kind.outputs_left_only();
        let right_width = out.width() - self.apply.left_width;
        let wanted = if self.apply.locks_rows || self.is_stepwise { 1 } else { self.batch_rows };
        self.batch_rows = (self.batch_rows * 2).min(BATCH);
        while out.len() < wanted {
            if self.row == self.batch.len() {
                if !out.is_empty() {
                    break;
                }
                let Some(batch) = self.next_left_rows(cx, out).await? else { break };
                (self.batch, self.row, *start) = (batch, 0, BatchStart::now(cx));
            }
            if self.has_matched.is_none() {
                self.start_right_side(cx).await?;
            }
            let (left, Some(node)) = (self.batch.row(self.row), self.tree.running()) else { break };
            let mut inner = ExecCx { outer_values: &self.args, ..cx.reborrow() };
            let has_found = if let Node::Functions(functions) = &mut *node
                && !gives_left
                && functions.are_built_in()
            {
                functions.join_rows(left, out, &mut inner).await?
            } else if let Some(found) = node.next_batch(&mut inner).await? {
                if !gives_left {
                    found.append_to(out, left);
                }
                true
            } else {
                false
            };
            let has_matched = self.has_matched == Some(true) || has_found;
            self.has_matched = Some(has_matched);
            // Semi and anti joins return no right columns, so they stop after the first match.
            if has_found && !gives_left && !node.is_exhausted() {
                continue;
            }
            let is_alone = match self.apply.kind {
                JoinKind::Inner | JoinKind::Full => false,
                JoinKind::Left | JoinKind::Anti => !has_matched,
                JoinKind::Semi => has_matched,
            };
            if is_alone {
                let nulls = std::iter::repeat_n(Datum::Null, right_width);
                out.push(left.iter().cloned().chain(nulls));
            }
            self.has_matched = None;
            self.row += 1;
        }
        Ok(())
    }

    /// Returns the next left rows for which the right side must run. Returns `None` at their end, or if batched lookups have put
    /// rows in `out`, which must be empty.
    async fn next_left_rows(
        &mut self,
        cx: &mut ExecCx<'_>,
        out: &mut RowBatch,
    ) -> SqlResult<Option<RowBatch>> {
        loop {
            if let Some(batched) = &mut self.batched {
                if let Some(rows) = Box::pin(batched.next(cx)).await? {
                    *out = rows;
                    return Ok(None);
                }
                if let Some(batch) = batched.take_left_rows() {
                    self.runs = self.runs.saturating_sub(batch.len());
                    return Ok(Some(batch));
                }
            }
            if self.left.is_exhausted() {
                return Ok(None);
            }
            let Some(batch) = self.left.next_boxed(cx).await? else { return Ok(None) };
            if self.may_batch
                && (!self.stops_early || self.runs >= BATCH)
                && BatchedLookups::are_worthwhile(self.known_left_rows(&batch), cx)
            {
                self.may_batch = false;
                self.batched =
                    BatchedLookups::new(&self.right, &self.apply, self.watch.as_ref(), cx).map(Box::new);
            }
            let Some(batched) = self.batched.as_mut().filter(|batched| !batched.has_given_up()) else {
                return Ok(Some(batch));
            };
            self.runs += batch.len();
            batched.add_left_rows([batch]);
            if let (Node::ReadAhead(later, _), false) = (&mut self.left, self.stops_early) {
                self.runs += later.iter().map(RowBatch::len).sum::<usize>();
                batched.add_left_rows(later.drain(..));
            }
        }
    }

    /// Returns the number of rows in `batch` and in the left batches that are waiting after it.
    fn known_left_rows(&self, batch: &RowBatch) -> usize {
        match &self.left {
            Node::ReadAhead(later, _) => {
                batch.len() + later.iter().take(BATCH).map(RowBatch::len).sum::<usize>()
            }
            _ => batch.len(),
        }
    }

    /// Starts the right side for the current left row.
    async fn start_right_side(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let outer_refs = &self.apply.outer_refs;
        if let Some(rows) = self.prefetch.advance(self.row..self.batch.len()) {
            Box::pin(prefetch_inner_side(&self.right, outer_refs, (&self.batch, rows), cx)).await?;
        }
        sextant_resources::check_stack()?;
        yielding::yield_if_due_amortized().await;
        let (eval, left) = (cx.eval_context(), self.batch.row(self.row));
        self.args.clear();
        for expr in outer_refs {
            self.args.push(evaluate!(cx, &eval, expr, left).into_owned());
        }
        let how = Rescan { watch: self.watch.as_ref(), has_new_outer_values: true };
        let node = self.tree.start(&self.right, how);
        if self.apply.kind.outputs_left_only() {
            node.hint_one_row();
        } else if self.is_stepwise {
            node.hint_early_stop(false);
        }
        self.runs += 1;
        Ok(())
    }
}
