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

    pub(super) fn oldest(&self) -> Option<Key> {
        self.keys.lock().first().copied()
    }
}

impl Drop for UnfinishedMark {
    fn drop(&mut self) {
        self.1.lock().remove(&self.0);
    }
}
