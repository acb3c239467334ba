//! Tests of the commit table's watermark.

use sextant_pages::space::{FORMAT_WITH_AGING, raise_format};
use sextant_volume_interface::follow::{ReorderBuffer, ReplicaStore};

use super::*;
use crate::spill::Spill;
use crate::txn::{Outcome, PreparedState, Receipt, TxId};

/// Enough ids to fill more pages than truncation leaves.
const IDS: u64 = 7 * 1020;

pub(super) async fn aging_bed() -> Bed {
    let store = MemoryStore::new();
    store.retain_page_versions();
    let bed = Bed::open(store).await;
    raise_format(bed.system.pool(), FORMAT_WITH_AGING).await.unwrap();
    bed
}

/// A replica that the writer does not know of.
pub(super) struct Replica {
    pub(super) bed: Bed,
    store: Arc<ReplicaStore>,
    order: ReorderBuffer,
    batches_seen: usize,
}

impl Replica {
    pub(super) async fn of(writer: &Bed) -> Replica {
        let begins = writer.store.vdl();
        let store = ReplicaStore::new(writer.store.clone(), begins, vec![begins]);
        let pool = BufferPool::new(store.clone(), CACHE).unwrap();
        let system = TransactionSystem::open_replica(pool, Spill::new(std::env::temp_dir())).await.unwrap();
        let bed = Bed { store: writer.store.clone(), table: system.table(1, writer.table.tree), system };
        Replica { bed, store, order: ReorderBuffer::new(begins), batches_seen: 0 }
    }

    pub(super) fn catch_up(&mut self) {
        let (vdl, batches) = (self.bed.store.vdl(), self.bed.store.batches());
        batches[self.batches_seen..].iter().for_each(|batch| self.order.push(batch).unwrap());
        self.batches_seen = batches.len();
        self.bed.system.pool().replay(&self.store, &mut self.order, vdl).unwrap();
        self.store.mark_catalog_loaded(vdl);
    }
}

async fn slot(bed: &Bed, slot: usize) -> u64 {
    bed.system.pool().run(|| RootSlots::get(bed.system.pool(), slot)).await.unwrap()
}

/// Uses up ids, runs a pass, and returns the watermark.
async fn age(bed: &Bed, forgettable: TxId) -> TxId {
    for _ in 0..IDS {
        bed.begin().id_for_write().await.unwrap();
    }
    bed.system.truncate_commit_table(forgettable).await.unwrap();
    TxId(slot(bed, RootSlots::COMMIT_WATERMARK).await)
}

async fn has_committed(bed: &Bed, id: TxId) -> Option<bool> {
    let status = bed.system.read_status(id.0).await.unwrap();
    assert_ne!(status, Some(Outcome::InProgress));
    status.map(|outcome| outcome != Outcome::Aborted)
}

#[tokio::test]
async fn rows_keep_their_visibility_when_commit_pages_are_reused() {
    let bed = aging_bed().await;
    let mut rows = vec![(bed.committed(b"first").await, b"first".to_vec())];
    // The replica caches the number of the first page.
    let mut replica = Replica::of(&bed).await;
    assert_eq!(replica.bed.scan(&replica.bed.now()).await, rows);
    let mut ids = Vec::new();
    for n in 0..700u32 {
        let (mut txn, bytes) = (bed.begin(), n.to_le_bytes().to_vec());
        let savepoint = txn.set_savepoint();
        let row = bed.insert(&mut txn, &bytes).await;
        ids.push((txn.id_for_write().await.unwrap(), n % 3 == 0));
        match n % 3 {
            0 => rows.push((row, bytes)),
            1 => txn.rollback_to_savepoint(savepoint),
            _ => continue,
        }
        txn.commit().await.unwrap();
    }
    age(&bed, TxId(0)).await;
    let before = bed.system.bytes_in_use().await.unwrap();
    for _ in 0..3 {
        assert!(age(&bed, TxId(0)).await > ids[699].0);
    }
    assert!(bed.system.bytes_in_use().await.unwrap() <= before + 2 * 8192);
    replica.catch_up();
    for engine in [&bed, &replica.bed, &bed.crash().await] {
        assert_eq!(engine.scan(&engine.now()).await, rows);
        for (id, expected) in &ids {
            assert_eq!(has_committed(engine, *id).await, Some(*expected));
        }
    }
}

#[tokio::test]
async fn snapshots_and_prepared_transactions_hold_the_watermark() {
    let bed = aging_bed().await;
    let early = bed.now();
    bed.committed(b"later").await;
    assert_eq!(age(&bed, TxId(0)).await, TxId(0));
    drop(early);
    let mut txn = bed.begin();
    let (row, id) = (bed.insert(&mut txn, b"prepared").await, txn.id().unwrap());
    let _prepared = txn.prepare("g", 10, PreparedState::default()).await.unwrap();
    let bed = bed.crash().await;
    assert_eq!(age(&bed, TxId(0)).await.0, id.0 / 1020 * 1020);
    bed.system.recover_prepared().remove(0).commit().await.unwrap();
    let skipped = TxId(id.0 + 5000);
    assert!(age(&bed, TxId(0)).await > skipped);
    assert!(bed.get(&bed.now(), row).await.is_some());
    assert_eq!(has_committed(&bed, skipped).await, Some(false));
}

#[tokio::test]
async fn an_old_receipt_holds_only_its_page_and_keeps_its_answer() {
    for forgettable in [TxId(0), TxId(1020)] {
        let bed = aging_bed().await;
        bed.system.prepare_durable_ids().await.unwrap();
        let receipts = [Receipt::reserve(&bed.system), Receipt::reserve(&bed.system)];
        let [used, unused] = [0, 1].map(|n| receipts[n].id().unwrap());
        for _ in 0..2 {
            assert!(age(&bed, forgettable).await > unused);
        }
        assert_eq!(bed.system.read_status(used.0).await.unwrap(), Some(Outcome::InProgress));
        receipts[0].use_now().await.unwrap();
        let bed = bed.crash().await;
        for _ in 0..2 {
            assert_eq!(
                [has_committed(&bed, used).await, has_committed(&bed, unused).await],
                [Some(true), Some(false)]
            );
            age(&bed, forgettable).await;
        }
    }
}

#[tokio::test]
async fn a_trim_waits_for_pending_drops_and_makes_outcomes_unknown() {
    let bed = aging_bed().await;
    let (row, held) = (bed.committed(b"kept").await, bed.system.hold_drops().await);
    let mut txn = bed.begin();
    txn.drop_tree(bed.table.tree).await.unwrap();
    let id = txn.id().unwrap();
    txn.rollback();
    for _ in 0..2 {
        age(&bed, TxId(u64::MAX)).await;
    }
    assert_eq!(has_committed(&bed, id).await, Some(false));
    drop(held);
    bed.system.free_dropped_trees().await.unwrap();
    for _ in 0..2 {
        age(&bed, TxId(u64::MAX)).await;
    }
    for engine in [&bed, &bed.crash().await] {
        assert_eq!(has_committed(engine, id).await, None);
        assert!(engine.get(&engine.now(), row).await.is_some());
    }
}
