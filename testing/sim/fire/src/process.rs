//! Starts, signals and monitors child processes.

use std::fs::File;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

pub use sextant_testkit::{is_running, signal};

/// One role of a cluster: a command line, and its process if it is running. The kernel kills the process when the thread that
/// started it exits, so start it from a thread that lives as long as the cluster.
#[derive(Debug)]
pub struct RoleProcess {
    /// The name used in reports and for the role's log file and data directory.
    pub name: String,
    program: PathBuf,
    arguments: Vec<String>,
    /// Additional environment variables, which take effect at the next start.
    pub(crate) env: Vec<(String, String)>,
    log: PathBuf,
    child: Option<Child>,
    paused: bool,
}

impl RoleProcess {
    /// Creates a role without starting it. Its output is appended to `log`.
    #[must_use]
    pub fn new(name: String, program: &Path, arguments: Vec<String>, log: PathBuf) -> RoleProcess {
        RoleProcess {
            name,
            program: program.to_owned(),
            arguments,
            env: Vec::new(),
            log,
            child: None,
            paused: false,
        }
    }

    /// Appends command-line arguments, which take effect at the next start.
    pub(crate) fn add_arguments(&mut self, more: &[String]) {
        self.arguments.extend_from_slice(more);
    }

    /// Changes the value that follows `flag`, or adds both. This takes effect at the next start.
    pub(crate) fn set_argument(&mut self, flag: &str, value: String) {
        match self.arguments.iter().position(|argument| argument == flag) {
            Some(at) => self.arguments[at + 1] = value,
            None => self.arguments.extend([flag.to_owned(), value]),
        }
    }

    /// Starts the process unless it is already running.
    pub fn start(&mut self) -> io::Result<()> {
        if self.child.is_some() {
            return Ok(());
        }
        let log = File::options().create(true).append(true).open(&self.log)?;
        let mut command = Command::new(&self.program);
        command.arg("--supervisor").arg(std::process::id().to_string()).args(&self.arguments);
        // An engine writes its list of cached pages to TMPDIR.
        command.env("TMPDIR", self.log.with_file_name("")).envs(self.env.iter().cloned());
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).process_group(0);
        self.child = Some(command.spawn()?);
        self.paused = false;
        Ok(())
    }

    /// Whether the process was started and has not been seen to exit. It may be paused. [`RoleProcess::take_exit_status`] detects an exit.
    #[must_use]
    pub fn is_started(&self) -> bool {
        self.child.is_some()
    }

    /// Returns the exit status if the process has exited by itself. Each exit is reported once.
    pub fn take_exit_status(&mut self) -> Option<ExitStatus> {
        let status = self.child.as_mut()?.try_wait().ok()??;
        self.child = None;
        Some(status)
    }

    /// Kills the process with SIGKILL and waits for it. Returns whether it was running.
    pub fn kill(&mut self) -> bool {
        self.send_sigkill();
        self.reap()
    }

    /// Sends SIGKILL without waiting, so that many processes can die at once. The caller must then call [`RoleProcess::reap`].
    pub fn send_sigkill(&self) {
        if let Some(child) = &self.child {
            signal(child.id(), libc::SIGKILL);
        }
    }

    /// Waits for a signalled process to exit. Returns whether there was a process.
    pub fn reap(&mut self) -> bool {
        self.child.take().is_some_and(|mut child| child.wait().is_ok())
    }

    /// Sends SIGTERM, and then SIGKILL if the process has not exited within `patience`.
    pub fn stop(&mut self, patience: Duration) {
        self.resume();
        let Some(child) = &mut self.child else { return };
        signal(child.id(), libc::SIGTERM);
        let deadline = Instant::now() + patience;
        while Instant::now() < deadline {
            if self.take_exit_status().is_some() {
                return;
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        self.kill();
    }

    /// Pauses the process with SIGSTOP.
    pub fn pause(&mut self) {
        if let Some(child) = &self.child {
            signal(child.id(), libc::SIGSTOP);
            self.paused = true;
        }
    }

    /// Resumes a paused process with SIGCONT.
    pub fn resume(&mut self) {
        if let Some(child) = self.child.as_ref().filter(|_| self.paused) {
            signal(child.id(), libc::SIGCONT);
        }
        self.paused = false;
    }

    /// Returns the last lines of the role's log.
    #[must_use]
    pub fn log_tail(&self, lines: usize) -> String {
        let log = std::fs::read(&self.log).unwrap_or_default();
        let log = String::from_utf8_lossy(&log);
        let all: Vec<&str> = log.lines().collect();
        all[all.len().saturating_sub(lines)..].join("\n")
    }
}

impl Drop for RoleProcess {
    fn drop(&mut self) {
        self.kill();
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `RoleProcess`")]
pub use self::RoleProcess as Role;
#[deprecated(since = "0.3.0", note = "renamed to `is_running`")]
pub use self::is_running as runs;

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    /// Returns a role that runs a shell script and ignores its arguments.
    fn shell(dir: &Path, script: &str) -> RoleProcess {
        let path = dir.join("role.sh");
        std::fs::write(&path, format!("#!/bin/sh\n{script}\n")).expect("script");
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).expect("mode");
        RoleProcess::new("role".into(), &path, Vec::new(), dir.join("log"))
    }

    #[test]
    fn a_role_starts_pauses_and_dies() {
        let dir = tempfile::tempdir().expect("tempdir");
        let mut role = shell(dir.path(), "echo hello; exec sleep 60");
        role.start().expect("starts");
        let pid = role.child.as_ref().expect("runs").id();
        role.pause();
        assert!(is_running(pid) && role.take_exit_status().is_none());
        role.resume();
        assert!(role.kill());
        assert!(!is_running(pid) && !role.is_started() && !role.kill());
    }

    #[test]
    fn one_that_ends_by_itself_tells_how() {
        let dir = tempfile::tempdir().expect("tempdir");
        let mut role = shell(dir.path(), "echo the reason; exit 7");
        role.start().expect("starts");
        let deadline = Instant::now() + Duration::from_secs(10);
        let status = loop {
            if let Some(status) = role.take_exit_status() {
                break status;
            }
            assert!(Instant::now() < deadline, "it does not end");
            std::thread::sleep(Duration::from_millis(10));
        };
        assert_eq!(status.code(), Some(7));
        assert_eq!(role.log_tail(1), "the reason");
        assert!(role.take_exit_status().is_none(), "told once");
    }
}
