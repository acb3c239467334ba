//! Collects the changes of a transaction, and writes them to the change log: in pieces while it runs, and the rest before its commit.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use sextant_pages::buffer::StorageError;
use sextant_redo::Lsn;
use sextant_redo::codec::{DecodeError, Reader as Fields, put_varint};
use sextant_tables::txn::{PreparedState, Transaction, TransactionAttachment, TxId, TxnError};
use sextant_values::{SqlResult, now_micros};
use sextant_volume_interface::BoxFuture;

use super::ChangeLog;
use super::segment::{EntryKey, EntryKind, Segment, description_key};
use crate::record::damaged;

/// The amount of changes that a transaction holds in memory before it writes them as a piece.
const PIECE_BYTES: usize = 256 << 10;

/// A table's description in its stored form.
pub(crate) struct Description {
    pub(crate) id: u64,
    pub(crate) json: Vec<u8>,
}

/// The changes of a running transaction.
pub(crate) struct PendingChanges {
    log: Arc<ChangeLog>,
    database: u32,
    /// The records that are in no piece yet.
    pub(crate) records: Vec<u8>,
    /// The tables that `records` refer to by index.
    tables: Vec<Arc<Description>>,
    /// The position of each piece, and the length of its records that have not been rolled back.
    pieces: Vec<(Lsn, usize)>,
    /// The sum of these lengths.
    written: usize,
    /// The transaction's members of `State::running` and `State::committing`.
    running: Option<(Lsn, TxId)>,
    committing: Option<(Lsn, TxId)>,
}

impl PendingChanges {
    /// Returns the changes of `txn`, and attaches them to it on first use.
    pub(crate) fn of<'t>(
        txn: &'t mut Transaction,
        log: &Arc<ChangeLog>,
        database: u32,
    ) -> &'t mut PendingChanges {
        if txn.attached::<PendingChanges>().is_none() {
            let (records, tables, pieces) = (Vec::with_capacity(256), Vec::new(), Vec::new());
            txn.attach(Box::new(PendingChanges {
                log: Arc::clone(log),
                database,
                records,
                tables,
                pieces,
                written: 0,
                running: None,
                committing: None,
            }));
        }
        txn.attached_mut().expect("the changes were attached just above")
    }

    /// Returns the index by which the next record refers to a table.
    pub(crate) fn table_index(&mut self, table: &Arc<Description>) -> usize {
        self.tables.iter().rposition(|known| known.id == table.id).unwrap_or_else(|| {
            self.tables.push(Arc::clone(table));
            self.tables.len() - 1
        })
    }

    /// Writes a piece if the records have grown too long. Call it between records.
    pub(crate) async fn write_if_full(&mut self, txn: TxId) -> Result<(), TxnError> {
        if self.records.len() >= PIECE_BYTES {
            Box::pin(self.write_piece(txn)).await?;
        }
        Ok(())
    }

    async fn write_piece(&mut self, txn: TxId) -> Result<(), TxnError> {
        let position = self.write(txn, EntryKind::Piece, Vec::new()).await?;
        self.pieces.push((position, self.records.len()));
        self.written += self.records.len();
        self.records.clear();
        self.tables.clear();
        Ok(())
    }

    /// Writes all changes as pieces, and returns the list of pieces to store with a prepared transaction.
    pub(crate) async fn save(&mut self, txn: TxId) -> Result<Vec<u8>, TxnError> {
        if !self.records.is_empty() {
            self.write_piece(txn).await?;
        }
        let mut saved = Vec::new();
        self.put_pieces(&mut saved);
        Ok(saved)
    }

    /// Takes over the pieces that an earlier writer saved.
    pub(crate) fn restore(&mut self, txn: TxId, pieces: Vec<(Lsn, usize)>) {
        self.running = pieces.first().map(|(position, _)| (*position, txn));
        self.written = pieces.iter().map(|(_, length)| length).sum();
        self.pieces = pieces;
    }

    fn put_pieces(&self, out: &mut Vec<u8>) {
        put_varint(out, self.pieces.len() as u64);
        for (position, length) in &self.pieces {
            put_varint(out, position.0);
            put_varint(out, *length as u64);
        }
    }

    /// Writes an entry that starts with `entry` and continues with the tables and records in memory. Returns its position.
    async fn write(&mut self, txn: TxId, kind: EntryKind, mut entry: Vec<u8>) -> Result<Lsn, StorageError> {
        put_varint(&mut entry, self.tables.len() as u64);
        self.tables.iter().for_each(|table| entry.extend_from_slice(&table.id.to_le_bytes()));
        entry.extend_from_slice(&self.records);
        let (segment, position) = self.start_entry(txn, kind).await?;
        let pool = self.log.pool();
        for table in &self.tables {
            if !segment.described.lock().contains(&table.id) {
                segment.write(pool, &description_key(table.id), &table.json).await?;
                segment.described.lock().insert(table.id);
            }
        }
        segment.write(pool, &EntryKey { position, txn, kind }.to_bytes(), &entry).await?;
        if segment.bytes.load(Relaxed) >= self.log.segment_bytes() {
            self.log.maintenance_wanted.notify_one();
        }
        Ok(position)
    }

    /// Chooses the segment and the position of a new entry, and registers the transaction there.
    async fn start_entry(&mut self, txn: TxId, kind: EntryKind) -> Result<(Arc<Segment>, Lsn), StorageError> {
        loop {
            let rotated = self.log.rotated.notified();
            {
                let mut state = self.log.state.lock();
                if !state.is_rotating {
                    let member = (self.log.pool().store().last(), txn);
                    match kind {
                        EntryKind::Piece => state.running.insert(*self.running.get_or_insert(member)),
                        EntryKind::Last => {
                            // COMMIT PREPARED may be repeated after an error.
                            self.committing.map(|failed| state.committing.remove(&failed));
                            state.committing.insert(*self.committing.insert(member))
                        }
                    };
                    let segment = state.segments.last().expect(
                        "a segment is created before the first slot, and the last one is never freed",
                    );
                    return Ok((Arc::clone(segment), member.0));
                }
            }
            rotated.await;
        }
    }
}

/// Reads a list of pieces, each with its position and valid length.
pub(crate) fn read_pieces(fields: &mut Fields<'_>) -> Result<Vec<(Lsn, usize)>, DecodeError> {
    (0..fields.varint()?).map(|_| Ok((Lsn(fields.varint()?), fields.varint()? as usize))).collect()
}

/// Returns the pieces of a prepared transaction.
pub(crate) fn saved_pieces(state: &PreparedState) -> SqlResult<Vec<(Lsn, usize)>> {
    match &state.change_log[..] {
        [] => Ok(Vec::new()),
        saved => read_pieces(&mut Fields::new(saved)).map_err(damaged),
    }
}

impl TransactionAttachment for PendingChanges {
    fn before_commit(&mut self, id: TxId) -> Option<BoxFuture<'_, Result<(), TxnError>>> {
        if self.mark() == 0 {
            return None;
        }
        let mut header = Vec::with_capacity(64 + self.records.len());
        put_varint(&mut header, self.database.into());
        header.extend_from_slice(&now_micros().to_le_bytes());
        self.put_pieces(&mut header);
        Some(Box::pin(async move { Ok(self.write(id, EntryKind::Last, header).await.map(drop)?) }))
    }

    fn committed(&mut self, lsn: Lsn) {
        self.log.last_commit.fetch_max(lsn.0, Relaxed);
        self.log.committed.notify_waiters();
    }

    fn prepared(&mut self) -> bool {
        true
    }

    fn abandoned(&mut self) {
        self.running = None;
    }

    fn mark(&self) -> usize {
        self.written + self.records.len()
    }

    fn rollback_to(&mut self, mark: usize) {
        self.records.truncate(mark.saturating_sub(self.written));
        while self.written > mark
            && let Some((_, length)) = self.pieces.last_mut()
        {
            let removed = (*length).min(self.written - mark);
            (*length, self.written) = (*length - removed, self.written - removed);
            self.pieces.pop_if(|(_, length)| *length == 0);
        }
    }
}

impl Drop for PendingChanges {
    fn drop(&mut self) {
        let mut state = self.log.state.lock();
        if self.running.is_some_and(|member| state.running.remove(&member)) {
            self.log.maintenance_wanted.notify_one();
        }
        self.committing.map(|member| state.committing.remove(&member));
    }
}
