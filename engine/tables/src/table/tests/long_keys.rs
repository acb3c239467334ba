//! Tests of keys that are too long for an index entry.

use std::ops::Bound;

use sextant_pages::btree::Direction;
use sextant_pages::space::{FORMAT_WITH_AGING, raise_format};

use super::*;
use crate::table::IndexScan;

/// Returns a key that sorts like `n` and differs from the others only after `shared` bytes.
fn key(shared: u16, n: u16) -> Vec<u8> {
    [vec![9; shared.into()], vec![0], n.to_be_bytes().to_vec()].concat()
}

async fn long_index(bed: &Bed) -> Index {
    let key_of = |row: &[u8]| {
        let word = |at: usize| u16::from_le_bytes([row[at], row[at + 1]]);
        Some(IndexKey { bytes: key(word(2), word(0)), distinct: true })
    };
    Index { key_of: KeyExtractor::One(Arc::new(key_of)), ..bed.index(true).await }
}

async fn add(bed: &Bed, index: &Index, shared: u16, n: u16) -> Result<Vec<u8>, TxnError> {
    let mut txn = bed.begin();
    let row = bed.insert(&mut txn, &[n.to_le_bytes(), shared.to_le_bytes()].concat()).await;
    index.insert(&mut txn, &bed.table, &key(shared, n), row, true).await?;
    txn.commit().await?;
    Ok(key(shared, n))
}

async fn keys(bed: &Bed, mut scan: IndexScan) -> Vec<Vec<u8>> {
    let (mut batch, mut found) = (RowBatch::new(), Vec::new());
    while !scan.is_done() && scan.next_batch(&bed.table, &mut batch).await.unwrap() {
        found.extend(batch.iter().map(|(_, key)| key.to_vec()));
    }
    found
}

#[tokio::test]
async fn an_index_of_the_older_format_takes_long_keys_in_order() {
    let bed = Bed::new().await;
    let (index, mut all) = (long_index(&bed).await, Vec::new());
    for shared in 1945..1990 {
        all.push(add(&bed, &index, shared, 1).await.unwrap());
    }
    assert_eq!(add(&bed, &index, 1990, 1).await.unwrap_err().sqlstate(), "54000");
    raise_format(bed.system.pool(), FORMAT_WITH_AGING).await.unwrap();
    for shared in 1990..2000 {
        all.push(add(&bed, &index, shared, 1).await.unwrap());
    }
    for shared in [1989, 1990] {
        assert_eq!(add(&bed, &index, shared, 1).await.unwrap_err().sqlstate(), "23505");
    }
    for (n, key) in all.iter().enumerate() {
        let above = IndexScan::new(
            &bed.now(),
            &index,
            Bound::Excluded(key.clone()),
            Bound::Unbounded,
            Direction::Forward,
        );
        assert!(keys(&bed, above.starting_with_at_most(1)).await == all[n + 1..], "above key {n}");
        let below = IndexScan::new(
            &bed.now(),
            &index,
            Bound::Unbounded,
            Bound::Included(key.clone()),
            Direction::Backward,
        );
        assert!(keys(&bed, below).await.iter().rev().eq(&all[..=n]), "up to key {n}");
    }
}

#[tokio::test]
async fn many_keys_with_one_prefix_are_sorted_on_disk_but_looked_up_directly() {
    let bed = Bed::new().await;
    raise_format(bed.system.pool(), FORMAT_WITH_AGING).await.unwrap();
    let (index, mut all) = (long_index(&bed).await, Vec::new());
    for n in 0..100 {
        all.push(add(&bed, &index, 30_000, n).await.unwrap());
    }
    let scan = IndexScan::new(&bed.now(), &index, Bound::Unbounded, Bound::Unbounded, Direction::Forward);
    assert!(keys(&bed, scan).await == all);
    assert!(bed.system.spill().bytes_written() > 0);

    let no_rows = |_: &[u8]| -> Option<IndexKey> { panic!("a lookup computes no key") };
    let index = Index { key_of: KeyExtractor::One(Arc::new(no_rows)), ..index };
    for (n, expected) in [(7, &all[7..8]), (100, &all[..0])] {
        let bound = || Bound::Included(key(30_000, n));
        let scan = IndexScan::new(&bed.now(), &index, bound(), bound(), Direction::Backward);
        assert!(keys(&bed, scan.with_complete_bounds(true)).await == expected, "key {n}");
    }
}
