//! Tests of the visibility maps that are stored in the volume.

use std::ops::Bound::Unbounded;

use sextant_pages::btree::Direction;

use super::truncation::{Replica, aging_bed};
use super::*;
use crate::table::{CoveringIndex, EntryValues, IndexScan};

const ROWS: usize = 1000;

async fn filled(bed: &Bed) -> CoveringIndex {
    let (index, mut txn) = (bed.index(false).await, bed.begin());
    for _ in 0..ROWS {
        bed.insert_indexed(&mut txn, &index, b"a").await.unwrap();
    }
    txn.commit().await.unwrap();
    CoveringIndex { index, included_values: None }
}

/// Returns the rows that an index-only scan would have to fetch.
async fn fetched(bed: &Bed, snapshot: &Snapshot, index: &Index) -> Vec<u64> {
    let mut scan = IndexScan::new(snapshot, index, Unbounded, Unbounded, Direction::Forward);
    let (mut batch, mut values, mut rows) = (RowBatch::new(), EntryValues::default(), Vec::new());
    while scan.next_batch_with_values((&bed.table, snapshot), &mut batch, (&mut values, false)).await.unwrap()
    {
        rows.extend(
            batch.iter().enumerate().filter(|(n, _)| values.get(*n).is_none()).map(|(_, (row, _))| row.0),
        );
    }
    rows
}

async fn change(bed: &Bed, row: u64) {
    let mut txn = bed.begin();
    bed.update(&mut txn, RowId(row), b"ab").await.unwrap();
    txn.commit().await.unwrap();
}

#[tokio::test]
async fn a_replica_trusts_the_rows_that_are_unchanged_for_its_snapshot() {
    let bed = aging_bed().await;
    let mut replica = Replica::of(&bed).await;
    let (early, covering) = (replica.bed.now(), filled(&bed).await);
    bed.table.build_visibility_map(&covering).await.unwrap();
    replica.catch_up();
    assert_eq!(fetched(&replica.bed, &early, &covering.index).await.len(), ROWS);
    let mut on_replica = async || {
        replica.catch_up();
        fetched(&replica.bed, &replica.bed.now(), &covering.index).await
    };
    assert!(on_replica().await.is_empty());
    change(&bed, 70).await;
    assert_eq!(on_replica().await, (64..128).collect::<Vec<u64>>());
    bed.table.restore_stored_visibility().await.unwrap();
    assert_eq!(on_replica().await, [70]);
    // Scattered changes give up the chunk, instead of logging one record each.
    for word in 1..12 {
        change(&bed, word * 64).await;
    }
    assert_eq!(on_replica().await.len(), ROWS);
    bed.table.restore_stored_visibility().await.unwrap();
    assert_eq!(on_replica().await.len(), 12);
}

#[tokio::test]
async fn the_next_writer_maintains_a_map_and_removes_it_with_its_index() {
    let bed = aging_bed().await;
    let covering = filled(&bed).await;
    bed.table.build_visibility_map(&covering).await.unwrap();
    let bed = bed.crash().await;
    let (pool, tree) = (bed.system.pool(), &bed.system.visibility.tree);
    let entries = tree.range(pool, &[], &[u8::MAX], 9).await.unwrap();
    change(&bed, 70).await;
    assert_eq!(fetched(&bed, &bed.now(), &covering.index).await, (64..128).collect::<Vec<u64>>());
    // A check notices a map that has missed the change.
    for is_wrong in [false, true] {
        assert_eq!(
            bed.table.is_wrongly_trusted(&bed.now(), &covering, RowId(70), |_| None).await.unwrap(),
            is_wrong
        );
        tree.set(pool, &entries[0].0, Some(entries[0].1.as_slice())).await.unwrap();
    }
    let mut txn = bed.begin();
    txn.drop_tree(covering.index.tree).await.unwrap();
    txn.commit().await.unwrap();
    bed.system.free_dropped_trees().await.unwrap();
    assert!(tree.range(pool, &[], &[u8::MAX], 9).await.unwrap().is_empty());
}

#[tokio::test]
async fn an_older_format_has_its_maps_in_memory() {
    let bed = Bed::new().await;
    let covering = filled(&bed).await;
    bed.table.build_visibility_map(&covering).await.unwrap();
    change(&bed, 70).await;
    assert_eq!(fetched(&bed, &bed.now(), &covering.index).await, [70]);
    let next = bed.crash().await;
    assert_eq!(fetched(&next, &next.now(), &covering.index).await.len(), ROWS);
}

#[tokio::test]
async fn a_row_that_is_repaired_during_a_build_stays_out_of_the_map() {
    let bed = aging_bed().await;
    let (index, mut txn) = (filled(&bed).await.index, bed.begin());
    bed.update(&mut txn, RowId(70), b"0").await.unwrap();
    let mut build = bed.table.shared.visibility.begin_build(&index);
    txn.rollback();
    bed.system.run_maintenance().await.unwrap();
    (1..=ROWS as u64).for_each(|row| build.passed.insert(RowId(row)));
    build.finish(&bed.table, bed.system.horizon()).await.unwrap();
    assert_eq!(fetched(&bed, &bed.now(), &index).await, [70]);
}
