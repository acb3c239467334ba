//! Enforces a volume's write rate, and reports how close the volume is to its limits. The engine enforces the
//! size limit, because only it knows which pages are in use.
//!
//! The rate applies where log space is reserved. A writer waits there in its own task and without a latch, so it
//! can be cancelled, and neither the driver nor the lease ever waits.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;
use sextant_meta::limits::VolumeLimits;
use sextant_node::conditions::{self, Kind};
use sextant_node::units;
use sextant_redo::Lsn;

use crate::host::{Clock, Moment};
use crate::log::Log;
use crate::lost::LossSignal;
use crate::metrics::METRICS;

/// A reservation up to this size may run a second ahead of larger ones, so that a bulk load slows short
/// transactions as little as possible.
const SMALL_BYTES: u64 = 32 * 1024;
/// The longest sleep before a waiting writer looks at the limit again.
const SLEEP_MAX: Duration = Duration::from_millis(100);
/// How long a finding lasts unless it is raised again.
const REPORTED_FOR: Duration = Duration::from_secs(5);
/// The share of the size limit from which the size is reported.
const NEAR_PERCENT: u64 = 90;
const NANOS: u128 = 1_000_000_000;

/// A token bucket that holds one second of log. Its level is an LSN, so appends need not touch it.
#[derive(Debug, Default)]
struct Bucket {
    /// The LSN up to which log was allowed at the time `at`.
    allowed: u64,
    at: Moment,
}

impl Bucket {
    /// Returns how long a writer must still wait that asked for `bytes` when the log ended at `asked`. It does
    /// not wait for the log that others have written since, up to `end`, so no writer starves.
    fn delay(&mut self, now: Moment, rate: u64, (asked, end): (Lsn, Lsn), bytes: u64) -> Duration {
        let earned = now.saturating_sub(self.at).as_nanos().saturating_mul(rate.into()) / NANOS;
        let allowed = self.allowed.saturating_add(u64::try_from(earned).unwrap_or(u64::MAX));
        let full = end.0.saturating_add(rate);
        if allowed > full {
            *self = Bucket { allowed: full, at: now };
        }
        let credit = if bytes <= SMALL_BYTES { rate } else { 0 };
        let debt = asked.0.saturating_sub(allowed.saturating_add(credit));
        Duration::from_micros(debt.saturating_mul(1_000_000).div_ceil(rate))
    }
}

/// The limits of an open volume. Zero means no limit.
pub(crate) struct Limits {
    clock: Arc<dyn Clock>,
    size_limit: AtomicU64,
    /// The size that the engine last reported.
    size: AtomicU64,
    rate: AtomicU64,
    bucket: Mutex<Bucket>,
    /// Whether a writer has waited since the last report.
    has_waited: AtomicBool,
}

impl Limits {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Limits {
        let [size_limit, size, rate] = [0; 3].map(AtomicU64::new);
        Limits { clock, size_limit, size, rate, bucket: Mutex::default(), has_waited: AtomicBool::new(false) }
    }

    /// Applies `limits` to the log from `end` on.
    pub(crate) fn set(&self, limits: VolumeLimits, end: Lsn) {
        let (size, rate) = (limits.size_bytes.unwrap_or(0), limits.write_bytes_per_s.unwrap_or(0));
        let is_new_rate = self.rate.load(Relaxed) != rate;
        if is_new_rate {
            let mut bucket = self.bucket.lock();
            *bucket = Bucket { allowed: end.0.saturating_add(rate), at: self.clock.now() };
            self.rate.store(rate, Relaxed);
        }
        if self.size_limit.swap(size, Relaxed) != size || is_new_rate {
            tracing::info!("the volume has {limits}");
        }
        METRICS.size_limit.set(gauge(size));
        METRICS.write_rate_limit.set(gauge(rate));
    }

    pub(crate) fn size_limit(&self) -> Option<u64> {
        Some(self.size_limit.load(Relaxed)).filter(|limit| *limit > 0)
    }

    pub(crate) fn record_size(&self, bytes: u64) {
        self.size.store(bytes, Relaxed);
    }

    fn delay(&self, log: &Log, asked: Lsn, bytes: u64) -> Duration {
        let mut bucket = self.bucket.lock();
        match self.rate.load(Relaxed) {
            0 => Duration::ZERO,
            rate => bucket.delay(self.clock.now(), rate, (asked, log.next_lsn()), bytes),
        }
    }

    /// Whether the rate allows a reservation of `bytes` now.
    pub(crate) fn admits(&self, log: &Log, bytes: u64) -> bool {
        self.rate.load(Relaxed) == 0 || self.delay(log, log.next_lsn(), bytes).is_zero()
    }

    /// Waits until the rate allows a reservation of `bytes`, or the volume is lost.
    pub(crate) async fn pace(&self, log: &Log, bytes: u64, lost: &LossSignal) {
        let asked = log.next_lsn();
        loop {
            let delay = self.delay(log, asked, bytes);
            if delay.is_zero() || lost.reason().is_some() {
                return;
            }
            self.has_waited.store(true, Relaxed);
            let began = self.clock.now();
            tokio::time::sleep(delay.min(SLEEP_MAX)).await;
            METRICS.throttled_seconds.inc_by(self.clock.now().saturating_sub(began).as_secs_f64());
        }
    }

    /// Updates the size metric and raises the findings. Call it once a second.
    pub(crate) fn report(&self, name: &str) {
        let size = self.size_limit().map_or(0, |_| self.size.load(Relaxed));
        METRICS.size.set(gauge(size));
        if let Some(limit) = self.size_limit().filter(|limit| size >= limit / 100 * NEAR_PERCENT) {
            let (size, limit) = (units::bytes(size), units::bytes(limit));
            let what = format!("volume \"{name}\" uses {size}, and its size limit is {limit}");
            conditions::raise_for(Kind::SizeLimit, name, what, REPORTED_FOR);
        }
        let rate = self.rate.load(Relaxed);
        if self.has_waited.swap(false, Relaxed) && rate > 0 {
            let what = format!("writes to volume \"{name}\" wait for its limit of {}/s", units::bytes(rate));
            conditions::raise_for(Kind::WriteRateLimit, name, what, REPORTED_FOR);
        }
    }
}

fn gauge(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const RATE: u64 = 100_000;
    const LARGE: u64 = 50_000;
    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_greedy_writer_gets_the_rate_and_one_second_of_an_idle_hour() {
        let (mut bucket, mut now, mut end) = (Bucket::default(), 3600 * SECOND, Lsn(0));
        while end.0 <= 11 * RATE {
            now += bucket.delay(now, RATE, (end, end), LARGE);
            end = end.advance(LARGE);
        }
        assert_eq!(now, 3610 * SECOND);
    }

    #[test]
    fn small_writes_go_first_but_cannot_starve_a_large_one() {
        let (mut bucket, asked, later) = (Bucket::default(), Lsn(RATE), Lsn(3 * RATE));
        assert_eq!(bucket.delay(Duration::ZERO, RATE, (asked, asked), LARGE), SECOND);
        assert_eq!(bucket.delay(Duration::ZERO, RATE, (asked, asked), SMALL_BYTES), Duration::ZERO);
        assert_eq!(bucket.delay(SECOND, RATE, (later, later), SMALL_BYTES), SECOND);
        assert_eq!(bucket.delay(SECOND, RATE, (asked, later), LARGE), Duration::ZERO);
    }

    #[test]
    fn the_highest_rate_does_not_overflow() {
        let end = Lsn(1 << 60);
        assert!(Bucket::default().delay(Duration::MAX, u64::MAX, (end, end), LARGE).is_zero());
    }
}
