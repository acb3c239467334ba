//! The background task that returns free pages to storage. It leaves alone the pages that are being recycled.

use std::collections::VecDeque;
use std::sync::Weak;
use std::time::Duration;

use sextant_pages::buffer::{StorageError, using_reserve};
use sextant_pages::deallocate::{Deallocation, Progress};
use sextant_pages::space;
use sextant_volume_interface::tick;

use super::TransactionSystem;
use super::background::ends;
use super::metrics::METRICS;

const INTERVAL: Duration = Duration::from_millis(500);
/// The longest pause after passes that were postponed.
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// A page is deallocated once it was free in this many consecutive passes.
const PASSES: usize = 6;
/// The number of pages at the top of the free list that keep their space.
const SPARE_PAGES: u64 = 128;

/// The length of the free list in recent passes.
#[derive(Default)]
struct FreeListHistory(VecDeque<u64>);

impl FreeListHistory {
    /// Records the present length, and returns how many pages at the bottom have stayed unused.
    fn observe(&mut self, free: u64) -> u64 {
        self.0.push_front(free);
        self.0.resize(PASSES, 0);
        self.0.iter().min().map_or(0, |least| least.saturating_sub(SPARE_PAGES))
    }
}

/// Runs until the transaction system is dropped.
pub(super) async fn run(system: Weak<TransactionSystem>) {
    let (mut history, mut pause) = (FreeListHistory::default(), INTERVAL);
    while system.strong_count() > 0 {
        tick::next(pause).await;
        pause = match using_reserve(pass(&system, &mut history)).await {
            Ok(Progress::Finished) => INTERVAL,
            Err(error) if ends(&error, "deallocation of free pages") => return,
            _ => PAUSE_MAX.min(2 * pause),
        };
    }
}

async fn pass(
    weak: &Weak<TransactionSystem>,
    history: &mut FreeListHistory,
) -> Result<Progress, StorageError> {
    let Some(system) = weak.upgrade() else { return Ok(Progress::Finished) };
    let pool = system.pool();
    let depth = history.observe(pool.run(|| space::usage(pool)).await?.free);
    if depth == 0 {
        return Ok(Progress::Finished);
    }
    let mut deallocation = Deallocation::plan(pool, depth).await?;
    drop(system);
    while let Some(system) = weak.upgrade() {
        match deallocation.step(system.pool()).await? {
            Progress::Deallocated(pages) => METRICS.deallocated_pages.inc_by(pages as u64),
            end => return Ok(end),
        }
    }
    Ok(Progress::Finished)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pages_that_stay_free_are_due() {
        let mut history = FreeListHistory::default();
        for free in [5000, 5000, 100].repeat(10) {
            assert_eq!(history.observe(free), 0);
        }
        let due: Vec<u64> = (0..PASSES).map(|_| history.observe(5000)).collect();
        assert_eq!(due[PASSES - 2..], [0, 5000 - SPARE_PAGES]);
        assert_eq!(history.observe(1000), 1000 - SPARE_PAGES);
    }
}
