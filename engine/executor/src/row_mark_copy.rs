//! Supports row locking for FROM items that cannot be locked, such as functions and VALUES lists. Each result row carries a copy
//! of the item's whole row up to the locking node. When a locked row is rechecked after a concurrent update (EvalPlanQual), this
//! node returns that copy.

use sextant_catalog::RowBatch;
use sextant_values::SqlResult;

use super::node::Node;
use super::{EpqTuple, ExecCx};

/// The executor node that replays a copied row during an EvalPlanQual recheck, and otherwise passes its input through.
pub struct RowMarkCopyNode {
    input: Node,
    alias: String,
    is_done: bool,
}

impl RowMarkCopyNode {
    pub(super) fn new(input: Node, alias: String) -> RowMarkCopyNode {
        RowMarkCopyNode { input, alias, is_done: false }
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        let Some(instead) = cx.epq_rows.iter().find(|instead| instead.alias == self.alias) else {
            return self.input.next_boxed(cx).await;
        };
        let EpqTuple::Copy(Some(whole)) = &instead.row else { return Ok(None) };
        if std::mem::replace(&mut self.is_done, true) {
            return Ok(None);
        }
        let mut batch = RowBatch::new(whole.len());
        batch.push(whole.iter().cloned());
        Ok(Some(batch))
    }
}
