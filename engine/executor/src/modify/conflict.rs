//! INSERT ... ON CONFLICT. This is the path of a single row, and [`super::bulk_upsert`] that of a batch.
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

use super::bulk_change;
use super::dml::{ModifyProgress, ModifyTable, OnConflictPlan, SetClause};
use super::leaves::LeafTable;
use super::self_modified::has_run_others;
use super::target::decode_newest_columns;
use super::write_checks::{PolicyRowKind, check_policies};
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
        if self.leaf_tables.get(leaf).table.is_foreign {
            return Box::pin(self.insert_into_foreign_partition((leaf, row), cx, changed)).await;
        }
        let (table, arbiters) = (&self.leaf_tables.get(leaf).table, self.arbiters(leaf, conflict)?);
        loop {
            let Some(other) = relation::insert_or_find(cx.txn, table, arbiters, &row).await? else {
                if conflict.do_update.is_none() {
                    changed.keys.checked_indexes.clear();
                    changed.keys.checked_indexes.extend(arbiters.iter());
                }
                let id = cx.txn.just_inserted_rows(&table.store.tree, 1).next().map(RowId);
                return self.after_insert((leaf, id), (RowBatch::from_row(row), &[]), cx, changed).await;
            };
            if conflict.do_update.is_none() {
                return Box::pin(check_conflict_visible(table, other, cx)).await;
            }
            if self.update_conflicting((leaf, other), (&row[..], false), conflict, cx, changed).await? {
                return Ok(());
            }
        }
    }

    /// Returns the OIDs of the arbiter indexes of a leaf table.
    pub(super) fn arbiters(&self, leaf: usize, conflict: &OnConflictPlan) -> SqlResult<&[u32]> {
        let LeafTable { table, arbiters, .. } = self.leaf_tables.get(leaf);
        let arbiters =
            arbiters.get_or_init(|| arbiters_of(table, &self.table, conflict.named_arbiters.as_ref()));
        arbiters.as_deref().map_err(Clone::clone)
    }

    /// Applies DO UPDATE, if there is one, to the row that a proposed row conflicts with. Returns false if the conflict must be looked
    /// up again. `is_found_early` says that earlier rows of the statement have had their turns since the lookup.
    pub(super) async fn update_conflicting(
        &self,
        other: (usize, RowId),
        (row, is_found_early): (&[Datum], bool),
        conflict: &OnConflictPlan,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<bool> {
        let Some((sets, filter)) = &conflict.do_update else { return Ok(false) };
        let Some(there) = self.lock_other(other, (row, is_found_early), (sets, conflict), cx).await? else {
            return Ok(false);
        };
        self.update_other(other, there, (sets, filter.as_ref()), cx, changed).await?;
        Ok(true)
    }

    /// Locks the conflicting row. Returns its newest version followed by the proposed row, or `None` if it has been deleted or may no
    /// longer have the conflicting key.
    async fn lock_other(
        &self,
        (at, other): (usize, RowId),
        (row, is_found_early): (&[Datum], bool),
        (sets, conflict): (&SetClause, &OnConflictPlan),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let (mut bytes, leaf) = (Vec::new(), self.leaf_tables.get(at));
        bulk_change::write_change_of(cx.txn, other).await?;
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
            LockOutcome::SelfModified if is_found_early => return Ok(None),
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
        let is_as_found = outcome == LockOutcome::Locked && !has_run_others(cx);
        if !is_as_found && !relation::have_same_key(&leaf.table, self.arbiters(at, conflict)?, &there, row)? {
            return Ok(None);
        }
        let mut there = leaf.to_target_layout(there);
        leaf.append_in_target_layout(row, &mut there);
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
        // The statement's WHERE must not see a row that a policy or a view hides.
        check_policies(
            &self.table,
            &self.policy_checks.pre_update_checks,
            (&there, PolicyRowKind::Conflicting),
            cx,
        )
        .await?;
        if let Some(filter) = filter
            && !cx.is_true(filter, &there).await?
        {
            return Ok(());
        }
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
pub(super) async fn check_conflict_visible(
    table: &TableInfo,
    other: RowId,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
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
