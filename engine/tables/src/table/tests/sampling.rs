//! Tests samples and range scans of tables in which most row ids are gone.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use super::{Bed, RowBatch, RowId, TableScan};

const SPACING: u64 = 100_000;

/// Creates a table that has a row at one in [`SPACING`] row ids.
async fn sparse_table(rows: usize, row_bytes: usize) -> Bed {
    let bed = Bed::new().await;
    let (mut txn, row) = (bed.begin(), vec![1; row_bytes]);
    for _ in 0..rows {
        bed.insert(&mut txn, &row).await;
        bed.table.allocate_row_ids(SPACING - 1).await.unwrap();
    }
    txn.commit().await.unwrap();
    bed
}

/// Returns the rows of a sample, and the estimated number of all rows.
async fn sample(bed: &Bed, leaves: usize) -> (Vec<RowId>, usize) {
    let below =
        |bound: usize| BuildHasherDefault::<DefaultHasher>::default().hash_one(bound) as usize % bound;
    let mut sample = bed.table.sample_leaves(bed.now(), leaves, below).await.unwrap();
    let (mut batch, mut rows) = (RowBatch::new(), Vec::new());
    while sample.next_batch(&bed.table, &mut batch).await.unwrap() {
        rows.extend(batch.iter().map(|(id, _)| id));
    }
    let estimate = (rows.len() as f64 * sample.weight()).round() as usize;
    (rows, estimate)
}

#[tokio::test]
async fn fifty_rows_among_five_million_ids_are_all_found() {
    let bed = sparse_table(50, 1000).await;
    let (rows, estimate) = sample(&bed, 100).await;
    assert_eq!((rows.len(), estimate), (50, 50));
    assert!((50..5000).contains(&bed.table.max_stored_rows().await.unwrap()));
}

#[tokio::test]
async fn a_sample_of_leaves_covers_the_whole_table() {
    // Two rows fill a leaf, and the tree has three levels.
    let bed = sparse_table(2000, 3000).await;
    let (rows, estimate) = sample(&bed, 100).await;
    assert_eq!((rows.len(), estimate), (200, 2000));
    assert!(rows.is_sorted_by(|a, b| a < b));
    assert!((600..1400).contains(&(rows[100].0 / SPACING)), "the median is {:?}", rows[100]);
}

#[tokio::test]
async fn a_range_scan_stops_at_its_end_and_knows_the_next_row() {
    let bed = sparse_table(50, 1000).await;
    let (mut scan, mut batch) = (TableScan::for_range(bed.now(), RowId(1), RowId(10)), RowBatch::new());
    assert!(scan.next_batch(&bed.table, &mut batch).await.unwrap() && batch.len() == 1);
    assert!(!scan.next_batch(&bed.table, &mut batch).await.unwrap());
    assert_eq!(scan.next_possible_row(), RowId(1 + SPACING));
}
