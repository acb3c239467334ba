//! Tracks a temporary failure condition and when it began.

use std::cell::Cell;
use std::time::Duration;

/// The start time of an ongoing outage, if any, by the host's clock.
#[derive(Debug, Default)]
pub(crate) struct Outage(Cell<Option<Duration>>);

impl Outage {
    /// Records a failure. Returns true if it starts a new outage.
    pub(crate) fn begin(&self, now: Duration) -> bool {
        let is_new = self.0.get().is_none();
        if is_new {
            self.0.set(Some(now));
        }
        is_new
    }

    /// Records a success. Returns true if it ends an outage.
    pub(crate) fn end(&self) -> bool {
        self.0.take().is_some()
    }

    /// Whether an outage is ongoing.
    pub(crate) fn is_on(&self) -> bool {
        self.0.get().is_some()
    }

    /// Returns how long the ongoing outage has lasted.
    pub(crate) fn duration(&self, now: Duration) -> Option<Duration> {
        self.0.get().map(|since| now.saturating_sub(since))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_lasts_from_the_first_failure_to_the_next_success() {
        let (outage, at) = (Outage::default(), Duration::from_secs);
        assert!(!outage.end() && outage.duration(at(5)).is_none());
        assert!(outage.begin(at(10)) && !outage.begin(at(20)));
        assert_eq!(outage.duration(at(25)), Some(at(15)));
        assert!(outage.end() && !outage.is_on());
        assert!(outage.begin(at(30)));
        assert_eq!(outage.duration(at(31)), Some(at(1)));
    }
}
