//! Runs a statement's queued foreign key checks, referential actions and AFTER triggers.
//!
//! As in PostgreSQL, events run in the order in which they were queued, so cascades proceed level by level. The order decides the
//! result when two chains of foreign keys lead to the same row.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::deferred::DeferredChecks;
use sextant_catalog::{ForeignAction, ObjectAddress};
use sextant_pages::buffer::PrefetchWindow;
use sextant_query::bind::{ForeignKeyCache, ForeignKeyLink};
use sextant_tables::txn::TableLock;
use sextant_tables::yielding;
use sextant_values::SqlResult;

use super::action_series::ActionSeries;
use super::actions::{apply_action, assigned_columns};
use super::check::{check_removed_key, lock_referenced_row, lock_referenced_row_or_check_unused};
use super::event_list::EventList;
use super::statement_triggers::{StatementTriggers, TriggeringStatement};
use super::tables::{lock_for_action, lock_link, referencing_leaves};
use super::{AfterEvent, AfterEventQueue, RemovedKey, UpcomingLookup, prefetch_lookups};
use crate::ExecCx;
use crate::modify::bulk_insert;
use crate::modify::deferred::{self, DeferredCheck};
use crate::modify::self_modified::has_run_others;
use crate::modify::transition_tables::TransitionTables;

/// The events of the main statement or a CTE, or all events that the actions of one earlier level caused.
struct Level<'a> {
    cache: &'a ForeignKeyCache,
    events: EventList,
    /// The transition tables for the next event.
    tables: Option<Arc<TransitionTables>>,
}

struct EventRunner<'a> {
    levels: VecDeque<Level<'a>>,
    /// The events that the current level has caused.
    caused: EventList,
    statements: StatementTriggers,
    series: ActionSeries,
    /// Whether an action, trigger or function may have changed a row since its check was queued.
    may_be_outdated: bool,
}

/// Runs the events of all parts of a statement, and those that they cause.
pub(crate) async fn run_queues(
    queues: Vec<(&ForeignKeyCache, AfterEventQueue)>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let mut runner = EventRunner {
        levels: VecDeque::new(),
        caused: EventList::default(),
        statements: StatementTriggers::default(),
        series: ActionSeries::default(),
        may_be_outdated: has_run_others(cx),
    };
    for (cache, mut queue) in queues {
        if queue.todo.has_deferrable() {
            Box::pin(queue_deferred(&mut queue.todo, cx)).await?;
        }
        runner.queue_statement_triggers(&mut queue);
        runner.push(Level { cache, events: queue.todo, tables: queue.transition_tables });
    }
    // Unique keys are checked first, because foreign key checks look them up.
    deferred::end_statement(cx).await?;
    while let Some(mut level) = runner.levels.pop_front() {
        while let Some(events) = level.events.next_batch().await? {
            runner.run_events(&mut level, events, cx).await?;
        }
        runner.series.end(cx.txn).await?;
        bulk_insert::flush_pending_keys(cx.txn).await?;
        level.events = std::mem::take(&mut runner.caused);
        runner.push(level);
    }
    if !cx.ctx.is_in_routine()
        && let Some(deferred) = cx.txn.attached_mut::<DeferredChecks>()
    {
        deferred.last_client_change = Some(cx.snapshot.command);
    }
    // Rows modified by referential actions may have queued more checks.
    deferred::end_statement(cx).await
}

impl<'a> EventRunner<'a> {
    fn push(&mut self, level: Level<'a>) {
        if !level.events.is_empty() {
            self.levels.push_back(level);
        }
    }

    fn queue_statement_triggers(&mut self, queue: &mut AfterEventQueue) {
        let (Some(statement), Some(tables)) = (&queue.statement, &queue.transition_tables) else { return };
        for event in statement.events.iter().rev() {
            queue
                .todo
                .push(AfterEvent::AfterStatement(self.statements.queue_after(statement, *event, tables)));
        }
    }

    async fn run_events(
        &mut self,
        level: &mut Level<'a>,
        events: Vec<AfterEvent>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let cache = level.cache;
        let (mut events, mut window) = (events.into_iter(), PrefetchWindow::default());
        loop {
            if let Some(upcoming) = window.advance(0..events.len()) {
                let lookups = lookups_of(&events.as_slice()[upcoming], cx);
                Box::pin(prefetch_lookups(cache, lookups, cx)).await?;
            }
            let Some(event) = events.next() else { return Ok(()) };
            yielding::yield_if_due().await;
            if !matches!(&event, AfterEvent::Gone(key) if self.series.admits(key)) {
                self.series.end(cx.txn).await?;
            }
            match &event {
                AfterEvent::BeginAction(_) | AfterEvent::AfterStatement(_) => {
                    bulk_insert::flush_pending_keys(cx.txn).await?
                }
                // Start a new command, so that the changes so far are visible and their rows can be modified again.
                _ => cx.txn.begin_statement(),
            }
            let event = unless_deferred(event, cx)?;
            deferred::spill_if_needed(cx).await?;
            let Some(event) = event else { continue };
            match event {
                AfterEvent::Refers(link, key) if self.may_be_outdated => {
                    Box::pin(lock_referenced_row_or_check_unused(cache, &link, &key, cx)).await?;
                }
                AfterEvent::Refers(link, key) => {
                    Box::pin(lock_referenced_row(cache, &link, &key, cx)).await?
                }
                AfterEvent::Gone(key) if key.action.modifies_referencing_rows() => {
                    self.may_be_outdated = true;
                    Box::pin(self.run_action(cache, &key, cx)).await?;
                }
                AfterEvent::Gone(key) => {
                    Box::pin(check_removed_key(cache, &key.link, &key.old, key.action, cx)).await?
                }
                AfterEvent::Fire(row) => {
                    self.may_be_outdated = true;
                    row.fire_in_series(level.tables.as_deref(), cx).await?;
                }
                AfterEvent::BeginAction(tables) => level.tables = tables,
                AfterEvent::AfterStatement(group) => {
                    self.may_be_outdated = true;
                    Box::pin(self.statements.fire_after(group, cx)).await?;
                }
            }
        }
    }

    /// Applies a referential action, and queues the events of the rows that it modifies.
    async fn run_action(
        &mut self,
        cache: &ForeignKeyCache,
        key: &RemovedKey,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let (root, mode) = (key.link.referencing_table.oid, TableLock::RowExclusive);
        let Some(link) = lock_link(cache, &key.link, (root, mode), cx).await? else { return Ok(()) };
        let (graph, mut leaves) = (lock_for_action(cache, root, cx).await?, Vec::new());
        for leaf in referencing_leaves(cache, &link, &key.old, mode, cx).await? {
            let oid = leaf.referencing_table.oid;
            leaves.push((
                leaf,
                if oid == root { graph.clone() } else { lock_for_action(cache, oid, cx).await? },
            ));
        }
        let deletes = key.action == ForeignAction::Cascade && key.new.is_none();
        let set = assigned_columns(&link, key.new.is_none());
        let is_partitioned = link.referencing_table.partitioning.is_some();
        // The action, its constraints and its BEFORE triggers run as the owner of the referencing table.
        let (view, table) = (cx.db.catalog.view(Some(cx.txn)), ObjectAddress::Relation(root, 0));
        let mut nested = None;
        if is_partitioned || !graph.triggers.is_empty() || view.owner_of(table) != cx.ctx.role() {
            // In PostgreSQL an action is a trigger, so it counts in `pg_trigger_depth()`.
            nested.insert(Box::new(cx.ctx.for_trigger()?)).become_owner_of(&view, table)?;
        }
        let cx = &mut ExecCx { ctx: nested.as_deref().unwrap_or(cx.ctx), ..cx.reborrow() };
        let triggers = graph.triggers.get(&root).filter(|all| is_partitioned && all.uses_transition_tables());
        let mut queue = AfterEventQueue {
            todo: std::mem::take(&mut self.caused),
            has_child_tables: is_partitioned,
            owner: triggers.map(|triggers| (link.referencing_table.clone(), triggers.clone())),
            ..AfterEventQueue::default()
        };
        if let Some(statement) = TriggeringStatement::for_action(&link, deletes, set, &graph) {
            queue.transition_tables = Some(self.statements.begin_action(&statement, cx).await?);
            queue.statement = Some(Box::new(statement));
        }
        queue.todo.push(AfterEvent::BeginAction(queue.transition_tables.clone()));
        // Triggers and the check after SET DEFAULT must see the changes at once.
        if is_partitioned || !graph.triggers.is_empty() || key.action == ForeignAction::SetDefault {
            self.series.end(cx.txn).await?;
        } else {
            self.series.add_action(key);
        }
        let newest = cx.txn.unbounded_snapshot();
        for (leaf, graph) in &leaves {
            apply_action(cache, (&**leaf, &**graph), key, &newest, &mut self.series, &mut queue, cx).await?;
        }
        if cx.db.catalog.version(Some(&*cx.txn)) != view.version {
            let written = leaves.iter().map(|(leaf, _)| leaf.referencing_table.oid).chain([root]);
            cx.db.catalog.check_not_altered_in_use(cx.txn, &view, written)?;
        }
        queue.todo.drop_empty_action();
        self.queue_statement_triggers(&mut queue);
        self.caused = queue.todo;
        self.caused.spill_if_needed(cx.db, cx.ctx).await?;
        if key.action == ForeignAction::SetDefault {
            // Check that the removed key is no longer referenced. If the default equals that key, the action
            // left the rows' keys unchanged and so queued no check for them.
            cx.txn.begin_statement();
            Box::pin(check_removed_key(cache, &link, &key.old, ForeignAction::NoAction, cx)).await?;
        }
        Ok(())
    }
}

/// Moves a statement's deferred events to the queue for COMMIT. As in PostgreSQL, they precede those that its
/// immediate triggers cause.
async fn queue_deferred(events: &mut EventList, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    let mut all = std::mem::take(events);
    while let Some(batch) = all.next_batch().await? {
        for mut event in batch {
            yielding::yield_if_due_amortized().await;
            if let AfterEvent::Fire(row) = &mut event {
                row.skip_passed_exclusion_checks(cx).await?;
            }
            if let Some(immediate) = unless_deferred(event, cx)? {
                events.push(immediate);
            }
        }
        events.spill_if_needed(cx.db, cx.ctx).await?;
        deferred::spill_if_needed(cx).await?;
    }
    Ok(())
}

/// Queues the deferred part of an event for COMMIT, and returns the rest.
fn unless_deferred(event: AfterEvent, cx: &mut ExecCx<'_>) -> SqlResult<Option<AfterEvent>> {
    let (timing, check) = match event {
        AfterEvent::Refers(link, key) if is_deferred(&link, cx) => {
            (link.foreign_key.timing, DeferredCheck::KeyExists(link, key))
        }
        // Only NO ACTION can be deferred; RESTRICT is always checked at once.
        AfterEvent::Gone(key) if key.action == ForeignAction::NoAction && is_deferred(&key.link, cx) => {
            (key.link.foreign_key.timing, DeferredCheck::KeyUnreferenced(key.link, key.old))
        }
        AfterEvent::Fire(mut row) if row.is_deferrable() => {
            row.queue_deferred(cx)?;
            return Ok(Some(row).filter(|row| !row.places.is_empty()).map(AfterEvent::Fire));
        }
        other => return Ok(Some(other)),
    };
    deferred::defer(check, timing, cx).map(|()| None)
}

fn lookups_of<'e>(events: &'e [AfterEvent], cx: &ExecCx<'_>) -> Vec<UpcomingLookup<'e>> {
    let lookups = events.iter().filter_map(|event| match event {
        AfterEvent::Refers(link, key) if !is_deferred(link, cx) => {
            Some(UpcomingLookup::Referenced(link, key))
        }
        AfterEvent::Gone(key) if key.action != ForeignAction::NoAction || !is_deferred(&key.link, cx) => {
            Some(UpcomingLookup::Referencing(&key.link, &key.old))
        }
        _ => None,
    });
    lookups.collect()
}

/// Whether the foreign key's check is deferred until COMMIT.
fn is_deferred(link: &ForeignKeyLink, cx: &ExecCx<'_>) -> bool {
    let timing = link.foreign_key.timing;
    match cx.txn.attached::<DeferredChecks>() {
        Some(deferred) => deferred.is_deferred(link.foreign_key.oid, timing),
        None => timing.is_deferred(),
    }
}
