//! Runs a sort, an aggregation or DISTINCT once for each group of input rows with equal presorted keys. The first rows of the result
//! then need only the first groups of the input.
//!
//! Below a LIMIT, the first group of a sort over an approximate search has all rows that the LIMIT reads. The search can then return
//! the rows that it finds late, instead of leaving them out.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::SortKey;
use sextant_planner::{Aggregation, Instrumentation, Plan};
use sextant_resources::sync::Mutex;
use sextant_values::{SqlError, SqlResult, SqlType};

use super::ExecCx;
use super::aggregate::AggregateNode;
use super::distinct::DistinctNode;
use super::node::{BATCH, Node};
use super::sort::{SortNode, put_sort_key};
use crate::limit::RowLimit;

/// Once a sort has returned this many rows, it takes several small groups at a time.
const MERGE_GROUPS_AFTER: usize = 4 * BATCH;

/// The executor node for [`Plan::Incremental`].
pub struct IncrementalNode {
    operator: Operator,
    input: InputSlot,
    /// The operator's node for the current group.
    running: Option<Node>,
    /// Whether this sorts the rows of an approximate search.
    is_reordering: bool,
    /// The number of rows returned so far.
    returned: usize,
}

enum Operator {
    Sort(Arc<Vec<SortKey>>),
    Aggregate(Arc<Aggregation>),
    Distinct(Arc<Vec<SqlType>>),
}

/// Holds the input between groups. The reader of a group owns it until the group ends.
#[derive(Clone)]
struct InputSlot(Arc<Mutex<Option<Input>>>);

impl InputSlot {
    fn replace(&self, input: Option<Input>) -> Option<Input> {
        std::mem::replace(&mut self.0.lock(), input)
    }
}

struct Input {
    /// The node that produces the rows, or `None` after its last row.
    node: Option<Node>,
    keys: Arc<Vec<SortKey>>,
    batch: RowBatch,
    /// The number of rows of `batch` that have been read.
    taken: usize,
    /// The number of further rows that belong to the current group whatever their keys.
    unordered: usize,
}

/// The input node of the operator, which ends after one group.
pub struct GroupReader {
    input: Option<Input>,
    slot: InputSlot,
    /// The encoded keys of the group, once its first row has been read.
    group: Option<Vec<u8>>,
}

impl IncrementalNode {
    /// Returns `None` if `operator` cannot run incrementally.
    pub(super) fn new(
        operator: &Plan,
        keys: Arc<Vec<SortKey>>,
        watch: Option<&Instrumentation>,
    ) -> Option<IncrementalNode> {
        let (input, operator) = match operator {
            Plan::Sort(input, keys) => (input, Operator::Sort(keys.clone())),
            Plan::Aggregate(input, of) => (input, Operator::Aggregate(of.clone())),
            Plan::Distinct(input, types) => (input, Operator::Distinct(types.clone())),
            _ => return None,
        };
        let is_approximate = input.has_approximate_order();
        let mut node = Node::instrumented(input, watch);
        node.hint_early_stop(false);
        let input = Input { node: Some(node), keys, batch: RowBatch::new(0), taken: 0, unordered: 0 };
        let is_reordering = matches!(operator, Operator::Sort(_)) && is_approximate;
        Some(IncrementalNode {
            operator,
            input: InputSlot(Arc::new(Mutex::new(Some(input)))),
            running: None,
            is_reordering,
            returned: 0,
        })
    }

    pub(super) fn hint_row_limit(&mut self, limit: RowLimit) {
        let mut input = self.input.replace(None);
        if let Some(Input { node: Some(node), unordered, .. }) = &mut input {
            if self.is_reordering {
                *unordered = limit.count;
                node.hint_row_count(limit.count.clamp(1, BATCH));
            }
            node.hint_row_limit(RowLimit { is_sorted_again: self.is_reordering, ..limit });
        }
        self.input.replace(input);
    }

    /// Returns the next batch. `keep` is the number of rows that the consumer still needs.
    pub(super) async fn next(
        &mut self,
        cx: &mut ExecCx<'_>,
        keep: Option<usize>,
    ) -> SqlResult<Option<RowBatch>> {
        loop {
            if let Some(running) = &mut self.running
                && let Some(batch) = running.next_of_at_most(cx, keep).await?
            {
                self.returned += batch.len();
                return Ok(Some(batch));
            }
            self.running = None;
            let unread = || SqlError::internal("an incremental operator did not read its whole group");
            let mut input = self.input.replace(None).ok_or_else(unread)?;
            if !input.fill(cx).await? {
                self.input.replace(Some(input));
                return Ok(None);
            }
            if matches!(self.operator, Operator::Sort(_)) && self.returned >= MERGE_GROUPS_AFTER {
                input.unordered = input.unordered.max(keep.unwrap_or(0).min(BATCH));
            }
            let rows = Node::Group(Box::new(GroupReader {
                input: Some(input),
                slot: self.input.clone(),
                group: None,
            }));
            self.running = Some(match &self.operator {
                Operator::Sort(keys) => Node::Sort(Box::new(SortNode::new(rows, keys.clone()))),
                Operator::Aggregate(of) => Node::Aggregate(Box::new(AggregateNode::new(rows, of.clone()))),
                Operator::Distinct(types) => Node::Distinct(Box::new(DistinctNode::new(rows, types.clone()))),
            });
        }
    }
}

impl Input {
    /// Ensures that the batch has an unread row. Returns false at the end of the input.
    async fn fill(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
        while self.taken == self.batch.len() {
            let Some(node) = &mut self.node else { return Ok(false) };
            match node.next_boxed(cx).await? {
                Some(batch) => (self.batch, self.taken) = (batch, 0),
                None => self.node = None,
            }
        }
        Ok(true)
    }
}

impl GroupReader {
    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        let Some(input) = &mut self.input else { return Ok(None) };
        input.fill(cx).await?;
        let (eval, mut key) = (cx.eval_context(), Vec::new());
        let mut out = RowBatch::new(input.batch.width());
        while input.taken < input.batch.len() {
            let row = input.batch.row(input.taken);
            key.clear();
            put_sort_key(&input.keys, row, &eval, cx, &mut key).await?;
            if input.unordered > 0 {
                input.unordered -= 1;
                key.clone_into(self.group.get_or_insert_default());
            } else if *self.group.get_or_insert_with(|| key.clone()) != key {
                break;
            }
            input.batch.move_row(input.taken, &mut out);
            input.taken += 1;
        }
        if out.is_empty() {
            self.slot.replace(self.input.take());
            return Ok(None);
        }
        Ok(Some(out))
    }
}
