//! Runs a data-modifying statement as a whole: its statement-level triggers, and the checks and triggers that follow once all its
//! rows are modified.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::{TriggerEventSet, TriggerFiringTime};
use sextant_query::bind::{BoundTrigger, ForeignKeyGraph, Triggers};
use sextant_query::plan::Instrumentation;
use sextant_values::SqlResult;

use super::deferred;
use super::dml::{ModifyKind, ModifyResult, ModifyTable, OnConflictPlan};
use super::foreign_keys::AfterEventQueue;
use super::returned::ReturnedRows;
use super::triggers::{TransitionTables, fire_for_statement};
use crate::ExecCx;

/// Data-modifying CTEs that have run, with their queued checks and AFTER triggers. The checks and triggers wait until the whole
/// statement has modified its rows, because one CTE may delete referenced rows while another part of the statement deletes the
/// rows that reference them.
#[derive(Default)]
#[must_use]
pub struct PendingCteEvents<'c>(VecDeque<(&'c ModifyTable, AfterEventQueue)>);

impl<'c> PendingCteEvents<'c> {
    /// Runs a data-modifying CTE, queues its checks and triggers, and returns its RETURNING rows.
    pub(crate) async fn run_cte(
        &mut self,
        change: &'c ModifyTable,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<ReturnedRows> {
        let (changed, keys) = change.modify_rows(cx, None, self).await?;
        self.0.push_back((change, keys));
        Ok(changed.returned)
    }

    /// Returns the transition tables of a table, which all parts of a statement share.
    pub(crate) fn transition_tables(&self, table: u32) -> Arc<TransitionTables> {
        let part = self.0.iter().find(|(change, _)| change.table.oid == table);
        part.and_then(|(_, keys)| keys.transition_tables.clone()).unwrap_or_default()
    }

    /// Whether triggers, checks or referential actions may be waiting for the end of the statement.
    pub fn has_queued_events(&self) -> bool {
        self.0.iter().any(|(_, keys)| !keys.is_empty() || keys.statement.is_some())
    }

    /// Whether any of these CTEs fires the statement-level trigger `one` for `event`.
    fn fires(&self, one: &BoundTrigger, event: TriggerEventSet) -> bool {
        let is_for_any_column = event != TriggerEventSet::UPDATE || one.columns.is_empty();
        self.0.iter().any(|(change, _)| {
            change.table.oid == one.info.relation
                && change.events().contains(&event)
                && (is_for_any_column || change.set_columns().iter().any(|n| one.columns.contains(n)))
        })
    }

    /// Runs the queued checks and AFTER triggers of all the CTEs.
    pub async fn run_queued(mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        while let Some((change, keys)) = self.0.pop_front() {
            Box::pin(change.settle(keys, &self, cx)).await?;
        }
        Ok(())
    }
}

impl ModifyTable {
    /// Modifies the rows, then runs the constraint checks and AFTER triggers, starting with those of the data-modifying CTEs in
    /// `before`.
    pub async fn run(
        &self,
        cx: &mut ExecCx<'_>,
        watch: Option<&Instrumentation>,
        before: PendingCteEvents<'_>,
    ) -> SqlResult<ModifyResult> {
        let (changed, keys) = self.modify_rows(cx, watch, &before).await?;
        // The futures of these rare paths are boxed, so that the future of a common statement is cheap to move.
        if !before.0.is_empty() {
            let mut parts = PendingCteEvents(before.0);
            parts.0.push_back((self, keys));
            Box::pin(parts.run_queued(cx)).await?;
        } else if !keys.is_empty() || !self.referential.triggers.is_empty() || deferred::has_checks(cx.txn) {
            Box::pin(self.settle(keys, &before, cx)).await?;
        }
        Ok(changed)
    }

    /// Runs the queued checks and AFTER ROW triggers, then the AFTER STATEMENT triggers.
    async fn settle(
        &self,
        keys: AfterEventQueue,
        later: &PendingCteEvents<'_>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let moved = keys.transition_tables.clone().unwrap_or_default();
        end_statement(keys, &self.referential, cx).await?;
        let Some(triggers) = self.referential.triggers.get(&self.table.oid) else { return Ok(()) };
        self.fire_statement(triggers, TriggerFiringTime::After, Some(&moved), later, cx).await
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

    /// Fires the statement-level triggers, except those that other parts of the same statement fire.
    pub(crate) async fn fire_statement(
        &self,
        triggers: &Triggers,
        time: TriggerFiringTime,
        moved: Option<&TransitionTables>,
        others: &PendingCteEvents<'_>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let set = self.set_columns();
        let mut events = self.events().to_vec();
        if time == TriggerFiringTime::After {
            events.reverse();
        }
        for event in &events {
            for one in triggers.matching_triggers(time, false, *event, Some(&set)) {
                if !others.fires(one, *event) {
                    fire_for_statement(triggers, one, *event, moved, cx).await?;
                }
            }
        }
        Ok(())
    }
}

/// Runs the end-of-statement constraint checks. Unique keys are checked first, because foreign key checks look them up.
pub async fn end_statement(
    keys: AfterEventQueue,
    referential: &ForeignKeyGraph,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    deferred::end_statement(cx).await?;
    if !keys.is_empty() {
        keys.run_queued(referential, cx).await?;
        // Rows modified by referential actions may have queued more checks.
        deferred::end_statement(cx).await?;
    }
    Ok(())
}
