//! Creates the schema and the subscription in the target, and follows its copy.

use std::time::{Duration, Instant};

use serde::Serialize;
use sextant_client::quote_literal;
use sextant_node::units::bytes;

use crate::check::CheckReport;
use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::options::StartOptions;
use crate::server::{self, OF_USER, RELATIONS};

const POLL: Duration = Duration::from_millis(20);
/// The time for which the subscription may fail before a command stops waiting for it.
const FAILURE_PATIENCE: Duration = Duration::from_secs(15);
/// The target counts as following if it confirms a commit within this time.
const FOLLOWING: Duration = Duration::from_secs(1);

#[derive(Debug, Serialize)]
pub struct StartReport {
    #[serde(flatten)]
    pub check: CheckReport,
    /// The number of copied tables, once the target follows the source.
    pub tables: Option<usize>,
}

impl Migration<'_> {
    pub(super) async fn start(&mut self, start: &StartOptions) -> Result<StartReport> {
        let (name, mut report) = (self.name(), CheckReport { is_ready: true, findings: Vec::new() });
        if self.target.subscription(&name).await?.is_none() {
            report = self.create_schema(start).await?;
            if !report.is_ready {
                return Ok(StartReport { check: report, tables: None });
            }
        }
        // A subscription without tables has copied nothing that a new slot would be too late for.
        if self.subscribed_tables().await?.is_empty() {
            self.source.ensure_publications().await?;
            self.progress.report("waiting for the source's open transactions to end");
            self.source.ensure_slot().await?;
            self.target.query(&format!("ALTER SUBSCRIPTION {name} ENABLE")).await?;
        }
        if self.target.subscription(&name).await? == Some(false) {
            return refused(format!(
                "the subscription {name} is disabled. Finish an interrupted cutover, or enable it"
            ));
        }
        self.target.query(&format!("ALTER SUBSCRIPTION {name} REFRESH PUBLICATION")).await?;
        self.wait_for_copy().await?;
        self.fill_materialized_views(&mut report).await?;
        while self.catch_up(None).await? > FOLLOWING {}
        Ok(StartReport { check: report, tables: Some(self.subscribed_tables().await?.len()) })
    }

    /// Creates the roles, the schema and the disabled subscription in one transaction, unless the check finds an obstacle.
    async fn create_schema(&mut self, start: &StartOptions) -> Result<CheckReport> {
        let (report, definitions) = self.check(start).await?;
        if !report.is_ready {
            return Ok(report);
        }
        let reached = start
            .source_url
            .as_deref()
            .map_or_else(|| Ok(self.source.options.clone()), |url| server::parse("--source-url", url))?;
        let identities: Vec<String> = self
            .source
            .tables_without_identity()
            .await?
            .iter()
            .map(|table| format!("ALTER TABLE ONLY {table} REPLICA IDENTITY FULL"))
            .collect();
        for sql in &identities {
            // The application's statements would queue behind a lock that waits for long.
            self.source.query(&format!("SET LOCAL lock_timeout = '5s'; {sql}")).await?;
        }
        self.begin_schema().await?;
        for (object, sql) in definitions
            .iter()
            .map(|one| (one.object.as_str(), &one.sql))
            .chain(identities.iter().map(|sql| ("replica identities", sql)))
        {
            self.progress.report(&format!("creating {object}"));
            self.target.query(sql).await?;
        }
        let (name, connection) = (self.name(), quote_literal(&reached.to_connection_string()));
        self.target
            .query(&format!(
                "CREATE SUBSCRIPTION {name} CONNECTION {connection} PUBLICATION {} WITH (connect = false)",
                self.source.publications()
            ))
            .await?;
        self.target.set_read_only(true).await?;
        self.target.query("COMMIT").await.map(|_| report)
    }

    /// Returns the subscription's tables, each with whether it has been copied.
    pub(super) async fn subscribed_tables(&mut self) -> Result<Vec<(String, bool)>> {
        let sql = format!(
            "SELECT format('%I.%I', n.nspname, c.relname), r.srsubstate = 'r' FROM {RELATIONS}
             JOIN pg_subscription_rel r ON r.srrelid = c.oid JOIN pg_subscription s ON s.oid = r.srsubid WHERE s.subname = '{}'",
            self.name()
        );
        Ok(self.target.query(&sql).await?.iter().map(|row| (row.text(0).to_owned(), row.flag(1))).collect())
    }

    /// Fails if the subscription of a Sextant target has had an error ever since `failing_since`, for too long.
    async fn watch_for_errors(&mut self, failing_since: &mut Option<Instant>) -> Result<()> {
        let errors = self
            .target
            .column(&format!(
                "SELECT last_error FROM sextant_subscriptions WHERE subname = '{}' AND state = 'failing'",
                self.name()
            ))
            .await?;
        match errors.first() {
            None => *failing_since = None,
            Some(error) if failing_since.get_or_insert_with(Instant::now).elapsed() > FAILURE_PATIENCE => {
                return refused(format!(
                    "the subscription fails and keeps trying; remove the cause and run this again: {}",
                    error.replace('\n', "; ")
                ));
            }
            Some(_) => {}
        }
        Ok(())
    }

    async fn wait_for_copy(&mut self) -> Result<()> {
        let (sql, mut failing_since) = (
            format!(
                "SELECT tables, tables_copied, rows_being_copied FROM sextant_subscriptions WHERE subname = '{}'",
                self.name()
            ),
            None,
        );
        loop {
            let row = self.target.row(&sql).await?;
            if row.text(0) == row.text(1) {
                return Ok(());
            }
            self.progress.report(&format!(
                "copied {} of {} tables, and {} rows of the current ones",
                row.text(1),
                row.text(0),
                row.text(2)
            ));
            self.watch_for_errors(&mut failing_since).await?;
            tokio::time::sleep(10 * POLL).await;
        }
    }

    /// Refreshes the materialized views that have rows in the source but not yet in the target.
    async fn fill_materialized_views(&mut self, report: &mut CheckReport) -> Result<()> {
        let views = |is_populated| {
            format!(
                "SELECT format('%I.%I', n.nspname, c.relname) FROM {RELATIONS} WHERE {OF_USER} AND c.relkind = 'm' AND c.relispopulated = {is_populated} ORDER BY c.oid"
            )
        };
        let populated = self.source.column(&views(true)).await?;
        for view in
            self.target.column(&views(false)).await?.into_iter().filter(|view| populated.contains(view))
        {
            self.progress.report(&format!("refreshing {view}"));
            self.target.query("BEGIN; SET LOCAL search_path TO DEFAULT").await?;
            let refreshed = self.target.attempt(&format!("REFRESH MATERIALIZED VIEW {view}")).await?;
            self.target.query("COMMIT").await?;
            let state = refreshed.map_or_else(
                |problem| format!("it is empty: {problem}"),
                |_| "it has the rows of this moment".to_owned(),
            );
            report.add(
                false,
                "materialized_view",
                format!("MATERIALIZED VIEW {view}"),
                format!("{state}. Refresh it after the cutover"),
            );
        }
        Ok(())
    }

    /// Waits until the target has confirmed all commits so far, and returns how long that took.
    pub(super) async fn catch_up(&mut self, limit: Option<Duration>) -> Result<Duration> {
        let (started, position, mut failing_since) = (Instant::now(), self.source.mark_log().await?, None);
        let is_sextant = self.target.is_sextant().await?;
        loop {
            let behind = self.source.unconfirmed_bytes(&position).await?;
            if behind == 0 {
                return Ok(started.elapsed());
            }
            if let Some(limit) = limit.filter(|limit| started.elapsed() > *limit) {
                return refused(format!(
                    "the target has not caught up within {} s, and is {} behind",
                    limit.as_secs(),
                    bytes(behind)
                ));
            }
            if started.elapsed() > FOLLOWING {
                self.progress.report(&format!("the target is {} of log behind", bytes(behind)));
                tokio::time::sleep(5 * POLL).await;
                if is_sextant {
                    self.watch_for_errors(&mut failing_since).await?;
                }
            }
            tokio::time::sleep(POLL).await;
        }
    }
}
