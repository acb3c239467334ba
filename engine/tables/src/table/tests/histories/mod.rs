//! Tests of rows with long histories, also in the smallest cache. A row has a number, which is indexed, and a byte string.

mod costs;
mod damage;
mod model;

use std::collections::BTreeMap;
use std::ops::Bound;

use sextant_pages::btree::Direction;
use sextant_pages::buffer::PageUsage;

use super::large as rows;
use super::*;
use crate::table::{CleanupTarget, IndexScan, ListTablesFn, VacuumReport};

/// A size that the cache raises to its minimum.
const SMALLEST_CACHE: usize = 0;
/// The lengths of a byte string that stays in its row, and of one that does not.
const SHORT: usize = 90;
const LONG: usize = 300;

/// The contents of the table.
type Rows = BTreeMap<RowId, Vec<u8>>;

/// Returns contents that differ throughout from those of any other number.
fn contents(number: u64, len: usize) -> Vec<u8> {
    number.to_le_bytes().into_iter().cycle().take(8 + len).collect()
}

fn key_of_contents(contents: &[u8]) -> Vec<u8> {
    contents[..8].iter().rev().copied().collect()
}

async fn page_accesses(work: impl Future) -> u64 {
    PageUsage::of(work).await.1.hits
}

struct Histories {
    bed: Bed,
    index: Index,
}

impl Histories {
    async fn new(cache_bytes: usize) -> Histories {
        let bed = Bed::without_background_tasks(MemoryStore::new(), cache_bytes).await;
        let key_of = |row: &[u8]| {
            Some(IndexKey { bytes: rows::number_in(row).to_be_bytes().to_vec(), distinct: true })
        };
        let index = Index { key_of: KeyExtractor::One(Arc::new(key_of)), ..bed.index(false).await };
        Histories { bed, index }
    }

    /// Reopens the volume with a new engine.
    async fn crash(&self) -> Histories {
        Histories {
            bed: Bed::without_background_tasks(self.bed.store.crash(), SMALLEST_CACHE).await,
            index: self.index.clone(),
        }
    }

    async fn insert(&self, contents: &[u8]) -> RowId {
        let mut txn = self.bed.begin();
        let row = rows::insert(&self.bed, &mut txn, contents).await;
        self.index.insert(&mut txn, &self.bed.table, &key_of_contents(contents), row, false).await.unwrap();
        txn.commit().await.unwrap();
        row
    }

    async fn update(&self, txn: &mut Transaction, row: RowId, contents: &[u8]) {
        txn.begin_statement();
        assert_eq!(self.bed.lock(txn, row).await.unwrap().0, LockOutcome::Locked);
        let bytes = rows::encode(&self.bed, txn, row, contents).await.unwrap();
        self.bed.table.update(txn, row, rows::row(&bytes)).await.unwrap();
        self.index.insert(txn, &self.bed.table, &key_of_contents(contents), row, false).await.unwrap();
        txn.end_statement();
    }

    async fn commit_update(&self, row: RowId, contents: &[u8]) {
        let mut txn = self.bed.begin();
        self.update(&mut txn, row, contents).await;
        txn.commit().await.unwrap();
    }

    async fn scan(&self, snapshot: &Snapshot) -> Rows {
        rows::scan(&self.bed, snapshot).await.into_iter().collect()
    }

    /// Reads the table through its index, and returns the rows with the number of entries.
    async fn index_scan(&self, snapshot: &Snapshot) -> (Rows, u64) {
        let mut scan =
            IndexScan::new(snapshot, &self.index, Bound::Unbounded, Bound::Unbounded, Direction::Forward);
        let (mut batch, mut found, mut entries) = (RowBatch::new(), Rows::new(), 0);
        while scan.next_batch(&self.bed.table, &mut batch).await.unwrap() {
            for (row, key) in batch.iter() {
                entries += 1;
                let version = self.bed.get(snapshot, row).await;
                if let Some(bytes) = version.filter(|bytes| rows::number_in(bytes).to_be_bytes() == key) {
                    assert_eq!(found.insert(row, rows::value_of(&self.bed, row, &bytes).await), None);
                }
            }
        }
        (found, entries)
    }

    async fn purge(&self) -> VacuumReport {
        let target = CleanupTarget { table: self.bed.table.clone(), indexes: vec![self.index.clone()] };
        let tables: ListTablesFn = Box::new(move || vec![target.clone()]);
        self.bed.system.clean(&tables).await.unwrap()
    }

    async fn vacuum(&self) -> VacuumReport {
        self.bed.table.vacuum(std::slice::from_ref(&self.index)).await.unwrap()
    }

    /// Restores the rows whose newest version was rolled back.
    async fn repair(&self) {
        while self.bed.system.run_maintenance().await.unwrap().has_more {}
    }

    /// Checks that purge leaves nothing for vacuum. No snapshot may be in use.
    async fn assert_purge_is_complete(&self) {
        self.repair().await;
        self.purge().await;
        let VacuumReport { rows_removed, entries_removed, values_removed, rows_seen, entries_seen } =
            self.vacuum().await;
        assert_eq!((rows_removed, entries_removed, values_removed, entries_seen), (0, 0, 0, rows_seen));
    }
}
