//! Instrumentation for EXPLAIN ANALYZE. Each operator is wrapped in a node that records its row count, time, memory use and
//! spilled bytes. Other statements have no such nodes.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_query::plan::Seen;
use sextant_values::SqlResult;

use super::Cx;
use super::node::Node;

/// An executor node wrapped with instrumentation for EXPLAIN ANALYZE.
pub struct WatchedNode {
    node: Node,
    seen: Arc<Seen>,
}

impl WatchedNode {
    pub(super) fn new(node: Node, seen: Arc<Seen>) -> WatchedNode {
        WatchedNode { node, seen }
    }

    /// Forwards the hint of [`Node::want_few`] to the wrapped node.
    pub(super) fn want_few(&mut self, is_one: bool) {
        self.node.want_few(is_one);
    }

    /// Returns the next batch. For a sort, `keep` is the total number of rows that the consumer needs.
    pub(super) async fn next(&mut self, cx: &mut Cx<'_>, keep: Option<usize>) -> SqlResult<Option<RowBatch>> {
        let mut cx = Cx { spill: self.seen.spill(), ..cx.part() };
        let next = async {
            match &mut self.node {
                Node::Sort(sort) => sort.next(&mut cx, keep).await,
                other => other.next_boxed(&mut cx).await,
            }
        };
        measured(&self.seen, next).await
    }
}

/// Awaits a batch, and records its row count and the elapsed time.
pub(super) async fn measured(
    seen: &Seen,
    next: impl Future<Output = SqlResult<Option<RowBatch>>>,
) -> SqlResult<Option<RowBatch>> {
    let began = seen.begin();
    let batch = next.await?;
    seen.end(began, batch.as_ref().map_or(0, RowBatch::len));
    Ok(batch)
}
