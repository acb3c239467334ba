//! Tests of the row locks that a large transaction keeps in bitmaps and versions.

use sextant_pages::space::{FORMAT_WITH_AGING, raise_format};

use super::waiting::until_blocked;
use super::*;
use crate::txn::{FIRST_USER_OID, PreparedState};

async fn with_user_table(bed: Bed, has_aging_format: bool) -> Bed {
    if has_aging_format {
        raise_format(bed.system.pool(), FORMAT_WITH_AGING).await.unwrap();
    }
    Bed { table: bed.system.table(FIRST_USER_OID, bed.table.tree), ..bed }
}

/// Returns 600 rows, and a transaction that has locked the first 200 FOR SHARE, updated the next 100 and deleted 100 more.
async fn large_transaction(bed: &Bed) -> (Vec<RowId>, Transaction) {
    let mut txn = bed.begin();
    let rows = bed.insert_many(&mut txn, &[[1u8]; 600]).await;
    txn.commit().await.unwrap();
    let mut txn = bed.begin();
    for row in &rows[..200] {
        assert!(can_lock(&mut txn, *row, RowLock::Share).await);
    }
    for row in &rows[200..300] {
        assert!(can_lock(&mut txn, *row, RowLock::NoKeyUpdate).await);
        bed.table.update(&mut txn, *row, &[2u8][..]).await.unwrap();
    }
    for row in &rows[300..400] {
        bed.delete(&mut txn, *row).await.unwrap();
    }
    (rows, txn)
}

async fn can_lock(txn: &mut Transaction, row: RowId, lock: RowLock) -> bool {
    match txn.lock_row_id(FIRST_USER_OID, row.0, lock, LockWait::NoWait).await {
        Err(TxnError::LockNotAvailable) => false,
        other => other.map(|()| true).unwrap(),
    }
}

/// Counts the rows that another transaction can lock in each mode.
async fn free_rows(bed: &Bed, rows: &[RowId]) -> [usize; 4] {
    let mut counts = [0; 4];
    for lock in [RowLock::KeyShare, RowLock::Share, RowLock::NoKeyUpdate, RowLock::Update] {
        let mut txn = bed.begin();
        for row in rows {
            counts[lock as usize] += usize::from(can_lock(&mut txn, *row, lock).await);
        }
    }
    counts
}

#[tokio::test]
async fn a_prepared_transaction_keeps_its_locks_across_a_crash() {
    for has_aging_format in [false, true] {
        let bed = with_user_table(Bed::new().await, has_aging_format).await;
        let (rows, txn) = large_transaction(&bed).await;
        assert_eq!(
            txn.has_row_lock(FIRST_USER_OID, rows[250].0),
            !has_aging_format,
            "the version is the lock"
        );
        assert_eq!(free_rows(&bed, &rows).await, [500, 400, 200, 200]);
        let (_prepared, lsn) = txn.prepare("large", 10, PreparedState::default()).await.unwrap();
        bed.system.pool().store().durable(lsn).await.unwrap();
        let bed = with_user_table(bed.crash().await, has_aging_format).await;
        let mut prepared = bed.system.recover_prepared().pop().unwrap();
        assert_eq!(free_rows(&bed, &rows).await, [500, 400, 200, 200]);
        prepared.rollback().await.unwrap();
        assert_eq!(free_rows(&bed, &rows).await, [600; 4]);
        assert!(bed.system.lock_entries().is_empty());
    }
}

#[tokio::test]
async fn a_rollback_releases_exactly_the_locks_after_its_savepoint() {
    let bed = with_user_table(Bed::new().await, true).await;
    let (rows, mut txn) = large_transaction(&bed).await;
    let outer = txn.set_savepoint();
    txn.begin_statement();
    for (n, row) in rows.iter().enumerate() {
        let inner = txn.set_savepoint();
        bed.delete(&mut txn, *row).await.unwrap();
        if n % 2 == 0 {
            txn.rollback_to_savepoint(inner);
        }
        txn.release_savepoint(inner);
    }
    assert_eq!(free_rows(&bed, &rows).await, [250, 200, 100, 100]);
    txn.rollback_to_savepoint(outer);
    assert_eq!(free_rows(&bed, &rows).await, [500, 400, 200, 200]);
}

#[tokio::test]
async fn a_deadlock_is_found_through_a_bitmap_and_through_a_version() {
    for wanted in [150, 250] {
        let bed = with_user_table(Bed::new().await, true).await;
        let ((rows, mut large), mut small) = (large_transaction(&bed).await, bed.begin());
        bed.lock(&mut small, rows[500]).await.unwrap();
        let closes = async {
            until_blocked(&bed).await;
            assert!(bed.system.lock_entries().iter().any(|entry| !entry.granted));
            assert!(matches!(bed.lock(&mut large, rows[500]).await, Err(TxnError::Deadlock)));
            large.rollback();
        };
        let (locked, ()) = tokio::join!(bed.lock(&mut small, rows[wanted]), closes);
        assert_eq!(locked.unwrap(), (LockOutcome::Locked, vec![1]));
    }
}

#[tokio::test]
async fn the_waiters_for_a_version_get_the_row_in_their_order_of_arrival() {
    let bed = Arc::new(with_user_table(Bed::new().await, true).await);
    let (rows, large) = large_transaction(&bed).await;
    let (row, mut waiters) = (rows[250], Vec::new());
    for n in 1..=4u8 {
        let own = bed.clone();
        waiters.push(tokio::spawn(async move {
            let mut txn = own.begin();
            let (_, mut bytes) = own.lock(&mut txn, row).await.unwrap();
            bytes.push(n);
            own.table.update(&mut txn, row, &bytes[..]).await.unwrap();
            txn.commit().await.unwrap();
        }));
        let has_joined = async || (bed.system.waiter_count() == usize::from(n)).then_some(());
        sextant_testkit::eventually("another transaction waits", has_joined).await;
    }
    large.commit().await.unwrap();
    for waiter in waiters {
        waiter.await.unwrap();
    }
    assert_eq!(bed.get(&bed.now(), row).await, Some(vec![2, 1, 2, 3, 4]));
}
