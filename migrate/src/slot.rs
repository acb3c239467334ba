//! The slot that keeps a database's changes until the other side has confirmed them.

use sextant_client::quote_literal;

use crate::check::CheckReport;
use crate::error::{Result, refused};
use crate::options::Progress;
use crate::server::Server;

impl Server {
    /// Returns the clauses that select this database's slot. The slot of another database can have the same name.
    pub(crate) fn own_slot(&self) -> String {
        format!(
            "FROM pg_replication_slots WHERE slot_name = '{}' AND database = current_database()",
            self.replication_name()
        )
    }

    pub(crate) async fn has_slot(&mut self) -> Result<bool> {
        self.is_true(&format!("EXISTS (SELECT {})", self.own_slot())).await
    }

    pub(crate) async fn check_slot_name(&mut self, report: &mut CheckReport) -> Result<()> {
        let name = self.replication_name();
        for database in self
            .column(&format!("SELECT database FROM pg_replication_slots WHERE slot_name = '{name}'"))
            .await?
        {
            let problem =
                format!("another migration of the database {database} has it. Finish or cancel that one");
            report.add(true, "slot", format!("slot {name}"), problem);
        }
        Ok(())
    }

    /// Creates the slot, which waits for the server's open transactions in all databases.
    pub(crate) async fn ensure_slot(&mut self, progress: &mut dyn Progress) -> Result<()> {
        if self.has_slot().await? {
            return Ok(());
        }
        let side = self.side();
        let sql =
            format!("SELECT pg_create_logical_replication_slot('{}', 'pgoutput')", self.replication_name());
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
        let (name, position) = (self.replication_name(), quote_literal(position));
        let sql = format!(
            "SELECT ({position}::pg_lsn - confirmed_flush_lsn)::int8, wal_status = 'lost' {}",
            self.own_slot()
        );
        let cause = match self.query(&sql).await?.first().map(|row| (row.text(0).parse::<i64>(), row.flag(1)))
        {
            Some((_, true)) => {
                format!("has given up the slot {name}, which exceeded a limit such as max_slot_wal_keep_size")
            }
            Some((Ok(bytes), _)) => return Ok(bytes.try_into().unwrap_or(0)),
            _ => format!("no longer has the slot {name}"),
        };
        refused(format!(
            "the source {cause}, so changes are missing. Run `sextant migrate cancel`, and start again with an empty target"
        ))
    }
}
