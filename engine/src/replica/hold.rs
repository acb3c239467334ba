//! Limits how long the writer retains row versions for a replica's old snapshots. The code is pure: callers pass in the time.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use sextant_redo::Lsn;

/// The interval between samples of the VDL.
const EVERY: Duration = Duration::from_secs(5);

/// A history of the VDL over time, used to expire old replica snapshots.
#[derive(Debug)]
pub(super) struct SnapshotRetention {
    max_wait: Duration,
    notes: VecDeque<(Instant, Lsn)>,
}

impl SnapshotRetention {
    /// Creates a history for a limit of `max_wait`, where zero means no limit.
    pub(super) fn new(max_wait: Duration) -> SnapshotRetention {
        SnapshotRetention { max_wait, notes: VecDeque::new() }
    }

    /// Records the current VDL. Snapshots below the returned LSN have exceeded the retention time.
    pub(super) fn observe(&mut self, now: Instant, vdl: Lsn) -> Option<Lsn> {
        if self.max_wait.is_zero() {
            return None;
        }
        if self.notes.back().is_none_or(|(at, _)| *at + EVERY <= now) {
            self.notes.push_back((now, vdl));
        }
        let mut mark = None;
        while let Some((_, lsn)) = self.notes.pop_front_if(|(at, _)| now - *at >= self.max_wait) {
            mark = Some(lsn);
        }
        mark
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holds_older_than_the_limit_are_released() {
        let start = Instant::now();
        let mut hold = SnapshotRetention::new(Duration::from_secs(300));
        let marks: Vec<_> = (0..400u64)
            .filter_map(|s| Some((s, hold.observe(start + Duration::from_secs(s), Lsn(1000 + s))?)))
            .collect();
        assert_eq!(marks[..2], [(300, Lsn(1000)), (305, Lsn(1005))]);
        assert!(marks.iter().all(|(at, mark)| at + 1000 - mark.0 == 300), "{marks:?}");
        assert!(hold.notes.len() <= 61);
    }

    #[test]
    fn nothing_is_released_without_a_limit_or_with_a_huge_one() {
        for limit in [0, u64::MAX] {
            let (start, mut hold) = (Instant::now(), SnapshotRetention::new(Duration::from_secs(limit)));
            assert!((0..400).all(|s| hold.observe(start + Duration::from_secs(s), Lsn(s)).is_none()));
        }
    }
}
