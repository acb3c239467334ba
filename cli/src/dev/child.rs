//! Starts, monitors and signals one process of a development cluster.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::time::{Duration, Instant};

use sextant_control::log_file::redirect_output;
use tokio::process::Command;
use tokio::sync::mpsc;

use super::SupervisorOptions;
use super::layout::{ChildSpec, Layout};
use crate::cluster_file::Role;

/// Number of bytes at the end of a log that are searched for its last line.
const LOG_TAIL_BYTES: u64 = 4096;
/// Initial restart delay. It doubles up to [`BACKOFF_MAX`] until the process stays up for [`STEADY`].
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(5);
const STEADY: Duration = Duration::from_secs(10);

/// Notification that a child process has exited.
#[derive(Debug)]
pub(crate) struct Exited {
    /// Index in the supervisor's list of children.
    pub(crate) index: usize,
    /// The exit status, or the error from waiting for it.
    pub(crate) status: io::Result<ExitStatus>,
}

/// A supervised process and its restart state.
#[derive(Debug)]
pub(crate) struct Child {
    pub(crate) spec: ChildSpec,
    pub(crate) pid: Option<u32>,
    pub(crate) restarts: u32,
    /// Whether the process was stopped deliberately and must not be restarted.
    pub(crate) is_stopped: bool,
    started: Instant,
    backoff: Duration,
}

impl Child {
    pub(crate) fn new(spec: ChildSpec) -> Child {
        let started = Instant::now();
        Child { spec, pid: None, restarts: 0, is_stopped: false, started, backoff: BACKOFF_MIN }
    }

    /// Starts the process, appending to its log, and reports its exit on `exits`.
    pub(crate) fn start(
        &mut self,
        index: usize,
        layout: &Layout,
        wishes: &SupervisorOptions,
        exits: mpsc::Sender<Exited>,
    ) -> io::Result<()> {
        let is_quiet = layout.server.is_some() && matches!(self.spec.role, Role::Meta | Role::Segment);
        // After an upgrade has replaced the program's file, the kernel appends this to its path.
        let program = std::env::current_exe()?;
        let mut command = Command::new(program.to_string_lossy().trim_end_matches(" (deleted)"));
        command
            .arg("--supervisor")
            .arg(std::process::id().to_string())
            .args(layout.arguments(&self.spec))
            .args(wishes.log_arguments())
            // A server's processes share one log, in which these two would hide the engine's lines.
            .args((is_quiet && wishes.log.is_none()).then_some("--log=warn"))
            .stdin(Stdio::null())
            // Use a separate process group so that Ctrl-C reaches only the supervisor, which controls the shutdown order.
            .process_group(0);
        if layout.server.is_none() {
            redirect_output(&mut command, &self.spec.log);
        }
        let mut process = command.spawn()?;
        self.pid = process.id();
        self.started = Instant::now();
        tokio::spawn(async move {
            let status = process.wait().await;
            // Ignore a send error, which only means that the supervisor has exited.
            let _ = exits.send(Exited { index, status }).await;
        });
        Ok(())
    }

    /// Records the exit and returns the delay before the next start.
    pub(crate) fn ended(&mut self) -> Duration {
        self.pid = None;
        if self.started.elapsed() >= STEADY {
            self.backoff = BACKOFF_MIN;
        }
        let pause = self.backoff;
        self.backoff = (pause * 2).min(BACKOFF_MAX);
        pause
    }

    /// Sends `signal` to the process, if it runs.
    pub(crate) fn signal(&self, signal: libc::c_int) {
        let Some(pid) = self.pid.and_then(|pid| libc::pid_t::try_from(pid).ok()) else { return };
        // SAFETY: kill touches no memory. The pid belongs to a child whose exit has not been reported yet.
        unsafe { libc::kill(pid, signal) };
    }
}

/// Returns the last non-empty line of a log, for the message about an exited process.
pub(crate) fn last_line(log: &Path) -> Option<String> {
    let mut file = File::open(log).ok()?;
    let len = file.metadata().ok()?.len();
    file.seek(SeekFrom::Start(len.saturating_sub(LOG_TAIL_BYTES))).ok()?;
    let mut tail = Vec::new();
    file.read_to_end(&mut tail).ok()?;
    String::from_utf8_lossy(&tail).lines().rev().find(|line| !line.trim().is_empty()).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restarts_come_slower_and_slower_up_to_a_limit() {
        let layout = Layout::new(Path::new("d"), 5440, 2, 0).expect("fits");
        let mut child = Child::new(layout.children[0].clone());
        let pauses: Vec<u128> = (0..8).map(|_| child.ended().as_millis()).collect();
        assert_eq!(pauses, [100, 200, 400, 800, 1600, 3200, 5000, 5000]);
    }

    #[test]
    fn the_last_line_of_a_log_is_found() {
        let dir = tempfile::tempdir().expect("tempdir");
        let log = dir.path().join("x.log");
        assert_eq!(last_line(&log), None);
        std::fs::write(&log, format!("{}\nthe reason\n\n", "x".repeat(10_000))).expect("write");
        assert_eq!(last_line(&log).as_deref(), Some("the reason"));
    }
}
