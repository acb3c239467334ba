//! Reads and writes the contents of large objects, which are stored as pages in `pg_largeobject`.

use std::collections::VecDeque;
use std::ops::Bound;
use std::sync::Arc;

use sextant_catalog::large_object_tables;
use sextant_catalog::{CatalogSnapshot, IndexInfo, TableInfo, relation, stored};
use sextant_pages::btree::Direction;
use sextant_tables::table::{IndexScan, RowBatch, RowId};
use sextant_tables::txn::{Snapshot, Transaction};
use sextant_values::{Datum, SqlError, SqlResult, key};

/// The size of a large object page in bytes, as in PostgreSQL.
const PAGE: i64 = 2048;

/// A handle to the `pg_largeobject` table.
pub(super) struct Pages {
    table: Arc<TableInfo>,
}

/// One stored page of a large object.
struct Page {
    row: RowId,
    number: i64,
    data: Arc<[u8]>,
}

/// A forward or backward scan of a large object's pages.
struct Walk<'a> {
    pages: &'a Pages,
    snapshot: &'a Snapshot,
    scan: IndexScan,
    entries: VecDeque<(RowId, Vec<u8>)>,
}

impl Walk<'_> {
    async fn next(&mut self) -> SqlResult<Option<Page>> {
        let (table, index) = (&self.pages.table, self.pages.index()?);
        loop {
            while let Some((row, entered)) = self.entries.pop_front() {
                let mut bytes = Vec::new();
                if !table.store.get(self.snapshot, row, &mut bytes).await? {
                    continue;
                }
                let values = stored::decode(table, row, &bytes, |_| true).await?;
                let mut key = Vec::new();
                if index.encode_key(&values, &mut key)?.is_some()
                    && key == entered
                    && let [_, number, Datum::Bytea(data)] = &values[..]
                {
                    let number = number.as_i64().unwrap_or_default();
                    return Ok(Some(Page { row, number, data: data.to_vec().into() }));
                }
            }
            let mut batch = RowBatch::new();
            if !self.scan.next_batch(&table.store, &mut batch).await? {
                return Ok(None);
            }
            self.entries = batch.iter().map(|(id, key)| (id, key.to_vec())).collect();
        }
    }
}

impl Pages {
    pub(super) fn of(view: &CatalogSnapshot) -> SqlResult<Pages> {
        large_object_tables(view).map(|(table, _)| Pages { table: table.clone() })
    }

    fn index(&self) -> SqlResult<&IndexInfo> {
        let index = self.table.indexes.first().map(|index| &**index);
        index.ok_or_else(|| SqlError::corrupt("the index of pg_largeobject is missing"))
    }

    /// Starts a scan of the pages numbered `from` and higher. A backward scan starts at the last page.
    fn walk<'a>(
        &'a self,
        snapshot: &'a Snapshot,
        object: u32,
        from: i64,
        direction: Direction,
    ) -> SqlResult<Walk<'a>> {
        let index = self.index()?;
        let prefix = |values: &[Datum]| {
            let mut bytes = Vec::new();
            for (part, value) in index.columns.iter().zip(values) {
                key::encode(value, part.ty, part.order, &mut bytes);
            }
            Bound::Included(bytes)
        };
        let lower = prefix(&[Datum::Oid(object), Datum::Int4(from as i32)]);
        let scan = IndexScan::new(snapshot, &index.store, lower, prefix(&[Datum::Oid(object)]), direction);
        Ok(Walk { pages: self, snapshot, scan, entries: VecDeque::new() })
    }

    /// Returns the size of a large object in bytes.
    pub(super) async fn size(&self, snapshot: &Snapshot, object: u32) -> SqlResult<i64> {
        let last = self.walk(snapshot, object, 0, Direction::Backward)?.next().await?;
        Ok(last.map_or(0, |page| page.number * PAGE + page.data.len() as i64))
    }

    /// Reads at most `count` bytes, starting at offset `from`.
    pub(super) async fn read(
        &self,
        snapshot: &Snapshot,
        object: u32,
        (from, count): (i64, i64),
    ) -> SqlResult<Vec<u8>> {
        let (end, mut read) = (from.saturating_add(count), Vec::new());
        let mut walk = self.walk(snapshot, object, from / PAGE, Direction::Forward)?;
        let mut at = from;
        while at < end {
            let Some(page) = walk.next().await? else { break };
            let start = page.number * PAGE;
            // Missing pages before this one read as zeros.
            let gap = (start - at).clamp(0, end - at);
            // The bytes are copied once more into the result.
            sextant_resources::check_memory(read.len() + 2 * gap as usize)?;
            read.resize(read.len() + gap as usize, 0);
            at += gap;
            let skipped = usize::try_from(at - start).unwrap_or(0).min(page.data.len());
            let taken = page.data.len().min(skipped + (end - at) as usize);
            read.extend_from_slice(&page.data[skipped..taken]);
            at += (taken - skipped) as i64;
            // A short page is padded with zeros unless it is the last page.
            let missing = (start + PAGE - at).clamp(0, end - at);
            if missing > 0 && at < end {
                match self.has_page_after(snapshot, object, page.number).await? {
                    true => {
                        read.resize(read.len() + missing as usize, 0);
                        at += missing;
                    }
                    false => break,
                }
            }
        }
        Ok(read)
    }

    async fn has_page_after(&self, snapshot: &Snapshot, object: u32, page: i64) -> SqlResult<bool> {
        Ok(self.walk(snapshot, object, page + 1, Direction::Forward)?.next().await?.is_some())
    }

    /// Writes `bytes` at offset `at`.
    pub(super) async fn write(
        &self,
        txn: &mut Transaction,
        object: u32,
        (at, bytes): (i64, &[u8]),
    ) -> SqlResult<()> {
        let (mut at, mut rest) = (at, bytes);
        while !rest.is_empty() {
            let (number, skipped) = (at / PAGE, (at % PAGE) as usize);
            let (now, later) = rest.split_at(rest.len().min(PAGE as usize - skipped));
            let old = match now.len() as i64 {
                PAGE => self.page(txn, object, number, false).await?,
                _ => self.page(txn, object, number, true).await?,
            };
            let mut data = old.as_ref().map_or(Vec::new(), |page| page.data.to_vec());
            data.resize(data.len().max(skipped + now.len()), 0);
            data[skipped..skipped + now.len()].copy_from_slice(now);
            self.put(txn, object, (number, old), data).await?;
            (at, rest) = (at + now.len() as i64, later);
        }
        txn.begin_statement();
        Ok(())
    }

    /// Locks a page for update and returns it. If `content` is false, the returned data may be stale.
    async fn page(
        &self,
        txn: &mut Transaction,
        object: u32,
        number: i64,
        content: bool,
    ) -> SqlResult<Option<Page>> {
        loop {
            let newest = txn.unbounded_snapshot();
            let found = self.walk(&newest, object, number, Direction::Forward)?.next().await?;
            let Some(page) = found.filter(|page| page.number == number) else { return Ok(None) };
            if relation::lock(txn, &self.table, page.row).await? {
                if !content {
                    return Ok(Some(page));
                }
                // Read with a new snapshot: another transaction may have written the page during the lock
                // wait.
                let newest = txn.unbounded_snapshot();
                let again = self.walk(&newest, object, number, Direction::Forward)?.next().await?;
                return Ok(again.filter(|page| page.number == number));
            }
        }
    }

    async fn put(
        &self,
        txn: &mut Transaction,
        object: u32,
        (number, old): (i64, Option<Page>),
        data: Vec<u8>,
    ) -> SqlResult<()> {
        let row = |data: &[u8]| {
            [Datum::Oid(object), Datum::Int4(number as i32), Datum::Bytea(data.to_vec().into())]
        };
        match old {
            Some(old) => relation::update(txn, &self.table, old.row, &row(&old.data), &row(&data)).await,
            None => relation::insert(txn, &self.table, &row(&data)).await.map(|_| ()),
        }
    }

    /// Sets the length of a large object, either by discarding its tail or by extending it with zeros.
    pub(super) async fn truncate(&self, txn: &mut Transaction, object: u32, length: i64) -> SqlResult<()> {
        let (last, kept) = (length / PAGE, (length % PAGE) as usize);
        loop {
            let newest = txn.unbounded_snapshot();
            let mut walk = self.walk(&newest, object, last, Direction::Forward)?;
            let mut goes = Vec::new();
            while let Some(page) = walk.next().await? {
                if page.number > last || kept == 0 {
                    goes.push(page.row);
                }
                if goes.len() >= 1000 {
                    break;
                }
            }
            if goes.is_empty() {
                break;
            }
            for row in goes {
                if relation::lock(txn, &self.table, row).await? {
                    self.table.store.delete(txn, row).await?;
                }
            }
            txn.begin_statement();
        }
        if kept > 0 {
            let old = self.page(txn, object, last, true).await?;
            let mut data = old.as_ref().map_or(Vec::new(), |page| page.data.to_vec());
            data.resize(kept, 0);
            self.put(txn, object, (last, old), data).await?;
        } else if length > 0 && !self.has_page(txn, object, last - 1).await? {
            // The last page determines the object's length, so it must exist.
            self.put(txn, object, (last - 1, None), vec![0; PAGE as usize]).await?;
        } else if length > 0
            && let Some(old) = self.page(txn, object, last - 1, true).await?
            && old.data.len() < PAGE as usize
        {
            let mut data = old.data.to_vec();
            data.resize(PAGE as usize, 0);
            self.put(txn, object, (last - 1, Some(old)), data).await?;
        }
        txn.begin_statement();
        Ok(())
    }

    async fn has_page(&self, txn: &mut Transaction, object: u32, number: i64) -> SqlResult<bool> {
        let newest = txn.unbounded_snapshot();
        let found = self.walk(&newest, object, number, Direction::Forward)?.next().await?;
        Ok(found.is_some_and(|page| page.number == number))
    }
}
