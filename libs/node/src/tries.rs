//! Exponential backoff for optional work: it is attempted every time while it succeeds, and less and less often while it fails.

/// The backoff stops growing after this many consecutive failures. It then skips 127 attempts for each one
/// that it makes.
const IN_VAIN_MAX: u32 = 7;

/// A backoff that doubles the number of skipped opportunities after each failure, until only one opportunity in 128 is used.
#[derive(Debug, Default)]
pub struct AttemptBackoff {
    /// The number of consecutive failures.
    in_vain: u32,
    /// The number of attempts to skip before the next one is made.
    pause: u32,
}

impl AttemptBackoff {
    /// Whether to make an attempt this time.
    #[must_use]
    pub fn is_due(&self) -> bool {
        self.pause == 0
    }

    /// Advances the backoff. Call it each time that the work could be attempted, whether or not it is.
    pub fn record_opportunity(&mut self) {
        self.pause = self.pause.saturating_sub(1);
    }

    /// Records the outcome of an attempt.
    pub fn record_attempt(&mut self, succeeded: bool) {
        self.in_vain = if succeeded { 0 } else { (self.in_vain + 1).min(IN_VAIN_MAX) };
        self.pause = (1 << self.in_vain) - 1;
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `AttemptBackoff`")]
pub use self::AttemptBackoff as Tries;

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of attempts made in `times` opportunities, each with the given outcome.
    fn tried(tries: &mut AttemptBackoff, times: usize, succeeds: bool) -> usize {
        let due = (0..times).filter(|_| {
            let due = tries.is_due();
            tries.record_opportunity();
            if due {
                tries.record_attempt(succeeds);
            }
            due
        });
        due.count()
    }

    #[test]
    fn what_brings_nothing_is_tried_ever_more_rarely() {
        let mut tries = AttemptBackoff::default();
        assert!((6..=8).contains(&tried(&mut tries, 200, false)), "1 + 2 + 4 + ... between two");
        assert_eq!(tried(&mut tries, 1280, false), 10, "and so it stays");
        assert!(tried(&mut tries, 128, true) >= 1, "but it is tried");
        assert_eq!(tried(&mut tries, 100, true), 100);
    }
}
