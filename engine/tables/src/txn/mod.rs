//! Transactions: ids, snapshots, the commit table, row versions and locks.
//!
//! **A snapshot is an LSN.** Each row version names its transaction, and each committed transaction has a commit LSN. A version is
//! visible if that LSN is at or below the snapshot's. A rollback undoes nothing: readers ignore transactions that have no commit
//! record.
//!
//! | module | purpose |
//! | --- | --- |
//! | `id`, `error` | transaction ids, isolation levels, errors |
//! | `states`, `active`, `lookaside`, `commit_table` | transaction outcomes: recent ones in memory, older ones in pages, the oldest as a set of aborted ids |
//! | `system_tree` | small trees of unversioned facts |
//! | `snapshot`, `horizons` | snapshots in use, and the horizon below which no snapshot reads |
//! | `holders`, `stalls` | what holds purge back, and purge that makes no progress although nothing does |
//! | `exported` | exporting and importing snapshots |
//! | `running` | the transactions that a snapshot does not see |
//! | [`version`] | the header of every stored row version |
//! | `undo` | the undo log: older versions, and the backlog of purge |
//! | `followers` | what the replicas of this writer may still read |
//! | `visibility`, `version_walk`, `shortcuts` | which version a reader sees, and how it gets there |
//! | `ssi` | serializable snapshot isolation |
//! | `lock`, `row_locks`, `lock_status` | row and table locks, deadlock detection, lock status |
//! | `bulk_inserts` | coordination of unique checks with bulk index insertions |
//! | `moves` | rows that were deleted by a move to another partition |
//! | `in_flight` | whether a statement is waiting for its commit to become durable |
//! | `waits` | waits for other transactions, their table locks and their snapshots |
//! | `inner` | transactions that a statement runs beside its session's |
//! | `receipt` | whether a session has committed anything, for a router that lost its engine |
//! | `wait_reports` | the text that describes deadlocks and long waits |
//! | `advisory` | advisory locks |
//! | `savepoint`, `own` | subtransactions, and which ids belong to a transaction |
//! | `transaction`, `system`, `attached` | one transaction; the shared state; state attached by higher layers |
//! | `prepared` | two-phase commit |
//! | `drops` | transactional creation and dropping of trees |
//! | `sizes` | the sizes of trees and of the volume |
//! | `background`, `clock` | background tasks that reclaim undo, free dropped trees and log the time |
//!
//! Invariants:
//! - The commit LSN is published under the log's lock, before the VDL can reach it. Every snapshot at or above it therefore sees
//!   the transaction, and readers see commits in log order.
//! - Locks are released when the commit record is appended, and the client is answered when it is durable. A transaction that
//!   depends on a commit that is not yet durable has a later LSN, so it becomes durable later or not at all.
//! - A transaction that changes a row in place holds the row lock and, during the page step, the leaf's latch. The new version can
//!   serve as that lock.

mod active;
mod advisory;
mod attached;
mod background;
pub(crate) mod bulk_inserts;
mod clock;
mod commit_table;
mod deallocator;
pub(crate) mod drops;
mod error;
mod exported;
mod followers;
mod holders;
mod horizons;
mod id;
mod in_flight;
mod inner;
mod lock;
mod lock_status;
mod lookaside;
mod metrics;
mod moves;
mod own;
pub(crate) mod pace;
mod prepared;
mod receipt;
mod redefined;
mod row_locks;
mod running;
mod savepoint;
mod shortcuts;
mod sizes;
mod snapshot;
mod ssi;
mod stalls;
mod states;
mod system;
mod system_tree;
mod transaction;
pub(crate) mod undo;
pub mod version;
mod version_walk;
pub(crate) mod visibility;
mod wait_reports;
mod waits;

pub use active::CommitLogStatus;
pub use advisory::{AdvisoryLockRequest, Scope, SessionLocks};
pub use attached::TransactionAttachment;
pub use error::TxnError;
pub use followers::{ReplicaIdentity, ReplicaRegistration, ReplicaRegistry};
pub use holders::{HolderKind, PurgeHolder};
pub(crate) use horizons::{Readers, TreeOwner};
pub use id::{FIRST_USER_OID, Isolation, LockOwner, TxId};
pub use in_flight::poll_with_commit_lsn;
pub(crate) use lock::{DatabaseNumber, LockKey};
pub use lock::{LockTimeouts, LockWait, RowLock, TableLock};
pub use lock_status::{LockEntry, LockObject, LockStatus, LockTarget};
pub(crate) use metrics::METRICS;
pub(crate) use own::OwnTxIds;
pub use prepared::{PREPARED_TRANSACTIONS_MAX, PreparedInfo, PreparedState, PreparedTransaction};
pub use receipt::Receipt;
pub(crate) use row_locks::VersionLocks;
pub use running::RunningTransactions;
pub use shortcuts::version_shortcut_use_count;
pub(crate) use snapshot::Pin;
pub use snapshot::{CursorLabel, Snapshot};
pub(crate) use ssi::{KeyPredicate, KeyRange, SsiHandle};
pub use stalls::PurgeStall;
pub use states::Outcome;
pub use system::TransactionSystem;
pub(crate) use system_tree::SystemTree;
pub use transaction::{SuspendedStatement, Transaction};
pub(crate) use version_walk::{SavedWalk, VersionWalk};
pub use wait_reports::LockWaitReporter;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `AdvisoryLockRequest`")]
pub use self::AdvisoryLockRequest as Advisory;
#[deprecated(since = "0.3.0", note = "renamed to `CommitLogStatus`")]
pub use self::CommitLogStatus as CommitSign;
#[deprecated(since = "0.3.0", note = "renamed to `LockOwner`")]
pub use self::LockOwner as Owner;
#[deprecated(since = "0.3.0", note = "renamed to `LockTarget`")]
pub use self::LockTarget as Locked;
#[deprecated(since = "0.3.0", note = "renamed to `ReplicaRegistration`")]
pub use self::ReplicaRegistration as Joined;
#[deprecated(since = "0.3.0", note = "renamed to `ReplicaRegistry`")]
pub use self::ReplicaRegistry as Followers;
#[deprecated(since = "0.3.0", note = "renamed to `RunningTransactions`")]
pub use self::RunningTransactions as Running;
#[deprecated(since = "0.3.0", note = "renamed to `SuspendedStatement`")]
pub use self::SuspendedStatement as Suspended;
#[deprecated(since = "0.3.0", note = "renamed to `TransactionAttachment`")]
pub use self::TransactionAttachment as Attached;
