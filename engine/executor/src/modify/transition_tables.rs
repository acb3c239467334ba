//! Collects the old and new rows of a statement for the triggers that reference them, and spills them to a temporary file.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_catalog::{CacheSlot, TriggerEventSet};
use sextant_expr::SpilledRows;
use sextant_expr::row_codec::encode_row;
use sextant_resources::sync::Mutex;
use sextant_tables::spill::{Run, SpillFile};
use sextant_values::{Datum, SqlResult};

use crate::ExecCx;
use crate::spill::{budget, is_queue_full, row_size};

/// The rows of a transition table, shared with the trigger functions that read them.
pub(super) type GivenRows = Arc<Vec<Vec<Datum>>>;

/// A statement's transition tables: the old and new rows for each event.
#[derive(Debug, Default)]
pub struct TransitionTables {
    state: Mutex<State>,
    pub(super) cache: CacheSlot,
}

#[derive(Debug, Default)]
struct State {
    tables: BTreeMap<i16, [Rows; 2]>,
    /// The `TriggerEventSet` bits of the events whose transition tables have been passed to a trigger.
    closed: i16,
    memory_bytes: usize,
    file: Option<SpillFile>,
}

/// One transition table. `Arc::make_mut` copies neither part, because triggers share them only after the last row was added.
#[derive(Debug, Default, Clone)]
struct Rows {
    spilled: Option<Arc<Vec<Run>>>,
    recent: GivenRows,
}

impl TransitionTables {
    /// Whether a trigger has received the rows for `event`. Later changes then need new transition tables.
    pub(crate) fn is_closed(&self, event: TriggerEventSet) -> bool {
        self.state.lock().closed & event.0 != 0
    }

    /// Returns the old and the new rows for a trigger.
    pub(super) fn close(&self, event: TriggerEventSet) -> [GivenRows; 2] {
        let mut state = self.state.lock();
        state.closed |= event.0;
        let both = state.tables.get(&event.0).cloned().unwrap_or_default();
        both.map(|Rows { spilled, recent }| match spilled.zip(state.file.clone()) {
            Some((runs, file)) => SpilledRows::new(file, runs, recent).into_placeholder(),
            None => recent,
        })
    }

    /// Adds a row in the form that trigger functions see.
    pub(super) fn note(&self, event: TriggerEventSet, old: Option<Vec<Datum>>, new: Option<Vec<Datum>>) {
        let mut state = self.state.lock();
        state.memory_bytes += old.as_deref().map_or(0, row_size) + new.as_deref().map_or(0, row_size);
        let [before, after] = state.tables.entry(event.0).or_default();
        Arc::make_mut(&mut before.recent).extend(old);
        Arc::make_mut(&mut after.recent).extend(new);
    }

    /// Whether [`TransitionTables::spill`] is due.
    pub(super) fn is_full(&self, cx: &ExecCx<'_>) -> bool {
        is_queue_full(self.state.lock().memory_bytes, cx.ctx) && cx.routines.reads_spilled_transition_tables()
    }

    /// Moves the rows to the temporary file. After an error they are lost, like their statement.
    pub(super) async fn spill(&self, cx: &ExecCx<'_>) -> SqlResult<()> {
        let State { mut tables, closed, file, .. } = std::mem::take(&mut *self.state.lock());
        let file = file.map_or_else(|| budget(cx).create_file(), Ok)?;
        for both in tables.values_mut() {
            for Rows { spilled, recent } in both {
                let rows = std::mem::take(recent);
                if !rows.is_empty() {
                    let run = file.write_run(rows.as_slice(), |row, out| encode_row(row, out)).await?;
                    Arc::make_mut(spilled.get_or_insert_default()).push(run);
                }
            }
        }
        *self.state.lock() = State { tables, closed, memory_bytes: 0, file: Some(file) };
        Ok(())
    }
}
