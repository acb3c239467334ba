//! Lets higher layers attach their own state, such as catalog changes, to a transaction.

use std::any::Any;

use sextant_redo::Lsn;
use sextant_volume_interface::BoxFuture;

use super::{TxId, TxnError};

/// State that [`super::Transaction::attach`] stores until the transaction ends.
pub trait TransactionAttachment: Any + Send + Sync {
    /// Returns the writes that must precede the commit record of the transaction `id`, if there are any.
    fn before_commit(&mut self, _id: TxId) -> Option<BoxFuture<'_, Result<(), TxnError>>> {
        None
    }

    /// Called when the commit record has been appended at `lsn`. It is not yet durable, and the transaction's locks are still
    /// held. On rollback, the state is dropped without this call.
    fn committed(&mut self, lsn: Lsn);

    /// Called instead of [`TransactionAttachment::committed`] if the transaction commits without having written anything.
    fn committed_without_writes(&mut self) {}

    /// Called when the transaction has been prepared for two-phase commit. The state stays attached only if this returns true.
    fn prepared(&mut self) -> bool {
        false
    }

    /// Called before the state of a prepared transaction is dropped because its database closes. The transaction has not ended.
    fn abandoned(&mut self) {}

    /// Whether committing this state changes the catalog, which replicas must then reload before they make the commit visible.
    fn changes_catalog(&self) -> bool {
        false
    }

    /// Returns a mark of the current state, for a savepoint.
    fn mark(&self) -> usize;

    /// Undoes the changes made since [`TransactionAttachment::mark`] returned `mark`.
    fn rollback_to(&mut self, mark: usize);
}
