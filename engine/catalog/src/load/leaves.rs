//! Finds the rows of a system table that have changed between two snapshots, by comparing the LSNs of the table's leaf pages.
//!
//! The table's row ids are divided into spans, one for each leaf. A leaf's fence keys are part of its page, so a split or merge
//! changes its LSN like any write. A commit changes no leaf, so each span also lists the rows whose newest version was not visible
//! yet. This needs nothing from the writer but its pages, and so works beside writers of any version.
//!
//! Invariant: a span is skipped only if reading it again would return the same rows.

use std::collections::{BTreeMap, HashSet};
use std::ops::{Bound, Range};
use std::sync::Arc;

use sextant_pages::btree::{CopiedLeaf, Leaf, Resume};
use sextant_pages::buffer::BufferPool;
use sextant_redo::excerpt::{ROWS_END, row_id_lower_bound};
use sextant_redo::{Lsn, PAGE_SIZE, PageId, page};
use sextant_tables::table::RowId;
use sextant_tables::txn::version::Header;
use sextant_tables::txn::{Isolation, Snapshot, Transaction, TransactionSystem, TxId, TxnError};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult};

use super::owner::RowOwner;
use crate::system_tables::{SystemRow, SystemTable};
use crate::{TableInfo, stored};

/// The number of leaves that are requested together when one is not in the cache.
const PREFETCH: usize = 64;

/// Reads system tables as of one LSN.
pub(super) struct Reader {
    pool: Arc<BufferPool>,
    txn: Transaction,
    snapshot: Snapshot,
    /// The transactions that are known to be visible to the snapshot.
    visible: HashSet<TxId>,
    /// The transactions that are known to be invisible to the snapshot.
    invisible: HashSet<TxId>,
    /// The number of rows that have been examined.
    pub(super) rows_read: usize,
}

impl Reader {
    /// Creates a reader that sees the state at LSN `at`, or the current state if `at` is `None`.
    pub(super) fn new(system: &Arc<TransactionSystem>, at: Option<Lsn>) -> Reader {
        Reader::in_transaction(system.begin(Isolation::RepeatableRead), at)
    }

    /// Like [`Reader::new`], but also sees the changes that `txn` counts as its own.
    pub(super) fn in_transaction(mut txn: Transaction, at: Option<Lsn>) -> Reader {
        txn.begin_statement();
        let mut snapshot = txn.snapshot();
        snapshot.lsn = at.unwrap_or(snapshot.lsn);
        let (visible, invisible) = (HashSet::new(), HashSet::new());
        Reader { pool: txn.system().shared_pool(), txn, snapshot, visible, invisible, rows_read: 0 }
    }

    pub(super) fn lsn(&self) -> Lsn {
        self.snapshot.lsn
    }

    pub(super) fn finish(self) {
        self.txn.rollback();
    }

    /// Returns the visible version of a row, or `None` if the row is deleted.
    pub(super) async fn row(&mut self, table: &TableInfo, id: RowId) -> SqlResult<Option<Vec<Datum>>> {
        self.rows_read += 1;
        let mut bytes = Vec::new();
        match table.store.get(&self.snapshot, id, &mut bytes).await? {
            true => stored::decode(table, id, &bytes, |_| true).await.map(Some),
            false => Ok(None),
        }
    }

    /// Returns the transaction that wrote the visible version of a row, which may be its deletion.
    async fn visible_writer(&mut self, table: &TableInfo, newest: NewestVersion) -> SqlResult<Option<TxId>> {
        if self.visible.contains(&newest.writer) {
            return Ok(Some(newest.writer));
        }
        if newest.is_first && self.invisible.contains(&newest.writer) {
            return Ok(None);
        }
        let found = table.store.version_writer(&self.txn, &self.snapshot, newest.row).await?;
        let writer = found.map(|(writer, _)| writer);
        self.visible.extend(writer);
        // Conclude that the writer is invisible only if it inserted the row. A deleted row may also be
        // missing because vacuum removed it after the leaf was copied.
        if writer.is_none() && newest.is_first {
            self.invisible.insert(newest.writer);
        }
        Ok(writer)
    }

    /// Copies the leaf that holds the row id `from`.
    async fn copy_leaf(&self, table: &TableInfo, from: u64, copy: &mut Vec<u8>) -> SqlResult<CopiedLeaf> {
        let (pool, tree, key) = (&*self.pool, table.store.tree, from.to_be_bytes());
        let mut step = || {
            copy.clear();
            tree.copy_leaf(pool, Bound::Included(&key[..]), copy)
        };
        if let Ok(copied) = step() {
            return Ok(copied);
        }
        let upcoming = pool.run(|| tree.leaves_from(pool, (&key[..], None), PREFETCH)).await;
        self.pool.prefetch(&upcoming.map_err(TxnError::from)?.pages, 0);
        Ok(pool.run(step).await.map_err(TxnError::from)?)
    }
}

/// The version of a row that is stored in its leaf.
#[derive(Clone, Copy)]
struct NewestVersion {
    row: RowId,
    writer: TxId,
    /// Whether this version inserts the row.
    is_first: bool,
}

/// A row that was visible at the last read. The ID of the writing transaction identifies the row's contents,
/// because only the last version that a transaction writes becomes visible.
#[derive(Clone, Copy)]
struct KnownRow {
    id: RowId,
    writer: TxId,
    owner: RowOwner,
}

/// The row ids that one leaf held when it was last read.
struct Span {
    ids: Range<u64>,
    page: PageId,
    /// The leaf's LSN, or `None` if the leaf was newer than the snapshot.
    lsn: Option<Lsn>,
    rows: Vec<KnownRow>,
    /// The row versions that were not visible yet, each with the writer of the row's visible version. Of the
    /// rows that one transaction inserted, only one is listed.
    pending: Vec<(NewestVersion, Option<TxId>)>,
}

/// The rows that differ from those of the previous snapshot. An updated row is in both lists.
#[derive(Default)]
pub(super) struct RowChanges {
    pub(super) removed: Vec<(RowId, RowOwner)>,
    pub(super) added: Vec<(RowId, RowOwner, Vec<Datum>)>,
}

/// The leaves and rows of one system table as they were last read.
pub(super) struct TableLeaves {
    pub(super) def: &'static SystemTable,
    pub(super) table: TableInfo,
    /// The spans in order. They cover all row ids once the table has been read.
    spans: Vec<Span>,
}

impl TableLeaves {
    pub(super) fn new(def: &'static SystemTable, table: TableInfo) -> TableLeaves {
        TableLeaves { def, table, spans: Vec::new() }
    }

    /// Advances to the reader's snapshot, and returns the rows that have changed. The first call returns all rows. After an error,
    /// this value must be discarded.
    pub(super) async fn advance(&mut self, reader: &mut Reader) -> SqlResult<RowChanges> {
        let old = std::mem::take(&mut self.spans);
        let mut is_unchanged = Vec::with_capacity(old.len());
        for n in 0..old.len() {
            is_unchanged.push(self.is_unchanged(reader, &old[n..]).await?);
        }
        // Neighbouring changed spans are read together, because their leaves may have been merged.
        let (mut changes, mut known, mut from) = (RowChanges::default(), BTreeMap::new(), 0);
        for (span, is_unchanged) in old.into_iter().zip(is_unchanged) {
            if !is_unchanged {
                known.extend(span.rows.iter().map(|row| (row.id, *row)));
                continue;
            }
            if from < span.ids.start {
                self.read(reader, from..span.ids.start, &mut known, &mut changes).await?;
            }
            from = span.ids.end;
            self.spans.push(span);
        }
        self.read(reader, from..ROWS_END, &mut known, &mut changes).await?;
        changes.removed.extend(known.into_values().map(|row| (row.id, row.owner)));
        Ok(changes)
    }

    /// Whether the rows of `spans[0]` are unchanged in the reader's snapshot. If its leaf is not cached, also
    /// prefetches the following spans.
    async fn is_unchanged(&self, reader: &mut Reader, spans: &[Span]) -> SqlResult<bool> {
        let Some(span @ Span { lsn: Some(then), .. }) = spans.first() else { return Ok(false) };
        let pool = &*reader.pool;
        let step = || pool.read(span.page).map(|leaf| page::lsn(&leaf));
        let now = match step().ok() {
            Some(now) => now,
            None => {
                let upcoming: Vec<PageId> = spans.iter().take(PREFETCH).map(|span| span.page).collect();
                reader.pool.prefetch(&upcoming, 0);
                pool.run(step).await.map_err(TxnError::from)?
            }
        };
        if now != *then {
            return Ok(false);
        }
        for (newest, visible) in &span.pending {
            if reader.visible_writer(&self.table, *newest).await? != *visible {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Reads the leaves of a range of row ids and appends their spans. The rows that have not changed are removed from `known`.
    async fn read(
        &mut self,
        reader: &mut Reader,
        mut ids: Range<u64>,
        known: &mut BTreeMap<RowId, KnownRow>,
        changes: &mut RowChanges,
    ) -> SqlResult<()> {
        let mut copy = Vec::with_capacity(PAGE_SIZE);
        while !ids.is_empty() {
            let copied = reader.copy_leaf(&self.table, ids.start, &mut copy).await?;
            let end = match &copied.next {
                Resume::Continue(Bound::Included(high)) => row_id_lower_bound(high).min(ids.end),
                _ => ids.end,
            };
            let damaged =
                || SqlError::corrupt(format!("a leaf page of system table {} is damaged", self.def.name));
            let bytes = copy.first_chunk::<PAGE_SIZE>().filter(|_| end > ids.start).ok_or_else(damaged)?;
            let lsn = Some(page::lsn(bytes)).filter(|lsn| *lsn <= reader.lsn());
            let mut span = Span {
                ids: ids.start..end,
                page: page::id(bytes),
                lsn,
                rows: Vec::new(),
                pending: Vec::new(),
            };
            for (id, header, row) in versions(bytes, copied.first, end) {
                reader.rows_read += 1;
                let newest = NewestVersion {
                    row: id,
                    writer: header.txid,
                    is_first: header.undo.is_none() && !header.deleted,
                };
                let writer = match known.get(&id) {
                    Some(old) if old.writer == header.txid => Some(old.writer),
                    _ => reader.visible_writer(&self.table, newest).await?,
                };
                let is_like =
                    |(other, _): &(NewestVersion, _)| other.is_first && other.writer == newest.writer;
                if writer != Some(header.txid) && !(newest.is_first && span.pending.iter().any(is_like)) {
                    span.pending.push((newest, writer));
                }
                let Some(writer) = writer.filter(|writer| !(*writer == header.txid && header.deleted)) else {
                    continue;
                };
                if known.get(&id).is_some_and(|old| old.writer == writer) {
                    span.rows.extend(known.remove(&id));
                    continue;
                }
                let values = match writer == header.txid {
                    true => Some(stored::decode(&self.table, id, row, |_| true).await?),
                    false => reader.row(&self.table, id).await?,
                };
                if let Some(values) = values {
                    let owner = RowOwner::of(&SystemRow { table: self.def, row: &values });
                    span.rows.push(KnownRow { id, writer, owner });
                    changes.added.push((id, owner, values));
                }
            }
            self.spans.push(span);
            ids.start = end;
            yielding::yield_if_due().await;
        }
        Ok(())
    }
}

/// Returns the newest versions of a leaf's rows, from entry `first` up to the row id `end`.
fn versions(page: &[u8; PAGE_SIZE], first: usize, end: u64) -> Vec<(RowId, Header, &[u8])> {
    let leaf = Leaf::new(page, first);
    let version = |(suffix, value): (&[u8], Range<usize>)| {
        let id = u64::from_be_bytes([leaf.prefix(), suffix].concat().try_into().ok()?);
        let (header, row) = Header::split(&page[value])?;
        (id < end).then_some((RowId(id), header, row))
    };
    leaf.entries().filter_map(version).collect()
}

#[cfg(test)]
mod tests {
    use sextant_volume_interface::memory::MemoryStore;

    use super::*;
    use crate::system_tables::PG_CLASS;

    #[tokio::test]
    async fn a_vacuumed_row_does_not_hide_the_other_rows_of_its_transaction() {
        let catalog = crate::tests::open(MemoryStore::new()).await;
        let table = catalog.view(None).table(PG_CLASS.oid).cloned().unwrap();
        let (mut reader, mut copy) = (Reader::new(&catalog.system, None), Vec::new());
        let copied = reader.copy_leaf(&table, 0, &mut copy).await.unwrap();
        let (row, header, _) = versions(copy.first_chunk().unwrap(), copied.first, ROWS_END)[0];

        let vacuumed = NewestVersion { row: RowId(1 << 30), writer: header.txid, is_first: false };
        assert_eq!(reader.visible_writer(&table, vacuumed).await.unwrap(), None);
        let inserted = NewestVersion { row, writer: header.txid, is_first: true };
        assert_eq!(reader.visible_writer(&table, inserted).await.unwrap(), Some(header.txid));
    }
}
