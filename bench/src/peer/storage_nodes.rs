//! Observes and disturbs the storage nodes of a running cluster.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use serde::Deserialize;

use super::sextant::{Member, START_LIMIT, total};
use super::{SextantCluster, signal};
use crate::disk_usage::allocated_bytes;
use crate::{BenchError, command};

/// The role of a storage node in `cluster.json`.
pub(crate) const STORAGE_ROLE: &str = "segment";

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The part of `sextant status` that describes the copies.
#[derive(Deserialize)]
struct Status {
    volumes: Vec<VolumeStatus>,
}

#[derive(Deserialize)]
struct VolumeStatus {
    pgs: Vec<GroupStatus>,
}

#[derive(Deserialize)]
struct GroupStatus {
    replacements: Vec<serde::de::IgnoredAny>,
    segments: Vec<CopyStatus>,
}

#[derive(Deserialize)]
struct CopyStatus {
    scl: Option<u64>,
}

impl GroupStatus {
    fn is_complete(&self) -> bool {
        let newest = self.segments.iter().filter_map(|copy| copy.scl).max();
        self.replacements.is_empty()
            && newest.is_some()
            && self.segments.iter().all(|copy| copy.scl == newest)
    }
}

/// The storage nodes of `cluster`, which runs the program `sextant`.
pub(crate) struct StorageNodes<'a> {
    pub(crate) cluster: &'a SextantCluster,
    pub(crate) sextant: &'a Path,
}

impl StorageNodes<'_> {
    fn with_role(&self, role: &str) -> Result<Vec<Member>, BenchError> {
        Ok(self.cluster.members()?.into_iter().filter(|member| member.role == role).collect())
    }

    /// Runs an admin command on the cluster and returns its output.
    pub(crate) fn admin(&self, arguments: &[&str]) -> Result<String, BenchError> {
        let mut command = Command::new(self.sextant);
        command.args(arguments).arg("--data").arg(self.cluster.data_dir());
        command::output(&mut command).map(|output| output.stdout)
    }

    /// Changes a setting of all processes that have `role`.
    pub(crate) fn configure(&self, role: &str, setting: &str) -> Result<(), BenchError> {
        self.with_role(role)?.iter().try_for_each(|member| {
            let set = || self.admin(&["config", "set", setting, &member.http.to_string()]).map(|_| true);
            wait_for("a process did not accept a setting", START_LIMIT, set)
        })
    }

    /// Returns the metric `sextant_segment_NAME` of each node.
    pub(crate) fn each(&self, name: &str) -> Result<Vec<f64>, BenchError> {
        self.with_role(STORAGE_ROLE)?.iter().map(|node| metric_of(node, name)).collect()
    }

    /// Returns the sum of the metric `sextant_segment_NAME` over all nodes.
    pub(crate) fn sum(&self, name: &str) -> Result<f64, BenchError> {
        Ok(self.each(name)?.into_iter().sum())
    }

    /// Returns the bytes that the file system has allocated to the nodes, apart from their hot logs.
    pub(crate) fn page_store_bytes(&self) -> Result<f64, BenchError> {
        self.bytes_of(&|name| !name.starts_with("log-"))
    }

    /// Returns the bytes that the file system has allocated to the nodes' whole folders.
    pub(crate) fn folder_bytes(&self) -> Result<f64, BenchError> {
        self.bytes_of(&|_| true)
    }

    fn bytes_of(&self, is_counted: &dyn Fn(&str) -> bool) -> Result<f64, BenchError> {
        let folders = self.with_role(STORAGE_ROLE)?.into_iter().map(|node| node.name);
        Ok(folders.map(|name| allocated_bytes(&self.cluster.data_dir().join(name), is_counted) as f64).sum())
    }

    pub(crate) fn archive_bytes(&self) -> f64 {
        allocated_bytes(&self.cluster.data_dir().join("archive"), &|_| true) as f64
    }

    /// Waits until the page stores contain all log in its final form.
    pub(crate) fn wait_until_stored(&self, limit: Duration) -> Result<(), BenchError> {
        wait_for("the page stores still have work", limit, || Ok(self.sum("page_store_backlog")? == 0.0))
    }

    /// Waits until every copy of every group has all log and all pages. The volume must be idle.
    pub(crate) fn wait_until_repaired(&self, limit: Duration) -> Result<(), BenchError> {
        wait_for("some copies are still incomplete", limit, || {
            let status: Status = serde_json::from_str(&self.admin(&["status", "--output", "json"])?)
                .map_err(|error| BenchError::Peer(format!("cannot read the cluster's status: {error}")))?;
            let mut groups = status.volumes.iter().flat_map(|volume| &volume.pgs);
            Ok(groups.all(GroupStatus::is_complete)
                && self.sum("copies_begun_total")? <= self.sum("copies_done_total")?)
        })
    }

    /// Archives the newest log, by creating the restore point `name`.
    pub(crate) fn archive_now(&self, name: &str, limit: Duration) -> Result<(), BenchError> {
        let archive = self.cluster.data_dir().join("archive");
        let arguments = ["history", "keep", "main", "--name", name, "--archive", &archive.to_string_lossy()];
        wait_for("the archive is still behind", limit, || self.admin(&arguments).map(|_| true))
    }

    /// Stops the first node without ending it, so that its supervisor does not restart it.
    pub(crate) fn pause_first(&self) -> Result<(), BenchError> {
        let first = self.with_role(STORAGE_ROLE)?.first().and_then(|node| node.pid);
        signal("-STOP", first.as_slice()).map(|_| ())
    }

    /// Waits until the other nodes have freed the log beyond their budget. A node that did not archive it
    /// can take minutes to learn that another one has.
    pub(crate) fn wait_until_others_free_log(&self, limit: Duration) -> Result<(), BenchError> {
        self.with_role(STORAGE_ROLE)?.iter().skip(1).try_for_each(|node| {
            wait_for("a node still holds log", limit, || Ok(metric_of(node, "archive_held_bytes")? == 0.0))
        })
    }

    /// Destroys the nodes of a zone with their data. The supervisor starts empty ones, and the metadata
    /// group begins to replace the lost copies after ten seconds.
    pub(crate) fn lose_zone(&self, zone: u8) -> Result<(), BenchError> {
        self.configure("meta", "replace_after_s=10")?;
        for node in self.with_role(STORAGE_ROLE)?.into_iter().filter(|node| node.az == Some(zone)) {
            signal("-STOP", node.pid.as_slice())?;
            let removed = std::fs::remove_dir_all(self.cluster.data_dir().join(&node.name));
            signal("-KILL", node.pid.as_slice())?;
            removed.map_err(BenchError::io(format!("cannot delete the folder of {}", node.name)))?;
        }
        Ok(())
    }
}

fn metric_of(node: &Member, name: &str) -> Result<f64, BenchError> {
    let name = format!("sextant_segment_{name}");
    let what = format!("cannot read the metrics of {}", node.name);
    let metrics = crate::http::metrics(node.http).map_err(BenchError::io(what))?;
    if !metrics.contains(&name) {
        return Err(BenchError::Peer(format!("{} has no metric {name}", node.name)));
    }
    Ok(total(&metrics, &name))
}

/// Polls `condition`. An error counts as "not yet", because a restarting process does not answer.
pub(crate) fn wait_for(
    failure: &str,
    limit: Duration,
    condition: impl Fn() -> Result<bool, BenchError>,
) -> Result<(), BenchError> {
    let began = Instant::now();
    loop {
        match condition() {
            Ok(true) => return Ok(()),
            _ if began.elapsed() < limit => std::thread::sleep(POLL_INTERVAL),
            Ok(false) => return Err(BenchError::Peer(format!("{failure} after {limit:?}"))),
            Err(error) => return Err(BenchError::Peer(format!("{failure} after {limit:?}: {error}"))),
        }
    }
}
