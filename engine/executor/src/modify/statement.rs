//! Runs a data-modifying statement as a whole: its statement-level triggers, and the checks and triggers that follow once all its
//! rows are modified.

use sextant_catalog::{Events, Firing};
use sextant_query::bind::{Referential, Triggers};
use sextant_query::plan::Watch;
use sextant_values::SqlResult;

use super::deferred;
use super::dml::{Change, Changed, Conflict, Kind};
use super::foreign_keys::Changes;
use super::returned::ReturnedRows;
use super::triggers::{FireTriggers, Moved};
use crate::Cx;

/// Data-modifying CTEs that have run, with their queued checks and AFTER triggers. These wait until the whole statement has
/// modified its rows, because one part may delete referenced rows and another the rows that reference them.
#[derive(Default)]
#[must_use]
pub struct Unsettled<'c>(Vec<(&'c Change, Changes)>);

impl<'c> Unsettled<'c> {
    /// Runs a data-modifying CTE, queues its checks and triggers, and returns its RETURNING rows.
    pub(crate) async fn make(&mut self, change: &'c Change, cx: &mut Cx<'_>) -> SqlResult<ReturnedRows> {
        let (changed, keys) = change.make(cx, None).await?;
        self.0.push((change, keys));
        Ok(changed.returned)
    }

    /// Runs the queued checks and AFTER triggers of all the CTEs.
    pub async fn settle(self, cx: &mut Cx<'_>) -> SqlResult<()> {
        for (change, keys) in self.0 {
            Box::pin(change.settle(keys, cx)).await?;
        }
        Ok(())
    }
}

impl Change {
    /// Modifies the rows, then runs the constraint checks and AFTER triggers, starting with those of the data-modifying CTEs in
    /// `before`.
    pub async fn run(
        &self,
        cx: &mut Cx<'_>,
        watch: Option<&Watch>,
        before: Unsettled<'_>,
    ) -> SqlResult<Changed> {
        let (changed, keys) = self.make(cx, watch).await?;
        // The futures of these rare paths are boxed, so that the future of a common statement is cheap to move.
        if !before.0.is_empty() {
            Box::pin(before.settle(cx)).await?;
        }
        if !keys.is_empty() || !self.referential.triggers.is_empty() || deferred::has_checks(cx.txn) {
            Box::pin(self.settle(keys, cx)).await?;
        }
        Ok(changed)
    }

    /// Runs the queued checks and AFTER ROW triggers, then the AFTER STATEMENT triggers.
    async fn settle(&self, keys: Changes, cx: &mut Cx<'_>) -> SqlResult<()> {
        let moved = keys.moved.clone().unwrap_or_default();
        end_statement(keys, &self.referential, cx).await?;
        let Some(triggers) = self.referential.triggers.get(&self.table.oid) else { return Ok(()) };
        self.fire_statement(triggers, Firing::After, Some(&moved), cx).await
    }

    /// Returns the trigger events that this statement can cause.
    pub fn events(&self) -> &'static [Events] {
        match &self.kind {
            Kind::Insert(_, Some(Conflict { update: Some(_), .. })) => &[Events::INSERT, Events::UPDATE],
            Kind::Insert(..) => &[Events::INSERT],
            Kind::Update(..) => &[Events::UPDATE],
            Kind::Delete(_) => &[Events::DELETE],
            Kind::Merge(merge) => merge.events(),
        }
    }

    /// Fires the statement-level triggers.
    pub(crate) async fn fire_statement(
        &self,
        triggers: &Triggers,
        time: Firing,
        moved: Option<&Moved>,
        cx: &mut Cx<'_>,
    ) -> SqlResult<()> {
        let set = self.set_columns();
        let mut events = self.events().to_vec();
        if time == Firing::After {
            events.reverse();
        }
        for event in &events {
            triggers.statement(time, *event, Some(&set), moved, cx).await?;
        }
        Ok(())
    }
}

/// Runs the end-of-statement constraint checks. Unique keys are checked first, because foreign key checks look them up.
pub async fn end_statement(keys: Changes, referential: &Referential, cx: &mut Cx<'_>) -> SqlResult<()> {
    deferred::end_statement(cx).await?;
    if !keys.is_empty() {
        keys.settle(referential, cx).await?;
        // Rows modified by referential actions may have queued more checks.
        deferred::end_statement(cx).await?;
    }
    Ok(())
}
