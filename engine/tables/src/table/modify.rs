//! Locking, updating and deleting rows.

use std::sync::atomic::Ordering;

use sextant_pages::btree::Edit;
use sextant_pages::buffer::Step;
use sextant_pages::mtr::MiniTxn;
use sextant_redo::Lsn;

use super::ctid::pad_undo;
use super::{RowBytes, RowId, Table, row_key};
use crate::stats::RelationCounter;
use crate::txn::undo::{NewerVersion, UndoSlot, append, encode, end_location};
use crate::txn::version::{FLAG_MOVED, Header, UndoRef};
use crate::txn::{LockWait, Outcome, OwnTxIds, RowLock, SavedWalk, Transaction, TxId, TxnError, VersionWalk};
use crate::yielding;

/// The state in which [`Table::lock_row`] found a row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LockOutcome {
    /// The row is unchanged since the snapshot.
    Locked,
    /// Another transaction updated the row and committed after the snapshot. The newest version is returned, and the caller must
    /// recheck its conditions (READ COMMITTED only).
    Updated,
    /// The row was deleted, or its insertion was rolled back.
    Gone,
    /// The current command has already updated or deleted the row.
    SelfModified,
}

/// The state of a row's newest version.
enum Head {
    None,
    Busy(TxId),
    Own { command: u32, deleted: bool },
    Committed { by: TxId, lsn: Lsn, deleted: bool },
}

/// The result of [`Table::newest_version`].
pub(super) struct FoundVersion {
    pub(super) header: Header,
    outcome: Outcome,
    pub(super) bytes: Vec<u8>,
    /// The flags of the version in the row's leaf.
    flags: u8,
}

/// The result of one attempt to write a new row version.
enum Changed {
    Done { replaced: TxId },
    PageFull,
    Busy(TxId),
    Gone,
}

/// A new row version to be written.
pub(super) struct Change<'a> {
    pub(super) row: RowId,
    /// The new contents, or `None` to delete the row.
    pub(super) new: Option<RowBytes<'a>>,
    pub(super) by: TxId,
    pub(super) own: OwnTxIds,
    pub(super) command: u32,
    /// Whether the deletion is flagged as a move to another partition.
    pub(super) is_move: bool,
}

impl Table {
    /// Locks a row until the end of the transaction, and puts its newest version in `out`. A deleted row is not left locked. A row
    /// that moved to another partition fails with [`TxnError::RowMoved`].
    pub async fn lock_row(
        &self,
        txn: &mut Transaction,
        row: RowId,
        lock: RowLock,
        wait: LockWait,
        out: &mut Vec<u8>,
    ) -> Result<LockOutcome, TxnError> {
        let mark = txn.lock_count();
        self.take_row_lock(txn, row, lock, wait).await?;
        self.lock_outcome(txn, row, (lock, wait), mark, out).await
    }

    /// Acquires the row lock. At REPEATABLE READ or above, it does not wait for a row that has changed since the snapshot, because
    /// the transaction must fail whatever the lock holder does.
    async fn take_row_lock(
        &self,
        txn: &mut Transaction,
        row: RowId,
        lock: RowLock,
        wait: LockWait,
    ) -> Result<(), TxnError> {
        if !txn.isolation().uses_transaction_snapshot() {
            return txn.lock_row_id(self.oid, row.0, lock, wait).await;
        }
        Box::pin(self.take_unchanged(txn, row, lock, wait)).await
    }

    /// Acquires the row lock at REPEATABLE READ or above. Fails instead of waiting if the row has changed since the snapshot.
    async fn take_unchanged(
        &self,
        txn: &mut Transaction,
        row: RowId,
        lock: RowLock,
        wait: LockWait,
    ) -> Result<(), TxnError> {
        let busy = match txn.lock_row_id(self.oid, row.0, lock, LockWait::NoWait).await {
            Err(busy @ TxnError::LockNotAvailable) => busy,
            done => return done,
        };
        if self.changed_since(txn, row).await? {
            return Err(TxnError::Serialization);
        }
        match wait {
            LockWait::NoWait => Err(busy),
            LockWait::Block => txn.lock_row_id(self.oid, row.0, lock, wait).await,
        }
    }

    /// Whether another transaction changed the row and committed after this transaction's snapshot was taken.
    async fn changed_since(&self, txn: &mut Transaction, row: RowId) -> Result<bool, TxnError> {
        let seen = txn.snapshot_lsn();
        let newest = self.newest_version(row, |_, outcome| outcome == Outcome::InProgress).await?;
        Ok(newest.is_some_and(|newest| matches!(newest.outcome, Outcome::Committed(lsn) if lsn > seen)))
    }

    /// Determines the [`LockOutcome`] of a row that was just locked. `mark` is the number of locks that the transaction held
    /// before.
    pub(super) async fn lock_outcome(
        &self,
        txn: &mut Transaction,
        row: RowId,
        (lock, wait): (RowLock, LockWait),
        mark: usize,
        out: &mut Vec<u8>,
    ) -> Result<LockOutcome, TxnError> {
        let seen = txn.snapshot_lsn();
        let outcome = loop {
            let (head, flags) = match self.cached_head(txn, row, out) {
                Some(head) => head,
                None => Box::pin(self.head(txn, row, lock, out)).await?,
            };
            break match head {
                Head::None => LockOutcome::Gone,
                Head::Busy(by) => {
                    Box::pin(txn.wait_for(by, wait)).await?;
                    continue;
                }
                Head::Own { command, .. } if command >= txn.statement() => LockOutcome::SelfModified,
                Head::Own { deleted: true, .. } => LockOutcome::Gone,
                Head::Own { .. } => LockOutcome::Locked,
                Head::Committed { by, lsn, deleted } => {
                    txn.record_read_dependency(lsn);
                    match (lsn > seen, deleted) {
                        (true, _) if txn.isolation().uses_transaction_snapshot() => {
                            return Err(TxnError::Serialization);
                        }
                        (_, true) => {
                            if self.is_move(row, by, flags) {
                                txn.release_locks_since(mark);
                                return Err(TxnError::RowMoved);
                            }
                            LockOutcome::Gone
                        }
                        (true, false) => LockOutcome::Updated,
                        (false, false) => LockOutcome::Locked,
                    }
                }
            };
        };
        if outcome == LockOutcome::Gone {
            // Release the lock on a deleted row, so that no other transaction waits for it.
            txn.release_locks_since(mark);
        }
        Ok(outcome)
    }

    /// Whether the committed deletion of a row by `by`, which has these flags, moved it to another partition.
    pub(super) fn is_move(&self, row: RowId, by: TxId, flags: u8) -> bool {
        flags & FLAG_MOVED != 0 || self.system.moves.contains(by, self.oid, row.0)
    }

    /// Reads the version in the row's leaf and its flags, if it is known to be committed or the transaction's own.
    fn cached_head(&self, txn: &Transaction, row: RowId, out: &mut Vec<u8>) -> Option<(Head, u8)> {
        let own = txn.own_ids();
        let header = self.tree.lookup(self.system.pool(), &row_key(row.0), |found| {
            let (header, bytes) = Header::split(found?)?;
            out.clear();
            out.extend_from_slice(bytes);
            Some((header, *found?.first()?))
        });
        let (header, flags) = header.ok()??;
        let outcome = self.system.outcome(header.txid).ok()?;
        (matches!(outcome, Outcome::Committed(_)) || own.contains(header.txid))
            .then(|| (Head::of(&header, outcome, own), flags))
    }

    async fn head(
        &self,
        txn: &Transaction,
        row: RowId,
        lock: RowLock,
        out: &mut Vec<u8>,
    ) -> Result<(Head, u8), TxnError> {
        let own = txn.own_ids();
        // FOR KEY SHARE skips other transactions' uncommitted versions. A writer whose lock is compatible
        // with FOR KEY SHARE cannot have changed the keys, so only committed versions matter.
        let passes_over = |txid| lock == RowLock::KeyShare && !own.contains(txid);
        let skips = |header: &Header, outcome| outcome == Outcome::InProgress && passes_over(header.txid);
        let Some(newest) = self.newest_version(row, skips).await? else { return Ok((Head::None, 0)) };
        *out = newest.bytes;
        Ok((Head::of(&newest.header, newest.outcome, own), newest.flags))
    }

    /// Waits for another in-progress transaction that has updated or deleted the row, and returns true if there was one. Before
    /// waiting, releases all but the transaction's first `mark` locks.
    pub async fn wait_for_writer(
        &self,
        txn: &mut Transaction,
        row: RowId,
        mark: usize,
    ) -> Result<bool, TxnError> {
        txn.pinned();
        let newest = self.newest_version(row, |_, _| false).await?;
        let head = newest.map(|newest| Head::of(&newest.header, newest.outcome, txn.own_ids()));
        let Some(Head::Busy(writer)) = head else { return Ok(false) };
        txn.release_locks_since(mark);
        txn.wait_for(writer, LockWait::Block).await?;
        Ok(true)
    }

    /// Returns the newest version of a row that is neither rolled back nor skipped. `skips` must be as for
    /// [`VersionWalk::skip_while`], and the caller must hold a snapshot that does not see the skipped versions.
    pub(super) async fn newest_version(
        &self,
        row: RowId,
        skips: impl Fn(&Header, Outcome) -> bool + Send + Sync,
    ) -> Result<Option<FoundVersion>, TxnError> {
        let Some(value) = self.stored(row).await? else { return Ok(None) };
        let mut walk = VersionWalk::new(&self.tree, row.0, &value)?;
        let skips = |header: &Header, outcome| outcome == Outcome::Aborted || skips(header, outcome);
        let found = self.system.pool().run(|| walk.skip_while(&self.system, skips)).await?;
        Ok(found.map(|outcome| FoundVersion {
            header: walk.header,
            outcome,
            bytes: walk.bytes,
            flags: value[0],
        }))
    }

    /// Updates a row in place, and saves the old version in an undo page. The transaction must hold the row's lock.
    pub async fn update<'r>(
        &self,
        txn: &mut Transaction,
        row: RowId,
        new: impl Into<RowBytes<'r>>,
    ) -> Result<(), TxnError> {
        self.system.check_size_limit(self.oid).await?;
        self.change(txn, row, Some(new.into()), false).await
    }

    /// Deletes a row that this transaction has locked ([`RowLock::Update`]).
    pub async fn delete(&self, txn: &mut Transaction, row: RowId) -> Result<(), TxnError> {
        self.change(txn, row, None, false).await
    }

    /// Deletes a locked row that is about to be inserted into another partition.
    pub async fn delete_for_partition_move(&self, txn: &mut Transaction, row: RowId) -> Result<(), TxnError> {
        let is_flagged = self.system.pool().has_aging_format();
        if !is_flagged {
            let by = txn.id_for_write().await?;
            self.system.moves.add(by, self.oid, row.0);
        }
        self.change(txn, row, None, is_flagged).await
    }

    pub(super) async fn change(
        &self,
        txn: &mut Transaction,
        row: RowId,
        new: Option<RowBytes<'_>>,
        is_move: bool,
    ) -> Result<(), TxnError> {
        let by = txn.id_for_write().await?;
        let change = Change { row, new, by, own: txn.own_ids().clone(), command: txn.command_id(), is_move };
        self.apply(txn, change).await?;
        txn.leave_lock_to_version(self.oid, &self.tree, row.0, new.is_none());
        Ok(())
    }

    /// Writes a new version of a row.
    pub(super) async fn apply(&self, txn: &mut Transaction, change: Change<'_>) -> Result<(), TxnError> {
        let Change { row, new, .. } = change;
        txn.on_row_change(&self.tree, row.0);
        yielding::yield_if_due_amortized().await;
        let (mut undo, mut walk) = (Vec::with_capacity(128), None);
        loop {
            let slot = txn.undo_slot(self).await?;
            let (changed, _) = self
                .system
                .pool()
                .write(|mtr| self.change_step(mtr, &change, slot, &mut undo, &mut walk))
                .await?;
            self.remove_from_visibility_maps(row).await?;
            match changed {
                Changed::Done { replaced } => {
                    self.count_changes(new.is_none(), 1);
                    self.notify_mirror(row.0..row.0 + 1).await;
                    return txn.ssi().map_or(Ok(()), |ssi| ssi.replaced_version(self.oid, row.0, replaced));
                }
                Changed::PageFull => txn.seal_undo(self),
                Changed::Busy(by) => {
                    return Err(TxnError::NotLocked { table: self.oid, row: row.0, by });
                }
                Changed::Gone => {
                    return Err(TxnError::RowGone { table: self.oid, row: row.0 });
                }
            }
        }
    }

    pub(super) fn count_changes(&self, is_deletion: bool, count: u64) {
        if is_deletion {
            self.stats.table.add(RelationCounter::Deleted, count);
            self.shared.recent_deletions.fetch_add(count, Ordering::Relaxed);
        } else {
            self.stats.table.add(RelationCounter::Updated, count);
        }
    }

    /// Writes the undo record and the new version. Latch order: the leaf, then the undo page, as everywhere else.
    fn change_step(
        &self,
        mtr: &mut MiniTxn<'_>,
        change: &Change<'_>,
        slot: &UndoSlot,
        undo: &mut Vec<u8>,
        walk: &mut SavedWalk,
    ) -> Step<Changed> {
        self.tree.edit(mtr, &row_key(change.row.0), |value, mtr| {
            let Some(value) = value else {
                return Ok((Edit::Keep, Changed::Gone));
            };
            let Some(current) = self.system.current(&self.tree, change.row.0, value, walk)? else {
                return Ok((Edit::Keep, Changed::Gone));
            };
            if current.outcome == Outcome::InProgress && !change.own.contains(current.header.txid) {
                return Ok((Edit::Keep, Changed::Busy(current.header.txid)));
            }
            if current.header.deleted {
                return Ok((Edit::Keep, Changed::Gone));
            }
            let newer = NewerVersion {
                writer: change.by,
                root: self.tree.root,
                row: change.row.0,
                bytes: change.new.map_or(&*current.row, |new| new.bytes),
                is_deletion: change.new.is_none(),
            };
            undo.clear();
            let next_offset = || Ok(usize::from(end_location(self.system.pool(), slot)?.offset));
            pad_undo((newer, change.command), &current.header, next_offset, undo)?;
            let padding = undo.len() as u16;
            encode(newer, &current.header, &current.row, undo);
            let Some(at) = append(mtr, slot, undo)? else {
                return Ok((Edit::Keep, Changed::PageFull));
            };
            let header = Header {
                deleted: change.new.is_none(),
                large: change.new.map_or(current.header.large, |new| new.large),
                command: change.command,
                txid: change.by,
                undo: Some(UndoRef { offset: at.offset + padding, ..at }),
            };
            let mut value = header.encode_with_row(newer.bytes);
            if change.is_move {
                value[0] |= FLAG_MOVED;
            }
            Ok((Edit::Put(value), Changed::Done { replaced: current.header.txid }))
        })
    }
}

impl Head {
    fn of(header: &Header, outcome: Outcome, own: &OwnTxIds) -> Head {
        let Header { deleted, command, txid, .. } = *header;
        match outcome {
            Outcome::Committed(lsn) => Head::Committed { by: txid, lsn, deleted },
            _ if own.contains(txid) => Head::Own { command, deleted },
            _ => Head::Busy(txid),
        }
    }
}
