//! An event trigger that takes a table out of the publications when DDL leaves it without a replica identity. The server
//! would otherwise refuse the application's updates. The table's stream is then broken, so `start` copies it again.

use crate::check::CheckReport;
use crate::error::Result;
use crate::server::Server;

/// Withdraws the published tables that have no replica identity.
pub(super) const WITHDRAW: &str = "SELECT sextant_migrate.withdraw_tables()";

/// Returns the statements that create the trigger. Most DROP commands can cascade to a column of a key. DROP TABLE is
/// left out, because applications run it often, and so are the migration's own statements.
fn trigger_sql(schema: &str) -> String {
    format!(
        "CREATE OR REPLACE FUNCTION {schema}.guard() RETURNS event_trigger LANGUAGE plpgsql
         SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$ BEGIN
             IF (tg_tag IN ('ALTER TABLE', 'ALTER TYPE') OR (tg_tag LIKE 'DROP %' AND tg_tag <> 'DROP TABLE'))
                 AND current_setting('application_name') <> 'sextant migrate' THEN
                 PERFORM sextant_migrate.withdraw_tables();
             END IF;
         END $$;
         CREATE EVENT TRIGGER {schema}_guard ON ddl_command_end EXECUTE FUNCTION {schema}.guard();
         ALTER EVENT TRIGGER {schema}_guard ENABLE ALWAYS"
    )
}

impl Server {
    async fn has_guard(&mut self) -> Result<bool> {
        self.is_true("EXISTS (SELECT FROM pg_event_trigger WHERE evtname = 'sextant_migrate_guard')").await
    }

    /// Creates the function behind [`WITHDRAW`] and, if this user may, the trigger.
    pub(super) async fn install_guard(&mut self) -> Result<()> {
        self.ensure_own_schema().await?;
        let (entries, (is_identified, _)) = (self.entries(), self.identity_conditions().await?);
        self.query(&format!(
            "CREATE OR REPLACE FUNCTION sextant_migrate.withdraw_tables() RETURNS void LANGUAGE plpgsql SET jit = off AS $$
             DECLARE lost record;
             BEGIN
                 FOR lost IN SELECT e.pubname, e.prrelid::regclass::text AS name FROM ({entries}) e WHERE e.prrelid IN (
                     SELECT unnest(ARRAY[c.oid, pg_partition_root(c.oid)::oid]) FROM pg_class c
                     WHERE c.oid >= 16384 AND c.relkind = 'r' AND NOT {is_identified})
                 LOOP
                     EXECUTE format('ALTER PUBLICATION %I DROP TABLE ONLY %s', lost.pubname, lost.name);
                     RAISE WARNING 'table % has lost its replica identity, so the migration no longer replicates it', lost.name
                         USING HINT = 'Run \"sextant migrate start\" to copy it again.';
                 END LOOP;
             END $$"
        ))
        .await?;
        let trigger = trigger_sql("sextant_migrate");
        if !self.has_guard().await? && self.try_rolled_back(&trigger).await?.is_none() {
            self.query(&trigger).await?;
        }
        Ok(())
    }

    /// Drops the trigger. Its functions go with the schema, since a running command may still call them.
    pub(super) async fn remove_guard(&mut self) -> Result<()> {
        if self.has_guard().await? {
            self.query("DROP EVENT TRIGGER sextant_migrate_guard").await?;
        }
        Ok(())
    }

    pub(super) async fn check_guard(&mut self, report: &mut CheckReport) -> Result<()> {
        let trial = format!("CREATE SCHEMA sextant_migrate_trial; {}", trigger_sql("sextant_migrate_trial"));
        if self.try_rolled_back(&trial).await?.is_some() {
            let problem = "its user cannot create an event trigger. If a table's primary key is dropped during the migration, \
                           the source refuses its updates and deletions until it has a new one, or `start` runs again";
            report.add(false, "no_ddl_guard", "source", problem);
        }
        Ok(())
    }
}
