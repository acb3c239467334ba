//! Tables and indexes: versioned rows in B+trees.
//!
//! A table is a tree: row id (u64 BE) -> version header and row bytes, opaque to this layer, but for the list of the values
//! that were too large for the row; these lie behind the rows (`values`). An index, the one of the
//! primary key included, is a tree: memcmp-encoded columns ++ row id (u64 BE) -> nothing. Row ids are never used twice
//! while anybody remembers them. An index may have several entries for a row (`several`).
//!
//! What must hold:
//! - The row is written first, its index entries behind it: vacuum takes an entry whose row has no version with that
//!   key for garbage.
//! - An index entry is a hint. It stays while any version of the row that somebody may see has its key, so who follows
//!   one fetches the row, and checks visibility and key.
//! - Changing a row needs its row lock ([`crate::txn::RowLock`]) from before the change to the end of the transaction.

mod ahead;
mod batch;
mod build;
mod cleaner;
mod copy;
mod garbage;
mod index;
mod index_scan;
mod key_share;
mod leaves;
mod modify;
mod postings;
mod row_id;
mod rows;
mod run;
mod scan;
mod selecting;
mod several;
mod sweep;
mod unique;
mod vacuum;
mod values;

#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::Arc;

use sextant_pages::btree::{Tree, max_value};

pub use batch::RowBatch;
pub use build::BuildError;
pub use cleaner::{Cleanable, Tables};
pub(crate) use garbage::Shared;
pub use index::{Index, IndexKey, KeyOf};
pub use index_scan::IndexScan;
pub use modify::LockOutcome;
pub use postings::{Posted, Postings};
pub use row_id::RowId;
pub(crate) use row_id::{RowIds, row_key};
pub use run::NewKeys;
pub use scan::TableScan;
pub use sextant_redo::excerpt;
pub use vacuum::VacuumReport;
pub use values::MAX_KEY_SOURCE;

use crate::txn::version::HEADER;
use crate::txn::{TransactionSystem, TxId};

/// Longest row, in bytes: two fit a page. What is longer has to give its largest values away
/// ([`Table::put_value`]).
pub const MAX_ROW: usize = max_value(8) - HEADER;

/// A row to write.
#[derive(Clone, Copy, Debug)]
pub struct RowBytes<'a> {
    /// Its bytes.
    pub bytes: &'a [u8],
    /// It ends with a list of values that lie elsewhere ([`sextant_values::large`]).
    pub large: bool,
}

impl<'a, B: AsRef<[u8]> + ?Sized> From<&'a B> for RowBytes<'a> {
    fn from(bytes: &'a B) -> RowBytes<'a> {
        RowBytes { bytes: bytes.as_ref(), large: false }
    }
}

/// A table: what is done with its rows is done through it. Made by [`TransactionSystem::table`].
#[derive(Clone)]
pub struct Table {
    /// Its oid: what row and table locks go by.
    pub oid: u32,
    /// Its rows.
    pub tree: Tree,
    /// The transactions that work on it.
    pub(crate) system: Arc<TransactionSystem>,
    pub(crate) shared: Arc<Shared>,
    /// The writer that rows inserted through this handle name, see [`Table::frozen`].
    pub(crate) frozen_as: Option<TxId>,
}

impl fmt::Debug for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Table").field("oid", &self.oid).field("tree", &self.tree).finish_non_exhaustive()
    }
}
