//! Checks a recovered cluster: the bank, the ledger, the churn, the subscriber, all indexes and the invariants of storage.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use crate::bank::WorkloadResult;
use crate::churn::ChurnRecord;
use crate::cluster::Cluster;
use crate::ledger::{self, ScriptRecord};
use crate::run::{FireConfig, FireError, connect_to_writer, read_from_start};
use crate::storm::FaultInjector;
use crate::subscriber;

/// How long `sextant verify` or `sextant check` may take.
const VERIFY_LIMIT: Duration = Duration::from_secs(120);

/// Checks the bank and the ledger against the clients' records, and the cluster against its invariants on
/// `pages` pages of each group.
pub(crate) async fn verify(
    config: &FireConfig,
    pages: &str,
    storm: &mut FaultInjector<'_>,
    outcome: &WorkloadResult,
    scripts: &[ScriptRecord],
    churn: &ChurnRecord,
) -> Result<(), FireError> {
    let ports = storm.cluster.sql_ports();
    let client = connect_to_writer(&ports).await?;
    let verdict = outcome.verify(&client).await?;
    storm.print_progress(&format!("the bank: {verdict}"));
    storm.report.verdicts.push(verdict);
    // A fault may outlast the routers' `hold_ms`, so a COMMIT that stayed unknown is only counted.
    let verdict = ledger::verify(&client, scripts).await?;
    storm.print_progress(&format!("the routers' clients:\n{verdict}"));
    for violation in verdict.violations() {
        if !storm.report.findings.contains(&violation) {
            storm.report.finding(violation);
        }
    }
    if storm.cluster.tools.is_none() {
        match subscriber::difference(&client).await? {
            Some(difference) => storm.report.finding(difference),
            None => storm.print_progress("the subscriber: equal to the bank"),
        }
    }
    let summary = churn.verify(&client, storm.report).await?;
    storm.print_progress(&format!("the churn: {summary}"));
    let port: i32 = client.query_one("SELECT inet_server_port()", &[]).await?.try_get(0)?;
    let mut check = Command::new(&config.sextant);
    let (clean, printed) =
        run_limited(check.args(["check", "--quiet", "--engine", &format!("127.0.0.1:{port}")]))?;
    let printed = format!("sextant check: {}", printed.trim().replace('\n', "; "));
    storm.print_progress(&printed);
    if !clean {
        storm.report.finding(printed);
    }
    let (clean, printed) = sextant_verify(&config.sextant, pages, storm.cluster)?;
    storm.print_progress(&format!("sextant verify: {printed}"));
    if !clean {
        storm.report.finding(format!("sextant verify: {printed}"));
    }
    storm.report.verified.push(printed);
    Ok(())
}

/// Runs `command` for at most [`VERIFY_LIMIT`]. Returns whether it succeeded, and its output.
fn run_limited(command: &mut Command) -> std::io::Result<(bool, String)> {
    let printed = tempfile::tempfile()?;
    let mut child =
        command.stdin(Stdio::null()).stdout(printed.try_clone()?).stderr(printed.try_clone()?).spawn()?;
    let deadline = Instant::now() + VERIFY_LIMIT;
    let status = loop {
        if let Some(status) = child.try_wait()? {
            break status;
        }
        if Instant::now() > deadline {
            child.kill()?;
            child.wait()?;
            return Ok((false, format!("did not finish within {VERIFY_LIMIT:?}")));
        }
        std::thread::sleep(Duration::from_millis(20));
    };
    let text = read_from_start(printed)?;
    Ok((status.success(), if text.is_empty() { status.to_string() } else { text }))
}

/// Runs `sextant verify` against the cluster. Returns whether it passed, and a one-line summary.
fn sextant_verify(sextant: &Path, pages: &str, cluster: &Cluster) -> std::io::Result<(bool, String)> {
    let mut command = Command::new(sextant);
    command.args(["verify", "--output", "json", "--pages", pages]);
    let (succeeded, text) = run_limited(command.args(cluster.flags()))?;
    let Ok(report) = serde_json::from_str::<serde_json::Value>(&text) else {
        return Ok((false, text.trim().to_owned()));
    };
    let mut parts = Vec::new();
    for check in report["checks"].as_array().into_iter().flatten() {
        let word = |key: &str| check[key].as_str().unwrap_or("?").to_owned();
        parts.push(format!("{} {} ({})", word("invariant"), check["checked"], word("unit")));
        for violation in check["violations"].as_array().into_iter().flatten() {
            parts.push(format!("VIOLATED: {violation}"));
        }
        for open in check["unchecked"].as_array().into_iter().flatten() {
            parts.push(format!("unchecked: {open}"));
        }
    }
    Ok((succeeded && report["ok"] == true, parts.join(", ")))
}
