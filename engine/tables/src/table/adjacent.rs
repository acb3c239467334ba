//! Reads and changes the rows of one leaf together, under one latch and with one log record for each page.

use sextant_pages::btree::PositionHint;
use sextant_pages::buffer::Step;
use sextant_pages::mtr::MiniTxn;
use sextant_redo::PAGE_SIZE;

use super::{RowBatch, RowBytes, RowId, Table, row_key};
use crate::stats::RelationCounter;
use crate::txn::undo::{NewerVersion, UndoSlot, append, encode, next_location};
use crate::txn::version::{HEADER_SIZE, Header};
use crate::txn::{KeyRange, Outcome, OwnTxIds, Snapshot, Transaction, TxId, TxnError};
use crate::yielding;

/// The log bytes that are reserved for the changes to a leaf and an undo page.
const LEAF_LOG_BYTES: u64 = 2 * PAGE_SIZE as u64;

impl Table {
    /// Puts the first of `rows` in `out`, as far as they follow each other in a cached leaf and the snapshot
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
        let keys = rows.map(|row| row_key(row.0));
        self.tree.lookup_adjacent(self.system.pool(), keys, near, |key, value| {
            let Some((header, bytes)) = Header::split(value) else { return false };
            let is_visible =
                !header.deleted && self.system.cached_visibility(snapshot, &header) == Some(true);
            if is_visible {
                out.push(RowId(u64::from_be_bytes(key)), bytes);
            }
            is_visible
        });
        self.stats.table.add(RelationCounter::BlocksHit, out.len() as u64);
    }

    /// Like [`Table::update`] for each of `rows`, whose new versions have no out-of-line values, or like
    /// [`Table::delete`] for a row without a new version.
    pub async fn change_many(
        &self,
        txn: &mut Transaction,
        mut rows: &[(RowId, Option<Vec<u8>>)],
    ) -> Result<(), TxnError> {
        if rows.iter().any(|(_, new)| new.is_some()) {
            self.system.check_size_limit(self.oid).await?;
        }
        let (by, own, command) = (txn.id_for_write().await?, txn.own_ids().clone(), txn.command_id());
        while let Some((first, bytes)) = rows.first() {
            yielding::yield_if_due_amortized().await;
            let (slot, mut count) = (txn.undo_slot(self).await?, 0);
            // Only a single change moves on to another undo page, or reorganizes a leaf.
            if rows.len() > 1 {
                let step = |mtr: &mut MiniTxn<'_>| self.change_in_leaf(mtr, (by, &own, command), rows, slot);
                count = self.system.pool().write_with_reservation(LEAF_LOG_BYTES, step).await?.0;
            }
            if count == 0 {
                self.change(txn, *first, bytes.as_deref().map(RowBytes::from)).await?;
            }
            for (row, new) in &rows[..count] {
                self.remove_from_visibility_maps(*row).await?;
                self.count_change(new.is_none());
                txn.on_row_change(&self.tree, row.0);
            }
            for (row, _) in &rows[..count] {
                txn.record_write(self.oid, || KeyRange::numbers(row.0..row.0 + 1))?;
            }
            rows = &rows[count.max(1)..];
        }
        Ok(())
    }

    /// Changes the first of `rows`, as far as they fit in their leaf and the undo page. Returns their number.
    fn change_in_leaf(
        &self,
        mtr: &mut MiniTxn<'_>,
        (by, own, command): (TxId, &OwnTxIds, u32),
        rows: &[(RowId, Option<Vec<u8>>)],
        slot: &UndoSlot,
    ) -> Step<usize> {
        let entries =
            rows.iter().map(|(row, new)| (row_key(row.0), new.as_ref().map(|new| HEADER_SIZE + new.len())));
        let mut undo: Vec<u8> = Vec::with_capacity(1024);
        let count = self.tree.replace_in_leaf(mtr, entries, |n, value, new, mtr| {
            let Some((old, old_bytes)) = Header::split(value) else { return Ok(false) };
            let is_current = own.contains(old.txid)
                || matches!(self.system.cached_outcome(old.txid), Some(Outcome::Committed(_)));
            if !is_current || old.deleted || old.large {
                return Ok(false);
            }
            let ((row, bytes), start) = (&rows[n], undo.len());
            let (deleted, bytes) = (bytes.is_none(), bytes.as_deref().unwrap_or(old_bytes));
            let newer =
                NewerVersion { writer: by, root: self.tree.root, row: row.0, bytes, is_deletion: deleted };
            encode(newer, &old, old_bytes, &mut undo);
            let Some(at) = next_location(mtr, slot, start..undo.len())? else {
                undo.truncate(start);
                return Ok(false);
            };
            Header { deleted, large: false, command, txid: by, undo: Some(at) }.encode(new);
            new.extend_from_slice(bytes);
            Ok(true)
        })?;
        if count > 0 {
            let appended = append(mtr, slot, &undo)?;
            assert!(appended.is_some(), "the undo page had room for each record");
        }
        Ok(count)
    }
}
