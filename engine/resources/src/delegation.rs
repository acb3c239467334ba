//! Lets other threads work for a statement, under its session's limits.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use crate::account::{Account, with_frame};
use crate::heap::flush_thread;

/// Work that a statement hands to other threads, and that it can abandon.
#[derive(Clone)]
pub struct Delegation {
    account: Option<Arc<Account>>,
    abandoned: Arc<AtomicBool>,
}

impl Delegation {
    #[must_use]
    pub fn of_current_session() -> Delegation {
        Delegation { account: with_frame(|frame| frame.account().clone()), abandoned: Arc::default() }
    }

    /// Runs `work` on the current thread, and attributes its memory and temporary files to the session.
    pub fn run<T>(&self, work: impl FnOnce() -> T) -> T {
        let result = match &self.account {
            Some(account) => account.enter_as(Some(self.abandoned.clone()), work),
            None => work(),
        };
        flush_thread();
        result
    }

    /// Stops the interruptible code in the work at its next checkpoint.
    pub fn abandon(&self) {
        self.abandoned.store(true, Relaxed);
    }

    #[must_use]
    pub fn is_abandoned(&self) -> bool {
        self.abandoned.load(Relaxed)
    }
}
