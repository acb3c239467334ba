//! The table locks that a transaction took last. Its statements request the same ones again and again, and
//! need no access to the shared lock table for these.

use super::TableLock;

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

    /// Empties the list after the release of any table lock, because one mode may imply others.
    pub(super) fn clear(&mut self) {
        self.0.clear();
    }
}
