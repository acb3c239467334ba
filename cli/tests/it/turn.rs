//! How many clusters run at a time. Most tests wait more than they work, so three go side by side; one that loads the processors, or
//! holds processes to deadlines of seconds, has the machine to itself.

use std::sync::{Condvar, Mutex, PoisonError};

const PLACES: usize = 3;

static FREE: Mutex<usize> = Mutex::new(PLACES);
static FREED: Condvar = Condvar::new();
/// Held by who is next, so that one who needs all places is not passed.
static NEXT: Mutex<()> = Mutex::new(());

/// Places, which are given back when it is dropped.
pub(crate) struct Turn(usize);

impl Turn {
    /// Waits until two other tests at most run clusters.
    pub(crate) fn shared() -> Turn {
        Turn::take(1)
    }

    /// Waits until no other test does.
    pub(crate) fn alone() -> Turn {
        Turn::take(PLACES)
    }

    fn take(places: usize) -> Turn {
        let _next = NEXT.lock().unwrap_or_else(PoisonError::into_inner);
        let free = FREE.lock().unwrap_or_else(PoisonError::into_inner);
        *FREED.wait_while(free, |free| *free < places).unwrap_or_else(PoisonError::into_inner) -= places;
        Turn(places)
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        *FREE.lock().unwrap_or_else(PoisonError::into_inner) += self.0;
        FREED.notify_one();
    }
}
