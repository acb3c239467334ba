//! Moves rows between partitions when an update changes their partition key.

use sextant_catalog::{TableInfo, TriggerEventSet, TriggerFiringTime, relation};
use sextant_query::bind::{ForeignKeyGraph, RowConstraints, Triggers};
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::constraints::{EnforceConstraints, outside_bound};
use super::foreign_keys::AfterEventQueue;
use super::triggers::FireTriggers;
use crate::Cx;

/// Moves a locked row to another partition, and returns its new id and values. As in PostgreSQL, triggers see a DELETE and an
/// INSERT. Returns `None` if a trigger skips the row. `stays` checks that a row modified by a trigger still belongs to the
/// destination.
pub(crate) async fn move_row(
    referential: &ForeignKeyGraph,
    (from, id, old): (&TableInfo, RowId, &[Datum]),
    (to, rules, mut new): (&TableInfo, &RowConstraints, Vec<Datum>),
    stays: &(dyn Fn(&[Datum]) -> SqlResult<bool> + Sync),
    cx: &mut Cx<'_>,
    made: &mut AfterEventQueue,
) -> SqlResult<Option<(RowId, Vec<Datum>)>> {
    let before = |table: &TableInfo, event| {
        referential.triggers.get(&table.oid).filter(|triggers| triggers.come_before(event, None))
    };
    if let Some(triggers) = before(from, TriggerEventSet::DELETE)
        && triggers.before_row(TriggerEventSet::DELETE, Some(old), None, None, cx).await?.is_none()
    {
        return Ok(None);
    }
    from.store.delete_for_partition_move(cx.txn, id).await?;
    if let Some(triggers) = before(to, TriggerEventSet::INSERT) {
        let seen = triggers.before_row(TriggerEventSet::INSERT, None, Some(new), None, cx).await?;
        let Some(seen) = seen else { return Ok(None) };
        new = seen;
        rules.complete(&mut new, cx).await?;
        if !stays(&new)? {
            return Err(trigger_moved_row_error(triggers, to, &new));
        }
        rules.ask(to, &new, cx).await?;
    }
    let id = relation::insert(cx.txn, to, &new).await?;
    made.record_row_move(referential, (from.oid, old), (to.oid, &new))?;
    Ok(Some((id, new)))
}

/// Builds the error for a new row that a BEFORE trigger has moved outside its partition: 0A000 if one of the triggers is inherited
/// from the partitioned table, and a partition constraint violation otherwise.
pub fn trigger_moved_row_error(triggers: &Triggers, table: &TableInfo, row: &[Datum]) -> SqlError {
    if triggers
        .matching_triggers(TriggerFiringTime::Before, true, TriggerEventSet::INSERT, None)
        .all(|one| one.info.relation == table.oid)
    {
        return outside_bound(table, row);
    }
    let message = "moving row to another partition during a BEFORE FOR EACH ROW trigger is not supported";
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
}
