//! Decides whether triggers, rules and foreign keys fire, from their ENABLE or DISABLE state and `session_replication_role`.
//!
//! PostgreSQL implements a foreign key as triggers on both tables, and copies a table's triggers to its partitions. Sextant has no
//! such trigger rows. Where one of them would have its own state, that state is a row of `pg_constraint_state` or
//! `pg_trigger_state`.

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use crate::model::{CatalogSnapshot, ForeignKeyInfo};
use crate::object_tables::{FOREIGN_KEY_STATES, TRIGGER_STATES};
use crate::snapshot::LinkKind;
use crate::system_tables::SystemTable;
use crate::{Catalog, TriggerInfo};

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

impl CatalogSnapshot {
    /// Returns the enabled state of a foreign key for changes to `table`, which is its referencing or referenced table.
    pub fn foreign_key_state(&self, key: &ForeignKeyInfo, table: u32) -> &str {
        self.enabled_state(&FOREIGN_KEY_STATES, [key.oid, table]).unwrap_or(TRIGGER_FIRES_ON_ORIGIN)
    }

    /// Returns the enabled state of a trigger on its own table or on one of that table's partitions.
    pub fn trigger_state<'a>(&'a self, trigger: &'a TriggerInfo, table: u32) -> &'a str {
        self.enabled_state(&TRIGGER_STATES, [trigger.oid, table]).unwrap_or(&trigger.state)
    }

    fn enabled_state(&self, states: &'static SystemTable, key: [u32; 2]) -> Option<&str> {
        self.object_row(states, &key)?.get("enabled").as_str()
    }
}

impl Catalog {
    /// Sets the enabled state of a foreign key for changes to one table.
    pub async fn set_foreign_key_state(
        &self,
        txn: &mut Transaction,
        key: u32,
        table: u32,
        state: &str,
    ) -> SqlResult<()> {
        let own = (state != TRIGGER_FIRES_ON_ORIGIN).then_some(state);
        self.set_enabled_state(txn, &FOREIGN_KEY_STATES, [key, table], own).await
    }

    /// Sets the enabled state of a trigger on one partition. `default` is the state of the trigger itself.
    pub async fn set_trigger_state(
        &self,
        txn: &mut Transaction,
        (trigger, table): (u32, u32),
        state: &str,
        default: &str,
    ) -> SqlResult<()> {
        let own = (state != default).then_some(state);
        self.set_enabled_state(txn, &TRIGGER_STATES, [trigger, table], own).await
    }

    async fn set_enabled_state(
        &self,
        txn: &mut Transaction,
        states: &'static SystemTable,
        key: [u32; 2],
        state: Option<&str>,
    ) -> SqlResult<()> {
        if self.view(Some(txn)).enabled_state(states, key) == state {
            return Ok(());
        }
        let Some(state) = state else { return self.remove_object_rows(txn, states, &key).await };
        let row = states.build_row(&[
            ("objid", Datum::Oid(key[0])),
            ("relid", Datum::Oid(key[1])),
            ("enabled", Datum::text(state)),
        ]);
        self.put_object(txn, (states, row)).await
    }

    /// Removes the stored enabled states of a table that is being dropped.
    pub(crate) async fn drop_enabled_states(&self, txn: &mut Transaction, table: u32) -> SqlResult<()> {
        let oids: Vec<u32> = self.view(Some(txn)).linked(LinkKind::EnabledState, table).collect();
        for oid in oids {
            self.remove_object_rows(txn, &FOREIGN_KEY_STATES, &[oid, table]).await?;
            self.remove_object_rows(txn, &TRIGGER_STATES, &[oid, table]).await?;
        }
        Ok(())
    }
}
