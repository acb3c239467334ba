//! The slot that keeps a database's changes until the other side has confirmed them.

use sextant_client::quote_literal;

use crate::check::CheckReport;
use crate::error::{Result, refused};
use crate::options::Progress;
use crate::server::Server;

/// The random digits at the end of a slot's name. They fit behind the longest name of a migration.
const SUFFIX_DIGITS: usize = 5;

impl Server {
    /// Returns a name that the subscription of an abandoned target does not know. It would consume the slot's changes.
    pub(crate) async fn new_slot_name(&mut self) -> Result<String> {
        let suffix = self.row(&format!("SELECT left(gen_random_uuid()::text, {SUFFIX_DIGITS})")).await?;
        Ok(format!("{}_{}", self.replication_name(), suffix.text(0)))
    }

    /// Returns the clauses that select this database's slot. The slot of an earlier release has no suffix.
    pub(crate) fn own_slot(&self) -> String {
        format!(
            "FROM pg_replication_slots WHERE slot_name::text ~ '^{}(_[0-9a-f]{{{SUFFIX_DIGITS}}})?$' AND database = current_database()",
            self.replication_name()
        )
    }

    pub(crate) async fn slot_name(&mut self) -> Result<Option<String>> {
        Ok(self.column(&format!("SELECT slot_name {}", self.own_slot())).await?.pop())
    }

    pub(crate) async fn has_slot(&mut self) -> Result<bool> {
        Ok(self.slot_name().await?.is_some())
    }

    /// Returns the name of the slot that a subscription of this database reads.
    pub(crate) async fn subscribed_slot(&mut self, subscription: &str) -> Result<String> {
        let sql = format!(
            "SELECT subslotname FROM pg_subscription s JOIN pg_database d ON d.oid = s.subdbid
             WHERE d.datname = current_database() AND subname = '{subscription}'"
        );
        Ok(self.row(&sql).await?.text(0).to_owned())
    }

    pub(crate) async fn check_slot_name(&mut self, report: &mut CheckReport) -> Result<()> {
        if let Some(name) = self.slot_name().await? {
            let problem = "another migration of this database has it. Finish or cancel that one";
            report.add(true, "slot", format!("slot {name}"), problem);
        }
        Ok(())
    }

    /// Creates the slot, which in PostgreSQL waits for the open transactions of all databases.
    pub(crate) async fn ensure_slot(&mut self, name: &str, progress: &mut dyn Progress) -> Result<()> {
        if self.has_slot().await? {
            return Ok(());
        }
        let side = self.side();
        let sql = format!("SELECT pg_create_logical_replication_slot({}, 'pgoutput')", quote_literal(name));
        progress.report(&format!("creating a slot in {side}, which waits for the open transactions to end"));
        self.run_watched(&sql, |blockers| {
            progress.report(&format!("creating a slot in {side}, which waits for {blockers}"))
        })
        .await
    }

    /// Commits a marker, and returns a position of the log that is behind all earlier commits.
    pub(crate) async fn mark_log(&mut self) -> Result<String> {
        self.query("SELECT pg_logical_emit_message(true, 'sextant_migrate', 'marker'::text)").await?;
        Ok(self.row("SELECT pg_current_wal_lsn()").await?.text(0).to_owned())
    }

    /// Fails if the slot is gone or lost.
    pub(crate) async fn require_slot(&mut self) -> Result<()> {
        self.unconfirmed_bytes("0/0").await.map(drop)
    }

    /// Returns how many bytes of log before `position` the subscriber has not confirmed.
    pub(crate) async fn unconfirmed_bytes(&mut self, position: &str) -> Result<u64> {
        let position = quote_literal(position);
        let sql = format!(
            "SELECT ({position}::pg_lsn - confirmed_flush_lsn)::int8, wal_status = 'lost' {}",
            self.own_slot()
        );
        let cause = match self.query(&sql).await?.first().map(|row| (row.text(0).parse::<i64>(), row.flag(1)))
        {
            Some((_, true)) => {
                "has given up the slot of the migration, which exceeded a limit such as max_slot_wal_keep_size"
            }
            Some((Ok(bytes), _)) => return Ok(bytes.try_into().unwrap_or(0)),
            _ => "no longer has the slot of the migration",
        };
        refused(format!(
            "the source {cause}, so changes are missing. Run `sextant migrate cancel`, and start again with an empty target"
        ))
    }
}
