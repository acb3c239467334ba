//! Transactional storage of tables and indexes, with multi-version concurrency control.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`txn`] | transactions: snapshots, row versions, locks, undo and space reclamation |
//! | [`table`] | rows and index entries in B+trees, and vacuum |
//! | [`spill`] | temporary files for sorts and hashes that exceed their memory |
//! | [`stats`] | cumulative statistics, and the progress of long statements |
//! | [`stripes`] | counters and other state that each thread writes in its own cache line |
//! | [`yielding`] | cooperative yielding for CPU-bound work |
//!
//! Invariant: in this crate a row is opaque bytes, and an index key is whatever a caller-supplied function computes from them.
//! Columns, statements and the catalog belong to the layers above.

mod deprecated;
pub mod spill;
pub mod stats;
pub mod stripes;
pub mod table;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod txn;
pub mod yielding;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `yielding`")]
pub use self::yielding as turn;
