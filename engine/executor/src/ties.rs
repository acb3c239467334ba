//! Executes FETCH FIRST ... WITH TIES, which returns a number of sorted rows plus any following rows that tie with the last one.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_planner::WithTiesParams;
use sextant_values::{Datum, SqlResult, key, sqlstate};

use super::ExecCx;
use super::limit::count;
use super::node::Node;

/// The executor node for FETCH FIRST ... WITH TIES.
pub struct LimitWithTiesNode {
    input: Node,
    ties: Arc<WithTiesParams>,
    /// The remaining numbers of rows to skip and to return, or `None` before the first call.
    left: Option<(u64, u64)>,
    /// The encoded sort key of the last row returned.
    last: Vec<u8>,
    is_done: bool,
}

impl LimitWithTiesNode {
    pub(super) fn new(input: Node, ties: Arc<WithTiesParams>) -> LimitWithTiesNode {
        LimitWithTiesNode { input, ties, left: None, last: Vec::new(), is_done: false }
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        let (mut skip, mut give) = match self.left {
            Some(left) => left,
            None => {
                let ties = &self.ties;
                cx.eval_with_retry(&mut |eval| {
                    let offset = ties.offset.as_ref();
                    let skip = count(offset, eval, sqlstate::INVALID_ROW_COUNT_IN_OFFSET, "OFFSET")?;
                    let limit = Some(&ties.limit);
                    let give = count(limit, eval, sqlstate::INVALID_ROW_COUNT_IN_LIMIT, "LIMIT")?;
                    Ok((skip.unwrap_or(0), give.unwrap_or(u64::MAX)))
                })
                .await?
            }
        };
        if give == 0 && self.last.is_empty() {
            return Ok(None);
        }
        while !self.is_done {
            let Some(mut batch) = self.input.next_boxed(cx).await? else { break };
            self.sift(&mut batch, (&mut skip, &mut give), cx)?;
            self.left = Some((skip, give));
            if !batch.is_empty() {
                return Ok(Some(batch));
            }
        }
        Ok(None)
    }

    /// Removes the rows of a batch that fall before the offset, or after the limit and its ties.
    fn sift(
        &mut self,
        batch: &mut RowBatch,
        (skip, give): (&mut u64, &mut u64),
        cx: &ExecCx<'_>,
    ) -> SqlResult<()> {
        let eval = cx.eval_context();
        batch.retain(|row| {
            if *skip > 0 {
                *skip -= 1;
                return Ok(false);
            }
            if self.is_done {
                return Ok(false);
            }
            let key = self.key(row, &eval)?;
            if *give == 0 {
                self.is_done = key != self.last;
                return Ok(!self.is_done);
            }
            *give -= 1;
            self.last = key;
            Ok(true)
        })
    }

    fn key(&self, row: &[Datum], eval: &sextant_expr::EvalCx<'_>) -> SqlResult<Vec<u8>> {
        let mut bytes = Vec::new();
        for sort in &self.ties.keys {
            key::encode(&*sort.expr.eval(row, eval)?, sort.ty, sort.order, &mut bytes);
        }
        Ok(bytes)
    }
}
