//! Limits how many test clusters run at once. Most tests mainly wait, so three run in parallel; CPU-heavy or timing-sensitive
//! tests run alone.

use std::sync::{Condvar, Mutex, PoisonError};

const PLACES: usize = 3;

static FREE: Mutex<usize> = Mutex::new(PLACES);
static FREED: Condvar = Condvar::new();
/// Held by the next waiter, so that a test that needs all slots is not starved.
static NEXT: Mutex<()> = Mutex::new(());

/// Concurrency slots, released on drop.
pub(crate) struct ClusterPermit(usize);

impl ClusterPermit {
    /// Waits until at most two other tests are running clusters.
    pub(crate) fn shared() -> ClusterPermit {
        ClusterPermit::take(1)
    }

    /// Waits until no other test runs a cluster.
    pub(crate) fn alone() -> ClusterPermit {
        ClusterPermit::take(PLACES)
    }

    fn take(places: usize) -> ClusterPermit {
        let _next = NEXT.lock().unwrap_or_else(PoisonError::into_inner);
        let free = FREE.lock().unwrap_or_else(PoisonError::into_inner);
        *FREED.wait_while(free, |free| *free < places).unwrap_or_else(PoisonError::into_inner) -= places;
        ClusterPermit(places)
    }
}

impl Drop for ClusterPermit {
    fn drop(&mut self) {
        *FREE.lock().unwrap_or_else(PoisonError::into_inner) += self.0;
        FREED.notify_one();
    }
}
