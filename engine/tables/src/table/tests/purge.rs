//! Tests of purge from the undo log: failovers, horizons, and the garbage of earlier formats.

use sextant_pages::btree::Edit;
use sextant_pages::mtr::MiniTxn;
use sextant_pages::space::{FORMAT_WITH_AGING, raise_format};
use sextant_testkit::eventually;

use super::*;
use crate::table::{CleanupTarget, ListTablesFn, TableLookup, VacuumReport, report_key_failure, row_key};
use crate::txn::version::Header;
use crate::txn::{TableLock, TxId};

fn target(table: &Table, indexes: &[&Index]) -> CleanupTarget {
    CleanupTarget { table: table.clone(), indexes: indexes.iter().copied().cloned().collect() }
}

/// Purges a table, and returns the numbers of removed rows and entries.
async fn purge(table: &Table, indexes: &[&Index]) -> (u64, u64) {
    let target = target(table, indexes);
    let tables: ListTablesFn = Box::new(move || vec![target.clone()]);
    let VacuumReport { rows_removed, entries_removed, .. } = table.system.clean(&tables).await.unwrap();
    (rows_removed, entries_removed)
}

impl Bed {
    async fn dead_rows(&self) -> u64 {
        self.system.run_maintenance().await.unwrap();
        self.table.garbage_count()
    }

    async fn change_key(&self, txn: &mut Transaction, index: &Index, row: RowId, key: u8) {
        txn.begin_statement();
        self.update(txn, row, &[key]).await.unwrap();
        index.insert(txn, &self.table, &[key], row, false).await.unwrap();
    }

    /// Commits a row for each key from 1 to `count`.
    async fn indexed_rows(&self, index: &Index, count: u8) -> Vec<RowId> {
        let (mut txn, mut rows) = (self.begin(), Vec::new());
        for key in 1..=count {
            rows.push(self.insert_indexed(&mut txn, index, &[key]).await.unwrap());
        }
        txn.commit().await.unwrap();
        rows
    }

    fn start_purge(&self) {
        let target = target(&self.table, &[]);
        self.system.purge_in_background(move |_| TableLookup::Found(target.clone()));
        self.system.declare_all_tables_open();
    }
}

#[tokio::test]
async fn a_new_writer_finds_the_garbage_of_committed_and_interrupted_work() {
    let bed = Bed::new().await;
    let index = bed.index(false).await;
    let rows = bed.indexed_rows(&index, 20).await;
    let mut txn = bed.begin();
    for row in &rows[..10] {
        bed.delete(&mut txn, *row).await.unwrap();
    }
    bed.change_key(&mut txn, &index, rows[10], 100).await;
    txn.seal_undo(&bed.table);
    assert_eq!(bed.dead_rows().await, 0, "nothing is dead before the commit");
    txn.commit().await.unwrap();
    assert_eq!(bed.dead_rows().await, 11);
    let mut txn = bed.begin();
    let new = bed.insert_indexed(&mut txn, &index, &[101]).await.unwrap();
    bed.change_key(&mut txn, &index, new, 102).await;
    bed.change_key(&mut txn, &index, rows[11], 103).await;
    bed.delete(&mut txn, rows[12]).await.unwrap();

    let after = bed.crash().await;
    assert_eq!(after.dead_rows().await, 13);
    assert_eq!(purge(&after.table, &[&index]).await, (11, 14));
    assert_eq!(after.dead_rows().await, 0);
    let left = after.table.vacuum(&[index]).await.unwrap();
    assert_eq!(left, VacuumReport { rows_seen: 10, entries_seen: 10, ..VacuumReport::default() });
}

#[tokio::test]
async fn a_rolled_back_load_needs_one_undo_page() {
    let bed = Bed::new().await;
    bed.committed(b"stays").await;
    let overhead = async || {
        bed.system.bytes_in_use().await.unwrap() - bed.system.tree_size_bytes(bed.table.tree).await.unwrap()
    };
    let before = overhead().await;
    let mut txn = bed.begin();
    bed.insert_many(&mut txn, &vec![b"in bulk"; 20_000]).await;
    for _ in 0..5000 {
        bed.insert(&mut txn, b"one by one").await;
    }
    assert_eq!(overhead().await, before);
    let other = bed.committed(b"within a noted range").await;
    txn.rollback();
    assert_eq!(purge(&bed.table, &[]).await, (25_000, 0));
    assert!(bed.get(&bed.now(), other).await.is_some());
}

#[tokio::test]
async fn undo_pages_return_to_the_free_list() {
    let bed = Bed::new().await;
    let row = bed.committed(&[0; 3000]).await;
    let before = bed.system.bytes_in_use().await.unwrap();
    let mut txn = bed.begin();
    for n in 1..=200 {
        txn.begin_statement();
        bed.update(&mut txn, row, &[n; 3000]).await.unwrap();
    }
    txn.commit().await.unwrap();
    assert!(bed.system.bytes_in_use().await.unwrap() > before + (700 << 10));
    for _ in 0..10 {
        assert_eq!(bed.dead_rows().await, 0, "an update that changes no key leaves no work");
    }
    assert!(bed.system.bytes_in_use().await.unwrap() <= before + (64 << 10));
}

#[tokio::test]
async fn a_table_shrinks_with_its_rows() {
    let bed = Bed::new().await;
    raise_format(bed.system.pool(), FORMAT_WITH_AGING).await.unwrap();
    let mut txn = bed.begin();
    let rows = bed.insert_many(&mut txn, &vec![[1_u8; 1000]; 500]).await;
    let before = bed.system.tree_size_bytes(bed.table.tree).await.unwrap();
    txn.begin_statement();
    for row in rows {
        bed.update(&mut txn, row, b"done").await.unwrap();
    }
    txn.commit().await.unwrap();
    purge(&bed.table, &[]).await;
    assert!(bed.system.tree_size_bytes(bed.table.tree).await.unwrap() < before / 10);
}

/// Inserts and deletes a row in two transactions.
async fn leave_dead_row(table: &Table, begin: impl Fn() -> Transaction) {
    let mut txn = begin();
    let row = table.insert(&mut txn, b"row").await.unwrap();
    txn.commit().await.unwrap();
    let mut txn = begin();
    table.lock_row(&mut txn, row, RowLock::Update, LockWait::Block, &mut Vec::new()).await.unwrap();
    table.delete(&mut txn, row).await.unwrap();
    txn.commit().await.unwrap();
}

#[tokio::test]
async fn a_snapshot_holds_back_only_the_tables_that_it_can_read() {
    const PG_AUTHID: u32 = 1260;
    let bed = Bed::new().await;
    raise_format(bed.system.pool(), FORMAT_WITH_AGING).await.unwrap();
    let other = bed.system.for_database(5).unwrap();
    let (foreign, shared) =
        (other.table(20_000, new_tree(&other).await), other.table(PG_AUTHID, new_tree(&other).await));
    let mut txn = bed.begin();
    let temporary = bed.system.table(20_001, txn.create_temporary_tree().await.unwrap());
    txn.commit().await.unwrap();
    let sessions = [bed.system.new_session_locks(), bed.system.new_session_locks()];
    let begin = |n: usize| bed.system.begin_in_session(&sessions[n], Isolation::ReadCommitted);

    let _report = begin(0).snapshot();
    for (table, removed) in [(&foreign, 1), (&shared, 0)] {
        leave_dead_row(table, || other.begin(Isolation::ReadCommitted)).await;
        assert_eq!(purge(table, &[]).await.0, removed);
    }
    for (table, removed) in [(&temporary, 1), (&bed.table, 0)] {
        leave_dead_row(table, || begin(1)).await;
        assert_eq!(purge(table, &[]).await.0, removed);
    }
    let _own = begin(1).snapshot();
    leave_dead_row(&temporary, || begin(1)).await;
    assert_eq!(purge(&temporary, &[]).await.0, 0);
    let _replica = bed.system.replica_registry().register(bed.store.vdl());
    leave_dead_row(&foreign, || other.begin(Isolation::ReadCommitted)).await;
    assert_eq!(purge(&foreign, &[]).await.0, 0);
}

#[tokio::test]
async fn purge_needs_no_lock() {
    let bed = Bed::new().await;
    leave_dead_row(&bed.table, || bed.begin()).await;
    let mut txn = bed.begin();
    txn.lock_table(bed.table.oid, TableLock::AccessExclusive, LockWait::NoWait).await.unwrap();
    txn.lock_row_id(bed.table.oid, 1, RowLock::Update, LockWait::NoWait).await.unwrap();
    bed.start_purge();
    eventually("the row is purged", async || {
        bed.table.stored(RowId(1)).await.unwrap().is_none().then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_writer_waits_for_the_removal_of_an_entry_that_it_needs_again() {
    let bed = Bed::new().await;
    let index = bed.index(false).await;
    let row = bed.indexed_rows(&index, 1).await[0];
    let mut txn = bed.begin();
    bed.change_key(&mut txn, &index, row, 2).await;
    txn.commit().await.unwrap();
    let sweep = crate::table::purge::Sweep::begin(&bed.table).await.unwrap();
    let claim = sweep.claim_if_obsolete(&index, &[1], row).await.unwrap().unwrap();
    let mut txn = bed.begin();
    bed.change_key(&mut txn, &index, row, 3).await;
    let remove = async {
        eventually("the row has its first key", async || {
            sweep.is_entry_needed(&index, &[1], row).await.unwrap().then_some(())
        })
        .await;
        let entry = crate::table::index::entry_key(&[1], row);
        bed.system
            .pool()
            .write(|mtr| index.tree.edit(mtr, &entry, |_, _| Ok((Edit::Remove, ()))))
            .await
            .unwrap();
        drop(claim);
    };
    tokio::join!(bed.change_key(&mut txn, &index, row, 1), remove);
    assert!(index.has_entry(&bed.table, &[1], row).await.unwrap());
}

#[tokio::test]
async fn a_failing_key_function_costs_no_live_row_its_entry() {
    let bed = Bed::new().await;
    let index = bed.index(false).await;
    let rows = bed.indexed_rows(&index, 2).await;
    let mut txn = bed.begin();
    bed.change_key(&mut txn, &index, rows[0], 9).await;
    bed.change_key(&mut txn, &index, rows[0], 1).await;
    bed.delete(&mut txn, rows[1]).await.unwrap();
    txn.commit().await.unwrap();
    let fail = |_: &[u8]| {
        report_key_failure();
        None
    };
    let failing = Index { key_of: KeyExtractor::One(Arc::new(fail)), ..index.clone() };
    assert_eq!(bed.table.vacuum(&[failing]).await.unwrap().rows_removed, 1);
    assert!(index.has_entry(&bed.table, &[1], rows[0]).await.unwrap());
}

#[tokio::test]
async fn the_keys_that_a_build_adds_for_old_snapshots_are_purged() {
    let bed = Bed::new().await;
    let (row, index) = (bed.committed(&[1]).await, bed.index(false).await);
    let reader = bed.now();
    let mut txn = bed.begin();
    bed.update(&mut txn, row, &[2]).await.unwrap();
    txn.commit().await.unwrap();
    let mut txn = bed.begin();
    assert_eq!(index.build(&mut txn, &bed.table, 1 << 20).await.unwrap(), 2);
    txn.commit().await.unwrap();
    assert_eq!(purge(&bed.table, &[&index]).await, (0, 0));
    drop(reader);
    assert_eq!(purge(&bed.table, &[&index]).await, (0, 1));
}

#[tokio::test]
async fn the_garbage_of_an_earlier_format_is_swept_once() {
    let old = Bed::new().await;
    let txid = old.begin().assign_id().await.unwrap();
    let unnoted =
        Header { deleted: false, large: false, command: 0, txid, undo: None }.encode_with_row(b"row");
    let put = |mtr: &mut MiniTxn<'_>| {
        old.table.tree.edit(mtr, &row_key(1), |_, _| Ok((Edit::Put(unnoted.clone()), ())))
    };
    old.system.pool().write(put).await.unwrap();

    let bed = old.crash().await;
    bed.start_purge();
    bed.system.run_maintenance().await.unwrap();
    assert_eq!(bed.system.purged_below(), TxId(0));
    raise_format(bed.system.pool(), FORMAT_WITH_AGING).await.unwrap();
    eventually("the sweep ends", async || (bed.system.purged_below() > txid).then_some(())).await;
    assert_eq!(bed.table.stored(RowId(1)).await.unwrap(), None);

    let mut txn = bed.begin();
    bed.insert(&mut txn, b"interrupted").await;
    let after = bed.crash().await;
    assert_eq!(after.dead_rows().await, 1);
    assert_eq!(Some(after.system.purged_below()), txn.id());
    purge(&after.table, &[]).await;
    assert_eq!(after.dead_rows().await, 0);
    assert!(Some(after.system.purged_below()) > txn.id());
}
