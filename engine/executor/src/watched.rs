//! Operators under EXPLAIN ANALYZE: each tells what it gave, how long that took, and what it held and wrote. Otherwise there are
//! no such nodes.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_query::plan::Seen;
use sextant_values::SqlResult;

use super::Cx;
use super::node::Node;

/// An operator being watched.
pub struct WatchedNode {
    node: Node,
    seen: Arc<Seen>,
}

impl WatchedNode {
    pub(super) fn new(node: Node, seen: Arc<Seen>) -> WatchedNode {
        WatchedNode { node, seen }
    }

    /// See [`Node::want_few`].
    pub(super) fn want_few(&mut self, is_one: bool) {
        self.node.want_few(is_one);
    }

    /// The next rows. `keep`: of a sort, how many are wanted at all.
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

/// Tells of a batch.
pub(super) async fn measured(
    seen: &Seen,
    next: impl Future<Output = SqlResult<Option<RowBatch>>>,
) -> SqlResult<Option<RowBatch>> {
    let began = seen.begin();
    let batch = next.await?;
    seen.end(began, batch.as_ref().map_or(0, RowBatch::len));
    Ok(batch)
}
