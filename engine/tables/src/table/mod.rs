//! Tables and indexes, stored as versioned rows in B+trees.
//!
//! A table is a tree that maps a row id (u64 BE) to a version header and the row's bytes. The bytes are opaque to this layer,
//! except for the list of out-of-line large values, which are stored after all rows (`values`). Every index, including the primary
//! key, is a tree whose keys are the memcmp-encoded columns followed by the row id (u64 BE). An entry's value is empty
//! unless vacuum has stored INCLUDE columns in it (`covering`). A row id is not reused while anything still refers to it.
//! An index may have several entries for one row (`multi_key`), and a structure of its own ([`method`]).
//!
//! Invariants:
//! - A row is written before its index entries, because vacuum removes any entry whose row has no version with that key.
//! - An index entry may be stale. It stays while any possibly visible version of the row has its key, so a reader must fetch the
//!   row and check both its visibility and its key, unless the row is in the index's visibility map (`visibility_map`).
//! - A transaction that changes a row holds the row lock ([`crate::txn::RowLock`]) from before the change until it ends.

mod adjacent;
mod batch;
mod build;
mod copy;
mod covering;
mod ctid;
mod exclusion_waits;
mod index;
mod index_scan;
mod key_batch;
mod key_prefetch;
mod key_share;
mod leaves;
mod long_key;
mod long_key_scan;
mod lookup;
pub mod method;
mod mirror;
mod modify;
mod multi_key;
mod pacing;
mod posting_buffer;
mod postings;
mod prefetch;
mod purge;
mod pushdown;
mod recent_changes;
mod row_id;
mod rows;
mod run;
mod sample;
mod scan;
mod shared;
mod speculative;
mod stored_visibility;
mod uncommitted;
mod unique;
mod vacuum;
mod validate;
mod values;
mod visibility_map;

#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::Arc;

pub use batch::RowBatch;
pub use build::BuildError;
pub use copy::{RowVersionScan, RowVersions};
pub use covering::{CoveringIndex, IncludedValuesFn};
pub use exclusion_waits::{OvertakenRows, UndecidedCheck};
pub use index::{Index, IndexKey, KeyChange, KeyExtractor};
pub use index_scan::{EntryValues, IndexScan};
pub use key_batch::{EntryRow, KeyBatchOptions, KeyBatchRefusal, KeyMatches};
pub(crate) use key_share::UnchangedKeys;
pub use mirror::{Mirror, RowConverter, WriteThrottle};
pub use modify::LockOutcome;
pub use pacing::paced;
pub use posting_buffer::PostingBuffer;
pub use postings::{PostingCursor, SeekResult};
pub(crate) use prefetch::SortedPrefetch;
pub(crate) use purge::Purge;
pub use purge::{CleanupTarget, ListTablesFn, TableLookup, report_key_failure};
pub use recent_changes::RecentChanges;
pub use row_id::RowId;
pub(crate) use row_id::{RowIds, row_key};
pub use run::KeyBuffer;
pub use sample::LeafSample;
pub use scan::TableScan;
use sextant_pages::btree::{Tree, max_value};
pub use sextant_redo::excerpt;
pub(crate) use shared::Shared;
pub use speculative::{KeyProbe, KeyState};
pub use uncommitted::{PossibleVersion, PossibleVersions, UndecidedRow};
pub use vacuum::{VacuumPasses, VacuumReport};
pub use values::{MAX_INDEXED_VALUE_BYTES, PackedValue, ValueReader};
pub(crate) use visibility_map::VolumeVisibility;

use crate::stats::TableStats;
use crate::txn::version::HEADER_SIZE;
use crate::txn::{TransactionSystem, TxId};

/// The maximum row size in bytes, chosen so that two rows fit in a page. A longer row must store its largest values out of line
/// ([`Table::write_large_value`]).
pub const MAX_ROW: usize = max_value(8) - HEADER_SIZE;

/// An encoded row to be written.
#[derive(Clone, Copy, Debug)]
pub struct RowBytes<'a> {
    pub bytes: &'a [u8],
    /// Whether the row ends with a list of out-of-line values ([`sextant_values::large`]).
    pub large: bool,
}

impl<'a, B: AsRef<[u8]> + ?Sized> From<&'a B> for RowBytes<'a> {
    fn from(bytes: &'a B) -> RowBytes<'a> {
        RowBytes { bytes: bytes.as_ref(), large: false }
    }
}

/// A handle through which a table's rows are read and written. [`TransactionSystem::table`] creates it.
#[derive(Clone)]
pub struct Table {
    /// The table's OID, which identifies it in row and table locks.
    pub oid: u32,
    /// The B+tree that holds the rows.
    pub tree: Tree,
    /// The transaction system of the table's database.
    pub(crate) system: Arc<TransactionSystem>,
    pub(crate) shared: Arc<Shared>,
    /// The cumulative statistics of the table and its indexes.
    pub stats: Arc<TableStats>,
    /// If set, the transaction id stored in rows inserted through this handle. See [`Table::with_frozen_inserts`].
    pub(crate) frozen_as: Option<TxId>,
    /// See [`Table::with_ctids`].
    pub(crate) reports_ctids: bool,
}

impl Table {
    /// Whether this is a temporary table whose rows are on another engine, or were on an earlier one.
    #[must_use]
    pub fn is_foreign(&self) -> bool {
        self.system.pool().is_foreign(self.tree.root)
    }
}

impl fmt::Debug for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Table").field("oid", &self.oid).field("tree", &self.tree).finish_non_exhaustive()
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `CleanupTarget`")]
pub use self::CleanupTarget as Cleanable;
#[deprecated(since = "0.3.0", note = "renamed to `KeyBuffer`")]
pub use self::KeyBuffer as NewKeys;
#[deprecated(since = "0.3.0", note = "renamed to `KeyExtractor`")]
pub use self::KeyExtractor as KeyOf;
#[deprecated(since = "0.3.0", note = "renamed to `ListTablesFn`")]
pub use self::ListTablesFn as Tables;
#[deprecated(since = "0.3.0", note = "renamed to `MAX_INDEXED_VALUE_BYTES`")]
pub use self::MAX_INDEXED_VALUE_BYTES as MAX_KEY_SOURCE;
#[deprecated(since = "0.3.0", note = "renamed to `PostingCursor`")]
pub use self::PostingCursor as Postings;
#[deprecated(since = "0.3.0", note = "renamed to `SeekResult`")]
pub use self::SeekResult as Posted;
