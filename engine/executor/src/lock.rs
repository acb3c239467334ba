//! Row locking (FOR UPDATE and similar clauses) above joins and sorts. Only the rows that the query returns are locked, one at a
//! time.
//!
//! Under READ COMMITTED, a row that another transaction changed after the snapshot was taken is recomputed from the newest
//! versions of its source rows (EvalPlanQual); at higher isolation levels, `lock_row` fails instead. The recheck runs the
//! query with each table reduced to that one row. If the plan returns nothing, the row is skipped. Otherwise the new row takes the
//! old row's position in the output, as in PostgreSQL.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, RowBatch, TableInfo};
use sextant_expr::rel::{KeyValue, LockMarkKind, RowLocking, SystemSource};
use sextant_planner::RowMarks;
use sextant_tables::table::{LockOutcome, RowId};
use sextant_tables::txn::{RowLock, TxnError};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::node::Node;
use super::scan::row_id_in;
use super::{EpqRow, EpqTuple, ExecCx};

/// Locks a row and puts its newest version in `bytes`. Returns whether that version is newer than the one the snapshot sees, or
/// `None` if the row was deleted or must be skipped.
pub(super) async fn lock_row(
    cx: &mut ExecCx<'_>,
    table: &TableInfo,
    locking: RowLocking,
    id: RowId,
    bytes: &mut Vec<u8>,
) -> SqlResult<Option<bool>> {
    let locked = match locking.lock {
        RowLock::KeyShare => {
            let keys: Vec<_> =
                table.indexes.iter().filter(|i| i.can_be_referenced()).map(|i| &i.store).collect();
            table.store.lock_row_key_share(cx.txn, id, &keys, locking.wait_policy, bytes).await
        }
        lock => table.store.lock_row(cx.txn, id, lock, locking.wait_policy, bytes).await,
    };
    match locked {
        Ok(LockOutcome::Locked) => Ok(Some(false)),
        Ok(LockOutcome::Updated) if locking.skip_updated => Ok(None),
        Ok(LockOutcome::Updated) => Ok(Some(true)),
        Ok(LockOutcome::Gone | LockOutcome::SelfModified) => Ok(None),
        Err(error) => skip_or_fail(error, locking, &table.name),
    }
}

fn skip_or_fail(error: TxnError, locking: RowLocking, relation: &str) -> SqlResult<Option<bool>> {
    match error {
        TxnError::LockNotAvailable if locking.skip_locked => Ok(None),
        TxnError::LockNotAvailable => Err(SqlError::new(
            sqlstate::LOCK_NOT_AVAILABLE,
            format!("could not obtain lock on row in relation \"{relation}\""),
        )),
        error => Err(error.into()),
    }
}

/// Like [`lock_row`], for a row of `pg_class`. A replica runs no DDL, so it has nothing to lock against.
async fn lock_class_row(
    cx: &mut ExecCx<'_>,
    source: &dyn SystemSource,
    row: &mut [Datum],
) -> SqlResult<Option<bool>> {
    let (Some(locking), Some(&Datum::Oid(oid)), false) = (source.locking(), row.first(), cx.db.is_replica())
    else {
        return Ok(Some(false));
    };
    let (seen, held) = (cx.eval_context().visible_catalog()?, cx.txn.lock_mark());
    if let Err(error) = cx.db.catalog.lock_class_row(cx.txn, oid, locking.lock, locking.wait_policy).await {
        return skip_or_fail(error, locking, source.name);
    }
    let (eval, wanted) = (cx.eval_context(), vec![true; row.len()]);
    let row_in = |view: Arc<CatalogSnapshot>| -> SqlResult<Option<Vec<Datum>>> {
        let objects = source.key(0).and_then(|key| key.find(&view, &KeyValue::Oid(oid), None));
        let rows = source.compute_rows(view, &eval, objects.as_deref(), &wanted)?;
        Ok(rows.into_iter().find(|row| row.first() == Some(&Datum::Oid(oid))))
    };
    let newest = row_in(cx.db.catalog.snapshot_for(Some(&*cx.txn)))?;
    if cx.txn.isolation().uses_transaction_snapshot() {
        let is_current = locking.lock == RowLock::KeyShare && newest.is_some() || newest == row_in(seen)?;
        return if is_current { Ok(Some(false)) } else { Err(TxnError::Serialization.into()) };
    }
    let Some(newest) = newest else {
        cx.txn.release_locks_since(held);
        return Ok(None);
    };
    let is_newer = *row != *newest;
    row.clone_from_slice(&newest);
    Ok(Some(is_newer))
}

/// The executor node that locks the rows of a query result, like PostgreSQL's LockRows.
pub struct LockRowsNode {
    input: Node,
    marks: Arc<RowMarks>,
    found: VecDeque<Vec<Datum>>,
}

impl LockRowsNode {
    pub(super) fn new(input: Node, marks: Arc<RowMarks>) -> LockRowsNode {
        LockRowsNode { input, marks, found: VecDeque::new() }
    }

    /// Hints that the consumer will stop early; see [`Node::hint_early_stop`].
    pub(super) fn hint_early_stop(&mut self) {
        self.input.hint_early_stop(false);
    }

    /// Returns one row at a time, so that a LIMIT above locks no more rows than it returns.
    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        loop {
            while let Some(row) = self.found.pop_front() {
                if let Some(row) = self.lock(row, cx).await? {
                    let mut batch = RowBatch::new(row.len());
                    batch.push(row);
                    return Ok(Some(batch));
                }
            }
            match self.input.next_boxed(cx).await? {
                Some(batch) => self.found.extend(batch.into_rows()),
                None => return Ok(None),
            }
        }
    }

    async fn lock(&self, row: Vec<Datum>, cx: &mut ExecCx<'_>) -> SqlResult<Option<Vec<Datum>>> {
        let marked = self.mark_row(&row);
        let mut parts = Vec::with_capacity(self.marks.marks.len());
        let mut changed = false;
        for mark in &self.marks.marks {
            let row = match &mark.kind {
                LockMarkKind::Copy { width } => {
                    let mut copy = marked[mark.row_identity_column..][..*width].to_vec();
                    if let Some(source) = self.marks.locked_catalog(mark) {
                        match Box::pin(lock_class_row(cx, source, &mut copy[1..])).await? {
                            Some(is_newer) => changed |= is_newer,
                            None => return Ok(None),
                        }
                    }
                    EpqTuple::Copy((!copy[0].is_null()).then_some(copy))
                }
                LockMarkKind::Rows { tables, table, locking } => {
                    let oid = table.map_or(Some(0), |column| marked[column].as_i64());
                    let table = oid.and_then(|oid| {
                        tables.get(&(oid as u32)).or_else(|| self.marks.partition(oid as u32))
                    });
                    let mut part = None;
                    if let Some((id, table)) = row_id_in(&marked[mark.row_identity_column]).zip(table) {
                        let mut bytes = Vec::new();
                        match *locking {
                            Some(locking) => match lock_row(cx, table, locking, id, &mut bytes).await? {
                                Some(is_newer) => changed |= is_newer,
                                None => return Ok(None),
                            },
                            None => _ = table.store.get(cx.snapshot, id, &mut bytes).await?,
                        }
                        part = Some((table.oid, id, bytes));
                    }
                    EpqTuple::Version(part)
                }
            };
            parts.push(EpqRow { alias: mark.alias.clone(), row });
        }
        if changed { self.recheck(&parts, &marked, cx).await } else { Ok(Some(row)) }
    }

    /// Recomputes an output row from the given versions of its source rows (EvalPlanQual).
    async fn recheck(
        &self,
        parts: &[EpqRow],
        old: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let mut cx = ExecCx { epq_rows: parts, ..cx.reborrow() };
        let made = Node::new(self.marks.recheck_plan()).next_boxed(&mut cx).await?;
        let Some(row) = made.and_then(|batch| batch.into_rows().next()) else { return Ok(None) };
        let (new, semi_joins) = (self.mark_row(&row), &self.marks.semi_joins);
        let holds = cx.matches_same_rows(semi_joins, &new, old).await?;
        Ok(holds.then_some(row))
    }

    fn mark_row(&self, row: &[Datum]) -> Vec<Datum> {
        self.marks.columns.iter().map(|n| row[*n].clone()).collect()
    }
}
