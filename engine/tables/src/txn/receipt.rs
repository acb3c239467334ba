//! Receipts, which show after a crash whether a session has committed anything.
//!
//! A receipt is a transaction id that is reserved in advance and writes no rows. Every commit of its session
//! also stamps the receipt's slot of the commit table, in the same mini-transaction. Snapshots count the id as
//! ended from the start, so an idle session that holds one delays nothing.
//!
//! Invariant: no later engine assigns a receipt's id again.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use sextant_redo::PageId;

use super::{Outcome, Transaction, TransactionSystem, TxId, TxnError};

/// A session's receipt. Its outcome is final once it is dropped.
pub struct Receipt {
    system: Arc<TransactionSystem>,
    /// The id, and the page and offset of its slot.
    reserved: Option<(TxId, (PageId, usize))>,
    is_used: AtomicBool,
}

impl Receipt {
    /// Creates a receipt. It has no id if reserving one would have to wait; see
    /// [`TransactionSystem::prepare_durable_ids`].
    #[must_use]
    pub fn reserve(system: &Arc<TransactionSystem>) -> Receipt {
        let reserved = if system.is_replica { None } else { system.commits.reserve(system.pool()) };
        Receipt { system: system.clone(), reserved, is_used: AtomicBool::new(false) }
    }

    /// Creates a receipt that shows only to this process whether it was used.
    #[must_use]
    pub fn without_id(system: &Arc<TransactionSystem>) -> Receipt {
        Receipt { system: system.clone(), reserved: None, is_used: AtomicBool::new(false) }
    }

    /// Returns the id, whose outcome [`TransactionSystem::read_status`] gives.
    #[must_use]
    pub fn id(&self) -> Option<TxId> {
        self.reserved.map(|(id, _)| id)
    }

    /// Whether the session may have committed something.
    #[must_use]
    pub fn is_used(&self) -> bool {
        self.is_used.load(Relaxed)
    }

    /// Marks the receipt as used, and returns the slot that the caller must stamp.
    pub(super) fn begin_use(&self) -> Option<(PageId, usize)> {
        self.is_used.store(true, Relaxed);
        self.reserved.map(|(_, slot)| slot)
    }

    /// Uses the receipt before work that takes effect without a commit of the session. That work follows in
    /// the log, so it cannot become durable alone.
    pub async fn use_now(&self) -> Result<(), TxnError> {
        let Some((page, offset)) = self.begin_use() else { return Ok(()) };
        let pool = self.system.pool();
        pool.write(|mtr| mtr.latch(page).map(|handle| mtr.stamp_lsn(handle, offset))).await?;
        Ok(())
    }
}

impl Drop for Receipt {
    fn drop(&mut self) {
        if let Some(id) = self.id() {
            self.system.commits.release(id);
        }
    }
}

impl Transaction {
    /// Sets the receipt for the commit of this transaction, and of those that continue its statement.
    pub fn set_receipt(&mut self, receipt: Arc<Receipt>) {
        self.receipt = Some(receipt);
    }

    /// Records that the session is about to do something that a rollback does not undo, and that must not be
    /// repeated unnoticed.
    pub async fn record_lasting_effect(&mut self) -> Result<(), TxnError> {
        match &self.receipt {
            Some(receipt) => receipt.use_now().await,
            None => Ok(()),
        }
    }
}

impl TransactionSystem {
    /// Whether no later engine can assign this id again. Only then may it be used to ask for an outcome.
    #[must_use]
    pub fn is_id_durable(&self, id: TxId) -> bool {
        self.commits.is_durable(self.pool(), id)
    }

    /// Waits until the ids assigned so far are durable, and another one is ready for a receipt.
    pub async fn prepare_durable_ids(&self) -> Result<(), TxnError> {
        Ok(self.commits.prepare_durable_ids(self.pool()).await?)
    }

    /// Like [`TransactionSystem::read_outcome`], but a receipt is in progress while its session holds it, and
    /// committed if it was used.
    pub async fn read_status(&self, number: u64) -> Result<Option<Outcome>, TxnError> {
        Ok(self.pool().run(|| self.commits.status(self.pool(), TxId(number))).await?)
    }
}
