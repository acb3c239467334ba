//! Statement-level triggers of a table that several parts of a statement modify: the main statement, CTEs and referential actions.
//!
//! As in PostgreSQL, the parts with the same table and event form a group that shares its transition tables. BEFORE triggers fire
//! for the first part, and each part cancels the AFTER triggers that earlier ones still have in the queue. A new group starts once a
//! trigger has received the transition tables.

use std::sync::Arc;

use sextant_catalog::{ObjectAddress, TriggerEventSet, TriggerFiringTime};
use sextant_query::bind::{ForeignKeyGraph, ForeignKeyLink, Triggers};
use sextant_values::SqlResult;

use crate::ExecCx;
use crate::modify::transition_tables::TransitionTables;
use crate::modify::triggers::{FireTriggers, fire_for_statement};

/// A main statement, CTE or referential action on a table with triggers.
pub(crate) struct TriggeringStatement {
    pub(crate) triggers: Arc<Triggers>,
    pub(crate) events: &'static [TriggerEventSet],
    pub(crate) assigned_columns: Vec<usize>,
    /// Whether this is a referential action, which runs as the table's owner.
    pub(crate) is_action: bool,
}

impl TriggeringStatement {
    /// Describes an action that deletes the referencing rows or assigns their columns `set`. Returns `None` if there are no triggers.
    pub(super) fn for_action(
        link: &ForeignKeyLink,
        deletes: bool,
        set: &[usize],
        foreign_key_graph: &ForeignKeyGraph,
    ) -> Option<TriggeringStatement> {
        Some(TriggeringStatement {
            triggers: foreign_key_graph.triggers.get(&link.referencing_table.oid)?.clone(),
            events: if deletes { &[TriggerEventSet::DELETE] } else { &[TriggerEventSet::UPDATE] },
            assigned_columns: set.to_vec(),
            is_action: true,
        })
    }
}

struct Group {
    triggers: Arc<Triggers>,
    event: TriggerEventSet,
    /// The columns that the group's latest statement, CTE or referential action assigns.
    assigned_columns: Vec<usize>,
    /// Whether the latest part is a referential action.
    is_action: bool,
    tables: Arc<TransitionTables>,
    /// The number of times that the AFTER triggers are in the queue. Only the last entry fires them.
    queued: usize,
}

/// The trigger groups of one statement, oldest first. A group holds the parts of the statement that have the
/// same table and event.
#[derive(Default)]
pub(super) struct StatementTriggers(Vec<Group>);

impl StatementTriggers {
    fn open_group(&self, triggers: &Triggers, event: TriggerEventSet) -> Option<usize> {
        let latest = self.0.iter().rposition(|group| {
            (group.triggers.relation_identity.2, group.event) == (triggers.relation_identity.2, event)
        });
        latest.filter(|n| !self.0[*n].tables.is_closed(event))
    }

    /// Returns the transition tables for a referential action, and fires the BEFORE triggers if it starts a group.
    pub(super) async fn begin_action(
        &self,
        action: &TriggeringStatement,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Arc<TransitionTables>> {
        let event = action.events[0];
        if let Some(n) = self.open_group(&action.triggers, event) {
            return Ok(self.0[n].tables.clone());
        }
        action
            .triggers
            .fire_statement_triggers(
                TriggerFiringTime::Before,
                event,
                Some(&action.assigned_columns),
                None,
                cx,
            )
            .await?;
        Ok(Arc::default())
    }

    /// Adds a finished statement, CTE or referential action to its trigger group, and returns the index to
    /// pass to [`StatementTriggers::fire_after`].
    pub(super) fn queue_after(
        &mut self,
        part: &TriggeringStatement,
        event: TriggerEventSet,
        tables: &Arc<TransitionTables>,
    ) -> usize {
        let n = self.open_group(&part.triggers, event).unwrap_or_else(|| {
            let (triggers, tables) = (part.triggers.clone(), tables.clone());
            self.0.push(Group {
                triggers,
                event,
                assigned_columns: Vec::new(),
                is_action: false,
                tables,
                queued: 0,
            });
            self.0.len() - 1
        });
        self.0[n].assigned_columns.clone_from(&part.assigned_columns);
        self.0[n].is_action = part.is_action;
        self.0[n].queued += 1;
        n
    }

    /// Fires the AFTER triggers of a group, unless a later part of the statement has queued them again.
    pub(super) async fn fire_after(&mut self, group: usize, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        self.0[group].queued -= 1;
        let Group { triggers, event, assigned_columns, is_action, tables, queued: 0 } = &self.0[group] else {
            return Ok(());
        };
        // The WHEN conditions belong to the part that queued the triggers, but their functions run as the statement's role.
        let mut owner = None;
        if *is_action {
            let (view, table) = (cx.db.catalog.view(Some(cx.txn)), triggers.relation_identity.2);
            owner
                .insert(Box::new(cx.ctx.clone()))
                .become_owner_of(&view, ObjectAddress::Relation(table, 0))?;
        }
        let which = (TriggerFiringTime::After, *event, Some(&assigned_columns[..]));
        fire_for_statement(triggers, which, Some(tables), owner.as_deref().unwrap_or(cx.ctx), cx).await
    }
}
