//! Puts the `ctid` of each row in the last column of a scan, in place of the row's id.
//!
//! A sequential scan also returns its rows in `ctid` order, as in PostgreSQL, because clients resume at the last `ctid` that they
//! have seen. That differs from the order of ids only within a block, whose updated rows come last.

use sextant_catalog::RowBatch;
use sextant_pages::btree::PositionHint;
use sextant_planner::{AccessPath, Scan};
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlResult, tid};

use crate::ExecCx;

/// Returns the id of the row in a row id column, which may hold a `ctid`.
pub(crate) fn row_id_in(column: &Datum) -> Option<RowId> {
    column.as_i64().and_then(tid::row_number).map(RowId)
}

/// The state of a scan that outputs `ctid`.
#[derive(Default)]
pub(super) struct CtidColumn {
    near: PositionHint,
    /// The updated rows of the current block, which wait for its end.
    held: Vec<(i64, RowId, Vec<Datum>)>,
}

impl CtidColumn {
    pub(super) fn holds_rows(&self) -> bool {
        !self.held.is_empty()
    }

    /// Sets the `ctid` of `rows`, whose ids are `ids`, and returns the rows that are due. `ids` then has the ids of those.
    pub(super) async fn fill(
        &mut self,
        scan: &Scan,
        (ids, mut rows): (&mut Vec<RowId>, RowBatch),
        cx: &ExecCx<'_>,
    ) -> SqlResult<RowBatch> {
        let (store, column) = (&scan.table.store, scan.table.columns.len());
        let is_of_newest = scan.locking.is_some() || !cx.epq_rows.is_empty();
        let mut ctids = Vec::new();
        if is_of_newest {
            for id in ids.iter() {
                ctids.push(Box::pin(store.working_ctid(cx.txn, cx.snapshot, *id)).await?);
            }
        } else {
            ctids = store.visible_ctids(cx.snapshot, ids, &mut self.near).await?;
        }
        ctids.iter().enumerate().for_each(|(n, ctid)| rows.row_mut(n)[column] = Datum::Int8(*ctid));
        let is_sequential = matches!(scan.access, AccessPath::Table | AccessPath::RowIdRange(_));
        let is_first_version = |(id, ctid): (&RowId, &i64)| *ctid == tid::of_version(id.0, 0);
        if is_of_newest
            || !is_sequential
            || !self.holds_rows() && ids.iter().zip(&ctids).all(is_first_version)
        {
            return Ok(rows);
        }
        let mut due = RowBatch::new(rows.width());
        for (n, (id, ctid)) in std::mem::take(ids).into_iter().zip(ctids).enumerate() {
            let block = tid::first_row_of_block(ctid);
            if self.held.first().is_some_and(|(held, ..)| tid::first_row_of_block(*held) != block) {
                self.release(ids, &mut due);
            }
            if is_first_version((&id, &ctid)) {
                ids.push(id);
                rows.move_row(n, &mut due);
            } else {
                self.held.push((ctid, id, rows.take_row(n)));
            }
        }
        Ok(due)
    }

    /// Appends the held rows, once their block has ended.
    pub(super) fn release(&mut self, ids: &mut Vec<RowId>, out: &mut RowBatch) {
        self.held.sort_unstable_by_key(|(ctid, ..)| tid::sort_position(*ctid));
        for (_, id, row) in self.held.drain(..) {
            ids.push(id);
            out.push(row);
        }
    }
}
