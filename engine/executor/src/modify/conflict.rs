//! INSERT ... ON CONFLICT. Rows are inserted one at a time, because a row may conflict with an earlier row of the same statement.
//!
//! As in PostgreSQL's speculative insertion, a row is inserted only if its keys are free, and an insertion that meets a concurrent
//! one with the same key is undone before waiting. So when two transactions insert the same key at once, one inserts it and the
//! other finds it, and they do not deadlock.

use sextant_catalog::{RowBatch, TableInfo, TriggerEventSet, relation};
use sextant_expr::Expr;
use sextant_query::bind::{deferrable_arbiter_error, no_arbiter_error};
use sextant_tables::table::{LockOutcome, RowId};
use sextant_tables::txn::{LockWait, RowLock, TxnError};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::bulk_insert;
use super::dml::{ModifyProgress, ModifyTable, OnConflictPlan, SetClause};
use super::leaves::LeafTable;
use super::policies::{PolicyRowKind, check_policies};
use super::target::decode_newest_columns;
use crate::ExecCx;

impl ModifyTable {
    /// Runs the statement for a single row of VALUES.
    pub(super) async fn insert_values_or(
        &self,
        values: &[Expr],
        conflict: &OnConflictPlan,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let row = cx.values(values, &[]).await?;
        let Some((leaf, row)) = self.row_to_insert(row, cx).await? else { return Ok(()) };
        self.insert_or(leaf, row, conflict, cx, changed).await
    }

    pub(super) async fn insert_or(
        &self,
        leaf: usize,
        row: Vec<Datum>,
        conflict: &OnConflictPlan,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let LeafTable { table, arbiters, .. } = self.leaf_tables.get(leaf);
        let arbiters =
            arbiters.get_or_init(|| arbiters_of(table, &self.table, conflict.named_arbiters.as_ref()));
        let arbiters = arbiters.as_ref().map_err(Clone::clone)?;
        loop {
            let Some(other) = relation::insert_or_find(cx.txn, table, arbiters, &row).await? else {
                if conflict.do_update.is_none() {
                    changed.keys.checked_indexes.clear();
                    changed.keys.checked_indexes.extend(arbiters.iter());
                }
                return self.after_insert(leaf, (RowBatch::from_row(row), &[]), cx, changed).await;
            };
            match &conflict.do_update {
                None => return Box::pin(check_conflict_visible(table, other, cx)).await,
                Some((sets, filter)) => {
                    let there = self.lock_other((leaf, other), &row, arbiters, (sets, conflict), cx).await?;
                    if let Some(there) = there {
                        let update = (sets, filter.as_ref());
                        return self.update_other((leaf, other), there, update, cx, changed).await;
                    }
                }
            }
        }
    }

    /// Locks the conflicting row. Returns its newest version followed by the proposed row, or `None` if it has been deleted or no
    /// longer has the conflicting key.
    async fn lock_other(
        &self,
        (leaf, other): (usize, RowId),
        row: &[Datum],
        arbiters: &[u32],
        (sets, conflict): (&SetClause, &OnConflictPlan),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let (mut bytes, leaf) = (Vec::new(), self.leaf_tables.get(leaf));
        bulk_insert::write_change_of(cx.txn, other).await?;
        let sets_key = !sets.affected_key_columns.is_empty()
            || sets.assigned_columns().any(|column| leaf.unique_key_columns.contains(&column));
        let lock = if sets_key { RowLock::Update } else { RowLock::NoKeyUpdate };
        let outcome = match leaf.table.store.lock_row(cx.txn, other, lock, LockWait::Block, &mut bytes).await
        {
            // The conflicting row moved to another partition, so the key is now free in this one.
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
        let is_fetched =
            |n: usize| conflict.fetched_columns.as_ref().is_none_or(|columns| columns.contains(&n));
        let there = decode_newest_columns(&leaf.table, (other, &bytes), is_fetched, cx).await?;
        if !relation::have_same_key(&leaf.table, arbiters, &there, row)? {
            return Ok(None);
        }
        let mut there = leaf.to_target_layout(there);
        there.extend(leaf.to_target_layout(row.to_vec()));
        Ok(Some(there))
    }

    async fn update_other(
        &self,
        other: (usize, RowId),
        there: Vec<Datum>,
        (sets, filter): (&SetClause, Option<&Expr>),
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        if let Some(filter) = filter
            && !cx.is_true(filter, &there).await?
        {
            return Ok(());
        }
        check_policies(
            &self.table,
            &self.policy_checks.pre_update_checks,
            (&there, PolicyRowKind::Conflicting),
            cx,
        )
        .await?;
        let new = match self.before_row_triggers(other.0, TriggerEventSet::UPDATE).cloned() {
            Some(triggers) => Box::pin(self.run_update_triggers(&triggers, other, sets, &there, cx)).await?,
            None => {
                let new = self.set_row(sets, &there, cx).await?;
                Some(
                    self.leaf_tables
                        .get(other.0)
                        .to_leaf_layout_with_stored_columns(other.1, &new, cx)
                        .await?
                        .into_owned(),
                )
            }
        };
        let Some(new) = new else { return Ok(()) };
        if !self.leaf_tables.is_inheritance_parent()
            && !self.leaf_tables.is_row_in_partition(other.0, &new)?
        {
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, "invalid ON UPDATE specification")
                .detail("The result tuple would appear in a different partition than the original tuple."));
        }
        let new = self
            .leaf_tables
            .validate_in_leaf((other.0, Some(other.1)), new, &self.policy_checks.updated_row_checks, cx)
            .await?;
        self.update_locked_row(other, &there, new, cx, changed).await
    }
}

/// Fails with a serialization error if DO NOTHING, at REPEATABLE READ or above, conflicts with a row version that the snapshot cannot see.
async fn check_conflict_visible(table: &TableInfo, other: RowId, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    if cx.txn.isolation().uses_transaction_snapshot() {
        let mut snapshot = cx.txn.snapshot();
        // Make all of this transaction's commands visible: the current statement may have inserted the
        // conflicting row itself.
        snapshot.command = u32::MAX;
        let newest = cx.txn.unbounded_snapshot();
        let is_visible = table.store.get(&snapshot, other, &mut Vec::new()).await?;
        let seen = table.store.version_writer(cx.txn, &snapshot, other).await?;
        if !is_visible || seen != table.store.version_writer(cx.txn, &newest, other).await? {
            return Err(TxnError::Serialization.into());
        }
    }
    Ok(())
}

/// Returns the arbiter indexes of `leaf`, which is `table` or one of its partitions. They correspond to the `named` indexes of
/// `table`, or else are all valid unique and exclusion indexes.
fn arbiters_of(leaf: &TableInfo, table: &TableInfo, named: Option<&Vec<u32>>) -> SqlResult<Vec<u32>> {
    let arbiters: Vec<_> = match named {
        Some(named) if leaf.oid == table.oid => return Ok(named.clone()),
        Some(named) => {
            let named = table.indexes.iter().filter(|index| named.contains(&index.oid));
            named
                .map(|index| leaf.matching_unique_index(table, index).ok_or_else(no_arbiter_error))
                .collect::<SqlResult<_>>()?
        }
        None => {
            leaf.indexes.iter().filter(|own| own.valid && (own.unique || own.exclusion.is_some())).collect()
        }
    };
    if arbiters.iter().any(|index| index.timing.is_deferrable()) {
        return Err(deferrable_arbiter_error());
    }
    Ok(arbiters.iter().map(|index| index.oid).collect())
}
