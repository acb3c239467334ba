//! The process's limit on open files and connections.
//!
//! The usual soft limit of 1024 exists for programs that use select(2). Sextant does not, so every process
//! raises the limit to the hard limit at startup.

use std::io;

/// Tries to raise the soft limit to the hard limit, and returns the limit now in effect.
pub fn raise_limit() -> u64 {
    let raised = get().and_then(|mut limit| {
        limit.rlim_cur = limit.rlim_max;
        // SAFETY: the call only reads the structure, which outlives it.
        if unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, &limit) } == 0 {
            Ok(())
        } else {
            Err(io::Error::last_os_error())
        }
    });
    let limit = limit();
    match raised {
        Ok(()) => tracing::debug!(limit, "raised the open file limit"),
        Err(error) => tracing::warn!(%error, limit, "could not raise the open file limit"),
    }
    limit
}

/// Returns the current limit on open files and connections.
#[must_use]
pub fn limit() -> u64 {
    get().map_or(1024, |limit| limit.rlim_cur)
}

fn get() -> io::Result<libc::rlimit> {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: the call only fills the structure, which outlives it.
    if unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &mut limit) } == 0 {
        Ok(limit)
    } else {
        Err(io::Error::last_os_error())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_soft_limit_becomes_the_hard_one() {
        let mut lowered = get().expect("known");
        let hard = lowered.rlim_max;
        lowered.rlim_cur = hard.min(512);
        // SAFETY: reads the structure, which outlives the call.
        assert_eq!(unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, &lowered) }, 0);
        assert_eq!(limit(), hard.min(512));
        assert_eq!(raise_limit(), hard);
        assert_eq!(limit(), hard);
    }
}
