//! Detects target rows that a trigger or function of the running statement has changed. Overwriting or skipping such a row would
//! lose one of the two changes, so the statement fails with 27000.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use sextant_catalog::TableInfo;
use sextant_tables::table::RowId;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::Cx;

/// The rows that a statement itself has updated or deleted, as a bitmap for each table OID and block of 64 row ids. Command
/// numbers cannot tell: after a nested statement, the outer one writes under the same number.
#[derive(Default)]
pub(crate) struct ModifiedRows(Mutex<BTreeMap<(u32, u64), u64>>);

impl ModifiedRows {
    pub(crate) fn insert(&self, table: u32, id: RowId) {
        *self.0.lock().entry((table, id.0 / 64)).or_default() |= 1 << (id.0 % 64);
    }

    fn contains(&self, table: u32, id: RowId) -> bool {
        self.0.lock().get(&(table, id.0 / 64)).is_some_and(|bits| bits & (1 << (id.0 % 64)) != 0)
    }
}

/// Checks that a row which has changed during this statement was changed by the statement itself.
pub(crate) fn check_own_change(table: &TableInfo, id: RowId, verb: &str, cx: &mut Cx<'_>) -> SqlResult<()> {
    let has_run_others = cx.txn.snapshot().command > cx.snapshot.command;
    let is_own = cx.subplan_cache.is_some_and(|cache| cache.modified_rows.contains(table.oid, id));
    if has_run_others && !is_own { Err(triggered_change(verb)) } else { Ok(()) }
}

/// A locked row as it was before its BEFORE ROW triggers fired.
pub(crate) struct RowBeforeTriggers<'t> {
    table: &'t TableInfo,
    id: RowId,
    bytes: Option<Vec<u8>>,
}

impl<'t> RowBeforeTriggers<'t> {
    pub(crate) async fn read(table: &'t TableInfo, id: RowId, cx: &mut Cx<'_>) -> SqlResult<Self> {
        let (mut newest, mut bytes) = (cx.txn.unbounded_snapshot(), Vec::new());
        newest.command = u32::MAX;
        let bytes = table.store.get(&newest, id, &mut bytes).await?.then_some(bytes);
        Ok(RowBeforeTriggers { table, id, bytes })
    }

    /// Fails if a trigger has updated or deleted the row.
    pub(crate) async fn check_unchanged(self, verb: &str, cx: &mut Cx<'_>) -> SqlResult<()> {
        let now = Self::read(self.table, self.id, cx).await?;
        if now.bytes == self.bytes { Ok(()) } else { Err(triggered_change(verb)) }
    }
}

fn triggered_change(verb: &str) -> SqlError {
    let message =
        format!("tuple to be {verb} was already modified by an operation triggered by the current command");
    SqlError::new(sqlstate::TRIGGERED_DATA_CHANGE, message).hint(
        "Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.",
    )
}
