//! Runs a Sextant cluster in three zones. Unlike `sextant dev`, it gives each process a zone and a memory limit, and restarts none.

use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_redo::SegmentLayout;
use tempfile::TempDir;

use super::sextant::{START_LIMIT, has_option, log_counters};
use super::{LogWriteCounters, SystemUnderTest, free_ports};
use crate::cpu::Process;
use crate::http::{self, Health};
use crate::workload::ConnectionParams;
use crate::zones::{COPIES, Host, Placement};
use crate::{BenchError, process};

/// The number of processes. Process `n` listens on the base port plus `n`, and serves HTTP this many ports higher. The engine is
/// process 0, and the metadata processes and the storage nodes follow.
const PROCESSES: u16 = 10;
/// The ID and the host of each metadata process.
const META: [(u16, Host); 3] = [(1, Host::Copy(0)), (2, Host::Copy(2)), (3, Host::Copy(4))];
const FIRST_STORAGE_NODE: u16 = 4;

/// A running cluster: one writer, and in each zone one metadata process and two storage nodes. It is killed on drop.
pub(crate) struct ZonedCluster {
    sextant: PathBuf,
    name: &'static str,
    configuration: String,
    port: u16,
    members: Vec<Member>,
    folder: TempDir,
    placement: Arc<Placement>,
}

struct Member {
    role: &'static str,
    process: Child,
    log: PathBuf,
}

impl ZonedCluster {
    /// Starts the cluster and waits for its writer. The calling thread must be in the writer's zone.
    pub(crate) fn start(
        sextant: &Path,
        name: &'static str,
        placement: Arc<Placement>,
        segments: SegmentLayout,
        local_cache_mib: u64,
    ) -> Result<ZonedCluster, BenchError> {
        let folder = tempfile::tempdir().map_err(BenchError::io("cannot make a temporary folder"))?;
        let node_mib = placement.copies_cache_mib() / u64::from(COPIES);
        let configuration = format!(
            "{name}: write quorum 4/6, {segments} segments, 6 storage nodes with {node_mib} MiB each, 1 writer with a page cache of {} MiB",
            placement.cache_mib
        );
        let (sextant, port) = (sextant.to_owned(), free_ports(2 * PROCESSES)?);
        let mut cluster =
            ZonedCluster { sextant, name, configuration, port, members: Vec::new(), folder, placement };
        for (id, host) in META {
            cluster.spawn("meta", id, host, &[format!("--id={id}"), format!("--data=meta-{id}")])?;
        }
        cluster.start_storage_nodes(node_mib << 20)?;
        cluster.start_engine(segments, local_cache_mib)?;
        cluster.wait_until_ready()?;
        Ok(cluster)
    }

    /// Starts the storage nodes with `bytes` of memory each. Two fifths cache pages, if the build has that cache.
    fn start_storage_nodes(&mut self, bytes: u64) -> Result<(), BenchError> {
        let for_pages = has_option(&self.sextant, "segment", "--page-cache-bytes").then_some(bytes * 2 / 5);
        (0..COPIES).try_for_each(|copy| {
            let mut options = vec![
                format!("--az={}", self.placement.zone_number(Host::Copy(copy))),
                format!("--data=segment-{copy}"),
                format!("--memory-bytes={}", bytes - for_pages.unwrap_or(0)),
            ];
            options.extend(for_pages.map(|bytes| format!("--page-cache-bytes={bytes}")));
            self.spawn("segment", FIRST_STORAGE_NODE + copy, Host::Copy(copy), &options)
        })
    }

    fn start_engine(&mut self, segments: SegmentLayout, local_cache_mib: u64) -> Result<(), BenchError> {
        let mut options = vec![
            "--instance=writer".to_owned(),
            "--temp-dir=.".to_owned(),
            format!("--segments={segments}"),
            format!("--cache-bytes={}", self.placement.cache_mib << 20),
        ];
        // An older build under comparison may lack these options.
        if local_cache_mib > 0 && has_option(&self.sextant, "engine", "--local-cache-bytes") {
            options.extend([
                format!("--local-cache-bytes={}", local_cache_mib << 20),
                "--local-cache-dir=.".to_owned(),
            ]);
            self.configuration += &format!(" and a local cache of {local_cache_mib} MiB");
        } else {
            self.configuration += " and no local cache";
        }
        if has_option(&self.sextant, "engine", "--az") {
            options.push(format!("--az={}", self.placement.zone_number(Host::Server)));
        } else {
            self.configuration += "; this build's engine cannot be told its zone";
        }
        self.spawn("engine", 0, Host::Server, &options)
    }

    /// Starts process `number` in the cluster's folder.
    fn spawn(
        &mut self,
        role: &'static str,
        number: u16,
        host: Host,
        options: &[String],
    ) -> Result<(), BenchError> {
        let what = || format!("cannot start {} {role}", self.sextant.display());
        let mut command = Command::new(std::path::absolute(&self.sextant).map_err(BenchError::io(what()))?);
        command.arg(role).args(options).current_dir(self.folder.path());
        command.arg(format!("--listen={}", self.address(host, number)));
        command.arg(format!("--http={}", self.address(host, number + PROCESSES)));
        for (id, host) in META {
            let address = self.address(host, id);
            command.arg(if role == "meta" {
                format!("--peer={id}={address}")
            } else {
                format!("--meta={address}")
            });
        }
        let log = self.folder.path().join(format!("{role}-{number}.log"));
        command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(File::create(&log).map_err(BenchError::io(what()))?);
        self.placement.place(&mut command, host)?;
        let process = command.spawn().map_err(BenchError::io(what()))?;
        self.members.push(Member { role, process, log });
        Ok(())
    }

    fn address(&self, host: Host, offset: u16) -> SocketAddr {
        // Only the clients connect to the engine, and they share its zone.
        let ip =
            if matches!(host, Host::Server) { Ipv4Addr::LOCALHOST } else { self.placement.address(host) };
        (ip, self.port + offset).into()
    }

    fn wait_until_ready(&self) -> Result<(), BenchError> {
        let started = Instant::now();
        while started.elapsed() < START_LIMIT {
            self.processes()?;
            if Health::of(self.address(Host::Server, PROCESSES)).is_ok() {
                return Ok(());
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Err(BenchError::Peer(format!("the writer did not become healthy within {START_LIMIT:?}")))
    }
}

impl SystemUnderTest for ZonedCluster {
    fn name(&self) -> &'static str {
        self.name
    }

    fn configuration(&self) -> String {
        self.configuration.clone()
    }

    fn target(&self) -> ConnectionParams {
        ConnectionParams { port: self.port, user: "postgres".into(), database: "postgres".into() }
    }

    /// Fails if a process has exited, because a cluster with fewer copies does less work.
    fn processes(&self) -> Result<Vec<Process>, BenchError> {
        let running = |Member { role, process, log }: &Member| {
            if process::read_stat(process.id()).is_some_and(|stat| stat.alive) {
                return Ok(Process { role: (*role).to_owned(), pid: process.id() });
            }
            let log = fs::read_to_string(log).unwrap_or_default();
            let lines: Vec<&str> = log.lines().collect();
            let end = lines[lines.len().saturating_sub(10)..].join("\n");
            Err(BenchError::Peer(format!("sextant {role} exited; its log ends with:\n{end}")))
        };
        self.members.iter().map(running).collect()
    }

    fn written(&self) -> Result<LogWriteCounters, BenchError> {
        let metrics = http::metrics(self.address(Host::Server, PROCESSES));
        Ok(log_counters(&metrics.map_err(BenchError::io("cannot read the engine's metrics"))?))
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
