//! Tests that a row which purge cannot finish does not hold up the others.

use sextant_pages::btree::Edit;
use sextant_pages::mtr::MiniTxn;
use sextant_testkit::eventually;

use super::*;
use crate::table::row_key;

impl Histories {
    async fn overwrite(&self, row: RowId, value: &[u8]) {
        let step = |mtr: &mut MiniTxn<'_>| {
            self.bed.table.tree.edit(mtr, &row_key(row.0), |_, _| Ok((Edit::Put(value.to_vec()), ())))
        };
        self.bed.system.pool().write(step).await.unwrap();
    }

    async fn is_repaired(&self, row: RowId) -> bool {
        let stored = self.bed.table.stored(row).await.unwrap().unwrap();
        crate::txn::version::Header::split(&stored).unwrap().0.undo.is_none()
    }
}

#[tokio::test]
async fn a_damaged_row_is_left_for_later() {
    let table = Histories::new(CACHE).await;
    let mut ids = Vec::new();
    for number in 0..6 {
        ids.push(table.insert(&contents(number, SHORT)).await);
    }
    let (mut committed, mut aborted) = (table.bed.begin(), table.bed.begin());
    for (n, row) in ids.iter().enumerate() {
        table.update(if n < 3 { &mut committed } else { &mut aborted }, *row, &contents(100, SHORT)).await;
    }
    committed.commit().await.unwrap();
    let mut intact = Vec::new();
    for row in [ids[1], ids[4]] {
        intact.push((row, table.bed.table.stored(row).await.unwrap().unwrap()));
        table.overwrite(row, b"short").await;
    }
    aborted.rollback();

    eventually("the other rows are repaired", async || {
        _ = table.bed.system.run_maintenance().await;
        (table.is_repaired(ids[3]).await && table.is_repaired(ids[5]).await).then_some(())
    })
    .await;
    assert_eq!(table.purge().await.entries_removed, 4);
    table.commit_update(ids[0], &contents(101, SHORT)).await;
    assert_eq!(table.purge().await.entries_removed, 1, "new garbage does not wait for the damaged rows");
    assert!(table.bed.table.has_garbage());

    for (row, value) in intact {
        table.overwrite(row, &value).await;
    }
    eventually("the postponed work is done", async || {
        _ = table.bed.system.run_maintenance().await;
        table.purge().await;
        (!table.bed.table.has_garbage() && table.is_repaired(ids[4]).await).then_some(())
    })
    .await;
    table.assert_purge_is_complete().await;
}

#[tokio::test]
async fn a_long_repair_lets_other_tables_have_their_turn() {
    let table = Histories::new(SMALLEST_CACHE).await;
    let other = table.bed.system.table(3, new_tree(&table.bed.system).await);
    let mut txn = table.bed.begin();
    let (long, short) =
        (table.bed.insert(&mut txn, b"long").await, other.insert(&mut txn, b"short").await.unwrap());
    txn.commit().await.unwrap();
    let mut txn = table.bed.begin();
    for number in 0..1500 {
        txn.begin_statement();
        table.bed.update(&mut txn, long, &contents(number, 3000)).await.unwrap();
    }
    other.lock_row(&mut txn, short, RowLock::Update, LockWait::NoWait, &mut Vec::new()).await.unwrap();
    other.update(&mut txn, short, b"changed").await.unwrap();
    txn.rollback();
    let first = table.bed.system.run_maintenance().await.unwrap();
    assert!(first.has_more && first.repaired == 1 && !table.is_repaired(long).await, "{first:?}");
    table.repair().await;
    assert!(table.is_repaired(long).await);
}
