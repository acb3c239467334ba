//! Compares what `sextant health` says with what clients experience.

use std::convert::Infallible;
use std::io;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::{Duration, Instant};

use serde_json::Value;
use tokio::process::Command;
use tokio::time::{sleep, timeout};

use crate::bank::CommitProgress;
use crate::report::Report;
use crate::run::COMMITS_IN_FLIGHT_MAX;
use crate::storm::FaultInjector;

/// After this time without a commit, health must have a critical finding.
const OUTAGE_TOLD_AFTER: Duration = Duration::from_secs(30);
/// How long clients may take to commit again after an outage has ended.
const RECONNECT_TIME: Duration = Duration::from_secs(15);
/// How long health may take to report a fault, or to withdraw a finding, on a busy machine.
const TOLD_LIMIT: Duration = Duration::from_secs(90);
const COMMAND_LIMIT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

const OUTAGE_REPORTED: &str = "health reported an outage of 30 s";
const HEALED_REPORTED: &str = "health reported a healed cluster";
const PROMISE_KEPT: &str = "health promised a time that can be restored";
/// The kinds of findings that injected faults must cause.
const EXPECTED_KINDS: [&str; 4] = ["clock_skew", "disk_full", "disk_hung", "stale_folder"];

fn reported(kind: &str) -> String {
    format!("health reported {kind}")
}

/// Lists every check in the report, so that one which the run does not reach shows as 0.
pub(crate) fn list_checks(report: &mut Report) {
    EXPECTED_KINDS.iter().for_each(|kind| report.events(&reported(kind), 0));
    [OUTAGE_REPORTED, HEALED_REPORTED, PROMISE_KEPT].iter().for_each(|what| report.events(what, 0));
}

/// Runs administration commands on the cluster.
#[derive(Debug, Clone)]
pub(crate) struct Admin {
    pub(crate) sextant: PathBuf,
    pub(crate) flags: Vec<String>,
}

impl Admin {
    /// Returns a command's JSON output whatever its exit code is, or else its error message.
    pub(crate) async fn json(&self, words: &[&str]) -> Result<Value, String> {
        let mut command = Command::new(&self.sextant);
        command.args(words).args(["--output", "json"]).args(&self.flags).stdin(Stdio::null());
        let output = timeout(COMMAND_LIMIT, command.kill_on_drop(true).output()).await;
        let output = output.map_err(|_| "the command hangs")?.map_err(|error| error.to_string())?;
        serde_json::from_slice(&output.stdout)
            .map_err(|_| String::from_utf8_lossy(&output.stderr).into_owned())
    }

    async fn problems(&self) -> Result<Vec<Value>, String> {
        let health = self.json(&["health", "--disk-free", "0"]).await?;
        health["problems"].as_array().cloned().ok_or_else(|| health.to_string())
    }
}

/// Asks health whenever the clients have not committed for [`OUTAGE_TOLD_AFTER`], and counts the `checks`.
pub(crate) async fn watch_outages(
    admin: &Admin,
    pace: &CommitProgress,
    checks: &AtomicU64,
    report: &mut Report,
) -> Infallible {
    let (mut acks, mut since) = (pace.ack_count(), Instant::now());
    let mut counted = None;
    loop {
        sleep(POLL_INTERVAL).await;
        if pace.ack_count() != acks {
            (acks, since) = (pace.ack_count(), Instant::now());
        }
        let lasted = since.elapsed();
        if lasted < OUTAGE_TOLD_AFTER {
            continue;
        }
        let said = admin.problems().await;
        if said.iter().flatten().any(|problem| problem["severity"] == "critical") {
            report.events(OUTAGE_REPORTED, u64::from(counted.replace(since) != Some(since)));
        } else {
            sleep(RECONNECT_TIME).await;
            if pace.ack_count() == acks {
                report.finding(format!(
                    "no commit for {lasted:?}, but health had no critical finding: {said:?}"
                ));
            }
        }
        checks.fetch_add(1, SeqCst);
    }
}

/// Lets an outage last until [`watch_outages`] has judged health, or a spare node has ended it.
pub(crate) async fn wait_for_outage_check(storm: &mut FaultInjector<'_>) -> io::Result<()> {
    let (checks, resumed) =
        (storm.outage_checks.load(SeqCst), storm.pace.ack_count() + COMMITS_IN_FLIGHT_MAX);
    while storm.outage_checks.load(SeqCst) == checks && storm.pace.ack_count() <= resumed {
        storm.tick().await?;
    }
    Ok(())
}

/// Asks health until `objection` has none, and counts `event`. The last objection becomes a finding at the
/// time limit.
async fn expect(
    storm: &mut FaultInjector<'_>,
    event: &str,
    objection: impl Fn(&[Value]) -> Option<String>,
) -> io::Result<()> {
    let (admin, began) = (storm.cluster.admin(), Instant::now());
    while let Some(wrong) = admin.problems().await.map_or_else(Some, |problems| objection(&problems)) {
        if began.elapsed() > TOLD_LIMIT {
            storm.report.finding(format!("after {TOLD_LIMIT:?}, {wrong}"));
            return Ok(());
        }
        storm.pass(POLL_INTERVAL).await?;
    }
    storm.report.event(event);
    Ok(())
}

/// Waits until health has a problem of this kind.
pub(crate) async fn expect_problem(storm: &mut FaultInjector<'_>, kind: &str) -> io::Result<()> {
    let objection = |problems: &[Value]| {
        let is_silent = problems.iter().all(|problem| problem["kind"] != kind);
        is_silent.then(|| format!("health does not report {kind}: {}", Value::from(problems)))
    };
    expect(storm, &reported(kind), objection).await
}

/// Waits until health finds no fault in the healed cluster, which is still under load.
pub(crate) async fn expect_healthy(storm: &mut FaultInjector<'_>) -> io::Result<()> {
    // The failovers were real, an engine that was replaced stays down, and the operator leaves volumes without an engine.
    let is_true = |problem: &Value| {
        let is_of_bank = problem["who"].as_str().is_some_and(|who| who.starts_with("volume \"main\""));
        problem["kind"] == "failovers_repeat"
            || problem["kind"] == "no_replica"
            || (problem["kind"] == "no_sql" && !is_of_bank)
    };
    let objection = |problems: &[Value]| {
        let wrong = problems.iter().find(|problem| !is_true(problem))?;
        Some(format!("the healed cluster is not healthy: {wrong}"))
    };
    expect(storm, HEALED_REPORTED, objection).await
}

/// Checks that a restore accepts both ends of the span that health promises for the bank.
pub(crate) async fn check_restorable(storm: &mut FaultInjector<'_>) {
    let Some(tools) = &storm.cluster.tools else { return };
    let (admin, archive) = (storm.cluster.admin(), tools.archive.display().to_string());
    let began = Instant::now();
    let span = loop {
        let health = admin.json(&["health"]).await.unwrap_or_default();
        if health["restorable"]["main"].is_object() {
            break health["restorable"]["main"].clone();
        }
        if began.elapsed() > TOLD_LIMIT {
            return storm.report.finding(format!("health promises no restorable times: {health}"));
        }
        sleep(POLL_INTERVAL).await;
    };
    for end in ["from", "to"] {
        let time = span[end].as_str().unwrap_or_default();
        let restore =
            ["restore", "main", "--to", "promised", "--at", time, "--dry-run", "--archive", &archive];
        match admin.json(&restore).await {
            Ok(_) => storm.report.event(PROMISE_KEPT),
            Err(why) => storm.report.finding(format!("health promises {time}, but a restore fails: {why}")),
        }
    }
}
