//! Deletes the rows that a DELETE has found a leaf page at a time. A row that another transaction has locked or changed takes the
//! ordinary path, in its turn.

use sextant_catalog::{RowBatch, TriggerEventSet};
use sextant_expr::Expr;
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::table::RowId;
use sextant_values::SqlResult;

use super::dml::{ModifyProgress, ModifyTable};
use super::target::TargetRows;
use crate::ExecCx;

impl ModifyTable {
    /// Whether nothing has to read a row of this leaf table again, or to run between two deletions.
    fn can_delete_together(&self, leaf: usize, cx: &ExecCx<'_>) -> bool {
        cx.ctx.allows_fast_path(FastPath::BulkDelete)
            && self.before_row_triggers(leaf, TriggerEventSet::DELETE).is_none()
            && !self.returning.iter().any(Expr::has_side_effects)
            && !self.leaf_tables.get(leaf).has_more
            // A new replication slot waits for the transactions that have an id.
            && cx.txn.id().is_some()
            && !cx.db.capture().watches_changes(cx.txn)
    }

    pub(super) async fn delete_batch(
        &self,
        rows: &TargetRows,
        (ids, found): (&[Option<(usize, RowId)>], &RowBatch),
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let (mut run, mut bytes, mut next) = (Vec::new(), Vec::new(), 0);
        while let Some(first) = ids.get(next) {
            let Some((at, _)) = *first else {
                next += 1;
                continue;
            };
            let graph = self.graph_of(at);
            let is_only_counted = self.returning.is_empty()
                && graph.tables.is_empty()
                && graph.triggers.is_empty()
                && self.foreign_key_graph.triggers.is_empty();
            run.clear();
            run.extend(
                ids[next..].iter().map_while(|id| id.filter(|(leaf, _)| *leaf == at)).map(|(_, id)| id),
            );
            let (leaf, mut rest) = (self.leaf_tables.get(at), &run[..]);
            while let Some(id) = rest.first() {
                let count = match self.can_delete_together(at, cx) {
                    true => leaf.table.store.delete_uncontended(cx.txn, rest).await?,
                    false => 0,
                };
                if count == 0 {
                    self.change_row(rows, ((at, *id), found.row(next)), &mut bytes, cx, changed).await?;
                } else {
                    FastPath::BulkDelete.count_use();
                }
                changed.count += count as u64;
                for (n, id) in (next..).zip(&rest[..count]) {
                    self.record_modified(leaf, *id, cx);
                    if !is_only_counted {
                        let own = leaf.to_leaf_layout(&found.row(n)[..self.table.columns.len()]);
                        self.after_delete((at, *id), found.row(n), &own, cx, changed).await?;
                    }
                }
                (rest, next) = (&rest[count.max(1)..], next + count.max(1));
            }
        }
        Ok(())
    }
}
