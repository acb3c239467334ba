//! The writer's lease as this process sees it. Until it expires no other instance is granted the volume, so reads here see the
//! latest state. Any thread may check it.
//!
//! The expiry is measured from before the acquire or renew request was sent, on a clock that advances during suspend. The metadata
//! leader measures from the request's arrival, which is later.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use crate::clock::{Clock, Moment};

/// The local view of a lease's expiry time.
pub struct Lease {
    clock: Arc<dyn Clock>,
    /// The expiry time in microseconds of the clock, or 0 before the first grant.
    ends: AtomicU64,
    /// When the request that set the expiry was sent.
    asked: AtomicU64,
}

impl std::fmt::Debug for Lease {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Lease").field("ends", &self.ends).finish_non_exhaustive()
    }
}

impl Lease {
    /// Creates a lease that is not valid yet.
    pub fn new(clock: Arc<dyn Clock>) -> Lease {
        Lease { clock, ends: AtomicU64::new(0), asked: AtomicU64::new(0) }
    }

    /// Extends the lease to `length` after `sent`, the time at which the request was sent.
    pub fn renewed(&self, sent: Moment, length: Duration) {
        self.asked.fetch_max(sent.as_micros() as u64, SeqCst);
        self.ends.fetch_max((sent + length).as_micros() as u64, SeqCst);
    }

    /// Returns the time since the last successful acquire or renew request was sent.
    pub fn age(&self) -> Duration {
        self.clock.now().saturating_sub(Duration::from_micros(self.asked.load(SeqCst)))
    }

    pub fn is_running(&self) -> bool {
        self.clock.now().as_micros() < u128::from(self.ends.load(SeqCst))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Default)]
    struct Hand(AtomicU64);

    impl Clock for Hand {
        fn now(&self) -> Moment {
            Duration::from_millis(self.0.load(SeqCst))
        }
    }

    #[test]
    fn a_lease_runs_from_when_it_was_asked_for() {
        let (ms, hand) = (Duration::from_millis, Arc::new(Hand::default()));
        let lease = Lease::new(hand.clone());
        assert!(!lease.is_running(), "none was granted");
        hand.0.store(140, SeqCst);
        lease.renewed(ms(100), ms(300));
        hand.0.store(399, SeqCst);
        assert!(lease.is_running());
        assert_eq!(lease.age(), ms(299));
        hand.0.store(400, SeqCst);
        assert!(!lease.is_running());
        lease.renewed(ms(390), ms(300));
        lease.renewed(ms(200), ms(300));
        assert!(lease.is_running(), "a late answer to an older request takes nothing back");
    }
}
