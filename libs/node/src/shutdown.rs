//! Signal handling for graceful shutdown.

use std::future::Future;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use tokio::signal::unix::{SignalKind, signal as listen};
use tokio::sync::oneshot;

use crate::BoxFuture;

static WAS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Whether SIGINT, rather than SIGTERM, has asked the process to stop. It is then expected to start again.
#[must_use]
pub fn is_restarting() -> bool {
    WAS_INTERRUPTED.load(Relaxed)
}

/// Waits for SIGINT or SIGTERM. The signal handlers are installed when the future is first polled. From then
/// on these signals no longer kill the process, so the caller must shut down.
pub async fn wait_for_signal() {
    let (interrupt, terminate) = (listen(SignalKind::interrupt()), listen(SignalKind::terminate()));
    match (interrupt, terminate) {
        (Ok(mut interrupt), Ok(mut terminate)) => {
            tokio::select! {
                _ = interrupt.recv() => WAS_INTERRUPTED.store(true, Relaxed),
                _ = terminate.recv() => {}
            }
        }
        (Err(error), _) | (_, Err(error)) => {
            tracing::warn!(%error, "cannot listen for SIGINT and SIGTERM; they will end the process at once");
            std::future::pending::<()>().await;
        }
    }
}

/// Like [`wait_for_signal`], but also keeps SIGHUP (from a closed terminal or log rotation) from killing the server.
pub async fn wait_for_server_signal() {
    let ignore_hangups = async {
        if let Ok(mut hangup) = listen(SignalKind::hangup()) {
            while hangup.recv().await.is_some() {
                tracing::warn!("ignoring SIGHUP: settings are read only when the process starts");
            }
        }
        std::future::pending::<()>().await;
    };
    tokio::select! {
        () = wait_for_signal() => {}
        () = ignore_hangups => {}
    }
}

/// Keeps SIGHUP from ending a server before [`wait_for_server_signal`] is first polled.
pub fn ignore_hangups() {
    // SAFETY: the call only sets the signal's disposition, and accesses no memory of this process.
    unsafe { libc::signal(libc::SIGHUP, libc::SIG_IGN) };
}

/// Runs a service until it ends. When `shutdown` completes, signals the service and waits for it to stop.
///
/// `start` receives a future that completes when the service must stop. It returns a boxed future; see [`BoxFuture`].
pub async fn run_with_shutdown<T>(
    shutdown: impl Future<Output = ()>,
    start: impl FnOnce(BoxFuture<'static, ()>) -> BoxFuture<'static, T>,
) -> T {
    let (stop, stopped) = oneshot::channel::<()>();
    let mut service = start(Box::pin(async move {
        // The receiver completes when the sender is dropped.
        let _ = stopped.await;
    }));
    tokio::select! {
        ended = &mut service => return ended,
        () = shutdown => drop(stop),
    }
    service.await
}

/// Asks the kernel to send SIGKILL to this process when its parent process `parent` exits for any reason.
///
/// Returns false if `parent` has already exited, in which case the caller should exit. Call this first in `main`. The parent must
/// have spawned this process from a thread that lives as long as the parent, because the kernel watches that thread (prctl(2),
/// PR_SET_PDEATHSIG).
#[must_use]
pub fn die_with_parent(parent: u32) -> bool {
    // SAFETY: prctl with PR_SET_PDEATHSIG takes one integer and touches no memory of this process.
    let set = unsafe { libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL as libc::c_ulong) };
    // Check the parent after calling prctl. If the parent exited before the call, no signal will come, but
    // the changed parent ID reveals the exit.
    set == 0 && std::os::unix::process::parent_id() == parent
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `run_with_shutdown`")]
pub use self::run_with_shutdown as relay;
#[deprecated(since = "0.3.0", note = "renamed to `wait_for_server_signal`")]
pub use self::wait_for_server_signal as server_signal;
#[deprecated(since = "0.3.0", note = "renamed to `wait_for_signal`")]
pub use self::wait_for_signal as signal;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stranger_is_not_the_parent() {
        assert!(!die_with_parent(0));
    }

    #[tokio::test]
    async fn a_hangup_does_not_end_a_server() {
        ignore_hangups();
        let raise = || {
            // SAFETY: sends a signal that is ignored or handled.
            assert_eq!(unsafe { libc::raise(libc::SIGHUP) }, 0);
        };
        raise();
        let mut waiting = std::pin::pin!(wait_for_server_signal());
        for _ in 0..2 {
            let early = tokio::time::timeout(std::time::Duration::from_millis(20), &mut waiting).await;
            assert!(early.is_err(), "the server was told to stop");
            raise();
        }
    }

    #[tokio::test]
    async fn a_service_is_told_to_stop_and_waited_for() {
        let service = |stopped: BoxFuture<'static, ()>| -> BoxFuture<'static, &'static str> {
            Box::pin(async move {
                stopped.await;
                tokio::task::yield_now().await;
                "stopped"
            })
        };
        assert_eq!(run_with_shutdown(std::future::ready(()), service).await, "stopped");
        let ended =
            run_with_shutdown(std::future::pending(), |_| Box::pin(std::future::ready("ended"))).await;
        assert_eq!(ended, "ended");
    }

    #[tokio::test]
    async fn the_signal_is_awaited() {
        let waiting = tokio::time::timeout(std::time::Duration::from_millis(20), wait_for_signal());
        assert!(waiting.await.is_err(), "nobody sent a signal");
    }
}
