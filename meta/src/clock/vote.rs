//! Finds the time on which clocks agree. All times are Unix time in microseconds, at one common instant.
//!
//! The caller's own clock is preferred wherever it agrees, because it was read without a network delay.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

/// Two clocks agree if they differ by at most this much, beyond the errors of reading them.
const TOLERANCE_MICROS: u64 = 250_000;

/// The reading of one member's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Vote {
    pub micros: u64,
    /// Half of the request's round trip.
    pub error_micros: u64,
}

impl Vote {
    /// Returns a reading that has no error.
    #[must_use]
    pub fn exact(micros: u64) -> Vote {
        Vote { micros, error_micros: 0 }
    }

    fn agrees_with(self, other: Vote) -> bool {
        self.micros.abs_diff(other.micros) <= TOLERANCE_MICROS + self.error_micros + other.error_micros
    }

    fn or_own(self, own: u64) -> u64 {
        if self.agrees_with(Vote::exact(own)) { own } else { self.micros }
    }
}

/// Returns the time on which a majority of all `members`, and at least two, agree. Further votes could not
/// change it.
#[must_use]
pub fn majority_time(own: u64, votes: &[Vote], members: usize) -> Option<u64> {
    let support = |vote: &Vote| votes.iter().filter(|other| other.agrees_with(*vote)).count();
    let agreed = votes.iter().filter(|vote| support(vote) > (members / 2).max(1));
    agreed.min_by_key(|vote| vote.error_micros).map(|vote| vote.or_own(own))
}

/// Returns the median of the votes and the caller's clock, for when no majority agrees. Returns `None` if
/// one wrong clock could decide it.
#[must_use]
pub fn median_time(own: u64, votes: &[Vote]) -> Option<u64> {
    if votes.len() < 2 {
        return votes.first().filter(|only| only.agrees_with(Vote::exact(own))).map(|_| own);
    }
    let mut all = [votes, &[Vote::exact(own)]].concat();
    all.sort_by_key(|vote| vote.micros);
    Some(all[votes.len() / 2].or_own(own))
}

/// Returns the earliest vote that is clearly before `chosen`.
pub(crate) fn earlier_rival(chosen: u64, votes: &[Vote]) -> Option<u64> {
    let rivals = votes.iter().filter(|vote| vote.micros < chosen && !vote.agrees_with(Vote::exact(chosen)));
    rivals.map(|vote| vote.micros).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_800_000_000_000_000;

    #[test]
    fn one_wrong_clock_is_outvoted_wherever_it_is() {
        for wrong in [0, NOW - 5_000_000, NOW + 5_000_000, u64::MAX] {
            let (good, bad) = (Vote::exact(NOW), Vote::exact(wrong));
            assert_eq!(majority_time(NOW, &[bad, good], 3), None);
            assert_eq!(majority_time(NOW, &[bad, good, good], 3), Some(NOW));
            assert_eq!(majority_time(wrong, &[bad, good, good], 3), Some(NOW), "the caller shares its host");
            assert_eq!(median_time(NOW, &[bad, good]), Some(NOW), "the third member is down");
            assert_eq!((majority_time(NOW, &[bad], 1), median_time(NOW, &[bad])), (None, None));
            assert_eq!(median_time(wrong, &[good]), None);
        }
    }

    #[test]
    fn a_slow_reply_does_not_move_a_clock_that_agrees() {
        let slow = Vote { micros: NOW + 900_000, error_micros: 1_000_000 };
        assert_eq!(majority_time(NOW, &[slow, slow], 3), Some(NOW));
        assert_eq!((median_time(NOW, &[slow]), median_time(NOW, &[])), (Some(NOW), None));
    }
}
