//! Executes FETCH FIRST ... WITH TIES, which returns a number of sorted rows plus any following rows that tie with the last one.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_planner::WithTiesParams;
use sextant_values::SqlResult;

use super::ExecCx;
use super::limit::counts;
use super::node::Node;
use super::sort::put_sort_key;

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
    pub(super) fn new(mut input: Node, ties: Arc<WithTiesParams>) -> LimitWithTiesNode {
        input.hint_early_stop(false);
        LimitWithTiesNode { input, ties, left: None, last: Vec::new(), is_done: false }
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        let (mut skip, mut give) = match self.left {
            Some(left) => left,
            None => counts(self.ties.offset.as_ref(), Some(&self.ties.limit), cx).await?,
        };
        if give == 0 && self.last.is_empty() {
            return Ok(None);
        }
        while !self.is_done {
            let Some(mut batch) = self.input.next_boxed(cx).await? else { break };
            self.sift(&mut batch, (&mut skip, &mut give), cx).await?;
            self.left = Some((skip, give));
            if !batch.is_empty() {
                return Ok(Some(batch));
            }
        }
        Ok(None)
    }

    /// Removes the rows of a batch that fall before the offset, or after the limit and its ties.
    async fn sift(
        &mut self,
        batch: &mut RowBatch,
        (skip, give): (&mut u64, &mut u64),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let (eval, skipped) = (cx.eval_context(), (*skip).min(batch.len() as u64));
        batch.skip(skipped as usize);
        *skip -= skipped;
        for n in 0..batch.len() {
            let mut key = Vec::new();
            put_sort_key(&self.ties.keys, batch.row(n), &eval, cx, &mut key).await?;
            if *give > 0 {
                *give -= 1;
                self.last = key;
            } else if key != self.last {
                self.is_done = true;
                batch.truncate(n);
                break;
            }
        }
        Ok(())
    }
}
