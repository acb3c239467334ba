//! Detects target rows that a trigger or function of the running statement has changed. Overwriting or skipping such a row would
//! lose one of the two changes, so the statement fails with 27000.

use std::collections::BTreeMap;

use roaring::RoaringTreemap;
use sextant_catalog::TableInfo;
use sextant_resources::sync::Mutex;
use sextant_tables::table::{LockOutcome, RowId};
use sextant_tables::txn::{LockWait, RowLock};
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::ExecCx;

/// The rows that a statement itself has updated or deleted, as a bitmap for each table OID.
/// Command ids cannot identify these rows: after a trigger or function has run a nested statement,
/// the outer statement writes with the nested statement's command id.
#[derive(Default)]
pub(crate) struct ModifiedRows(Mutex<BTreeMap<u32, RoaringTreemap>>);

impl ModifiedRows {
    pub(crate) fn insert(&self, table: u32, id: RowId) {
        self.0.lock().entry(table).or_default().insert(id.0);
    }

    fn contains(&self, table: u32, id: RowId) -> bool {
        self.0.lock().get(&table).is_some_and(|rows| rows.contains(id.0))
    }
}

/// Checks that a row which has changed during this statement was changed by the statement itself.
pub(crate) async fn check_own_change(
    table: &TableInfo,
    id: RowId,
    verb: &str,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    if !has_run_others(cx) {
        return Ok(());
    }
    if !cx.subplan_cache.is_some_and(|cache| cache.modified_rows.contains(table.oid, id)) {
        return Err(triggered_change(verb));
    }
    // As in PostgreSQL, the first change decides, unless a concurrent update leads the statement to the newest version. The
    // statement changes a row once, so any further version is that of a trigger or function.
    let changes = table.store.recent_changes(cx.txn, id).await?;
    if changes.others > 0 && changes.own > 1 && !changes.is_deleted {
        Err(triggered_change(verb))
    } else {
        Ok(())
    }
}

/// Whether other commands, such as those of a trigger, have run since the statement began.
pub(crate) fn has_run_others(cx: &ExecCx<'_>) -> bool {
    cx.txn.command_id() > cx.snapshot.command
}

/// Checks, just before a row is written, that no trigger or function has changed it since the statement locked it.
pub(crate) async fn check_unchanged(
    table: &TableInfo,
    id: RowId,
    verb: &str,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    if !has_run_others(cx) {
        return Ok(());
    }
    let mut bytes = Vec::new();
    match Box::pin(table.store.lock_row(cx.txn, id, RowLock::NoKeyUpdate, LockWait::Block, &mut bytes))
        .await?
    {
        LockOutcome::SelfModified => Err(triggered_change(verb)),
        LockOutcome::Locked | LockOutcome::Updated | LockOutcome::Gone => Ok(()),
    }
}

pub(crate) fn triggered_change(verb: &str) -> SqlError {
    let message =
        format!("tuple to be {verb} was already modified by an operation triggered by the current command");
    SqlError::new(sqlstate::TRIGGERED_DATA_CHANGE, message).hint(
        "Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.",
    )
}
