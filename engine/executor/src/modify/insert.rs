//! Executes INSERT, in batches unless a trigger or routine must see each row before the next.

use std::collections::BTreeMap;

use sextant_catalog::{RowBatch, TriggerEventSet, TriggerFiringTime, relation};
use sextant_expr::Expr;
use sextant_planner::{Instrumentation, Plan};
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::table::RowId;
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::bulk_insert::{self, UNBUFFERED_ROWS};
use super::dml::{ModifyKind, ModifyProgress, ModifyTable, OnConflictPlan, RoutedRow};
use super::triggers::fire_before;
use super::unused_values::SourceProgress;
use crate::ExecCx;
use crate::node::Node;

impl ModifyTable {
    /// Whether any leaf table has a BEFORE INSERT row trigger. Rows are then inserted one at a time, so
    /// that the trigger sees the earlier ones.
    pub(crate) fn has_before_insert_triggers(&self) -> bool {
        self.leaf_tables.hierarchy_traits().is_some_and(|traits| traits.has_before_insert_triggers)
            || (0..self.leaf_tables.as_slice().len())
                .any(|leaf| self.before_row_triggers(leaf, TriggerEventSet::INSERT).is_some())
    }

    /// Whether a function that is evaluated for each new row must see the rows that were inserted before it.
    pub(crate) fn sees_earlier_rows(&self) -> bool {
        self.any_row_expression(Expr::can_see_earlier_row_changes)
    }

    /// Builds the nodes that produce the new rows. They do not run ahead of a trigger or an expression that
    /// could notice their effects, for example through `currval`.
    pub(super) fn source_node(&self, source: &Plan, watch: Option<&Instrumentation>) -> Node {
        let mut node = Node::instrumented(source, watch);
        let is_observed = self.has_before_insert_triggers()
            || self.any_row_expression(Expr::uses_session_state)
            || self.leaf_tables.hierarchy_traits().is_some_and(|traits| traits.may_use_session_state);
        let update_observes = matches!(&self.kind,
            ModifyKind::Insert(_, Some(OnConflictPlan { do_update: Some((sets, _)), .. }))
                if sets.assignments.iter().any(|(_, value)| value.uses_session_state()));
        if (is_observed || update_observes) && source.has_ordered_effects() {
            node.hint_early_stop(false);
        }
        node
    }

    /// Whether `test` holds for an expression that is evaluated for each new row, apart from those of partitions.
    pub(super) fn any_row_expression(&self, test: fn(&Expr) -> bool) -> bool {
        let policies = self.policy_checks.inserted_row_checks.iter().map(|policy| &policy.condition);
        self.view_checks.iter().map(|check| &check.condition).chain(policies).chain(&self.returning).any(test)
            || (0..self.leaf_tables.as_slice().len()).any(|leaf| self.any_condition_of(leaf, test))
    }

    /// Whether `test` holds for a CHECK constraint or trigger condition of a leaf table.
    fn any_condition_of(&self, leaf: usize, test: fn(&Expr) -> bool) -> bool {
        let checks = self.leaf_tables.get(leaf).constraints.checks.iter().map(|check| &check.condition);
        let triggers = self.graph_of(leaf).triggers.values().flat_map(|triggers| &triggers.in_firing_order);
        checks.chain(triggers.filter_map(|trigger| trigger.condition.as_ref())).any(test)
    }

    /// Whether the source has effects that no partition could notice when the statement was planned.
    fn has_unobserved_source(&self) -> bool {
        self.leaf_tables
            .hierarchy_traits()
            .is_some_and(|traits| !traits.may_use_session_state && !traits.has_before_insert_triggers)
            && matches!(&self.kind, ModifyKind::Insert(source, _) if source.has_ordered_effects())
    }

    /// Returns the kind and name of a leaf's CHECK constraint or trigger that may read the session's state for each new row.
    fn observer_of(&self, leaf: usize) -> Option<(&'static str, &str)> {
        let own = self.leaf_tables.get(leaf);
        if let Some(check) = own.constraints.checks.iter().find(|check| check.condition.uses_session_state())
        {
            return Some(("check constraint", check.name.as_str()));
        }
        let triggers = self.graph_of(leaf).triggers.get(&own.table.oid)?.in_firing_order.iter();
        let mut on_insert =
            triggers.filter(|one| one.info.each_row && one.info.events.contains(TriggerEventSet::INSERT));
        let trigger = on_insert.find(|one| {
            one.info.time == TriggerFiringTime::Before
                || one.condition.as_ref().is_some_and(Expr::uses_session_state)
        })?;
        Some(("trigger", trigger.info.name.as_str()))
    }

    /// Fails with 40001 if a row's partition has since gained a constraint or trigger that would see the effects of later rows.
    async fn refuse_new_observer(&self, row: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let leaf = self.leaf_tables.route(row, cx).await?;
        let Some((kind, name)) = self.observer_of(leaf) else { return Ok(()) };
        let table = &self.leaf_tables.get(leaf).table.name;
        let message = format!("{kind} \"{name}\" was added to partition \"{table}\" while the statement ran");
        Err(SqlError::new(sqlstate::SERIALIZATION_FAILURE, message)
            .hint("No row was inserted. Retry the transaction."))
    }

    pub(super) async fn run_insert(
        &self,
        node: Node,
        conflict: Option<&OnConflictPlan>,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let mut progress = SourceProgress::default();
        let mut result = self.insert_from(node, conflict, &mut progress, cx, changed).await;
        if bulk_insert::has_pending_keys(cx.txn) {
            result = Box::pin(bulk_insert::finish(cx.txn, result)).await;
        }
        if let (Err(_), ModifyKind::Insert(source, _)) = (&result, &self.kind) {
            progress.return_unused_values(source, bulk_insert::take_rows_after_failed(cx.txn), cx);
        }
        result
    }

    async fn insert_from(
        &self,
        mut node: Node,
        conflict: Option<&OnConflictPlan>,
        progress: &mut SourceProgress,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let path = if conflict.is_some() { FastPath::BulkUpsert } else { FastPath::BulkInsert };
        // A check option is tested after the write, and a batch would not tell which row has failed.
        let one_by_one = self.has_before_insert_triggers()
            || !self.view_checks.is_empty()
            || !cx.ctx.allows_fast_path(path);
        while !node.is_exhausted()
            && let Some(mut batch) = node.next_boxed(cx).await?
        {
            progress.record_batch(&batch);
            let is_batch = batch.len() > 1;
            if !one_by_one && is_batch && !self.sees_earlier_rows() {
                match Box::pin(self.insert_rows(batch, conflict, progress, cx, changed)).await? {
                    Some(rest) => batch = rest,
                    None => continue,
                }
            }
            let has_run_ahead = is_batch && self.has_unobserved_source();
            for row in batch.into_rows() {
                yielding::yield_if_due_amortized().await;
                if has_run_ahead {
                    Box::pin(self.refuse_new_observer(&row, cx)).await?;
                }
                let command = cx.txn.command_id();
                let routed =
                    self.row_to_insert(row, cx).await.inspect_err(|_| progress.has_rejected = true)?;
                progress.accepted += 1;
                let Some((leaf, row)) = routed else { continue };
                if let Some(conflict) = conflict {
                    Box::pin(self.insert_or(leaf, row, conflict, cx, changed)).await?;
                    continue;
                }
                // A trigger that has just run a statement will probably flush the buffer for every row.
                let may_wait = changed.count >= UNBUFFERED_ROWS && cx.txn.command_id() == command;
                self.insert_row((leaf, row), (&[], may_wait), cx, changed).await?;
            }
        }
        Ok(())
    }

    /// Inserts one validated row of several. If it `may_wait`, it can reach its table together with later ones. `beside` holds the
    /// joined columns of MERGE.
    pub(super) async fn insert_row(
        &self,
        (leaf, row): RoutedRow,
        (beside, may_wait): (&[Datum], bool),
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let table = &self.leaf_tables.get(leaf).table;
        if table.is_foreign {
            return Box::pin(self.insert_into_foreign_partition((leaf, row), cx, changed)).await;
        }
        let one = RowBatch::from_row(row);
        let id = if !cx.ctx.allows_fast_path(FastPath::BulkInsert) {
            // The buffered updates of a MERGE may free or take this row's unique keys.
            bulk_insert::flush_pending_keys(cx.txn).await?;
            Some(self.write_rows(leaf, &one, cx).await?)
        } else if may_wait && !self.needs_row_ids(leaf) {
            bulk_insert::insert_later(cx.txn, table, (one.row(0), None), cx.ctx).await?;
            None
        } else {
            Some(self.write_rows(leaf, &one, cx).await?)
        };
        self.after_insert((leaf, id), (one, beside), cx, changed).await
    }

    /// Whether RETURNING or an AFTER trigger may read the system columns of the new rows.
    fn needs_row_ids(&self, leaf: usize) -> bool {
        let (time, event) = (TriggerFiringTime::After, TriggerEventSet::INSERT);
        let mut triggers = self.graph_of(leaf).triggers.values();
        !self.returning.is_empty()
            || triggers.any(|all| all.matching_triggers(time, true, event, None).next().is_some())
    }

    /// Runs the statement for a single row of VALUES.
    pub(super) async fn insert_values(
        &self,
        values: &[Expr],
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let row = cx.values(values, &[]).await?;
        let Some((leaf, row)) = self.row_to_insert(row, cx).await? else { return Ok(()) };
        if self.leaf_tables.get(leaf).table.is_foreign {
            return Box::pin(self.insert_into_foreign_partition((leaf, row), cx, changed)).await;
        }
        let id = relation::insert(cx.txn, &self.leaf_tables.get(leaf).table, &row).await?;
        self.after_insert((leaf, Some(id)), (RowBatch::from_row(row), &[]), cx, changed).await
    }

    /// Fires the BEFORE ROW triggers of a proposed row, and then routes and validates it. Returns `None` if a
    /// trigger skips the row.
    pub(super) async fn row_to_insert(
        &self,
        mut row: Vec<Datum>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<RoutedRow>> {
        let (leaves, event) = (&self.leaf_tables, TriggerEventSet::INSERT);
        let at = leaves.route(&row, cx).await?;
        let own = match self.before_row_triggers(at, event) {
            None => leaves.get(at).owned_in_leaf_layout(row),
            Some(triggers) => {
                let has_bounds =
                    leaves.has_child_tables() || leaves.get(at).constraints.partition_constraint.is_some();
                let own = match has_bounds {
                    true => leaves.get(at).to_leaf_layout(&row).into_owned(),
                    false => std::mem::take(&mut row),
                };
                let Some(new) = fire_before(triggers, event, (None, None), Some(own), None, cx).await? else {
                    return Ok(None);
                };
                if has_bounds {
                    leaves.check_partition_after_triggers(triggers, at, &row, &new)?;
                }
                new
            }
        };
        leaves.validate_in_leaf((at, None), own, &self.policy_checks.inserted_row_checks, cx).await.map(Some)
    }

    /// Inserts a batch, up to a row whose table or partition must see the rows one at a time. Returns the remaining rows.
    async fn insert_rows(
        &self,
        rows: RowBatch,
        conflict: Option<&OnConflictPlan>,
        progress: &mut SourceProgress,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<Option<RowBatch>> {
        let (policies, mut parts) = (&self.policy_checks.inserted_row_checks, Vec::new());
        let takes_single_rows = |leaf: usize| {
            self.before_row_triggers(leaf, TriggerEventSet::INSERT).is_some()
                || self.leaf_tables.get(leaf).table.is_foreign
                || self.any_condition_of(leaf, Expr::can_see_earlier_row_changes)
                // In a batch, the earlier of two conflicting rows would be reported as the new one.
                || self.leaf_tables.get(leaf).table.indexes.iter().any(|index| index.exclusion.is_some())
                || self.observer_of(leaf).is_some() && self.has_unobserved_source()
        };
        if !self.leaf_tables.has_child_tables() && takes_single_rows(0) {
            return Ok(Some(rows));
        }
        let validated =
            self.leaf_tables.route_and_validate_all(rows, policies, &takes_single_rows, &mut parts, cx).await;
        if validated.as_ref().is_err_and(|error| !error.is_about_data()) {
            return validated;
        }
        // The rows before an invalid one are written, because their own errors come first.
        if conflict.is_none() && parts.len() > 2 {
            progress.accepted += parts.iter().map(|(_, rows)| rows.len() as u64).sum::<u64>();
            Box::pin(self.insert_interleaved(std::mem::take(&mut parts), cx, changed)).await?;
        }
        for (leaf, rows) in parts {
            if let Some(conflict) = conflict {
                Box::pin(self.upsert_rows((leaf, rows), conflict, &mut progress.accepted, cx, changed))
                    .await?;
            } else {
                progress.accepted += rows.len() as u64;
                let first = self.write_rows(leaf, &rows, cx).await?;
                self.after_insert((leaf, Some(first)), (rows, &[]), cx, changed).await?;
            }
        }
        progress.has_rejected = validated.is_err();
        validated
    }

    /// Inserts runs of rows for several partitions with one write for each partition. Errors, triggers and RETURNING keep the order of
    /// the runs.
    async fn insert_interleaved(
        &self,
        runs: Vec<(usize, RowBatch)>,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let mut by_leaf: BTreeMap<usize, (RowBatch, Vec<u64>)> = BTreeMap::new();
        let mut ordinals = bulk_insert::next_ordinal(cx.txn)..;
        for (leaf, run) in &runs {
            let (rows, numbers) =
                by_leaf.entry(*leaf).or_insert_with(|| (RowBatch::new(run.width()), Vec::new()));
            run.rows().for_each(|row| rows.push(row.iter().cloned()));
            numbers.extend(ordinals.by_ref().take(run.len()));
        }
        let (mut next_ids, most) = (BTreeMap::new(), cx.ctx.maintenance_memory());
        for (leaf, (rows, numbers)) in by_leaf {
            let table = &self.leaf_tables.get(leaf).table;
            next_ids.insert(
                leaf,
                bulk_insert::insert_numbered(cx.txn, table, &rows, Some(&numbers), most).await?,
            );
        }
        for (leaf, run) in runs {
            let first =
                next_ids.get_mut(&leaf).map(|next| std::mem::replace(next, RowId(next.0 + run.len() as u64)));
            self.after_insert((leaf, first), (run, &[]), cx, changed).await?;
        }
        Ok(())
    }

    /// Returns the id of the first row.
    async fn write_rows(&self, leaf: usize, rows: &RowBatch, cx: &mut ExecCx<'_>) -> SqlResult<RowId> {
        let table = &self.leaf_tables.get(leaf).table;
        if rows.len() == 1 && !bulk_insert::has_pending_keys(cx.txn) {
            return relation::insert(cx.txn, table, rows.row(0)).await;
        }
        Box::pin(bulk_insert::insert_numbered(cx.txn, table, rows, None, cx.ctx.maintenance_memory())).await
    }
}
