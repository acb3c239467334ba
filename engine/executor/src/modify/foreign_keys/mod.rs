//! Foreign key enforcement at the end of a statement. Each new referencing key must exist in the referenced table, and each
//! deleted or updated key must either be unreferenced or be handled by a referential action.
//!
//! Invariant: a transaction that adds a reference locks the referenced row FOR KEY SHARE until it ends, and a transaction that
//! removes a key holds a conflicting lock on that row. Once the lock is held, the newest row versions therefore show all
//! references to the key, whatever the transaction's own snapshot sees.
//!
//! | module | purpose |
//! | --- | --- |
//! | `run` | running the queued events in order |
//! | `check` | checks that a key exists or is no longer referenced |
//! | `actions` | CASCADE, SET NULL, SET DEFAULT |
//! | `statement_triggers` | statement-level triggers that CTEs and actions share |
//! | `rows` | finding referenced and referencing rows |
//! | `prefetch` | prefetching for a series of checks |
//! | `event_list` | the list of events, which spills to disk |

mod actions;
mod check;
mod event_list;
mod prefetch;
mod rows;
mod run;
mod statement_triggers;

use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) use check::lock_referenced_row_if_used;
pub use check::{check_key_visible, check_not_referenced, referenced_key};
use event_list::EventList;
pub use prefetch::ForeignKeyPrefetch;
use rows::{encoded, same_key, same_text};
pub(crate) use run::run_queues;
use sextant_catalog::{ForeignAction, TableInfo};
use sextant_query::bind::{ForeignKeyGraph, ForeignKeyLink, TableForeignKeys, Triggers};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlResult};
pub(crate) use statement_triggers::TriggeringStatement;

use super::leaves::TargetLeafTables;
use super::transition_tables::TransitionTables;
use super::triggers::AfterRowEvent;
use crate::ExecCx;
use crate::modify::triggers::FireTriggers;

/// A pending foreign key check, referential action or AFTER ROW trigger event.
enum AfterEvent {
    /// A new referencing key, which must exist in the referenced table.
    Refers(Arc<ForeignKeyLink>, Vec<Datum>),
    /// A referenced key that was deleted or updated.
    Gone(RemovedKey),
    /// The AFTER ROW triggers of a modified row.
    Fire(Box<AfterRowEvent>),
    /// Precedes the events of a referential action, whose triggers see these transition tables.
    BeginAction(Option<Arc<TransitionTables>>),
    /// The AFTER STATEMENT triggers of the group with this index (`statement_triggers`).
    AfterStatement(usize),
}

/// A key of a referenced table that was deleted, or changed to `new`.
struct RemovedKey {
    link: Arc<ForeignKeyLink>,
    old: Vec<Datum>,
    new: Option<Vec<Datum>>,
    action: ForeignAction,
    /// Whether the previous event is the same referential action on another partition. If so, both events run
    /// as one command.
    continues_command: bool,
}

impl RemovedKey {
    fn new(
        link: Arc<ForeignKeyLink>,
        old: Vec<Datum>,
        new: Option<Vec<Datum>>,
        continues_command: bool,
    ) -> RemovedKey {
        let action = if new.is_some() { link.foreign_key.on_update } else { link.foreign_key.on_delete };
        RemovedKey { link, old, new, action, continues_command }
    }
}

/// The foreign key checks, referential actions and AFTER triggers that a statement has queued.
#[derive(Default)]
pub struct AfterEventQueue {
    todo: EventList,
    /// The keys whose existence check was queued since the last spill, by constraint OID.
    asked: BTreeSet<(u32, Vec<u8>)>,
    /// The columns that the current UPDATE assigns. They apply to the row changes that are recorded from now on.
    pub assigned_columns: Option<Arc<[usize]>>,
    /// The id of the row whose change is recorded next.
    pub row_id: Option<RowId>,
    /// The statement's transition tables, if a trigger uses them.
    pub transition_tables: Option<Arc<TransitionTables>>,
    /// Whether the target has partitions or child tables. If so, transition tables are filled by [`AfterEventQueue::record_transition_row`].
    pub has_child_tables: bool,
    /// The partitioned table whose transition tables receive the modified rows. It is set when a referential
    /// action modifies one of that table's partitions.
    owner: Option<Arc<TableInfo>>,
    /// The statement that queued the events, if its target has triggers.
    pub(crate) statement: Option<Box<TriggeringStatement>>,
}

impl AfterEventQueue {
    /// Queues the checks and triggers for a row that was inserted (no `old`), updated or deleted (no `new`).
    pub async fn record_row_change(
        &mut self,
        foreign_key_graph: &ForeignKeyGraph,
        table: u32,
        old: Option<&[Datum]>,
        new: Option<&[Datum]>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let triggers = foreign_key_graph.triggers.get(&table);
        self.queue_triggers(triggers, old, new, true, cx).await?;
        if let Some(linked) = foreign_key_graph.tables.get(&table) {
            if let Some(old) = old {
                self.note_gone(linked, old, new);
            }
            if let Some(new) = new {
                self.note_new(linked, old, new)?;
            }
        }
        self.note_for_owner(foreign_key_graph, old.map(|row| (table, row)), new.map(|row| (table, row)));
        if let Some(triggers) = triggers.filter(|all| all.uses_transition_tables() && !self.has_child_tables)
        {
            triggers.add_to_transition_tables(self.transition_tables.get_or_insert_default(), old, new);
        }
        self.queue_triggers(triggers, old, new, false, cx).await?;
        self.limit_memory(cx).await
    }

    /// Spills the queued events if they take too much memory. Recording a change does this too.
    pub async fn spill_if_needed(&mut self, db: &OpenDatabase, ctx: &SessionContext) -> SqlResult<()> {
        if self.todo.spill_if_needed(db, ctx).await? {
            self.asked.clear();
        }
        Ok(())
    }

    async fn limit_memory(&mut self, cx: &ExecCx<'_>) -> SqlResult<()> {
        if let Some(tables) = self.transition_tables.as_ref().filter(|tables| tables.is_full(cx)) {
            Box::pin(tables.spill(cx)).await?;
        }
        self.spill_if_needed(cx.db, cx.ctx).await
    }

    /// Queues a row's AFTER ROW triggers: with `before_keys` those that fire before its foreign key checks
    /// and actions, otherwise the rest.
    async fn queue_triggers(
        &mut self,
        triggers: Option<&Arc<Triggers>>,
        old: Option<&[Datum]>,
        new: Option<&[Datum]>,
        before_keys: bool,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let Some(triggers) = triggers.filter(|all| AfterRowEvent::is_possible(all, before_keys)) else {
            return Ok(());
        };
        let set = self.assigned_columns.as_deref();
        let fired = Box::pin(AfterRowEvent::for_row(triggers, (old, new), set, before_keys, cx)).await?;
        if let Some(fired) = fired {
            self.todo.push(AfterEvent::Fire(Box::new(AfterRowEvent { row_id: self.row_id, ..fired })));
        }
        Ok(())
    }

    /// Adds a row of a partition or child table to the target table's transition tables, in the target's column order.
    pub fn record_transition_row(
        &mut self,
        triggers: Option<&Arc<Triggers>>,
        leaves: &TargetLeafTables,
        old: Option<(usize, &[Datum])>,
        new: Option<(usize, &[Datum])>,
    ) {
        let Some(triggers) = triggers.filter(|all| self.has_child_tables && all.uses_transition_tables())
        else {
            return;
        };
        let shared =
            |row: Option<(usize, &[Datum])>| row.map(|(n, row)| leaves.get(n).to_target_layout(row.to_vec()));
        let moved = self.transition_tables.get_or_insert_default();
        triggers.add_to_transition_tables(moved, shared(old).as_deref(), shared(new).as_deref());
    }

    /// Adds a partition's row to the transition tables of [`AfterEventQueue::owner`].
    fn note_for_owner(
        &mut self,
        foreign_key_graph: &ForeignKeyGraph,
        old: Option<(u32, &[Datum])>,
        new: Option<(u32, &[Datum])>,
    ) {
        let Some(owner) = &self.owner else { return };
        let Some(triggers) =
            foreign_key_graph.triggers.get(&owner.oid).filter(|all| all.uses_transition_tables())
        else {
            return;
        };
        let of_owner = |(table, row): (u32, &[Datum])| -> Option<Vec<Datum>> {
            let partition = &foreign_key_graph.tables.get(&table)?.table;
            let places = owner.columns.iter().map(|column| partition.column_position(&column.name));
            Some(places.map(|at| at.map_or(Datum::Null, |at| row[at].clone())).collect())
        };
        let (old, new) = (old.and_then(of_owner), new.and_then(of_owner));
        triggers.add_to_transition_tables(
            self.transition_tables.get_or_insert_default(),
            old.as_deref(),
            new.as_deref(),
        );
    }

    /// Queues the checks and triggers for a row that moved from one partition to another.
    pub(crate) async fn record_row_move(
        &mut self,
        foreign_key_graph: &ForeignKeyGraph,
        (from, old): (u32, &[Datum]),
        (to, new_id, new): (u32, RowId, &[Datum]),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        self.note_for_owner(foreign_key_graph, Some((from, old)), Some((to, new)));
        let there = foreign_key_graph.tables.get(&to);
        for before_keys in [true, false] {
            self.queue_triggers(foreign_key_graph.triggers.get(&from), Some(old), None, before_keys, cx)
                .await?;
        }
        self.row_id = Some(new_id);
        self.queue_triggers(foreign_key_graph.triggers.get(&to), None, Some(new), true, cx).await?;
        there.map_or(Ok(()), |linked| self.note_new(linked, None, new))?;
        self.queue_triggers(foreign_key_graph.triggers.get(&to), None, Some(new), false, cx).await?;
        if let Some(linked) = foreign_key_graph.tables.get(&from) {
            let same = |link: &ForeignKeyLink| {
                there?.incoming.iter().find(|other| other.foreign_key.oid == link.foreign_key.oid)
            };
            self.note_keys_gone(linked, old, &|link| {
                same(link).map(|there| there.key_from_referenced_row(new))
            });
        }
        self.limit_memory(cx).await
    }

    fn note_gone(&mut self, linked: &TableForeignKeys, old: &[Datum], new: Option<&[Datum]>) {
        self.note_keys_gone(linked, old, &|link| new.map(|new| link.key_from_referenced_row(new)));
    }

    fn note_keys_gone(
        &mut self,
        linked: &TableForeignKeys,
        old: &[Datum],
        new_key: &dyn Fn(&ForeignKeyLink) -> Option<Vec<Datum>>,
    ) {
        let mut previous = None;
        for link in &linked.incoming {
            let (before, after) = (link.key_from_referenced_row(old), new_key(link));
            // Referential actions also run when the new key is equal but has a different text form, such as 1.0 and 1.00.
            let stays = after.as_ref().is_some_and(|after| {
                same_key(link, &before, after)
                    && (link.foreign_key.on_update == ForeignAction::NoAction
                        || same_text(link, &before, after))
            });
            if stays || before.iter().any(Datum::is_null) {
                continue;
            }
            let continues_command =
                previous.replace(link.declared_constraint_oid) == Some(link.declared_constraint_oid);
            self.todo.push(AfterEvent::Gone(RemovedKey::new(link.clone(), before, after, continues_command)));
        }
    }

    fn note_new(&mut self, linked: &TableForeignKeys, old: Option<&[Datum]>, new: &[Datum]) -> SqlResult<()> {
        for link in &linked.outgoing {
            let key = link.key_from_referencing_row(new)?;
            if check::is_exempt(link, &key) {
                continue;
            }
            if let Some(old) = old
                && same_key(link, &link.key_from_referencing_row(old)?, &key)
            {
                continue;
            }
            if self.asked.insert((link.foreign_key.oid, encoded(link, &key))) {
                self.todo.push(AfterEvent::Refers(link.clone(), key));
            }
        }
        Ok(())
    }

    /// Whether no checks, actions or triggers are queued.
    pub fn is_empty(&self) -> bool {
        self.todo.is_empty() && self.statement.is_none()
    }
}
