//! Runs a data-modifying statement as a whole: its statement-level triggers, and the checks and triggers that follow once all its
//! rows are modified.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use sextant_catalog::{TriggerEventSet, TriggerFiringTime};
use sextant_planner::Instrumentation;
use sextant_query::bind::{ForeignKeyCache, ForeignKeyGraph, Triggers};
use sextant_resources::sync::Mutex;
use sextant_values::SqlResult;
use sextant_volume_interface::BoxFuture;

use super::deferred;
use super::dml::{ModifyKind, ModifyResult, ModifyTable, OnConflictPlan};
use super::foreign_keys::{AfterEventQueue, run_queues};
use super::stepped::SteppedChange;
use super::transition_tables::TransitionTables;
use super::triggers::FireTriggers;
use crate::subquery::ModifyingCte;
use crate::{ExecCx, Node};

/// Data-modifying CTEs that have run, with their queued checks and AFTER triggers. The checks and triggers wait until the whole
/// statement has modified its rows, because one CTE may delete referenced rows while another part of the statement deletes the
/// rows that reference them.
#[derive(Default)]
#[must_use]
pub struct PendingCteEvents<'c> {
    finished: Vec<(&'c ModifyTable, AfterEventQueue)>,
    /// The CTEs that run after the main statement, in order.
    postponed: &'c [ModifyingCte],
    /// The CTEs that run as they are read, each with the position of its still empty queue in `finished`.
    stepped: Vec<(usize, Arc<SteppedChange>)>,
    triggers: OnceLock<Arc<SharedTriggerState>>,
}

/// What the statement-level triggers of all parts of a statement share, by table OID.
#[derive(Default)]
pub(super) struct SharedTriggerState {
    transition_tables: Mutex<BTreeMap<u32, Arc<TransitionTables>>>,
    /// The events whose BEFORE STATEMENT triggers have fired.
    fired: Mutex<BTreeSet<(u32, i16)>>,
}

impl<'c> PendingCteEvents<'c> {
    pub(crate) fn new(postponed: &'c [ModifyingCte]) -> PendingCteEvents<'c> {
        PendingCteEvents { postponed, ..PendingCteEvents::default() }
    }

    /// Creates what a CTE needs of the other parts if it begins while they run.
    pub(super) fn sharing(triggers: Arc<SharedTriggerState>) -> PendingCteEvents<'c> {
        PendingCteEvents { triggers: OnceLock::from(triggers), ..PendingCteEvents::default() }
    }

    fn triggers(&self) -> &Arc<SharedTriggerState> {
        self.triggers.get_or_init(Arc::default)
    }

    /// Runs a CTE and queues its checks and triggers. The rest of the statement sees only its RETURNING rows, not its changes.
    pub(crate) async fn run_cte(&mut self, cte: &'c ModifyingCte, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        if cte.is_observed {
            return self.start_cte(cte, cx);
        }
        let (changed, keys) = cte.change.modify_rows(cx, None, self).await?;
        self.finished.push((&*cte.change, keys));
        cx.store_cte_rows(&cte.reader, Node::Returned(Box::new(changed.returned_rows)))
    }

    /// Starts a CTE that modifies each row only when the statement reads it.
    fn start_cte(&mut self, cte: &'c ModifyingCte, cx: &ExecCx<'_>) -> SqlResult<()> {
        let change = Arc::new(SteppedChange::new(cte.change.clone(), self.triggers().clone()));
        self.stepped.push((self.finished.len(), change.clone()));
        self.finished.push((&*cte.change, AfterEventQueue::default()));
        cx.store_cte_rows(&cte.reader, Node::Stepped(change))
    }

    /// Returns the transition tables of a table, which all parts of a statement share.
    pub(crate) fn transition_tables(&self, table: u32) -> Arc<TransitionTables> {
        self.triggers().transition_tables.lock().entry(table).or_default().clone()
    }

    /// Whether CTEs, triggers, checks or referential actions may be waiting for the end of the statement.
    pub fn has_queued_events(&self) -> bool {
        !self.postponed.is_empty()
            || !self.stepped.is_empty()
            || self.finished.iter().any(|(_, keys)| !keys.is_empty())
    }

    /// Runs the postponed CTEs, and then the queued checks and AFTER triggers of all parts of the statement.
    pub async fn run_queued(mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        for cte in self.postponed {
            Box::pin(self.run_cte(cte, cx)).await?;
        }
        // A CTE can read only earlier ones, whose remaining rows are discarded here.
        while let Some((position, change)) = self.stepped.pop() {
            let keys = Box::pin(change.complete(cx)).await?;
            self.finished[position].1 = keys;
        }
        if self.finished.is_empty() {
            return Ok(());
        }
        let queues =
            self.finished.into_iter().map(|(change, keys)| (&change.foreign_key_cache, keys)).collect();
        Box::pin(run_queues(queues, cx)).await
    }
}

impl ModifyTable {
    /// Modifies the rows, then runs the constraint checks and AFTER triggers, starting with those of the data-modifying CTEs in
    /// `before`.
    ///
    /// An awaited future is copied into its parent's, so the large ones are boxed here and where rows are written.
    #[inline(never)]
    pub fn run<'a>(
        &'a self,
        cx: &'a mut ExecCx<'_>,
        watch: Option<&'a Instrumentation>,
        before: PendingCteEvents<'a>,
    ) -> BoxFuture<'a, SqlResult<ModifyResult>> {
        Box::pin(async move {
            let (changed, keys) = self.modify_rows(cx, watch, &before).await?;
            if before.has_queued_events() || !keys.is_empty() || deferred::has_checks(cx.txn) {
                let mut parts: PendingCteEvents<'_> = before;
                parts.finished.push((self, keys));
                Box::pin(parts.run_queued(cx)).await?;
            }
            Ok(changed)
        })
    }

    /// Returns the trigger events that this statement can cause.
    pub fn trigger_events(&self) -> &'static [TriggerEventSet] {
        match &self.kind {
            ModifyKind::Insert(_, Some(OnConflictPlan { do_update: Some(_), .. })) => {
                &[TriggerEventSet::INSERT, TriggerEventSet::UPDATE]
            }
            ModifyKind::Insert(..) => &[TriggerEventSet::INSERT],
            ModifyKind::Update(..) => &[TriggerEventSet::UPDATE],
            ModifyKind::Delete(_) => &[TriggerEventSet::DELETE],
            ModifyKind::Merge(merge) => merge.trigger_events(),
            ModifyKind::Foreign(change) => change.events(),
        }
    }

    /// Fires the BEFORE STATEMENT triggers, unless an earlier part of the statement has fired them for the
    /// same table and event.
    pub(crate) async fn fire_before_statement(
        &self,
        triggers: &Triggers,
        earlier: &PendingCteEvents<'_>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let set = self.set_columns();
        for event in self.trigger_events() {
            let is_first = earlier.triggers().fired.lock().insert((self.table.oid, event.0));
            if is_first {
                triggers
                    .fire_statement_triggers(TriggerFiringTime::Before, *event, Some(&set), None, cx)
                    .await?;
            }
        }
        Ok(())
    }
}

/// Runs the queued checks and AFTER triggers of a statement without CTEs.
pub async fn end_statement(
    keys: AfterEventQueue,
    _foreign_key_graph: &ForeignKeyGraph,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    run_queues(vec![(&ForeignKeyCache::default(), keys)], cx).await
}
