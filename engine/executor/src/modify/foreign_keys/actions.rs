//! Executes the referential actions CASCADE, SET NULL and SET DEFAULT.

use std::sync::Arc;

use sextant_catalog::{ForeignAction, ForeignKeyInfo, TableInfo, TriggerEventSet, stored};
use sextant_query::bind::{ForeignKeyGraph, ForeignKeyLink, TableForeignKeys, are_key_compatible};
use sextant_tables::table::{LockOutcome, RowId};
use sextant_tables::txn::{LockWait, RowLock, Snapshot};
use sextant_values::cast::cast;
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, coerce_length, sqlstate};

use super::AfterEventQueue;
use super::rows::{ReferencingRows, as_integer, same_key};
use crate::ExecCx;
use crate::modify::capture;
use crate::modify::constraints::EnforceConstraints;
use crate::modify::moving::move_row;
use crate::modify::self_modified::{check_unchanged, triggered_change};
use crate::modify::target::{decode_newest, lock_for};
use crate::modify::triggers::{FireTriggers, fire_before};

/// Returns the referencing columns that an action assigns after the referenced key was deleted or updated.
pub(super) fn assigned_columns(link: &ForeignKeyLink, is_deleted: bool) -> &[usize] {
    if is_deleted && !link.foreign_key.set_on_delete.is_empty() {
        &link.foreign_key.set_on_delete
    } else {
        &link.foreign_key.columns
    }
}

/// Applies a referential action to the rows that reference the key `old`, which was deleted or changed to `new`.
pub(super) async fn apply_action(
    link: &ForeignKeyLink,
    old: &[Datum],
    new: Option<&[Datum]>,
    action: ForeignAction,
    foreign_key_graph: &ForeignKeyGraph,
    made: &mut AfterEventQueue,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let Some(linked) = foreign_key_graph.tables.get(&link.referencing_table.oid) else { return Ok(()) };
    let child = &linked.table;
    let deletes = action == ForeignAction::Cascade && new.is_none();
    let following = ActionContext { link, linked, new, action, newest: cx.txn.unbounded_snapshot() };
    let mut rows = ReferencingRows::new(link, old, &following.newest);
    while let Some(id) = rows.next_id().await? {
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
            capture::delete(child, id, cx).await?;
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
        following.validate_row(&changed, cx).await?;
        if let Some((to, new)) = following.elsewhere(&changed, foreign_key_graph)? {
            if following.lock(id, RowLock::Update, cx).await?.is_some() {
                let (gone, come) = ((&**child, id, &row[..]), (&*to.table, &to.row_constraints, new));
                let stays = |row: &[Datum]| to.row_constraints.satisfies_partition_bounds(row);
                Box::pin(move_row(foreign_key_graph, gone, come, &stays, None, cx, made)).await?;
            }
            continue;
        }
        capture::update(child, id, &row, &changed, cx).await?;
        made.row_id = Some(id);
        made.record_row_change(foreign_key_graph, child.oid, Some(&row), Some(&changed), cx).await?;
    }
    Ok(())
}

/// The context for applying a referential action to the rows of a referencing table.
struct ActionContext<'a> {
    link: &'a ForeignKeyLink,
    linked: &'a TableForeignKeys,
    /// The new key in the referenced table, or `None` if the key was deleted.
    new: Option<&'a [Datum]>,
    action: ForeignAction,
    /// The snapshot with which the referencing rows were found.
    newest: Snapshot,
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
        if !child.store.get(&self.newest, id, &mut bytes).await? {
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

    /// Checks the constraints of a new row, unless the row will move to another partition.
    async fn validate_row(&self, row: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let rules = &self.linked.row_constraints;
        if self.is_shared() && !rules.satisfies_partition_bounds(row)? {
            return Ok(());
        }
        rules.validate_row(&self.linked.table, row, cx).await
    }

    /// Whether a partitioned ancestor has the same foreign key, in which case rows may move between its partitions.
    fn is_shared(&self) -> bool {
        self.linked.row_constraints.topmost_ancestor(|table| self.has_key(table)).is_some()
    }

    fn has_key(&self, table: &TableInfo) -> bool {
        let child = &self.linked.table;
        let Some(own) = child.foreign_keys.iter().find(|key| key.oid == self.link.foreign_key.oid) else {
            return false;
        };
        let names = |table: &TableInfo, columns: &[usize]| -> Vec<String> {
            columns.iter().map(|n| table.columns[*n].name.clone()).collect()
        };
        let wanted = names(child, &own.columns);
        let is_same = |key: &Arc<ForeignKeyInfo>| {
            (key.parent, &key.parent_columns) == (own.parent, &own.parent_columns)
                && names(table, &key.columns) == wanted
        };
        table.foreign_keys.iter().any(is_same)
    }

    /// If a row now belongs to another partition, returns that partition and the row in its column order.
    fn elsewhere<'r>(
        &self,
        row: &[Datum],
        foreign_key_graph: &'r ForeignKeyGraph,
    ) -> SqlResult<Option<(&'r TableForeignKeys, Vec<Datum>)>> {
        if self.linked.row_constraints.satisfies_partition_bounds(row)? {
            return Ok(None);
        }
        let place = self.linked.row_constraints.route_from_ancestor(row, |table| self.has_key(table))?;
        Ok(place.and_then(|(oid, new)| Some((foreign_key_graph.tables.get(&oid)?, new))))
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
