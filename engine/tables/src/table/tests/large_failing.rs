//! Tests of large values under page read failures. A failure must produce an error, never a truncated value or a partial change.

use sextant_pages::buffer::StorageError;
use sextant_pages::testing::{ReadFailureMode, TestStore};
use sextant_volume_interface::VolumeError;

use super::large::{decoded, encode, nothing_is_left_over, row, value_of};
use super::*;

/// Value lengths that range from about one chunk to many leaves.
const LENGTHS: [usize; 4] = [3601, 8000, 20_000, 150_000];

fn long(number: u64, len: usize) -> Vec<u8> {
    let mut value = number.to_le_bytes().to_vec();
    value.extend((0..len).map(|n| (n as u64 * (2 * number + 1) % 251) as u8));
    value
}

fn is_planted(error: &TxnError) -> bool {
    matches!(error, TxnError::Storage(StorageError::Volume(VolumeError::Unreadable { .. })))
}

/// Opens the volume with a cold cache, and makes the read that follows `n` successful reads fail.
async fn cold(volume: &Arc<MemoryStore>, n: u64) -> (Arc<TestStore>, Bed) {
    let failing = TestStore::from_memory_store(volume.crash());
    let bed = Bed::over(failing.memory.clone(), failing.clone(), 512 << 10).await;
    *failing.failing.lock() = ReadFailureMode::After(n);
    (failing, bed)
}

fn has_failed(store: &TestStore) -> bool {
    store.failed.load(std::sync::atomic::Ordering::Relaxed) > 0
}

async fn filled() -> (Arc<MemoryStore>, Vec<(RowId, Vec<u8>)>) {
    let bed = Bed::new().await;
    let mut rows = Vec::new();
    let mut txn = bed.begin();
    for (n, len) in LENGTHS.into_iter().enumerate() {
        let value = long(n as u64, len);
        rows.push((super::large::insert(&bed, &mut txn, &value).await, value));
    }
    txn.commit().await.unwrap();
    (bed.store.clone(), rows)
}

async fn read(bed: &Bed, id: RowId) -> Result<Vec<u8>, TxnError> {
    let mut bytes = Vec::new();
    assert!(bed.table.get(&bed.now(), id, &mut bytes).await?, "the row is there");
    bed.table.inline_large_values(id, &bytes, |_| true).await
}

#[tokio::test]
async fn a_value_is_whole_or_an_error_whichever_read_fails() {
    let (volume, rows) = filled().await;
    let mut refused = 0;
    for n in 0.. {
        let (store, bed) = cold(&volume, n).await;
        for (id, value) in &rows {
            let whole = match read(&bed, *id).await {
                Ok(whole) => whole,
                Err(error) => {
                    assert!(is_planted(&error), "{error}");
                    refused += 1;
                    read(&bed, *id).await.expect("the same read again")
                }
            };
            assert!(decoded(&whole) == *value, "row {id:?} when read {n} fails");
        }
        if !has_failed(&store) {
            println!("{n} reads failed, {refused} of them refused a look");
            assert!(n > 20 && refused > n / 2, "{refused} of {n} reads refused a look");
            return;
        }
    }
}

/// Runs a value through its life cycle: an update, a rolled-back update, a deletion and cleanup.
async fn life(bed: &Bed, rows: &[(RowId, Vec<u8>)]) -> Result<(), TxnError> {
    let (id, other) = (rows[2].0, rows[3].0);
    let mut txn = bed.begin();
    bed.lock(&mut txn, id).await?;
    let bytes = encode(bed, &mut txn, id, &long(9, 40_000)).await?;
    bed.table.update(&mut txn, id, row(&bytes)).await?;
    txn.commit().await?;
    let mut txn = bed.begin();
    bed.lock(&mut txn, id).await?;
    let bytes = encode(bed, &mut txn, id, &long(10, 60_000)).await?;
    bed.table.update(&mut txn, id, row(&bytes)).await?;
    txn.rollback();
    let mut txn = bed.begin();
    bed.delete(&mut txn, other).await?;
    txn.commit().await?;
    bed.table.vacuum(&[]).await?;
    Ok(())
}

#[tokio::test]
async fn a_statement_that_meets_a_failing_read_leaves_every_value_with_its_row() {
    let (volume, rows) = filled().await;
    let mut refused = 0;
    for n in 0.. {
        let (store, bed) = cold(&volume, n).await;
        // A failed transaction rolls back when it is dropped. The failure may come as late as the deletion.
        match life(&bed, &rows).await {
            Ok(()) => {}
            Err(error) => {
                assert!(is_planted(&error), "{error}");
                refused += 1;
            }
        }
        *store.failing.lock() = ReadFailureMode::Never;
        nothing_is_left_over(&bed).await;
        for (id, value) in &rows[..3] {
            let now = value_of(&bed, *id, &bed.get(&bed.now(), *id).await.expect("it is there")).await;
            let may_be = *id == rows[2].0 && now == long(9, 40_000);
            assert!(now == *value || may_be, "row {id:?} when read {n} fails");
        }
        if !has_failed(&store) {
            println!("{n} reads failed, {refused} of them refused a statement");
            assert!(n > 20 && refused > n / 2, "{refused} of {n} reads refused a statement");
            return;
        }
    }
}
