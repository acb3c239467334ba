//! The writer's lease as this process sees it: until its end no other instance is granted the volume, so what is read here is
//! the newest state. Any thread may ask.
//!
//! The end is counted from before the request that was granted or renewed had been sent, by a clock that goes on while the
//! machine is suspended. The metadata leader counts from the request's arrival, which is later.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use crate::host::{Clock, Moment};

/// See the module.
pub(crate) struct Lease {
    clock: Arc<dyn Clock>,
    /// In microseconds of the clock; 0 before the first grant.
    ends: AtomicU64,
    /// When the request was sent that gave it its end.
    asked: AtomicU64,
}

impl std::fmt::Debug for Lease {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Lease").field("ends", &self.ends).finish_non_exhaustive()
    }
}

impl Lease {
    /// A lease that does not run.
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Lease {
        Lease { clock, ends: AtomicU64::new(0), asked: AtomicU64::new(0) }
    }

    /// A request that was sent at `sent` gave it this length.
    pub(crate) fn renewed(&self, sent: Moment, length: Duration) {
        self.asked.fetch_max(sent.as_micros() as u64, SeqCst);
        self.ends.fetch_max((sent + length).as_micros() as u64, SeqCst);
    }

    /// For how long nobody has said that it is still this writer's.
    pub(crate) fn age(&self) -> Duration {
        self.clock.now().saturating_sub(Duration::from_micros(self.asked.load(SeqCst)))
    }

    pub(crate) fn is_running(&self) -> bool {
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
