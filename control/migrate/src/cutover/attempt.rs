//! One attempt at a cutover, up to its commit point.

use std::time::{Duration, Instant};

use tokio::time::timeout;

use super::CutoverReport;
use super::bypass::LATE_WRITES;
use super::state::{Part, Phase};
use crate::carry::Baseline;
use crate::catalog::{Difference, Differences};
use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::options::CutoverOptions;
use crate::server::Server;
use crate::time_limit::{too_late, within};

const DIFFERENCES_SHOWN: usize = 10;
const BEHIND: &str = "the target has not caught up";

/// What the pause needs from the preparation.
pub(super) struct Prepared {
    pub(super) attempt: String,
    source_fingerprint: String,
    baseline: Baseline,
    /// The differences in the schemas that do not stop the cutover.
    tolerated: Vec<Difference>,
}

impl Server {
    async fn require_fingerprint(&mut self, expected: &str) -> Result<()> {
        if self.schema_fingerprint().await? == expected {
            return Ok(());
        }
        refused(format!(
            "{}: the schema, a role or a grant has changed during the cutover. Run it again when both sides have that change",
            self.side()
        ))
    }
}

impl Migration<'_> {
    /// Fails if the cutover cannot work. This changes nothing.
    pub(super) async fn require_possible(&mut self, cutover: &CutoverOptions) -> Result<()> {
        let name = self.name();
        match self.target.subscription(&name).await? {
            Some(true) => {}
            Some(false) => {
                return refused(format!(
                    "the subscription {name} is disabled, so the target may lack changes. Enable it first"
                ));
            }
            None => {
                return refused(
                    "the target does not follow the source, so either the cutover is done or the migration has not started",
                );
            }
        }
        self.require_same_migration().await?;
        self.source.require_slot().await?;
        self.require_all_tables_followed().await?;
        self.require_cutover_privileges(cutover.way_back).await?;
        self.source.require_no_foreign_subscription(&self.target.replication_name()).await?;
        self.target.require_quiet_event_triggers().await?;
        if cutover.way_back {
            self.require_identities_for_way_back().await?;
            self.source.require_quiet_event_triggers().await?;
        }
        Ok(())
    }

    /// Does all that can be done while the source accepts writes.
    pub(super) async fn prepare(&mut self, cutover: &CutoverOptions) -> Result<Prepared> {
        self.target.hold_event_triggers().await?;
        let source_fingerprint = self.source.schema_fingerprint().await?;
        let compared = self.target.schema_fingerprint().await?;
        let mut tolerated = self.require_equal_schemas().await?;
        let attempt = self.begin_attempt(Phase::Preparing).await?;
        self.approach(cutover.timeout).await?;
        self.compare_altered_tables(cutover.timeout).await?;
        let baseline = self.carry_before_pause().await?;
        // Carrying data may run DDL in the target, which would hide a user's.
        let target_fingerprint = self.target.schema_fingerprint().await?;
        if target_fingerprint != compared {
            tolerated = self.require_equal_schemas().await?;
        }
        // An earlier attempt may have left a way back that lacks tables, or is no longer wanted.
        self.remove_way_back().await?;
        if cutover.way_back {
            self.build_way_back(cutover).await?;
        }
        let mut awaited = "the source has not answered".to_owned();
        let ended = timeout(cutover.timeout, self.source.outwait_prepared(&mut awaited)).await;
        ended.unwrap_or_else(|_| too_late(&awaited, cutover.timeout))?;
        self.progress.report("installing the fence");
        self.source.install_fence(cutover.way_back).await?;
        // The pause checks only the source again. Later DDL in the target is like DDL after the cutover.
        tokio::try_join!(
            self.source.require_fingerprint(&source_fingerprint),
            self.target.require_fingerprint(&target_fingerprint)
        )?;
        self.approach(cutover.timeout).await?;
        Ok(Prepared { attempt, source_fingerprint, baseline, tolerated })
    }

    /// Notes a new attempt on both sides, and returns its name.
    pub(super) async fn begin_attempt(&mut self, phase_of_source: Phase) -> Result<String> {
        let attempt = self.source.row("SELECT gen_random_uuid()").await?.text(0).to_owned();
        self.note_target().await?;
        self.target.enter(Part::Target, Phase::Preparing, &attempt).await?;
        self.source.enter(Part::Source, phase_of_source, &attempt).await.map(|()| attempt)
    }

    /// Fails on the blocking differences, and returns the others.
    async fn require_equal_schemas(&mut self) -> Result<Vec<Difference>> {
        self.progress.report("comparing the schemas, roles and grants");
        let Differences { blocking: differences, tolerated } = self.compare_schemas().await?;
        if differences.is_empty() {
            return Ok(tolerated);
        }
        let shown = differences.iter().take(DIFFERENCES_SHOWN);
        let mut list: Vec<String> = shown.map(|one| format!("{}: {}", one.object, one.problem)).collect();
        if differences.len() > DIFFERENCES_SHOWN {
            list.push(format!("and {} more", differences.len() - DIFFERENCES_SHOWN));
        }
        refused(format!(
            "the databases differ: {}. Make them equal, and run `sextant migrate verify`",
            list.join("; ")
        ))
    }

    /// Waits until the target is close behind the source, or has had `limit` to get there.
    async fn approach(&mut self, limit: Duration) -> Result<()> {
        // The inner limit gives the better message, and the outer one also holds if a server hangs.
        let (started, outer) = (Instant::now(), limit.saturating_add(Duration::from_secs(1)));
        let mut last_round = None;
        while !within(outer, BEHIND, self.comes_close(&mut last_round, Some(limit))).await?
            && started.elapsed() < limit
        {}
        Ok(())
    }

    /// Stops the writes, completes the target and opens it, all within the timeout.
    pub(super) async fn pause(
        &mut self,
        cutover: &CutoverOptions,
        prepared: &Prepared,
        report: &mut CutoverReport,
    ) -> Result<()> {
        report.notes.extend(prepared.tolerated.iter().map(|one| format!("{}: {}", one.object, one.problem)));
        within(cutover.timeout, "the source's jobs have not stopped", self.stop_source_jobs()).await?;
        self.progress.report("pausing the writes");
        let (started, mut awaited) = (Instant::now(), "the source has not become read-only".to_owned());
        let steps = async {
            let spared = self.stop_writes(&prepared.attempt, cutover.way_back, &mut awaited).await?;
            report.note_spared(&spared, "source", "They cannot write to its tables, but can still run DDL");

            awaited = "the databases have not answered the last checks".to_owned();
            self.source.require_no_foreign_subscription(&self.target.replication_name()).await?;
            self.require_all_tables_followed().await?;
            if cutover.way_back {
                self.source.hold_event_triggers().await?;
            }

            // The marker's commit also flushes the asynchronous commits before it.
            awaited = BEHIND.to_owned();
            self.catch_up(None).await?;
            awaited = "the sequences, large objects and unlogged tables have not been copied".to_owned();
            let carried = self.carry_in_pause(&prepared.baseline).await?;
            (report.sequences, report.large_objects, report.unlogged_tables) =
                (carried.sequences, carried.large_objects, carried.unlogged_tables);

            awaited = "the target has not opened".to_owned();
            // The fence does not stop DDL, so this check comes last.
            self.source.require_fingerprint(&prepared.source_fingerprint).await?;
            self.hand_over(&prepared.attempt, cutover.way_back, report).await
        };
        let outcome = timeout(cutover.timeout, steps).await;
        outcome.unwrap_or_else(|_| too_late(&awaited, cutover.timeout))?;
        report.pause_s = Some(started.elapsed().as_secs_f64());
        Ok(())
    }

    /// Fences the source, and waits for its last writer. Returns the users whose sessions remain.
    async fn stop_writes(
        &mut self,
        attempt: &str,
        way_back: bool,
        awaited: &mut String,
    ) -> Result<Vec<String>> {
        self.source.query("BEGIN").await?;
        self.source.enter(Part::Source, Phase::Paused, attempt).await?;
        self.source.arm_fence().await?;
        self.source.query("COMMIT").await?;
        let spared = self.source.end_sessions().await?;
        self.source.outwait_writers(awaited).await?;
        // The lock for a new trigger waits for the table's writers itself.
        *awaited =
            "a table of the source, perhaps under VACUUM, could not be locked for the fence".to_owned();
        self.source.complete_fence(way_back).await.map(|()| spared)
    }

    /// Opens the target. Everything that can wait or fail there precedes the source's note, so that the outcome is in
    /// doubt only during the COMMIT.
    pub(super) async fn hand_over(
        &mut self,
        attempt: &str,
        publishes: bool,
        report: &mut CutoverReport,
    ) -> Result<()> {
        let mut default = self.source.earlier_default().await?;
        if self.source.is_on(default.as_deref()).await? {
            default = None;
            report.notes.push(
                "The source had default_transaction_read_only = on, which the target does not have."
                    .to_owned(),
            );
        }
        self.target.query(&format!("BEGIN; ALTER SUBSCRIPTION {} DISABLE", self.name())).await?;
        if publishes {
            self.target.publish_changes(true).await?;
        }
        // These remain from the cutover that has moved the writes away from the target.
        for key in [Part::Source.key(), LATE_WRITES] {
            self.target.journal_remove(key).await?;
        }
        self.target.enter(Part::Target, Phase::Moved, attempt).await?;
        self.target.lift_fence(default.as_deref()).await?;
        self.source.enter(Part::Source, Phase::HandingOver, attempt).await?;
        self.target.query("COMMIT").await.map(drop)
    }
}
