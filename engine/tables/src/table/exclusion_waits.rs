//! The waits of exclusion checks for the writers of rows that may conflict.
//!
//! A statement writes its rows before it checks them, so two statements can find each other's rows. Instead of deadlocking, the
//! second *overtakes* the first, which already waits for it: it ignores that statement's rows and lists them for another check.
//!
//! Invariant: a row is overtaken only while its writer waits here, and only if a failure of that wait or of the later check rolls
//! the row back.

use std::collections::BTreeMap;
use std::iter::successors;

use roaring::RoaringTreemap;
use sextant_resources::sync::Mutex;
use tokio::sync::Notify;

use super::uncommitted::UndecidedRow;
use super::{RowId, Table};
use crate::txn::version::Header;
use crate::txn::{LockWait, Transaction, TxId, TxnError};

/// The rows of a transaction that must be checked again, by the OID of the constraint's index.
#[derive(Debug, Default)]
pub struct OvertakenRows(BTreeMap<u32, RoaringTreemap>);

impl OvertakenRows {
    /// Removes a row, and returns it after the OID of the index.
    pub fn pop(&mut self) -> Option<(u32, RowId)> {
        let (index, rows) = self.0.iter_mut().find(|(_, rows)| !rows.is_empty())?;
        let row = RoaringTreemap::min(rows)?;
        rows.remove(row);
        Some((*index, RowId(row)))
    }
}

/// The rows that keep the check of one row from passing.
#[derive(Debug, Clone, Copy)]
pub struct UndecidedCheck<'a> {
    pub index: u32,
    pub is_deferrable: bool,
    /// The command that wrote the checked row, if it has been written.
    pub command: Option<u32>,
    pub rows: &'a [UndecidedRow],
}

#[derive(Debug)]
struct Waiter {
    blocker: TxId,
    index: u32,
    /// The first subtransaction and command whose rows may be overtaken.
    yields_from: Option<(TxId, u32)>,
    overtaken: OvertakenRows,
}

/// The waiting checks of one table.
#[derive(Debug, Default)]
pub(super) struct ExclusionWaits {
    /// The waiters, by top-level transaction id.
    waiters: Mutex<BTreeMap<TxId, Waiter>>,
    withdrawn: Notify,
}

/// Ends a wait, also one that is cancelled, and hands the overtaken rows to the waiter.
struct Waiting<'a> {
    waits: &'a ExclusionWaits,
    me: Option<TxId>,
    overtaken: &'a mut OvertakenRows,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        if let Some(waiter) = self.me.and_then(|me| self.waits.waiters.lock().remove(&me)) {
            *self.overtaken = waiter.overtaken;
        }
    }
}

impl Table {
    /// Overtakes rows until one must be waited for, and returns that one.
    fn first_blocker(
        &self,
        waiters: &mut BTreeMap<TxId, Waiter>,
        me: Option<TxId>,
        check: UndecidedCheck<'_>,
    ) -> Option<UndecidedRow> {
        for found in check.rows {
            let writer = self.system.top_level_id(found.newest.txid);
            let waits_for_me = successors(Some(writer), |id| Some(waiters.get(id)?.blocker))
                .take(waiters.len() + 1)
                .any(|id| Some(id) == me);
            let yields = |waiter: &Waiter| {
                let is_recent = found
                    .since
                    .zip(waiter.yields_from)
                    .is_some_and(|(since, from)| since.0 >= from.0 && since.1 >= from.1);
                is_recent && (waiter.index == check.index || !check.is_deferrable)
            };
            match waiters.get_mut(&writer) {
                Some(waiter) if waits_for_me && yields(waiter) => {
                    waiter.overtaken.0.entry(check.index).or_default().insert(found.row.0);
                }
                _ => return Some(*found),
            }
        }
        None
    }

    /// Overtakes the undecided rows. Returns false if the check would have to wait.
    #[must_use]
    pub fn try_overtake(&self, txn: &Transaction, check: UndecidedCheck<'_>) -> bool {
        self.first_blocker(&mut self.shared.exclusion_waits.waiters.lock(), txn.id(), check).is_none()
    }

    /// Overtakes the undecided rows, or waits for one of them and returns false. The caller must then search again, and also check
    /// the rows that were added to `overtaken`.
    pub async fn overtake_or_wait(
        &self,
        txn: &Transaction,
        check: UndecidedCheck<'_>,
        overtaken: &mut OvertakenRows,
    ) -> Result<bool, TxnError> {
        let (waits, me) = (&self.shared.exclusion_waits, txn.id());
        let found = {
            let mut waiters = waits.waiters.lock();
            let Some(found) = self.first_blocker(&mut waiters, me, check) else { return Ok(true) };
            if let Some(me) = me {
                let waiter = Waiter {
                    blocker: self.system.top_level_id(found.newest.txid),
                    index: check.index,
                    yields_from: check.command.map(|command| (txn.first_id_undone_by_error(), command)),
                    overtaken: std::mem::take(overtaken),
                };
                waiters.insert(me, waiter);
            }
            found
        };
        let _waiting = Waiting { waits, me, overtaken };
        tokio::select! {
            biased;
            ended = txn.wait_for(found.newest.txid, LockWait::Block) => ended?,
            withdrawn = self.wait_for_withdrawal(found), if !found.newest.deleted => withdrawn?,
        }
        Ok(false)
    }

    async fn wait_for_withdrawal(&self, found: UndecidedRow) -> Result<(), TxnError> {
        loop {
            let withdrawn = self.shared.exclusion_waits.withdrawn.notified();
            let newest = self.stored(found.row).await?.and_then(|value| Some(Header::split(&value)?.0));
            if newest.is_some_and(|newest| newest.deleted && newest.txid == found.newest.txid) {
                return Ok(());
            }
            withdrawn.await;
        }
    }

    /// Deletes a row that ON CONFLICT has inserted speculatively, and wakes the checks that wait because of it.
    pub async fn withdraw(&self, txn: &mut Transaction, row: RowId) -> Result<(), TxnError> {
        self.delete(txn, row).await?;
        self.shared.exclusion_waits.withdrawn.notify_waiters();
        Ok(())
    }
}
