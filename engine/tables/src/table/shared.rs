//! The in-memory state that all handles of one table share.

use std::sync::atomic::{AtomicU64, Ordering};

use sextant_resources::sync::Mutex;

use super::exclusion_waits::ExclusionWaits;
use super::mirror::ChangedRows;
use super::purge::{Claims, Gate, KeptReferences};
use super::visibility_map::VisibilityMaps;
use super::{RowIds, Table};
use crate::txn::{Transaction, TreeOwner, TxId};

#[derive(Debug, Default)]
pub(crate) struct Shared {
    pub(crate) owner: Mutex<TreeOwner>,
    pub(crate) row_ids: RowIds,
    pub(super) gate: Gate,
    pub(super) claims: Claims,
    pub(super) references: KeptReferences,
    pub(super) exclusion_waits: ExclusionWaits,
    pub(super) changed_rows: ChangedRows,
    pub(super) visibility: VisibilityMaps,
    /// See `IndexStorage::structure`.
    pub(super) index_structure: tokio::sync::RwLock<()>,
    /// The OID of the index whose structure a build has reserved. The table's lock admits one concurrent build at a time.
    pub(super) reserved_index: Mutex<Option<u32>>,
    /// The number of times that an index build has found keys that only an older row version has.
    pub(super) old_keys_indexed: AtomicU64,
    pub(super) recent_deletions: AtomicU64,
    /// The last transaction that added a column, or 0.
    widened_by: AtomicU64,
}

impl Table {
    /// Records that a top-level transaction has added a column. After a rollback no definition could decode its rows, so it
    /// notes all their index keys for purge.
    pub fn record_added_column(&self, by: TxId) {
        self.shared.widened_by.store(by.0, Ordering::Relaxed);
    }

    pub(super) fn is_widened_by(&self, txn: &Transaction) -> bool {
        txn.id() == Some(TxId(self.shared.widened_by.load(Ordering::Relaxed)))
    }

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
