//! Tests of the fast path, of inner transactions, and of waits for lockers and snapshots.

use std::sync::atomic::{AtomicU32, Ordering::SeqCst};

use super::waiting::until_blocked;
use super::*;
use crate::txn::TableLock::{self, AccessExclusive, RowExclusive, Share, ShareUpdateExclusive};

const TABLE: u32 = 20_000;

async fn try_lock(txn: &mut Transaction, lock: TableLock) -> bool {
    txn.lock_table(TABLE, lock, LockWait::NoWait).await.is_ok()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_strong_lock_excludes_the_fast_path_and_then_reopens_it() {
    const STRONG: u32 = 100;
    let (bed, inside) = (Arc::new(Bed::new().await), Arc::new(AtomicU32::new(0)));
    let tasks = [(RowExclusive, 1), (RowExclusive, 1), (AccessExclusive, STRONG), (Share, STRONG)].map(
        |(lock, weight)| {
            let (bed, inside) = (bed.clone(), inside.clone());
            tokio::spawn(async move {
                for n in 0..1000 {
                    let mut txn = bed.begin();
                    let wait = if n % 2 == 0 { LockWait::Block } else { LockWait::NoWait };
                    if txn.lock_table(TABLE, lock, wait).await.is_ok() {
                        assert!(inside.fetch_add(weight, SeqCst) + weight <= STRONG);
                        tokio::task::yield_now().await;
                        inside.fetch_sub(weight, SeqCst);
                    }
                }
            })
        },
    );
    for task in tasks {
        task.await.unwrap();
    }
    let mut writer = bed.begin();
    assert!(try_lock(&mut writer, RowExclusive).await);
    assert!(matches!(bed.system.lock_status()[..], [only] if only.is_fast_path));
}

#[tokio::test]
async fn the_transactions_of_a_session_share_its_table_locks() {
    let bed = Bed::new().await;
    let session = bed.system.new_session_locks();
    let mut guard = bed.system.begin_inner(&session, Isolation::ReadCommitted);
    let mut step = guard.begin_inner(Isolation::ReadCommitted);
    assert!(try_lock(&mut guard, ShareUpdateExclusive).await);
    assert!(try_lock(&mut step, ShareUpdateExclusive).await && try_lock(&mut step, AccessExclusive).await);
    assert!(bed.system.lock_status().iter().all(|lock| lock.owner == session.owner()));
    assert!(!try_lock(&mut bed.begin(), RowExclusive).await);
    drop(step);
    assert!(try_lock(&mut bed.begin(), RowExclusive).await);
    assert!(!try_lock(&mut bed.begin(), ShareUpdateExclusive).await);
    drop(guard);
    assert!(bed.system.lock_status().is_empty());
}

#[tokio::test]
async fn a_wait_for_lockers_ignores_later_ones_and_counts_in_a_deadlock() {
    let bed = Bed::new().await;
    let (mut earlier, mut later, mut guard) = (bed.begin(), bed.begin(), bed.begin());
    assert!(try_lock(&mut earlier, RowExclusive).await && try_lock(&mut guard, ShareUpdateExclusive).await);
    let mut step = guard.begin_inner(Isolation::ReadCommitted);
    let (waited, ()) = tokio::join!(step.wait_for_lockers(&[TABLE], Share), async {
        until_blocked(&bed).await;
        assert!(try_lock(&mut later, RowExclusive).await);
        let closes_cycle = earlier.lock_table(TABLE, ShareUpdateExclusive, LockWait::Block).await;
        assert!(matches!(closes_cycle, Err(TxnError::Deadlock)));
        drop(earlier);
    });
    waited.unwrap();
}

#[tokio::test]
async fn a_waiter_that_yields_is_the_victim_although_another_closes_the_cycle() {
    let bed = Bed::new().await;
    let (mut writer, mut ddl) = (bed.begin(), bed.begin());
    assert!(try_lock(&mut writer, RowExclusive).await && try_lock(&mut ddl, ShareUpdateExclusive).await);
    ddl.set_yields_in_deadlocks(true);
    let yielded = tokio::spawn(async move { ddl.wait_for_lockers(&[TABLE], Share).await });
    until_blocked(&bed).await;
    writer.lock_table(TABLE, Share, LockWait::Block).await.unwrap();
    assert!(matches!(yielded.await.unwrap(), Err(TxnError::Deadlock)));
}

#[tokio::test]
async fn only_the_older_snapshots_of_other_sessions_are_awaited() {
    let bed = Bed::new().await;
    let [mut older, mut exempt, mut own, mut newer] =
        [(); 4].map(|()| bed.system.begin(Isolation::RepeatableRead));
    exempt.exempt_from_snapshot_waits();
    for txn in [&mut older, &mut exempt, &mut own] {
        txn.begin_statement();
    }
    bed.committed(&[1]).await;
    let lsn = newer.snapshot_lsn();
    let (waited, ()) = tokio::join!(own.wait_for_older_snapshots(lsn), async {
        until_blocked(&bed).await;
        drop(older);
    });
    waited.unwrap();
}
