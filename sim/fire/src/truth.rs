//! Compares what `sextant health` says with what clients experience.

use std::convert::Infallible;
use std::io;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};

use serde_json::Value;
use tokio::process::Command;
use tokio::time::{sleep, timeout};

use crate::bank::CommitProgress;
use crate::report::Report;
use crate::storm::FaultInjector;

/// After this time without a commit, health must have a critical finding.
pub(crate) const OUTAGE_TOLD_AFTER: Duration = Duration::from_secs(30);
/// How long clients may take to commit again after an outage has ended.
const RECONNECT_TIME: Duration = Duration::from_secs(10);
/// How long health may take to report a fault, or to withdraw a finding, on a busy machine.
const TOLD_LIMIT: Duration = Duration::from_secs(90);
const COMMAND_LIMIT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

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

/// Asks health whenever the clients have not committed for [`OUTAGE_TOLD_AFTER`].
pub(crate) async fn watch_outages(admin: &Admin, pace: &CommitProgress, report: &mut Report) -> Infallible {
    let (mut acks, mut since) = (pace.ack_count(), Instant::now());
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
            report.event("health reported an outage of 30 s");
            continue;
        }
        sleep(RECONNECT_TIME).await;
        if pace.ack_count() == acks {
            report.finding(format!("no commit for {lasted:?}, but health had no critical finding: {said:?}"));
        }
    }
}

/// Asks health until `objection` has none. Records the last one as a finding at the time limit.
async fn expect(
    storm: &mut FaultInjector<'_>,
    objection: impl Fn(&[Value]) -> Option<String>,
) -> io::Result<()> {
    let (admin, began) = (storm.cluster.admin(), Instant::now());
    while let Some(wrong) = admin.problems().await.map_or_else(Some, |problems| objection(&problems)) {
        if began.elapsed() > TOLD_LIMIT {
            storm.report.finding(format!("after {TOLD_LIMIT:?}, {wrong}"));
            break;
        }
        storm.pass(POLL_INTERVAL).await?;
    }
    Ok(())
}

/// Waits until health has a problem of this kind.
pub(crate) async fn expect_problem(storm: &mut FaultInjector<'_>, kind: &str) -> io::Result<()> {
    let objection = |problems: &[Value]| {
        let is_silent = problems.iter().all(|problem| problem["kind"] != kind);
        is_silent.then(|| format!("health does not report {kind}: {}", Value::from(problems)))
    };
    expect(storm, objection).await
}

/// Waits until health finds no fault in the healed cluster, which is still under load.
pub(crate) async fn expect_healthy(storm: &mut FaultInjector<'_>) -> io::Result<()> {
    // The failovers were real, and the operator leaves volumes without an engine.
    let is_true = |problem: &Value| {
        let is_of_bank = problem["who"].as_str().is_some_and(|who| who.starts_with("volume \"main\""));
        problem["kind"] == "failovers_repeat" || (problem["kind"] == "no_sql" && !is_of_bank)
    };
    let objection = |problems: &[Value]| {
        let wrong = problems.iter().find(|problem| !is_true(problem))?;
        Some(format!("the healed cluster is not healthy: {wrong}"))
    };
    expect(storm, objection).await
}

/// Checks that a restore accepts both ends of the span that health promises for the bank.
pub(crate) async fn check_restorable(storm: &mut FaultInjector<'_>) {
    let Some(tools) = &storm.cluster.tools else { return };
    let (admin, archive) = (storm.cluster.admin(), tools.archive.display().to_string());
    let health = admin.json(&["health"]).await.unwrap_or_default();
    for end in ["from", "to"] {
        let Some(time) = health["restorable"]["main"][end].as_str() else {
            return storm.report.note("health promised no restorable times yet".to_owned());
        };
        let restore =
            ["restore", "main", "--to", "promised", "--at", time, "--dry-run", "--archive", &archive];
        match admin.json(&restore).await {
            Ok(_) => storm.report.event("promised times found in the archive"),
            Err(why) => storm.report.finding(format!("health promises {time}, but a restore fails: {why}")),
        }
    }
}
