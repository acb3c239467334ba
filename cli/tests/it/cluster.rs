//! Runs a cluster of real processes for a test, using `sextant dev` with a temporary folder and a free range of ports.
//!
//! Dropping the cluster never leaves a process running: the supervisor is killed, and the kernel then kills its children.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use flate2::read::GzDecoder;
use serde::Deserialize;
use sextant_fire::bank::connect_to_writer;
pub(crate) use sextant_fire::ports::Ports;
pub(crate) use sextant_fire::process::{is_running, signal};
use sextant_fire::proxy::Proxy;
use tempfile::TempDir;
use tokio_postgres::Client;

use crate::permit::ClusterPermit;

/// The program under test.
pub(crate) const SEXTANT: &str = env!("CARGO_BIN_EXE_sextant");
/// Timeout for a cluster to accept SQL connections. It allows for ten processes starting on a busy two-core machine.
pub(crate) const READY: Duration = Duration::from_secs(60);

/// The fields of `cluster.json` that tests read.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct ClusterFile {
    pub(crate) postgres_url: String,
    pub(crate) supervisor_pid: Option<u32>,
    pub(crate) ready: bool,
    pub(crate) children: Vec<Process>,
}

/// A process in `cluster.json`.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct Process {
    pub(crate) name: String,
    pub(crate) role: String,
    pub(crate) az: Option<u16>,
    pub(crate) pid: Option<u32>,
    pub(crate) restarts: u32,
    pub(crate) address: std::net::SocketAddr,
    pub(crate) http: std::net::SocketAddr,
    pub(crate) data: PathBuf,
    pub(crate) log: PathBuf,
}

/// A cluster under test.
pub(crate) struct Cluster {
    folder: TempDir,
    ports: Ports,
    supervisor: Option<Child>,
    _turn: Option<ClusterPermit>,
}

impl Cluster {
    /// Reserves a folder and ports without starting anything.
    pub(crate) fn new() -> Cluster {
        Cluster::of(Some(ClusterPermit::shared()), Ports::reserve)
    }

    /// Like `new`, but waits until no other test runs a cluster.
    pub(crate) fn alone() -> Cluster {
        Cluster::of(Some(ClusterPermit::alone()), Ports::reserve)
    }

    fn of(turn: Option<ClusterPermit>, ports: impl FnOnce() -> Ports) -> Cluster {
        let folder = TempDir::with_prefix("sextant-test-").expect("temporary folder");
        Cluster { folder, ports: ports(), supervisor: None, _turn: turn }
    }

    /// Creates a second cluster that shares this one's concurrency slot.
    pub(crate) fn beside(&self) -> Cluster {
        Cluster::of(None, Ports::reserve)
    }

    /// Unpacks a saved data folder whose processes use the ports from `base_port`.
    pub(crate) fn from_saved_folder(archive: File, base_port: u16) -> Cluster {
        let cluster = Cluster::of(Some(ClusterPermit::shared()), || Ports::reserve_at(base_port));
        tar::Archive::new(GzDecoder::new(archive)).unpack(cluster.folder.path()).expect("unpacks");
        cluster
    }

    /// Starts a cluster and waits until it accepts SQL connections.
    pub(crate) fn started() -> Cluster {
        let mut cluster = Cluster::new();
        cluster.start(&[]);
        cluster
    }

    /// The data folder.
    pub(crate) fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    /// Returns the SQL port.
    pub(crate) fn port(&self) -> u16 {
        self.ports.base
    }

    /// Builds the `sextant dev` command for this cluster.
    pub(crate) fn command(&self, options: &[&str]) -> Command {
        let mut command = Command::new(SEXTANT);
        command.arg("dev").arg("--data").arg(self.data());
        command.args(["--base-port", &self.port().to_string()]).args(options).stdin(Stdio::null());
        command
    }

    /// Starts the cluster and waits until it accepts SQL connections.
    pub(crate) fn start(&mut self, options: &[&str]) {
        self.launch(options);
        self.wait_ready();
    }

    /// Starts the supervisor without waiting for the cluster to be ready.
    pub(crate) fn launch(&mut self, options: &[&str]) {
        assert!(self.supervisor.is_none(), "already running");
        let output = File::options().create(true).append(true).open(self.output()).expect("output file");
        let child = self
            .command(options)
            .stdout(output.try_clone().expect("second handle"))
            .stderr(output)
            .spawn()
            .expect("sextant starts");
        self.supervisor = Some(child);
    }

    /// Waits until this cluster's supervisor reports that SQL connections are accepted.
    pub(crate) fn wait_ready(&mut self) {
        let pid = self.supervisor.as_ref().expect("running").id();
        let deadline = Instant::now() + READY;
        while !self.try_file().is_some_and(|file| file.ready && file.supervisor_pid == Some(pid)) {
            if let Some(status) = self.supervisor.as_mut().and_then(|s| s.try_wait().expect("status")) {
                self.supervisor = None;
                panic!("the supervisor ended with {status}: {}", self.supervisor_output());
            }
            assert!(Instant::now() < deadline, "not ready after {READY:?}");
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// What the supervisor printed so far.
    pub(crate) fn supervisor_output(&self) -> String {
        std::fs::read_to_string(self.output()).unwrap_or_default()
    }

    fn output(&self) -> PathBuf {
        self.folder.path().join("supervisor.out")
    }

    /// `cluster.json` as it is now.
    pub(crate) fn file(&self) -> ClusterFile {
        self.try_file().expect("cluster.json")
    }

    fn try_file(&self) -> Option<ClusterFile> {
        let bytes = std::fs::read(self.data().join("cluster.json")).ok()?;
        Some(serde_json::from_slice(&bytes).expect("cluster.json is never torn"))
    }

    /// The processes of a role.
    pub(crate) fn role(&self, role: &str) -> Vec<Process> {
        self.file().children.into_iter().filter(|child| child.role == role).collect()
    }

    /// The flags that name the metadata processes.
    pub(crate) fn meta_flags(&self) -> Vec<String> {
        self.role("meta").iter().flat_map(|member| ["--meta".into(), member.address.to_string()]).collect()
    }

    /// Starts an extra engine on the cluster's `nth` engine port. Returns it and its SQL port.
    pub(crate) fn engine_for(
        &self,
        volume: &str,
        instance: &str,
        nth: u16,
        more: &[&str],
    ) -> (StandaloneProcess, u16) {
        self.engine_at(self.meta_flags(), (volume, instance), nth, more)
    }

    /// Starts an extra engine that reaches the metadata leader only through a proxy.
    pub(crate) async fn engine_behind_proxy(
        &self,
        volume: &str,
        instance: &str,
    ) -> (StandaloneProcess, u16, Proxy) {
        let leader = self.status()["leader"].as_u64().expect("a leader");
        let leader = self.role("meta")[leader as usize - 1].address;
        let at = ([127, 0, 0, 1], self.port() + 9).into();
        let proxy = Proxy::start(at, leader, 1).await.expect("a proxy");
        let (engine, port) =
            self.engine_at(vec!["--meta".into(), at.to_string()], (volume, instance), 1, &[]);
        (engine, port, proxy)
    }

    fn engine_at(
        &self,
        meta: Vec<String>,
        (volume, instance): (&str, &str),
        nth: u16,
        more: &[&str],
    ) -> (StandaloneProcess, u16) {
        let (port, http) = (self.port() + nth, self.port() + 50 + nth);
        let words = ["engine", "--volume", volume, "--instance", instance, "--listen"];
        let mut words: Vec<String> = words.map(str::to_owned).into();
        words.extend([format!("127.0.0.1:{port}"), "--http".to_owned(), format!("127.0.0.1:{http}")]);
        words.extend(meta);
        words.extend(more.iter().map(|word| (*word).to_owned()));
        (StandaloneProcess::start(&words, &self.data().join(format!("logs/{instance}.log"))), port)
    }

    /// Returns the output of `sextant status --output json`.
    pub(crate) fn status(&self) -> serde_json::Value {
        let mut command = Command::new(SEXTANT);
        command.args(["status", "--output", "json", "--data"]).arg(self.data());
        let (status, printed) = output(&mut command, Duration::from_secs(20));
        // Exit code 1 means that a volume is not writable; the report is still printed.
        assert!(matches!(status.code(), Some(0 | 1)), "{status}: {printed}");
        serde_json::from_str(&printed).unwrap_or_else(|error| panic!("{error}: {printed}"))
    }

    /// Returns the first engine.
    pub(crate) fn engine(&self) -> Process {
        self.role("engine").remove(0)
    }

    /// Stops the cluster with SIGTERM and asserts a clean exit.
    pub(crate) fn stop(&mut self) {
        let mut supervisor = self.supervisor.take().expect("running");
        signal(supervisor.id(), libc::SIGTERM);
        let status = wait(&mut supervisor, Duration::from_secs(45));
        assert!(status.success(), "stopped with {status}: {}", self.supervisor_output());
        assert_eq!(self.file().supervisor_pid, None);
    }

    /// Kills every process at once.
    pub(crate) fn kill_all(&mut self) {
        let file = self.file();
        let mut supervisor = self.supervisor.take().expect("running");
        let pids: Vec<u32> = file.children.iter().filter_map(|child| child.pid).collect();
        signal(supervisor.id(), libc::SIGKILL);
        pids.iter().for_each(|pid| signal(*pid, libc::SIGKILL));
        supervisor.wait().expect("reaped");
        pids.iter().for_each(|pid| wait_gone(*pid));
    }

    /// Kills only the supervisor, and returns its child processes.
    pub(crate) fn kill_supervisor(&mut self) -> Vec<u32> {
        let pids = self.file().children.iter().filter_map(|child| child.pid).collect();
        let mut supervisor = self.supervisor.take().expect("running");
        supervisor.kill().expect("killed");
        supervisor.wait().expect("reaped");
        pids
    }

    /// Connects to the engine, retrying until the startup timeout expires.
    pub(crate) async fn connect(&self) -> Client {
        connect_to(self.port()).await
    }
}

/// Connects to the writer at `port`, retrying until the startup timeout expires.
pub(crate) async fn connect_to(port: u16) -> Client {
    let client = connect_to_writer(&[port], READY).await;
    client.unwrap_or_else(|| panic!("no SQL at port {port} after {READY:?}"))
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let pids: Vec<u32> =
            self.try_file().iter().flat_map(|file| &file.children).filter_map(|child| child.pid).collect();
        if let Some(mut supervisor) = self.supervisor.take() {
            let _ = supervisor.kill();
            let _ = supervisor.wait();
            pids.iter().for_each(|pid| wait_gone(*pid));
        }
        if std::thread::panicking() {
            self.show_logs();
        }
    }
}

impl Cluster {
    /// Prints the end of every log, to help diagnose a failed test.
    fn show_logs(&self) {
        eprintln!("--- supervisor ---\n{}", self.supervisor_output());
        let logs = std::fs::read_dir(self.data().join("logs")).into_iter().flatten().flatten();
        for path in logs.map(|entry| entry.path()) {
            let log = std::fs::read_to_string(&path).unwrap_or_default();
            let lines: Vec<&str> = log.lines().collect();
            let name = path.file_stem().unwrap_or_default().display();
            eprintln!("--- {name} ---\n{}", lines[lines.len().saturating_sub(15)..].join("\n"));
        }
    }
}

/// A process started outside the supervisor; killed on drop.
pub(crate) struct StandaloneProcess(Child);

impl StandaloneProcess {
    /// Starts `sextant` with these arguments; its log is appended to `log`.
    pub(crate) fn start(arguments: &[String], log: &Path) -> StandaloneProcess {
        let log = File::options().create(true).append(true).open(log).expect("log");
        let mut command = Command::new(SEXTANT);
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        StandaloneProcess(command.spawn().expect("starts"))
    }

    pub(crate) fn pid(&self) -> u32 {
        self.0.id()
    }

    /// Waits until the process exits on its own.
    pub(crate) fn ended(&mut self, max_wait: Duration) -> ExitStatus {
        wait(&mut self.0, max_wait)
    }

    /// Stops the process with SIGTERM and asserts a clean exit.
    pub(crate) fn stop(mut self) {
        signal(self.0.id(), libc::SIGTERM);
        let status = wait(&mut self.0, Duration::from_secs(15));
        assert!(status.success(), "stopped with {status}");
    }
}

impl Drop for StandaloneProcess {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Waits until a process is gone.
pub(crate) fn wait_gone(pid: u32) {
    wait_until(Duration::from_secs(10), &format!("process {pid} is gone"), || !is_running(pid));
}

/// Waits until `done`, or fails the test.
pub(crate) fn wait_until(max_wait: Duration, what: &str, mut done: impl FnMut() -> bool) {
    let deadline = Instant::now() + max_wait;
    while !done() {
        if Instant::now() >= deadline {
            // Do not panic again if this runs during the cleanup of a failed test.
            assert!(std::thread::panicking(), "after {max_wait:?} still not: {what}");
            return;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Waits for a child of this process, and kills it when it takes too long.
pub(crate) fn wait(child: &mut Child, max_wait: Duration) -> ExitStatus {
    let deadline = Instant::now() + max_wait;
    loop {
        if let Some(status) = child.try_wait().expect("status") {
            return status;
        }
        if Instant::now() >= deadline {
            child.kill().expect("killed");
            child.wait().expect("reaped");
            panic!("still running after {max_wait:?}");
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Runs a command that must exit within `max_wait`, and returns its exit status and all its output.
pub(crate) fn output(command: &mut Command, max_wait: Duration) -> (ExitStatus, String) {
    let printed = tempfile::NamedTempFile::new().expect("temporary file");
    let handle = || printed.reopen().expect("second handle");
    // Open the file in append mode, so that stdout and stderr do not overwrite each other.
    let file = File::options().append(true).open(printed.path()).expect("append");
    command.stdin(Stdio::null()).stdout(file.try_clone().expect("handle")).stderr(file);
    let mut child = command.spawn().expect("starts");
    let status = wait(&mut child, max_wait);
    let text = std::io::read_to_string(handle()).expect("text");
    (status, text)
}
