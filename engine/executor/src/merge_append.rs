//! Merges sorted inputs, such as the partitions of a table, into one sorted stream.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::SortKey;
use sextant_values::SqlResult;

use super::ExecCx;
use super::node::{BATCH, Node};
use super::sort::put_sort_key;
use crate::limit::RowLimit;

/// The executor node for a merge append.
pub struct MergeAppendNode {
    inputs: Vec<Input>,
    keys: Arc<Vec<SortKey>>,
    /// The inputs whose batch is used up. Each must be read before another row can be returned.
    drained: Vec<usize>,
    /// The other inputs that have rows left, ordered by the encoded keys of their next rows.
    heads: BinaryHeap<Reverse<(Vec<u8>, usize)>>,
}

struct Input {
    node: Node,
    batch: RowBatch,
    /// The number of rows of `batch` that have been returned.
    taken: usize,
}

impl MergeAppendNode {
    pub(super) fn hint_row_limit(&mut self, limit: RowLimit) {
        self.inputs.iter_mut().for_each(|input| input.node.hint_row_limit(limit));
    }

    pub(super) fn new(inputs: Vec<Node>, keys: Arc<Vec<SortKey>>) -> MergeAppendNode {
        let input = |mut node: Node| {
            // Most inputs contribute few rows or none.
            node.hint_one_row();
            Input { node, batch: RowBatch::new(0), taken: 0 }
        };
        let inputs: Vec<Input> = inputs.into_iter().map(input).collect();
        MergeAppendNode { drained: (0..inputs.len()).collect(), inputs, keys, heads: BinaryHeap::new() }
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        while let Some(n) = self.drained.pop() {
            let input = &mut self.inputs[n];
            if let Some(batch) = input.node.next_boxed(cx).await? {
                (input.batch, input.taken) = (batch, 0);
                self.enqueue(n, Vec::new(), cx).await?;
            }
        }
        let mut out: Option<RowBatch> = None;
        while self.drained.is_empty()
            && out.as_ref().is_none_or(|out| out.len() < BATCH)
            && let Some(Reverse((key, n))) = self.heads.pop()
        {
            let input = &mut self.inputs[n];
            let rows = out.get_or_insert_with(|| RowBatch::new(input.batch.width()));
            input.batch.move_row(input.taken, rows);
            input.taken += 1;
            self.enqueue(n, key, cx).await?;
        }
        Ok(out)
    }

    /// Queues the next row of input `n`, reusing the buffer `key`.
    async fn enqueue(&mut self, n: usize, mut key: Vec<u8>, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let input = &mut self.inputs[n];
        if input.taken == input.batch.len() {
            self.drained.push(n);
            return Ok(());
        }
        key.clear();
        put_sort_key(&self.keys, input.batch.row(input.taken), &cx.eval_context(), cx, &mut key).await?;
        self.heads.push(Reverse((key, n)));
        Ok(())
    }
}
