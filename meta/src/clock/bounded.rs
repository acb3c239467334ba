//! A clock that follows a forward jump of the wall clock only slowly. Even if all clocks of a cluster jump
//! together, little expires before an operator corrects them.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Duration;

use crate::lease::MonotonicTime;

/// How many times faster than real time the clock may advance.
const RATE_MAX: u64 = 10;
/// A wall clock that stays ahead for this long is believed. A host that first started in 1970 would
/// otherwise need years to catch up.
const BELIEVED_AFTER: Duration = Duration::from_secs(24 * 3600);
/// The clock counts as caught up within this distance.
const CAUGHT_UP_MICROS: u64 = 1_000_000;

/// A clock that is never ahead of the wall clock, and advances at a bounded rate.
#[derive(Clone, Copy, Debug)]
pub struct BoundedClock {
    reached_micros: u64,
    read_at: MonotonicTime,
    caught_up_at: MonotonicTime,
}

impl BoundedClock {
    /// Creates a clock that may show `reached_micros` at `now`.
    #[must_use]
    pub fn new(reached_micros: u64, now: MonotonicTime) -> BoundedClock {
        BoundedClock { reached_micros, read_at: now, caught_up_at: now }
    }

    /// Returns Unix time in microseconds. Call this often, because the allowance since the last call can be
    /// spent at once.
    pub fn read(&mut self, wall_micros: u64, now: MonotonicTime) -> u64 {
        let allowance = RATE_MAX * now.saturating_sub(self.read_at).as_micros() as u64;
        let is_believed = now.saturating_sub(self.caught_up_at) >= BELIEVED_AFTER;
        let limit = if is_believed { u64::MAX } else { self.reached_micros.saturating_add(allowance) };
        let reading = wall_micros.min(limit);
        (self.reached_micros, self.read_at) = (self.reached_micros.max(reading), self.read_at.max(now));
        if wall_micros - reading <= CAUGHT_UP_MICROS {
            self.caught_up_at = now;
        }
        reading
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START_S: u64 = 1_800_000_000;
    const YEAR_S: i64 = 365 * 86_400;

    /// Reads the clock after `second` seconds, and returns how far it is from the true time.
    fn error_s(clock: &mut BoundedClock, second: u64, shift_s: i64) -> i64 {
        let wall = (START_S + second).saturating_add_signed(shift_s) * 1_000_000;
        (clock.read(wall, Duration::from_secs(second)) / 1_000_000) as i64 - (START_S + second) as i64
    }

    #[test]
    fn a_jump_is_followed_slowly_and_leaves_no_trace() {
        let mut clock = BoundedClock::new(START_S * 1_000_000, Duration::ZERO);
        let shifts = [0, YEAR_S, YEAR_S, 0, -YEAR_S, 0];
        let errors: Vec<i64> = (1..).zip(shifts).map(|(at, shift)| error_s(&mut clock, at, shift)).collect();
        assert_eq!(errors, [0, 9, 18, 0, -YEAR_S, 0]);
    }

    #[test]
    fn a_clock_that_stays_ahead_for_a_day_is_believed() {
        let mut clock = BoundedClock::new(0, Duration::ZERO);
        assert!(error_s(&mut clock, 86_399, 0) < -YEAR_S);
        assert_eq!(error_s(&mut clock, 86_400, 0), 0);
        assert_eq!(error_s(&mut clock, 86_401, YEAR_S), 9);
    }
}
