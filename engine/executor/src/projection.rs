//! Evaluates a list of expressions for each row.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::{EvalCx, Expr};
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::{Datum, SqlResult};

use super::ExecCx;
use super::node::{BATCH_BYTES, Node};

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
    /// Whether the consumer may stop early, so that later rows must neither have side effects nor raise errors yet.
    pub(super) is_on_demand: bool,
}

impl Projection {
    /// Returns the input and the expressions, or `None` if the projection has a buffered batch.
    pub(super) fn fresh(&self) -> Option<(&Node, &Arc<Vec<Expr>>)> {
        self.batch.is_empty().then_some((&self.input, &self.exprs))
    }

    pub(super) fn input_mut(&mut self) -> &mut Node {
        &mut self.input
    }

    pub(super) fn new(input: Node, exprs: Arc<Vec<Expr>>) -> Projection {
        let column = |expr: &Expr| match expr {
            Expr::Column(n) => Some(*n),
            _ => None,
        };
        let columns: Option<Vec<usize>> = exprs.iter().map(column).collect();
        let columns = columns.filter(|all| (1..all.len()).all(|n| !all[..n].contains(&all[n])));
        Projection { input, exprs, columns, batch: RowBatch::new(0), done: 0, is_on_demand: false }
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        if self.done == self.batch.len() {
            let next = match &mut self.input {
                Node::Scan(scanner) => scanner.next_batch(cx).await?,
                other => other.next_boxed(cx).await?,
            };
            let Some(batch) = next else { return Ok(None) };
            if let Some(columns) = &self.columns {
                return Ok(Some(batch.into_columns(columns)));
            }
            (self.batch, self.done) = (batch, 0);
        }
        if self.is_on_demand && self.batch.len() > 1 {
            return Box::pin(self.project_on_demand(cx)).await.map(Some);
        }
        project(&self.batch, &mut self.done, &self.exprs, cx).await.map(Some)
    }

    /// Projects rows for a consumer that may stop early. Expressions with side effects or subqueries are
    /// evaluated for one row at a time, and a data or constraint error is postponed until the consumer asks
    /// for the failing row.
    async fn project_on_demand(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<RowBatch> {
        let is_single = self.exprs.iter().any(|expr| expr.has_side_effects() || expr.may_suspend());
        let end = if is_single { self.done + 1 } else { self.batch.len() };
        let mut out = RowBatch::new(self.exprs.len());
        match project_into(&mut out, (&self.batch, &mut self.done, end), &self.exprs, cx).await {
            // The row that failed is evaluated again, and fails again, if the consumer asks for it.
            Err(error)
                if !out.is_empty() && ["22", "23"].iter().any(|class| error.sqlstate.starts_with(class)) =>
            {
                Ok(out)
            }
            result => result.map(|()| out),
        }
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
    let mut bytes = 0;
    cx.eval_with_retry(&mut |eval| {
        let mut pace = YieldCheck::default();
        // A row whose evaluation is suspended, for example to refill a sequence, is evaluated again from the start.
        while *done < end && bytes < BATCH_BYTES && !pace.should_yield() {
            let row = batch.row(*done);
            out.push_with(|data| eval_into(exprs, row, eval, data, &mut bytes))?;
            *done += 1;
            eval.finish_row();
        }
        Ok(())
    })
    .await?;
    if *done < end {
        yielding::yield_if_due().await;
    }
    Ok(())
}

/// Whether each row must be passed on before the next is computed, because a volatile routine must see the rows that the statement
/// has inserted so far.
pub(super) fn needs_row_at_a_time(exprs: &[Expr]) -> bool {
    exprs.iter().any(Expr::can_see_earlier_row_changes)
}

/// Appends the values of `exprs` for a row, and adds the size of newly computed values to `bytes`.
pub(super) fn eval_into(
    exprs: &[Expr],
    row: &[Datum],
    eval: &EvalCx<'_>,
    data: &mut Vec<Datum>,
    bytes: &mut usize,
) -> SqlResult<bool> {
    for expr in exprs {
        let value = expr.eval(row, eval)?;
        if let Cow::Owned(value) = &value {
            *bytes += value.heap_bytes();
        }
        data.push(value.into_owned());
    }
    Ok(true)
}
