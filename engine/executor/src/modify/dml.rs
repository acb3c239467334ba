//! Executes UPDATE and DELETE, and the work that all changes share. INSERT, MERGE and
//! ON CONFLICT have their own files.
//!
//! UPDATE and DELETE lock each row that is visible to their snapshot and passes the condition. Under READ COMMITTED, a
//! concurrently updated row is rechecked and modified in its newest version, as in PostgreSQL. Under REPEATABLE READ, the
//! statement fails with 40001. A statement does not see its own changes, so it modifies no row twice.

use std::sync::Arc;

use sextant_catalog::relation::DeferrableKeys;
use sextant_catalog::{RowBatch, TableInfo, TriggerEventSet};
use sextant_expr::Expr;
use sextant_logical::RowAction;
use sextant_planner::{Instrumentation, Plan, Work};
use sextant_query::bind::{BoundCheck, ForeignKeyCache, ForeignKeyGraph, RowSecurityChecks, Triggers};
use sextant_tables::table::RowId;
use sextant_tables::txn::RowLock;
use sextant_values::{Datum, SqlResult};
use sextant_volume_interface::BoxFuture;

use super::foreign_keys::{AfterEventQueue, TriggeringStatement};
use super::foreign_table::PartitionQueues;
use super::leaves::{LeafTable, TargetLeafTables};
use super::merge::Merge;
use super::moving::{move_row, move_row_later};
use super::returned::{ReturnedRows, ReturnedRowsBuilder};
use super::self_modified::check_unchanged;
use super::target::{Target, TargetRows, TargetVersion, lock_for};
use super::triggers::FireTriggers;
use super::write_checks::check_views;
use super::{bulk_change, bulk_insert, capture};
use crate::projection::project;
use crate::scan::lookup;
use crate::{ExecCx, PendingCteEvents};

/// The plan of an INSERT, UPDATE, DELETE or MERGE statement.
#[derive(Debug)]
pub struct ModifyTable {
    pub table: Arc<TableInfo>,
    pub kind: ModifyKind,
    /// The tables that store the target's rows: the table itself, or its partitions or child tables.
    pub leaf_tables: TargetLeafTables,
    /// The foreign keys and triggers of the target. Each partition and child table has its own.
    pub foreign_key_graph: ForeignKeyGraph,
    pub(super) foreign_key_cache: ForeignKeyCache,
    /// The RETURNING expressions, over the target row followed by the joined columns. Empty without RETURNING.
    pub returning: Vec<Expr>,
    /// Whether the old row, the new row and the action's name precede the columns that RETURNING reads.
    pub(super) returns_versions: bool,
    /// Whether RETURNING of an INSERT reads the row's id, which then follows the target row.
    pub(super) returns_row_id: bool,
    /// The RETURNING expressions for rows updated by ON CONFLICT. Empty unless they use `xmax`, which distinguishes updated from
    /// inserted rows.
    pub(super) replaced: Vec<Expr>,
    /// The WITH CHECK OPTION conditions that new rows must satisfy.
    pub(super) view_checks: Vec<BoundCheck>,
    /// The row-level security conditions that rows must satisfy.
    pub(crate) policy_checks: RowSecurityChecks,
}

/// The kind of a data-modifying statement, with its plan.
#[derive(Debug)]
pub enum ModifyKind {
    /// An INSERT, whose plan produces rows with all columns of the table.
    Insert(Plan, Option<OnConflictPlan>),
    Update(TargetRows, SetClause),
    Delete(TargetRows),
    Merge(Box<Merge>),
    /// An INSERT, UPDATE or DELETE of a foreign table.
    Foreign(Box<super::foreign_table::ForeignChange>),
}

/// The SET clause of an UPDATE.
#[derive(Debug)]
pub struct SetClause {
    /// Each assigned column with its new value, an expression over the old row and the joined columns.
    pub assignments: Vec<(usize, Expr)>,
    /// The unique-key columns that the UPDATE may change, because they are assigned or generated.
    pub affected_key_columns: Vec<usize>,
}

/// The plan of an ON CONFLICT clause.
#[derive(Debug)]
pub struct OnConflictPlan {
    /// The target's arbiter indexes, or `None` if the clause has no conflict target.
    pub(crate) named_arbiters: Option<Vec<u32>>,
    /// The SET clause and WHERE condition of DO UPDATE, over the existing row followed by the proposed row.
    pub do_update: Option<(SetClause, Option<Expr>)>,
    /// The columns of the existing row whose out-of-line values DO UPDATE needs, or `None` for all.
    pub(crate) fetched_columns: Option<Vec<usize>>,
}

/// The index of the leaf table that receives a new row, and the row in that table's column order.
pub(crate) type RoutedRow = (usize, Vec<Datum>);

/// The newest version of a locked row, unless the snapshot has seen it, and the row that replaces it.
type LockedUpdate = (Option<Vec<Datum>>, RoutedRow);

/// The result of a data-modifying statement: its row count and its RETURNING rows.
pub struct ModifyResult {
    pub row_count: u64,
    pub returned_rows: ReturnedRows,
}

/// The row count, RETURNING rows and pending foreign key and trigger work that a running statement has accumulated.
pub struct ModifyProgress {
    pub(super) count: u64,
    pub(super) returned: ReturnedRowsBuilder,
    pub(crate) keys: AfterEventQueue,
    /// The result of [`ModifyTable::buffering`], once the statement is long enough.
    pub(super) buffering: Option<Option<DeferrableKeys>>,
    pub(super) foreign_rows: PartitionQueues,
}

impl ModifyProgress {
    /// `returned_width` is the number of RETURNING expressions.
    pub(super) fn new(returned_width: usize, keys: AfterEventQueue) -> ModifyProgress {
        let returned = ReturnedRowsBuilder::new(returned_width);
        ModifyProgress { count: 0, returned, keys, buffering: None, foreign_rows: PartitionQueues::default() }
    }
}

impl SetClause {
    pub fn new(table: &TableInfo, values: Vec<(usize, Expr)>) -> SetClause {
        let of_key = |column: &usize| {
            table.indexes.iter().any(|index| index.can_be_referenced() && index.has_column(*column))
        };
        let generated = table.live_columns().filter(|(_, column)| column.generated).map(|(n, _)| n);
        let changed = values.iter().map(|(column, _)| *column).chain(generated);
        SetClause { affected_key_columns: changed.filter(of_key).collect(), assignments: values }
    }

    pub(super) fn has_side_effects(&self) -> bool {
        self.assignments.iter().any(|(_, value)| value.has_side_effects())
    }

    /// Returns the columns that are assigned.
    pub fn assigned_columns(&self) -> impl Iterator<Item = usize> {
        self.assignments.iter().map(|(column, _)| *column)
    }

    /// Appends the columns that the assigned expressions read. A column that is assigned to itself keeps its stored value unread.
    pub fn collect_input_columns(&self, columns: &mut Vec<usize>) {
        let changes = self.assignments.iter().filter(|(column, value)| *value != Expr::Column(*column));
        changes.for_each(|(_, value)| value.collect_columns(columns));
    }
}

impl ModifyTable {
    /// Modifies the rows. Also returns the foreign key work and AFTER triggers, which the caller must still run.
    pub(crate) async fn modify_rows(
        &self,
        cx: &mut ExecCx<'_>,
        watch: Option<&Instrumentation>,
        earlier: &PendingCteEvents<'_>,
    ) -> SqlResult<(ModifyResult, AfterEventQueue)> {
        let mut changed = self.begin(cx, earlier).await?;
        self.change_rows(cx, watch, &mut changed).await?;
        self.record_activity(changed.count, cx);
        if !changed.foreign_rows.is_empty() {
            Box::pin(self.send_to_foreign_partitions(cx, &mut changed)).await?;
        }
        let returned = match self.returning.is_empty() {
            true => ReturnedRows::empty(),
            false => Box::pin(changed.returned.finish()).await?,
        };
        Ok((ModifyResult { row_count: changed.count, returned_rows: returned }, changed.keys))
    }

    /// Does what precedes the first row, such as firing the BEFORE STATEMENT triggers.
    pub(super) async fn begin(
        &self,
        cx: &mut ExecCx<'_>,
        earlier: &PendingCteEvents<'_>,
    ) -> SqlResult<ModifyProgress> {
        let mut changed = ModifyProgress::new(self.returning.len(), AfterEventQueue::default());
        changed.keys.has_child_tables = self.leaf_tables.has_child_tables();
        if let Some(triggers) = self.foreign_key_graph.triggers.get(&self.table.oid)
            && (triggers.uses_transition_tables()
                || triggers.in_firing_order.iter().any(|one| !one.info.each_row))
        {
            changed.keys.statement = Some(Box::new(TriggeringStatement {
                is_action: false,
                triggers: triggers.clone(),
                events: self.trigger_events(),
                assigned_columns: self.set_columns(),
            }));
            changed.keys.transition_tables = Some(earlier.transition_tables(self.table.oid));
            Box::pin(self.fire_before_statement(triggers, earlier, cx)).await?;
        }
        self.check_replica_identity(cx)?;
        Ok(changed)
    }

    pub(super) fn record_activity(&self, count: u64, cx: &ExecCx<'_>) {
        if !matches!(self.kind, ModifyKind::Insert(..) | ModifyKind::Foreign(_)) {
            self.leaf_tables.record_changes(count, cx);
        }
    }

    /// Returns the foreign keys and triggers of a leaf table.
    pub(super) fn graph_of(&self, leaf: usize) -> &ForeignKeyGraph {
        self.leaf_tables.graph_of(leaf, &self.foreign_key_graph)
    }

    /// Returns the columns that the statement's UPDATE actions assign.
    pub(crate) fn set_columns(&self) -> Vec<usize> {
        match &self.kind {
            ModifyKind::Update(_, sets)
            | ModifyKind::Insert(_, Some(OnConflictPlan { do_update: Some((sets, _)), .. })) => {
                sets.assigned_columns().collect()
            }
            ModifyKind::Merge(merge) => merge.updates().flat_map(SetClause::assigned_columns).collect(),
            ModifyKind::Foreign(change) => change.assigned_columns(),
            ModifyKind::Insert(..) | ModifyKind::Delete(_) => Vec::new(),
        }
    }

    /// Returns the triggers of a leaf table if any of them is a BEFORE ROW trigger for `event`.
    pub fn before_row_triggers(&self, leaf: usize, event: TriggerEventSet) -> Option<&Arc<Triggers>> {
        let triggers = self.graph_of(leaf).triggers.get(&self.leaf_tables.get(leaf).table.oid)?;
        triggers.has_before_row_triggers(event, None).then_some(triggers)
    }

    /// Runs the statement with instrumentation for EXPLAIN ANALYZE.
    pub async fn run_instrumented(
        &self,
        cx: &mut ExecCx<'_>,
        watch: &Instrumentation,
        before: PendingCteEvents<'_>,
    ) -> SqlResult<ModifyResult> {
        let seen = watch.node_statistics(self.place());
        let mut cx = ExecCx { spill: seen.spill(), ..cx.reborrow() };
        seen.begin_loop();
        let (changed, work) = Work::of(self.run(&mut cx, Some(watch), before)).await;
        let changed = changed?;
        let given = if self.returning.is_empty() { 0 } else { changed.row_count };
        seen.record_call(work, usize::try_from(given).unwrap_or(usize::MAX));
        Ok(changed)
    }

    fn change_rows<'a>(
        &'a self,
        cx: &'a mut ExecCx<'_>,
        watch: Option<&'a Instrumentation>,
        changed: &'a mut ModifyProgress,
    ) -> BoxFuture<'a, SqlResult<()>> {
        match &self.kind {
            ModifyKind::Insert(Plan::Values(rows, _), conflict) if rows.len() == 1 && watch.is_none() => {
                match conflict {
                    None => Box::pin(self.insert_values(&rows[0], cx, changed)),
                    Some(conflict) => Box::pin(self.insert_values_or(&rows[0], conflict, cx, changed)),
                }
            }
            ModifyKind::Insert(source, conflict) => {
                Box::pin(self.run_insert(self.source_node(source, watch), conflict.as_ref(), cx, changed))
            }
            ModifyKind::Update(rows, _) | ModifyKind::Delete(rows) => {
                let found = match rows {
                    TargetRows::Scan(scan, _) if watch.is_none() => lookup::unique_row(scan, cx),
                    _ => None,
                };
                match found {
                    Some(Some((id, seen))) => Box::pin(async move {
                        self.change_row(rows, ((0, id), &seen[..]), &mut Vec::new(), cx, changed).await
                    }),
                    Some(None) => Box::pin(std::future::ready(Ok(()))),
                    None => Box::pin(async move {
                        let result = self.change_found_rows(rows, cx, watch, changed).await;
                        bulk_change::finish(cx.txn, result).await
                    }),
                }
            }
            ModifyKind::Merge(merge) => Box::pin(self.run_merge(merge, cx, watch, changed)),
            ModifyKind::Foreign(change) => Box::pin(change.run(self, cx, watch, changed)),
        }
    }

    async fn change_found_rows(
        &self,
        rows: &TargetRows,
        cx: &mut ExecCx<'_>,
        watch: Option<&Instrumentation>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let mut finder = rows.open_reader(&self.table, watch);
        let is_delete = matches!(self.kind, ModifyKind::Delete(_));
        if is_delete {
            finder.skip_unread_columns();
        }
        let (mut ids, mut bytes) = (Vec::new(), Vec::new());
        while let Some(found) = finder.next_batch(&self.leaf_tables, cx, &mut ids).await? {
            if self.leaf_tables.has_foreign_partitions() {
                Box::pin(self.queue_foreign_changes(&found, cx, changed)).await?;
            }
            if is_delete {
                Box::pin(self.delete_batch(rows, (&ids[..found.len().min(ids.len())], &found), cx, changed))
                    .await?;
            } else {
                for (id, seen) in ids.iter().zip(found.rows()) {
                    let Some(at) = *id else { continue };
                    if rows.may_repeat() {
                        bulk_change::write_change_of(cx.txn, at.1).await?;
                    }
                    self.change_row(rows, (at, seen), &mut bytes, cx, changed).await?;
                }
            }
        }
        Ok(())
    }

    /// Locks and then updates or deletes the row that the snapshot has `seen`.
    pub(super) async fn change_row(
        &self,
        rows: &TargetRows,
        (at, seen): ((usize, RowId), &[Datum]),
        bytes: &mut Vec<u8>,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let target =
            Target { at: at.0, leaf: self.leaf_tables.get(at.0), rows, id: at.1, seen, verb: self.verb() };
        if let Some(triggers) = self.before_row_triggers(at.0, self.trigger_events()[0]) {
            Box::pin(self.change_triggered(triggers, &target, cx, changed)).await?;
        } else if let ModifyKind::Update(_, sets) = &self.kind {
            if let Some((old, new)) = self.lock_to_update(&target, sets, bytes, cx).await? {
                self.update_locked_row(at, old.as_deref().unwrap_or(seen), new, cx, changed).await?;
            }
        } else if let Some(old) = target.lock(RowLock::Update, bytes, cx).await? {
            self.delete_locked_row(at, old, cx, changed).await?;
        }
        Ok(())
    }

    /// Fails like PostgreSQL, even if no row matches, if the changes of a table could not be replicated. Partitions and child tables
    /// are checked when one of their rows changes.
    fn check_replica_identity(&self, cx: &ExecCx<'_>) -> SqlResult<()> {
        for event in self.trigger_events().iter().filter(|_| self.table.partitioning.is_none()) {
            match *event {
                TriggerEventSet::UPDATE => {
                    cx.db.capture().check_replica_identity(cx.txn, &self.table, RowAction::Update)?
                }
                TriggerEventSet::DELETE => {
                    cx.db.capture().check_replica_identity(cx.txn, &self.table, RowAction::Delete)?
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Returns the verb for error messages about a target row.
    pub(crate) fn verb(&self) -> &'static str {
        match self.kind {
            ModifyKind::Insert(..) | ModifyKind::Update(..) => "updated",
            ModifyKind::Delete(_) => "deleted",
            ModifyKind::Merge(_) | ModifyKind::Foreign(_) => "updated or deleted",
        }
    }

    /// Records that the statement changes a row, if a join or another part of the statement may encounter the row again.
    pub(super) fn record_modified(&self, leaf: &LeafTable, id: RowId, cx: &ExecCx<'_>) {
        let may_repeat = match &self.kind {
            ModifyKind::Update(rows, _) | ModifyKind::Delete(rows) => rows.may_repeat(),
            ModifyKind::Merge(_) => true,
            ModifyKind::Insert(..) | ModifyKind::Foreign(_) => false,
        };
        if let Some(cache) = cx.subplan_cache.filter(|_| may_repeat || cx.has_modifying_cte) {
            cache.modified_rows.insert(leaf.table.oid, id);
        }
    }

    /// Updates a locked row, moving it to another partition if necessary. `old` holds the row followed by the joined columns.
    pub async fn update_locked_row(
        &self,
        (from, id): (usize, RowId),
        old: &[Datum],
        (to, mut new): RoutedRow,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let (before, beside) = old.split_at(self.table.columns.len());
        let leaf = self.leaf_tables.get(from);
        check_unchanged(&leaf.table, id, self.verb(), cx).await?;
        self.record_modified(leaf, id, cx);
        let old = leaf.to_leaf_layout_with_stored_columns(id, before, cx).await?;
        if self.leaf_tables.get(to).table.is_foreign {
            return Box::pin(self.move_to_foreign_partition(
                (from, id, &old),
                (to, new),
                beside,
                cx,
                changed,
            ))
            .await;
        }
        if from != to
            && self.can_move_later((from, to), &new, changed, cx)
            && Box::pin(bulk_change::are_keys_free(cx.txn, &self.leaf_tables.get(to).table, &new)).await?
        {
            changed.count += 1;
            let (leaves, policies) = (&self.leaf_tables, &self.policy_checks.updated_row_checks[..]);
            return Box::pin(move_row_later(leaves, (from, id, &old[..]), (to, &new[..]), policies, cx))
                .await;
        }
        let mut place = None;
        let mut deferred = match from == to {
            true => self.deferred_update((from, id), (&old[..], &new[..]), changed, cx)?,
            false => None,
        };
        let must_wait = match &deferred {
            Some(update) if !update.keys.is_empty() => {
                !Box::pin(bulk_change::are_new_keys_free(cx.txn, &leaf.table, update)).await?
            }
            _ => false,
        };
        if must_wait {
            deferred = None;
        }
        if deferred.is_none() && changed.count > 0 && bulk_change::affects_unique_keys(cx.txn) {
            bulk_insert::flush_pending_keys(cx.txn).await?;
        }
        if from == to {
            if let Some(update) = deferred {
                capture::changing(&leaf.table, id, Some((&old[..], &new[..])), cx).await?;
                bulk_change::change_later(cx.txn, &leaf.table, (id, Some(update)), cx.ctx).await?;
            } else {
                capture::update(&leaf.table, id, &old, &new, cx).await?;
            }
            // Only triggers need the list of assigned columns.
            let is_known = changed.keys.assigned_columns.is_some() && !self.leaf_tables.has_child_tables();
            if !is_known && !self.graph_of(from).triggers.is_empty() {
                changed.keys.assigned_columns = Some(leaf.to_leaf_columns(&self.set_columns()));
            }
            changed.keys.row_id = Some(id);
            self.note(from, changed, Some(&old), Some(&new), cx).await?;
        } else {
            let there = self.leaf_tables.get(to);
            let (gone, come) = ((&*leaf.table, id, &old[..]), (&*there.table, &there.constraints, new));
            let stays = |row: &[Datum]| self.leaf_tables.is_row_in_partition(to, row);
            let policies = Some((&self.leaf_tables, to, &self.policy_checks.updated_row_checks[..]));
            let moved = Box::pin(move_row(
                (self.graph_of(from), self.graph_of(to)),
                gone,
                come,
                &stays,
                policies,
                cx,
                &mut changed.keys,
            ))
            .await?;
            let Some((id, moved)) = moved else { return Ok(()) };
            new = moved;
            place = Some([row_id_datum(id), Datum::Int8(there.table.oid.into())]);
            let triggers = self.foreign_key_graph.triggers.get(&self.table.oid);
            changed.keys.record_transition_row(
                triggers,
                &self.leaf_tables,
                Some((from, &old)),
                Some((to, &new)),
            );
        }
        changed.count += 1;
        if self.returning.is_empty() && self.view_checks.is_empty() {
            return Ok(());
        }
        let mut row = self.leaf_tables.get(to).to_target_layout(new);
        if !self.view_checks.is_empty() {
            Box::pin(self.check_updated_row(id, &row, cx)).await?;
        }
        if self.returning.is_empty() {
            return Ok(());
        }
        match self.kind {
            ModifyKind::Insert(..) => row.extend(self.returns_row_id.then_some(Datum::Null)),
            _ => row.extend_from_slice(beside),
        }
        if let Some(place) = place {
            // The table's columns are followed by the row id and the partition's OID. Update both, because the row has moved.
            row.iter_mut().skip(self.table.columns.len()).zip(place).for_each(|(was, is)| *was = is);
        } else if self.returns_ctid() {
            let ctid = Box::pin(leaf.table.store.working_ctid(cx.txn, cx.snapshot, id)).await?;
            row[self.table.columns.len()] = Datum::Int8(ctid);
        }
        let returning = if self.replaced.is_empty() { &self.returning } else { &self.replaced };
        let row = self.with_versions(RowAction::Update, before, row);
        Box::pin(returned_one(returning, &row, cx, changed)).await
    }

    /// Whether RETURNING reads the column that follows the target's own, and that column identifies the row.
    pub(super) fn returns_ctid(&self) -> bool {
        let width = self.table.columns.len();
        let id = Expr::Column(if self.returns_versions { 3 * width + 1 } else { width });
        match &self.kind {
            ModifyKind::Update(TargetRows::Scan(..), _) | ModifyKind::Foreign(_) => false,
            ModifyKind::Insert(..) => self.returns_row_id,
            _ => self.returning.iter().any(|expr| expr.any_subexpr(&mut |part| *part == id)),
        }
    }

    /// Tests the check options of views for the new version of a row.
    async fn check_updated_row(&self, id: RowId, row: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<()> {
        match check_views(&self.table, &self.view_checks, row, cx).await {
            Err(error) => {
                Err(super::constraints::with_unread_values(error, &self.table, (id, row), cx).await?)
            }
            checked => checked,
        }
    }

    /// Deletes a locked row. `old` holds the row followed by the joined columns.
    pub async fn delete_locked_row(
        &self,
        (from, id): (usize, RowId),
        old: Vec<Datum>,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let leaf = self.leaf_tables.get(from);
        check_unchanged(&leaf.table, id, self.verb(), cx).await?;
        self.record_modified(leaf, id, cx);
        let own = leaf.to_leaf_layout_with_stored_columns(id, &old[..self.table.columns.len()], cx).await?;
        if self.buffering(changed, cx).is_some() {
            capture::changing(&leaf.table, id, None, cx).await?;
            bulk_change::change_later(cx.txn, &leaf.table, (id, None), cx.ctx).await?;
        } else {
            capture::delete(&leaf.table, id, cx).await?;
        }
        changed.count += 1;
        self.after_delete((from, id), &old, &own, cx, changed).await
    }

    /// Queues the foreign key work and triggers of a deleted row, and evaluates RETURNING. `own` is `old` in its leaf's layout.
    pub(super) async fn after_delete(
        &self,
        (from, id): (usize, RowId),
        old: &[Datum],
        own: &[Datum],
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        changed.keys.row_id = Some(id);
        self.note(from, changed, Some(own), None, cx).await?;
        if self.returning.is_empty() {
            return Ok(());
        }
        let versions =
            self.returns_versions.then(|| self.with_versions(RowAction::Delete, &[], old.to_vec()));
        returned_one(&self.returning, versions.as_deref().unwrap_or(old), cx, changed).await
    }

    /// Puts the versions of a changed row before it, if RETURNING reads them. `before` is the row that an update replaced.
    fn with_versions(&self, action: RowAction, before: &[Datum], row: Vec<Datum>) -> Vec<Datum> {
        if !self.returns_versions {
            return row;
        }
        let (own, none) = (&row[..self.table.columns.len()], vec![Datum::Null; self.table.columns.len()]);
        let (old, new, name) = match action {
            RowAction::Update => (before, own, "UPDATE"),
            RowAction::Delete => (own, &none[..], "DELETE"),
            _ => (&none[..], own, "INSERT"),
        };
        [old, new, &[Datum::text(name)], &row].concat()
    }

    async fn note(
        &self,
        leaf: usize,
        changed: &mut ModifyProgress,
        old: Option<&[Datum]>,
        new: Option<&[Datum]>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let graph = self.graph_of(leaf);
        if graph.tables.is_empty() && graph.triggers.is_empty() && self.foreign_key_graph.triggers.is_empty()
        {
            return Ok(());
        }
        let triggers = self.foreign_key_graph.triggers.get(&self.table.oid);
        changed.keys.record_transition_row(
            triggers,
            &self.leaf_tables,
            old.map(|row| (leaf, row)),
            new.map(|row| (leaf, row)),
        );
        changed.keys.record_row_change(graph, self.leaf_tables.get(leaf).table.oid, old, new, cx).await
    }

    /// Does the work that follows an insertion: counts the rows, queues foreign key checks and triggers, checks view options and
    /// evaluates RETURNING. `first` is the id of the first row, unless the rows are still buffered. `beside` holds the joined columns
    /// of MERGE.
    pub(crate) async fn after_insert(
        &self,
        (leaf, first): (usize, Option<RowId>),
        (rows, beside): (RowBatch, &[Datum]),
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        changed.count += rows.len() as u64;
        let id_of = |n: usize| first.map(|first| RowId(first.0 + n as u64));
        capture::inserted(&self.leaf_tables.get(leaf).table, rows.rows(), cx).await?;
        for (n, row) in rows.rows().enumerate() {
            changed.keys.row_id = id_of(n);
            self.note(leaf, changed, None, Some(row), cx).await?;
        }
        for row in rows.rows().filter(|_| !self.view_checks.is_empty()) {
            let row = self.leaf_tables.get(leaf).to_target_layout(row.to_vec());
            check_views(&self.table, &self.view_checks, &row, cx).await?;
        }
        if self.returning.is_empty() {
            return Ok(());
        }
        if !self.leaf_tables.has_child_tables() && !self.returns_versions && !self.returns_row_id {
            return returned(&self.returning, &rows, cx, changed).await;
        }
        let (width, own) = (self.table.columns.len(), self.leaf_tables.get(leaf));
        let versions = if self.returns_versions { 2 * width + 1 } else { 0 };
        let mut shared = RowBatch::new(versions + width + beside.len() + usize::from(self.returns_row_id));
        for (n, row) in rows.into_rows().enumerate() {
            let (mut row, id) = (own.to_target_layout(row), id_of(n).map_or(Datum::Null, row_id_datum));
            row.extend_from_slice(beside);
            if self.returns_row_id {
                row.push(id);
            } else {
                // The joined columns of MERGE start with the row id and the partition's OID, which were NULL.
                let oid = self.leaf_tables.has_child_tables().then(|| Datum::Int8(own.table.oid.into()));
                row.iter_mut().skip(width).zip([id].into_iter().chain(oid)).for_each(|(was, is)| *was = is);
            }
            shared.push(self.with_versions(RowAction::Insert, &[], row));
        }
        returned(&self.returning, &shared, cx, changed).await
    }

    /// Locks a row whose SET clause has not been evaluated yet. PostgreSQL evaluates it before it finds that the
    /// row has changed, so its side effects also happen for the version that is not updated.
    pub(super) async fn lock_before_set(
        &self,
        target: &Target<'_>,
        sets: &SetClause,
        bytes: &mut Vec<u8>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<TargetVersion> {
        let version = target.lock_version(RowLock::NoKeyUpdate, bytes, cx).await?;
        if !matches!(version, TargetVersion::Seen) && sets.has_side_effects() {
            Box::pin(self.set_row(sets, target.seen, cx)).await?;
        }
        Ok(version)
    }

    /// Locks a row and computes its new version. Returns the old and the new row, or `None` if the row was deleted or no longer
    /// qualifies.
    async fn lock_to_update(
        &self,
        target: &Target<'_>,
        sets: &SetClause,
        bytes: &mut Vec<u8>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<LockedUpdate>> {
        if sets.affected_key_columns.is_empty() && !self.leaf_tables.has_child_tables() {
            let old = match self.lock_before_set(target, sets, bytes, cx).await? {
                TargetVersion::Seen => None,
                TargetVersion::Newest(row) => Some(row),
                TargetVersion::SelfModified | TargetVersion::Gone => return Ok(None),
            };
            let new =
                self.new_row((target.at, target.id), sets, old.as_deref().unwrap_or(target.seen), cx).await?;
            return Ok(Some((old, new)));
        }
        let new = self.new_row((target.at, target.id), sets, target.seen, cx).await?;
        let lock = self.lock_for(sets, target.leaf, target.seen, &new);
        match target.lock_version(lock, bytes, cx).await? {
            TargetVersion::Seen => Ok(Some((None, new))),
            TargetVersion::Newest(old) => {
                Box::pin(self.update_newest(target, sets, (old, lock), bytes, cx)).await
            }
            TargetVersion::SelfModified | TargetVersion::Gone => Ok(None),
        }
    }

    /// Returns the row lock mode for an update. A row that moves to another partition is locked as for a deletion.
    pub(crate) fn lock_for(
        &self,
        sets: &SetClause,
        from: &LeafTable,
        old: &[Datum],
        (to, new): &RoutedRow,
    ) -> RowLock {
        let to = self.leaf_tables.get(*to);
        match () {
            () if !std::ptr::eq(from, to) => RowLock::Update,
            () if !self.leaf_tables.has_child_tables() => lock_for(&sets.affected_key_columns, old, new),
            () if from.changes_unique_key(old, new) => RowLock::Update,
            () => RowLock::NoKeyUpdate,
        }
    }

    /// Recomputes the new row from the newest version of a locked row, and upgrades the lock if necessary.
    ///
    /// The lock mode depends on the new row. As in PostgreSQL, the new row is therefore computed from the visible version first,
    /// and again if a newer version exists. Assigning a key column its current value does not count as a key change, so the update
    /// does not wait for FOR KEY SHARE locks.
    async fn update_newest(
        &self,
        target: &Target<'_>,
        sets: &SetClause,
        (old, lock): (Vec<Datum>, RowLock),
        bytes: &mut Vec<u8>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<LockedUpdate>> {
        let new = self.new_row((target.at, target.id), sets, &old, cx).await?;
        let stronger = self.lock_for(sets, target.leaf, &old, &new);
        if stronger != lock && target.lock(stronger, bytes, cx).await?.is_none() {
            return Ok(None);
        }
        Ok(Some((Some(old), new)))
    }

    /// Applies SET to the row at `from`, then routes and validates the new row.
    pub(crate) async fn new_row(
        &self,
        from: (usize, RowId),
        sets: &SetClause,
        old: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<RoutedRow> {
        let new = self.set_row(sets, old, cx).await?;
        self.leaf_tables.route_and_validate(new, Some(from), &self.policy_checks.updated_row_checks, cx).await
    }

    /// Returns the row that results from applying SET to `old`.
    pub(crate) async fn set_row(
        &self,
        sets: &SetClause,
        old: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Vec<Datum>> {
        let mut new = old[..self.table.columns.len()].to_vec();
        sextant_catalog::stored::clear_dropped_columns(&self.table, &mut new);
        for (column, value) in &sets.assignments {
            new[*column] = cx.value(value, old).await?;
        }
        Ok(new)
    }
}

fn row_id_datum(id: RowId) -> Datum {
    Datum::Int8(id.0.cast_signed())
}

async fn returned_one(
    returning: &[Expr],
    row: &[Datum],
    cx: &mut ExecCx<'_>,
    changed: &mut ModifyProgress,
) -> SqlResult<()> {
    let values = cx.values(returning, row).await?;
    changed.returned.push_row(values, cx).await
}

async fn returned(
    returning: &[Expr],
    rows: &RowBatch,
    cx: &mut ExecCx<'_>,
    changed: &mut ModifyProgress,
) -> SqlResult<()> {
    let mut done = 0;
    while done < rows.len() {
        let returned = project(rows, &mut done, returning, cx).await?;
        Box::pin(changed.returned.push_batch(returned, cx)).await?;
    }
    Ok(())
}
