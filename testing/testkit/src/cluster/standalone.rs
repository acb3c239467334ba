//! Runs one `sextant` process in the background.

use std::ffi::OsStr;
use std::fs::File;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};

use crate::tools::program;
use crate::{signal, tool_command, wait};

/// Builds a command for the program under test.
pub(super) fn sextant_command() -> Command {
    tool_command(program())
}

/// A process that the test has started itself. It is killed on drop.
pub struct StandaloneProcess(Child);

impl StandaloneProcess {
    /// Starts `sextant`. Its output is appended to `log`, and its temporary files go to the same folder.
    pub fn start(arguments: &[impl AsRef<OsStr>], log: &Path) -> StandaloneProcess {
        StandaloneProcess::start_with_env(arguments, log, &[])
    }

    /// Like `start`, with additional environment variables.
    pub fn start_with_env(
        arguments: &[impl AsRef<OsStr>],
        log: &Path,
        env: &[(String, String)],
    ) -> StandaloneProcess {
        let mut command = sextant_command();
        command.arg("--supervisor").arg(std::process::id().to_string()).args(arguments);
        command.envs(env.iter().cloned());
        StandaloneProcess::spawn(command, log)
    }

    pub(crate) fn spawn(mut command: Command, log: &Path) -> StandaloneProcess {
        let file = File::options().create(true).append(true).open(log).expect("the log opens");
        command.env("TMPDIR", log.with_file_name(""));
        command.stdin(Stdio::null()).stdout(file.try_clone().expect("a second handle")).stderr(file);
        StandaloneProcess(command.spawn().expect("sextant starts"))
    }

    pub fn pid(&self) -> u32 {
        self.0.id()
    }

    /// Returns the exit status if the process has exited.
    pub(super) fn exit_status(&mut self) -> Option<ExitStatus> {
        self.0.try_wait().expect("the exit status")
    }

    /// Waits until the process exits on its own.
    #[track_caller]
    pub fn ended(&mut self) -> ExitStatus {
        wait(&mut self.0)
    }

    /// Stops the process with SIGTERM and asserts a clean exit.
    #[track_caller]
    pub fn stop(self) {
        self.stop_with(libc::SIGTERM);
    }

    /// Stops the process with the signal `number` and asserts a clean exit.
    #[track_caller]
    pub fn stop_with(mut self, number: i32) {
        signal(self.pid(), number);
        let status = self.ended();
        assert!(status.success(), "stopped with {status}");
    }
}

impl Drop for StandaloneProcess {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
