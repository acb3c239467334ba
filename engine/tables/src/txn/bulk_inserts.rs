//! Coordinates unique checks with bulk insertions, which add keys to unique indexes without taking the per-key mutexes.
//!
//! A bulk insertion checks for duplicates and inserts under one latch, so it finds every key inserted earlier. A single-row
//! insertion checks first and inserts afterward, so it must check again if a bulk insertion ran in between.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;

/// Counts the bulk insertions into unique indexes that have started and ended.
#[derive(Debug, Default)]
pub(crate) struct BulkInserts {
    begun: AtomicU64,
    ended: AtomicU64,
}

/// A guard for a running bulk insertion, which ends when it is dropped.
pub(crate) struct BulkInsertGuard<'r>(&'r BulkInserts);

/// A saved count of finished bulk insertions, used to detect whether another one has run since.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BulkInsertMark(u64);

impl BulkInserts {
    pub(crate) fn begin(&self) -> BulkInsertGuard<'_> {
        self.begun.fetch_add(1, SeqCst);
        BulkInsertGuard(self)
    }

    /// Returns a marker for [`BulkInserts::entered_since`]. Call this before checking a key.
    pub(crate) fn mark(&self) -> BulkInsertMark {
        BulkInsertMark(self.ended.load(SeqCst))
    }

    /// Whether a bulk insertion may have inserted keys since the marker was taken.
    pub(crate) fn entered_since(&self, BulkInsertMark(ended): BulkInsertMark) -> bool {
        self.begun.load(SeqCst) != ended
    }
}

impl Drop for BulkInsertGuard<'_> {
    fn drop(&mut self) {
        self.0.ended.fetch_add(1, SeqCst);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_is_noticed_by_whoever_it_overlaps_with() {
        let runs = BulkInserts::default();
        let quiet = runs.mark();
        assert!(!runs.entered_since(quiet));
        let run = runs.begin();
        assert!(runs.entered_since(quiet));
        let during = runs.mark();
        drop(run);
        assert!(runs.entered_since(quiet) && runs.entered_since(during));
        assert!(!runs.entered_since(runs.mark()));
    }
}
