//! Executes the referential actions CASCADE, SET NULL and SET DEFAULT.

use std::sync::Arc;

use sextant_catalog::{ForeignAction, TableInfo, TriggerEventSet, relation, stored};
use sextant_query::bind::{
    ForeignKeyCache, ForeignKeyGraph, ForeignKeyLink, TableForeignKeys, are_key_compatible, as_integer,
};
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::table::{LockOutcome, RowId};
use sextant_tables::txn::{LockWait, RowLock, Snapshot, TableLock};
use sextant_values::cast::cast;
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, coerce_length, sqlstate};

use super::action_series::ActionSeries;
use super::rows::{ReferencingRows, same_key};
use super::tables::lock_for_action;
use super::{AfterEventQueue, RemovedKey};
use crate::ExecCx;
use crate::modify::constraints::{EnforceConstraints, outside_bound};
use crate::modify::moving::move_row;
use crate::modify::self_modified::{check_unchanged, triggered_change};
use crate::modify::target::{decode_newest, lock_for};
use crate::modify::triggers::{FireTriggers, fire_before};
use crate::modify::{bulk_change, bulk_insert, capture};

/// Returns the referencing columns that an action assigns after the referenced key was deleted or updated.
pub(super) fn assigned_columns(link: &ForeignKeyLink, is_deleted: bool) -> &[usize] {
    if is_deleted && !link.foreign_key.set_on_delete.is_empty() {
        &link.foreign_key.set_on_delete
    } else {
        &link.foreign_key.columns
    }
}

/// Applies a referential action to the rows of one table or leaf partition that the snapshot `newest` sees. If the
/// `series` is open, the changes may stay buffered.
pub(super) async fn apply_action(
    cache: &ForeignKeyCache,
    (link, foreign_key_graph): (&ForeignKeyLink, &ForeignKeyGraph),
    key: &RemovedKey,
    newest: &Snapshot,
    series: &mut ActionSeries,
    made: &mut AfterEventQueue,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let (old, new, action) = (&key.old[..], key.new.as_deref(), key.action);
    made.assigned_columns = Some(assigned_columns(link, new.is_none()).into());
    let Some(linked) = foreign_key_graph.tables.get(&link.referencing_table.oid) else { return Ok(()) };
    let child = &linked.table;
    let deletes = action == ForeignAction::Cascade && new.is_none();
    let following = ActionContext { link, linked, new, action, newest };
    let Some(mut rows) = ReferencingRows::new(link, old, newest) else { return Ok(()) };
    // The rows of a series, or else those after the first, are written together, unless triggers run between them.
    let can_buffer =
        !foreign_key_graph.triggers.contains_key(&child.oid) && cx.ctx.allows_fast_path(FastPath::BulkChange);
    let mut count = 0_u64;
    while let Some(id) = rows.next_id(cx).await? {
        count += 1;
        let may_wait = can_buffer && (count > 1 || series.is_open());
        link.refuse_skipped_rule(deletes)?;
        if deletes {
            let Some(row) = following.lock(id, RowLock::Update, cx).await? else { continue };
            if !same_key(link, &link.key_from_referencing_row(&row)?, old) {
                continue;
            }
            let before = foreign_key_graph.triggers.get(&child.oid);
            if let Some(triggers) =
                before.filter(|triggers| triggers.has_before_row_triggers(TriggerEventSet::DELETE, None))
            {
                if fire_before(triggers, TriggerEventSet::DELETE, (Some(id), Some(&row)), None, None, cx)
                    .await?
                    .is_none()
                {
                    continue;
                }
                check_unchanged(child, id, "deleted", cx).await?;
            }
            write_row(child, (id, None), may_wait, cx).await?;
            made.row_id = Some(id);
            made.record_row_change(foreign_key_graph, child.oid, Some(&row), None, cx).await?;
            continue;
        }
        let Some((row, mut changed)) = following.lock_to_change(id, old, cx).await? else { continue };
        let (set, before) =
            (assigned_columns(link, new.is_none()), foreign_key_graph.triggers.get(&child.oid));
        if let Some(triggers) =
            before.filter(|triggers| triggers.has_before_row_triggers(TriggerEventSet::UPDATE, Some(set)))
        {
            let seen = fire_before(
                triggers,
                TriggerEventSet::UPDATE,
                (Some(id), Some(&row)),
                Some(changed),
                Some(set),
                cx,
            )
            .await?;
            let Some(seen) = seen else { continue };
            check_unchanged(child, id, "updated", cx).await?;
            changed = seen;
            linked.row_constraints.compute_generated_columns(&mut changed, cx).await?;
        }
        // A row can move between the partitions of the table on which the key was declared.
        if link.declaring_table.oid != child.oid
            && !linked.row_constraints.satisfies_partition_bounds(&changed)?
        {
            Box::pin(following.move_to_partition((cache, foreign_key_graph), (id, &row), &changed, made, cx))
                .await?;
            continue;
        }
        linked.row_constraints.validate_row(child, &changed, cx).await?;
        write_row(child, (id, Some((&row[..], &changed[..]))), may_wait, cx).await?;
        series.add_updated_row(link, &changed)?;
        made.row_id = Some(id);
        made.record_row_change(foreign_key_graph, child.oid, Some(&row), Some(&changed), cx).await?;
    }
    if can_buffer && count > 1 && !series.is_open() {
        bulk_insert::flush_pending_keys(cx.txn).await?;
    }
    Ok(())
}

/// The old and the new version of a row, or `None` for a deletion.
type Versions<'r> = Option<(&'r [Datum], &'r [Datum])>;

/// Updates or deletes a locked row. If the change `may_wait`, the caller must flush the buffer.
async fn write_row(
    table: &Arc<TableInfo>,
    (id, versions): (RowId, Versions<'_>),
    may_wait: bool,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let update = match versions {
        None if may_wait => None,
        None => return capture::delete(table, id, cx).await,
        Some((old, new)) => {
            let update = if may_wait { relation::deferrable_update(table, id, (old, new))? } else { None };
            if update.is_none() {
                return capture::update(table, id, old, new, cx).await;
            }
            update
        }
    };
    capture::changing(table, id, versions, cx).await?;
    Box::pin(bulk_change::change_later(cx.txn, table, (id, update), cx.ctx)).await
}

/// The context for applying a referential action to the rows of a referencing table.
struct ActionContext<'a> {
    link: &'a ForeignKeyLink,
    linked: &'a TableForeignKeys,
    /// The new key in the referenced table, or `None` if the key was deleted.
    new: Option<&'a [Datum]>,
    action: ForeignAction,
    /// The snapshot with which the referencing rows were found.
    newest: &'a Snapshot,
}

impl ActionContext<'_> {
    /// Locks a row and returns its newest version, or `None` if it was deleted.
    async fn lock(&self, id: RowId, lock: RowLock, cx: &mut ExecCx<'_>) -> SqlResult<Option<Vec<Datum>>> {
        let child = &self.linked.table;
        let mut bytes = Vec::new();
        match child.store.lock_row(cx.txn, id, lock, LockWait::Block, &mut bytes).await? {
            LockOutcome::Gone => Ok(None),
            // Each referential action runs as a new command, so only a trigger can have modified the row
            // during it. Fail, because skipping the row would leave a dangling reference.
            LockOutcome::SelfModified => Err(triggered_change("updated")),
            LockOutcome::Locked | LockOutcome::Updated => {
                decode_newest(child, id, &bytes, cx).await.map(Some)
            }
        }
    }

    /// Locks a row that still references the old key, and returns it with its new version. As in UPDATE, the lock mode depends on
    /// whether the row's own unique keys change.
    async fn lock_to_change(
        &self,
        id: RowId,
        old: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<(Vec<Datum>, Vec<Datum>)>> {
        let keys = self.keys();
        let seen = if keys.is_empty() { None } else { self.as_seen(id).await? };
        let guess = match seen {
            Some(seen) => Some((self.changed(&seen, cx).await?, seen)),
            None => None,
        };
        let lock = guess.as_ref().map_or(RowLock::NoKeyUpdate, |(new, seen)| lock_for(&keys, seen, new));
        let Some(row) = self.lock(id, lock, cx).await? else { return Ok(None) };
        if !same_key(self.link, &self.link.key_from_referencing_row(&row)?, old) {
            return Ok(None);
        }
        if let Some((new, seen)) = guess
            && seen == row
        {
            return Ok(Some((row, new)));
        }
        let new = self.changed(&row, cx).await?;
        let stronger = lock_for(&keys, &row, &new);
        if stronger != lock && self.lock(id, stronger, cx).await?.is_none() {
            return Ok(None);
        }
        Ok(Some((row, new)))
    }

    /// Returns the columns of the referencing table's own unique keys that the action may change.
    fn keys(&self) -> Vec<usize> {
        let TableForeignKeys { table, row_constraints: rules, .. } = self.linked;
        let of_key =
            |n: &usize| table.indexes.iter().any(|index| index.can_be_referenced() && index.has_column(*n));
        let generated = rules.generated_columns.iter().map(|(column, _)| column);
        self.link.foreign_key.columns.iter().chain(generated).copied().filter(of_key).collect()
    }

    async fn as_seen(&self, id: RowId) -> SqlResult<Option<Vec<Datum>>> {
        let child = &self.linked.table;
        let mut bytes = Vec::new();
        if !child.store.get(self.newest, id, &mut bytes).await? {
            return Ok(None);
        }
        Ok(Some(stored::decode(child, id, &bytes, |_| true).await?))
    }

    /// Returns the new version of a row after the action, with its generated columns computed.
    async fn changed(&self, row: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<Vec<Datum>> {
        let rules = &self.linked.row_constraints;
        let mut changed = row.to_vec();
        follow(self.link, self.new, self.action, &mut changed, cx).await?;
        rules.check_domain_constraints(&self.link.foreign_key.columns, &changed, cx).await?;
        rules.compute_generated_columns(&mut changed, cx).await?;
        Ok(changed)
    }

    /// Moves a row to the partition to which its new version belongs.
    async fn move_to_partition(
        &self,
        (cache, source): (&ForeignKeyCache, &ForeignKeyGraph),
        (id, old): (RowId, &[Datum]),
        changed: &[Datum],
        made: &mut AfterEventQueue,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let (from, root) = (&*self.linked.table, self.link.declaring_table.oid);
        let routed = self.linked.row_constraints.route_from_ancestor(changed, |table| table.oid == root)?;
        let (oid, new) = routed.ok_or_else(|| outside_bound(from, changed))?;
        let mut path = cx.db.catalog.view(Some(cx.txn)).partition_ancestors(oid);
        path.truncate(path.iter().position(|table| *table == root).unwrap_or(0));
        while let Some(table) = path.pop() {
            cx.txn.lock_table(table, TableLock::RowExclusive, LockWait::Block).await?;
        }
        let destination = lock_for_action(cache, oid, cx).await?;
        let view = cx.db.catalog.view(Some(cx.txn));
        // The partition may have been dropped or detached during the wait.
        let is_attached = view.partition_ancestors(oid).contains(&root) && !view.is_detach_pending(oid);
        let to = destination
            .tables
            .get(&oid)
            .filter(|_| is_attached)
            .ok_or_else(|| outside_bound(from, changed))?;
        if self.lock(id, RowLock::Update, cx).await?.is_some() {
            let (gone, come) = ((from, id, old), (&*to.table, &to.row_constraints, new));
            let stays = |row: &[Datum]| to.row_constraints.satisfies_partition_bounds(row);
            move_row((source, &*destination), gone, come, &stays, None, cx, made).await?;
        }
        cx.db.catalog.check_not_altered_in_use(cx.txn, &view, std::iter::once(oid))
    }
}

/// Sets the foreign key columns of a row as the referential action specifies.
async fn follow(
    link: &ForeignKeyLink,
    new: Option<&[Datum]>,
    action: ForeignAction,
    row: &mut [Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let key: Vec<Datum> = match (action, new) {
        (ForeignAction::SetDefault, _) => cx.values(&link.column_defaults, &[]).await?,
        (ForeignAction::Cascade, Some(new)) => new.to_vec(),
        _ => vec![Datum::Null; link.foreign_key.columns.len()],
    };
    let set = assigned_columns(link, new.is_none());
    for (at, (n, value)) in link.foreign_key.columns.iter().zip(key).enumerate() {
        if !set.contains(n) {
            continue;
        }
        let ty = link.referencing_table.columns[*n].ty;
        let from = link.referenced_table.columns[link.foreign_key.parent_columns[at]].ty;
        if action == ForeignAction::Cascade && !are_key_compatible(from, ty) && !value.is_null() {
            row[*n] = cast(&value, from, ty, false, &FormatContext::default())?;
            continue;
        }
        let fitting = as_integer(&value, ty).ok_or_else(|| {
            SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, format!("{} out of range", ty.name()))
        })?;
        row[*n] = coerce_length(fitting, ty, false)?;
    }
    Ok(())
}
