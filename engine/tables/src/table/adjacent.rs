//! Reads and changes the rows of one leaf together, under one latch and with one log record for each page.

use sextant_pages::btree::PositionHint;
use sextant_pages::buffer::Step;
use sextant_pages::mtr::MiniTxn;
use sextant_redo::{Lsn, PAGE_SIZE};

use super::ctid::pad_undo;
use super::{RowBatch, RowBytes, RowId, Table, row_key};
use crate::stats::RelationCounter;
use crate::txn::undo::{NewerVersion, UndoSlot, append, encode, end_location};
use crate::txn::version::{FLAG_MOVED, HEADER_SIZE, Header, UndoRef};
use crate::txn::{
    KeyRange, Outcome, OwnTxIds, SavedWalk, Snapshot, Transaction, TransactionSystem, TxId, TxnError,
    VersionLocks,
};
use crate::yielding;

/// The log bytes that are reserved for the changes to a leaf and an undo page.
const LEAF_LOG_BYTES: u64 = 2 * PAGE_SIZE as u64;

/// The transaction and command that change the rows of a leaf.
struct Writer {
    id: TxId,
    own: OwnTxIds,
    command: u32,
    unlocked: Option<Unlocked>,
    /// Whether deletions are flagged as moves to another partition.
    is_move: bool,
}

/// What a statement needs for changing rows that it has not locked.
struct Unlocked {
    locks: VersionLocks,
    snapshot: Lsn,
    statement: u32,
}

/// A row with its new contents, or without any for a deletion.
trait RowChange: Sync {
    fn parts(&self) -> (RowId, Option<&[u8]>);
}

impl RowChange for RowId {
    fn parts(&self) -> (RowId, Option<&[u8]>) {
        (*self, None)
    }
}

impl RowChange for (RowId, Option<Vec<u8>>) {
    fn parts(&self) -> (RowId, Option<&[u8]>) {
        (self.0, self.1.as_deref())
    }
}

impl Table {
    /// Puts the first of `rows` in `out`, as far as they are in one cached leaf and the snapshot
    /// is known to see their newest versions.
    pub fn read_adjacent(
        &self,
        snapshot: &Snapshot,
        rows: &mut dyn Iterator<Item = RowId>,
        near: &mut PositionHint,
        out: &mut RowBatch,
    ) {
        out.clear();
        if snapshot.is_tracked() {
            return;
        }
        self.append_rows_of_leaf(snapshot, rows.map(|row| row_key(row.0)), near, out);
        self.stats.table.add(RelationCounter::BlocksHit, out.len() as u64);
    }

    /// Counts the first of `rows`, as far as they are in one cached leaf and the snapshot is known to see their deletion.
    pub fn count_deleted(
        &self,
        snapshot: &Snapshot,
        rows: &mut dyn Iterator<Item = RowId>,
        near: &mut PositionHint,
    ) -> usize {
        if snapshot.is_tracked() {
            return 0;
        }
        let mut count = 0;
        self.tree.lookup_adjacent(self.system.pool(), rows.map(|row| row_key(row.0)), near, |_, value| {
            let is_gone = Header::split(value).is_some_and(|(header, _)| {
                header.deleted && self.system.cached_visibility(snapshot, &header) == Some(true)
            });
            count += usize::from(is_gone);
            is_gone
        });
        self.stats.table.add(RelationCounter::BlocksHit, count as u64);
        count
    }

    /// Like [`Table::read_adjacent`], but keeps the rows that `out` has, and counts nothing.
    pub(super) fn append_rows_of_leaf(
        &self,
        snapshot: &Snapshot,
        keys: impl Iterator<Item = [u8; 8]>,
        near: &mut PositionHint,
        out: &mut RowBatch,
    ) {
        // The rows of a leaf were usually written by the same transaction.
        let mut last: Option<(TxId, Outcome)> = None;
        self.tree.lookup_adjacent(self.system.pool(), keys, near, |key, value| {
            let Some((header, bytes)) = Header::split(value) else { return false };
            if last.is_none_or(|(writer, _)| writer != header.txid) {
                last = self.system.cached_outcome(header.txid).map(|outcome| (header.txid, outcome));
            }
            let is_visible = !header.deleted
                && last.is_some_and(|(_, outcome)| TransactionSystem::is_visible(snapshot, &header, outcome));
            if is_visible {
                out.push(RowId(u64::from_be_bytes(key)), bytes);
            }
            is_visible
        });
    }

    /// Like [`Table::update`] for each of `rows`, whose new versions have no out-of-line values, or like
    /// [`Table::delete`] for a row without a new version.
    pub async fn change_many(
        &self,
        txn: &mut Transaction,
        rows: &[(RowId, Option<Vec<u8>>)],
    ) -> Result<(), TxnError> {
        self.change_or_move_many(txn, rows, false).await
    }

    /// Whether the volume's format lets a row version say that the row has moved to another partition.
    #[must_use]
    pub fn can_flag_moves(&self) -> bool {
        self.system.pool().has_aging_format()
    }

    /// Like [`Table::change_many`]. With `is_move`, which needs [`Table::can_flag_moves`], its deletions are like
    /// [`Table::delete_for_partition_move`].
    pub async fn change_or_move_many(
        &self,
        txn: &mut Transaction,
        mut rows: &[(RowId, Option<Vec<u8>>)],
        is_move: bool,
    ) -> Result<(), TxnError> {
        if rows.iter().any(|(_, new)| new.is_some()) {
            self.system.check_size_limit(self.oid).await?;
        }
        while let Some((first, bytes)) = rows.first() {
            let count = if rows.len() > 1 { self.change_leading(txn, rows, None, is_move).await? } else { 0 };
            // Only a single change splits a leaf.
            if count == 0 {
                self.change(txn, *first, bytes.as_deref().map(RowBytes::from), is_move && bytes.is_none())
                    .await?;
            }
            for (row, new) in &rows[..count] {
                txn.leave_lock_to_version(self.oid, &self.tree, row.0, new.is_none());
            }
            rows = &rows[count.max(1)..];
        }
        Ok(())
    }

    /// Locks and deletes the first of `rows` in one step, as far as they share a leaf, are unchanged since the statement began, and no
    /// other transaction has locked them. Returns their number. If that is 0, as it is in a small transaction, the first row needs
    /// [`Table::lock_row`].
    pub async fn delete_uncontended(&self, txn: &mut Transaction, rows: &[RowId]) -> Result<usize, TxnError> {
        let Some(locks) = rows.first().and_then(|row| txn.lock_by_versions(self.oid, &self.tree, row.0))
        else {
            return Ok(0);
        };
        let unlocked = Unlocked { locks, snapshot: txn.snapshot_lsn(), statement: txn.statement() };
        self.change_leading(txn, rows, Some(unlocked), false).await
    }

    /// Changes the first of `rows`, as far as they fit in their leaf and the undo page. Returns their number.
    async fn change_leading<R: RowChange>(
        &self,
        txn: &mut Transaction,
        rows: &[R],
        unlocked: Option<Unlocked>,
        is_move: bool,
    ) -> Result<usize, TxnError> {
        yielding::yield_if_due_amortized().await;
        let id = txn.id_for_write().await?;
        let writer = Writer { id, own: txn.own_ids().clone(), command: txn.command_id(), unlocked, is_move };
        let slot = txn.undo_slot(self).await?;
        let mut walk = None;
        let step = |mtr: &mut MiniTxn<'_>| self.change_in_leaf(mtr, &writer, rows, slot, &mut walk);
        let (count, is_undo_full) = self.system.pool().write_with_reservation(LEAF_LOG_BYTES, step).await?.0;
        if is_undo_full {
            txn.seal_undo(self);
        }
        let deleted = rows[..count].iter().filter(|change| change.parts().1.is_none()).count();
        self.count_changes(true, deleted as u64);
        self.count_changes(false, (count - deleted) as u64);
        for change in &rows[..count] {
            let (row, _) = change.parts();
            self.remove_from_visibility_maps(row).await?;
            txn.on_row_change(&self.tree, row.0);
            self.notify_mirror(row.0..row.0 + 1).await;
        }
        for (row, _) in rows[..count].iter().map(R::parts) {
            txn.record_write(self.oid, || KeyRange::numbers(row.0..row.0 + 1))?;
        }
        Ok(count)
    }

    fn may_replace(&self, writer: &Writer, row: RowId, old: &Header, outcome: Outcome) -> bool {
        let is_current = !old.deleted && (outcome != Outcome::InProgress || writer.own.contains(old.txid));
        let Some(unlocked) = &writer.unlocked else { return is_current };
        let is_seen = match outcome {
            Outcome::Committed(lsn) => lsn <= unlocked.snapshot,
            _ => old.command < unlocked.statement,
        };
        is_current && is_seen && unlocked.locks.is_free(&self.system, row.0)
    }

    /// Returns the number of changed rows, and whether the undo page is full. That page is latched last, because it may hold the
    /// predecessor of a version that was rolled back.
    fn change_in_leaf<R: RowChange>(
        &self,
        mtr: &mut MiniTxn<'_>,
        writer: &Writer,
        rows: &[R],
        slot: &UndoSlot,
        first_walk: &mut SavedWalk,
    ) -> Step<(usize, bool)> {
        let entries = rows
            .iter()
            .map(R::parts)
            .map(|(row, new)| (row_key(row.0), new.map(|new| HEADER_SIZE + new.len())));
        let (first, mut undo) = (end_location(self.system.pool(), slot)?, Vec::<u8>::with_capacity(1024));
        let mut is_undo_full = false;
        let count = self.tree.replace_in_leaf(mtr, entries, |n, value, new, _| {
            let ((row, bytes), start) = (rows[n].parts(), undo.len());
            // An interruption at a later row only ends the step early.
            let walk = if n == 0 { &mut *first_walk } else { &mut None };
            let old = match self.system.current(&self.tree, row.0, value, walk) {
                Ok(Some(old)) if self.may_replace(writer, row, &old.header, old.outcome) => old,
                Err(interruption) if n == 0 => return Err(interruption),
                _ => return Ok(false),
            };
            let (deleted, bytes) = (bytes.is_none(), bytes.unwrap_or(&old.row[..]));
            if deleted && HEADER_SIZE + bytes.len() != value.len() {
                return Ok(false);
            }
            let newer = NewerVersion {
                writer: writer.id,
                root: self.tree.root,
                row: row.0,
                bytes,
                is_deletion: deleted,
            };
            pad_undo(
                (newer, writer.command),
                &old.header,
                || Ok(usize::from(first.offset) + start),
                &mut undo,
            )?;
            let record_start = undo.len();
            encode(newer, &old.header, &old.row, &mut undo);
            if usize::from(first.offset) + undo.len() > PAGE_SIZE {
                undo.truncate(start);
                is_undo_full = true;
                return Ok(false);
            }
            let (at, large) = (
                UndoRef { offset: first.offset + record_start as u16, ..first },
                deleted && old.header.large,
            );
            Header { deleted, large, command: writer.command, txid: writer.id, undo: Some(at) }.encode(new);
            if deleted && writer.is_move {
                new[0] |= FLAG_MOVED;
            }
            new.extend_from_slice(bytes);
            Ok(true)
        })?;
        if count > 0 {
            assert_eq!(append(mtr, slot, &undo)?, Some(first), "only its holder changes an undo page");
        }
        Ok((count, is_undo_full))
    }
}
