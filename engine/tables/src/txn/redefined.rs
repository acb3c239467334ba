//! The relations that DDL has changed and unlocked, but whose change is not durable yet. A reader of such a
//! relation must wait for that commit, as it would for the lock. Readers of other relations need not.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;

use super::LockKey;

/// The ACCESS EXCLUSIVE locks that recent catalog changes held, with the LSNs of their commits.
#[derive(Default)]
pub(super) struct RedefinedRelations {
    newest: AtomicU64,
    commits: Mutex<HashMap<LockKey, Lsn>>,
}

impl RedefinedRelations {
    /// Records the locks of a commit, and forgets the durable ones. Call this before releasing the locks.
    pub(super) fn record(&self, keys: Vec<LockKey>, commit: Lsn, vdl: Lsn) {
        let mut commits = self.commits.lock();
        let waiting = std::mem::take(&mut *commits).into_iter().filter(|(_, lsn)| *lsn > vdl);
        *commits = waiting.chain(keys.into_iter().map(|key| (key, commit))).collect();
        self.newest.fetch_max(commit.0, Ordering::Release);
    }

    /// Whether a commit above `vdl` has redefined the relation.
    pub(super) fn contains(&self, key: LockKey, vdl: Lsn) -> bool {
        self.newest.load(Ordering::Acquire) > vdl.0
            && self.commits.lock().get(&key).is_some_and(|lsn| *lsn > vdl)
    }
}
