//! Runs a whole cluster for one test, with `sextant dev`.

use std::ops::Deref;
use std::path::Path;
use std::process::Command;

use super::handle::small_cache;
use super::standalone::sextant_command;
use super::{ClusterFile, ClusterHandle, Process, StandaloneProcess};
use crate::{Ports, signal, wait_gone, wait_until};

/// The smallest size of a hot log file. Each storage node fills one with zeros at its first start.
pub const LOG_FILE_BYTES: u64 = 8 << 20;
/// On a busy host, an engine may need more time to start than a router waits by default.
pub(super) const ROUTER_HOLD: &str = "--hold-ms=60000";

/// A cluster that belongs to one test. Its processes are killed on drop.
pub struct Cluster {
    supervisor: Option<StandaloneProcess>,
    handle: ClusterHandle,
}

impl Cluster {
    /// Reserves a folder and ports without starting anything.
    #[expect(clippy::new_without_default, reason = "a default value should not reserve ports")]
    pub fn new() -> Cluster {
        Cluster::on(Ports::reserve())
    }

    /// Like `new`, for a saved data folder, whose ports cannot change.
    pub fn on(ports: Ports) -> Cluster {
        Cluster { supervisor: None, handle: ClusterHandle::new(Path::new("data"), "main".to_owned(), ports) }
    }

    /// Starts a new cluster and waits until it accepts SQL connections.
    pub fn started() -> Cluster {
        let mut cluster = Cluster::new();
        cluster.start(&[]);
        cluster
    }

    fn arguments(&self, options: &[&str]) -> Vec<String> {
        let (data, port) = (self.data().display().to_string(), self.port().to_string());
        let log_file_bytes = LOG_FILE_BYTES.to_string();
        let own = ["dev", "--data", &data, "--base-port", &port, "--log-file-bytes", &log_file_bytes];
        [&own[..], &[ROUTER_HOLD], options, small_cache(options)]
            .concat()
            .into_iter()
            .map(str::to_owned)
            .collect()
    }

    /// Builds the `sextant dev` command for this cluster.
    pub fn command(&self, options: &[&str]) -> Command {
        let mut command = sextant_command();
        command.args(self.arguments(options));
        command
    }

    /// Starts the cluster and waits until it accepts SQL connections.
    pub fn start(&mut self, options: &[&str]) {
        self.start_with_env(options, &[]);
    }

    /// Like `start`, with additional environment variables for all processes.
    pub fn start_with_env(&mut self, options: &[&str], env: &[(String, String)]) {
        assert!(self.supervisor.is_none(), "the cluster is already running");
        self.supervisor =
            Some(StandaloneProcess::start_with_env(&self.arguments(options), &self.log("supervisor"), env));
        self.wait_ready();
    }

    /// Waits until this cluster's supervisor reports that SQL connections are accepted.
    pub fn wait_ready(&mut self) {
        let data = self.data();
        let supervisor = self.supervisor.as_mut().expect("the cluster is running");
        wait_until("the cluster is ready", || {
            assert_eq!(supervisor.exit_status(), None, "the supervisor has exited");
            ClusterFile::read(&data)
                .is_some_and(|file| file.ready && file.supervisor_pid == Some(supervisor.pid()))
        });
    }

    /// Returns what the supervisor has printed so far.
    pub fn supervisor_output(&self) -> String {
        std::fs::read_to_string(self.log("supervisor")).unwrap_or_default()
    }

    /// Returns `cluster.json` as it is now.
    pub fn file(&self) -> ClusterFile {
        ClusterFile::read(&self.data()).expect("cluster.json")
    }

    /// Returns the processes of a role.
    pub fn role(&self, role: &str) -> Vec<Process> {
        self.file().role(role)
    }

    /// Returns the first engine.
    pub fn engine(&self) -> Process {
        self.role("engine").remove(0)
    }

    /// Starts a storage node that is down, outside the supervisor and without an archive.
    pub fn start_node(&self, node: &Process, options: &[&str]) -> StandaloneProcess {
        self.start_node_with_env(node, options, &[])
    }

    /// Like `start_node`, with additional environment variables.
    pub fn start_node_with_env(
        &self,
        node: &Process,
        options: &[&str],
        env: &[(String, String)],
    ) -> StandaloneProcess {
        let mut arguments = vec![
            "segment".to_owned(),
            format!("--az={}", node.az.expect("a storage node has a zone")),
            format!("--listen={}", node.address),
            format!("--http={}", node.http),
            format!("--data={}", node.data.display()),
            format!("--log-file-bytes={LOG_FILE_BYTES}"),
        ];
        arguments.extend(options.iter().map(|word| (*word).to_owned()).chain(self.meta_flags()));
        StandaloneProcess::start_with_env(&arguments, &node.log, env)
    }

    /// Stops the cluster with SIGTERM and asserts a clean exit.
    pub fn stop(&mut self) {
        self.supervisor.take().expect("the cluster is running").stop();
        assert_eq!(self.file().supervisor_pid, None);
    }

    /// Kills every process at once.
    pub fn kill_all(&mut self) {
        let pids = self.file().pids();
        let supervisor = self.supervisor.take().expect("the cluster is running");
        signal(supervisor.pid(), libc::SIGKILL);
        pids.iter().for_each(|pid| signal(*pid, libc::SIGKILL));
        pids.into_iter().for_each(wait_gone);
    }

    /// Kills only the supervisor, and returns its child processes.
    pub fn kill_supervisor(&mut self) -> Vec<u32> {
        let supervisor = self.supervisor.take().expect("the cluster is running").pid();
        let file = ClusterFile::read(&self.data()).filter(|file| file.supervisor_pid == Some(supervisor));
        file.map(ClusterFile::pids).unwrap_or_default()
    }
}

impl Deref for Cluster {
    type Target = ClusterHandle;

    fn deref(&self) -> &ClusterHandle {
        &self.handle
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if self.supervisor.is_some() {
            self.kill_supervisor().into_iter().for_each(wait_gone);
        } else if std::thread::panicking() {
            // The test may have failed before it could stop a detached supervisor.
            let _ = sextant_command().args(["dev", "stop", "--data"]).arg(self.data()).output();
        }
    }
}
