//! Turns transparent huge pages off for processes with small heaps, and for an engine that is small for its number of processors.
//!
//! The allocator gives every thread a heap of its own, which is mostly empty. In huge pages, these heaps keep about
//! 12 MiB for each processor even while the engine is idle, instead of about 2 MiB.

/// With up to this many processors, the heaps are small in any case.
const FEW_PROCESSORS: usize = 8;
/// With this much page cache for each processor, the heaps are small beside it.
const CACHE_BYTES_PER_PROCESSOR: u64 = 64 << 20;

fn are_wasteful(processors: usize, cache_bytes: u64) -> bool {
    processors > FEW_PROCESSORS && cache_bytes / (processors as u64) < CACHE_BYTES_PER_PROCESSOR
}

/// Must be called before the session threads start.
pub(super) fn disable_if_wasteful(processors: usize, cache_bytes: u64) {
    if !are_wasteful(processors, cache_bytes) {
        return;
    }
    match disable() {
        Ok(()) => tracing::info!(
            processors,
            cache_bytes,
            "using no huge pages, because the cache is small for so many processors"
        ),
        Err(error) => {
            tracing::warn!(%error, "could not turn huge pages off; the engine may keep 12 MiB more for each processor")
        }
    }
}

/// Turns huge pages off for this process and its children.
pub(crate) fn disable() -> std::io::Result<()> {
    let (disable, unused): (libc::c_ulong, libc::c_ulong) = (1, 0);
    // SAFETY: the call takes only numbers, and changes only how the kernel backs this process's memory.
    match unsafe { libc::prctl(libc::PR_SET_THP_DISABLE, disable, unused, unused, unused) } {
        0 => Ok(()),
        _ => Err(std::io::Error::last_os_error()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_small_engine_on_a_large_host_loses_them() {
        assert!(are_wasteful(96, 256 << 20));
        assert!(!are_wasteful(96, 48 << 30));
        assert!(!are_wasteful(2, 4 << 20));
    }
}
