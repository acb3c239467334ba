//! Whether triggers, rules and foreign keys fire: what ENABLE and DISABLE said, and `session_replication_role`.
//!
//! In PostgreSQL a foreign key is triggers on the tables at both of its ends, and a partition has copies of its table's triggers. Here
//! there are no such rows. Where one of them would have a state of its own, a row of `pg_description` has it: under the constraint
//! or the trigger, with the table as the part.

use sextant_tables::txn::Transaction;
use sextant_values::SqlResult;

use super::comment::{Commented, Place};
use crate::model::{CatalogView, ForeignKeyInfo};
use crate::{Catalog, TriggerInfo, system_tables};

/// The state that everything begins with, as `tgenabled` has it.
pub const ENABLED: &str = "O";

/// Whether something in a state fires, in a session whose `session_replication_role` is `replica` or is not.
pub fn fires(state: &str, is_replica: bool) -> bool {
    match state {
        "A" => true,
        "R" => is_replica,
        ENABLED => !is_replica,
        _ => false,
    }
}

/// Whether a place has such a state, not a comment.
pub fn is_state((class, _, part): Place) -> bool {
    part != 0 && (class == system_tables::PG_CONSTRAINT.oid || class == system_tables::PG_TRIGGER.oid)
}

impl CatalogView {
    /// The state of a foreign key for changes of a table at one of its ends.
    pub fn key_state(&self, key: &ForeignKeyInfo, table: u32) -> &str {
        self.comment(Commented::KeyState(key.oid, table).place()).map_or(ENABLED, |state| state)
    }

    /// The state of a trigger for its own table, or for a partition of that.
    pub fn trigger_state<'a>(&'a self, trigger: &'a TriggerInfo, table: u32) -> &'a str {
        self.comment(Commented::TriggerState(trigger.oid, table).place())
            .map_or(&trigger.state, |state| state)
    }

    /// All that are kept: what each is kept under, and its table.
    fn states(&self) -> impl Iterator<Item = (Commented, u32)> {
        let of = |class: u32, on: fn(u32, u32) -> Commented| {
            let kept = self.comments_of(class).filter(|(place, _)| is_state(**place));
            kept.map(move |((_, oid, table), _)| (on(*oid, *table as u32), *table as u32))
        };
        of(system_tables::PG_CONSTRAINT.oid, Commented::KeyState)
            .chain(of(system_tables::PG_TRIGGER.oid, Commented::TriggerState))
    }

    /// The highest OID that they name. Earlier versions leave them behind when they drop something, and nothing new may inherit one.
    pub(crate) fn last_oid_of_states(&self) -> u32 {
        self.states().map(|(on, table)| on.place().1.max(table)).max().unwrap_or(0)
    }
}

impl Catalog {
    /// Keeps a state, unless it is the one that counts without a row.
    pub async fn set_state(
        &self,
        txn: &mut Transaction,
        on: Commented,
        state: &str,
        default: &str,
    ) -> SqlResult<()> {
        let new = (state != default).then_some(state);
        if self.view(Some(txn)).comment(on.place()).map(|old| &**old) == new {
            return Ok(());
        }
        self.comment(txn, on, new).await
    }

    /// Forgets the states of a table that goes.
    pub(crate) async fn drop_states(&self, txn: &mut Transaction, table: u32) -> SqlResult<()> {
        let own: Vec<_> = self.view(Some(txn)).states().filter(|(_, of)| *of == table).collect();
        for (on, _) in own {
            self.comment(txn, on, None).await?;
        }
        Ok(())
    }
}
