//! Instrumentation for EXPLAIN ANALYZE. Each operator is wrapped in a node that records its row count, time, memory use and
//! spilled bytes. Statements that run without EXPLAIN ANALYZE are not wrapped.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_planner::{NodeStatistics, Work};
use sextant_values::SqlResult;

use super::ExecCx;
use super::node::Node;

/// An executor node wrapped with instrumentation for EXPLAIN ANALYZE.
pub struct InstrumentedNode {
    pub(super) node: Node,
    seen: Arc<NodeStatistics>,
    has_begun: bool,
}

impl InstrumentedNode {
    pub(super) fn new(node: Node, seen: Arc<NodeStatistics>) -> InstrumentedNode {
        InstrumentedNode { node, seen, has_begun: false }
    }

    /// Prepares to count another run, and returns the wrapped node.
    pub(super) fn restart(&mut self) -> &mut Node {
        self.has_begun = false;
        &mut self.node
    }

    /// Counts this run of the node, unless it is counted already, and returns the node's statistics.
    pub(super) fn begin(&mut self) -> &Arc<NodeStatistics> {
        if !std::mem::replace(&mut self.has_begun, true) {
            self.seen.begin_loop();
        }
        &self.seen
    }

    /// Returns the next batch. For a sort, `keep` is the total number of rows that the consumer needs.
    pub(super) async fn next(
        &mut self,
        cx: &mut ExecCx<'_>,
        keep: Option<usize>,
    ) -> SqlResult<Option<RowBatch>> {
        self.begin();
        let mut cx = ExecCx { spill: self.seen.spill(), statistics: Some(&*self.seen), ..cx.reborrow() };
        let batch = measured(&self.seen, self.node.next_of_at_most(&mut cx, keep)).await;
        if let Node::Scan(scanner) = &mut self.node {
            self.seen.record_fetched_rows(std::mem::take(&mut scanner.fetched_rows));
        }
        batch
    }
}

/// Awaits a batch, and records its row count, time and pages.
pub(super) async fn measured(
    seen: &NodeStatistics,
    next: impl Future<Output = SqlResult<Option<RowBatch>>>,
) -> SqlResult<Option<RowBatch>> {
    let (batch, work) = Work::of(next).await;
    let batch = batch?;
    seen.record_call(work, batch.as_ref().map_or(0, RowBatch::len));
    Ok(batch)
}
