//! Runs ALTER SYSTEM and the stored part of `pg_reload_conf()`, each in a transaction of its own.

use sextant_tables::txn::{Isolation, Transaction};
use sextant_values::SqlResult;

use super::OpenDatabase;
use crate::SessionContext;

impl OpenDatabase {
    fn begin_settings_change(&self, ctx: &SessionContext) -> Transaction {
        let mut txn = ctx.begin_inner(&self.txns, Isolation::ReadCommitted);
        txn.begin_statement();
        txn
    }

    /// Durably sets a setting for the whole volume, or removes it if `value` is `None`. Removes all settings
    /// if `name` is `None`. The caller checks the privileges and the value.
    pub async fn alter_system(
        &self,
        ctx: &SessionContext,
        name: Option<&str>,
        value: Option<&str>,
    ) -> SqlResult<()> {
        let mut txn = self.begin_settings_change(ctx);
        self.catalog.alter_system(&mut txn, name, value).await?;
        self.catalog.commit_ddl_step(txn).await
    }

    /// On a writer, makes the replicas load what ALTER SYSTEM has changed since the last call.
    pub async fn announce_settings_reload(&self, ctx: &SessionContext) -> SqlResult<()> {
        let view = self.catalog.view(None);
        if self.is_replica() || view.system_settings() == view.reloaded_system_settings() {
            return Ok(());
        }
        let mut txn = self.begin_settings_change(ctx);
        self.catalog.record_settings_reload(&mut txn).await?;
        self.catalog.commit_ddl_step(txn).await
    }
}
