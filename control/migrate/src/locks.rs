//! The lock that admits one command at a time, and DDL that does not hold up the application.

use std::time::{Duration, Instant};

use sextant_client::{ClientError, ConnectionMode};

use crate::error::{MigrateError, Result, refused};
use crate::server::Server;

/// The two keys of the advisory lock: "sext" and "migr" in ASCII.
const COMMAND_LOCK: (u32, u32) = (0x7365_7874, 0x6d69_6772);
/// The time in which a server ends the session of a killed command.
const COMMAND_PATIENCE: Duration = Duration::from_secs(10);
const COMMAND_POLL: Duration = Duration::from_millis(20);
/// Limits the wait for a lock. It ends before a statement that queues behind it looks for a deadlock.
const SHORT_LOCKS: &str = "SELECT set_config('lock_timeout', least(300, setting::int / 3 + 1)::text, true)
    FROM pg_settings WHERE name = 'deadlock_timeout'";
/// Autovacuum gives up a table only for a session that has waited for `deadlock_timeout`. Readers and writers do not
/// queue behind a session that waits for the same lock as autovacuum has.
const PATIENT_LOCKS: &str =
    "SELECT set_config('lock_timeout', (least(setting::int, 60000) + 2000)::text, true)
    FROM pg_settings WHERE name = 'deadlock_timeout'";
const TABLES_PER_BATCH: usize = 50;
/// The time that the application has to itself between two attempts. It grows while they fail.
const RETRY_PAUSE: Duration = Duration::from_millis(300);
const LOCK_PATIENCE: Duration = Duration::from_secs(30);

/// Returns a query for the process that holds the command lock.
fn command_lock_holder() -> String {
    let (class, object) = COMMAND_LOCK;
    format!(
        "SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND granted AND classid = {class} AND objid = {object} AND objsubid = 2
         AND database = (SELECT oid FROM pg_database WHERE datname = current_database())"
    )
}

fn is_lock_conflict(error: &MigrateError) -> bool {
    error.has_code("55P03") || error.has_code("40P01")
}

fn is_gone(error: &MigrateError) -> bool {
    error.has_code("42P01") || error.has_code("3F000")
}

impl Server {
    /// Takes the command lock until the session ends.
    pub(crate) async fn lock_out_other_commands(&mut self) -> Result<()> {
        let (started, (class, object)) = (Instant::now(), COMMAND_LOCK);
        while !self.is_true(&format!("pg_try_advisory_lock({class}, {object})")).await? {
            if started.elapsed() > COMMAND_PATIENCE {
                let holder = self.column(&command_lock_holder()).await?.concat();
                return refused(format!(
                    "{}: another `sextant migrate` command is using this database, or --from and --to are the same. \
                     If that command was killed, end its session with pg_terminate_backend({holder})",
                    self.side()
                ));
            }
            tokio::time::sleep(COMMAND_POLL).await;
        }
        Ok(())
    }

    /// Replaces the command's connection, whatever state it is in. On return, the old session has ended.
    pub(crate) async fn reconnect(&mut self) -> Result<()> {
        let old = self.process_id();
        *self = self.again(ConnectionMode::Sql).await?;
        let holder = command_lock_holder();
        self.query(&format!("SELECT pg_terminate_backend(pid) FROM ({holder} AND pid = {old}) holder"))
            .await?;
        self.lock_out_other_commands().await
    }

    /// Runs statements in a transaction of their own, which gives way to the application and tries again.
    pub(crate) async fn run_with_short_locks(&mut self, sql: &str) -> Result<()> {
        self.run_until_locked("", sql).await
    }

    /// Runs the statements for each table, followed by `epilogue` in each transaction. Tables whose locks are free are
    /// changed in batches, and the others one at a time. A table that no longer exists is skipped.
    pub(crate) async fn alter_tables(&mut self, changes: &[(String, String)], epilogue: &str) -> Result<()> {
        for batch in changes.chunks(TABLES_PER_BATCH) {
            let all: String = batch.iter().flat_map(|(_, sql)| [sql.as_str(), "; "]).collect();
            match self.query(&format!("SET LOCAL lock_timeout = 2; {all}{epilogue}")).await {
                Ok(_) => continue,
                Err(error) if is_lock_conflict(&error) || is_gone(&error) => {}
                Err(error) => return Err(error),
            }
            for (table, sql) in batch {
                let first =
                    format!("{PATIENT_LOCKS}; LOCK TABLE ONLY {table} IN SHARE UPDATE EXCLUSIVE MODE;");
                match self.run_until_locked(&first, &format!("{sql}; {epilogue}")).await {
                    Err(error) if is_gone(&error) => {}
                    outcome => outcome?,
                }
            }
        }
        Ok(())
    }

    async fn run_until_locked(&mut self, first: &str, sql: &str) -> Result<()> {
        let (started, limited) = (Instant::now(), format!("{first} {SHORT_LOCKS}; {sql}"));
        while started.elapsed() < LOCK_PATIENCE {
            match self.query(&limited).await {
                Err(error) if is_lock_conflict(&error) => {
                    tokio::time::sleep(RETRY_PAUSE + started.elapsed() / 4).await
                }
                outcome => return outcome.map(drop),
            }
        }
        let mut blockers = "another session".to_owned();
        match self.run_watched(&limited, |found| found.clone_into(&mut blockers)).await {
            Err(error) if is_lock_conflict(&error) => refused(format!(
                "{}: for {} s, {blockers} has held a lock that `{sql:.120}` needs. Run this again when that transaction has ended",
                self.side(),
                LOCK_PATIENCE.as_secs()
            )),
            outcome => outcome,
        }
    }

    /// Runs statements, and tells `waits_for` from time to time whose locks they wait for.
    pub(crate) async fn run_watched(&mut self, sql: &str, mut waits_for: impl FnMut(&str)) -> Result<()> {
        let blockers = format!(
            "SELECT DISTINCT CASE b.pid WHEN 0 THEN 'a prepared transaction'
                 ELSE format('process %s (%s)', b.pid, concat_ws(', ', 'user ' || a.usename, 'database ' || a.datname, nullif(a.application_name, ''))) END
             FROM unnest(pg_blocking_pids({})) b (pid) LEFT JOIN pg_stat_activity a ON a.pid = b.pid",
            self.process_id()
        );
        let mut watcher = self.again(ConnectionMode::Sql).await?;
        let (mut running, mut pause) = (std::pin::pin!(self.query(sql)), Duration::from_millis(50));
        let outcome = loop {
            if let Ok(outcome) = tokio::time::timeout(pause, &mut running).await {
                break outcome;
            }
            // A failure to watch is no reason to give up the statements.
            let found = watcher.column(&blockers).await.unwrap_or_default();
            if !found.is_empty() {
                waits_for(&found.join(" and "));
            }
            pause = (2 * pause).min(Duration::from_secs(1));
        };
        watcher.close().await;
        outcome.map(drop)
    }

    /// Tries statements in a transaction of their own that is rolled back. Returns the server's refusal, if any.
    /// The servers check privileges before most locks, so a lock that is not granted at once is no refusal.
    pub(crate) async fn try_rolled_back(&mut self, sql: &str) -> Result<Option<String>> {
        self.query(&format!("BEGIN; {SHORT_LOCKS}")).await?;
        let refusal = match self.query(sql).await {
            Ok(_) => None,
            Err(error) if is_lock_conflict(&error) => None,
            Err(MigrateError::Server { error: ClientError::Server(error), .. }) => Some(error.to_string()),
            Err(error) => return Err(error),
        };
        self.query("ROLLBACK").await.map(|_| refusal)
    }
}
