//! Moves rows between partitions when an update changes their partition key, or a release the rules for it.

use sextant_catalog::{IndexInfo, TableInfo, TriggerEventSet, TriggerFiringTime, relation};
use sextant_query::bind::{ForeignKeyGraph, PolicyCheck, RowConstraints, Triggers};
use sextant_tables::table::{LockOutcome, RowId};
use sextant_tables::txn::{LockWait, RowLock, TableLock};
use sextant_values::rule_versions::may_contain_citext;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::constraints::{EnforceConstraints, outside_bound};
use super::foreign_keys::AfterEventQueue;
use super::leaves::TargetLeafTables;
use super::self_modified::check_unchanged;
use super::triggers::{FireTriggers, fire_before};
use super::{bulk_change, bulk_insert, capture};
use crate::ExecCx;

/// Moves a locked row to another partition, and returns its new id and values. As in PostgreSQL, triggers see a DELETE and an
/// INSERT. Returns `None` if a trigger skips the row. `stays` checks that a row modified by a trigger still belongs to the
/// destination. `policies` gives the statement's tables, the index of the destination among them, and the checks on the new row.
pub(crate) async fn move_row(
    graphs: (&ForeignKeyGraph, &ForeignKeyGraph),
    (from, id, old): (&TableInfo, RowId, &[Datum]),
    (to, rules, new): (&TableInfo, &RowConstraints, Vec<Datum>),
    stays: &(dyn Fn(&[Datum]) -> SqlResult<bool> + Sync),
    policies: Option<(&TargetLeafTables, usize, &[PolicyCheck])>,
    cx: &mut ExecCx<'_>,
    made: &mut AfterEventQueue,
) -> SqlResult<Option<(RowId, Vec<Datum>)>> {
    if to.is_foreign {
        return Err(SqlError::unsupported(format!("moving this row to foreign table \"{}\"", to.name)));
    }
    let left = leave_partition(graphs, (from, id, old), (to, rules, new), stays, policies, cx, made).await?;
    let Some(new) = left else { return Ok(None) };
    // A role that may read the destination need not be allowed to read the row.
    let of_source = |error: SqlError| error.with_row_source(to.oid, from.oid);
    rules.validate_row(to, &new, cx).await.map_err(of_source)?;
    let id = relation::insert(cx.txn, to, &new).await.map_err(of_source)?;
    capture::inserted(to, std::iter::once(&new[..]), cx).await?;
    made.record_row_move(graphs, (from.oid, old), (to.oid, id, &new), cx).await?;
    Ok(Some((id, new)))
}

/// Does the first half of [`move_row`]: deletes the row, fires the BEFORE triggers and checks the policies. Returns the row to insert.
pub(super) async fn leave_partition(
    graphs @ (source, destination): (&ForeignKeyGraph, &ForeignKeyGraph),
    (from, id, old): (&TableInfo, RowId, &[Datum]),
    (to, rules, mut new): (&TableInfo, &RowConstraints, Vec<Datum>),
    stays: &(dyn Fn(&[Datum]) -> SqlResult<bool> + Sync),
    policies: Option<(&TargetLeafTables, usize, &[PolicyCheck])>,
    cx: &mut ExecCx<'_>,
    made: &mut AfterEventQueue,
) -> SqlResult<Option<Vec<Datum>>> {
    let before = |table: &TableInfo, event| {
        let graph = if table.oid == from.oid { source } else { destination };
        graph.triggers.get(&table.oid).filter(|triggers| triggers.has_before_row_triggers(event, None))
    };
    if let Some(triggers) = before(from, TriggerEventSet::DELETE) {
        if fire_before(triggers, TriggerEventSet::DELETE, (Some(id), Some(old)), None, None, cx)
            .await?
            .is_none()
        {
            return Ok(None);
        }
        check_unchanged(from, id, "deleted", cx).await?;
    }
    refuse_leaving_referenced_table(graphs, from, to, cx)?;
    capture::delete_moved(from, id, cx).await?;
    made.row_id = Some(id);
    if let Some(triggers) = before(to, TriggerEventSet::INSERT) {
        let seen = triggers.fire_before_row(TriggerEventSet::INSERT, None, Some(new), None, cx).await?;
        let Some(seen) = seen else {
            // The row was removed from its old partition but not inserted into the new one, so record a
            // deletion.
            made.record_row_change(source, from.oid, Some(old), None, cx).await?;
            return Ok(None);
        };
        new = seen;
        rules.compute_generated_columns(&mut new, cx).await?;
        if !stays(&new)? {
            return Err(trigger_moved_row_error(triggers, to, &new).with_row_source(to.oid, from.oid));
        }
    }
    if let Some((leaves, at, checks)) = policies.filter(|(.., checks)| !checks.is_empty()) {
        leaves.check_policies_in_leaf(at, &new, checks, cx).await?;
    }
    Ok(Some(new))
}

/// Like [`move_row`] between two of a statement's tables that have no triggers or foreign keys, but buffers both changes.
pub(super) async fn move_row_later(
    leaves: &TargetLeafTables,
    (from, id, old): (usize, RowId, &[Datum]),
    (to, new): (usize, &[Datum]),
    policies: &[PolicyCheck],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let (source, destination) = (&leaves.get(from).table, leaves.get(to));
    capture::changing(source, id, None, cx).await?;
    bulk_change::move_out_later(cx.txn, source, (id, old), cx.ctx).await?;
    if !policies.is_empty() {
        leaves.check_policies_in_leaf(to, new, policies, cx).await?;
    }
    let validated = destination.constraints.validate_row(&destination.table, new, cx).await;
    validated.map_err(|error| error.with_row_source(destination.table.oid, source.oid))?;
    bulk_change::move_in_later(cx.txn, &destination.table, (new, source.oid), cx.ctx).await?;
    capture::inserted(&destination.table, std::iter::once(new), cx).await
}

/// Moves a locked row, whose values stay the same, without running triggers or checking foreign keys.
pub async fn move_misplaced_row(
    from: (&TableInfo, RowId, &[Datum]),
    to: (&TableInfo, &RowConstraints, Vec<Datum>),
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let (none, mut events) = (ForeignKeyGraph::default(), AfterEventQueue::default());
    let table = to.0;
    let moved = move_row((&none, &none), from, to, &|_| Ok(true), None, cx, &mut events).await?;
    let Some((id, _)) = moved else { return Ok(()) };
    // Only a later command sees the new row.
    cx.txn.begin_statement();
    for index in &table.indexes {
        if index.unique && index.timing.is_deferrable() {
            relation::check_deferred_unique(cx.txn, table, index, id).await?;
        }
    }
    Ok(())
}

/// Whether an index is unique, and an earlier release may have routed one of its keys to another partition.
pub(super) fn may_have_misplaced_keys(index: &IndexInfo) -> bool {
    index.unique && index.columns.iter().any(|part| may_contain_citext(part.ty))
}

/// Fails with 23505 if a new row of `leaf` repeats the unique key of a row that is still in a wrong partition.
pub(super) async fn check_misplaced_keys(
    leaf: &TableInfo,
    row: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let view = cx.db.catalog.view(Some(cx.txn));
    for oid in view.attached_ancestors(leaf.oid) {
        let Some(level) = view.table(oid).filter(|level| view.has_outdated_placement(level)) else {
            continue;
        };
        // The statement may have deleted such a row.
        bulk_insert::flush_pending_keys(cx.txn).await?;
        for other in view.partitions(level).map(|all| all.leaves()).unwrap_or_default() {
            if other.oid != leaf.oid {
                check_keys_in(other.oid, level, (leaf, row), cx).await?;
            }
        }
    }
    Ok(())
}

/// Looks the keys that a row has in the unique indexes of `level` up in another of its partitions.
async fn check_keys_in(
    other: u32,
    level: &TableInfo,
    (leaf, row): (&TableInfo, &[Datum]),
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    cx.txn.lock_table(other, TableLock::AccessShare, LockWait::Block).await?;
    cx.db.catalog.wait_for_rebuilt_indexes(cx.txn).await;
    let Some(other) = cx.db.catalog.view(Some(cx.txn)).table(other).cloned() else { return Ok(()) };
    let row: Vec<Datum> =
        other.column_map_to(leaf).iter().map(|at| at.map_or(Datum::Null, |at| row[at].clone())).collect();
    for above in &level.indexes {
        let Some(index) = other.matching_unique_index(level, above).filter(|index| index.unique) else {
            continue;
        };
        // An update leaves a large value unread only if the key stays the same.
        let is_unread = index.inputs.iter().any(|n| matches!(row[*n], Datum::Large(_)));
        if is_unread || index.encode_key(&row, &mut Vec::new())? != Some(false) {
            continue;
        }
        index.require_comparable_key(&row)?;
        let key = index.columns.iter().map(|part| part.value(&row)).collect::<SqlResult<Vec<_>>>()?;
        let newest = cx.txn.unbounded_snapshot();
        for (id, _) in relation::find_by_key_limited(&newest, &other, index, &key, usize::MAX).await? {
            // The snapshot still shows a row that this command or a running transaction has moved or deleted.
            let mut bytes = Vec::new();
            let locked =
                other.store.lock_row(cx.txn, id, RowLock::Share, LockWait::Block, &mut bytes).await?;
            if matches!(locked, LockOutcome::Gone | LockOutcome::SelfModified) {
                continue;
            }
            let hint = "An earlier release put the other row in another partition. ON CONFLICT finds it \
                        once the writer has moved it.";
            let error = relation::unique_violation(&other, index, &row).hint(hint);
            return Err(error.with_row_source(other.oid, leaf.oid));
        }
    }
    Ok(())
}

/// Rejects moving a row out of a sub-partitioned table that a foreign key references directly. To that
/// foreign key, the move would be a deletion.
fn refuse_leaving_referenced_table(
    (source, destination): (&ForeignKeyGraph, &ForeignKeyGraph),
    from: &TableInfo,
    to: &TableInfo,
    cx: &ExecCx<'_>,
) -> SqlResult<()> {
    let incoming = |table: &TableInfo| {
        let graph = if table.oid == from.oid { source } else { destination };
        graph.tables.get(&table.oid).into_iter().flat_map(|linked| &linked.incoming)
    };
    let mut of_ancestors = incoming(from).filter(|link| link.to_root.is_some());
    let Some(left) =
        of_ancestors.find(|link| incoming(to).all(|other| other.foreign_key.oid != link.foreign_key.oid))
    else {
        return Ok(());
    };
    let view = cx.db.catalog.snapshot_for(Some(cx.txn));
    let name = |oid: u32| view.table(oid).map_or_else(String::new, |table| table.name.clone());
    let (ancestor, root) = (
        name(left.declared_id().referenced),
        name(view.partition_ancestors(from.oid).pop().unwrap_or_default()),
    );
    let message = "cannot move tuple across partitions when a non-root ancestor of the source partition is directly referenced in a foreign key";
    Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
        .detail(format!(
            "A foreign key points to ancestor \"{ancestor}\" but not the root ancestor \"{root}\"."
        ))
        .hint(format!("Consider defining the foreign key on table \"{root}\".")))
}

/// Builds the error for a new row that a BEFORE trigger has moved outside its partition: 0A000 if one of the triggers is inherited
/// from the partitioned table, and a partition constraint violation otherwise.
pub(crate) fn trigger_moved_row_error(triggers: &Triggers, table: &TableInfo, row: &[Datum]) -> SqlError {
    if triggers
        .matching_triggers(TriggerFiringTime::Before, true, TriggerEventSet::INSERT, None)
        .all(|one| one.info.relation == table.oid)
    {
        return outside_bound(table, row);
    }
    let message = "moving row to another partition during a BEFORE FOR EACH ROW trigger is not supported";
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
}
