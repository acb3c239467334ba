//! Tests of multi-key indexes, using an index with one entry for each byte of a row.

use std::collections::BTreeMap;

use super::*;
use crate::table::{CleanupTarget, PostingCursor, SeekResult};

/// Creates the test index. Key 255 represents a row that is too long to index.
async fn index(bed: &Bed) -> Index {
    let keys_of = |row: Option<&[u8]>| {
        let Some(row) = row else { return vec![vec![255]] };
        let mut keys: Vec<Vec<u8>> = row.iter().map(|byte| vec![*byte]).collect();
        keys.sort_unstable();
        keys.dedup();
        keys
    };
    let (tree, reads) = (new_tree(&bed.system).await, Arc::new([]));
    Index { oid: 3, tree, unique: false, key_of: KeyExtractor::Several(Arc::new(keys_of)), reads }
}

async fn insert(bed: &Bed, index: &Index, txn: &mut Transaction, row: &[u8]) -> RowId {
    let id = bed.insert(txn, row).await;
    let keys = row.iter().map(|byte| (id, vec![*byte]));
    index.insert_keys(txn, &bed.table, keys).await.unwrap();
    id
}

async fn update(bed: &Bed, index: &Index, txn: &mut Transaction, id: RowId, (old, new): (&[u8], &[u8])) {
    assert_eq!(bed.update(txn, id, new).await.unwrap(), LockOutcome::Locked);
    let added = new.iter().filter(|byte| !old.contains(byte)).map(|byte| (id, vec![*byte]));
    index.insert_keys(txn, &bed.table, added).await.unwrap();
    let gone = old.iter().filter(|byte| !new.contains(byte)).map(|byte| vec![*byte]).collect();
    index.mark_keys_obsolete(txn, &bed.table, id, gone).await.unwrap();
}

async fn rows_with(bed: &Bed, index: &Index, key: u8) -> Vec<u64> {
    let (snapshot, mut found, mut from) = (bed.now(), Vec::new(), RowId(0));
    let mut postings = PostingCursor::new(vec![key]);
    loop {
        match postings.seek(from) {
            SeekResult::Row(row) => {
                found.push(row.0);
                from = RowId(row.0 + 1);
            }
            SeekResult::End => return found,
            SeekResult::Unread => postings.read(&snapshot, index, &bed.table).await.unwrap(),
        }
    }
}

#[tokio::test]
async fn each_key_leads_to_all_of_its_rows_in_order() {
    let bed = Bed::new().await;
    let index = index(&bed).await;
    let mut txn = bed.begin();
    let mut ids: BTreeMap<u8, Vec<u64>> = BTreeMap::new();
    for n in 0..3000u32 {
        let row = [1, 2 + (n % 7) as u8, 100 + (n % 50) as u8];
        let id = insert(&bed, &index, &mut txn, &row).await;
        row.iter().for_each(|byte| ids.entry(*byte).or_default().push(id.0));
    }
    txn.commit().await.unwrap();
    for (key, ids) in &ids {
        assert_eq!(rows_with(&bed, &index, *key).await, *ids, "{key}");
    }
    assert!(rows_with(&bed, &index, 99).await.is_empty());
    // A seek can start at any row id.
    let mut postings = PostingCursor::new(vec![1]);
    for from in [ids[&1][17], ids[&1][18], ids[&1][2900] - 1] {
        let from = RowId(from);
        if postings.seek(from) == SeekResult::Unread {
            postings.read(&bed.now(), &index, &bed.table).await.unwrap();
        }
        assert_eq!(postings.seek(from), SeekResult::Row(from));
    }
}

#[tokio::test]
async fn what_no_version_has_goes_and_nothing_else() {
    let bed = Bed::new().await;
    let index = index(&bed).await;
    let mut txn = bed.begin();
    let kept = insert(&bed, &index, &mut txn, &[1, 2, 3]).await;
    let changed = insert(&bed, &index, &mut txn, &[1, 2, 3]).await;
    let deleted = insert(&bed, &index, &mut txn, &[1, 2, 3]).await;
    txn.commit().await.unwrap();
    let old = bed.begin_at(Isolation::RepeatableRead);

    let mut txn = bed.begin();
    update(&bed, &index, &mut txn, changed, (&[1, 2, 3], &[1, 4])).await;
    bed.delete(&mut txn, deleted).await.unwrap();
    txn.commit().await.unwrap();
    let mut undone = bed.begin();
    update(&bed, &index, &mut undone, kept, (&[1, 2, 3], &[5])).await;
    undone.rollback();

    let indexes = [index.clone()];
    let all = [kept.0, changed.0, deleted.0];
    // Vacuum must keep the entries of the old versions, because a snapshot still sees them.
    let report = bed.table.vacuum(&indexes).await.unwrap();
    assert_eq!((report.entries_seen, report.entries_removed), (11, 1), "5 was never anybody's");
    assert_eq!(rows_with(&bed, &index, 2).await, all);
    drop(old);
    let report = bed.table.vacuum(&indexes).await.unwrap();
    assert_eq!((report.rows_removed, report.entries_removed), (1, 5));
    assert_eq!(rows_with(&bed, &index, 1).await, all[..2]);
    assert_eq!(rows_with(&bed, &index, 2).await, all[..1]);
    assert_eq!(rows_with(&bed, &index, 4).await, all[1..2]);
}

#[tokio::test]
async fn purge_removes_what_an_update_left() {
    let bed = Bed::new().await;
    let index = index(&bed).await;
    let mut txn = bed.begin();
    let row = insert(&bed, &index, &mut txn, &[1, 2, 3]).await;
    txn.commit().await.unwrap();
    let mut txn = bed.begin();
    update(&bed, &index, &mut txn, row, (&[1, 2, 3], &[3, 4])).await;
    // The same transaction restores the key, so its entry must stay.
    txn.begin_statement();
    update(&bed, &index, &mut txn, row, (&[3, 4], &[2, 3])).await;
    txn.commit().await.unwrap();
    let cleanable = CleanupTarget { table: bed.table.clone(), indexes: vec![index.clone()] };
    let tables: crate::table::ListTablesFn = Box::new(move || vec![cleanable.clone()]);
    assert_eq!(bed.system.clean(&tables).await.unwrap().entries_removed, 2);
    for (key, rows) in [(1, vec![]), (2, vec![row.0]), (3, vec![row.0]), (4, vec![])] {
        assert_eq!(rows_with(&bed, &index, key).await, rows, "{key}");
    }
}

#[tokio::test]
async fn an_index_is_built_over_all_versions() {
    let bed = Bed::new().await;
    let first = index(&bed).await;
    let mut txn = bed.begin();
    let mut rows = Vec::new();
    for n in 0..500u32 {
        rows.push(insert(&bed, &first, &mut txn, &[1, 2 + (n % 5) as u8]).await);
    }
    txn.commit().await.unwrap();
    let _old = bed.begin_at(Isolation::RepeatableRead);
    let mut txn = bed.begin();
    update(&bed, &first, &mut txn, rows[0], (&[1, 2], &[9])).await;
    txn.commit().await.unwrap();

    let second = index(&bed).await;
    let mut txn = bed.begin();
    assert_eq!(second.build(&mut txn, &bed.table, 1 << 12).await.unwrap(), 1001);
    txn.commit().await.unwrap();
    for key in 0..10 {
        assert_eq!(rows_with(&bed, &first, key).await, rows_with(&bed, &second, key).await, "{key}");
    }
}
