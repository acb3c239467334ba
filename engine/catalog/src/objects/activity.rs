//! What happens to a table's rows while the engine runs: it says when statistics are due. Inserts are not counted here, for each takes
//! a row id.

use std::sync::atomic::{AtomicU64, Ordering};

/// See the module. Shared by all descriptions of a table.
#[derive(Debug, Default)]
pub struct Activity {
    changed: AtomicU64,
}

impl Activity {
    /// So many rows were updated or deleted by a statement.
    pub fn changed(&self, rows: u64) {
        if rows > 0 {
            self.changed.fetch_add(rows, Ordering::Relaxed);
        }
    }

    /// Rows that were updated or deleted since the last [`Activity::forget`].
    #[must_use]
    pub fn changes(&self) -> u64 {
        self.changed.load(Ordering::Relaxed)
    }

    /// Statistics know of so many of them.
    pub fn forget(&self, known: u64) {
        self.changed.fetch_sub(known.min(self.changes()), Ordering::Relaxed);
    }
}
