//! Bounds the data that would be lost if this region failed: commits wait until some follower in another
//! region has all log that is older than the configured bound.
//!
//! The VDL is sampled over time. Each sample records a time and the VDL just before it advanced. A follower
//! that has reached that LSN has all log older than the sample, so its lag can be computed from the samples
//! alone. [`Notes`], which holds the samples, is pure: time is passed as an argument.

use std::collections::VecDeque;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sextant_redo::Lsn;
use tokio::sync::watch;

/// The minimum interval between two VDL samples.
const EVERY: Duration = Duration::from_millis(10);
/// The maximum number of VDL samples. A follower that has not reached the oldest one counts as exceeding any bound.
const NOTES_MAX: usize = 100_000;
/// The sentinel value for "no bound".
const NONE: u64 = u64::MAX;

#[derive(Debug, Default)]
struct Notes {
    notes: VecDeque<(Instant, Lsn)>,
    /// The highest LSN that any follower has made durable.
    has: Lsn,
}

impl Notes {
    /// Records that the VDL was `before` until `now`.
    fn moves_on(&mut self, now: Instant, before: Lsn) {
        if self.notes.back().is_none_or(|(at, _)| *at + EVERY <= now || self.has >= before) {
            self.notes.push_back((now, before));
            self.forget();
        }
        if self.notes.len() > NOTES_MAX {
            self.notes.pop_front();
        }
    }

    fn reached(&mut self, lsn: Lsn) {
        self.has = self.has.max(lsn);
        self.forget();
    }

    /// Drops the samples that are no longer needed. Of the samples that the follower has reached, only the
    /// newest determines its lag.
    fn forget(&mut self) {
        while self.notes.get(1).is_some_and(|(_, next)| *next <= self.has) {
            self.notes.pop_front();
        }
    }

    /// Returns an upper bound on the age of the oldest log that no follower has.
    fn behind(&self, now: Instant, vdl: Lsn) -> Duration {
        if self.has >= vdl {
            return Duration::ZERO;
        }
        let reached = self.notes.front().filter(|(_, lsn)| *lsn <= self.has);
        reached.map_or(Duration::MAX, |(at, _)| now.saturating_duration_since(*at))
    }
}

/// Delays commits while cross-region replication lags by more than a configured time.
#[derive(Debug)]
pub struct LagBound {
    /// The maximum lag, in milliseconds.
    bound: AtomicU64,
    notes: Mutex<Notes>,
    /// A counter that wakes waiting commits when the bound changes or a follower advances.
    moved: watch::Sender<u64>,
}

impl Default for LagBound {
    fn default() -> LagBound {
        LagBound { bound: AtomicU64::new(NONE), notes: Mutex::default(), moved: watch::Sender::new(0) }
    }
}

impl LagBound {
    /// Sets the bound, or removes it, which releases all waiting commits.
    pub fn set(&self, ms: Option<u64>) {
        let ms = ms.unwrap_or(NONE);
        if self.bound.swap(ms, SeqCst) != ms {
            self.moved.send_modify(|count| *count = count.wrapping_add(1));
        }
    }

    pub fn is_set(&self) -> bool {
        self.bound.load(SeqCst) != NONE
    }

    /// Records that the VDL is advancing from `before`.
    pub(crate) fn record_vdl_advance(&self, before: Lsn) {
        if self.is_set() {
            self.notes.lock().moves_on(Instant::now(), before);
        }
    }

    /// Records that a follower has made all log up to `lsn` durable.
    pub(crate) fn reached(&self, lsn: Lsn) {
        self.notes.lock().reached(lsn);
        self.moved.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// Resolves when the durable commit at `lsn` may be acknowledged. `vdl` returns the current VDL.
    pub async fn wait_until_within(&self, lsn: Lsn, vdl: impl Fn() -> Lsn) {
        let mut moved = self.moved.subscribe();
        loop {
            moved.mark_unchanged();
            let bound = self.bound.load(SeqCst);
            let allows = {
                let notes = self.notes.lock();
                notes.has >= lsn || notes.behind(Instant::now(), vdl()) <= Duration::from_millis(bound)
            };
            if bound == NONE || allows {
                return;
            }
            // This cannot fail, because `self` owns the sender.
            let _ = moved.changed().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_distance_is_the_age_of_the_oldest_log_that_is_missing() {
        let start = Instant::now();
        let at = |ms: u64| start + Duration::from_millis(ms);
        let mut notes = Notes::default();
        assert_eq!(notes.behind(at(0), Lsn(100)), Duration::MAX, "nobody has anything");
        notes.reached(Lsn(100));
        assert_eq!(notes.behind(at(5000), Lsn(100)), Duration::ZERO, "nothing was written for long");
        notes.moves_on(at(5000), Lsn(100));
        notes.moves_on(at(5100), Lsn(110));
        notes.moves_on(at(5200), Lsn(120));
        assert_eq!(notes.behind(at(5300), Lsn(130)), Duration::from_millis(300));
        notes.reached(Lsn(115));
        assert_eq!(notes.behind(at(5300), Lsn(130)), Duration::from_millis(200));
        notes.reached(Lsn(130));
        assert_eq!(notes.behind(at(9000), Lsn(130)), Duration::ZERO);
        notes.moves_on(at(9000), Lsn(130));
        assert_eq!(notes.behind(at(9001), Lsn(140)), Duration::from_millis(1));
    }

    #[tokio::test]
    async fn commits_wait_for_a_follower_or_for_the_end_of_the_bound() {
        let bound = LagBound::default();
        let vdl = || Lsn(20);
        let waits = async |lsn| {
            tokio::time::timeout(Duration::from_millis(20), bound.wait_until_within(lsn, vdl)).await.is_err()
        };
        assert!(!waits(Lsn(20)).await, "there is none");
        bound.set(Some(0));
        assert!(waits(Lsn(20)).await, "no follower has come");
        bound.reached(Lsn(15));
        assert!(waits(Lsn(20)).await && !waits(Lsn(15)).await);
        bound.reached(Lsn(20));
        assert!(!waits(Lsn(20)).await);
        bound.set(None);
        assert!(!waits(Lsn(90)).await);
    }
}
