//! What actions do to a table is a statement of its own for that table's triggers: one for all of its rows that are deleted, and one for
//! all that are updated.

use std::sync::Arc;

use sextant_catalog::{Events, Firing};
use sextant_query::bind::{Link, Referential, Triggers};
use sextant_values::SqlResult;

use crate::Cx;
use crate::modify::triggers::{ChangedRow, FireTriggers, Moved};

/// Such a statement that has begun.
struct Follower {
    table: u32,
    event: Events,
    triggers: Arc<Triggers>,
    /// The columns of the key, which an update sets.
    set: Vec<usize>,
    moved: Arc<Moved>,
}

/// Those of one statement of the client's.
pub(super) struct Followers {
    /// That one's table and events, and its rows: what a table's key to itself takes along is part of it.
    own: Option<(u32, &'static [Events])>,
    moved: Option<Arc<Moved>>,
    begun: Vec<Follower>,
}

impl Followers {
    pub(super) fn new(own: Option<(u32, &'static [Events])>, moved: Option<Arc<Moved>>) -> Followers {
        Followers { own, moved, begun: Vec::new() }
    }

    /// An action is about to change rows of a key's table; where they are to be noted.
    pub(super) async fn begin(
        &mut self,
        link: &Link,
        deletes: bool,
        referential: &Referential,
        cx: &mut Cx<'_>,
    ) -> SqlResult<Option<Arc<Moved>>> {
        let (table, event) = (link.owner.oid, if deletes { Events::DELETE } else { Events::UPDATE });
        let Some(triggers) = referential.triggers.get(&table) else { return Ok(None) };
        if self.own.is_some_and(|(own, events)| own == table && events.contains(&event)) {
            return Ok(self.moved.clone());
        }
        if let Some(begun) = self.find(table, event) {
            return Ok(Some(begun.moved.clone()));
        }
        let of_owner = |n: &usize| link.owner.column(&link.child.columns[*n].name);
        let (set, moved) =
            (link.key.columns.iter().filter_map(of_owner).collect::<Vec<_>>(), Arc::<Moved>::default());
        triggers.statement(Firing::Before, event, Some(&set), None, cx).await?;
        self.begun.push(Follower { table, event, triggers: triggers.clone(), set, moved: moved.clone() });
        Ok(Some(moved))
    }

    fn find(&self, table: u32, event: Events) -> Option<&Follower> {
        self.begun.iter().find(|one| (one.table, one.event) == (table, event))
    }

    /// The rows among which an action has changed this one.
    pub(super) fn moved_with(&self, row: &ChangedRow) -> Option<&Moved> {
        self.find(row.triggers.relation.2, row.event).map(|one| &*one.moved)
    }

    /// All rows are changed.
    pub(super) async fn end(self, cx: &mut Cx<'_>) -> SqlResult<()> {
        for Follower { event, triggers, set, moved, .. } in self.begun {
            triggers.statement(Firing::After, event, Some(&set), Some(&moved), cx).await?;
        }
        Ok(())
    }
}
