//! LATERAL: the right side is run for each left row.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_query::bind::JoinKind;
use sextant_query::plan::{Apply, Plan, Watch};
use sextant_values::{Datum, SqlResult};

use super::Cx;
use super::node::{BATCH, Node, values_of};

/// See the module.
pub struct ApplyNode {
    apply: Arc<Apply>,
    left: Node,
    right: Arc<Plan>,
    watch: Option<Watch>,
    /// The left rows at hand, and which of them the right side runs for.
    batch: RowBatch,
    row: usize,
    running: Option<Running>,
}

/// A run of the right side.
struct Running {
    args: Vec<Datum>,
    node: Node,
    matched: bool,
}

impl ApplyNode {
    pub(super) fn new(left: Node, right: Arc<Plan>, apply: Arc<Apply>, watch: Option<&Watch>) -> ApplyNode {
        let (batch, watch) = (RowBatch::new(0), watch.cloned());
        ApplyNode { apply, left, right, watch, batch, row: 0, running: None }
    }

    pub(super) async fn next(&mut self, cx: &mut Cx<'_>) -> SqlResult<Option<RowBatch>> {
        let gives_left = self.apply.kind.gives_left();
        let right_width = if gives_left { 0 } else { self.apply.right_width };
        let mut out = RowBatch::new(self.apply.left_width + right_width);
        while out.len() < BATCH {
            if self.row == self.batch.len() {
                if !out.is_empty() {
                    break;
                }
                let Some(batch) = self.left.next_boxed(cx).await? else { return Ok(None) };
                (self.batch, self.row) = (batch, 0);
            }
            let left = self.batch.row(self.row);
            let running = match &mut self.running {
                Some(running) => running,
                None => {
                    let args = &self.apply.args;
                    let args = cx.compute(&mut |eval| values_of(args, left, eval)).await?;
                    let mut node = Node::watched(&self.right, self.watch.as_ref());
                    if gives_left {
                        node.want_one();
                    }
                    self.running.insert(Running { args, node, matched: false })
                }
            };
            let mut inner = Cx { outer: &running.args, ..cx.part() };
            let found = running.node.next_boxed(&mut inner).await?;
            running.matched |= found.is_some();
            // One right row is enough where it does not come out.
            if let Some(found) = found.filter(|_| !gives_left) {
                for right in found.into_rows() {
                    out.push(left.iter().cloned().chain(right));
                }
                continue;
            }
            let is_alone = match self.apply.kind {
                JoinKind::Inner | JoinKind::Full => false,
                JoinKind::Left | JoinKind::Anti => !running.matched,
                JoinKind::Semi => running.matched,
            };
            if is_alone {
                let nulls = std::iter::repeat_n(Datum::Null, right_width);
                out.push(left.iter().cloned().chain(nulls));
            }
            self.running = None;
            self.row += 1;
        }
        Ok(Some(out))
    }
}
