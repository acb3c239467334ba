//! Checks that the source can feed a subscription without stalling it or its own writers.

use std::time::Duration;

use sextant_client::quote_literal;

use super::CheckReport;
use crate::error::Result;
use crate::migration::Migration;
use crate::options::StartOptions;
use crate::server::{self, Server};

/// The slots and senders that a migration uses at once: one for the changes, and one for each table that is being copied.
const SLOTS_NEEDED: i64 = 5;
/// A working transaction manager finishes a prepared transaction within this time.
const PREPARED_PATIENCE: Duration = Duration::from_secs(2);

impl Migration<'_> {
    pub(super) async fn check_source(
        &mut self,
        start: &StartOptions,
        report: &mut CheckReport,
    ) -> Result<()> {
        self.source.check_configuration(report).await?;
        self.source.check_prepared_transactions(report).await?;
        if !self.source.check_replication(report).await? {
            return Ok(());
        }
        let reached = match &start.source_url {
            Some(url) => server::parse("--source-url", url)?,
            None => self.source.options.clone(),
        };
        let subscribe = format!(
            "CREATE SUBSCRIPTION sextant_migrate CONNECTION {} PUBLICATION sextant_migrate
             WITH (enabled = false, create_slot = false, slot_name = NONE, copy_data = false)",
            quote_literal(&reached.to_connection_string())
        );
        if let Some(refusal) = self.target.try_rolled_back(&subscribe).await? {
            let problem = format!(
                "the target's engine cannot subscribe to it: {refusal}. Let the engines connect, or give --source-url an address that they reach"
            );
            report.add(true, "connection", "source", problem);
        }
        Ok(())
    }
}

impl Server {
    async fn check_configuration(&mut self, report: &mut CheckReport) -> Result<()> {
        if !self.is_true("current_setting('wal_level') = 'logical'").await? {
            let remedy = "set wal_level = logical, and restart it. On RDS and Aurora, turn on rds.logical_replication instead, and on Cloud SQL cloudsql.logical_decoding";
            report.add(true, "setting", "source", remedy);
        }
        for (setting, view) in
            [("max_replication_slots", "pg_replication_slots"), ("max_wal_senders", "pg_stat_replication")]
        {
            if self
                .is_true(&format!(
                    "current_setting('{setting}')::int - (SELECT count(*) FROM {view}) < {SLOTS_NEEDED}"
                ))
                .await?
            {
                report.add(
                    true,
                    "setting",
                    "source",
                    format!("raise {setting} until {SLOTS_NEEDED} are free"),
                );
            }
        }
        if accepts_any_standby(self.row("SHOW synchronous_standby_names").await?.text(0)) {
            let problem = "synchronous_standby_names has *, so the migration would count as a standby. Commits could wait for it, \
                           or be acknowledged before a real standby has them. List the standbys by name";
            report.add(true, "setting", "source", problem);
        }
        let limits = "SELECT name, current_setting(name) FROM (VALUES ('max_slot_wal_keep_size', '-1'), ('idle_replication_slot_timeout', '0')) s (name, unlimited)
                      WHERE current_setting(name, true) <> unlimited";
        for row in self.query(limits).await? {
            let (name, value) = (row.text(0), row.text(1));
            let problem = format!(
                "{name} is {value}. If the migration's slot exceeds that, as it may during the copy, the migration must start again"
            );
            report.add(false, "setting", "source", problem);
        }
        Ok(())
    }

    /// A new slot waits for the prepared transactions of all databases.
    async fn check_prepared_transactions(&mut self, report: &mut CheckReport) -> Result<()> {
        let newest = self.row("SELECT max(prepared) FROM pg_prepared_xacts").await?;
        let Some(newest) = newest.get(0).map(quote_literal) else { return Ok(()) };
        tokio::time::sleep(PREPARED_PATIENCE).await;
        let remaining = format!(
            "SELECT quote_literal(gid), database FROM pg_prepared_xacts WHERE prepared <= {newest} ORDER BY 1"
        );
        for row in self.query(&remaining).await? {
            let (name, database) = (row.text(0), row.text(1));
            let problem = format!(
                "no slot can be created until it ends. In the database {database}, run COMMIT PREPARED or ROLLBACK PREPARED {name}"
            );
            report.add(true, "prepared_transaction", format!("TRANSACTION {name}"), problem);
        }
        Ok(())
    }
}

fn accepts_any_standby(names: &str) -> bool {
    names.split([',', '(', ')']).any(|name| matches!(name.trim(), "*" | "\"*\""))
}

#[cfg(test)]
mod tests {
    use super::accepts_any_standby;

    #[test]
    fn only_a_whole_name_is_a_wildcard() {
        assert!(["*", "ANY 1 (*)", "a, *", "2 (a, \"*\")"].into_iter().all(accepts_any_standby));
        assert!(!["", "FIRST 1 (a, b)", "\"a*\""].into_iter().any(accepts_any_standby));
    }
}
