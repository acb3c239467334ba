//! Scans a partitioned table that is pruned at run time. Nodes are built only for the partitions that remain.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::SortKey;
use sextant_planner::{Instrumentation, PartitionPruning};
use sextant_values::SqlResult;

use crate::limit::RowLimit;
use crate::merge_append::MergeAppendNode;
use crate::{ExecCx, Node};

/// The executor node for an append or merge append with run-time pruning.
pub struct PrunedAppendNode {
    pruning: Arc<PartitionPruning>,
    merge_keys: Option<Arc<Vec<SortKey>>>,
    watch: Option<Instrumentation>,
    /// The arguments of the hints that have not been passed on yet.
    pub(crate) early_stop: Option<bool>,
    pub(crate) row_limit: Option<RowLimit>,
    /// The node for the partitions that remain, once they are known.
    pub(crate) append: Option<Node>,
}

impl PrunedAppendNode {
    pub(crate) fn new(
        pruning: &Arc<PartitionPruning>,
        merge_keys: Option<Arc<Vec<SortKey>>>,
        watch: Option<&Instrumentation>,
    ) -> PrunedAppendNode {
        let (pruning, watch) = (pruning.clone(), watch.cloned());
        PrunedAppendNode { pruning, merge_keys, watch, early_stop: None, row_limit: None, append: None }
    }

    pub(crate) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        if self.append.is_none() {
            let plans = self.pruning.inputs_for_keys(&cx.scan_keys(self.pruning.waiting_keys()).await?)?;
            let inputs = plans.iter().map(|plan| Node::instrumented(plan, self.watch.as_ref()));
            self.append = Some(match self.merge_keys.take() {
                Some(keys) => Node::MergeAppend(Box::new(MergeAppendNode::new(inputs.collect(), keys))),
                None => Node::Append(inputs.rev().collect(), None),
            });
        }
        let Some(append) = &mut self.append else { return Ok(None) };
        if let Some(is_one) = self.early_stop.take() {
            append.hint_early_stop(is_one);
        }
        if let Some(limit) = self.row_limit.take() {
            append.hint_row_limit(limit);
        }
        append.next_boxed(cx).await
    }
}
