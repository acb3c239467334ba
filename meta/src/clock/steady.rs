//! A clock that follows a backward jump of the wall clock only if the jump lasts. A writer that starts during
//! a short one would otherwise date its commits before times at which they did not exist.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Duration;

use crate::lease::MonotonicTime;

const JUMP_MICROS: u64 = 1_000_000;
const JUMP_LASTS: Duration = Duration::from_secs(60);

/// The last wall clock reading that was trusted, and when it was taken.
#[derive(Debug, Default)]
pub(crate) struct SteadyClock(Option<(u64, MonotonicTime)>);

impl SteadyClock {
    /// Returns Unix time in microseconds. Call this every second.
    pub(crate) fn read(&mut self, wall_micros: u64, now: MonotonicTime) -> u64 {
        let (trusted, at) = self.0.unwrap_or((wall_micros, now));
        let age = now.saturating_sub(at);
        let expected = trusted.saturating_add(age.as_micros() as u64);
        if wall_micros.abs_diff(expected) > JUMP_MICROS && age < JUMP_LASTS {
            return wall_micros.max(expected);
        }
        self.0 = Some((wall_micros, now));
        wall_micros
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lasting_jump_back_is_followed() {
        let mut clock = SteadyClock::default();
        let steps = [(0, 1000), (1, 1), (2, 5000), (3, 1003), (62, 62), (63, 63)];
        let read = steps.map(|(at, wall)| clock.read(wall * 1_000_000, Duration::from_secs(at)) / 1_000_000);
        assert_eq!(read, [1000, 1001, 5000, 1003, 1062, 63]);
    }
}
