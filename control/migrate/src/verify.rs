//! Compares both databases at one position of the source's log. The stream is held at that position only until the
//! target has taken its snapshot, so writes and replication go on during the comparison.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use serde::Serialize;
use sextant_client::{ConnectionMode, quote_literal};

use crate::carry::{BEGIN_SNAPSHOT, large_objects};
use crate::catalog::Difference;
use crate::checksum::{Contents, JOIN_EXTENSION, Table, batches, list_tables};
use crate::error::{MigrateError, Result, refused};
use crate::migration::Migration;
use crate::server::{OF_USER, RELATIONS, Server};
use crate::time_limit::{too_late, within};

/// The most snapshots with which a table is compared.
const ROUNDS_MAX: usize = 3;
/// The hold ends with its session. This also ends it if the command hangs or its host vanishes.
const HOLD_TIMEOUT: &str = "SET idle_in_transaction_session_timeout = '30s'";
const HOLD_RENEWAL: Duration = Duration::from_secs(5);
/// A wait for a transaction is reported once it has lasted this long.
const SHORT_WAIT: Duration = Duration::from_millis(500);
/// Older versions of PostgreSQL do not show that a subscription fails, so the wait for one is limited.
const POSTGRES_PATIENCE: Duration = Duration::from_secs(30);

#[derive(Debug, Serialize)]
pub struct Comparison {
    pub table: String,
    pub is_equal: bool,
    pub source: Contents,
    pub target: Contents,
}

impl Comparison {
    /// A table or partition looks empty to a snapshot from before its TRUNCATE or rewrite.
    fn may_be_outdated(&self, table: &Table) -> bool {
        let is_empty = |side: &Contents| matches!(side, Contents::Read { rows: 0, .. });
        !self.is_equal && (table.members.len() > 1 || is_empty(&self.source) || is_empty(&self.target))
    }
}

#[derive(Debug, Default, Serialize)]
pub struct VerifyReport {
    /// Whether nothing differs, apart from what is `pending` or `tolerated`.
    pub is_equal: bool,
    pub tables: Vec<Comparison>,
    /// The number of large objects that were compared.
    pub large_objects: usize,
    /// The differences other than those of `tables`.
    pub differences: Vec<Difference>,
    /// The differences in what is not replicated. The cutover removes them.
    pub pending: Vec<Difference>,
    /// The differences in the schemas that stop no cutover.
    pub tolerated: Vec<Difference>,
    /// What was not compared, and what limits the result.
    pub notes: Vec<String>,
}

fn difference(object: impl Into<String>, problem: impl Into<String>) -> Difference {
    Difference { object: object.into(), problem: problem.into() }
}

impl Migration<'_> {
    pub(super) async fn verify(&mut self) -> Result<VerifyReport> {
        let is_following = self.target.subscription(&self.name()).await? == Some(true);
        self.progress.report("comparing the schemas, roles and grants");
        let found = self.compare_schemas().await?;
        let mut report = VerifyReport {
            differences: found.blocking,
            tolerated: found.tolerated,
            ..VerifyReport::default()
        };
        if is_following {
            if self.subscribed_tables().await?.iter().any(|(_, is_copied)| !is_copied) {
                return refused("the target is still copying tables. `sextant migrate start` waits for that");
            }
            match self.require_no_cutover().await {
                Err(MigrateError::Refused(state)) => report.notes.push(format!("Note that {state}.")),
                outcome => outcome?,
            }
            match self.require_all_tables_followed().await {
                Err(MigrateError::Refused(problem)) => {
                    report.differences.push(difference("replication", problem))
                }
                outcome => outcome?,
            }
        }
        for side in [&mut self.source, &mut self.target] {
            let problem =
                format!("it was written in {} after the cutover had stopped the writes there", side.side());
            report
                .differences
                .extend(side.late_writes().await?.into_iter().map(|table| difference(table, &problem)));
        }
        match self.compare_tables(is_following, None, Duration::MAX, &mut report).await {
            // A difference in the schemas is the likely reason for a subscription that has stopped.
            Err(MigrateError::Refused(problem)) if !report.differences.is_empty() => {
                report.differences.push(difference("replication", problem));
                report.notes.push("The rows were not compared.".to_owned());
                return Ok(report);
            }
            outcome => outcome?,
        }
        self.compare_large_objects(is_following, &mut report).await?;
        self.note_limits(is_following, &mut report).await?;
        report.is_equal = report.differences.is_empty() && report.tables.iter().all(|one| one.is_equal);
        Ok(report)
    }

    /// Compares all tables, or `only` those with these names in the source. Each snapshot waits up to `patience` for
    /// the source's open transactions.
    pub(crate) async fn compare_tables(
        &mut self,
        is_following: bool,
        only: Option<&BTreeSet<&str>>,
        patience: Duration,
        report: &mut VerifyReport,
    ) -> Result<()> {
        // A table that only one side has is unreadable on the other.
        let (in_source, in_target) = list_tables(&mut self.source, &mut self.target).await?;
        let mut all: BTreeMap<String, Table> =
            in_target.into_iter().chain(in_source).map(|table| (table.scanned.clone(), table)).collect();
        all.retain(|_, table| only.is_none_or(|names| names.contains(table.name.as_str())));
        let (mut remaining, total): (Vec<Table>, _) = (all.values().cloned().collect(), all.len());
        for round in 1..=ROUNDS_MAX {
            let (mut source, tables) =
                (self.take_snapshots(is_following, patience).await?, std::mem::take(&mut remaining));
            for batch in batches(&tables) {
                self.progress.report(&format!(
                    "comparing {}, table {} of {total}",
                    batch[0].name,
                    report.tables.len() + 1
                ));
                let (there, here) = tokio::try_join!(source.contents(batch), self.target.contents(batch))?;
                for (table, (source, target)) in batch.iter().zip(there.into_iter().zip(here)) {
                    let one = Comparison {
                        table: table.name.clone(),
                        is_equal: source.matches(&target),
                        source,
                        target,
                    };
                    let is_read =
                        matches!((&one.source, &one.target), (Contents::Read { .. }, Contents::Read { .. }));
                    if is_following && table.is_unlogged && is_read && !one.is_equal {
                        report.pending.push(difference(one.table, "the rows of this unlogged table differ"));
                    } else if is_read && one.may_be_outdated(table) && round < ROUNDS_MAX {
                        remaining.push(table.clone());
                    } else {
                        report.tables.push(one);
                    }
                }
            }
            source.close().await;
            self.target.query("COMMIT").await?;
            if remaining.is_empty() {
                break;
            }
        }
        report.tables.sort_by(|a, b| a.table.cmp(&b.table));
        Ok(())
    }

    async fn compare_large_objects(&mut self, is_following: bool, report: &mut VerifyReport) -> Result<()> {
        let (source, target, mut unequal) = (&mut self.source, &mut self.target, Vec::new());
        tokio::try_join!(source.query(BEGIN_SNAPSHOT), target.query(BEGIN_SNAPSHOT))?;
        let oids = large_objects::all_oids(source, target).await?;
        for batch in oids.chunks(large_objects::BATCH_OBJECTS) {
            self.progress.report(&format!(
                "compared {} of {} large objects",
                report.large_objects,
                oids.len()
            ));
            unequal.extend(large_objects::compare(source, target, batch).await?);
            report.large_objects += batch.len();
        }
        if let Some(first) = unequal.first() {
            let list = if is_following { &mut report.pending } else { &mut report.differences };
            list.push(difference(
                "large objects",
                format!("{} of {} differ, such as {first}", unequal.len(), oids.len()),
            ));
        }
        tokio::try_join!(source.query("COMMIT"), target.query("COMMIT")).map(drop)
    }

    async fn note_limits(&mut self, is_following: bool, report: &mut VerifyReport) -> Result<()> {
        let sql = format!(
            "SELECT DISTINCT coalesce('the tables of ' || e.extname, CASE c.relkind WHEN 'S' THEN 'the values of sequences' ELSE 'the rows of materialized views' END)
             FROM {RELATIONS} {JOIN_EXTENSION} WHERE {OF_USER} AND (c.relkind IN ('S', 'm') OR c.relkind = 'r' AND e.extname IS NOT NULL) ORDER BY 1"
        );
        let left_out = self.source.column(&sql).await?.join(", ");
        if !left_out.is_empty() {
            report.notes.push(format!("Not compared: {left_out}."));
        }
        if !is_following {
            report.notes.push(
                "The target does not follow the source, so later writes to either show as differences."
                    .to_owned(),
            );
        } else if report.tables.iter().any(|one| !one.is_equal) {
            report.notes.push(format!(
                "To copy a table again, run ALTER PUBLICATION {} DROP TABLE for it in the source, and then `sextant migrate start`.",
                self.name()
            ));
        }
        Ok(())
    }

    /// Waits for the source's open writers, as a snapshot would, but while the stream still flows.
    async fn await_open_transactions(&mut self, patience: Duration) -> Result<()> {
        let (started, mut awaited) = (Instant::now(), "the source has not answered".to_owned());
        let mut on_wait = |open: &str| {
            if awaited != open && started.elapsed() > SHORT_WAIT {
                open.clone_into(&mut awaited);
                self.progress.report(&format!("waiting, because {open}"));
            }
        };
        let ended = tokio::time::timeout(patience, self.source.watch_writers(&mut on_wait)).await;
        ended.unwrap_or_else(|_| too_late(&awaited, patience))
    }

    /// Starts a transaction in the target, and one in the source on the returned connection. Both see the same commits,
    /// if the target follows the source. The side that is Sextant holds the stream meanwhile.
    async fn take_snapshots(&mut self, is_following: bool, patience: Duration) -> Result<Server> {
        let snapshot = format!("{BEGIN_SNAPSHOT}; SELECT 1");
        if !is_following {
            let mut source = self.source.again(ConnectionMode::Sql).await?;
            source.query(&snapshot).await?;
            return self.target.query(&snapshot).await.map(|_| source);
        }
        self.await_open_transactions(patience).await?;
        let is_sextant = self.target.is_sextant().await?;
        self.catch_up((!is_sextant).then_some(POSTGRES_PATIENCE)).await?;
        let (function, name, mut holder) = if is_sextant {
            ("sextant_hold_subscription", self.name(), self.target.again(ConnectionMode::Sql).await?)
        } else {
            let slot = self.source.slot_name().await?.unwrap_or_default();
            ("sextant_hold_slot", slot, self.source.again(ConnectionMode::Sql).await?)
        };
        let mut source = self.source.again(ConnectionMode::Replication).await?;
        let hold = |position: &str| format!("SELECT {function}({}, '{position}')", quote_literal(&name));
        holder.query(&format!("{HOLD_TIMEOUT}; BEGIN; {}", hold("0/0"))).await?;
        self.progress.report("waiting for the source's open transactions to end");
        let held_at = Instant::now();
        let begun =
            within(patience, "a transaction in the source has not ended", source.begin_at_known_position());
        let position = holder.keep_holding(begun).await?.0;
        let position = format!("{:X}/{:X}", position >> 32, position as u32);
        holder.query(&hold(&position)).await?;
        if !is_sextant {
            let limit = POSTGRES_PATIENCE + held_at.elapsed();
            holder.keep_holding(self.catch_up_to(&position, Some(limit))).await?;
        }
        self.target.query(&snapshot).await?;
        holder.query("COMMIT").await?;
        holder.close().await;
        Ok(source)
    }
}

impl Server {
    /// Keeps this session's transaction from timing out until `work` has ended.
    async fn keep_holding<T>(&mut self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let mut work = Box::pin(work);
        loop {
            if let Ok(outcome) = tokio::time::timeout(HOLD_RENEWAL, &mut work).await {
                return outcome;
            }
            self.query("SELECT").await?;
        }
    }
}
