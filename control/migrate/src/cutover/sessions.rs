//! Ends sessions, and proves that no writer is left. The proof rests on locks, which every user can see, because a user
//! may be unable to see or end some sessions.

use std::collections::BTreeSet;
use std::time::Duration;

use sextant_client::quote_literal;

use super::POLL;
use crate::error::Result;
use crate::server::Server;

/// The time that a session may need from reading the database's settings until it is listed.
const LOGIN_TIME: Duration = Duration::from_millis(50);
/// The note with the time before which sessions began read-only, until they are ended.
const READ_ONLY_UNTIL: &str = "cutover.read_only_until";

/// Selects the transactions that have written, or that may be past a table's trigger, each with a description.
const WRITERS: &str = "SELECT DISTINCT l.virtualtransaction, format('the transaction of process %s (user %s)', l.pid, a.usename)
    FROM pg_locks l JOIN pg_stat_activity a ON a.pid = l.pid
    WHERE a.datname = current_database() AND a.usesysid IS NOT NULL AND l.pid <> pg_backend_pid()
    AND l.locktype IN ('relation', 'transactionid')
    AND l.mode IN ('RowExclusiveLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')";
const PREPARED: &str = "SELECT transaction, format('the prepared transaction %L', gid)
    FROM pg_prepared_xacts WHERE database = current_database()";

impl Server {
    /// Ends the client sessions that have begun so far. Returns the users of those that it may not end.
    pub(super) async fn end_sessions(&mut self) -> Result<Vec<String>> {
        self.end_sessions_before("infinity").await
    }

    async fn end_sessions_before(&mut self, time: &str) -> Result<Vec<String>> {
        let until = self.row(&format!("SELECT least(now(), {})", quote_literal(time))).await?;
        // The type and the start of another user's session may be hidden.
        let block = format!(
            "DECLARE other record; spared text[] := '{{}}';
             BEGIN
                 FOR other IN SELECT pid, usename FROM pg_stat_activity a
                     WHERE datname = current_database() AND usesysid IS NOT NULL AND pid <> pg_backend_pid()
                     AND coalesce(backend_type, 'client backend') = 'client backend' AND (backend_start > {}) IS NOT TRUE
                     AND application_name NOT IN ('sextant migrate', 'pg_cron scheduler')
                     AND NOT EXISTS (SELECT FROM pg_replication_slots s WHERE s.active_pid = a.pid)
                     AND NOT EXISTS (SELECT FROM pg_stat_subscription s WHERE s.pid = a.pid)
                 LOOP
                     BEGIN
                         PERFORM pg_terminate_backend(other.pid);
                     EXCEPTION WHEN insufficient_privilege THEN spared := spared || other.usename::text;
                     END;
                 END LOOP;
                 PERFORM set_config('sextant_migrate.spared', spared::text, true);
             END",
            quote_literal(until.text(0))
        );
        let sql = format!(
            "DO {}; SELECT DISTINCT unnest(current_setting('sextant_migrate.spared')::text[]) ORDER BY 1",
            quote_literal(&block)
        );
        self.query(&sql).await?;
        tokio::time::sleep(LOGIN_TIME).await;
        self.column(&sql).await
    }

    /// Notes that the present sessions are read-only. The margin covers the commit of the open transaction.
    pub(super) async fn note_read_only_sessions(&mut self) -> Result<()> {
        let until = self.row("SELECT clock_timestamp() + interval '3 s'").await?;
        self.journal_set(READ_ONLY_UNTIL, until.text(0)).await
    }

    /// Ends the sessions that began while the database was read-only, and would stay so. Returns the users of those
    /// that it may not end.
    pub(super) async fn end_read_only_sessions(&mut self) -> Result<Vec<String>> {
        let Some(until) = self.journal_get(READ_ONLY_UNTIL).await? else { return Ok(Vec::new()) };
        let spared = self.end_sessions_before(&until).await?;
        self.journal_remove(READ_ONLY_UNTIL).await.map(|()| spared)
    }

    /// Waits until the transactions that are writing now have ended, and describes one of them in `awaited`.
    pub(super) async fn outwait_writers(&mut self, awaited: &mut String) -> Result<()> {
        self.watch_writers(&mut |open| open.clone_into(awaited)).await
    }

    /// Like [`Server::outwait_writers`], but passes the description to `on_wait` before each pause.
    pub(crate) async fn watch_writers(&mut self, on_wait: &mut dyn FnMut(&str)) -> Result<()> {
        self.outwait(WRITERS, on_wait).await?;
        // A writer may have ended by PREPARE TRANSACTION.
        self.outwait(PREPARED, on_wait).await
    }

    pub(super) async fn outwait_prepared(&mut self, awaited: &mut String) -> Result<()> {
        self.outwait(PREPARED, &mut |open| open.clone_into(awaited)).await
    }

    async fn outwait(&mut self, transactions: &str, on_wait: &mut dyn FnMut(&str)) -> Result<()> {
        let mut open = self.query(transactions).await?;
        let first: BTreeSet<String> = open.iter().map(|row| row.text(0).to_owned()).collect();
        while let Some(row) = open.iter().find(|row| first.contains(row.text(0))) {
            on_wait(&format!("{} in the source has not ended", row.text(1)));
            tokio::time::sleep(POLL).await;
            open = self.query(transactions).await?;
        }
        Ok(())
    }
}
