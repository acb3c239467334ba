//! Runs, signals and waits for processes.

use std::io::{Read, Seek};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Instant;

use crate::{DEADLINE, wait_for, wait_until};

/// Sends a signal to a process that this program started. After SIGSTOP, it waits until the process has
/// stopped, because its other threads run on until one of them is scheduled to take the signal.
///
/// # Panics
/// If `pid` cannot be a child: 0, 1 and negative numbers address other processes or process groups.
pub fn signal(pid: u32, signal: i32) {
    let target = libc::pid_t::try_from(pid).expect("a process id");
    assert!(pid > 1, "the process ID cannot belong to a child process");
    // SAFETY: kill touches no memory.
    unsafe { libc::kill(target, signal) };
    if signal == libc::SIGSTOP {
        wait_until("the process stops", || thread_states(pid).any(|state| state == 'T') || !is_running(pid));
    }
}

/// Returns the kernel's letter for the state of each thread of a process.
fn thread_states(pid: u32) -> impl Iterator<Item = char> {
    let threads = std::fs::read_dir(Path::new("/proc").join(pid.to_string()).join("task"));
    threads.into_iter().flatten().flatten().filter_map(|thread| {
        let stat = std::fs::read_to_string(thread.path().join("stat")).ok()?;
        stat.rsplit(')').next()?.trim_start().chars().next()
    })
}

/// Whether a process is running. A zombie does not count as running. A process with a thread that is still
/// exiting does, because it still holds its files and their locks.
#[must_use]
pub fn is_running(pid: u32) -> bool {
    thread_states(pid).any(|state| !matches!(state, 'Z' | 'X'))
}

/// Waits until a process is gone.
pub fn wait_gone(pid: u32) {
    wait_until(&format!("process {pid} is gone"), || !is_running(pid));
}

/// Waits until a child of this process exits. A child that outlasts the deadline is killed.
#[track_caller]
pub fn wait(child: &mut Child) -> ExitStatus {
    wait_or_kill(child).expect("the process exits before the deadline")
}

fn wait_or_kill(child: &mut Child) -> Option<ExitStatus> {
    let began = Instant::now();
    wait_for("the process exits", || {
        if began.elapsed() < DEADLINE {
            return child.try_wait().expect("the exit status").map(Some);
        }
        child.kill().and_then(|()| child.wait()).expect("the process is killed");
        Some(None)
    })
}

/// Runs a command, and returns its exit status and all its output.
#[track_caller]
pub fn output(command: &mut Command) -> (ExitStatus, String) {
    // A pipe would stay open as long as a process that the command leaves running.
    let mut file = tempfile::tempfile().expect("a temporary file");
    let handle = || file.try_clone().expect("a second handle");
    command.stdin(Stdio::null()).stdout(handle()).stderr(handle());
    let status = wait_or_kill(&mut command.spawn().unwrap_or_else(|error| panic!("{command:?}: {error}")));
    let mut printed = String::new();
    file.rewind().and_then(|()| file.read_to_string(&mut printed)).expect("the output is text");
    let Some(status) = status else { panic!("{command:?} did not exit before the deadline:\n{printed}") };
    (status, printed)
}
