//! Moves the writes from the source to the target. Either may be PostgreSQL, so the same step moves a database back.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use serde::Serialize;
use sextant_client::quote_literal;

use crate::error::{MigrateError, Result, refused};
use crate::migration::Migration;
use crate::options::CutoverOptions;
use crate::server::{self, OF_USER, RELATIONS};

/// The writes are stopped only once the target confirms a commit within this time.
const CLOSE_ENOUGH: Duration = Duration::from_millis(700);
/// The time that a session may need from reading the database's settings until it is listed.
const LOGIN_TIME: Duration = Duration::from_millis(50);

#[derive(Debug, Serialize)]
pub struct CutoverReport {
    /// The time for which neither database accepted writes, unless an earlier run began it.
    pub pause_s: Option<f64>,
    pub sequences: usize,
    pub has_way_back: bool,
}

#[derive(Debug, Serialize)]
pub struct Cancelled {
    pub had_subscription: bool,
}

impl Migration<'_> {
    pub(super) async fn cut_over(&mut self, cutover: &CutoverOptions) -> Result<CutoverReport> {
        let (name, back) = (self.name(), self.target.replication_name());
        let mut report = CutoverReport { pause_s: None, sequences: 0, has_way_back: false };
        let mut paused_at = None;
        match self.target.subscription(&name).await? {
            None => {
                return refused(
                    "the target does not follow the source, so either the cutover is done or the migration has not started",
                );
            }
            Some(true) => {
                self.prepare_cutover(cutover).await?;
                paused_at = Some(Instant::now());
                match self.stop_writes(cutover.timeout).await {
                    Ok(sequences) => report.sequences = sequences,
                    Err(error) => return self.resume_writes(error).await,
                }
                self.target.query(&format!("ALTER SUBSCRIPTION {name} DISABLE")).await?;
            }
            // An earlier run got this far if it has left its note.
            Some(false) if self.has_noted_cutover().await? => {}
            Some(false) => {
                return refused(format!(
                    "the subscription {name} is disabled, so the target may lack changes. Enable it first"
                ));
            }
        }
        report.has_way_back = self.source.subscription(&back).await?.is_some();
        if report.has_way_back {
            self.target.ensure_slot().await?;
        }
        self.target.set_read_only(false).await?;
        report.pause_s = paused_at.map(|at| at.elapsed().as_secs_f64());
        if report.has_way_back {
            self.source.query(&format!("ALTER SUBSCRIPTION {back} ENABLE")).await?;
        }
        self.remove_replication().await.map(|_| report)
    }

    /// Does all that can be done while the source accepts writes.
    async fn prepare_cutover(&mut self, cutover: &CutoverOptions) -> Result<()> {
        let (name, back, subscribed) =
            (self.name(), self.target.replication_name(), self.subscribed_tables().await?);
        let sql = format!(
            "SELECT name, pg_partition_root(name::regclass)::text
             FROM (SELECT format('%I.%I', schemaname, tablename) AS name FROM pg_publication_tables WHERE pubname = '{name}') published"
        );
        let published = self.source.query(&sql).await?;
        let copied: BTreeSet<&str> =
            subscribed.iter().filter(|(_, is_copied)| *is_copied).map(|(table, _)| table.as_str()).collect();
        if let Some(table) = published
            .iter()
            .find(|row| !copied.contains(row.text(0)) && !copied.contains(row.text(1)))
            .map(|row| row.text(0))
        {
            return refused(format!(
                "the table {table} has not been copied. Run `sextant migrate start`, after creating the table if the target lacks it"
            ));
        }
        let columns = format!(
            "SELECT format('%I.%I.%I', n.nspname, c.relname, a.attname) FROM {RELATIONS} JOIN pg_attribute a ON a.attrelid = c.oid
             WHERE {OF_USER} AND c.relkind = 'r' AND c.relpersistence = 'p' AND a.attnum > 0 AND NOT a.attisdropped"
        );
        let in_target: BTreeSet<String> = self.target.column(&columns).await?.into_iter().collect();
        if let Some(column) =
            self.source.column(&columns).await?.iter().find(|column| !in_target.contains(*column))
        {
            return refused(format!(
                "the target lacks the column {column}. Add it there, and run `sextant migrate verify`"
            ));
        }
        if cutover.way_back && self.source.subscription(&back).await?.is_none() {
            if let Some(table) = self.target.tables_without_identity().await?.first() {
                return refused(format!(
                    "the table {table} has no replica identity in the target, which the way back needs"
                ));
            }
            if let Some((table, problem)) = self.source.table_with_incomparable_rows().await? {
                return refused(format!(
                    "the source could not find the rows of {table} on the way back: {problem}. Give the table a primary key on both sides"
                ));
            }
            let reached = cutover
                .target_url
                .as_deref()
                .map_or_else(|| Ok(self.target.options.clone()), |url| server::parse("--target-url", url))?;
            self.target.ensure_publications().await?;
            let (connection, options) = (
                quote_literal(&reached.to_connection_string()),
                "enabled = false, create_slot = false, copy_data = false",
            );
            self.source
                .query(&format!(
                    "CREATE SUBSCRIPTION {back} CONNECTION {connection} PUBLICATION {} WITH ({options})",
                    self.target.publications()
                ))
                .await?;
        }
        let (started, limit) = (Instant::now(), cutover.timeout);
        while self.catch_up(Some(limit)).await? > CLOSE_ENOUGH && started.elapsed() < limit {}
        Ok(())
    }

    /// Makes the source read-only, and the target equal to it. Returns the number of sequences.
    async fn stop_writes(&mut self, limit: Duration) -> Result<usize> {
        self.source.set_read_only(true).await?;
        self.end_sessions(limit).await?;
        tokio::time::sleep(LOGIN_TIME).await;
        self.end_sessions(limit).await?;
        if self
            .source
            .is_true("EXISTS (SELECT FROM pg_prepared_xacts WHERE database = current_database())")
            .await?
        {
            return refused("the source has a prepared transaction, whose commit would be lost");
        }
        self.catch_up(Some(limit)).await?;
        let sequences = self.copy_sequences().await?;
        self.target
            .query(&format!("COMMENT ON SUBSCRIPTION {} IS 'cut over'", self.name()))
            .await
            .map(|_| sequences)
    }

    async fn has_noted_cutover(&mut self) -> Result<bool> {
        let note =
            format!("obj_description(oid, 'pg_subscription') = 'cut over' AND subname = '{}'", self.name());
        self.target.is_true(&format!("EXISTS (SELECT FROM pg_subscription WHERE {note})")).await
    }

    /// Undoes `stop_writes` after it has failed with `error`.
    async fn resume_writes(&mut self, error: MigrateError) -> Result<CutoverReport> {
        let resumed = async {
            self.source.set_read_only(false).await?;
            // The sessions that connected meanwhile would stay read-only.
            self.end_sessions(Duration::from_secs(5)).await
        };
        match resumed.await {
            Ok(()) => {
                refused(format!("{error}. The source accepts writes again, and the target still follows it"))
            }
            Err(_) => refused(format!(
                "{error}. The source may still be read-only: run this again, or `sextant migrate cancel`"
            )),
        }
    }

    /// Ends the source's client sessions, and waits until they are gone.
    async fn end_sessions(&mut self, limit: Duration) -> Result<()> {
        let terminate = "SELECT pid, pg_terminate_backend(pid) FROM pg_stat_activity
            WHERE datname = current_database() AND pid <> pg_backend_pid() AND backend_type = 'client backend'
            AND pid NOT IN (SELECT active_pid FROM pg_replication_slots WHERE active_pid IS NOT NULL)";
        let (started, pids) = (Instant::now(), self.source.column(terminate).await?.join(", "));
        while !pids.is_empty()
            && self
                .source
                .is_true(&format!("EXISTS (SELECT FROM pg_stat_activity WHERE pid IN ({pids}))"))
                .await?
        {
            if started.elapsed() > limit {
                return refused(format!("some of the source's sessions {pids} do not end"));
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        Ok(())
    }

    async fn copy_sequences(&mut self) -> Result<usize> {
        let names = self.source.column(&format!("SELECT format('%I.%I', n.nspname, c.relname) FROM {RELATIONS} WHERE {OF_USER} AND c.relkind = 'S'")).await?;
        let states = self
            .source
            .query(
                &names
                    .iter()
                    .map(|name| format!("SELECT last_value, is_called FROM {name};"))
                    .collect::<String>(),
            )
            .await?;
        let set = names.iter().zip(&states).map(|(name, state)| {
            format!(
                "SELECT setval({}, {}, {});",
                quote_literal(name),
                quote_literal(state.text(0)),
                state.flag(1)
            )
        });
        self.target.query(&set.collect::<String>()).await.map(|rows| rows.len())
    }

    /// Drops the subscription, the slot and the publication. Returns whether there was a subscription.
    async fn remove_replication(&mut self) -> Result<bool> {
        let name = self.name();
        let had_subscription = self.target.subscription(&name).await?.is_some();
        if had_subscription {
            // The slot is dropped from here, which works even if the target cannot reach the source.
            self.target
                .query(&format!(
                    "ALTER SUBSCRIPTION {name} DISABLE; ALTER SUBSCRIPTION {name} SET (slot_name = NONE)"
                ))
                .await?;
        }
        let (started, is_active) = (
            Instant::now(),
            format!("EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = '{name}' AND active)"),
        );
        while started.elapsed() < Duration::from_secs(10) && self.source.is_true(&is_active).await? {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        self.source.query(&format!("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '{name}'")).await?;
        self.source.query(&format!("DROP PUBLICATION IF EXISTS {}", self.source.publications())).await?;
        self.target.query(&format!("DROP SUBSCRIPTION IF EXISTS {name}")).await.map(|_| had_subscription)
    }

    pub(super) async fn cancel(&mut self) -> Result<Cancelled> {
        let is_writable =
            "NOT EXISTS (SELECT FROM pg_db_role_setting s JOIN pg_database d ON d.oid = s.setdatabase
            WHERE d.datname = current_database() AND 'default_transaction_read_only=on' = ANY (s.setconfig))";
        if self.target.is_true(is_writable).await? && !self.source.is_true(is_writable).await? {
            return refused(
                "the writes have moved to the target. To end the way back, exchange --from and --to",
            );
        }
        let name = self.name();
        if self.target.subscription(&name).await? == Some(true) && !self.source.has_publication().await? {
            return refused(format!(
                "the source has no publication {name}, so the target may follow another server. Correct --from, or disable the subscription {name} first"
            ));
        }
        let had_subscription = self.remove_replication().await?;
        // An interrupted cutover may have prepared the way back.
        std::mem::swap(&mut self.source, &mut self.target);
        if had_subscription {
            self.remove_replication().await?;
        }
        self.target.set_read_only(false).await.map(|()| Cancelled { had_subscription })
    }
}
