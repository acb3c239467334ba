//! Runs a `sextant dev --replicas 1` cluster, and changes its writer.
//!
//! The supervisor delays repeated restarts by up to five seconds. It therefore runs with `--no-restart`, and
//! this module restarts an engine with the command line that the supervisor gave it.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde_json::Value;
use sextant_meta::MetaClient;
use sextant_node::http_get;
use sextant_redo::VolumeEpoch;
use tokio::time::sleep;

use crate::ports::Ports;
use crate::process::{RoleProcess, is_running, signal};
use crate::storm::START_LIMIT;

const VOLUME: &str = "main";
const ENGINES: [&str; 2] = ["engine-1", "engine-2"];
/// Without these storage nodes, no commit reaches its quorum.
const HALF_OF_STORAGE: [&str; 3] = ["segment-1", "segment-3", "segment-5"];
/// The time in which most clients reach their next commit.
const COMMIT_STALL: Duration = Duration::from_millis(100);
const POLL_INTERVAL: Duration = Duration::from_millis(25);
const HEALTH_LIMIT: Duration = Duration::from_secs(2);
const STOP_LIMIT: Duration = Duration::from_secs(15);

/// Polls until `probe` returns a value. The error names the awaited condition `what`.
pub(super) async fn wait_until<T>(
    what: &str,
    mut probe: impl AsyncFnMut() -> Option<T>,
) -> Result<T, String> {
    let deadline = Instant::now() + START_LIMIT;
    while Instant::now() < deadline {
        if let Some(value) = probe().await {
            return Ok(value);
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(format!("the run waited {START_LIMIT:?} in vain until {what}"))
}

/// Returns the ID of a running process and its entry in the `cluster.json` of `dir`.
fn find_process(dir: &Path, name: &str) -> Option<(u32, Value)> {
    let file: Value = serde_json::from_slice(&std::fs::read(dir.join("cluster.json")).ok()?).ok()?;
    let child = file["children"].as_array()?.iter().find(|child| child["name"] == name)?;
    Some((u32::try_from(child["pid"].as_u64()?).ok()?, child.clone()))
}

pub(super) struct Engine {
    /// The process that the supervisor started, until it has ended.
    pub(super) first_pid: Option<u32>,
    successor: RoleProcess,
    pub(super) http: String,
}

impl Engine {
    fn find(sextant: &Path, dir: &Path, name: &str) -> Option<Engine> {
        let (pid, child) = find_process(dir, name)?;
        let line = std::fs::read_to_string(format!("/proc/{pid}/cmdline")).ok()?;
        let arguments = line[line.find("\0engine\0")? + 1..].split_terminator('\0').map(str::to_owned);
        let log = child["log"].as_str()?.into();
        let successor = RoleProcess::new(name.to_owned(), sextant, arguments.collect(), log);
        Some(Engine { first_pid: Some(pid), successor, http: child["http"].as_str()?.to_owned() })
    }

    /// Kills the engine with SIGKILL and waits until it has exited.
    pub(super) async fn kill(&mut self) -> Result<(), String> {
        self.successor.kill();
        let Some(pid) = self.first_pid.take() else { return Ok(()) };
        signal(pid, libc::SIGKILL);
        wait_until("the killed engine has exited", async || (!is_running(pid)).then_some(())).await
    }

    /// Starts the engine unless it is running.
    pub(super) fn restart(&mut self) -> Result<(), String> {
        self.first_pid.take_if(|pid| !is_running(*pid));
        self.successor.take_exit_status();
        if self.first_pid.is_some() {
            return Ok(());
        }
        self.successor.start().map_err(|error| format!("cannot restart {}: {error}", self.successor.name))
    }

    async fn has_role(&self, role: &str) -> bool {
        http_get::health(&self.http, HEALTH_LIMIT).await.is_ok_and(|health| health["detail"]["role"] == role)
    }
}

pub(super) struct DevCluster {
    pub(super) engines: Vec<Engine>,
    supervisor: RoleProcess,
    meta: MetaClient,
    dir: PathBuf,
    pub(super) ports: Ports,
}

impl DevCluster {
    /// Starts the cluster, with its data in `dir/data`. Dropping it leaves all logs in `dir/logs`.
    pub(super) async fn start(sextant: &Path, dir: &Path) -> io::Result<DevCluster> {
        let ports = Ports::reserve();
        let data = dir.join("data");
        let (folder, base) = (data.display().to_string(), ports.base.to_string());
        std::fs::create_dir(dir.join("logs"))?;
        let words = ["dev", "--replicas", "1", "--no-restart", "--data", &folder, "--base-port", &base];
        let cache = ["--cache-bytes", crate::burst::CACHE_BYTES];
        let arguments = words.into_iter().chain(cache).map(str::to_owned).collect();
        let mut supervisor = RoleProcess::new("dev".to_owned(), sextant, arguments, dir.join("logs/dev.log"));
        supervisor.start()?;
        let find = async || ENGINES.iter().map(|name| Engine::find(sextant, &data, name)).collect();
        let engines = wait_until("both engines run", find).await.map_err(|why| {
            io::Error::other(format!("{why}; the supervisor's log ends with\n{}", supervisor.log_tail(5)))
        })?;
        let meta = MetaClient::new(meta_addresses(&ports).to_vec());
        Ok(DevCluster { engines, supervisor, meta, dir: dir.to_owned(), ports })
    }

    /// Returns the flags that a router needs to reach the cluster.
    pub(super) fn flags(&self) -> Vec<String> {
        meta_addresses(&self.ports).map(|address| ["--meta".to_owned(), address.to_string()]).concat()
    }

    /// Waits until one engine is the writer and the other its replica, and returns the writer's index and
    /// epoch. It restarts engines that have exited, as the supervisor would.
    pub(super) async fn wait_for_replica(&mut self) -> Result<(usize, VolumeEpoch), String> {
        let probe = async || {
            if let Err(error) = self.engines.iter_mut().try_for_each(Engine::restart) {
                return Some(Err(error));
            }
            let writer = self.writer().await?;
            self.engines[1 - writer.0].has_role("replica").await.then_some(Ok(writer))
        };
        wait_until("the writer has a replica", probe).await?
    }

    /// Returns the index and the epoch of the writer, if it serves clients.
    pub(super) async fn writer(&self) -> Option<(usize, VolumeEpoch)> {
        let writer = self.meta.volume(VOLUME).await.ok()?.writer?;
        let index = ENGINES.iter().position(|name| *name == writer.instance)?;
        self.engines[index].has_role("writer").await.then_some((index, writer.epoch))
    }

    /// Kills the writer while commits wait for paused storage nodes. The nodes then resume and store the log
    /// that they were sent, so these transactions commit although the writer never answered them.
    pub(super) async fn kill_with_waiting_commits(&mut self, writer: usize) -> Result<(), String> {
        let data = self.dir.join("data");
        let nodes = HALF_OF_STORAGE.iter().map(|name| Some(find_process(&data, name)?.0));
        let nodes: Vec<u32> = nodes.collect::<Option<_>>().ok_or("a storage node has exited")?;
        nodes.iter().for_each(|pid| signal(*pid, libc::SIGSTOP));
        sleep(COMMIT_STALL).await;
        let killed = self.engines[writer].kill().await;
        nodes.iter().for_each(|pid| signal(*pid, libc::SIGCONT));
        killed
    }

    /// Requests a switchover to the engine with the index `to`, as `sextant instance switchover` does.
    pub(super) async fn switch_over(&self, to: usize) -> Result<(), String> {
        let request = async || {
            let volume = self.meta.volume(VOLUME).await.ok()?;
            if volume.writer?.instance != ENGINES[to] {
                self.meta.switch_over(volume.id, Some(ENGINES[to]), false, false).await.ok()?;
            }
            Some(())
        };
        wait_until("the metadata group accepts a switchover", request).await
    }
}

impl Drop for DevCluster {
    /// Waits for all processes to exit, so that none writes to the folder while it is removed.
    fn drop(&mut self) {
        self.engines.clear();
        self.supervisor.stop(STOP_LIMIT);
        if let Err(error) = std::fs::rename(self.dir.join("data/logs"), self.dir.join("logs/dev")) {
            println!("cannot save the cluster's logs: {error}");
        }
    }
}

fn meta_addresses(ports: &Ports) -> [SocketAddr; 3] {
    [11, 12, 13].map(|offset| SocketAddr::from((Ipv4Addr::LOCALHOST, ports.base + offset)))
}
