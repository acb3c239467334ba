//! Controls a `sextant dev` cluster that plays one region and can be killed as a whole and restarted.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

use crate::command::{self, BenchError};
use crate::peer::{default_cache, free_ports, signal};
use crate::workload::ConnectionParams;

const PORTS: u16 = 60;
/// Timeout for a region to become healthy or to catch up with its source.
const LIMIT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// One region's cluster. It is stopped on drop.
pub(super) struct Region {
    sextant: PathBuf,
    folder: TempDir,
    port: Option<u16>,
}

impl Region {
    pub(super) fn new(sextant: &Path) -> Result<Region, BenchError> {
        let folder = tempfile::tempdir().map_err(BenchError::io("cannot make a temporary folder"))?;
        Ok(Region { sextant: sextant.to_owned(), folder, port: None })
    }

    pub(super) fn data(&self) -> PathBuf {
        self.folder.path().join("cluster")
    }

    pub(super) fn target(&self) -> ConnectionParams {
        let port = self.port.unwrap_or_default();
        ConnectionParams { port, user: "postgres".into(), database: "postgres".into() }
    }

    /// Starts the cluster and waits until it accepts SQL. If `follow` names another cluster's folder, the new cluster replicates
    /// that one.
    pub(super) fn start(&mut self, follow: Option<&Path>) -> Result<(), BenchError> {
        let port = match self.port {
            Some(port) => port,
            None => *self.port.insert(free_ports(PORTS)?),
        };
        let mut command = Command::new(&self.sextant);
        command.args(["dev", "--detach", "--base-port", &port.to_string(), "--data"]).arg(self.data());
        command.args(default_cache(&[]));
        follow.into_iter().for_each(|other| _ = command.arg("--follow").arg(other));
        command::output(&mut command).map(drop)
    }

    /// Kills the supervisor, which takes all of the cluster's processes with it.
    pub(super) fn kill(&self) -> Result<(), BenchError> {
        let file = self.data().join("cluster.json");
        let text = std::fs::read_to_string(&file).map_err(BenchError::io("cannot read cluster.json"))?;
        let file: Value = serde_json::from_str(&text)
            .map_err(|error| BenchError::Peer(format!("cluster.json: {error}")))?;
        let pid = file["supervisor_pid"].as_u64().and_then(|pid| u32::try_from(pid).ok());
        let pid = pid.ok_or_else(|| BenchError::Peer("the cluster is not running".into()))?;
        signal("-KILL", &[pid]).map(drop)
    }

    /// Runs `sextant region` with the arguments `words` and returns its output.
    pub(super) fn verb(&self, words: &[&str]) -> Result<String, BenchError> {
        let mut command = Command::new(&self.sextant);
        command.arg("region").args(words).arg("--data").arg(self.data());
        command::output(&mut command).map(|printed| printed.stdout)
    }

    pub(super) fn bound(&self, bound: Duration) -> Result<(), BenchError> {
        self.verb(&["bound", "main", &format!("{}ms", bound.as_millis())]).map(drop)
    }

    /// Waits until all storage nodes are alive. SQL works with four nodes, but creating a volume needs six.
    pub(super) fn until_whole(&self) -> Result<(), BenchError> {
        until("not all storage nodes are alive", || {
            let mut command = Command::new(&self.sextant);
            command.args(["status", "--output", "json", "--data"]).arg(self.data());
            // `sextant status` exits with an error while the cluster is unhealthy, but still prints its report.
            let printed = command.output().map_err(BenchError::io("cannot run sextant status"))?.stdout;
            let report: Value = serde_json::from_slice(&printed).unwrap_or_default();
            let nodes = report["nodes"].as_array();
            let is_whole = nodes.is_some_and(|nodes| nodes.iter().all(|node| node["alive"] == true));
            Ok((is_whole, report["problems"].to_string()))
        })
    }

    /// Waits until this region's volume is streaming the other region's log.
    pub(super) fn until_follows(&self) -> Result<(), BenchError> {
        until("the secondary region is not replicating", || {
            let printed = self.verb(&["status", "--output", "json"])?;
            Ok((printed.contains("\"state\": \"follows\""), printed))
        })
    }
}

/// Polls `look` until it returns true. On timeout, the error contains the message `not` and the last state that `look` described.
fn until(not: &str, look: impl Fn() -> Result<(bool, String), BenchError>) -> Result<(), BenchError> {
    let began = Instant::now();
    loop {
        match look()? {
            (true, _) => return Ok(()),
            (false, seen) if began.elapsed() > LIMIT => {
                return Err(BenchError::Peer(format!("{not} after {LIMIT:?}: {seen}")));
            }
            (false, _) => std::thread::sleep(POLL_INTERVAL),
        }
    }
}

impl Drop for Region {
    fn drop(&mut self) {
        let mut command = Command::new(&self.sextant);
        if let Err(error) = command::output(command.args(["dev", "stop", "--data"]).arg(self.data())) {
            eprintln!("could not stop a cluster, which may still be running: {error}");
        }
    }
}
