//! Live commit statistics: the number of acknowledgements, each client's latest, and the longest gap between them.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::CLIENTS_MAX;

/// Commit statistics, shared by all clients of a load and by the test driver.
#[derive(Debug)]
pub struct CommitProgress {
    ack_count: AtomicU64,
    error_count: AtomicU64,
    /// The last acknowledged sequence number of each client.
    latest: [AtomicI64; CLIENTS_MAX as usize],
    gaps: Mutex<Gaps>,
}

#[derive(Debug)]
struct Gaps {
    last: Instant,
    /// The time since which commits are expected to succeed, or `None` while they are not.
    due_since: Option<Instant>,
    longest: Duration,
    longest_due: Duration,
}

impl Gaps {
    fn due(&self, now: Instant) -> Duration {
        self.due_since.map_or(Duration::ZERO, |since| now.duration_since(self.last.max(since)))
    }

    fn note(&mut self, now: Instant) {
        self.longest = self.longest.max(now.duration_since(self.last));
        self.longest_due = self.longest_due.max(self.due(now));
    }
}

impl Default for CommitProgress {
    fn default() -> CommitProgress {
        let now = Instant::now();
        let gaps =
            Gaps { last: now, due_since: Some(now), longest: Duration::ZERO, longest_due: Duration::ZERO };
        CommitProgress {
            ack_count: AtomicU64::new(0),
            error_count: AtomicU64::new(0),
            latest: std::array::from_fn(|_| AtomicI64::new(0)),
            gaps: Mutex::new(gaps),
        }
    }
}

impl CommitProgress {
    /// Returns the number of transfers acknowledged so far.
    #[must_use]
    pub fn ack_count(&self) -> u64 {
        self.ack_count.load(Ordering::SeqCst)
    }

    /// Returns the number of failed statements, lost connections and timeouts so far.
    #[must_use]
    pub fn error_count(&self) -> u64 {
        self.error_count.load(Ordering::SeqCst)
    }

    /// Sets whether commits are expected from now on. Time without a commit counts as a stall only while
    /// commits are expected.
    pub fn expect_commits(&self, expected: bool) {
        let mut gaps = self.gaps();
        let now = Instant::now();
        gaps.longest_due = gaps.longest_due.max(gaps.due(now));
        gaps.due_since = expected.then(|| gaps.due_since.unwrap_or(now));
    }

    /// Returns how long commits have currently been expected without one being acknowledged.
    #[must_use]
    pub fn stall_duration(&self) -> Duration {
        self.gaps().due(Instant::now())
    }

    /// Returns the longest gap between commits, and the longest gap while commits were expected.
    #[must_use]
    pub fn longest_gaps(&self) -> (Duration, Duration) {
        let gaps = self.gaps();
        (gaps.longest, gaps.longest_due)
    }

    pub(super) fn failed(&self) {
        self.error_count.fetch_add(1, Ordering::SeqCst);
    }

    pub(super) fn acknowledged(&self, client: i32, seq: i64) {
        self.ack_count.fetch_add(1, Ordering::SeqCst);
        self.latest[client as usize].fetch_max(seq, Ordering::SeqCst);
        let mut gaps = self.gaps();
        let now = Instant::now();
        gaps.note(now);
        gaps.last = now;
    }

    /// Returns, for each client, the sequence number that any later snapshot must contain.
    pub(super) fn latest(&self) -> Vec<i64> {
        self.latest.iter().map(|seq| seq.load(Ordering::SeqCst)).collect()
    }

    fn gaps(&self) -> MutexGuard<'_, Gaps> {
        self.gaps.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_time_in_which_commits_are_due_counts_as_overdue() {
        let pace = CommitProgress::default();
        pace.acknowledged(3, 7);
        pace.expect_commits(false);
        std::thread::sleep(Duration::from_millis(60));
        assert_eq!(pace.stall_duration(), Duration::ZERO);
        pace.expect_commits(true);
        std::thread::sleep(Duration::from_millis(20));
        assert!(pace.stall_duration() >= Duration::from_millis(20));
        let overdue = pace.stall_duration();
        pace.acknowledged(3, 8);
        let (longest, longest_due) = pace.longest_gaps();
        assert!(longest >= Duration::from_millis(80), "{longest:?}");
        assert!(longest_due >= overdue && longest_due < longest, "{longest_due:?}");
        assert_eq!((pace.ack_count(), pace.latest()[3]), (2, 8));
    }
}
