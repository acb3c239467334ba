//! Runs a data-modifying statement as a whole: its statement-level triggers, and the checks and triggers that follow once all its
//! rows are modified.

use sextant_catalog::{TriggerEventSet, TriggerFiringTime};
use sextant_query::bind::{ForeignKeyGraph, Triggers};
use sextant_query::plan::Instrumentation;
use sextant_values::SqlResult;

use super::deferred;
use super::dml::{ModifyKind, ModifyResult, ModifyTable, OnConflictPlan};
use super::foreign_keys::AfterEventQueue;
use super::returned::ReturnedRows;
use super::triggers::{FireTriggers, TransitionTables};
use crate::Cx;

/// Data-modifying CTEs that have run, with their queued checks and AFTER triggers. The checks and triggers wait until the whole
/// statement has modified its rows, because one CTE may delete referenced rows while another part of the statement deletes the
/// rows that reference them.
#[derive(Default)]
#[must_use]
pub struct PendingCteEvents<'c>(Vec<(&'c ModifyTable, AfterEventQueue)>);

impl<'c> PendingCteEvents<'c> {
    /// Runs a data-modifying CTE, queues its checks and triggers, and returns its RETURNING rows.
    pub(crate) async fn run_cte(
        &mut self,
        change: &'c ModifyTable,
        cx: &mut Cx<'_>,
    ) -> SqlResult<ReturnedRows> {
        let (changed, keys) = change.modify_rows(cx, None).await?;
        self.0.push((change, keys));
        Ok(changed.returned)
    }

    /// Runs the queued checks and AFTER triggers of all the CTEs.
    pub async fn run_queued(self, cx: &mut Cx<'_>) -> SqlResult<()> {
        for (change, keys) in self.0 {
            Box::pin(change.settle(keys, cx)).await?;
        }
        Ok(())
    }
}

impl ModifyTable {
    /// Modifies the rows, then runs the constraint checks and AFTER triggers, starting with those of the data-modifying CTEs in
    /// `before`.
    pub async fn run(
        &self,
        cx: &mut Cx<'_>,
        watch: Option<&Instrumentation>,
        before: PendingCteEvents<'_>,
    ) -> SqlResult<ModifyResult> {
        let (changed, keys) = self.modify_rows(cx, watch).await?;
        // The futures of these rare paths are boxed, so that the future of a common statement is cheap to move.
        if !before.0.is_empty() {
            Box::pin(before.run_queued(cx)).await?;
        }
        if !keys.is_empty() || !self.referential.triggers.is_empty() || deferred::has_checks(cx.txn) {
            Box::pin(self.settle(keys, cx)).await?;
        }
        Ok(changed)
    }

    /// Runs the queued checks and AFTER ROW triggers, then the AFTER STATEMENT triggers.
    async fn settle(&self, keys: AfterEventQueue, cx: &mut Cx<'_>) -> SqlResult<()> {
        let moved = keys.transition_tables.clone().unwrap_or_default();
        end_statement(keys, &self.referential, cx).await?;
        let Some(triggers) = self.referential.triggers.get(&self.table.oid) else { return Ok(()) };
        self.fire_statement(triggers, TriggerFiringTime::After, Some(&moved), cx).await
    }

    /// Returns the trigger events that this statement can cause.
    pub fn events(&self) -> &'static [TriggerEventSet] {
        match &self.kind {
            ModifyKind::Insert(_, Some(OnConflictPlan { update: Some(_), .. })) => {
                &[TriggerEventSet::INSERT, TriggerEventSet::UPDATE]
            }
            ModifyKind::Insert(..) => &[TriggerEventSet::INSERT],
            ModifyKind::Update(..) => &[TriggerEventSet::UPDATE],
            ModifyKind::Delete(_) => &[TriggerEventSet::DELETE],
            ModifyKind::Merge(merge) => merge.events(),
        }
    }

    /// Fires the statement-level triggers.
    pub(crate) async fn fire_statement(
        &self,
        triggers: &Triggers,
        time: TriggerFiringTime,
        moved: Option<&TransitionTables>,
        cx: &mut Cx<'_>,
    ) -> SqlResult<()> {
        let set = self.set_columns();
        let mut events = self.events().to_vec();
        if time == TriggerFiringTime::After {
            events.reverse();
        }
        for event in &events {
            triggers.statement(time, *event, Some(&set), moved, cx).await?;
        }
        Ok(())
    }
}

/// Runs the end-of-statement constraint checks. Unique keys are checked first, because foreign key checks look them up.
pub async fn end_statement(
    keys: AfterEventQueue,
    referential: &ForeignKeyGraph,
    cx: &mut Cx<'_>,
) -> SqlResult<()> {
    deferred::end_statement(cx).await?;
    if !keys.is_empty() {
        keys.run_queued(referential, cx).await?;
        // Rows modified by referential actions may have queued more checks.
        deferred::end_statement(cx).await?;
    }
    Ok(())
}
