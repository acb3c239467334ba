//! The errors of the transaction layer, and how callers can handle them.

use sextant_pages::buffer::StorageError;
use sextant_values::SqlError;
use sextant_volume_interface::VolumeError;

use crate::txn::TxId;

/// An error of the transaction layer. After one, the transaction can only be rolled back.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum TxnError {
    /// Pages could not be read or written. The transaction has not committed.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The row was changed by a transaction that this one's snapshot does not see.
    #[error("could not serialize access due to concurrent update")]
    Serialization,
    /// The row was moved to another partition by a transaction that the statement's snapshot does not see.
    #[error("tuple to be locked was already moved to another partition due to concurrent update")]
    RowMoved,
    /// Under SERIALIZABLE, committing could produce a result that no serial order allows.
    #[error("could not serialize access due to read/write dependencies among transactions")]
    Dependencies,
    /// The transaction was part of a cycle of transactions that wait for each other.
    #[error("deadlock detected")]
    Deadlock,
    /// Like [`TxnError::Deadlock`], with a description of the cycle. Only a session with a [`crate::txn::LockWaitReporter`] gets it.
    #[error("deadlock detected")]
    DeadlockCycle(Box<str>),
    /// Another live row has the same key.
    #[error("duplicate key value violates unique constraint (index {index}, row {row})")]
    UniqueViolation {
        /// The OID of the unique index.
        index: u32,
        /// The id of the conflicting row.
        row: u64,
    },
    /// A lock wait exceeded `lock_timeout`.
    #[error("canceling statement due to lock timeout")]
    LockTimeout,
    /// A NOWAIT request found the lock held by another transaction.
    #[error("could not obtain lock: another transaction holds it")]
    LockNotAvailable,
    /// The commit record was appended, but the volume was lost before it was known to be durable. The next writer determines
    /// whether the transaction committed, so check that before retrying.
    #[error("the outcome of the transaction is unknown: {0}")]
    CommitUnknown(StorageError),
    /// The caller wrote a row that it had not locked, which is a bug in a higher layer. Nothing was changed.
    #[error("cannot write row {row} of table {table}: it was not locked first, and {by:?} is changing it")]
    NotLocked {
        /// The OID of the table.
        table: u32,
        /// The id of the row.
        row: u64,
        /// The transaction that is changing the row.
        by: TxId,
    },
    /// The caller wrote a row that no longer exists, which is a bug in a higher layer. Nothing was changed.
    #[error("row {row} of table {table} no longer exists and cannot be written")]
    RowGone {
        /// The OID of the table.
        table: u32,
        /// The id of the row.
        row: u64,
    },
}

impl TxnError {
    /// Returns the error's SQLSTATE.
    #[must_use]
    pub fn sqlstate(&self) -> &'static str {
        match self {
            TxnError::Storage(
                StorageError::ValueTooLarge { .. }
                | StorageError::KeyTooLarge { .. }
                | StorageError::KeySourceTooLarge { .. },
            ) => "54000",
            TxnError::Storage(StorageError::CacheFull { .. }) => "53200",
            TxnError::Storage(StorageError::SizeLimit { .. }) => "53100",
            TxnError::Storage(error) if error.is_out_of_space() => "53100",
            TxnError::Storage(StorageError::Corrupt { .. }) => "XX001",
            TxnError::Storage(StorageError::Volume(VolumeError::ReadOnly)) => "25006",
            TxnError::Storage(StorageError::TempFile { sqlstate, .. }) => sqlstate,
            TxnError::Storage(_) => "58030",
            TxnError::Serialization | TxnError::RowMoved | TxnError::Dependencies => "40001",
            TxnError::Deadlock | TxnError::DeadlockCycle(_) => "40P01",
            TxnError::UniqueViolation { .. } => "23505",
            TxnError::LockTimeout | TxnError::LockNotAvailable => "55P03",
            TxnError::CommitUnknown(_) => "08007",
            TxnError::NotLocked { .. } | TxnError::RowGone { .. } => "XX000",
        }
    }

    /// Whether retrying the transaction from the start may succeed.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(
            self,
            TxnError::Serialization
                | TxnError::RowMoved
                | TxnError::Dependencies
                | TxnError::Deadlock
                | TxnError::DeadlockCycle(_)
                | TxnError::LockTimeout
                | TxnError::LockNotAvailable
        )
    }
}

impl From<TxnError> for SqlError {
    fn from(error: TxnError) -> SqlError {
        let reported = SqlError::new(error.sqlstate(), error.to_string());
        match error {
            TxnError::Dependencies => reported.hint("The transaction might succeed if retried."),
            TxnError::Deadlock => reported
                .detail("This transaction and another were waiting for each other, and this one was chosen as the victim.")
                .hint("Roll back and retry the transaction."),
            TxnError::DeadlockCycle(cycle) => reported.detail(cycle).hint("Roll back and retry the transaction."),
            _ => reported,
        }
    }
}
