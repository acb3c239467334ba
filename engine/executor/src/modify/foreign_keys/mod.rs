//! Foreign key enforcement at the end of a statement. Each new referencing key must exist in the referenced table, and each
//! deleted or updated key must either be unreferenced or be handled by a referential action.
//!
//! As in PostgreSQL, the rows that an action modifies are processed before the next queued change. Pending work is held on an
//! explicit stack, so long chains and cycles of foreign keys do not grow the thread's stack.
//!
//! Invariant: a transaction that adds a reference locks the referenced row FOR KEY SHARE until it ends, and a transaction that
//! removes a key holds a conflicting lock on that row. Once the lock is held, the newest row versions therefore show all
//! references to the key, whatever the transaction's own snapshot sees.
//!
//! | module | purpose |
//! | --- | --- |
//! | `check` | checks that a key exists or is no longer referenced |
//! | `actions` | CASCADE, SET NULL, SET DEFAULT |
//! | `statement_triggers` | statement-level triggers on the tables that actions modify |
//! | `rows` | finding referenced and referencing rows |
//! | `trigger_spill` | spilling the queue of AFTER ROW trigger events |

mod actions;
mod check;
mod rows;
mod statement_triggers;
mod trigger_spill;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use actions::{apply_action, assigned_columns};
use check::lock_referenced_row;
pub(crate) use check::lock_referenced_row_if_used;
pub use check::{check_key_visible, check_not_referenced, referenced_key};
use rows::{encoded, same_key, same_text};
use sextant_catalog::deferred::DeferredChecks;
use sextant_catalog::{ForeignAction, TableInfo, TriggerEventSet};
use sextant_query::bind::{ForeignKeyGraph, ForeignKeyLink, TableForeignKeys, Triggers};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlResult};
use statement_triggers::CascadedStatements;
use trigger_spill::TriggerSpill;

use super::leaves::TargetLeafTables;
use super::triggers::{AfterRowEvent, TransitionTables};
use crate::ExecCx;
use crate::modify::deferred::DeferredCheck;
use crate::modify::triggers::FireTriggers;

/// A pending foreign key check, referential action or AFTER ROW trigger event.
enum AfterEvent {
    /// A new referencing key, which must exist in the referenced table.
    Refers(Arc<ForeignKeyLink>, Vec<Datum>),
    /// A referenced key that was deleted or updated.
    Gone { link: Arc<ForeignKeyLink>, old: Vec<Datum>, new: Option<Vec<Datum>>, action: ForeignAction },
    /// After SET DEFAULT, checks that the removed key is unreferenced, because the default may equal that key. As in PostgreSQL,
    /// this runs at once even for a deferred constraint: the rows' keys did not change, so no later check is queued.
    StillNeeded(Arc<ForeignKeyLink>, Vec<Datum>),
    /// The AFTER ROW triggers of a modified row.
    Fire(Box<AfterRowEvent>),
    /// Reads this many rows from the spill file and fires their AFTER ROW triggers.
    FireStored(u64),
}

/// The foreign key checks, referential actions and AFTER triggers that a statement has queued.
#[derive(Default)]
pub struct AfterEventQueue {
    todo: Vec<AfterEvent>,
    /// The keys whose existence check is already queued, by constraint OID.
    asked: BTreeSet<(u32, Vec<u8>)>,
    /// The columns that the current UPDATE assigns. They apply to the row changes that are recorded from now on.
    pub assigned_columns: Option<Arc<[usize]>>,
    /// The statement's transition tables, if a trigger uses them.
    pub transition_tables: Option<Arc<TransitionTables>>,
    /// Whether the target has partitions or child tables. If so, transition tables are filled by [`AfterEventQueue::record_transition_row`].
    pub has_child_tables: bool,
    /// The partitioned table whose transition tables receive the modified rows. It is set when a referential
    /// action modifies one of that table's partitions.
    owner: Option<Arc<TableInfo>>,
    /// The OID of the target table and the statement's events, if that table has triggers.
    pub statement: Option<(u32, &'static [TriggerEventSet])>,
    /// The trigger events that have spilled to disk.
    waiting: TriggerSpill,
}

impl AfterEventQueue {
    /// Queues the checks and triggers for a row that was inserted (no `old`), updated or deleted (no `new`).
    pub async fn record_row_change(
        &mut self,
        referential: &ForeignKeyGraph,
        table: u32,
        old: Option<&[Datum]>,
        new: Option<&[Datum]>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let triggers = referential.triggers.get(&table);
        self.queue_triggers(triggers, old, new, true, cx).await?;
        if let Some(linked) = referential.tables.get(&table) {
            if let Some(old) = old {
                self.note_gone(linked, old, new);
            }
            if let Some(new) = new {
                self.note_new(linked, old, new)?;
            }
        }
        self.note_for_owner(referential, old.map(|row| (table, row)), new.map(|row| (table, row)));
        if let Some(triggers) = triggers.filter(|all| all.uses_transition_tables() && !self.has_child_tables)
        {
            triggers.note_moved(self.transition_tables.get_or_insert_default(), old, new);
        }
        self.queue_triggers(triggers, old, new, false, cx).await?;
        Ok(())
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
        let Some(triggers) = triggers else { return Ok(()) };
        let set = self.assigned_columns.as_deref();
        let fired = Box::pin(AfterRowEvent::for_row(triggers, (old, new), set, before_keys, cx)).await?;
        self.waiting.count(fired.as_ref());
        self.todo.extend(fired.map(|fired| AfterEvent::Fire(Box::new(fired))));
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
        triggers.note_moved(moved, shared(old).as_deref(), shared(new).as_deref());
    }

    /// Adds a partition's row to the transition tables of [`AfterEventQueue::owner`].
    fn note_for_owner(
        &mut self,
        referential: &ForeignKeyGraph,
        old: Option<(u32, &[Datum])>,
        new: Option<(u32, &[Datum])>,
    ) {
        let Some(owner) = &self.owner else { return };
        let Some(triggers) = referential.triggers.get(&owner.oid).filter(|all| all.uses_transition_tables())
        else {
            return;
        };
        let of_owner = |(table, row): (u32, &[Datum])| -> Option<Vec<Datum>> {
            let partition = &referential.tables.get(&table)?.table;
            let places = owner.columns.iter().map(|column| partition.column_position(&column.name));
            Some(places.map(|at| at.map_or(Datum::Null, |at| row[at].clone())).collect())
        };
        let (old, new) = (old.and_then(of_owner), new.and_then(of_owner));
        triggers.note_moved(self.transition_tables.get_or_insert_default(), old.as_deref(), new.as_deref());
    }

    /// Queues the checks and triggers for a row that moved from one partition to another.
    pub(crate) async fn record_row_move(
        &mut self,
        referential: &ForeignKeyGraph,
        (from, old): (u32, &[Datum]),
        (to, new): (u32, &[Datum]),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        self.note_for_owner(referential, Some((from, old)), Some((to, new)));
        let there = referential.tables.get(&to);
        if let Some(linked) = referential.tables.get(&from) {
            let same =
                |link: &ForeignKeyLink| there?.incoming.iter().find(|other| other.key.oid == link.key.oid);
            self.note_keys_gone(linked, old, &|link| {
                same(link).map(|there| there.key_from_referenced_row(new))
            });
        }
        for (table, old, new) in [(from, Some(old), None), (to, None, Some(new))] {
            for before_keys in [true, false] {
                self.queue_triggers(referential.triggers.get(&table), old, new, before_keys, cx).await?;
            }
        }
        there.map_or(Ok(()), |linked| self.note_new(linked, None, new))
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
        for link in &linked.incoming {
            let (before, after) = (link.key_from_referenced_row(old), new_key(link));
            // Referential actions also run when the new key is equal but has a different text form, such as 1.0 and 1.00.
            let stays = after.as_ref().is_some_and(|after| {
                same_key(link, &before, after)
                    && (link.key.on_update == ForeignAction::NoAction || same_text(link, &before, after))
            });
            if stays || before.iter().any(Datum::is_null) {
                continue;
            }
            let action = if after.is_some() { link.key.on_update } else { link.key.on_delete };
            self.todo.push(AfterEvent::Gone { link: link.clone(), old: before, new: after, action });
        }
    }

    fn note_new(&mut self, linked: &TableForeignKeys, old: Option<&[Datum]>, new: &[Datum]) -> SqlResult<()> {
        for link in &linked.outgoing {
            let Some(key) = referenced_key(link, new)? else { continue };
            if let Some(old) = old
                && same_key(link, &link.key_from_referencing_row(old)?, &key)
            {
                continue;
            }
            if self.asked.insert((link.key.oid, encoded(link, &key))) {
                self.todo.push(AfterEvent::Refers(link.clone(), key));
            }
        }
        Ok(())
    }

    /// Whether no checks, actions or triggers are queued.
    pub fn is_empty(&self) -> bool {
        self.todo.is_empty()
    }

    /// Runs all queued checks, referential actions and AFTER ROW triggers.
    pub async fn run_queued(self, referential: &ForeignKeyGraph, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let (mut stack, moved) = (self.todo, self.transition_tables);
        let mut stored = self.waiting.read().await?;
        stack.reverse();
        // Triggers for rows modified by referential actions fire after those for the statement's own rows.
        let mut behind = VecDeque::new();
        let mut followers = CascadedStatements::new(self.statement, moved.clone());
        while let Some(todo) = stack.pop().or_else(|| behind.pop_front()) {
            yielding::yield_if_due().await;
            // Start a new command, so that the changes so far are visible and their rows can be modified again.
            cx.txn.begin_statement();
            match todo {
                AfterEvent::Refers(link, key) if is_deferred(&link, cx) => {
                    let timing = link.key.timing;
                    DeferredChecks::for_transaction(cx.txn)
                        .enqueue(DeferredCheck::KeyExists(link, key), timing);
                }
                AfterEvent::Refers(link, key) => lock_referenced_row(&link, &key, cx).await?,
                AfterEvent::Gone { link, old, new, action } if action.modifies_referencing_rows() => {
                    let deletes = action == ForeignAction::Cascade && new.is_none();
                    let set = assigned_columns(&link, new.is_none());
                    // In PostgreSQL an action is a trigger, so it counts in `pg_trigger_depth()`.
                    let nested = if referential.triggers.is_empty() {
                        None
                    } else {
                        Some(Box::new(cx.ctx.for_trigger()?))
                    };
                    let cx = &mut ExecCx { ctx: nested.as_deref().unwrap_or(cx.ctx), ..cx.reborrow() };
                    let moved = followers.begin(&link, deletes, set, referential, cx).await?;
                    let owner = (link.owner.oid != link.child.oid).then(|| link.owner.clone());
                    let (set, is_divided) = (Some(set.into()), owner.is_some());
                    let mut made = AfterEventQueue {
                        transition_tables: moved,
                        assigned_columns: set,
                        has_child_tables: is_divided,
                        owner,
                        ..AfterEventQueue::default()
                    };
                    apply_action(&link, &old, new.as_deref(), action, referential, &mut made, cx).await?;
                    if action == ForeignAction::SetDefault {
                        made.todo.push(AfterEvent::StillNeeded(link, old));
                    }
                    let is_fired = |todo: &AfterEvent| matches!(todo, AfterEvent::Fire(_));
                    let (fired, made): (Vec<_>, Vec<_>) = made.todo.into_iter().partition(is_fired);
                    behind.extend(fired);
                    stack.extend(made.into_iter().rev());
                }
                AfterEvent::Fire(row) => {
                    let moved = followers.moved_with(&row).or(moved.as_deref());
                    row.fire(moved, cx).await?;
                }
                AfterEvent::FireStored(count) => {
                    if count > 1 {
                        stack.push(AfterEvent::FireStored(count - 1));
                    }
                    let row = stored.next(referential).await?;
                    row.fire(moved.as_deref(), cx).await?;
                }
                AfterEvent::StillNeeded(link, old) => {
                    check_not_referenced(&link, &old, ForeignAction::NoAction, cx).await?;
                }
                // Only NO ACTION can be deferred; RESTRICT is always checked at once.
                AfterEvent::Gone { link, old, action: ForeignAction::NoAction, .. }
                    if is_deferred(&link, cx) =>
                {
                    let timing = link.key.timing;
                    DeferredChecks::for_transaction(cx.txn)
                        .enqueue(DeferredCheck::KeyUnreferenced(link, old), timing);
                }
                AfterEvent::Gone { link, old, action, .. } => {
                    check_not_referenced(&link, &old, action, cx).await?
                }
            }
        }
        followers.end(cx).await
    }
}

/// Whether the foreign key's check is deferred until COMMIT.
fn is_deferred(link: &ForeignKeyLink, cx: &ExecCx<'_>) -> bool {
    let timing = link.key.timing;
    match cx.txn.attached::<DeferredChecks>() {
        Some(deferred) => deferred.is_deferred(link.key.oid, timing),
        None => timing.is_deferred(),
    }
}
