//! Instrumentation for EXPLAIN ANALYZE. Each operator is wrapped in a node that records its row count, time, memory use and
//! spilled bytes. Statements that run without EXPLAIN ANALYZE are not wrapped.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_query::plan::NodeStatistics;
use sextant_values::SqlResult;

use super::ExecCx;
use super::node::Node;

/// An executor node wrapped with instrumentation for EXPLAIN ANALYZE.
pub struct InstrumentedNode {
    node: Node,
    seen: Arc<NodeStatistics>,
}

impl InstrumentedNode {
    pub(super) fn new(node: Node, seen: Arc<NodeStatistics>) -> InstrumentedNode {
        InstrumentedNode { node, seen }
    }

    /// Forwards the hint of [`Node::hint_early_stop`] to the wrapped node.
    pub(super) fn hint_early_stop(&mut self, is_one: bool) {
        self.node.hint_early_stop(is_one);
    }

    pub(super) fn hint_row_count(&mut self, count: usize) {
        self.node.hint_row_count(count);
    }

    /// Returns the next batch. For a sort, `keep` is the total number of rows that the consumer needs.
    pub(super) async fn next(
        &mut self,
        cx: &mut ExecCx<'_>,
        keep: Option<usize>,
    ) -> SqlResult<Option<RowBatch>> {
        let mut cx = ExecCx { spill: self.seen.spill(), ..cx.reborrow() };
        measured(&self.seen, self.node.next_of_at_most(&mut cx, keep)).await
    }
}

/// Awaits a batch, and records its row count and the elapsed time.
pub(super) async fn measured(
    seen: &NodeStatistics,
    next: impl Future<Output = SqlResult<Option<RowBatch>>>,
) -> SqlResult<Option<RowBatch>> {
    let began = seen.begin_call();
    let batch = next.await?;
    seen.end_call(began, batch.as_ref().map_or(0, RowBatch::len));
    Ok(batch)
}
