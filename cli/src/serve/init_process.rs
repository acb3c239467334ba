//! The duties of PID 1 in a container. That process inherits every orphan, and could not reap them without taking the exit status of
//! the supervisor's own children. It therefore runs the server as its only child, and passes signals on.

use std::io;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, ExitCode, ExitStatus};

use tokio::signal::unix::{SignalKind, signal};

/// Runs this command again as a child, and returns its exit code.
pub(crate) async fn run() -> io::Result<ExitCode> {
    let mut exits = signal(SignalKind::child())?;
    let [interrupts, terminations, quits, hangups] =
        [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::quit(), SignalKind::hangup()]
            .map(signal);
    let (mut interrupts, mut terminations, mut quits, mut hangups) =
        (interrupts?, terminations?, quits?, hangups?);
    let mut command = Command::new(std::env::current_exe()?);
    // A terminal would otherwise send Ctrl-C to both processes, and a second signal kills the server.
    let server = command.args(std::env::args_os().skip(1)).process_group(0).spawn()?.id().cast_signed();
    loop {
        let passed = tokio::select! {
            _ = interrupts.recv() => libc::SIGINT,
            _ = terminations.recv() => libc::SIGTERM,
            _ = quits.recv() => libc::SIGKILL,
            _ = hangups.recv() => libc::SIGHUP,
            _ = exits.recv() => match reap(server) {
                Some(status) => return Ok(ExitCode::from(status.code().or(status.signal().map(|n| 128 + n)).unwrap_or(1) as u8)),
                None => continue,
            },
        };
        // SAFETY: kill touches no memory. The child has not been reaped.
        unsafe { libc::kill(server, passed) };
    }
}

/// Reaps all children that have exited. Returns the status of `server` if it is one of them.
fn reap(server: libc::pid_t) -> Option<ExitStatus> {
    loop {
        let mut status = 0;
        // SAFETY: the pointer is valid.
        match unsafe { libc::waitpid(-1, &raw mut status, libc::WNOHANG) } {
            pid if pid == server => return Some(ExitStatus::from_raw(status)),
            1.. => {}
            _ => return None,
        }
    }
}
