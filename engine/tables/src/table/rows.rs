//! Inserts rows, and fetches single rows by id.

use std::ops::Range;

use sextant_pages::btree::{Edit, PositionHint, RunEntry};
use sextant_pages::buffer::Step;
use sextant_pages::mtr::MiniTxn;

use super::run::put_run;
use super::{RowBytes, RowId, Table, row_key};
use crate::stats::RelationCounter;
use crate::txn::undo::{Notes, append};
use crate::txn::version::{HEADER_SIZE, Header};
use crate::txn::visibility::VisibilityResult;
use crate::txn::{KeyRange, Outcome, SavedWalk, Snapshot, Transaction, TxId, TxnError, VersionWalk};
use crate::yielding;

impl Table {
    /// Inserts a row. The caller must insert its index entries afterward ([`super::Index::insert`]).
    pub async fn insert(&self, txn: &mut Transaction, row: &[u8]) -> Result<RowId, TxnError> {
        let id = self.allocate_row_ids(1).await?;
        self.insert_with_id(txn, id, row.into()).await?;
        Ok(id)
    }

    /// Allocates `count` consecutive row ids and returns the first. A row with large values needs its id in advance, because those
    /// values are written first.
    pub async fn allocate_row_ids(&self, count: u64) -> Result<RowId, TxnError> {
        Ok(RowId(self.shared.row_ids.next(self.system.pool(), &self.tree, count).await?))
    }

    /// Returns an upper bound on the table's row count, based on its highest row id.
    pub async fn row_count_upper_bound(&self) -> Result<u64, TxnError> {
        let ids = &self.shared.row_ids;
        match self.system.is_replica {
            true => ids.catch_up(self.system.pool(), &self.tree).await?,
            false => ids.seed(self.system.pool(), &self.tree).await?,
        }
        Ok(ids.so_far())
    }

    /// Returns the number of row ids ever allocated, without reading any page. Returns 0 if the row id
    /// counter has not been initialized from the table yet.
    #[must_use]
    pub fn allocated_row_id_count(&self) -> u64 {
        self.shared.row_ids.so_far().saturating_sub(1)
    }

    /// Inserts a row with an id from [`Table::allocate_row_ids`].
    pub async fn insert_with_id(
        &self,
        txn: &mut Transaction,
        RowId(id): RowId,
        row: RowBytes<'_>,
    ) -> Result<(), TxnError> {
        let header = self.first_version(txn, row).await?;
        self.put_new(txn, header.txid, id, &header.encode_with_row(row.bytes)).await?;
        self.notify_mirror(id..id + 1).await;
        self.record_insertion(txn, id..id + 1)
    }

    fn record_insertion(&self, txn: &mut Transaction, rows: Range<u64>) -> Result<(), TxnError> {
        for counter in [RelationCounter::Inserted, RelationCounter::InsertedSinceVacuum] {
            self.stats.table.add(counter, rows.end - rows.start);
        }
        txn.record_write(self.oid, || KeyRange::numbers(rows.clone()))?;
        txn.record_inserted_rows(&self.tree, rows);
        Ok(())
    }

    async fn first_version(&self, txn: &mut Transaction, row: RowBytes<'_>) -> Result<Header, TxnError> {
        self.system.check_size_limit(self.oid).await?;
        let txid = self.frozen_as.unwrap_or(txn.id_for_write().await?);
        Ok(Header { deleted: false, large: row.large, command: txn.command_id(), txid, undo: None })
    }

    /// Inserts rows with consecutive ids from [`Table::allocate_row_ids`]. This takes less time and log than inserting them individually.
    pub async fn insert_many(
        &self,
        txn: &mut Transaction,
        RowId(first): RowId,
        rows: &[RowBytes<'_>],
    ) -> Result<(), TxnError> {
        let count = rows.len() as u64;
        let keys: Vec<[u8; 8]> = (first..first + count).map(row_key).collect();
        let Some(one) = rows.first() else { return Ok(()) };
        let header = self.first_version(txn, *one).await?;
        // Build all stored values in one buffer.
        let mut values = Vec::with_capacity(rows.iter().map(|row| HEADER_SIZE + row.bytes.len()).sum());
        for row in rows {
            Header { large: row.large, ..header }.encode(&mut values);
            values.extend_from_slice(row.bytes);
        }
        let mut left = &values[..];
        let mut run: Vec<RunEntry<'_>> = Vec::with_capacity(rows.len());
        for (key, row) in keys.iter().zip(rows) {
            let (value, behind) = left.split_at(HEADER_SIZE + row.bytes.len());
            run.push((key, value));
            left = behind;
        }
        if let Some(noted) = txn.rows_to_note(self, header.txid, first..first + count) {
            txn.write_notes(self, |notes| notes.inserted(&noted)).await?;
            txn.record_noted_rows(self, header.txid, noted);
        }
        put_run(self.system.pool(), &self.tree, &run).await?;
        self.notify_mirror(first..first + count).await;
        self.record_insertion(txn, first..first + count)
    }

    /// Writes a new row, together with its purge note if no earlier one covers it.
    async fn put_new(&self, txn: &mut Transaction, by: TxId, id: u64, value: &[u8]) -> Result<(), TxnError> {
        yielding::yield_if_due_amortized().await;
        let (key, noted) = (row_key(id), txn.rows_to_note(self, by, id..id + 1));
        let mut notes = Notes::new(by, self.tree.root);
        noted.iter().for_each(|rows| notes.inserted(rows));
        loop {
            let slot = if noted.is_some() { Some(txn.undo_slot(self).await?) } else { None };
            let step = |mtr: &mut MiniTxn<'_>| {
                self.tree.edit(mtr, &key, |old, mtr| {
                    debug_assert!(old.is_none(), "a row id must not be assigned twice");
                    if let Some(slot) = slot
                        && append(mtr, slot, &notes.bytes)?.is_none()
                    {
                        return Ok((Edit::Keep, false));
                    }
                    Ok((Edit::Put(value.to_vec()), true))
                })
            };
            if self.system.pool().write(step).await?.0 {
                break;
            }
            txn.seal_undo(self);
        }
        if let Some(rows) = noted {
            txn.record_noted_rows(self, by, rows);
        }
        Ok(())
    }

    /// Puts the version of a row that the snapshot sees in `out`. Returns false if no version is visible.
    pub async fn get(&self, snapshot: &Snapshot, row: RowId, out: &mut Vec<u8>) -> Result<bool, TxnError> {
        self.get_with_hint(snapshot, row, &mut PositionHint::default(), out).await
    }

    /// Like [`Table::get`], but uses the position hint `near` to speed up lookups of nearby rows.
    pub async fn get_with_hint(
        &self,
        snapshot: &Snapshot,
        row: RowId,
        near: &mut PositionHint,
        out: &mut Vec<u8>,
    ) -> Result<bool, TxnError> {
        yielding::yield_if_due_amortized().await;
        if let Some(tracked) = &snapshot.tracked {
            tracked.reads(self.oid, &KeyRange::numbers(row.0..row.0 + 1))?;
        }
        let (mut attempts, mut walk) = (0, None);
        let step = || {
            attempts += 1;
            self.read_visible(snapshot, row, near, &mut walk, out)
        };
        let found = self.system.pool().run(step).await?;
        self.stats.table.count_block(attempts == 1);
        if let (Some(tracked), Some(by)) = (&snapshot.tracked, found.skipped_writer) {
            tracked.skipped_version(self.oid, by)?;
        }
        Ok(found.visible.is_some())
    }

    /// Puts the version of a row that the snapshot sees in `out`, using only cached pages. `walk` must be `None` at the
    /// first attempt.
    pub(super) fn read_visible(
        &self,
        snapshot: &Snapshot,
        row: RowId,
        near: &mut PositionHint,
        walk: &mut SavedWalk,
        out: &mut Vec<u8>,
    ) -> Step<VisibilityResult> {
        let follow = |walk: &mut VersionWalk, out: &mut Vec<u8>| {
            self.system.visible(snapshot, walk).inspect(|_| walk.bytes.clone_into(out))
        };
        // The row is not read again, because its writers could add versions faster than the walk passes them.
        if let Some(walk) = walk {
            return follow(walk, out);
        }
        let (key, mut value) = (row_key(row.0), Vec::new());
        // Visibility can usually be decided under the latch, so that the row is copied only once.
        let at_once = self.tree.lookup_near(self.system.pool(), &key, near, |found| {
            let found = found?;
            let known = Header::split(found)
                .and_then(|(h, _)| Some((self.system.cached_visibility(snapshot, &h)?, h)));
            match known {
                Some((true, header)) => {
                    out.clear();
                    out.extend_from_slice(&found[HEADER_SIZE..]);
                    Some(Some((!header.deleted).then_some(header)))
                }
                _ => {
                    value.extend_from_slice(found);
                    Some(None)
                }
            }
        })?;
        match at_once {
            None => Ok(VisibilityResult { visible: None, skipped_writer: None }),
            Some(Some(seen)) => Ok(VisibilityResult { visible: seen, skipped_writer: None }),
            Some(None) => follow(VersionWalk::resume(walk, &self.tree, row.0, &value)?, out),
        }
    }

    /// Returns the transaction and command that wrote the row version that a statement is working with. That is the transaction's
    /// own latest version, or the newest version if it has locked the row, or else the version that the snapshot sees.
    pub async fn version_writer(
        &self,
        txn: &Transaction,
        snapshot: &Snapshot,
        row: RowId,
    ) -> Result<Option<(TxId, u32)>, TxnError> {
        Ok(self.working_version(txn, snapshot, row).await?.map(|header| (header.txid, header.command)))
    }

    /// Returns the header of the version whose writer [`Table::version_writer`] returns.
    pub(super) async fn working_version(
        &self,
        txn: &Transaction,
        snapshot: &Snapshot,
        row: RowId,
    ) -> Result<Option<Header>, TxnError> {
        let own = txn.own_ids();
        let skips = |header: &Header, outcome| match outcome {
            Outcome::Committed(lsn) => lsn > snapshot.lsn && !txn.has_row_lock(self.oid, row.0),
            _ => !own.contains(header.txid),
        };
        Ok(self.newest_version(row, skips).await?.map(|found| found.header))
    }

    /// Returns the bytes of a row's newest version that is not rolled back. The caller must hold the row's lock.
    pub async fn read_newest_version(&self, row: RowId) -> Result<Option<Vec<u8>>, TxnError> {
        Ok(self.newest_version(row, |_, _| false).await?.map(|found| found.bytes))
    }

    /// Prefetches scattered rows into the CPU cache for [`Table::get_with_hint`], in two stages. Pass each
    /// row first as `far`, well before it is read, and again as `soon`, shortly before. This is cheap, and
    /// helps most on large tables.
    pub fn prefetch(&self, far: Option<RowId>, soon: Option<RowId>) {
        let [far, soon] = [far, soon].map(|row| row.map(|row| row_key(row.0)));
        self.tree.prefetch(
            self.system.pool(),
            far.as_ref().map(|key| &key[..]),
            soon.as_ref().map(|key| &key[..]),
        );
    }

    /// Returns a copy of a row's stored value, including its version header.
    pub(super) async fn stored(&self, row: RowId) -> Result<Option<Vec<u8>>, TxnError> {
        let key = row_key(row.0);
        let copy = || self.tree.lookup(self.system.pool(), &key, |found| found.map(<[u8]>::to_vec));
        Ok(self.system.pool().run(copy).await?)
    }
}
