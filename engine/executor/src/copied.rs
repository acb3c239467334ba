//! What cannot be locked in FROM, functions and lists of values: beside rows that are locked it comes along whole. Where such a row is judged
//! again, it is with the same row of this.

use sextant_catalog::RowBatch;
use sextant_values::{Datum, SqlResult};

use super::node::Node;
use super::{Cx, StandIn};

/// See the module.
pub struct CopiedNode {
    input: Node,
    alias: String,
    is_done: bool,
}

impl CopiedNode {
    pub(super) fn new(input: Node, alias: String) -> CopiedNode {
        CopiedNode { input, alias, is_done: false }
    }

    pub(super) async fn next(&mut self, cx: &mut Cx<'_>) -> SqlResult<Option<RowBatch>> {
        let Some(instead) = cx.instead.iter().find(|instead| instead.alias == self.alias) else {
            return self.input.next_boxed(cx).await;
        };
        let StandIn::Copy(Some(whole)) = &instead.row else { return Ok(None) };
        if std::mem::replace(&mut self.is_done, true) {
            return Ok(None);
        }
        let mut row = whole.values.clone();
        row.push(Datum::Record(whole.clone()));
        let mut batch = RowBatch::new(row.len());
        batch.push(row);
        Ok(Some(batch))
    }
}
