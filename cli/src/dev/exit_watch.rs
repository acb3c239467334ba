//! Waits for the exit of a process that is not a child of this one.

use std::os::fd::{FromRawFd, OwnedFd, RawFd};

use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// A pidfd, which keeps referring to its process even if the pid is used again.
pub(super) struct ExitWatch(AsyncFd<OwnedFd>);

impl ExitWatch {
    /// Returns `None` if the process is gone, or if the kernel or a seccomp filter does not allow pidfds.
    pub(super) fn open(pid: libc::pid_t) -> Option<ExitWatch> {
        // SAFETY: pidfd_open touches no memory.
        let opened = unsafe { libc::syscall(libc::SYS_pidfd_open, pid, 0) };
        let fd = RawFd::try_from(opened).ok().filter(|fd| *fd >= 0)?;
        // SAFETY: the descriptor was just opened, and nothing else owns it. It stays open while it is registered.
        unsafe { AsyncFd::register_with_interest(OwnedFd::from_raw_fd(fd), Interest::READABLE) }
            .ok()
            .map(ExitWatch)
    }

    /// Returns once all threads of the process have exited.
    pub(super) async fn exited(self) {
        // An error means that the runtime is shutting down.
        let _ = self.0.readable().await;
    }
}
