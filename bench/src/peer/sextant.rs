//! Runs a complete Sextant cluster with `sextant dev`.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde::Deserialize;
use sextant_meta::MetaClient;
use sextant_redo::SegmentLayout;
use tempfile::TempDir;

use super::{Crashable, LogWriteCounters, SystemUnderTest, free_ports};
use crate::command::BenchError;
use crate::cpu::Process;
use crate::http::{self, Health};
use crate::sql;
use crate::workload::ConnectionParams;

const PORTS: u16 = 60;
/// Offset of the router's read-write port from the cluster's base port. A router runs only with replicas, branches or pooling.
const ROUTER: u16 = 10;
const ROUTER_READER: u16 = 20;
const ENGINE: &str = "engine";
const NO_ARCHIVE: &str = "--no-archive";
pub(super) const START_LIMIT: Duration = Duration::from_secs(60);
const STOP_LIMIT: Duration = Duration::from_secs(30);

/// Number of copies of each protection group.
const COPIES: f64 = 6.0;

/// The fields of `cluster.json` that the benchmarks need.
#[derive(Debug, Deserialize)]
struct ClusterFile {
    children: Vec<Member>,
}

/// A process listed in `cluster.json`.
#[derive(Debug, Deserialize)]
pub(super) struct Member {
    pub(super) name: String,
    pub(super) role: String,
    pub(super) az: Option<u8>,
    pub(super) pid: Option<u32>,
    address: SocketAddr,
    pub(super) http: SocketAddr,
}

/// A running engine process.
#[derive(Debug, Clone)]
pub(crate) struct Engine {
    pub(crate) name: String,
    pub(crate) pid: u32,
    /// The engine's SQL endpoint.
    pub(crate) target: ConnectionParams,
}

/// An additional engine that serves another volume of the cluster. It is killed on drop.
#[derive(Debug)]
pub(crate) struct ExtraEngine {
    process: Child,
    /// The engine's SQL port.
    port: u16,
    http: SocketAddr,
}

impl ExtraEngine {
    pub(crate) fn pid(&self) -> u32 {
        self.process.id()
    }

    /// Returns the engine's connection parameters.
    pub(crate) fn target(&self) -> ConnectionParams {
        ConnectionParams { port: self.port, user: "postgres".into(), database: "postgres".into() }
    }

    /// Waits until the engine's `/health` endpoint reports `role`.
    pub(crate) fn wait_for(&self, role: &str, limit: Duration) -> Result<(), BenchError> {
        let started = Instant::now();
        while started.elapsed() < limit {
            if Health::of(self.http).has_role(role) {
                return Ok(());
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Err(BenchError::Peer(format!("an engine did not report the role {role} within {limit:?}")))
    }
}

impl Drop for ExtraEngine {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// A process of a cluster that was killed.
#[derive(Debug)]
pub(crate) struct KilledProcess {
    /// The time of the kill.
    pub(crate) at: Instant,
    name: String,
    pid: u32,
}

/// A running cluster: three metadata processes, six storage nodes, one writer.
#[derive(Debug)]
pub struct SextantCluster {
    supervisor: Child,
    folder: TempDir,
    port: u16,
    segments: SegmentLayout,
    name: &'static str,
}

impl SextantCluster {
    /// Starts a cluster with the binary `sextant` and the segment layout `segments`, and waits until it accepts connections.
    pub fn start(sextant: &Path, segments: SegmentLayout) -> Result<SextantCluster, BenchError> {
        SextantCluster::launch(sextant, segments, &[])
    }

    /// Starts a cluster with continuous backup to an archive. The other constructors disable archiving, because the PostgreSQL
    /// servers in the comparison do not archive either.
    pub(crate) fn with_archive(
        sextant: &Path,
        segments: SegmentLayout,
    ) -> Result<SextantCluster, BenchError> {
        SextantCluster::launch_with(sextant, segments, &[])
    }

    /// Starts a cluster that uses TLS between its processes and to clients that request it, as pgbench does.
    pub(crate) fn with_tls(sextant: &Path, segments: SegmentLayout) -> Result<SextantCluster, BenchError> {
        SextantCluster::launch(sextant, segments, &["--tls"])
    }

    /// Starts a cluster whose volume follows PostgreSQL 15. An older build under comparison may have no other version, and no option.
    pub(crate) fn with_version_15(
        sextant: &Path,
        segments: SegmentLayout,
    ) -> Result<SextantCluster, BenchError> {
        let options = ["--postgres-version", "15"];
        let knows = has_option(sextant, "dev", options[0]);
        SextantCluster::launch(sextant, segments, if knows { &options } else { &[] })
    }

    /// Starts a cluster whose engine has a page cache of `bytes`.
    pub(crate) fn with_cache(
        sextant: &Path,
        segments: SegmentLayout,
        bytes: u64,
    ) -> Result<SextantCluster, BenchError> {
        SextantCluster::launch(sextant, segments, &["--cache-bytes", &bytes.to_string()])
    }

    /// Starts a cluster with `pages` pages per protection group.
    pub(crate) fn with_pages_per_group(
        sextant: &Path,
        segments: SegmentLayout,
        pages: u64,
    ) -> Result<SextantCluster, BenchError> {
        SextantCluster::launch(sextant, segments, &["--pages-per-pg", &pages.to_string()])
    }

    /// Starts a cluster with `replicas` read replicas, and with a router if there is at least one.
    pub(crate) fn with_replicas(
        sextant: &Path,
        segments: SegmentLayout,
        replicas: u16,
    ) -> Result<SextantCluster, BenchError> {
        SextantCluster::launch(sextant, segments, &["--replicas", &replicas.to_string()])
    }

    /// Starts a cluster with one read replica, in which each engine has a page cache of `bytes`.
    pub(crate) fn with_replica_and_cache(
        sextant: &Path,
        segments: SegmentLayout,
        bytes: u64,
    ) -> Result<SextantCluster, BenchError> {
        SextantCluster::launch(sextant, segments, &["--replicas", "1", "--cache-bytes", &bytes.to_string()])
    }

    /// Starts a cluster whose router pools its clients over `size` connections.
    pub(crate) fn with_pool(
        sextant: &Path,
        segments: SegmentLayout,
        size: u16,
    ) -> Result<SextantCluster, BenchError> {
        SextantCluster::launch(sextant, segments, &["--pool-size", &size.to_string()])
    }

    fn launch(
        sextant: &Path,
        segments: SegmentLayout,
        options: &[&str],
    ) -> Result<SextantCluster, BenchError> {
        // An older build under comparison may not support `--no-archive`.
        let knows = has_option(sextant, "dev", NO_ARCHIVE);
        let options: Vec<&str> = options.iter().copied().chain(knows.then_some(NO_ARCHIVE)).collect();
        SextantCluster::launch_with(sextant, segments, &options)
    }

    pub(crate) fn launch_with(
        sextant: &Path,
        segments: SegmentLayout,
        options: &[&str],
    ) -> Result<SextantCluster, BenchError> {
        let folder = tempfile::tempdir().map_err(BenchError::io("cannot make a temporary folder"))?;
        let port = free_ports(PORTS)?;
        let mut command = Command::new(sextant);
        command.arg("dev").arg("--data").arg(folder.path().join("cluster"));
        command.args(["--base-port", &port.to_string(), "--segments", &segments.to_string()]);
        command.args(options).args(default_cache(options));
        command.stdin(Stdio::null()).stdout(Stdio::null());
        let what = format!("cannot start {}", sextant.display());
        let supervisor = command.spawn().map_err(BenchError::io(what))?;
        let mut cluster = SextantCluster { supervisor, folder, port, segments, name: "Sextant" };
        cluster.wait_until_ready()?;
        Ok(cluster)
    }

    /// Sets the cluster's name in reports.
    pub(crate) fn with_name(mut self, name: &'static str) -> SextantCluster {
        self.name = name;
        self
    }

    /// Returns the cluster's data folder.
    #[must_use]
    pub fn data_dir(&self) -> PathBuf {
        self.folder.path().join("cluster")
    }

    pub(super) fn members(&self) -> Result<Vec<Member>, BenchError> {
        let file = self.data_dir().join("cluster.json");
        let what = format!("cannot read {}", file.display());
        let bytes = std::fs::read(&file).map_err(BenchError::io(what))?;
        let cluster: ClusterFile = serde_json::from_slice(&bytes)
            .map_err(|e| BenchError::Peer(format!("{}: {e}", file.display())))?;
        Ok(cluster.children)
    }

    /// Starts an engine for another volume, on the ports reserved for the first replica.
    pub(crate) fn start_extra_engine(&self, sextant: &Path, volume: &str) -> Result<ExtraEngine, BenchError> {
        self.start_engine_on_ports([self.port + 1, self.port + 51], sextant, volume, &["--cache-list", ""])
    }

    /// Starts an engine for `volume` on the given SQL and HTTP ports, with extra command-line `options`.
    pub(crate) fn start_engine_on_ports(
        &self,
        [port, http]: [u16; 2],
        sextant: &Path,
        volume: &str,
        options: &[&str],
    ) -> Result<ExtraEngine, BenchError> {
        let at = |port: u16| format!("127.0.0.1:{port}");
        let mut command = Command::new(sextant);
        command
            .args(["engine", "--volume", volume, "--instance", volume])
            .args(options)
            .args(default_cache(options));
        command.args(["--listen", &at(port), "--http", &at(http)]);
        for member in self.members()?.into_iter().filter(|member| member.role == "meta") {
            command.args(["--meta", &member.address.to_string()]);
        }
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let process = command.spawn().map_err(BenchError::io("cannot start an engine"))?;
        Ok(ExtraEngine { process, port, http: ([127, 0, 0, 1], http).into() })
    }

    fn engine(&self) -> Result<Member, BenchError> {
        let engine = self.members()?.into_iter().find(|member| member.role == ENGINE);
        engine.ok_or_else(|| BenchError::Peer("the cluster has no engine".into()))
    }

    fn engine_metrics(&self) -> Result<String, BenchError> {
        let http = self.engine()?.http;
        http::metrics(http).map_err(BenchError::io(format!("cannot read http://{http}/metrics")))
    }

    /// Returns the router's read-write endpoint.
    pub(crate) fn router(&self) -> ConnectionParams {
        ConnectionParams { port: self.port + ROUTER, ..self.target() }
    }

    /// Returns the router's read-only endpoint.
    pub(crate) fn reader(&self) -> ConnectionParams {
        ConnectionParams { port: self.port + ROUTER_READER, ..self.target() }
    }

    pub(crate) fn router_pid(&self) -> Result<u32, BenchError> {
        let router = self.members()?.into_iter().find(|member| member.role == "router");
        router
            .and_then(|router| router.pid)
            .ok_or_else(|| BenchError::Peer("no router is running".to_owned()))
    }

    /// Returns the total number of protection groups of all volumes.
    pub(crate) fn groups(&self) -> Result<usize, BenchError> {
        let members = self.members()?.into_iter().filter(|member| member.role == "meta");
        let members = members.map(|member| member.address).collect();
        let view = async { MetaClient::new(members).cluster().await };
        let view = sql::block_on(async { view.await.map_err(|error| BenchError::Peer(error.to_string())) })?;
        Ok(view.volumes.iter().map(|volume| volume.pgs.len()).sum())
    }

    /// Returns the running engines.
    pub(crate) fn engines(&self) -> Result<Vec<Engine>, BenchError> {
        let engines = self.members()?.into_iter().filter(|member| member.role == ENGINE);
        Ok(engines.filter_map(|member| self.running(member)).collect())
    }

    fn running(&self, member: Member) -> Option<Engine> {
        let target = ConnectionParams { port: member.address.port(), ..self.target() };
        Some(Engine { name: member.name, pid: member.pid?, target })
    }

    /// Returns the PID of the supervisor, which starts all other processes.
    pub(crate) fn supervisor(&self) -> u32 {
        self.supervisor.id()
    }

    /// Waits until there is exactly one writer and all other engines are replicas. Returns the writer.
    pub(crate) fn wait_for_writer(&self, limit: Duration) -> Result<Engine, BenchError> {
        let started = Instant::now();
        while started.elapsed() < limit {
            let engines = self.members()?.into_iter().filter(|member| member.role == ENGINE);
            let (mut writers, others): (Vec<_>, Vec<_>) = engines
                .map(|member| (Health::of(member.http), member))
                .partition(|(health, _)| health.is_ok());
            let follow = others.iter().all(|(health, _)| health.has_role("replica"));
            if writers.len() == 1
                && follow
                && let Some(writer) = writers.pop().and_then(|(_, member)| self.running(member))
            {
                return Ok(writer);
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Err(BenchError::Peer(format!(
            "the cluster did not settle on one writer, with all other engines as replicas, within {limit:?}"
        )))
    }

    /// Kills the writer, waits until a replica has replaced it, and returns its PID. The supervisor is stopped meanwhile, because a
    /// restarted writer would take its lease back first.
    pub(crate) fn fail_over(&self, limit: Duration) -> Result<u32, BenchError> {
        let (writer, members, started) = (self.wait_for_writer(limit)?, self.members()?, Instant::now());
        let is_promoted = |member: &Member| {
            member.role == ENGINE && member.name != writer.name && Health::of(member.http).is_ok()
        };
        super::signal("-STOP", &[self.supervisor.id()])?;
        let outcome = super::signal("-KILL", &[writer.pid]).and_then(|_| {
            while !members.iter().any(is_promoted) {
                if started.elapsed() > limit {
                    return Err(BenchError::Peer(format!(
                        "no replica replaced the killed writer within {limit:?}"
                    )));
                }
                std::thread::sleep(Duration::from_millis(50));
            }
            Ok(writer.pid)
        });
        super::signal("-CONT", &[self.supervisor.id()]).and(outcome)
    }

    /// Returns the page cache hit and miss counters of each reachable engine, by engine name.
    pub(crate) fn cache_lookups(&self) -> Result<BTreeMap<String, CacheLookups>, BenchError> {
        let engines = self.members()?.into_iter().filter(|member| member.role == ENGINE);
        let of = |member: Member| {
            let metrics = http::metrics(member.http).ok()?;
            let count = |name| total(&metrics, name);
            let found = count("sextant_cache_hits_total");
            Some((member.name, CacheLookups { found, missed: count("sextant_cache_misses_total") }))
        };
        Ok(engines.filter_map(of).collect())
    }

    /// Kills the first process that has `role`.
    pub(crate) fn kill(&self, role: &str) -> Result<KilledProcess, BenchError> {
        let member = self.members()?.into_iter().find(|member| member.role == role);
        let running = member.and_then(|member| Some((member.pid?, member.name)));
        let (pid, name) = running.ok_or_else(|| BenchError::Peer(format!("no {role} is running")))?;
        Ok(KilledProcess { at: super::signal("-KILL", &[pid])?, name, pid })
    }

    /// Waits until the replacement of a killed process reports that it is healthy, and returns that time.
    pub(crate) fn wait_until_healthy(
        &self,
        killed: &KilledProcess,
        limit: Duration,
    ) -> Result<Instant, BenchError> {
        while killed.at.elapsed() < limit {
            let member = self.members()?.into_iter().find(|member| member.name == killed.name);
            let successor = member.filter(|member| member.pid.is_some_and(|pid| pid != killed.pid));
            let healthy = |member: &Member| Health::of(member.http).is_ok();
            if successor.as_ref().is_some_and(healthy) {
                return Ok(Instant::now());
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        Err(BenchError::Peer(format!("{} did not serve within {limit:?} after it was killed", killed.name)))
    }

    fn wait_until_ready(&mut self) -> Result<(), BenchError> {
        let started = Instant::now();
        while started.elapsed() < START_LIMIT {
            if TcpStream::connect(("127.0.0.1", self.port)).is_ok() {
                return Ok(());
            }
            if let Ok(Some(status)) = self.supervisor.try_wait() {
                return Err(BenchError::Peer(format!("sextant dev exited during startup: {status}")));
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Err(BenchError::Peer(format!("sextant dev did not accept connections within {START_LIMIT:?}")))
    }
}

impl SystemUnderTest for SextantCluster {
    fn name(&self) -> &'static str {
        self.name
    }

    fn configuration(&self) -> String {
        let segments = match self.segments {
            SegmentLayout::Full => "six full segments",
            SegmentLayout::FullTail => "three full segments and three tails",
        };
        format!(
            "{}: 3 metadata processes, 6 storage nodes in 3 AZs, 1 writer, write quorum 4/6, {segments}",
            self.name
        )
    }

    fn target(&self) -> ConnectionParams {
        ConnectionParams { port: self.port, user: "postgres".into(), database: "postgres".into() }
    }

    fn processes(&self) -> Result<Vec<Process>, BenchError> {
        let process = |member: Member| Some(Process { role: member.role, pid: member.pid? });
        Ok(self.members()?.into_iter().filter_map(process).collect())
    }

    fn written(&self) -> Result<LogWriteCounters, BenchError> {
        Ok(log_counters(&self.engine_metrics()?))
    }

    fn freed_pages(&self) -> Result<Option<f64>, BenchError> {
        Ok(Some(total(&self.engine_metrics()?, "sextant_engine_freed_pages_total")))
    }
}

impl Crashable for SextantCluster {
    fn server(&self) -> Result<u32, BenchError> {
        self.engine()?.pid.ok_or_else(|| BenchError::Peer("no engine is running".into()))
    }

    fn settle(&self) -> Result<(), BenchError> {
        // Nothing to do: the engine has no checkpoints, and opening a volume replays no log.
        Ok(())
    }

    fn crash(&self) -> Result<Instant, BenchError> {
        self.kill(ENGINE).map(|killed| killed.at)
    }
}

/// The page cache hit and miss counters of one engine.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct CacheLookups {
    found: f64,
    missed: f64,
}

/// Returns the cache hit ratio between two samples, for the engine with the most hits.
pub(crate) fn cache_hit_ratio(
    before: &BTreeMap<String, CacheLookups>,
    after: &BTreeMap<String, CacheLookups>,
) -> f64 {
    let since = |(name, now): (&String, &CacheLookups)| match before.get(name) {
        // A counter that went backwards means that the engine was restarted and counts from zero.
        Some(then) if then.found <= now.found && then.missed <= now.missed => {
            CacheLookups { found: now.found - then.found, missed: now.missed - then.missed }
        }
        _ => *now,
    };
    let most = after.iter().map(since).max_by(|a, b| a.found.total_cmp(&b.found)).unwrap_or_default();
    most.found / (most.found + most.missed).max(1.0)
}

/// Returns the option for a page cache of 256 MiB, unless `options` give a size. The engine's own default follows the host, which
/// would change what a benchmark measures.
pub(crate) fn default_cache(options: &[&str]) -> Option<&'static str> {
    (!options.iter().any(|option| option.starts_with("--cache-bytes"))).then_some("--cache-bytes=268435456")
}

/// Whether the command `verb` of the program `sextant` has `option`.
pub(super) fn has_option(sextant: &Path, verb: &str, option: &str) -> bool {
    let help = Command::new(sextant).args([verb, "--help"]).output();
    help.is_ok_and(|help| String::from_utf8_lossy(&help.stdout).split_whitespace().any(|word| word == option))
}

/// Extracts the log counters from an engine's metrics.
pub(super) fn log_counters(metrics: &str) -> LogWriteCounters {
    let requests = Some(total(metrics, "sextant_volume_sends_total") / COPIES);
    LogWriteCounters { log_bytes: total(metrics, "sextant_volume_log_bytes_total"), requests }
}

/// Returns the sum of a metric over all labels.
pub(super) fn total(metrics: &str, name: &str) -> f64 {
    let of_name = metrics.lines().filter(|line| line.starts_with(name));
    of_name.filter_map(|line| line.rsplit_once(' ')?.1.parse::<f64>().ok()).sum()
}

impl Drop for SextantCluster {
    fn drop(&mut self) {
        let pid = self.supervisor.id().to_string();
        let asked = Command::new("kill").args(["-TERM", &pid]).status().is_ok_and(|s| s.success());
        let started = Instant::now();
        while asked && started.elapsed() < STOP_LIMIT {
            if matches!(self.supervisor.try_wait(), Ok(Some(_))) {
                return;
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        eprintln!("sextant dev did not stop within {STOP_LIMIT:?}; killing its supervisor");
        let _ = self.supervisor.kill();
        let _ = self.supervisor.wait();
    }
}
