//! Bounds the freed memory that the allocator keeps for reuse.
//!
//! Memory that was returned to the operating system costs page faults when the next statement uses it, so the allocator keeps it
//! for a while. But a block of another size may not fit there, and kept memory counts toward the limit of the process's cgroup.
//! The allocator is therefore told to purge before the heap grows, once a share of the engine's limit has been freed.

use std::sync::OnceLock;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use crate::account::engine_limit;

/// The allocator may keep one part in this many of the engine's limit.
const LIMIT_SHARE: usize = 8;

/// The bytes that were freed since the last purge. The allocator may have reused or returned many of them.
static FREED: AtomicUsize = AtomicUsize::new(0);
static PURGE: OnceLock<extern "C" fn()> = OnceLock::new();

/// Registers the function that returns all freed memory to the operating system. Only the first call has an effect.
///
/// The function runs inside the global allocator, which must not unwind. Its ABI guarantees that.
pub fn set_purge_hook(purge: extern "C" fn()) {
    PURGE.get_or_init(|| purge);
}

pub(crate) fn record_freed(bytes: usize) {
    FREED.fetch_add(bytes, Relaxed);
}

/// Purges if the allocator may be keeping more than its share.
pub(crate) fn purge_if_due() {
    if FREED.load(Relaxed) > engine_limit() / LIMIT_SHARE
        && let Some(purge) = PURGE.get()
    {
        FREED.store(0, Relaxed);
        purge();
    }
}
