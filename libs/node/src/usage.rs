//! This process's CPU and memory usage.

use std::mem::MaybeUninit;
use std::sync::OnceLock;
use std::time::Duration;

/// Returns the CPU time that all threads have used so far.
#[must_use]
pub fn cpu_time() -> Duration {
    let mut usage = MaybeUninit::<libc::rusage>::uninit();
    // SAFETY: the call only fills the structure, which outlives it. It cannot fail for the calling process.
    let usage = unsafe {
        if libc::getrusage(libc::RUSAGE_SELF, usage.as_mut_ptr()) != 0 {
            return Duration::ZERO;
        }
        usage.assume_init()
    };
    let time = |time: libc::timeval| {
        Duration::from_secs(time.tv_sec.unsigned_abs()) + Duration::from_micros(time.tv_usec.unsigned_abs())
    };
    time(usage.ru_utime) + time(usage.ru_stime)
}

static COLLECT: OnceLock<fn()> = OnceLock::new();

/// Registers the function that makes the allocator release unused memory. Only the first call has an effect.
pub fn set_memory_release_hook(collect: fn()) {
    let _ = COLLECT.set(collect);
}

/// Releases unused memory to the operating system, if a function for that is registered.
pub fn release_unused_memory() {
    if let Some(collect) = COLLECT.get() {
        collect();
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `cpu_time`")]
pub use self::cpu_time as processor_time;
#[deprecated(since = "0.3.0", note = "renamed to `release_unused_memory`")]
pub use self::release_unused_memory as give_memory_back;
#[deprecated(since = "0.3.0", note = "renamed to `set_memory_release_hook`")]
pub use self::set_memory_release_hook as collects_memory_by;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_takes_processor_time() {
        let before = cpu_time();
        let end = std::time::Instant::now() + Duration::from_secs(10);
        while cpu_time() < before + Duration::from_millis(20) {
            assert!(std::time::Instant::now() < end, "no time is counted");
        }
    }
}
