//! A clock that follows a backward jump of the wall clock only if the jump lasts. A writer that starts during
//! a short one would otherwise date its commits before times at which they did not exist.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Duration;

use crate::lease::MonotonicTime;

const JUMP_MICROS: u64 = 1_000_000;
const JUMP_LASTS: Duration = Duration::from_secs(60);
/// A larger jump is unlikely to be a correction, and must last longer.
const LARGE_JUMP_MICROS: u64 = 600_000_000;
const LARGE_JUMP_LASTS: Duration = Duration::from_secs(24 * 3600);

#[derive(Debug, Default)]
pub(crate) struct SteadyClock {
    /// The last wall clock reading that was trusted, and when it was taken.
    trusted: Option<(u64, MonotonicTime)>,
    passed_micros: u64,
}

impl SteadyClock {
    /// Creates the clock of a member that had reached `passed_micros` before it stopped.
    pub(crate) fn resumed(passed_micros: u64) -> SteadyClock {
        SteadyClock { trusted: None, passed_micros }
    }

    /// Returns the latest time that the clock had reached before a restart or a jump back.
    pub(crate) fn passed_micros(&self) -> u64 {
        self.passed_micros
    }

    /// Returns Unix time in microseconds. Call this every second. A wall clock that is ahead of the member's
    /// bounded clock is not trusted, so that its correction takes effect at once.
    pub(crate) fn read(&mut self, wall_micros: u64, bounded_micros: u64, now: MonotonicTime) -> u64 {
        let (trusted, at) = self.trusted.unwrap_or((wall_micros, now));
        let age = now.saturating_sub(at);
        let expected = trusted.saturating_add(age.as_micros() as u64);
        let jump = wall_micros.abs_diff(expected);
        let lasts = if jump > LARGE_JUMP_MICROS { LARGE_JUMP_LASTS } else { JUMP_LASTS };
        if jump > JUMP_MICROS && age < lasts {
            return wall_micros.max(expected);
        }
        if jump > JUMP_MICROS && wall_micros < expected {
            self.passed_micros = self.passed_micros.max(expected);
        }
        self.trusted =
            (wall_micros.saturating_sub(bounded_micros) <= JUMP_MICROS).then_some((wall_micros, now));
        wall_micros
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a new clock at pairs of a monotonic and a wall time, all in seconds.
    fn read<const N: usize>(steps: [(u64, u64); N]) -> [u64; N] {
        let mut clock = SteadyClock::default();
        steps.map(|(at, wall)| {
            let bounded = wall.min(1000 + 10 * at);
            clock.read(wall * 1_000_000, bounded * 1_000_000, Duration::from_secs(at)) / 1_000_000
        })
    }

    #[test]
    fn only_a_lasting_jump_back_is_followed() {
        assert_eq!(read([(0, 1000), (59, 959), (60, 960)]), [1000, 1059, 960]);
        assert_eq!(read([(0, 1000), (3600, 3600), (86_400, 86_400)]), [1000, 4600, 86_400]);
    }

    #[test]
    fn the_time_before_a_jump_back_is_remembered() {
        let mut clock = SteadyClock::resumed(900_000_000);
        for (at, wall, passed) in [(0, 1000, 900), (59, 959, 900), (60, 960, 1060), (61, 961, 1060)] {
            clock.read(wall * 1_000_000, wall * 1_000_000, Duration::from_secs(at));
            assert_eq!(clock.passed_micros(), passed * 1_000_000);
        }
    }

    #[test]
    fn a_clock_that_was_far_ahead_is_corrected_at_once() {
        assert_eq!(read([(0, 1000), (100, 9000), (101, 1101)]), [1000, 9000, 1101]);
        assert_eq!(read([(0, 9000), (1, 1001)]), [9000, 1001]);
    }
}
