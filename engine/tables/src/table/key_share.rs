//! FOR KEY SHARE, which prevents changes to a row's keys but does not conflict with updates of its other columns.

use std::collections::BTreeMap;

use sextant_pages::buffer::Step;
use sextant_redo::{Lsn, PageId};

use super::values::FetchedValues;
use super::{Index, LockOutcome, RowId, Table};
use crate::txn::version::Header;
use crate::txn::{LockWait, Outcome, RowLock, Transaction, TransactionSystem, TxnError, VersionWalk};

/// The number of versions from which on a comparison is remembered.
const REMEMBERED_VERSIONS_MIN: usize = 16;
const REMEMBERED_ROWS_MAX: usize = 4096;

/// The root of a table, one of its rows, and the LSN of a snapshot.
type Place = (PageId, u64, Lsn);

/// The rows with many versions since a snapshot, and the commit up to which they all have the keys that the snapshot sees. A load
/// of child rows checks the same parent again and again, and then compares only its new versions.
#[derive(Debug, Default)]
pub(crate) struct UnchangedKeys(BTreeMap<Place, Lsn>);

impl UnchangedKeys {
    fn newest_commit(&self, place: Place) -> Option<Lsn> {
        self.0.get(&place).copied()
    }

    fn remember(&mut self, place: Place, commit: Lsn) {
        if self.0.len() == REMEMBERED_ROWS_MAX {
            self.0.clear();
        }
        self.0.insert(place, commit);
    }
}

/// The result of comparing the keys of a row's versions.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Found {
    Changed,
    Unchanged,
    /// The keys are unchanged down to a version that an earlier comparison has covered.
    UnchangedBefore,
}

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
        let mut fetched: Vec<FetchedValues> = Vec::new();
        let mut keys_of = |header: &Header, bytes: &[u8]| {
            fetched.resize_with(keys.len(), FetchedValues::default);
            let key = |(index, fetched): (&&Index, _)| index.key(self, row, header, bytes, fetched);
            keys.iter().zip(&mut fetched).map(key).collect::<Step<Vec<_>>>()
        };
        let place = (self.tree.root, row.0, snapshot.lsn);
        let compared_up_to = txn.unchanged_keys.newest_commit(place);
        let (mut newer, mut newest_commit, mut count) = (None::<Vec<_>>, None, 0);
        let mut found = Found::Changed;
        let mut visit = |header: &Header, outcome, bytes: &[u8]| {
            let is_seen = TransactionSystem::is_visible(&snapshot, header, outcome);
            // The caller must learn of a change that this transaction has made since the snapshot.
            if header.deleted || (!is_seen && snapshot.own.contains(header.txid)) {
                return Ok(false);
            }
            if !is_seen || newer.is_some() {
                let keys = keys_of(header, bytes)?;
                if newer.as_ref().is_some_and(|newer| *newer != keys) {
                    return Ok(false);
                }
                newer = Some(keys);
            }
            if is_seen {
                bytes.clone_into(out);
                found = Found::Unchanged;
                return Ok(false);
            }
            count += 1;
            let Outcome::Committed(commit) = outcome else { return Ok(true) };
            newest_commit.get_or_insert(commit);
            if compared_up_to.is_some_and(|compared| commit <= compared) {
                found = Found::UnchangedBefore;
            }
            Ok(found == Found::Changed)
        };
        // A writer whose lock is compatible with the caller's has not changed the keys.
        let is_others = |header: &Header, outcome| match outcome {
            Outcome::InProgress => !snapshot.own.contains(header.txid),
            _ => outcome == Outcome::Aborted,
        };
        let (pool, mut walk) = (self.system.pool(), VersionWalk::new(&self.tree, row.0, &value)?);
        pool.run(|| walk.skip_while(&self.system, is_others)).await?;
        pool.run(|| walk.visit(&self.system, &mut visit)).await?;
        if found == Found::Changed {
            return Ok(false);
        }
        if let Some(commit) =
            newest_commit.filter(|_| count >= REMEMBERED_VERSIONS_MIN || compared_up_to.is_some())
        {
            txn.unchanged_keys.remember(place, commit);
        }
        if found == Found::UnchangedBefore {
            pool.run(|| self.system.visible(&snapshot, &mut walk)).await?;
            *out = walk.bytes;
        }
        Ok(true)
    }
}
