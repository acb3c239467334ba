//! Runs a data-modifying CTE one row at a time, as its readers ask for rows. The rest of the statement then
//! sees the change and the side effects of each row, such as `currval`, before the next is computed.

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};

use sextant_catalog::RowBatch;
use sextant_resources::sync::Mutex;
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlError, SqlResult};

use super::dml::{ModifyKind, ModifyProgress, ModifyTable};
use super::foreign_keys::AfterEventQueue;
use super::returned::ReturnedRowsBuilder;
use super::statement::{PendingCteEvents, SharedTriggerState};
use super::target::TargetRowReader;
use crate::{ExecCx, Node};

/// A CTE that has started. Its readers advance it, and the end of the statement completes it.
pub struct SteppedChange {
    change: Arc<ModifyTable>,
    /// The first step takes this, and fires the BEFORE STATEMENT triggers.
    unbegun: Mutex<Option<Arc<SharedTriggerState>>>,
    /// The state between steps. It is absent during a step and after an error.
    state: Mutex<Option<Box<State>>>,
    /// The error of a step. It fails the statement even if the reader has postponed and dropped it.
    failure: OnceLock<SqlError>,
}

/// The leaf table and ID of a row to change, and its values.
type FoundRow = (Option<(usize, RowId)>, Vec<Datum>);

struct State {
    changed: ModifyProgress,
    /// The source of an INSERT.
    source: Option<Node>,
    /// The search of an UPDATE or DELETE.
    reader: Option<TargetRowReader>,
    found: VecDeque<FoundRow>,
    is_over: bool,
}

impl ModifyTable {
    /// Whether the statement can return each row before it changes the next.
    pub(crate) fn has_effects_for_each_row(&self) -> bool {
        !self.returning.is_empty()
            && !self.leaf_tables.has_foreign_partitions()
            && matches!(self.kind, ModifyKind::Insert(..) | ModifyKind::Update(..) | ModifyKind::Delete(_))
    }
}

impl State {
    /// Processes one row. Returns false if there is none.
    async fn step(&mut self, change: &ModifyTable, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
        let changed = &mut self.changed;
        match &change.kind {
            ModifyKind::Insert(plan, conflict) => {
                let source = self.source.get_or_insert_with(|| {
                    let mut node = Node::new(plan);
                    node.hint_early_stop(false);
                    Node::RowAtATime(Box::new(node), Vec::new())
                });
                let Some(row) = source.next_boxed(cx).await? else { return Ok(false) };
                let row = Node::ReadAhead(VecDeque::from([row]), None);
                Box::pin(change.run_insert(row, conflict.as_ref(), cx, changed)).await?;
            }
            ModifyKind::Update(rows, _) | ModifyKind::Delete(rows) => {
                if self.found.is_empty() {
                    let reader = self.reader.get_or_insert_with(|| rows.open_reader(&change.table, None));
                    let mut ids = Vec::new();
                    let batch = Box::pin(reader.next_batch(&change.leaf_tables, cx, &mut ids)).await?;
                    let Some(batch) = batch else { return Ok(false) };
                    self.found.extend(ids.into_iter().zip(batch.into_rows()));
                }
                if let Some((Some(at), seen)) = self.found.pop_front() {
                    Box::pin(change.change_row(rows, (at, &seen[..]), &mut Vec::new(), cx, changed)).await?;
                }
            }
            _ => return Err(SqlError::internal("the statement cannot run one row at a time")),
        }
        Ok(true)
    }
}

impl SteppedChange {
    pub(super) fn new(change: Arc<ModifyTable>, triggers: Arc<SharedTriggerState>) -> SteppedChange {
        SteppedChange {
            change,
            unbegun: Mutex::new(Some(triggers)),
            state: Mutex::default(),
            failure: OnceLock::new(),
        }
    }

    async fn begin(&self, triggers: Arc<SharedTriggerState>, cx: &mut ExecCx<'_>) -> SqlResult<Box<State>> {
        let mut changed = self.change.begin(cx, &PendingCteEvents::sharing(triggers)).await?;
        // The rest of the statement runs between two rows, and may change the same ones.
        changed.buffering = Some(None);
        Ok(Box::new(State { changed, source: None, reader: None, found: VecDeque::new(), is_over: false }))
    }

    fn take_state(&self) -> SqlResult<Box<State>> {
        if let Some(error) = self.failure.get() {
            return Err(error.clone());
        }
        self.state.lock().take().ok_or_else(|| SqlError::internal("a data-modifying WITH is already running"))
    }

    /// Runs until RETURNING has a row.
    pub(crate) async fn next(&self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        self.advance(cx).await.map_err(|error| self.failure.get_or_init(|| error).clone())
    }

    async fn advance(&self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        let (unbegun, mut row) = (self.unbegun.lock().take(), None::<RowBatch>);
        let mut state = match unbegun {
            Some(triggers) => Box::pin(self.begin(triggers, cx)).await?,
            None => self.take_state()?,
        };
        while row.is_none() && !state.is_over {
            // The reader may have buffered keys, which this change could look up.
            super::bulk_insert::flush_pending_keys(cx.txn).await?;
            state.is_over = !state.step(&self.change, cx).await?;
            let empty = ReturnedRowsBuilder::new(self.change.returning.len());
            row = std::mem::replace(&mut state.changed.returned, empty).finish().await?.next_batch().await?;
        }
        *self.state.lock() = Some(state);
        Ok(row)
    }

    /// Processes the rows that no reader has asked for, and returns the queued checks and AFTER triggers.
    pub(super) async fn complete(&self, cx: &mut ExecCx<'_>) -> SqlResult<AfterEventQueue> {
        while self.next(cx).await?.is_some() {}
        let changed = self.take_state()?.changed;
        self.change.record_activity(changed.count, cx);
        Ok(changed.keys)
    }
}
