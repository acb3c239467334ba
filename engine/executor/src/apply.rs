//! LATERAL joins, which run the right side once for each left row.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::rel::JoinKind;
use sextant_pages::buffer::PrefetchWindow;
use sextant_planner::{Apply, Instrumentation, Plan};
use sextant_values::{Datum, SqlError, SqlResult};

use super::ExecCx;
use super::node::{BATCH, Node};
use super::scan::FIRST_ROWS;
use super::scan::prefetch::prefetch_inner_side;
use crate::postponed_error::BatchStart;

/// The executor node for a LATERAL join.
pub struct ApplyNode {
    apply: Arc<Apply>,
    left: Node,
    right: Arc<Plan>,
    watch: Option<Instrumentation>,
    /// The current batch of left rows.
    batch: RowBatch,
    /// The index in `batch` of the row for which the right side is running.
    row: usize,
    running: Option<Running>,
    /// The number of rows at which the next batch ends.
    batch_rows: usize,
    /// Whether the right side has effects, and must run only when the consumer asks for its rows.
    is_stepwise: bool,
    /// The error that follows the last batch.
    postponed: Option<SqlError>,
    prefetch: PrefetchWindow,
}

/// The execution of the right side for one left row.
struct Running {
    args: Vec<Datum>,
    node: Node,
    matched: bool,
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
            running: None,
            batch_rows: BATCH,
            is_stepwise: false,
            postponed: None,
            prefetch: PrefetchWindow::default(),
        }
    }

    /// Hints that the consumer will stop early; see [`Node::hint_early_stop`].
    pub(super) fn hint_early_stop(&mut self) {
        self.left.hint_early_stop(false);
        self.batch_rows = FIRST_ROWS;
        self.is_stepwise = self.right.has_ordered_effects();
    }

    pub(super) fn hint_row_count(&mut self, count: usize) {
        self.left.hint_row_count(count);
        self.batch_rows = count;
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
                let Some(batch) = self.left.next_boxed(cx).await? else { break };
                (self.batch, self.row, *start) = (batch, 0, BatchStart::now(cx));
            }
            let left = self.batch.row(self.row);
            let running = match &mut self.running {
                Some(running) => running,
                None => {
                    let args = &self.apply.outer_refs;
                    if let Some(rows) = self.prefetch.advance(self.row..self.batch.len()) {
                        Box::pin(prefetch_inner_side(&self.right, args, (&self.batch, rows), cx)).await?;
                    }
                    let args = cx.values(args, left).await?;
                    let mut node = Node::instrumented(&self.right, self.watch.as_ref());
                    if gives_left {
                        node.hint_one_row();
                    } else if self.is_stepwise {
                        node.hint_early_stop(false);
                    }
                    self.running.insert(Running { args, node, matched: false })
                }
            };
            let mut inner = ExecCx { outer_values: &running.args, ..cx.reborrow() };
            let found = running.node.next_boxed(&mut inner).await?;
            running.matched |= found.is_some();
            // Semi and anti joins return no right columns, so they stop after the first match.
            if let Some(found) = found.filter(|_| !gives_left) {
                found.append_to(out, left);
                if !running.node.is_exhausted() {
                    continue;
                }
            }
            let is_alone = match self.apply.kind {
                JoinKind::Inner | JoinKind::Full => false,
                JoinKind::Left | JoinKind::Anti => !running.matched,
                JoinKind::Semi => running.matched,
            };
            if is_alone {
                let nulls = std::iter::repeat_n(Datum::Null, right_width);
                out.push(left.iter().cloned().chain(nulls));
            }
            self.running = None;
            self.row += 1;
        }
        Ok(())
    }
}
