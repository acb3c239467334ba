//! Nodes that remove rows from the batches of their input: filters and DISTINCT ON.

use std::sync::Arc;

use sextant_catalog::{RetainProgress, RowBatch};
use sextant_expr::{Expr, Step};
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlResult, SqlType, key};

use crate::eval::{evaluate, satisfies, yield_between_rows};
use crate::postponed_error::BatchStart;
use crate::{ExecCx, Node};

pub(super) async fn filtered(
    input: &mut Node,
    filter: &Expr,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<RowBatch>> {
    if let Node::RowAtATime(input, rows) = input {
        return singly(input, rows, Some(filter), cx).await;
    }
    while let Some(mut batch) = input.next_boxed(cx).await? {
        let (start, mut passed, tested) = (BatchStart::now(cx), 0, batch.len());
        let sifted = sift(&mut batch, filter, &mut passed, cx).await;
        if let Err(error) = sifted {
            batch.truncate(passed);
            *input = Node::Failed(start.postpone(error, &batch, cx)?);
        } else {
            cx.count_removed(tested - passed);
        }
        if !batch.is_empty() {
            return Ok(Some(batch));
        }
    }
    Ok(None)
}

pub(super) async fn filtered_once(
    input: &mut Node,
    filter: Option<Arc<Expr>>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<RowBatch>> {
    if let Some(filter) = filter
        && !cx.is_true(&filter, &[]).await?
    {
        *input = Node::One(true);
    }
    input.next_boxed(cx).await
}

/// Retains the rows that pass `filter`, and counts them. After an error, the batch starts with those rows.
async fn sift(batch: &mut RowBatch, filter: &Expr, passed: &mut usize, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    let (eval, mut progress) = (cx.eval_context(), RetainProgress::default());
    // The number of rows that have been tested, and the result for the next one if it had to wait.
    let (mut tested, mut awaited) = (0, None);
    loop {
        let step = batch.retain_resumable(&mut progress, |row| {
            let passes = awaited.take().map_or_else(|| filter.start_test(row, &eval), Ok)?;
            tested += 1;
            *passed += usize::from(passes);
            Step::Ok(passes)
        });
        match step {
            Ok(true) => return Ok(()),
            Ok(false) => yielding::yield_if_due().await,
            Err(stop) => awaited = Some(cx.complete(filter, batch.row(tested), stop).await?.is_true()),
        }
    }
}

/// Returns the next row that passes `filter`, without testing later ones. `rows` holds those in reverse order.
pub(super) async fn singly(
    input: &mut Node,
    rows: &mut Vec<Vec<Datum>>,
    filter: Option<&Expr>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<RowBatch>> {
    let eval = cx.eval_context();
    loop {
        while let Some(row) = rows.pop() {
            yielding::yield_if_due_amortized().await;
            if let Some(filter) = filter
                && !satisfies!(cx, &eval, filter, &row)
            {
                cx.count_removed(1);
                continue;
            }
            return Ok(Some(RowBatch::from_row(row)));
        }
        let Some(batch) = input.next_boxed(cx).await? else { return Ok(None) };
        rows.extend(batch.into_rows());
        rows.reverse();
    }
}

pub(super) async fn distinct_on(
    input: &mut Node,
    keys: &[(Expr, SqlType)],
    last: &mut Option<Vec<u8>>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<RowBatch>> {
    let eval = cx.eval_context();
    while let Some(mut batch) = input.next_boxed(cx).await? {
        let (mut is_first, mut pace) = (Vec::with_capacity(batch.len()), YieldCheck::default());
        let mut bytes = Vec::new();
        for row in batch.rows() {
            yield_between_rows!(pace);
            bytes.clear();
            for (expr, ty) in keys {
                let value = evaluate!(cx, &eval, expr, row);
                key::encode(&value, *ty, KeyOrder::default(), &mut bytes);
            }
            is_first.push(last.as_ref() != Some(&bytes));
            std::mem::swap(last.get_or_insert_default(), &mut bytes);
        }
        let mut is_first = is_first.into_iter();
        batch.retain(|_| SqlResult::Ok(is_first.next() == Some(true)))?;
        if !batch.is_empty() {
            return Ok(Some(batch));
        }
    }
    Ok(None)
}
