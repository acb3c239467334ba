//! Runs the SQL part of a job in a child process, `sextant branch-job`, because this crate must not depend on the SQL client.
//!
//! The child reads one request in JSON, and prints one [`WorkerEvent`] a line. The request has passwords and keys, which a command line
//! would show to every user of the host.

use std::path::PathBuf;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::Command;

static IS_OWN_PROGRAM: AtomicBool = AtomicBool::new(false);

/// What the child reports. The last event is its outcome.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum WorkerEvent {
    Progress(String),
    Done(Value),
    Failed(String),
}

/// Declares that the running program is `sextant`. Any other program runs its jobs with the `sextant` in PATH.
pub fn run_jobs_in_own_program() {
    IS_OWN_PROGRAM.store(true, Relaxed);
}

/// Returns the report, or the reason for the failure. The child is killed if the future is dropped, or this process ends.
pub(super) async fn run(request: &Value, on_progress: &dyn Fn(String)) -> Result<Value, String> {
    let failed = |error: std::io::Error| format!("cannot run the job's process: {error}");
    // Unlike the program's path, this link survives an upgrade.
    let program = PathBuf::from(if IS_OWN_PROGRAM.load(Relaxed) { "/proc/self/exe" } else { "sextant" });
    let mut command = Command::new(program);
    command.arg0("sextant").args(["--supervisor", &std::process::id().to_string(), "branch-job"]);
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true).spawn().map_err(failed)?;
    if let Some(mut stdin) = child.stdin.take() {
        stdin.write_all(request.to_string().as_bytes()).await.map_err(failed)?;
    }
    if let Some(stdout) = child.stdout.take() {
        let mut lines = BufReader::new(stdout).lines();
        while let Some(line) = lines.next_line().await.map_err(failed)? {
            match serde_json::from_str(&line) {
                Ok(WorkerEvent::Progress(text)) => on_progress(text),
                Ok(WorkerEvent::Done(report)) => return Ok(report),
                Ok(WorkerEvent::Failed(why)) => return Err(why),
                // The child was killed while it printed.
                Err(_) => {}
            }
        }
    }
    Err(format!("the job's process ended early ({})", child.wait().await.map_err(failed)?))
}
