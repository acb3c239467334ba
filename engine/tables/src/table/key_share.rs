//! FOR KEY SHARE, which prevents changes to a row's keys but does not conflict with updates of its other columns.

use sextant_pages::buffer::Step;

use super::{Index, LockOutcome, RowId, Table};
use crate::txn::version::Header;
use crate::txn::{LockWait, RowLock, Transaction, TransactionSystem, TxnError};

impl Table {
    /// Like [`Table::lock_row`] with [`RowLock::KeyShare`]. If no version newer than the snapshot has changed the keys of the
    /// indexes `keys`, the snapshot's version is locked and returned. As in PostgreSQL, this holds at every isolation level,
    /// because nothing that a foreign key reads has changed.
    pub async fn lock_row_key_share(
        &self,
        txn: &mut Transaction,
        row: RowId,
        keys: &[&Index],
        wait: LockWait,
        out: &mut Vec<u8>,
    ) -> Result<LockOutcome, TxnError> {
        let mark = txn.lock_count();
        txn.lock_row_id(self.oid, row.0, RowLock::KeyShare, wait).await?;
        if self.keys_unchanged(txn, row, keys, out).await? {
            return Ok(LockOutcome::Locked);
        }
        self.lock_outcome(txn, row, (RowLock::KeyShare, wait), mark, out).await
    }

    /// Whether all versions from the newest back to the snapshot's have the same keys. If so, puts the snapshot's version in
    /// `out`.
    async fn keys_unchanged(
        &self,
        txn: &mut Transaction,
        row: RowId,
        keys: &[&Index],
        out: &mut Vec<u8>,
    ) -> Result<bool, TxnError> {
        let snapshot = txn.snapshot();
        let Some(value) = self.stored(row).await? else { return Ok(false) };
        let keys_of = |header: &Header, bytes: &[u8]| {
            let key = |index: &&Index| index.key(self, row, header, bytes);
            keys.iter().map(key).collect::<Step<Vec<_>>>()
        };
        let stand = self
            .system
            .pool()
            .run(|| {
                let mut newer: Option<Vec<_>> = None;
                let mut stand = false;
                self.system.each_version(&self.tree, row.0, &value, |header, outcome, bytes| {
                    if header.deleted {
                        return Ok(false);
                    }
                    let is_seen = TransactionSystem::is_visible(&snapshot, header, outcome);
                    if is_seen && newer.is_none() {
                        stand = true;
                    } else {
                        let keys = keys_of(header, bytes)?;
                        let has_them = newer.as_ref().is_none_or(|newer| *newer == keys);
                        if !is_seen {
                            newer.get_or_insert(keys);
                            // Return false if this transaction itself changed the row after the snapshot, because the caller must
                            // learn of that change.
                            return Ok(has_them && !snapshot.own.contains(header.txid));
                        }
                        stand = has_them;
                    }
                    out.clear();
                    out.extend_from_slice(bytes);
                    Ok(false)
                })?;
                Ok(stand)
            })
            .await?;
        Ok(stand)
    }
}
