//! A change of rows as a whole: the triggers around it, and what is asked and fired once all rows of its statement are changed.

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

/// Changes in WITH whose rows are changed. Keys are asked, and triggers fire, when the whole statement has changed its rows: one part may
/// delete the parents and another their children.
#[derive(Default)]
#[must_use]
pub struct Unsettled<'c>(Vec<(&'c Change, Changes)>);

impl<'c> Unsettled<'c> {
    /// Makes one more; its rows of RETURNING.
    pub(crate) async fn make(&mut self, change: &'c Change, cx: &mut Cx<'_>) -> SqlResult<ReturnedRows> {
        let (changed, keys) = change.make(cx, None).await?;
        self.0.push((change, keys));
        Ok(changed.returned)
    }

    /// Sees to what all of them have left.
    pub async fn settle(self, cx: &mut Cx<'_>) -> SqlResult<()> {
        for (change, keys) in self.0 {
            Box::pin(change.settle(keys, cx)).await?;
        }
        Ok(())
    }
}

impl Change {
    /// Does it, all of it, and what foreign keys want to be done: for the changes of its WITH, too, which have come `before`.
    pub async fn run(
        &self,
        cx: &mut Cx<'_>,
        watch: Option<&Watch>,
        before: Unsettled<'_>,
    ) -> SqlResult<Changed> {
        let (changed, keys) = self.make(cx, watch).await?;
        // What few statements have is in boxes: the state of all others is copied less.
        if !before.0.is_empty() {
            Box::pin(before.settle(cx)).await?;
        }
        if !keys.is_empty() || !self.referential.triggers.is_empty() || deferred::has_checks(cx.txn) {
            Box::pin(self.settle(keys, cx)).await?;
        }
        Ok(changed)
    }

    /// Sees to what is left.
    async fn settle(&self, keys: Changes, cx: &mut Cx<'_>) -> SqlResult<()> {
        let moved = keys.moved.clone().unwrap_or_default();
        end_statement(keys, &self.referential, cx).await?;
        let Some(triggers) = self.referential.triggers.get(&self.table.oid) else { return Ok(()) };
        self.fire_statement(triggers, Firing::After, Some(&moved), cx).await
    }

    /// What it does, for triggers.
    pub fn events(&self) -> &'static [Events] {
        match &self.kind {
            Kind::Insert(_, Some(Conflict { update: Some(_), .. })) => &[Events::INSERT, Events::UPDATE],
            Kind::Insert(..) => &[Events::INSERT],
            Kind::Update(..) => &[Events::UPDATE],
            Kind::Delete(_) => &[Events::DELETE],
            Kind::Merge(merge) => merge.events(),
        }
    }

    /// Fires the triggers of the statement as a whole.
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

/// What constraints want at the end of a statement: unique keys first, for foreign keys look them up.
pub async fn end_statement(keys: Changes, referential: &Referential, cx: &mut Cx<'_>) -> SqlResult<()> {
    deferred::end_statement(cx).await?;
    if !keys.is_empty() {
        keys.settle(referential, cx).await?;
        // What actions changed has keys, too.
        deferred::end_statement(cx).await?;
    }
    Ok(())
}
