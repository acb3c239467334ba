//! Runs one of two plans, depending on whether a value is frequent.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_planner::FrequentValues;
use sextant_values::SqlResult;

use super::ExecCx;
use super::node::Node;

/// The executor node of a `Choice`.
pub struct ChoiceNode {
    /// The nodes for a frequent value and for any other. Only one is left once the value is known.
    pub(super) inputs: Vec<Node>,
    test: Arc<FrequentValues>,
}

impl ChoiceNode {
    pub(super) fn new(frequent: Node, other: Node, test: Arc<FrequentValues>) -> ChoiceNode {
        ChoiceNode { inputs: vec![frequent, other], test }
    }

    /// Returns the next batch. `keep` is the number of rows that the consumer needs, if that is known.
    pub(super) async fn next(
        &mut self,
        cx: &mut ExecCx<'_>,
        keep: Option<usize>,
    ) -> SqlResult<Option<RowBatch>> {
        if self.inputs.len() > 1 {
            let is_frequent = self.test.contains(&cx.value(&self.test.value, &[]).await?);
            self.inputs.remove(usize::from(is_frequent));
        }
        self.inputs[0].next_of_at_most(cx, keep).await
    }
}
