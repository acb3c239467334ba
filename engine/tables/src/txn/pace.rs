//! Slows a background task to one pass a second while the volume is not written.

use std::sync::Weak;
use std::time::{Duration, Instant};

use sextant_redo::Lsn;
use sextant_volume_interface::tick;

use super::TransactionSystem;

/// A volume is idle when its log has not grown for this long.
const IDLE_AFTER: Duration = Duration::from_secs(5);
const IDLE_INTERVAL: Duration = Duration::from_secs(1);

/// The pace of one task.
pub(crate) struct Pace {
    interval: Duration,
    /// The end of the log, and when the task first saw it.
    last: (Lsn, Instant),
}

impl Pace {
    pub(crate) fn new(interval: Duration) -> Pace {
        Pace { interval, last: (Lsn::ZERO, Instant::now()) }
    }

    /// Returns the time until the task's next pass.
    pub(crate) fn pause(&mut self, system: &Weak<TransactionSystem>) -> Duration {
        let last = system.upgrade().map_or(Lsn::ZERO, |system| system.pool().store().last());
        tick::until_next(self.interval_at(last, Instant::now()))
    }

    fn interval_at(&mut self, last: Lsn, now: Instant) -> Duration {
        if last != self.last.0 {
            self.last = (last, now);
        }
        if now < self.last.1 + IDLE_AFTER { self.interval } else { IDLE_INTERVAL }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_slows_down_without_writes_and_speeds_up_with_the_next() {
        let (busy, start) = (Duration::from_millis(250), Instant::now());
        let mut pace = Pace::new(busy);
        let intervals = [(1, 0), (1, 4), (1, 5), (2, 6)]
            .map(|(lsn, second)| pace.interval_at(Lsn(lsn), start + Duration::from_secs(second)));
        assert_eq!(intervals, [busy, busy, IDLE_INTERVAL, busy]);
    }
}
