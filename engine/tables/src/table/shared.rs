//! The in-memory state that all handles of one table share.

use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use super::purge::{Claims, Gate};
use super::visibility_map::VisibilityMaps;
use super::{RowIds, Table};
use crate::txn::TreeOwner;

#[derive(Debug, Default)]
pub(crate) struct Shared {
    pub(crate) owner: Mutex<TreeOwner>,
    pub(crate) row_ids: RowIds,
    pub(super) gate: Gate,
    pub(super) claims: Claims,
    pub(super) visibility: VisibilityMaps,
    /// See `IndexStorage::structure`.
    pub(super) index_structure: tokio::sync::RwLock<()>,
    /// The number of times that an index build has found keys that only an older row version has.
    pub(super) old_keys_indexed: AtomicU64,
    pub(super) recent_deletions: AtomicU64,
}

impl Table {
    /// Returns the number of rows deleted since [`Table::forget_deletions`], whether or not the deletions have committed.
    #[must_use]
    pub fn recent_deletions(&self) -> u64 {
        self.shared.recent_deletions.load(Ordering::Relaxed)
    }

    /// Restarts the count of deletions, once new statistics reflect them.
    pub fn forget_deletions(&self) {
        self.shared.recent_deletions.store(0, Ordering::Relaxed);
    }
}
