//! A counter for hot paths. Each thread counts in its own cache line, and a reader adds up the threads.

// The counts order nothing, so the scheduler of `engine/models` need not see them.
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use thread_local::ThreadLocal;

#[derive(Default)]
#[repr(align(64))]
struct Count(AtomicU64);

/// A counter that keeps the counts of threads that have ended.
#[derive(Default)]
pub(super) struct ThreadCounter(ThreadLocal<Count>);

impl ThreadCounter {
    #[inline]
    pub(super) fn increment(&self) {
        // Only this thread writes the count, so it needs no atomic addition.
        let Count(count) = self.0.get_or_default();
        count.store(count.load(Relaxed) + 1, Relaxed);
    }

    pub(super) fn sum(&self) -> u64 {
        self.0.iter().map(|count| count.0.load(Relaxed)).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_count_is_lost_when_threads_come_and_go() {
        let counter = ThreadCounter::default();
        for _ in 0..3 {
            std::thread::scope(|scope| {
                for _ in 0..4 {
                    scope.spawn(|| (0..1000).for_each(|_| counter.increment()));
                }
            });
        }
        assert_eq!(counter.sum(), 12_000);
    }
}
