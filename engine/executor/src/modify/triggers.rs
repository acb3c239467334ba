//! Fires row-level and statement-level triggers.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::deferred::DeferredChecks;
use sextant_catalog::{
    TriggerEventSet, TriggerFiringTime, TriggerInfo, check_exclusion, passes_exclusion_at_once,
};
use sextant_query::bind::{BoundTrigger, TriggerAction, Triggers};
use sextant_session::TransitionTable;
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlResult};

use super::bulk_insert;
use super::transition_tables::{GivenRows, TransitionTables};
use crate::ExecCx;
use crate::modify::deferred::{self, DeferredCheck};
use crate::routines::TriggerCall;

/// The columns that an UPDATE assigns, if known. They determine which `UPDATE OF` triggers fire.
pub(crate) type AssignedColumns<'a> = Option<&'a [usize]>;

/// Fires the triggers of one relation.
#[expect(
    async_fn_in_trait,
    reason = "callers use the only implementing type, whose futures are known to be Send"
)]
pub trait FireTriggers {
    /// Whether any BEFORE ROW trigger fires for this event.
    fn has_before_row_triggers(&self, event: TriggerEventSet, set: AssignedColumns<'_>) -> bool;

    /// Fires the BEFORE ROW triggers. Returns the resulting row, or `None` if a trigger skips the operation.
    async fn fire_before_row(
        &self,
        event: TriggerEventSet,
        old: Option<&[Datum]>,
        new: Option<Vec<Datum>>,
        set: AssignedColumns<'_>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>>;

    /// Fires a view's INSTEAD OF triggers. Returns the resulting row, or `None` if one returned NULL.
    async fn fire_instead_of_row(
        &self,
        event: TriggerEventSet,
        old: Option<&[Datum]>,
        new: Option<&[Datum]>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>>;

    /// Fires the statement-level triggers.
    async fn fire_statement_triggers(
        &self,
        time: TriggerFiringTime,
        event: TriggerEventSet,
        set: AssignedColumns<'_>,
        moved: Option<&TransitionTables>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()>;

    /// Adds a modified row to the statement's transition tables.
    fn add_to_transition_tables(
        &self,
        moved: &TransitionTables,
        old: Option<&[Datum]>,
        new: Option<&[Datum]>,
    );
}

impl FireTriggers for Triggers {
    fn has_before_row_triggers(&self, event: TriggerEventSet, set: AssignedColumns<'_>) -> bool {
        self.matching_triggers(TriggerFiringTime::Before, true, event, set).next().is_some()
    }

    async fn fire_before_row(
        &self,
        event: TriggerEventSet,
        old: Option<&[Datum]>,
        new: Option<Vec<Datum>>,
        set: AssignedColumns<'_>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        fire_before(self, event, (None, old), new, set, cx).await
    }

    async fn fire_instead_of_row(
        &self,
        event: TriggerEventSet,
        old: Option<&[Datum]>,
        new: Option<&[Datum]>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let mut row = new.or(old).map(<[Datum]>::to_vec).unwrap_or_default();
        for one in self.matching_triggers(TriggerFiringTime::Instead, true, event, None) {
            let new = (event != TriggerEventSet::DELETE).then_some(&row[..]);
            let Some(given) = call(self, one, event, (old, new, None), None, cx).await? else {
                return Ok(None);
            };
            if event != TriggerEventSet::DELETE {
                row = self.with_dropped_columns(given);
            }
        }
        Ok(Some(row))
    }

    async fn fire_statement_triggers(
        &self,
        time: TriggerFiringTime,
        event: TriggerEventSet,
        set: AssignedColumns<'_>,
        moved: Option<&TransitionTables>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        fire_for_statement(self, (time, event, set), moved, cx.ctx, cx).await
    }

    fn add_to_transition_tables(
        &self,
        moved: &TransitionTables,
        old: Option<&[Datum]>,
        new: Option<&[Datum]>,
    ) {
        let shown = |row: Option<&[Datum]>| row.map(|row| self.without_dropped_columns(row));
        moved.note(event_of(old, new), shown(old), shown(new));
    }
}

/// Like [`FireTriggers::fire_before_row`], with the id of the old row.
pub(super) async fn fire_before(
    triggers: &Triggers,
    event: TriggerEventSet,
    (id, old): (Option<RowId>, Option<&[Datum]>),
    new: Option<Vec<Datum>>,
    set: AssignedColumns<'_>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<Vec<Datum>>> {
    let mut row = new.or_else(|| old.map(<[Datum]>::to_vec)).unwrap_or_default();
    for one in triggers.matching_triggers(TriggerFiringTime::Before, true, event, set) {
        let new = (event != TriggerEventSet::DELETE).then_some(&row[..]);
        if !passes_when(triggers, one, old, new, cx).await? {
            continue;
        }
        if event == TriggerEventSet::UPDATE && matches!(one.action, TriggerAction::Call(_)) {
            // Set generated columns to NULL: they are computed after the triggers, which must not see
            // stale values.
            triggers.generated_columns.iter().for_each(|n| row[*n] = Datum::Null);
        }
        let new = (event != TriggerEventSet::DELETE).then_some(&row[..]);
        let Some(given) = call(triggers, one, event, (old, new, id), None, cx).await? else {
            return Ok(None);
        };
        if event != TriggerEventSet::DELETE {
            row = triggers.with_dropped_columns(given);
        }
    }
    Ok(Some(row))
}

/// Fires statement-level triggers. Their WHEN conditions run with `condition_ctx`.
pub(super) async fn fire_for_statement(
    triggers: &Triggers,
    (time, event, set): (TriggerFiringTime, TriggerEventSet, AssignedColumns<'_>),
    moved: Option<&TransitionTables>,
    condition_ctx: &sextant_session::SessionContext,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    for one in triggers.matching_triggers(time, false, event, set) {
        if passes_when(triggers, one, None, None, &mut ExecCx { ctx: condition_ctx, ..cx.reborrow() }).await?
        {
            call(triggers, one, event, (None, None, None), moved, cx).await?;
        }
    }
    Ok(())
}

/// Evaluates a trigger's WHEN condition.
async fn passes_when(
    triggers: &Triggers,
    one: &BoundTrigger,
    old: Option<&[Datum]>,
    new: Option<&[Datum]>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<bool> {
    let Some(condition) = &one.condition else { return Ok(true) };
    let nulls = vec![Datum::Null; if old.and(new).is_some() { 0 } else { triggers.column_count }];
    let row = [old.unwrap_or(&nulls), new.unwrap_or(&nulls)].concat();
    cx.is_true(condition, &row).await
}

async fn call(
    triggers: &Triggers,
    one: &BoundTrigger,
    event: TriggerEventSet,
    (old, new, row_id): (Option<&[Datum]>, Option<&[Datum]>, Option<RowId>),
    moved: Option<&TransitionTables>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<Vec<Datum>>> {
    let routine = match (&one.action, new) {
        (TriggerAction::Call(routine), _) => routine,
        (TriggerAction::CheckExclusion, Some(new)) => {
            return Box::pin(exclude(triggers, one.info.oid, old, new, cx)).await.map(|()| None);
        }
        (TriggerAction::CheckExclusion, None) => return Ok(None),
        (TriggerAction::Set(column, value), Some(new)) => {
            let value = cx.value(value, new).await?;
            let mut row = new.to_vec();
            row[*column] = value;
            return Ok(Some(triggers.without_dropped_columns(&row)));
        }
        (TriggerAction::SkipRedundant, Some(new))
            if old.is_some_and(|old| is_unchanged(triggers, old, new)) =>
        {
            return Ok(None);
        }
        (TriggerAction::Set(..) | TriggerAction::SkipRedundant, row) => {
            return Ok(row.or(old).map(|row| triggers.without_dropped_columns(row)));
        }
    };
    let (old, new) = (old.map(|row| visible_row(triggers, row)), new.map(|row| visible_row(triggers, row)));
    let fired = TriggerCall {
        row_id,
        trigger: &one.info,
        routine,
        event,
        relation_identity: &triggers.relation_identity,
        transition_tables: moved.map(|moved| tables(triggers, one, event, moved)).unwrap_or_default(),
        statement_cache: moved.map(|moved| &moved.cache),
        row_shape: &triggers.row_shape,
        old_row: old.as_deref(),
        new_row: new.as_deref(),
    };
    cx.routines.fire(fired, cx).await
}

/// Returns a row as trigger functions see it, which is a copy only if the table has dropped columns.
fn visible_row<'r>(triggers: &Triggers, row: &'r [Datum]) -> Cow<'r, [Datum]> {
    match row.len() == triggers.row_shape.fields.len() {
        true => Cow::Borrowed(row),
        false => Cow::Owned(triggers.without_dropped_columns(row)),
    }
}

/// Checks an EXCLUDE constraint for a new row, unless the constraint has been dropped.
async fn exclude(
    triggers: &Triggers,
    index: u32,
    old: Option<&[Datum]>,
    new: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let view = cx.db.catalog.view(Some(cx.txn));
    let Some(table) = view.table(triggers.relation_identity.2) else { return Ok(()) };
    let Some(index) = table.indexes.iter().find(|one| one.oid == index) else { return Ok(()) };
    if old.is_some_and(|old| index.has_same_inputs(old, new)) {
        return Ok(());
    }
    // Flush the buffered index keys first, because the row's own key may be among them.
    bulk_insert::flush_pending_keys(cx.txn).await?;
    Box::pin(check_exclusion(cx.txn, table, index, new, false)).await
}

/// Returns the transition tables that the trigger's REFERENCING clause names.
fn tables(
    triggers: &Triggers,
    one: &BoundTrigger,
    event: TriggerEventSet,
    moved: &TransitionTables,
) -> Vec<TransitionTable> {
    let names = [&one.info.old_table, &one.info.new_table];
    if names.iter().all(|name| name.is_none()) {
        return Vec::new();
    }
    let rows = moved.close(event);
    let table = |(name, rows): (&Option<String>, GivenRows)| {
        Some(TransitionTable { name: name.clone()?, shape: triggers.row_shape.clone(), rows })
    };
    names.into_iter().zip(rows).filter_map(table).collect()
}

fn is_unchanged(triggers: &Triggers, old: &[Datum], new: &[Datum]) -> bool {
    triggers.without_dropped_columns(old) == triggers.without_dropped_columns(new)
}

fn event_of(old: Option<&[Datum]>, new: Option<&[Datum]>) -> TriggerEventSet {
    match (old, new) {
        (None, _) => TriggerEventSet::INSERT,
        (Some(_), None) => TriggerEventSet::DELETE,
        (Some(_), Some(_)) => TriggerEventSet::UPDATE,
    }
}

/// Whether a constraint trigger is deferred until COMMIT.
fn is_deferred(one: &BoundTrigger, cx: &ExecCx<'_>) -> bool {
    let timing = one.info.deferral_mode();
    match cx.txn.attached::<DeferredChecks>() {
        Some(deferred) => deferred.is_deferred(one.info.oid, timing),
        None => timing.is_deferred(),
    }
}

/// A modified row that is queued for its AFTER ROW triggers.
#[derive(Debug)]
pub struct AfterRowEvent {
    pub triggers: Arc<Triggers>,
    pub event: TriggerEventSet,
    pub old_row: Option<Vec<Datum>>,
    pub new_row: Option<Vec<Datum>>,
    /// The triggers to fire, as indexes into `triggers`.
    pub(crate) places: Vec<usize>,
    pub(crate) row_id: Option<RowId>,
    /// The role that has deferred the event.
    pub(crate) role: Option<u32>,
}

/// Whether a trigger fires before the foreign key checks. PostgreSQL runs those checks as triggers named
/// `RI_ConstraintTrigger...`, and fires all triggers in name order.
fn fires_before_keys(one: &BoundTrigger) -> bool {
    matches!(one.action, TriggerAction::Call(_)) && one.info.name.as_str() < "RI_ConstraintTrigger"
}

impl AfterRowEvent {
    /// Whether [`AfterRowEvent::for_row`] has any trigger to consider.
    pub(crate) fn is_possible(triggers: &Triggers, before_keys: bool) -> bool {
        triggers.in_firing_order.iter().any(|one| {
            one.info.each_row
                && one.info.time == TriggerFiringTime::After
                && fires_before_keys(one) == before_keys
        })
    }

    /// Creates the AFTER ROW event of a modified row, or returns `None` if no trigger fires. With
    /// `before_keys` the event has the triggers that fire before the foreign key checks, otherwise the rest.
    /// As in PostgreSQL, WHEN is evaluated now, even for deferred triggers.
    pub(crate) async fn for_row(
        triggers: &Arc<Triggers>,
        (old, new): (Option<&[Datum]>, Option<&[Datum]>),
        set: AssignedColumns<'_>,
        before_keys: bool,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<AfterRowEvent>> {
        let (event, mut places) = (event_of(old, new), Vec::new());
        for one in triggers.matching_triggers(TriggerFiringTime::After, true, event, set) {
            if fires_before_keys(one) == before_keys && passes_when(triggers, one, old, new, cx).await? {
                places.extend(triggers.in_firing_order.iter().position(|other| std::ptr::eq(other, one)));
            }
        }
        Ok((!places.is_empty()).then(|| AfterRowEvent {
            row_id: None,
            role: None,
            triggers: triggers.clone(),
            event,
            old_row: old.map(<[Datum]>::to_vec),
            new_row: new.map(<[Datum]>::to_vec),
            places,
        }))
    }

    /// Fires the row's AFTER triggers, and queues the deferred ones for COMMIT.
    pub async fn fire(self, moved: Option<&TransitionTables>, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        self.fire_in_series(moved, cx).await?;
        bulk_insert::flush_pending_keys(cx.txn).await
    }

    /// Like [`AfterRowEvent::fire`], but the caller must flush the rows that the triggers leave buffered.
    pub(crate) async fn fire_in_series(
        mut self,
        moved: Option<&TransitionTables>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        self.queue_deferred(cx)?;
        let rows = (self.old_row.as_deref(), self.new_row.as_deref(), self.row_id);
        for place in &self.places {
            call(&self.triggers, &self.triggers.in_firing_order[*place], self.event, rows, moved, cx).await?;
        }
        Ok(())
    }

    /// Whether one of the row's triggers is a constraint that may be deferred.
    pub(crate) fn is_deferrable(&self) -> bool {
        self.places.iter().any(|n| self.triggers.in_firing_order[*n].info.deferral_mode().is_deferrable())
    }

    /// Removes the checks of the exclusion constraints that have these indexes.
    pub(crate) fn skip_exclusion_checks(&mut self, indexes: &[u32]) {
        let all = &self.triggers.in_firing_order;
        self.places.retain(|n| {
            !(matches!(all[*n].action, TriggerAction::CheckExclusion) && indexes.contains(&all[*n].info.oid))
        });
    }

    /// Runs and removes the checks of the exclusion constraints that are not deferrable. Like a unique key, such a constraint must hold
    /// after each row.
    pub(crate) async fn check_immediate_exclusions(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let Some(new) = &self.new_row else { return Ok(()) };
        let all = &self.triggers.in_firing_order;
        let is_immediate = |n: usize| {
            matches!(all[n].action, TriggerAction::CheckExclusion)
                && !all[n].info.deferral_mode().is_deferrable()
        };
        let immediate: Vec<usize> = self.places.extract_if(.., |n| is_immediate(*n)).collect();
        for n in immediate {
            Box::pin(exclude(&self.triggers, all[n].info.oid, self.old_row.as_deref(), new, cx)).await?;
        }
        Ok(())
    }

    /// Removes the deferred exclusion checks that the row passes already. As in PostgreSQL, only the later of two conflicting writers
    /// then waits at its commit.
    pub(crate) async fn skip_passed_exclusion_checks(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let Some(new) = &self.new_row else { return Ok(()) };
        let mut passed = Vec::new();
        for place in &self.places {
            let one = &self.triggers.in_firing_order[*place];
            if !matches!(one.action, TriggerAction::CheckExclusion) || !is_deferred(one, cx) {
                continue;
            }
            let view = cx.db.catalog.view(Some(cx.txn));
            let Some(table) = view.table(self.triggers.relation_identity.2) else { continue };
            let Some(index) = table.indexes.iter().find(|index| index.oid == one.info.oid) else { continue };
            bulk_insert::flush_pending_keys(cx.txn).await?;
            let is_unchanged = self.old_row.as_ref().is_some_and(|old| index.has_same_inputs(old, new));
            if is_unchanged || Box::pin(passes_exclusion_at_once(cx.txn, table, index, new)).await? {
                passed.push(index.oid);
            }
        }
        self.skip_exclusion_checks(&passed);
        Ok(())
    }

    /// Moves the deferred triggers to the queue for COMMIT.
    pub(crate) fn queue_deferred(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let all = &self.triggers.in_firing_order;
        let later: Vec<usize> = self.places.extract_if(.., |place| is_deferred(&all[*place], cx)).collect();
        if later.is_empty() {
            return Ok(());
        }
        let row = Arc::new(AfterRowEvent {
            triggers: self.triggers.clone(),
            event: self.event,
            old_row: self.old_row.clone(),
            new_row: self.new_row.clone(),
            places: Vec::new(),
            row_id: self.row_id,
            role: Some(cx.ctx.role()),
        });
        for place in later {
            deferred::defer(DeferredCheck::Trigger(row.clone(), place), all[place].info.deferral_mode(), cx)?;
        }
        Ok(())
    }

    /// Fires a deferred trigger, unless it has been dropped.
    pub(crate) async fn fire_deferred(&self, place: usize, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let rows = (self.old_row.as_deref(), self.new_row.as_deref(), self.row_id);
        let one = &self.triggers.in_firing_order[place];
        let view = cx.db.catalog.view(Some(cx.txn));
        let is_it = |there: &Arc<TriggerInfo>| there.oid == one.info.oid;
        if matches!(one.action, TriggerAction::Call(_))
            && !view.triggers_on(one.info.relation).iter().any(is_it)
        {
            return Ok(());
        }
        // The function may have been replaced since the event was queued.
        let current = view
            .routine(one.info.routine)
            .filter(|_| matches!(one.action, TriggerAction::Call(_)))
            .map(|routine| BoundTrigger {
                info: one.info.clone(),
                action: TriggerAction::Call(routine.clone()),
                condition: None,
                update_of_columns: Vec::new(),
            });
        call(&self.triggers, current.as_ref().unwrap_or(one), self.event, rows, None, cx).await?;
        bulk_insert::flush_pending_keys(cx.txn).await
    }
}
