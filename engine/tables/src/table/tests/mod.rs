//! Tests of the transaction and table layers over an in-memory volume.

mod basics;
mod churn;
mod crash;
mod drop_pace;
mod drops;
mod histories;
mod indexes;
mod large;
mod large_failing;
mod long_keys;
mod many_locks;
mod model;
mod no_replay;
mod purge;
mod redo_size;
mod sampling;
mod savepoints;
mod several;
mod stored_visibility;
mod stress;
mod table_locks;
mod truncation;
mod waiting;

use std::sync::Arc;

use sextant_pages::btree::Tree;
use sextant_pages::buffer::BufferPool;
use sextant_pages::space::{RootSlots, format_if_new};
use sextant_volume_interface::LogStore;
use sextant_volume_interface::memory::MemoryStore;

use super::{Index, IndexKey, KeyExtractor, LockOutcome, RowBatch, RowBytes, RowId, Table, TableScan};
use crate::txn::{Isolation, LockWait, RowLock, Snapshot, Transaction, TransactionSystem, TxnError};

/// A test database with one table, whose root is stored in the catalog's root slot.
struct Bed {
    store: Arc<MemoryStore>,
    system: Arc<TransactionSystem>,
    table: Table,
}

const CACHE: usize = 32 << 20;

impl Bed {
    async fn new() -> Bed {
        Bed::open(MemoryStore::new()).await
    }

    async fn open(store: Arc<MemoryStore>) -> Bed {
        Bed::with_cache(store, CACHE).await
    }

    async fn with_cache(store: Arc<MemoryStore>, bytes: usize) -> Bed {
        Bed::over(store.clone(), store, bytes).await
    }

    /// Opens the database through `log`, which wraps `store`.
    async fn over(store: Arc<MemoryStore>, log: Arc<dyn LogStore>, bytes: usize) -> Bed {
        let pool = BufferPool::new(log, bytes).unwrap();
        let new = format_if_new(&pool).await.unwrap();
        Bed::on(store, TransactionSystem::open(pool).await.unwrap(), new).await
    }

    /// Opens a database in which only the test purges and repairs.
    async fn without_background_tasks(store: Arc<MemoryStore>, bytes: usize) -> Bed {
        let pool = BufferPool::new(store.clone(), bytes).unwrap();
        let (new, spill) =
            (format_if_new(&pool).await.unwrap(), crate::spill::Spill::new(std::env::temp_dir()));
        Bed::on(store, TransactionSystem::open_without_background_tasks(pool, spill).await.unwrap(), new)
            .await
    }

    async fn on(store: Arc<MemoryStore>, system: Arc<TransactionSystem>, new: bool) -> Bed {
        let pool = system.shared_pool();
        let tree = if new {
            let tree = new_tree(&system).await;
            let set = pool.write(|mtr| RootSlots::set(mtr, RootSlots::CATALOG, tree.root.0)).await;
            set.unwrap();
            tree
        } else {
            let root = pool.run(|| RootSlots::get(&pool, RootSlots::CATALOG)).await.unwrap();
            Tree { root: sextant_redo::PageId(root) }
        };
        let table = system.table(1, tree);
        Bed { store, system, table }
    }

    /// Simulates a crash, and reopens the database with a fresh engine.
    async fn crash(&self) -> Bed {
        Bed::open(self.store.crash()).await
    }

    fn begin(&self) -> Transaction {
        self.begin_at(Isolation::ReadCommitted)
    }

    fn begin_at(&self, isolation: Isolation) -> Transaction {
        let mut txn = self.system.begin(isolation);
        txn.begin_statement();
        txn
    }

    fn now(&self) -> Snapshot {
        self.begin().snapshot()
    }

    async fn index(&self, unique: bool) -> Index {
        let (tree, reads) = (new_tree(&self.system).await, Arc::new([]));
        Index { oid: 2, tree, unique, key_of: KeyExtractor::One(Arc::new(key_of)), reads }
    }

    async fn insert(&self, txn: &mut Transaction, row: &[u8]) -> RowId {
        self.table.insert(txn, row).await.unwrap()
    }

    async fn insert_many(&self, txn: &mut Transaction, rows: &[impl AsRef<[u8]>]) -> Vec<RowId> {
        let first = self.table.allocate_row_ids(rows.len() as u64).await.unwrap();
        let bytes: Vec<RowBytes<'_>> = rows.iter().map(RowBytes::from).collect();
        self.table.insert_many(txn, first, &bytes).await.unwrap();
        (0..rows.len() as u64).map(|n| RowId(first.0 + n)).collect()
    }

    /// Inserts a row and its index entry. On error, the transaction must be rolled back.
    async fn insert_indexed(
        &self,
        txn: &mut Transaction,
        index: &Index,
        row: &[u8],
    ) -> Result<RowId, TxnError> {
        let id = self.insert(txn, row).await;
        let key = key_of(row).unwrap();
        index.insert(txn, &self.table, &key.bytes, id, key.distinct).await?;
        Ok(id)
    }

    async fn committed(&self, row: &[u8]) -> RowId {
        let mut txn = self.begin();
        let id = self.insert(&mut txn, row).await;
        txn.commit().await.unwrap();
        id
    }

    async fn lock(&self, txn: &mut Transaction, row: RowId) -> Result<(LockOutcome, Vec<u8>), TxnError> {
        let mut out = Vec::new();
        let outcome = self.table.lock_row(txn, row, RowLock::Update, LockWait::Block, &mut out).await?;
        Ok((outcome, out))
    }

    async fn update(&self, txn: &mut Transaction, row: RowId, new: &[u8]) -> Result<LockOutcome, TxnError> {
        let (outcome, _) = self.lock(txn, row).await?;
        if matches!(outcome, LockOutcome::Locked | LockOutcome::Updated) {
            self.table.update(txn, row, new).await?;
        }
        Ok(outcome)
    }

    async fn delete(&self, txn: &mut Transaction, row: RowId) -> Result<LockOutcome, TxnError> {
        let (outcome, _) = self.lock(txn, row).await?;
        if matches!(outcome, LockOutcome::Locked | LockOutcome::Updated) {
            self.table.delete(txn, row).await?;
        }
        Ok(outcome)
    }

    async fn get(&self, snapshot: &Snapshot, row: RowId) -> Option<Vec<u8>> {
        let mut out = Vec::new();
        let found = self.table.get(snapshot, row, &mut out).await.unwrap();
        found.then_some(out)
    }

    async fn scan(&self, snapshot: &Snapshot) -> Vec<(RowId, Vec<u8>)> {
        let mut scan = TableScan::new(snapshot.clone());
        let mut batch = RowBatch::new();
        let mut rows = Vec::new();
        while scan.next_batch(&self.table, &mut batch).await.unwrap() {
            rows.extend(batch.iter().map(|(id, row)| (id, row.to_vec())));
        }
        rows
    }
}

/// Creates a tree and commits it.
async fn new_tree(system: &Arc<TransactionSystem>) -> Tree {
    let mut txn = system.begin(Isolation::ReadCommitted);
    let tree = txn.create_tree().await.unwrap();
    txn.commit().await.unwrap();
    tree
}

/// Uses a row's first byte as its key. The byte 0 represents NULL, and rows with 255 are not indexed.
fn key_of(row: &[u8]) -> Option<IndexKey> {
    let first = *row.first()?;
    (first != 255).then(|| IndexKey { bytes: vec![first], distinct: first != 0 })
}
