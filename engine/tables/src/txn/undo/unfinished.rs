//! Tracks a table's tasks of purge from when they are filed until they are dropped, wherever they are meanwhile.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;

/// The horizon at which a task is due, and a serial number.
type Key = (Lsn, u64);

/// The unfinished tasks of one table.
#[derive(Default)]
pub(super) struct Unfinished {
    serial: u64,
    keys: Arc<Mutex<BTreeSet<Key>>>,
}

/// A guard that a task carries.
pub(super) struct UnfinishedMark(Key, Arc<Mutex<BTreeSet<Key>>>);

impl Unfinished {
    pub(super) fn add(&mut self, due: Lsn) -> Arc<UnfinishedMark> {
        self.serial += 1;
        self.keys.lock().insert((due, self.serial));
        Arc::new(UnfinishedMark((due, self.serial), self.keys.clone()))
    }

    /// Returns `watched` until it is finished, and then the oldest task.
    pub(super) fn next_to_watch(&self, watched: Option<Key>) -> Option<Key> {
        let keys = self.keys.lock();
        watched.filter(|key| keys.contains(key)).or(keys.first().copied())
    }
}

impl Drop for UnfinishedMark {
    fn drop(&mut self) {
        self.1.lock().remove(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tasks_of_later_rollbacks_do_not_hide_one_that_is_stuck() {
        let mut all = Unfinished::default();
        let stuck = all.add(Lsn(5));
        let watched = all.next_to_watch(None);
        let rollback = all.add(Lsn::ZERO);
        assert_eq!(all.next_to_watch(watched), Some(stuck.0));
        drop(stuck);
        assert_eq!(all.next_to_watch(watched), Some(rollback.0));
        drop(rollback);
        assert_eq!(all.next_to_watch(watched), None);
    }
}
