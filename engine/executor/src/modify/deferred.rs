//! Runs the checks of deferrable constraints.

use std::any::Any;
use std::sync::Arc;

use sextant_catalog::ConstraintTiming;
use sextant_catalog::deferred::{
    DeferredChecks, PendingCheck, SpilledCheckReader, SpilledChecks, UniqueCheck,
};
use sextant_catalog::{ForeignAction, relation};
use sextant_expr::row_codec::{decode_row, encode_row};
use sextant_pages::buffer::PrefetchWindow;
use sextant_query::bind::{ForeignKeyCache, ForeignKeyLink, TriggerAction, Triggers};
use sextant_tables::txn::Transaction;
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult};

use super::foreign_keys::{UpcomingLookup, check_removed_key, lock_referenced_row_if_used, prefetch_lookups};
use crate::spill::{is_queue_full, row_size};
use crate::{AfterRowEvent, ExecCx};

/// A queued foreign key check or constraint trigger call.
pub enum DeferredCheck {
    /// Checks that the key exists in the referenced table, if a row still references it.
    KeyExists(Arc<ForeignKeyLink>, Vec<Datum>),
    /// Checks that no row still references a key that was removed from the referenced table.
    KeyUnreferenced(Arc<ForeignKeyLink>, Vec<Datum>),
    /// Fires a constraint trigger for a row. The index selects one of the table's triggers.
    Trigger(Arc<AfterRowEvent>, usize),
}

impl PendingCheck for DeferredCheck {
    fn constraint(&self) -> u32 {
        match self {
            DeferredCheck::KeyExists(link, _) | DeferredCheck::KeyUnreferenced(link, _) => {
                link.foreign_key.oid
            }
            DeferredCheck::Trigger(row, n) => row.triggers.in_firing_order[*n].info.oid,
        }
    }

    fn table(&self) -> u32 {
        match self {
            DeferredCheck::KeyExists(link, _) => link.referencing_table.oid,
            DeferredCheck::KeyUnreferenced(link, _) => link.referenced_table.oid,
            DeferredCheck::Trigger(row, _) => row.triggers.relation_identity.2,
        }
    }

    fn is_exclusion_check(&self) -> bool {
        let DeferredCheck::Trigger(row, n) = self else { return false };
        matches!(row.triggers.in_firing_order[*n].action, TriggerAction::CheckExclusion)
    }

    fn memory_bytes(&self) -> usize {
        size_of::<DeferredCheck>()
            + match self {
                DeferredCheck::KeyExists(_, key) | DeferredCheck::KeyUnreferenced(_, key) => row_size(key),
                DeferredCheck::Trigger(row, _) => row.memory_bytes(),
            }
    }

    /// The template may come from an earlier statement, because a check looks up the current definitions when it runs.
    fn encode_against(&self, template: &dyn PendingCheck, out: &mut Vec<u8>) -> bool {
        use DeferredCheck::{KeyExists, KeyUnreferenced, Trigger};
        let tables = |link: &ForeignKeyLink| (link.referencing_table.oid, link.referenced_table.oid);
        match (self, (template as &dyn Any).downcast_ref::<DeferredCheck>()) {
            (KeyExists(link, key), Some(KeyExists(other, _)))
            | (KeyUnreferenced(link, key), Some(KeyUnreferenced(other, _)))
                if tables(link) == tables(other) && link.has_same_key_types(other) =>
            {
                encode_row(key, out)
            }
            (Trigger(row, n), Some(Trigger(other, m)))
                if row.role == other.role && is_same_trigger((&row.triggers, *n), (&other.triggers, *m)) =>
            {
                row.encode(out)
            }
            _ => return false,
        }
        true
    }

    fn decode_similar(&self, bytes: &[u8]) -> SqlResult<Arc<dyn PendingCheck>> {
        let values = decode_row(bytes)?;
        Ok(Arc::new(match self {
            DeferredCheck::KeyExists(link, _) => DeferredCheck::KeyExists(link.clone(), values),
            DeferredCheck::KeyUnreferenced(link, _) => DeferredCheck::KeyUnreferenced(link.clone(), values),
            DeferredCheck::Trigger(row, n) => {
                let event =
                    AfterRowEvent { role: row.role, ..AfterRowEvent::decode(row.triggers.clone(), values)? };
                DeferredCheck::Trigger(Arc::new(event), *n)
            }
        }))
    }
}

/// Whether two bindings of a trigger pass the same names and row type to its function.
fn is_same_trigger((one, n): (&Triggers, usize), (other, m): (&Triggers, usize)) -> bool {
    one.in_firing_order[n].info.name == other.in_firing_order[m].info.name
        && one.relation_identity == other.relation_identity
        && one.row_shape == other.row_shape
}

/// Spills the transaction's deferred checks if they take too much memory.
pub(crate) async fn spill_if_needed(cx: &mut ExecCx<'_>) -> SqlResult<()> {
    let bytes = cx.txn.attached::<DeferredChecks>().map_or(0, DeferredChecks::memory_bytes);
    if is_queue_full(bytes, cx.ctx) { Box::pin(DeferredChecks::spill(cx.txn)).await } else { Ok(()) }
}

/// Whether the transaction has any state for deferrable constraints.
pub(crate) fn has_checks(txn: &Transaction) -> bool {
    txn.attached::<DeferredChecks>().is_some()
}

/// Runs the queued constraint checks that are due at the end of a statement.
pub async fn end_statement(cx: &mut ExecCx<'_>) -> SqlResult<()> {
    let checks = match cx.txn.attached_mut::<DeferredChecks>() {
        None => return Ok(()),
        Some(deferred) => deferred.take_statement_checks(),
    };
    if checks.is_empty() { Ok(()) } else { Box::pin(run_checks(checks, cx)).await }
}

/// Runs checks that have become due.
pub async fn run_checks(checks: Vec<Arc<dyn PendingCheck>>, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    let cache = ForeignKeyCache::default();
    let mut rest = &checks[..];
    while let Some((at, mut reader)) = first_spilled(rest) {
        run_batch(&rest[..at], &cache, cx).await?;
        while let Some(batch) = reader.next_batch().await? {
            run_batch(&batch, &cache, cx).await?;
        }
        rest = &rest[at + 1..];
    }
    run_batch(rest, &cache, cx).await
}

fn first_spilled(checks: &[Arc<dyn PendingCheck>]) -> Option<(usize, SpilledCheckReader)> {
    let mut all = checks.iter().enumerate();
    all.find_map(|(at, check)| Some((at, (&**check as &dyn Any).downcast_ref::<SpilledChecks>()?.reader())))
}

async fn run_batch(
    checks: &[Arc<dyn PendingCheck>],
    cache: &ForeignKeyCache,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let mut window = PrefetchWindow::default();
    for (at, check) in checks.iter().enumerate() {
        if let Some(upcoming) = window.advance(at..checks.len()) {
            Box::pin(prefetch_lookups(cache, lookups_of(&checks[upcoming]), cx)).await?;
        }
        yielding::yield_if_due().await;
        // Start a new command, so that the check sees all changes so far.
        cx.txn.begin_statement();
        let check: &(dyn Any + Send + Sync) = &**check;
        if let Some(UniqueCheck { table_oid: table, index_oid: index, row_id: row }) = check.downcast_ref() {
            if cx.ctx.applies_remote_change() {
                continue;
            }
            let view = cx.db.catalog.view(Some(cx.txn));
            let Some(table) = view.table(*table) else { continue };
            let Some(index) = table.indexes.iter().find(|i| i.oid == *index) else { continue };
            relation::check_deferred_unique(cx.txn, table, index, *row).await?;
            continue;
        }
        match check.downcast_ref().ok_or_else(|| SqlError::internal("unknown kind of deferred check"))? {
            DeferredCheck::KeyExists(link, key) => lock_referenced_row_if_used(cache, link, key, cx).await?,
            DeferredCheck::KeyUnreferenced(link, key) => {
                check_removed_key(cache, link, key, ForeignAction::NoAction, cx).await?;
            }
            DeferredCheck::Trigger(row, n) => match row.role.filter(|role| *role != cx.ctx.role()) {
                Some(role) => Box::pin(fire_for_other_role(row, *n, role, cx)).await?,
                None => row.fire_deferred(*n, cx).await?,
            },
        }
    }
    Ok(())
}

/// Fires a trigger that another role has deferred. From version 18 on it runs as that role.
async fn fire_for_other_role(
    row: &AfterRowEvent,
    place: usize,
    role: u32,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let (view, mut ctx) = (cx.db.catalog.view(Some(cx.txn)), cx.ctx.clone());
    if view.follows(sextant_values::PostgresVersion::V18) {
        ctx.switch_role(&view, role);
        ctx.update_session_info(|session| session.lends_rights = true);
    }
    row.fire_deferred(place, &mut ExecCx { ctx: &ctx, ..cx.reborrow() }).await
}

fn lookups_of(checks: &[Arc<dyn PendingCheck>]) -> Vec<UpcomingLookup<'_>> {
    let lookups =
        checks.iter().filter_map(|check| match (&**check as &dyn Any).downcast_ref::<DeferredCheck>()? {
            DeferredCheck::KeyExists(link, key) => Some(UpcomingLookup::Referenced(link, key)),
            DeferredCheck::KeyUnreferenced(link, key) => Some(UpcomingLookup::Referencing(link, key)),
            _ => None,
        });
    lookups.collect()
}

/// Queues a check for COMMIT. A restricted operation cannot do so, because the check would run as the session's role.
pub(crate) fn defer(check: DeferredCheck, timing: ConstraintTiming, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    cx.ctx.refuse_if_restricted("fire deferred trigger")?;
    DeferredChecks::for_transaction(cx.txn).enqueue(check, timing);
    Ok(())
}
