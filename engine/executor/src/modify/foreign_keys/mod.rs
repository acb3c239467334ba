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
//! | `action_series` | writing the changes of consecutive actions together |
//! | `statement_triggers` | statement-level triggers that CTEs and actions share |
//! | `validate` | validation of whole tables |
//! | `errors` | errors for violations |
//! | `tables` | locking and binding the tables that a row needs |
//! | `rows` | finding referenced and referencing rows |
//! | `prefetch` | prefetching for a series of checks |
//! | `event_list` | the list of events, which spills to disk |

mod action_series;
mod actions;
mod check;
mod errors;
mod event_list;
mod periods;
mod prefetch;
mod rows;
mod run;
mod statement_triggers;
mod tables;
mod validate;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use check::{check_key_visible, check_not_referenced, referenced_key};
pub(crate) use check::{check_removed_key, lock_referenced_row_if_used};
use event_list::EventList;
pub use prefetch::ForeignKeyPrefetch;
pub(crate) use prefetch::{UpcomingLookup, prefetch_lookups};
use rows::{encoded, same_key, same_text};
pub(crate) use run::run_queues;
use sextant_catalog::{ForeignAction, TableInfo};
use sextant_query::bind::{ForeignKeyGraph, ForeignKeyLink, TableForeignKeys, Triggers};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlResult};
pub(crate) use statement_triggers::TriggeringStatement;
pub use validate::{validate_partition_unreferenced, validate_referencing_rows};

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
}

impl RemovedKey {
    fn new(link: Arc<ForeignKeyLink>, old: Vec<Datum>, new: Option<Vec<Datum>>) -> RemovedKey {
        let action = if new.is_some() { link.foreign_key.on_update } else { link.foreign_key.on_delete };
        RemovedKey { link, old, new, action }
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
    /// The arbiter indexes against which ON CONFLICT has checked that row.
    pub(crate) checked_indexes: Vec<u32>,
    /// The statement's transition tables, if a trigger uses them.
    pub transition_tables: Option<Arc<TransitionTables>>,
    /// Whether the target has partitions or child tables. If so, transition tables are filled by [`AfterEventQueue::record_transition_row`].
    pub has_child_tables: bool,
    /// The partitioned table whose transition tables receive the modified rows, and its triggers. It is set when a referential
    /// action modifies one of that table's partitions.
    owner: Option<(Arc<TableInfo>, Arc<Triggers>)>,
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
                for link in &linked.incoming {
                    let after = new.map(|new| link.key_from_referenced_row(new));
                    self.note_gone(link, link.key_from_referenced_row(old), after);
                }
            }
            if let Some(new) = new {
                self.note_new(linked, old, new)?;
            }
            self.note_for_owner(old.map(|row| (linked, row)), new.map(|row| (linked, row)));
        }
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
    /// and actions, otherwise the rest. Exclusion constraints that are not deferrable are checked at once.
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
        let fired =
            Box::pin(AfterRowEvent::for_row(triggers, (old, new), set, before_keys, cx)).await?.map(Box::new);
        if let Some(mut fired) = fired {
            fired.skip_exclusion_checks(&self.checked_indexes);
            fired.row_id = self.row_id;
            fired.check_immediate_exclusions(cx).await?;
            if !fired.places.is_empty() {
                self.todo.push(AfterEvent::Fire(fired));
            }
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
        old: Option<(&TableForeignKeys, &[Datum])>,
        new: Option<(&TableForeignKeys, &[Datum])>,
    ) {
        let Some((owner, triggers)) = &self.owner else { return };
        let of_owner = |(partition, row): (&TableForeignKeys, &[Datum])| -> Vec<Datum> {
            let places = owner.columns.iter().map(|column| partition.table.column_position(&column.name));
            places.map(|at| at.map_or(Datum::Null, |at| row[at].clone())).collect()
        };
        let (old, new) = (old.map(of_owner), new.map(of_owner));
        triggers.add_to_transition_tables(
            self.transition_tables.get_or_insert_default(),
            old.as_deref(),
            new.as_deref(),
        );
    }

    /// Queues the checks and triggers for a row that moved from one partition to another.
    pub(crate) async fn record_row_move(
        &mut self,
        (source, destination): (&ForeignKeyGraph, &ForeignKeyGraph),
        (from, old): (u32, &[Datum]),
        (to, new_id, new): (u32, RowId, &[Datum]),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let (here, there) = (source.tables.get(&from), destination.tables.get(&to));
        self.note_for_owner(here.map(|linked| (linked, old)), there.map(|linked| (linked, new)));
        for before_keys in [true, false] {
            self.queue_triggers(source.triggers.get(&from), Some(old), None, before_keys, cx).await?;
        }
        self.row_id = Some(new_id);
        self.queue_triggers(destination.triggers.get(&to), None, Some(new), true, cx).await?;
        there.map_or(Ok(()), |linked| self.note_new(linked, None, new))?;
        self.queue_triggers(destination.triggers.get(&to), None, Some(new), false, cx).await?;
        for link in here.into_iter().flat_map(|linked| &linked.incoming) {
            let mut others = there.into_iter().flat_map(|linked| &linked.incoming);
            let same = others.find(|other| other.foreign_key.oid == link.foreign_key.oid);
            let after = same.map(|other| other.key_from_referenced_row(new));
            // To a key that references both partitions, the move is an update of the partitioned table.
            self.note_gone(link.to_root.as_ref().unwrap_or(link), link.key_from_referenced_row(old), after);
        }
        self.limit_memory(cx).await
    }

    fn note_gone(&mut self, link: &Arc<ForeignKeyLink>, before: Vec<Datum>, after: Option<Vec<Datum>>) {
        // Referential actions also run when the new key is equal but has a different text form, such as 1.0 and 1.00.
        let stays = after.as_ref().is_some_and(|after| {
            same_key(link, &before, after)
                && (link.foreign_key.on_update == ForeignAction::NoAction || same_text(link, &before, after))
        });
        if !stays && !before.iter().any(Datum::is_null) {
            self.todo.push(AfterEvent::Gone(RemovedKey::new(link.clone(), before, after)));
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
