//! ENABLE and DISABLE TRIGGER. ALL also covers the foreign keys from and to the table.

use std::sync::Arc;

use sextant_catalog::{
    ForeignKeyInfo, ObjectAddress, PrivilegeSet, TRIGGER_FIRES_ON_ORIGIN, TableInfo, TriggerInfo,
};
use sextant_parser::ast::{FiringState, ObjectName, TriggerSelection};
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Ddl;
use super::trigger::{firing_state_code, missing};

impl Ddl<'_> {
    pub(super) async fn set_triggers(
        &mut self,
        on: &ObjectName,
        which: &TriggerSelection,
        state: FiringState,
    ) -> SqlResult<()> {
        let (relation, state) = (
            self.lock_trigger_relation(on, false, TableLock::ShareRowExclusive).await?,
            firing_state_code(state),
        );
        let oid = relation.oid();
        let view = self.view();
        let mut all: Vec<_> = view.triggers_on(oid).iter().chain(view.inherited_triggers(oid)).collect();
        if let TriggerSelection::Name(name) = which {
            all.retain(|one| one.name == *name);
            if all.is_empty() {
                return Err(missing(name, relation.name().1));
            }
        }
        let with_keys = view.table(oid).filter(|table| {
            matches!(which, TriggerSelection::All)
                && !(table.foreign_keys.is_empty() && view.referencing_foreign_keys(oid).is_empty())
        });
        let below = match with_keys.is_some() || all.iter().any(|one| one.each_row) {
            true => self.lock_partitions(oid).await?,
            false => Vec::new(),
        };
        if let Some(table) = with_keys {
            self.set_keys(table, &below, state).await?;
        }
        for trigger in all {
            self.set_trigger(trigger, oid, &below, state).await?;
        }
        Ok(())
    }

    /// Gives a new partition and its own partitions the firing states that their inherited triggers have on `parent`. As for
    /// CREATE TRIGGER, the role needs EXECUTE on their functions.
    pub(super) async fn inherit_trigger_states(&mut self, parent: u32, partition: u32) -> SqlResult<()> {
        let view = self.view();
        for trigger in view.inherited_triggers(partition).collect::<Vec<_>>() {
            if view.routine(trigger.routine).is_some() {
                self.require_privilege(ObjectAddress::Routine(trigger.routine), PrivilegeSet::EXECUTE)?;
            }
            let state = view.trigger_state(trigger, parent);
            for table in view.table_and_descendants(partition) {
                self.db
                    .catalog
                    .set_trigger_state(self.txn, (trigger.oid, table), state, &trigger.state)
                    .await?;
            }
        }
        Ok(())
    }

    /// Locks and returns a table's partitions at all levels, each listed after its parent.
    async fn lock_partitions(&mut self, table: u32) -> SqlResult<Vec<u32>> {
        // With ONLY, the partitions just record the states that they have, which does not concern their writers.
        let mode = if self.only { TableLock::ShareUpdateExclusive } else { TableLock::ShareRowExclusive };
        let (mut all, mut next) = (vec![table], 0);
        while let Some(above) = all.get(next).copied() {
            for part in self.view().direct_partitions(above) {
                self.lock_oid(part.oid, mode).await?;
                all.push(part.oid);
            }
            next += 1;
        }
        Ok(all.split_off(1))
    }

    /// Sets the firing state of a table's own or inherited trigger, for the table and its partitions.
    async fn set_trigger(
        &mut self,
        old: &TriggerInfo,
        table: u32,
        below: &[u32],
        state: &str,
    ) -> SqlResult<()> {
        let (before, catalog) = (self.view(), &self.db.catalog);
        let default = if old.relation == table { state } else { &old.state };
        if old.relation == table {
            let new = TriggerInfo { state: state.to_owned(), ..old.clone() };
            catalog.put_trigger(self.txn, new, Some(old.oid)).await?;
        } else {
            catalog.set_trigger_state(self.txn, (old.oid, table), state, default).await?;
        }
        for part in below.iter().filter(|_| old.each_row) {
            let state = if self.only { before.trigger_state(old, *part) } else { state };
            catalog.set_trigger_state(self.txn, (old.oid, *part), state, default).await?;
        }
        Ok(())
    }

    /// Sets the firing state of the foreign keys from and to a table, for the table and its partitions.
    async fn set_keys(&mut self, table: &Arc<TableInfo>, below: &[u32], state: &str) -> SqlResult<()> {
        let view = self.view();
        // Only earlier releases read the states of the keys that partitions inherit. Those that they have stored are kept current.
        let is_upgraded = self.db.txns.pool().has_online_ddl_format();
        let referring = view.referencing_foreign_keys(table.oid).into_iter().filter(|(child, key)| {
            !is_upgraded
                || view.parent_foreign_key(child.oid, key.oid).is_none()
                || view.foreign_key_state(key, table.oid) != TRIGGER_FIRES_ON_ORIGIN
        });
        let referring: Vec<_> = referring.map(|(_, key)| key).collect();
        let first =
            referring.first().map(|key| ('a', key)).or(table.foreign_keys.first().map(|key| ('c', key)));
        if let Some((end, key)) = first.filter(|_| !self.is_superuser()) {
            let message =
                format!("permission denied: \"RI_ConstraintTrigger_{end}_{}\" is a system trigger", key.oid);
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        let parts = below.iter().filter(|_| !self.only).filter_map(|oid| view.table(*oid));
        for part in std::iter::once(table).chain(parts) {
            let own =
                |key: &'_ Arc<ForeignKeyInfo>| part.inherited_foreign_key(table, key).map(|own| own.oid);
            for key in table
                .foreign_keys
                .iter()
                .filter_map(own)
                .chain(referring.iter().map(|key| key.oid))
                .collect::<Vec<_>>()
            {
                self.db.catalog.set_foreign_key_state(self.txn, key, part.oid, state).await?;
            }
        }
        Ok(())
    }
}
