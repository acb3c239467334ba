//! Evaluates a list of expressions for each row.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::{EvalCx, Expr, Interrupt};
use sextant_planner::{NodeStatistics, Plan, Work};
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::{Datum, SqlError, SqlResult};
use sextant_volume_interface::BoxFuture;

use super::ExecCx;
use super::node::{BATCH, BATCH_BYTES, Node};
use crate::postponed_error::BatchStart;
use crate::rescan::Rescan;

/// The executor node that evaluates expressions for each input row.
pub struct Projection {
    pub(super) input: Node,
    exprs: Arc<Vec<Expr>>,
    /// The input columns to return, if every expression is a distinct column reference and no evaluation is needed.
    pub(super) columns: Option<Vec<usize>>,
    /// The current input batch.
    pub(super) batch: RowBatch,
    /// The number of rows of `batch` that have been projected.
    pub(super) done: usize,
    /// Whether the consumer may stop early, so that later rows must have no side effects yet.
    pub(super) is_on_demand: bool,
    /// Whether an expression is costly or has side effects, once that has been needed.
    is_costly: Option<bool>,
    /// The error of the next row, which the consumer has not asked for yet.
    postponed: Option<SqlError>,
    /// The statistics in which EXPLAIN ANALYZE includes the projection's work, such as reading parts of large values.
    seen: Option<Arc<NodeStatistics>>,
}

impl Projection {
    /// Returns the input and the expressions, or `None` if the projection has a buffered batch.
    pub(super) fn fresh(&self) -> Option<(&Node, &Arc<Vec<Expr>>)> {
        self.batch.is_empty().then_some((&self.input, &self.exprs))
    }

    pub(super) fn input_mut(&mut self) -> &mut Node {
        &mut self.input
    }

    pub(super) fn new(input: Node, exprs: Arc<Vec<Expr>>, seen: Option<Arc<NodeStatistics>>) -> Projection {
        let column = |expr: &Expr| match expr {
            Expr::Column(n) => Some(*n),
            _ => None,
        };
        let columns: Option<Vec<usize>> = exprs.iter().map(column).collect();
        let columns = columns.filter(|all| (1..all.len()).all(|n| !all[..n].contains(&all[n])));
        Projection {
            input,
            exprs,
            columns,
            batch: RowBatch::new(0),
            done: 0,
            is_on_demand: false,
            is_costly: None,
            postponed: None,
            seen,
        }
    }

    /// Returns the input columns that the output columns `used` and all computed ones read.
    pub(super) fn input_columns_for(&self, used: &[usize]) -> Vec<usize> {
        let mut columns = Vec::new();
        for (n, expr) in self.exprs.iter().enumerate() {
            if used.contains(&n) || !matches!(expr, Expr::Column(_)) {
                expr.collect_columns(&mut columns);
            }
        }
        columns
    }

    /// Returns to the start, if this is the node for `exprs`.
    pub(super) fn rescan(&mut self, input: &Plan, exprs: &Arc<Vec<Expr>>, how: Rescan<'_>) -> bool {
        let is_own = Arc::ptr_eq(&self.exprs, exprs);
        if is_own {
            (self.batch, self.done, self.postponed) = (RowBatch::new(0), 0, None);
            self.input.rescan(input, how);
        }
        is_own
    }

    /// Returns the next batch. `keep` is the number of rows that the consumer needs, if that is known.
    pub(super) async fn next(
        &mut self,
        cx: &mut ExecCx<'_>,
        keep: Option<usize>,
    ) -> SqlResult<Option<RowBatch>> {
        if let Some(error) = &self.postponed {
            return Err(error.clone());
        }
        if self.done == self.batch.len() {
            let next = match &mut self.input {
                Node::Scan(scanner) => scanner.next_batch(cx).await?,
                other => other.next_of_at_most(cx, keep).await?,
            };
            let Some(batch) = next else { return Ok(None) };
            if let Some(columns) = &self.columns {
                return Ok(Some(batch.into_columns(columns)));
            }
            (self.batch, self.done) = (batch, 0);
        }
        let end = if self.batch.len() > 1 && self.is_stepwise(cx) { self.done + 1 } else { self.batch.len() };
        let (start, mut out) = (BatchStart::now(cx), RowBatch::new(self.exprs.len()));
        let rows = (&self.batch, &mut self.done, end);
        let projected = match &self.seen {
            None => project_into(&mut out, rows, &self.exprs, cx).await,
            Some(seen) => {
                let (projected, work) =
                    Box::pin(Work::of(project_into(&mut out, rows, &self.exprs, cx))).await;
                seen.record_call(work, 0);
                projected
            }
        };
        if let Err(error) = projected {
            self.postponed = Some(start.postpone(error, &out, cx)?);
        }
        Ok(Some(out))
    }

    /// Whether each row is returned before the next is computed. For a consumer that may stop early, that
    /// applies to all expressions with side effects or subqueries.
    fn is_stepwise(&mut self, cx: &ExecCx<'_>) -> bool {
        let exprs = &self.exprs;
        if !self.is_on_demand {
            return needs_row_at_a_time(exprs);
        }
        let is_costly = || exprs.iter().any(|expr| expr.has_side_effects() || expr.is_costly());
        *self.is_costly.get_or_insert_with(is_costly)
            || exprs.iter().any(|expr| expr.has_pending_subquery(cx.subquery_results))
    }
}

/// Evaluates `exprs` for the rows from index `done` on, until the output batch reaches its byte limit or the time slice ends.
pub(super) async fn project(
    batch: &RowBatch,
    done: &mut usize,
    exprs: &[Expr],
    cx: &mut ExecCx<'_>,
) -> SqlResult<RowBatch> {
    let mut out = RowBatch::new(exprs.len());
    let end =
        if batch.len() > 1 && needs_row_at_a_time(exprs) { batch.len().min(*done + 1) } else { batch.len() };
    project_into(&mut out, (batch, done, end), exprs, cx).await?;
    Ok(out)
}

/// Like [`project`], for the rows before index `end`. After an error, `out` holds the rows before the one that failed.
async fn project_into(
    out: &mut RowBatch,
    (batch, done, end): (&RowBatch, &mut usize, usize),
    exprs: &[Expr],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let (eval, mut pace, mut bytes) = (cx.eval_context(), YieldCheck::default(), 0);
    out.reserve((end - *done).min(BATCH));
    while *done < end && bytes < BATCH_BYTES && !pace.should_yield() {
        let row = batch.row(*done);
        if let Err(partial) = start_row(exprs, row, &eval, out, &mut bytes) {
            out.push(partial.finish(exprs, row, cx, &mut bytes).await?);
        }
        *done += 1;
    }
    if *done < end {
        yielding::yield_if_due().await;
    } else {
        yielding::yield_if_due_amortized().await;
    }
    Ok(())
}

/// Whether each row must be passed on before the next is computed, because a volatile routine must see the rows that the statement
/// has inserted so far.
pub(super) fn needs_row_at_a_time(exprs: &[Expr]) -> bool {
    exprs.iter().any(Expr::can_see_earlier_row_changes)
}

/// An output row whose evaluation was interrupted.
pub(super) struct PartialRow {
    /// The values of the expressions before the interrupted one.
    values: Vec<Datum>,
    stop: Interrupt,
}

/// Appends the values of `exprs` for a row, and adds the size of newly computed values to `bytes`.
pub(super) fn start_row(
    exprs: &[Expr],
    row: &[Datum],
    eval: &EvalCx<'_>,
    out: &mut RowBatch,
    bytes: &mut usize,
) -> Result<(), PartialRow> {
    let pushed = out.push_with(|data| {
        let start = data.len();
        data.reserve(exprs.len());
        for expr in exprs {
            match expr.start(row, eval) {
                Ok(Cow::Borrowed(value)) => data.push(value.clone()),
                Ok(Cow::Owned(value)) => {
                    *bytes += value.heap_bytes();
                    data.push(value);
                }
                Err(stop) => return Err(PartialRow { values: data.split_off(start), stop }),
            }
        }
        Ok(true)
    });
    pushed.map(drop)
}

impl PartialRow {
    /// Computes the rest of the row, and adds its size to `bytes`.
    pub(super) fn finish<'f>(
        self,
        exprs: &'f [Expr],
        row: &'f [Datum],
        cx: &'f mut ExecCx<'_>,
        bytes: &'f mut usize,
    ) -> BoxFuture<'f, SqlResult<Vec<Datum>>> {
        let PartialRow { mut values, stop } = self;
        Box::pin(async move {
            let first = values.len();
            values.push(cx.complete(&exprs[first], row, stop).await?);
            for expr in &exprs[first + 1..] {
                values.push(cx.value(expr, row).await?);
            }
            *bytes += values[first..].iter().map(Datum::heap_bytes).sum::<usize>();
            Ok(values)
        })
    }
}
