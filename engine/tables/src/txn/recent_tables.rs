//! The table locks that a transaction took last. Its statements request the same ones again and again, and
//! need no access to the shared lock table for these.

use super::lock::AcquiredLock;
use super::{LockKey, TableLock};

const LOCKS_MAX: usize = 32;

/// Table OIDs and modes that the transaction holds, oldest first.
#[derive(Default)]
pub(super) struct RecentTables(Vec<(u32, TableLock)>);

impl RecentTables {
    pub(super) fn contains(&self, lock: (u32, TableLock)) -> bool {
        self.0.contains(&lock)
    }

    pub(super) fn add(&mut self, lock: (u32, TableLock)) {
        if self.0.len() == LOCKS_MAX {
            self.0.remove(0);
        }
        self.0.push(lock);
    }

    /// Empties the list if any table lock is among the `released` ones, because one mode may imply others.
    pub(super) fn forget(&mut self, released: &[AcquiredLock]) {
        if released.iter().any(|lock| matches!(lock.key, LockKey::Table(..))) {
            self.0.clear();
        }
    }
}
