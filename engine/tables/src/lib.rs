//! Transactional storage of tables and indexes, with multi-version concurrency control.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`txn`] | transactions: snapshots, row versions, locks, undo and space reclamation |
//! | [`table`] | rows and index entries in B+trees, and vacuum |
//! | [`spill`] | temporary files for sorts and hashes that exceed their memory |
//! | [`turn`] | cooperative yielding for CPU-bound work |
//!
//! Invariant: in this crate a row is opaque bytes, and an index key is whatever a caller-supplied function computes from them.
//! Columns, statements and the catalog belong to the layers above.

pub mod spill;
pub mod table;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod turn;
pub mod txn;
