//! Statement-level triggers on tables that referential actions modify. For each such table, all cascaded deletes count as one
//! statement and all cascaded updates as another.

use std::sync::Arc;

use sextant_catalog::{TriggerEventSet, TriggerFiringTime};
use sextant_query::bind::{ForeignKeyGraph, ForeignKeyLink, Triggers};
use sextant_values::SqlResult;

use crate::ExecCx;
use crate::modify::triggers::{AfterRowEvent, FireTriggers, TransitionTables};

/// An implicit statement that a referential action has started on one table.
struct CascadedStatement {
    table: u32,
    event: TriggerEventSet,
    triggers: Arc<Triggers>,
    /// The foreign key columns, which a cascaded update assigns.
    set: Vec<usize>,
    moved: Arc<TransitionTables>,
}

/// The implicit statements that the referential actions of one client statement have started.
pub(super) struct CascadedStatements {
    /// The target table's OID and the trigger events of the client's statement; `moved` holds its transition tables. Actions of a
    /// self-referencing foreign key count as part of that statement.
    own: Option<(u32, &'static [TriggerEventSet])>,
    moved: Option<Arc<TransitionTables>>,
    begun: Vec<CascadedStatement>,
}

impl CascadedStatements {
    pub(super) fn new(
        own: Option<(u32, &'static [TriggerEventSet])>,
        moved: Option<Arc<TransitionTables>>,
    ) -> CascadedStatements {
        CascadedStatements { own, moved, begun: Vec::new() }
    }

    /// Prepares for an action on the referencing table, and fires its BEFORE STATEMENT triggers the first time. Returns the
    /// transition tables in which to record the modified rows.
    pub(super) async fn begin(
        &mut self,
        link: &ForeignKeyLink,
        deletes: bool,
        set: &[usize],
        referential: &ForeignKeyGraph,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Arc<TransitionTables>>> {
        let (table, event) =
            (link.owner.oid, if deletes { TriggerEventSet::DELETE } else { TriggerEventSet::UPDATE });
        let Some(triggers) = referential.triggers.get(&table) else { return Ok(None) };
        if self.own.is_some_and(|(own, events)| own == table && events.contains(&event)) {
            return Ok(self.moved.clone());
        }
        if let Some(begun) = self.find(table, event) {
            return Ok(Some(begun.moved.clone()));
        }
        let of_owner = |n: &usize| link.owner.column_position(&link.child.columns[*n].name);
        let (set, moved) =
            (set.iter().filter_map(of_owner).collect::<Vec<_>>(), Arc::<TransitionTables>::default());
        triggers.statement(TriggerFiringTime::Before, event, Some(&set), None, cx).await?;
        self.begun.push(CascadedStatement {
            table,
            event,
            triggers: triggers.clone(),
            set,
            moved: moved.clone(),
        });
        Ok(Some(moved))
    }

    fn find(&self, table: u32, event: TriggerEventSet) -> Option<&CascadedStatement> {
        self.begun.iter().find(|one| (one.table, one.event) == (table, event))
    }

    /// Returns the transition tables of the implicit statement that modified this row.
    pub(super) fn moved_with(&self, row: &AfterRowEvent) -> Option<&TransitionTables> {
        self.find(row.triggers.relation.2, row.event).map(|one| &*one.moved)
    }

    /// Fires the AFTER STATEMENT triggers of all implicit statements.
    pub(super) async fn end(self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        for CascadedStatement { event, triggers, set, moved, .. } in self.begun {
            triggers.statement(TriggerFiringTime::After, event, Some(&set), Some(&moved), cx).await?;
        }
        Ok(())
    }
}
