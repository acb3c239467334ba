//! INSERT ... ON CONFLICT, row by row: a row may conflict with one that came before it.
//!
//! As PostgreSQL's speculative insertion: a row is entered only where its keys are free, and one that meets another's key on the
//! way is taken back before anything is waited for. So of two that insert one key at once one inserts it, the other one finds it,
//! and neither stands in the way of the other meanwhile.

use sextant_catalog::{Events, RowBatch, TableInfo, relation};
use sextant_query::bind::{deferrable_arbiter, no_arbiter};
use sextant_query::expr::Expr;
use sextant_tables::table::{LockOutcome, RowId};
use sextant_tables::txn::{LockWait, RowLock, TxnError};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::dml::{Change, Conflict, Progress, Sets};
use super::policies::{Asked, ask_policies};
use super::target::decode_newest;
use crate::Cx;
use crate::node::Node;

impl Change {
    pub(crate) async fn run_insert_or(
        &self,
        mut node: Node,
        conflict: &Conflict,
        cx: &mut Cx<'_>,
        changed: &mut Progress,
    ) -> SqlResult<()> {
        let one_by_one = self.is_seen_before();
        while let Some(batch) = node.next_boxed(cx).await? {
            if !one_by_one && (batch.len() == 1 || !self.sees_earlier_rows()) {
                self.insert_all_or(batch, conflict, cx, changed).await?;
                continue;
            }
            let width = batch.width();
            for row in batch.into_rows() {
                let mut one = RowBatch::new(width);
                one.push(row);
                let one = self.before_insert(one, cx).await?;
                self.insert_all_or(one, conflict, cx, changed).await?;
            }
        }
        Ok(())
    }

    async fn insert_all_or(
        &self,
        rows: RowBatch,
        conflict: &Conflict,
        cx: &mut Cx<'_>,
        changed: &mut Progress,
    ) -> SqlResult<()> {
        if rows.is_empty() {
            return Ok(());
        }
        for (leaf, rows) in self.leaves.finish_all(rows, &self.guards.inserted, cx).await? {
            for row in rows.into_rows() {
                self.insert_or(leaf, row, conflict, cx, changed).await?;
            }
        }
        Ok(())
    }

    async fn insert_or(
        &self,
        leaf: usize,
        row: Vec<Datum>,
        conflict: &Conflict,
        cx: &mut Cx<'_>,
        changed: &mut Progress,
    ) -> SqlResult<()> {
        let (table, arbiters) =
            (&self.leaves.get(leaf).table, conflict.arbiters[leaf].as_ref().map_err(Clone::clone)?);
        loop {
            let Some(other) = relation::insert_or_find(cx.txn, table, arbiters, &row).await? else {
                let mut one = RowBatch::new(row.len());
                one.push(row);
                return self.inserted(leaf, one, cx, changed).await;
            };
            match &conflict.update {
                None => return refuse_unseen(table, other, cx).await,
                Some((sets, filter)) => {
                    let there = self.lock_other((leaf, other), &row, arbiters, sets, cx).await?;
                    if let Some(there) = there {
                        let update = (sets, filter.as_ref());
                        return self.update_other((leaf, other), there, update, cx, changed).await;
                    }
                }
            }
        }
    }

    /// Locks the row that has the key: its newest version, with the row that was to be inserted behind it. `None` when it is gone
    /// or has another key by now.
    async fn lock_other(
        &self,
        (leaf, other): (usize, RowId),
        row: &[Datum],
        arbiters: &[u32],
        sets: &Sets,
        cx: &mut Cx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let (mut bytes, leaf) = (Vec::new(), self.leaves.get(leaf));
        let sets_key = !sets.keys.is_empty() || sets.set().any(|column| leaf.keys.contains(&column));
        let lock = if sets_key { RowLock::Update } else { RowLock::NoKeyUpdate };
        let outcome = match leaf.table.store.lock_row(cx.txn, other, lock, LockWait::Block, &mut bytes).await
        {
            // The new row belongs to this partition, where the key is free now.
            Err(TxnError::RowMoved) => LockOutcome::Gone,
            outcome => outcome?,
        };
        match outcome {
            LockOutcome::Locked | LockOutcome::Updated => {}
            LockOutcome::Gone => return Ok(None),
            LockOutcome::SelfModified => {
                let message = "ON CONFLICT DO UPDATE command cannot affect row a second time";
                return Err(SqlError::new(sqlstate::CARDINALITY_VIOLATION, message).hint(
                    "Ensure that no rows proposed for insertion within the same command have duplicate constrained values.",
                ));
            }
        }
        let there = decode_newest(&leaf.table, other, &bytes, cx).await?;
        if !relation::share_key(&leaf.table, arbiters, &there, row)? {
            return Ok(None);
        }
        let mut there = leaf.shared(there);
        there.extend(leaf.shared(row.to_vec()));
        Ok(Some(there))
    }

    async fn update_other(
        &self,
        other: (usize, RowId),
        there: Vec<Datum>,
        (sets, filter): (&Sets, Option<&Expr>),
        cx: &mut Cx<'_>,
        changed: &mut Progress,
    ) -> SqlResult<()> {
        if let Some(filter) = filter
            && !cx.compute(&mut |eval| filter.is_true(&there, eval)).await?
        {
            return Ok(());
        }
        ask_policies(&self.table, &self.guards.to_update, (&there, Asked::Conflicting), cx).await?;
        let new = match self.before(other.0, Events::UPDATE).cloned() {
            Some(triggers) => self.triggered_row(&triggers, other, sets, &there, cx).await?,
            None => Some(self.new_row(other, sets, &there, cx).await?),
        };
        let Some(new) = new else { return Ok(()) };
        if new.0 != other.0 {
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, "invalid ON UPDATE specification")
                .detail("The result tuple would appear in a different partition than the original tuple."));
        }
        self.replace(other, &there, new, cx, changed).await
    }
}

/// Whoever keeps a snapshot may leave a row out only for one that it sees.
async fn refuse_unseen(table: &TableInfo, other: RowId, cx: &mut Cx<'_>) -> SqlResult<()> {
    if cx.txn.isolation().keeps_snapshot() {
        let mut snapshot = cx.txn.snapshot();
        // This very statement may have inserted it.
        snapshot.command = u32::MAX;
        if !table.store.get(&snapshot, other, &mut Vec::new()).await? {
            return Err(TxnError::Serialization.into());
        }
    }
    Ok(())
}

/// The indexes of `leaf`, a partition of `table` or that table itself, that decide a conflict: those for the indexes of `table` that the
/// statement names, or all that can.
pub(crate) fn arbiters_of(
    leaf: &TableInfo,
    table: &TableInfo,
    named: Option<&Vec<u32>>,
) -> SqlResult<Vec<u32>> {
    let arbiters: Vec<_> = match named {
        Some(named) if leaf.oid == table.oid => return Ok(named.clone()),
        Some(named) => {
            let named = table.indexes.iter().filter(|index| named.contains(&index.oid));
            named
                .map(|index| leaf.index_for(table, index).ok_or_else(no_arbiter))
                .collect::<SqlResult<_>>()?
        }
        None => {
            leaf.indexes.iter().filter(|own| own.valid && (own.unique || own.exclusion.is_some())).collect()
        }
    };
    if arbiters.iter().any(|index| index.timing.is_deferrable()) {
        return Err(deferrable_arbiter());
    }
    Ok(arbiters.iter().map(|index| index.oid).collect())
}
