//! Tests of out-of-line values. Each row has a number and a byte string, which is stored out of line if it is long.

use sextant_pages::buffer::StorageError;
use sextant_values::row::{RowLayout, has_large_values};
use sextant_values::{Datum, SqlType, large};

use super::*;
use crate::table::CleanupTarget;
use crate::table::values::ALL_WRITERS;

/// Values longer than this many bytes are stored out of line.
const INSIDE: usize = 100;

fn layout() -> RowLayout {
    RowLayout::new([(SqlType::INT8, Datum::Null), (SqlType::BYTEA, Datum::Null)])
}

fn bytes_of(number: i64, value: Datum) -> Vec<u8> {
    let mut bytes = Vec::new();
    layout().encode(&[Datum::Int8(number), value], &mut bytes).unwrap();
    bytes
}

fn number_of(value: &[u8]) -> i64 {
    i64::from_le_bytes(*value.first_chunk().unwrap())
}

/// Returns the number of an encoded row.
pub(super) fn number_in(row: &[u8]) -> i64 {
    match layout().read(row).unwrap().get(0).unwrap() {
        Datum::Int8(number) => number,
        other => panic!("{other:?}"),
    }
}

/// Encodes a row whose first eight bytes are the number and whose remaining bytes are the value.
pub(super) async fn encode(
    bed: &Bed,
    txn: &mut Transaction,
    id: RowId,
    value: &[u8],
) -> Result<Vec<u8>, TxnError> {
    let rest = &value[8..];
    let datum = match rest.len() > INSIDE {
        true => Datum::Large(bed.table.write_large_value(txn, id, rest).await?),
        false => Datum::Bytea(rest.into()),
    };
    Ok(bytes_of(number_of(value), datum))
}

/// Returns a copy of an encoded row with a different number.
pub(super) fn beside(row: &[u8], number: &[u8]) -> Vec<u8> {
    let value = layout().read(row).unwrap().get(1).unwrap();
    bytes_of(number_of(number), value)
}

pub(super) fn row(bytes: &[u8]) -> RowBytes<'_> {
    RowBytes { bytes, large: has_large_values(bytes) }
}

pub(super) async fn insert(bed: &Bed, txn: &mut Transaction, value: &[u8]) -> RowId {
    let id = bed.table.allocate_row_ids(1).await.unwrap();
    let bytes = encode(bed, txn, id, value).await.unwrap();
    bed.table.insert_with_id(txn, id, row(&bytes)).await.unwrap();
    id
}

pub(super) async fn value_of(bed: &Bed, id: RowId, bytes: &[u8]) -> Vec<u8> {
    let whole = match has_large_values(bytes) {
        true => bed.table.inline_large_values(id, bytes, |_| true).await.unwrap(),
        false => bytes.to_vec(),
    };
    decoded(&whole)
}

/// Reverses `encode` for a row whose large values have been fetched.
pub(super) fn decoded(whole: &[u8]) -> Vec<u8> {
    match layout().decode(whole).unwrap().as_slice() {
        [Datum::Int8(number), Datum::Bytea(rest)] => [&number.to_le_bytes(), &rest[..]].concat(),
        other => panic!("{other:?}"),
    }
}

pub(super) async fn get(bed: &Bed, snapshot: &Snapshot, id: RowId) -> Option<Vec<u8>> {
    let bytes = bed.get(snapshot, id).await?;
    Some(value_of(bed, id, &bytes).await)
}

pub(super) async fn scan(bed: &Bed, snapshot: &Snapshot) -> Vec<(RowId, Vec<u8>)> {
    let mut rows = Vec::new();
    for (id, bytes) in bed.scan(snapshot).await {
        rows.push((id, value_of(bed, id, &bytes).await));
    }
    rows
}

/// Returns the number of large values in the tree for each row.
async fn values(bed: &Bed) -> Vec<(RowId, usize)> {
    use std::ops::Bound;
    let (mut found, mut from) = (Vec::new(), Bound::Included(crate::table::values::end_of_rows().to_vec()));
    while let Some(id) = bed.table.next_with_values(from).await.unwrap() {
        found.push((id, bed.table.values_of(id, ALL_WRITERS).await.unwrap().len()));
        from = Bound::Excluded(crate::table::values::last_of_row(id));
    }
    found
}

/// Vacuums, then checks that every large value belongs to a row and that no row lacks a value.
pub(super) async fn nothing_is_left_over(bed: &Bed) {
    bed.table.vacuum(&[]).await.unwrap();
    let mut wanted = Vec::new();
    for (id, bytes) in bed.scan(&bed.now()).await {
        if has_large_values(&bytes) {
            wanted.push((id, large::unfetched_refs(&bytes).unwrap().len()));
        }
    }
    assert_eq!(values(bed).await, wanted);
}

fn long(number: u64, len: usize) -> Vec<u8> {
    let mut value = number.to_le_bytes().to_vec();
    value.extend((0..len).map(|n| (n as u64 * number % 251) as u8));
    value
}

async fn clean(bed: &Bed) {
    let table = bed.table.clone();
    let tables: crate::table::ListTablesFn =
        Box::new(move || vec![CleanupTarget { table: table.clone(), indexes: Vec::new() }]);
    bed.system.clean(&tables).await.unwrap();
}

#[tokio::test]
async fn values_of_all_lengths_come_back() {
    let bed = Bed::with_cache(sextant_volume_interface::memory::MemoryStore::new(), 512 << 10).await;
    let mut wanted = Vec::new();
    let mut txn = bed.begin();
    for len in [101, 3599, 3600, 3601, 7200, 7201, 100_000, 3_000_000, 4018] {
        let value = long(len as u64, len);
        wanted.push((insert(&bed, &mut txn, &value).await, value));
    }
    txn.commit().await.unwrap();
    assert_eq!(scan(&bed, &bed.now()).await, wanted);
    let after = Bed::with_cache(bed.store.crash(), 512 << 10).await;
    assert_eq!(scan(&after, &after.now()).await, wanted);
    let mut txn = after.begin();
    let id = insert(&after, &mut txn, &long(1, 10)).await;
    assert_eq!(
        id.0,
        wanted.last().unwrap().0.0 + 1,
        "row ids go on behind the last row, not behind its values"
    );
    nothing_is_left_over(&after).await;
}

#[tokio::test]
async fn an_update_beside_a_large_value_logs_tens_of_bytes() {
    let bed = Bed::new().await;
    let mut txn = bed.begin();
    let before = bed.store.log_bytes();
    let id = insert(&bed, &mut txn, &long(1, 1_000_000)).await;
    let insert = bed.store.log_bytes() - before;
    txn.commit().await.unwrap();
    // The first update also allocates an undo page.
    let mut update = 0;
    for number in [2i64, 3] {
        let mut txn = bed.begin();
        let (_, bytes) = bed.lock(&mut txn, id).await.unwrap();
        let before = bed.store.log_bytes();
        let new = beside(&bytes, &number.to_le_bytes());
        bed.table.update(&mut txn, id, row(&new)).await.unwrap();
        update = bed.store.log_bytes() - before;
        txn.commit().await.unwrap();
    }
    println!("redo bytes: a value of 1,000,000 bytes {insert}, an update beside it {update}");
    assert!(insert < 1_050_000, "the value goes to the log once: {insert}");
    assert!(update < 90, "{update}");
    let mut wanted = long(1, 1_000_000);
    wanted[0] = 3;
    assert_eq!(get(&bed, &bed.now(), id).await, Some(wanted));
}

#[tokio::test]
async fn a_value_stays_as_long_as_a_snapshot_needs_it() {
    let bed = Bed::new().await;
    let mut txn = bed.begin();
    let id = insert(&bed, &mut txn, &long(1, 20_000)).await;
    txn.commit().await.unwrap();
    let old = bed.now();
    let mut txn = bed.begin();
    bed.lock(&mut txn, id).await.unwrap();
    let bytes = encode(&bed, &mut txn, id, &long(2, 30_000)).await.unwrap();
    bed.table.update(&mut txn, id, row(&bytes)).await.unwrap();
    txn.commit().await.unwrap();
    clean(&bed).await;
    bed.table.vacuum(&[]).await.unwrap();
    assert_eq!(values(&bed).await, [(id, 2)]);
    assert_eq!(get(&bed, &old, id).await, Some(long(1, 20_000)));
    drop(old);
    clean(&bed).await;
    assert_eq!(values(&bed).await, [(id, 1)]);
    assert_eq!(get(&bed, &bed.now(), id).await, Some(long(2, 30_000)));
    let mut txn = bed.begin();
    bed.delete(&mut txn, id).await.unwrap();
    txn.commit().await.unwrap();
    clean(&bed).await;
    assert_eq!(values(&bed).await, []);
}

#[tokio::test]
async fn what_is_rolled_back_is_freed_by_purge_and_by_a_vacuum_after_a_crash() {
    let bed = Bed::new().await;
    let mut txn = bed.begin();
    let id = insert(&bed, &mut txn, &long(1, 20_000)).await;
    txn.commit().await.unwrap();
    let mut txn = bed.begin();
    insert(&bed, &mut txn, &long(9, 50_000)).await;
    txn.set_savepoint();
    bed.lock(&mut txn, id).await.unwrap();
    let bytes = encode(&bed, &mut txn, id, &long(2, 30_000)).await.unwrap();
    bed.table.update(&mut txn, id, row(&bytes)).await.unwrap();
    // Nothing is removed while the writer is in progress.
    clean(&bed).await;
    bed.table.vacuum(&[]).await.unwrap();
    assert_eq!(values(&bed).await.iter().map(|(_, n)| n).sum::<usize>(), 3);
    let crashed = bed.crash().await;
    nothing_is_left_over(&crashed).await;
    assert_eq!(values(&crashed).await, [(id, 1)]);
    txn.rollback();
    clean(&bed).await;
    assert_eq!(values(&bed).await, [(id, 1)]);
    assert_eq!(scan(&bed, &bed.now()).await, [(id, long(1, 20_000))]);
}

#[tokio::test]
async fn a_value_that_lacks_a_part_is_damage_and_no_shorter_value() {
    let bed = Bed::new().await;
    let mut txn = bed.begin();
    let id = insert(&bed, &mut txn, &long(1, 20_000)).await;
    txn.commit().await.unwrap();
    let bytes = bed.get(&bed.now(), id).await.unwrap();
    let name = bed.table.values_of(id, ALL_WRITERS).await.unwrap()[0];
    let key = bed.table.some_chunks(id, name).await.unwrap().pop().unwrap();
    let remove = |mtr: &mut sextant_pages::mtr::MiniTxn<'_>| {
        bed.table.tree.edit(mtr, &key, |_, _| Ok((sextant_pages::btree::Edit::Remove, ())))
    };
    bed.system.pool().write(remove).await.unwrap();
    let read = bed.table.inline_large_values(id, &bytes, |_| true).await;
    assert!(matches!(read, Err(TxnError::Storage(StorageError::Corrupt { .. }))), "{read:?}");
}
