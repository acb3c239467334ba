//! The source of the times with which a writer stamps its log. Point-in-time recovery searches these times.
//!
//! The clock is set to the cluster's agreed time and runs on by the host's steady clock, so a jump of the
//! wall clock does not move it. Its stamps never decrease, and begin at the previous writer's last one. While
//! it is behind the last stamp, its stamps say that the time is unknown.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use sextant_history::time::{dated_stamp, undated_stamp};

/// The wall clock is used while it is this close, because clients on the same host compare with it.
const WALL_TOLERANCE_MICROS: u64 = 100_000;
/// A larger difference from the agreed time is a jump.
const JUMP_MICROS: u64 = 2_000_000;
/// How long a jump must last before it is followed. A stamp in the future cannot be taken back.
const JUMP_LASTS_MICROS: u64 = 60_000_000;

/// The host's clocks at one instant, in microseconds.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct HostTime {
    /// Unix time, or 0 if the host has no wall clock.
    pub(crate) wall: u64,
    pub(crate) steady: u64,
}

#[derive(Debug, Default)]
pub(crate) struct CommitClock {
    /// The Unix time to which the clock was last set, with the steady time of that instant.
    set: Option<HostTime>,
    /// Whether the clock has ever been set to an agreed time.
    is_confirmed: bool,
    /// The steady time since which the time to follow has differed by a jump.
    differs_since: Option<u64>,
    /// How far the clock has followed jumps back that have not been undone.
    set_back: u64,
    last_stamp: u64,
}

impl CommitClock {
    fn reading(&self, now: HostTime) -> Option<u64> {
        let expected = self.set.map(|set| set.wall.saturating_add(now.steady.saturating_sub(set.steady)))?;
        Some(if now.wall.abs_diff(expected) <= WALL_TOLERANCE_MICROS { now.wall } else { expected })
    }

    fn is_behind(&self, reading: u64) -> bool {
        reading.saturating_add(JUMP_MICROS) < self.last_stamp
    }

    /// Returns the last stamp if it is undated.
    pub(crate) fn undated_since(&self) -> Option<u64> {
        (undated_stamp(self.last_stamp) == self.last_stamp).then_some(self.last_stamp)
    }

    /// Makes all later stamps at least `micros`.
    pub(crate) fn continue_from(&mut self, micros: u64) {
        self.last_stamp = self.last_stamp.max(micros);
    }

    /// Returns the time that a stamp would have now.
    pub(crate) fn peek(&self, now: HostTime) -> u64 {
        self.reading(now).map_or(now.wall, |reading| reading.max(self.last_stamp))
    }

    /// Returns the Unix time in microseconds for log that is sealed now.
    pub(crate) fn stamp(&mut self, now: HostTime) -> u64 {
        let is_behind = self.reading(now).is_some_and(|reading| self.is_behind(reading));
        let stamp = if is_behind { undated_stamp(self.last_stamp) } else { dated_stamp(self.peek(now)) };
        self.continue_from(stamp);
        stamp
    }

    /// Whether this clock has a time to compare with, and `micros` is not clearly before it.
    pub(crate) fn is_plausible(&self, micros: u64, now: HostTime) -> bool {
        let known = if self.is_confirmed { self.peek(now) } else { self.last_stamp };
        known > 0 && micros.saturating_add(JUMP_MICROS) >= known
    }

    /// Follows the agreed time. A clock that has never learned one follows the wall clock instead.
    pub(crate) fn follow(&mut self, agreed: Option<u64>, now: HostTime) {
        let Some(wanted) = agreed.or((!self.is_confirmed).then_some(now.wall)) else { return };
        let reading = self.reading(now).filter(|_| self.is_confirmed == agreed.is_some());
        if let Some(reading) = reading.filter(|reading| reading.abs_diff(wanted) > JUMP_MICROS) {
            let has_lasted = now.steady >= *self.differs_since.get_or_insert(now.steady) + JUMP_LASTS_MICROS;
            let is_convincing = if wanted < reading {
                has_lasted && now.wall.abs_diff(reading) > JUMP_MICROS
            } else {
                has_lasted || wanted - reading <= self.set_back.saturating_add(JUMP_MICROS)
            };
            // A reading far below the log's last stamp is known to be wrong, and need not be defended.
            if !is_convincing && !self.is_behind(reading) {
                return;
            }
            self.set_back = self.set_back.saturating_add(reading).saturating_sub(wanted);
        }
        (self.set, self.differs_since) = (Some(HostTime { wall: wanted, ..now }), None);
        self.is_confirmed = agreed.is_some();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const YEAR_S: i64 = 365 * 86_400;

    fn at(second: u64, shift_s: i64) -> HostTime {
        let wall = (1_800_000_000 + second).saturating_add_signed(shift_s) * 1_000_000;
        HostTime { wall, steady: second * 1_000_000 }
    }

    #[test]
    fn a_wrong_wall_clock_changes_no_stamp() {
        for shift in [-YEAR_S, -1, 1, YEAR_S] {
            let mut clock = CommitClock::default();
            clock.follow(Some(at(0, 0).wall), at(0, shift));
            for second in [1, 100, 200] {
                clock.follow(None, at(second, shift));
                assert_eq!(clock.stamp(at(second, shift)), at(second, 0).wall);
            }
        }
    }

    #[test]
    fn a_jump_of_all_clocks_is_followed_only_if_it_lasts_and_never_backwards() {
        let mut clock = CommitClock::default();
        let mut stamp = |second, shift| {
            clock.follow(Some(at(second, shift).wall), at(second, shift));
            clock.stamp(at(second, shift))
        };
        for (second, shift) in [(0, 0), (5, YEAR_S), (60, YEAR_S), (65, 0), (70, 900), (125, 900)] {
            assert_eq!(stamp(second, shift), at(second, 0).wall);
        }
        assert_eq!(stamp(130, 900), at(130, 900).wall);
        assert_eq!([stamp(135, 0), stamp(200, 0)], [at(135, 900).wall, undated_stamp(at(135, 900).wall)]);
    }

    #[test]
    fn a_writer_whose_own_clock_runs_on_does_not_follow_the_members_back() {
        let mut clock = CommitClock::default();
        for (second, shift) in [(0, 0), (5, -300), (100, -300), (1000, -300), (1005, 0)] {
            clock.follow(Some(at(second, shift).wall), at(second, 0));
            assert_eq!(clock.stamp(at(second, 0)), at(second, 0).wall);
        }
    }

    #[test]
    fn a_jump_back_is_undone_at_once() {
        let mut clock = CommitClock::default();
        for (second, shift, stamped) in [(0, 0, 0), (5, -30, 0), (100, -30, -30), (105, 0, 0), (110, 30, 0)] {
            clock.follow(Some(at(second, shift).wall), at(second, shift));
            assert_eq!(clock.stamp(at(second, shift)), at(second, stamped).wall);
        }
    }

    #[test]
    fn the_last_stamp_tells_a_clock_that_is_behind_from_a_true_one() {
        let mut clock = CommitClock::default();
        assert!(!clock.is_plausible(at(9, 0).wall, at(9, 0)));
        clock.continue_from(at(0, 0).wall);
        assert!(clock.is_plausible(at(9, 0).wall, at(9, YEAR_S)));
        assert!(!clock.is_plausible(at(9, -YEAR_S).wall, at(9, 0)));
    }

    #[test]
    fn a_new_writer_continues_from_the_last_stamp_until_the_clocks_are_corrected() {
        let mut clock = CommitClock::default();
        clock.continue_from(at(0, 0).wall);
        clock.follow(Some(at(1, -YEAR_S).wall), at(1, -YEAR_S));
        assert_eq!(clock.stamp(at(2, -YEAR_S)), undated_stamp(at(0, 0).wall));
        assert!(clock.undated_since().is_some());
        clock.follow(Some(at(3, 0).wall), at(3, 0));
        assert_eq!((clock.stamp(at(4, 0)), clock.undated_since()), (at(4, 0).wall, None));
    }
}
