//! LIMIT and OFFSET.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::Expr;
use sextant_planner::Plan;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::ExecCx;
use super::node::{BATCH, Node};
use crate::rescan::Rescan;

/// An OFFSET of fewer rows does not pay for preparing a scan to decode them in part.
const DISCARDED_ROWS_MIN: usize = 16;

/// What a LIMIT tells the scans whose order reaches it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RowLimit {
    /// The number of rows that it reads.
    pub(crate) count: usize,
    /// Whether those rows are sorted once more, so that a scan may return some out of order.
    pub(crate) is_sorted_again: bool,
}

/// The executor node for LIMIT and OFFSET.
pub struct Limit {
    input: Node,
    limit: Option<Arc<Expr>>,
    offset: Option<Arc<Expr>>,
    /// The remaining numbers of rows to skip and to return, or `None` before the first call.
    left: Option<(u64, u64)>,
}

impl Limit {
    pub(super) fn new(input: Node, limit: Option<Arc<Expr>>, offset: Option<Arc<Expr>>) -> Limit {
        Limit { input, limit, offset, left: None }
    }

    pub(super) fn rescan(
        &mut self,
        input: &Plan,
        (limit, offset): (Option<Arc<Expr>>, Option<Arc<Expr>>),
        how: Rescan<'_>,
    ) {
        self.input.rescan(input, how);
        (self.limit, self.offset, self.left) = (limit, offset, None);
    }

    pub(super) fn is_exhausted(&self) -> bool {
        matches!(self.left, Some((_, 0)))
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        let (mut skip, mut give) = match self.left {
            Some(left) => left,
            None => {
                self.input.hint_early_stop(false);
                let (skip, give) = counts(self.offset.as_deref(), self.limit.as_deref(), cx).await?;
                if let Ok(count @ 1..=BATCH) = usize::try_from(skip.saturating_add(give)) {
                    self.input.hint_row_count(count);
                }
                let count = usize::try_from(skip.saturating_add(give)).unwrap_or(usize::MAX);
                self.input.hint_row_limit(RowLimit { count, is_sorted_again: false });
                if let Ok(count @ DISCARDED_ROWS_MIN..) = usize::try_from(skip) {
                    self.input.hint_discarded_rows(count, Vec::new());
                }
                (skip, give)
            }
        };
        while give > 0 {
            let keep = usize::try_from(skip.saturating_add(give)).ok();
            let Some(mut batch) = self.input.next_of_at_most(cx, keep).await? else { break };
            let skipped = skip.min(batch.len() as u64);
            batch.skip(skipped as usize);
            skip -= skipped;
            batch.truncate(usize::try_from(give).unwrap_or(usize::MAX));
            give -= batch.len() as u64;
            self.left = Some((skip, give));
            if !batch.is_empty() {
                return Ok(Some(batch));
            }
        }
        self.left = Some((0, 0));
        Ok(None)
    }
}

/// Returns the numbers of rows to skip and to return.
pub(super) async fn counts(
    offset: Option<&Expr>,
    limit: Option<&Expr>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<(u64, u64)> {
    let skip = count(offset, cx, sqlstate::INVALID_ROW_COUNT_IN_OFFSET, "OFFSET").await?;
    let give = count(limit, cx, sqlstate::INVALID_ROW_COUNT_IN_LIMIT, "LIMIT").await?;
    Ok((skip.unwrap_or(0), give.unwrap_or(u64::MAX)))
}

/// Evaluates the row count of a LIMIT or OFFSET clause. Returns `None` if it is absent or NULL.
async fn count(
    expr: Option<&Expr>,
    cx: &mut ExecCx<'_>,
    code: &'static str,
    clause: &str,
) -> SqlResult<Option<u64>> {
    let Some(expr) = expr else { return Ok(None) };
    let value = cx.value(expr, &[]).await?.as_i64();
    value
        .map(|n| u64::try_from(n).map_err(|_| SqlError::new(code, format!("{clause} must not be negative"))))
        .transpose()
}
