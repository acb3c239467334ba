//! Cleans up after a benchmark, however it ends. The command runs again as a child process, the worker, whose `TMPDIR` is a new
//! folder. When the worker exits or a signal arrives, the guard stops all its descendants and removes that folder and the worker's
//! cgroups. Network namespaces have no names, so they end with their processes.
//!
//! The guard is a subreaper (prctl(2)), so it also inherits servers that detached themselves, as PostgreSQL does.

use std::fs::{self, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Command, ExitStatus};
use std::time::{Duration, Instant};

use sextant_node::shutdown::die_with_parent;
use tokio::signal::unix::{SignalKind, signal};

use crate::{BenchArgs, BenchError, cgroup, process, sql};

/// The environment variable that gives a worker the PID of its guard.
const GUARD: &str = "SEXTANT_BENCH_GUARD";
/// How long PostgreSQL may take to shut down before it is killed.
const GRACE: Duration = Duration::from_secs(10);
const STOP_LIMIT: Duration = Duration::from_secs(60);

/// Does what [`run`](fn@crate::run) does, but leaves nothing behind after SIGINT, SIGTERM or SIGHUP. `sextant` must be this
/// process's program, and `args` its command line. If the benchmark fails or is interrupted, this process ends in the same way.
pub fn run_guarded(args: &BenchArgs, sextant: &Path) -> Result<(), BenchError> {
    guarded(sextant, || crate::run(args, sextant))
}

/// Runs `benchmark` if this process is the worker, and otherwise guards a worker.
pub(crate) fn guarded(
    sextant: &Path,
    benchmark: impl FnOnce() -> Result<(), BenchError>,
) -> Result<(), BenchError> {
    if let Some(guard) = std::env::var(GUARD).ok().and_then(|pid| pid.parse().ok()) {
        if !die_with_parent(guard) {
            return Err(BenchError::Peer(format!(
                "{GUARD} does not name the parent process; nothing was measured"
            )));
        }
        return benchmark();
    }
    let guarded = async { guard(sextant).await.map_err(BenchError::io("cannot supervise the benchmark")) };
    let status = sql::block_on(guarded)?;
    if let Some(number) = status.signal() {
        // The terminal may be gone, in which case `eprintln` would panic.
        let _ = writeln!(
            io::stderr(),
            "the benchmark ended by {status}; its servers and their data were removed"
        );
        // SAFETY: neither call accesses memory.
        unsafe {
            libc::signal(number, libc::SIG_DFL);
            libc::raise(number);
        }
    }
    if !status.success() {
        // The worker has printed the reason.
        std::process::exit(status.code().unwrap_or(1));
    }
    Ok(())
}

/// Runs the worker, cleans up, and returns the worker's status or the signal that interrupted it.
async fn guard(sextant: &Path) -> io::Result<ExitStatus> {
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    let mut hangup = (!is_under_nohup()).then(|| signal(SignalKind::hangup())).transpose()?;
    let mut exited = signal(SignalKind::child())?;
    // SAFETY: this option takes one integer and accesses no memory.
    process::checked(unsafe { libc::prctl(libc::PR_SET_CHILD_SUBREAPER, 1 as libc::c_ulong) })?;
    let folder = tempfile::Builder::new().prefix("sextant-bench-").tempdir()?;
    // PostgreSQL runs as another user, who must reach its folder.
    fs::set_permissions(folder.path(), Permissions::from_mode(0o711))?;
    let mut command = Command::new(sextant);
    command.args(std::env::args_os().skip(1)).env("TMPDIR", folder.path());
    let worker = command.env(GUARD, std::process::id().to_string()).spawn()?.id();
    let status = loop {
        tokio::select! {
            _ = interrupt.recv() => break libc::SIGINT,
            _ = terminate.recv() => break libc::SIGTERM,
            Some(()) = async { hangup.as_mut()?.recv().await } => break libc::SIGHUP,
            _ = exited.recv() => {}
        }
        if let Some((_, status)) = std::iter::from_fn(reap).find(|(pid, _)| *pid == worker) {
            break status;
        }
    };
    stop_descendants()?;
    cgroup::remove_all_of(worker);
    folder.close()?;
    Ok(ExitStatus::from_raw(status))
}

fn is_under_nohup() -> bool {
    // SAFETY: all zeros are a valid `sigaction`, and the call only writes the current action to it.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        libc::sigaction(libc::SIGHUP, std::ptr::null(), &mut action) == 0
            && action.sa_sigaction == libc::SIG_IGN
    }
}

/// Returns the PID and the wait status of a child that has exited, if there is one.
fn reap() -> Option<(u32, libc::c_int)> {
    let mut status = 0;
    // SAFETY: the call writes only to `status`.
    let pid = unsafe { libc::waitpid(-1, &mut status, libc::WNOHANG) };
    (pid > 0).then_some((pid as u32, status))
}

/// Stops children until none is left, because the orphans of each become children in turn.
fn stop_descendants() -> io::Result<()> {
    let began = Instant::now();
    loop {
        while reap().is_some() {}
        let children = process::all().into_iter().filter(|stat| stat.parent == std::process::id());
        let children: Vec<u32> = children.map(|stat| stat.pid).collect();
        if children.is_empty() {
            return Ok(());
        }
        if began.elapsed() > STOP_LIMIT {
            return Err(io::Error::other(format!("its processes {children:?} still run after SIGKILL")));
        }
        for pid in children {
            // SIGQUIT is PostgreSQL's immediate shutdown. After SIGKILL, its shared memory segments would remain.
            let is_postgres =
                fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|name| name == "postgres\n");
            let number = if is_postgres && began.elapsed() < GRACE { libc::SIGQUIT } else { libc::SIGKILL };
            // SAFETY: kill accesses no memory. The PID cannot have been reused, because the child has not been reaped.
            unsafe { libc::kill(pid as libc::pid_t, number) };
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}
