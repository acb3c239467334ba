//! Decides whether triggers, rules and foreign keys fire, from their ENABLE or DISABLE state and `session_replication_role`.
//!
//! PostgreSQL implements a foreign key as triggers on both tables, and copies a table's triggers to its partitions. Sextant has no
//! such trigger rows. Where one of them would have its own state, that state is stored in `pg_description` under the constraint or
//! trigger, with the table's OID as `objsubid`.

use sextant_tables::txn::Transaction;
use sextant_values::SqlResult;

use super::comment::{ObjectAddress, ObjectKey};
use crate::model::{CatalogSnapshot, ForeignKeyInfo};
use crate::snapshot::LinkKind;
use crate::{Catalog, TriggerInfo, system_tables};

/// The `tgenabled` letter of the default state, enabled.
pub const TRIGGER_FIRES_ON_ORIGIN: &str = "O";

/// Whether a trigger or rule in this state fires. `is_replica` is whether `session_replication_role` is `replica`.
pub fn should_fire(state: &str, is_replica: bool) -> bool {
    match state {
        "A" => true,
        "R" => is_replica,
        TRIGGER_FIRES_ON_ORIGIN => !is_replica,
        _ => false,
    }
}

/// Whether a `pg_description` row stores the enabled state of a trigger or foreign key rather than a comment.
pub fn is_enabled_state_entry((class, _, part): ObjectKey) -> bool {
    part != 0 && (class == system_tables::PG_CONSTRAINT.oid || class == system_tables::PG_TRIGGER.oid)
}

impl CatalogSnapshot {
    /// Returns the enabled state of a foreign key for changes to `table`, which is its referencing or referenced table.
    pub fn foreign_key_state(&self, key: &ForeignKeyInfo, table: u32) -> &str {
        self.comment(ObjectAddress::ForeignKeyState(key.oid, table).object_key())
            .map_or(TRIGGER_FIRES_ON_ORIGIN, |state| state)
    }

    /// Returns the enabled state of a trigger on its own table or on one of that table's partitions.
    pub fn trigger_state<'a>(&'a self, trigger: &'a TriggerInfo, table: u32) -> &'a str {
        self.comment(ObjectAddress::TriggerState(trigger.oid, table).object_key())
            .map_or(&trigger.state, |state| state)
    }

    /// Returns the highest OID in any stored enabled state. Earlier versions leave these entries behind on DROP, and a new object
    /// must not inherit one.
    pub(crate) fn max_oid_in_enabled_states(&self) -> u32 {
        self.links.all(LinkKind::EnabledState).map(|(table, oid)| oid.max(table)).max().unwrap_or(0)
    }
}

impl Catalog {
    /// Stores an enabled state, or removes the entry if the state equals `default`.
    pub async fn set_firing_mode(
        &self,
        txn: &mut Transaction,
        on: ObjectAddress,
        state: &str,
        default: &str,
    ) -> SqlResult<()> {
        let new = (state != default).then_some(state);
        if self.view(Some(txn)).comment(on.object_key()).map(|old| &**old) == new {
            return Ok(());
        }
        self.set_comment(txn, on, new).await
    }

    /// Removes the stored enabled states of a table that is being dropped.
    pub(crate) async fn drop_enabled_states(&self, txn: &mut Transaction, table: u32) -> SqlResult<()> {
        let view = self.view(Some(txn));
        let addresses =
            |oid| [ObjectAddress::ForeignKeyState(oid, table), ObjectAddress::TriggerState(oid, table)];
        let own = view.linked(LinkKind::EnabledState, table).flat_map(addresses);
        for on in own.filter(|on| view.comment(on.object_key()).is_some()).collect::<Vec<_>>() {
            self.set_comment(txn, on, None).await?;
        }
        Ok(())
    }
}
