//! A simulated process's monotonic clock. It starts at an arbitrary value, runs at the common rate, and can jump ahead (a
//! suspended machine, a live migration) or stop for a while. As in every kernel, it never goes back. Clocks of different processes
//! are never compared.

use crate::schedule::Time;

/// A monotonic clock that can jump ahead or stop.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Clock {
    /// The clock's reading at and before `since`.
    base: Time,
    /// The simulated time from which the clock runs.
    since: Time,
}

impl Clock {
    /// Creates a clock that reads `base` at the start of the run.
    pub(crate) fn ahead(base: Time) -> Clock {
        Clock { base, since: 0 }
    }

    /// Returns the clock's reading at simulated time `now`.
    pub(crate) fn read(&self, now: Time) -> Time {
        self.base + now.saturating_sub(self.since)
    }

    /// Moves the clock forward by `by`.
    pub(crate) fn leap(&mut self, now: Time, by: Time) {
        *self = Clock { base: self.read(now) + by, since: self.since.max(now) };
    }

    /// Stops the clock for `length`.
    pub(crate) fn stop(&mut self, now: Time, length: Time) {
        *self = Clock { base: self.read(now), since: now + length };
    }

    /// Restarts a stopped clock.
    pub(crate) fn run(&mut self, now: Time) {
        *self = Clock { base: self.read(now), since: now };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_leaps_and_stands_still_but_never_goes_back() {
        let mut clock = Clock::ahead(500);
        assert_eq!(clock.read(100), 600);
        clock.leap(100, 50);
        assert_eq!(clock.read(100), 650);
        clock.stop(200, 1000);
        assert_eq!((clock.read(200), clock.read(900), clock.read(1201)), (750, 750, 751));
        clock.stop(1300, 1000);
        clock.run(1400);
        assert_eq!(clock.read(1410), 860);
    }
}
