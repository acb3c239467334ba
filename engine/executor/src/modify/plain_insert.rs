//! Runs the commonest statement of routines without executor nodes or an event queue: the INSERT of one row
//! that reads no table, calls no routine, returns nothing, and has no trigger or foreign key.

use std::sync::Arc;

use sextant_catalog::relation;
use sextant_expr::Expr;
use sextant_planner::Plan;
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::txn::Isolation;
use sextant_values::SqlResult;
use sextant_volume_interface::BoxFuture;

use super::dml::{ModifyKind, ModifyTable};
use super::{bulk_insert, capture, insert_series};
use crate::ExecCx;

/// The row of a plain INSERT.
#[derive(Debug)]
pub struct PlainInsert {
    /// The select lists that compute the row, each from the values of the previous one.
    lists: Vec<Arc<Vec<Expr>>>,
}

fn select_lists(source: &Plan) -> Option<Vec<Arc<Vec<Expr>>>> {
    match source {
        Plan::One => Some(Vec::new()),
        Plan::Values(rows, _) if rows.len() == 1 => Some(vec![Arc::new(rows[0].clone())]),
        Plan::Project(input, list) => {
            let mut lists = select_lists(input)?;
            lists.push(list.clone());
            Some(lists)
        }
        _ => None,
    }
}

impl ModifyTable {
    /// Returns the statement's row if it is a plain INSERT. It must have no uncorrelated subquery or CTE.
    #[must_use]
    pub fn as_plain_insert(&self) -> Option<PlainInsert> {
        let (ModifyKind::Insert(source, None), [leaf]) = (&self.kind, self.leaf_tables.as_slice()) else {
            return None;
        };
        let lists = select_lists(source)?;
        let generated = leaf.constraints.generated_columns.iter().map(|(_, value)| value);
        let is_plain = self.foreign_key_graph.tables.is_empty()
            && self.foreign_key_graph.triggers.is_empty()
            && self.returning.is_empty()
            && self.view_checks.is_empty()
            && !self.leaf_tables.has_child_tables()
            && !self.any_row_expression(Expr::is_costly)
            && !lists.iter().flat_map(|list| list.iter()).chain(generated).any(Expr::is_costly);
        is_plain.then_some(PlainInsert { lists })
    }

    /// Runs the statement. Its row may stay buffered, so the caller must keep the invariants of
    /// [`insert_series`].
    #[inline(never)]
    pub fn run_plain_insert<'a>(
        &'a self,
        insert: &'a PlainInsert,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            FastPath::PlainInsert.count_use();
            let mut row = Vec::new();
            for list in &insert.lists {
                row = cx.values(list, &row).await?;
            }
            let policies = &self.policy_checks.inserted_row_checks;
            let (leaf, row) = self.leaf_tables.route_and_validate(row, None, policies, cx).await?;
            let table = &self.leaf_tables.get(leaf).table;
            let is_unindexed = relation::is_unindexed(table);
            // A serialization failure must be raised by the statement that causes it.
            let can_buffer = (is_unindexed || insert_series::has_inverted_index(table))
                && !matches!(cx.txn.isolation(), Isolation::Serializable)
                && !cx.db.capture().is_recording()
                && cx.ctx.allows_fast_path(FastPath::InsertSeries)
                && insert_series::lengthen(cx.txn);
            if can_buffer && is_unindexed && insert_series::append(cx.txn, table, &row).await? {
                return Ok(());
            }
            if insert_series::has_buffered_rows(cx.txn, table) {
                bulk_insert::flush_pending_keys(cx.txn).await?;
            }
            if can_buffer && !is_unindexed {
                return Box::pin(insert_series::insert_with_buffered_postings(cx.txn, table, &row)).await;
            }
            relation::insert(cx.txn, table, &row).await?;
            capture::inserted(table, std::iter::once(&row[..]), cx).await
        })
    }
}
