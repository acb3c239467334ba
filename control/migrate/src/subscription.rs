//! Waits for the target's subscription.

use std::time::{Duration, Instant};

use sextant_node::units::bytes;

use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::server::{NAME, OF_USER, RELATIONS};

const POLL: Duration = Duration::from_millis(20);
/// The time for which Sextant's subscription may fail before a command stops waiting for it.
const FAILURE_PATIENCE: Duration = Duration::from_secs(15);
/// The same limit for PostgreSQL, which only counts the failures, and tries every 5 s.
const FAILURES_MAX: u64 = 3;
/// The target counts as following if it confirms a commit within this time.
const FOLLOWING: Duration = Duration::from_millis(700);
/// With less log than this to apply, a round's time is that of the hosts and the network.
const SMALL_BACKLOG_BYTES: u64 = 4 << 20;

/// What a wait has seen of the subscription's failures.
#[derive(Default)]
struct Failures {
    since: Option<Instant>,
    first_count: Option<u64>,
}

impl Migration<'_> {
    /// Returns the subscription's tables, each with whether it has been copied.
    pub(crate) async fn subscribed_tables(&mut self) -> Result<Vec<(String, bool)>> {
        let sql = format!(
            "SELECT {NAME}, r.srsubstate IN ('r', 's') FROM {RELATIONS}
             JOIN pg_subscription_rel r ON r.srrelid = c.oid JOIN pg_subscription s ON s.oid = r.srsubid WHERE {OF_USER} AND s.subname = '{}'",
            self.name()
        );
        Ok(self.target.query(&sql).await?.iter().map(|row| (row.text(0).to_owned(), row.flag(1))).collect())
    }

    pub(crate) async fn require_enabled_subscription(&mut self) -> Result<()> {
        let name = self.name();
        match self.target.subscription(&name).await? {
            Some(true) => Ok(()),
            Some(false) => refused(format!(
                "the subscription {name} is disabled. Finish an interrupted cutover, or enable it"
            )),
            None => refused(format!(
                "the target no longer has the subscription {name}. Run `sextant migrate cancel`"
            )),
        }
    }

    /// Fails if the subscription has stopped, or has been failing for too long.
    async fn watch_for_errors(&mut self, seen: &mut Failures) -> Result<()> {
        self.require_enabled_subscription().await?;
        let (name, mut lasting) = (self.name(), None);
        if self.target.is_sextant().await? {
            let sql = format!(
                "SELECT last_error FROM sextant_subscriptions WHERE subname = '{name}' AND state = 'failing'"
            );
            let error = self.target.column(&sql).await?.pop();
            seen.since = error.as_ref().map(|_| seen.since.unwrap_or_else(Instant::now));
            lasting = error.filter(|_| seen.since.is_some_and(|since| since.elapsed() > FAILURE_PATIENCE));
        } else if self.target.major_version() >= 15 {
            let sql = format!(
                "SELECT sum(apply_error_count + sync_error_count) FROM pg_stat_subscription_stats WHERE subname = '{name}'"
            );
            let count: u64 = self.target.row(&sql).await?.text(0).parse().unwrap_or_default();
            let is_failing = count > *seen.first_count.get_or_insert(count) + FAILURES_MAX;
            lasting = is_failing.then(|| "the target's log has the error".to_owned());
        }
        lasting.map_or(Ok(()), |error| {
            refused(format!(
                "the subscription fails and keeps trying; remove the cause and run this again: {} \
                 (Skipping a transaction loses its rows. If old changes no longer fit a table, run ALTER PUBLICATION {name} \
                 DROP TABLE for it in the source, and `sextant migrate start` copies it again.)",
                error.replace('\n', "; ")
            ))
        })
    }

    pub(crate) async fn wait_for_copy(&mut self) -> Result<()> {
        let (name, mut failures) = (self.name(), Failures::default());
        let counts = match self.target.is_sextant().await? {
            true => "tables, tables_copied, rows_being_copied FROM sextant_subscriptions",
            false => {
                "count(*), count(*) FILTER (WHERE srsubstate IN ('r', 's')) FROM pg_subscription_rel JOIN pg_subscription s ON s.oid = srsubid"
            }
        };
        loop {
            let row = self.target.row(&format!("SELECT {counts} WHERE subname = '{name}'")).await?;
            if row.text(0) == row.text(1) {
                return Ok(());
            }
            let rows =
                row.get(2).map(|rows| format!(", and {rows} rows of the current ones")).unwrap_or_default();
            self.progress.report(&format!("copied {} of {} tables{rows}", row.text(1), row.text(0)));
            self.source.require_slot().await?;
            self.watch_for_errors(&mut failures).await?;
            tokio::time::sleep(10 * POLL).await;
        }
    }

    /// Catches up once, and returns whether another round would bring the target no closer. `last_round` keeps the time
    /// of the round before.
    pub(crate) async fn comes_close(
        &mut self,
        last_round: &mut Option<Duration>,
        limit: Option<Duration>,
    ) -> Result<bool> {
        let position = self.source.row("SELECT pg_current_wal_lsn()").await?;
        let backlog = self.source.unconfirmed_bytes(position.text(0)).await?;
        let round = self.catch_up(limit).await?;
        let has_settled = last_round.replace(round).is_some_and(|last| round >= last);
        Ok(round <= FOLLOWING || (has_settled && backlog < SMALL_BACKLOG_BYTES))
    }

    /// Waits until the target has confirmed all commits so far, and returns how long that took.
    pub(crate) async fn catch_up(&mut self, limit: Option<Duration>) -> Result<Duration> {
        let (started, position) = (Instant::now(), self.source.mark_log().await?);
        self.catch_up_to(&position, limit).await.map(|()| started.elapsed())
    }

    /// Waits until the target has confirmed the source's log up to `position`.
    pub(crate) async fn catch_up_to(&mut self, position: &str, limit: Option<Duration>) -> Result<()> {
        let (started, mut failures) = (Instant::now(), Failures::default());
        loop {
            let behind = self.source.unconfirmed_bytes(position).await?;
            if behind == 0 {
                return Ok(());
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
                self.watch_for_errors(&mut failures).await?;
            }
            tokio::time::sleep(POLL).await;
        }
    }
}
