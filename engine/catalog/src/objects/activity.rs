//! Counts the rows updated or deleted in a table since the engine started, to decide when ANALYZE is due. Inserts are not counted
//! here, because each one allocates a row id.

use std::sync::atomic::{AtomicU64, Ordering};

use super::table_statistics::LocalStatistics;
use crate::partition::search::PartitionSearches;

/// A table's counter of updated and deleted rows. All versions of the table's definition share it.
#[derive(Debug, Default)]
pub struct TableActivity {
    record_changes: AtomicU64,
    pub(super) local_statistics: LocalStatistics,
    pub(crate) partition_searches: PartitionSearches,
}

impl TableActivity {
    /// Records that a statement updated or deleted this many rows.
    pub fn record_changes(&self, rows: u64) {
        if rows > 0 {
            self.record_changes.fetch_add(rows, Ordering::Relaxed);
        }
    }

    /// Returns the number of rows updated or deleted since the last [`TableActivity::subtract_changes`].
    #[must_use]
    pub fn change_count(&self) -> u64 {
        self.record_changes.load(Ordering::Relaxed)
    }

    /// Subtracts the `known` changes that new statistics already reflect.
    pub fn subtract_changes(&self, known: u64) {
        self.record_changes.fetch_sub(known.min(self.change_count()), Ordering::Relaxed);
    }
}
