//! The timer of `transaction_timeout`.

use std::time::{Duration, Instant};

use sextant_resources::sync::Mutex;

/// The time that a transaction has left. The session enforces it, and a procedure restarts it when it ends a transaction.
#[derive(Debug)]
pub struct TransactionTimer {
    limit: Duration,
    deadline: Mutex<Instant>,
}

impl TransactionTimer {
    #[must_use]
    pub fn start(limit: Duration) -> TransactionTimer {
        TransactionTimer { limit, deadline: Mutex::new(Instant::now() + limit) }
    }

    pub fn restart(&self) {
        *self.deadline.lock() = Instant::now() + self.limit;
    }

    #[must_use]
    pub fn deadline(&self) -> Instant {
        *self.deadline.lock()
    }
}
