//! Counts the page accesses of each operation on one row with many versions, and with ten times as many.

use super::*;

const VERSIONS: u64 = 4000;
/// The most page accesses of an operation that must not depend on the number of versions.
const CONSTANT: u64 = 100;

/// The page accesses of each operation.
type Costs = Vec<(&'static str, u64)>;

async fn assert_linear(versions: u64, cache_bytes: usize, costs: impl AsyncFn(Histories, u64) -> Costs) {
    let few = costs(Histories::new(cache_bytes).await, versions).await;
    let many = costs(Histories::new(cache_bytes).await, 10 * versions).await;
    for ((what, few), (_, many)) in few.into_iter().zip(many) {
        println!("{what}: {few} page accesses with {versions} versions, {many} with ten times as many");
        let most = if what.starts_with("repeated") { CONSTANT } else { CONSTANT.max(12 * few) };
        assert!(many <= most, "{what}: {few} page accesses grow to {many}");
    }
}

async fn beside_old_snapshots(table: Histories, versions: u64, len: usize) -> Costs {
    let first = contents(0, len);
    let row = table.insert(&first).await;
    let old = table.bed.now();
    // These end one after another, as the horizon of a replica moves.
    let mut later = Vec::new();
    for number in 1..=versions {
        table.commit_update(row, &contents(number, len)).await;
        later.extend((number % 200 == 0).then(|| (table.bed.now(), number)));
    }
    let read = async || assert_eq!(rows::get(&table.bed, &old, row).await.as_ref(), Some(&first));
    let mut costs = vec![("read", page_accesses(read()).await)];
    table.commit_update(row, &contents(versions + 1, len)).await;
    costs.push(("repeated read", page_accesses(read()).await));
    let txn = table.bed.begin();
    costs.push(("repeated xmin", page_accesses(table.bed.table.version_writer(&txn, &old, row)).await));
    drop(txn);
    let index_scan = async {
        assert_eq!(table.index_scan(&old).await, (Rows::from([(row, first.clone())]), versions + 2))
    };
    costs.push(("index scan", page_accesses(index_scan).await));
    costs
        .push(("vacuum", page_accesses(async { assert_eq!(table.vacuum().await.entries_removed, 0) }).await));
    drop(old);
    let mut purges = 0;
    for (snapshot, number) in later {
        purges += page_accesses(table.purge()).await;
        if number % (versions / 4) == 0 {
            assert_eq!(rows::get(&table.bed, &snapshot, row).await, Some(contents(number, len)));
        }
    }
    costs.push(("purge behind a moving horizon", purges));
    table.assert_purge_is_complete().await;
    costs
}

#[tokio::test]
async fn work_beside_old_snapshots_is_linear() {
    for cache_bytes in [CACHE, SMALLEST_CACHE] {
        assert_linear(VERSIONS, cache_bytes, async |table, versions| {
            beside_old_snapshots(table, versions, SHORT).await
        })
        .await;
    }
}

#[tokio::test]
async fn work_on_versions_with_large_values_is_linear() {
    assert_linear(VERSIONS / 2, CACHE, async |table, versions| {
        beside_old_snapshots(table, versions, LONG).await
    })
    .await;
}

async fn around_a_batch(table: Histories, versions: u64, has_savepoints: bool) -> Costs {
    let first = contents(0, SHORT);
    let (row, other) = (table.insert(&first).await, table.insert(&first).await);
    let mut batch = table.bed.begin();
    for number in 1..=versions {
        let savepoint = has_savepoints.then(|| batch.set_savepoint());
        table.update(&mut batch, [row, other][number as usize % 2], &contents(number, SHORT)).await;
        savepoint.into_iter().for_each(|savepoint| batch.release_savepoint(savepoint));
    }
    let read = async || assert_eq!(rows::get(&table.bed, &table.bed.now(), row).await.as_ref(), Some(&first));
    let mut costs = vec![("read beside the batch", page_accesses(read()).await)];
    costs.push(("repeated read beside the batch", page_accesses(read()).await));
    costs.push(("vacuum beside the batch", page_accesses(table.vacuum()).await));
    batch.rollback();
    costs.push(("repeated read after the rollback", page_accesses(read()).await));
    // A new engine knows no shortcut.
    let table = table.crash().await;
    costs.push((
        "update after the rollback",
        page_accesses(table.commit_update(row, &contents(1, SHORT))).await,
    ));
    costs.push(("repair", page_accesses(table.repair()).await));
    let read = async { assert_eq!(rows::get(&table.bed, &table.bed.now(), other).await, Some(first)) };
    assert!(page_accesses(read).await < CONSTANT);
    let purge = async { assert_eq!(table.purge().await.entries_removed, versions + 1) };
    costs.push(("purge after the rollback", page_accesses(purge).await));
    table.assert_purge_is_complete().await;
    costs
}

#[tokio::test]
async fn work_around_a_rolled_back_batch_is_linear() {
    // With savepoints each version has an id of its own. A new engine caches the outcomes of 32,768, and beyond that each costs an
    // access more. Both sizes are on the same side of that step.
    for (versions, has_savepoints) in [(VERSIONS, false), (VERSIONS / 2, true)] {
        let costs = async |table, versions| around_a_batch(table, versions, has_savepoints).await;
        assert_linear(versions, SMALLEST_CACHE, costs).await;
    }
}

#[tokio::test]
async fn a_foreign_key_check_compares_each_version_of_its_parent_once() {
    let table = Histories::new(SMALLEST_CACHE).await;
    let (bed, first) = (&table.bed, contents(1, SHORT));
    let row = table.insert(&first).await;
    let mut child = bed.begin_at(Isolation::RepeatableRead);
    let change_other_column = async |txn: &mut Transaction, number: u64| {
        txn.begin_statement();
        let bytes = rows::encode(bed, txn, row, &[&first[..8], &contents(number, SHORT)[8..]].concat()).await;
        bed.table.lock_row(txn, row, RowLock::NoKeyUpdate, LockWait::NoWait, &mut Vec::new()).await.unwrap();
        bed.table.update(txn, row, &bytes.unwrap()).await.unwrap();
    };
    let check = async |child: &mut Transaction| {
        let (keys, mut out) = ([&table.index], Vec::new());
        let locked = bed.table.lock_row_key_share(child, row, &keys, LockWait::NoWait, &mut out).await;
        locked.map(|outcome| (outcome, rows::decoded(&out))).map_err(|error| error.sqlstate())
    };
    let savepoint = child.set_savepoint();
    for number in 0..VERSIONS {
        let mut txn = bed.begin();
        change_other_column(&mut txn, number).await;
        txn.commit().await.unwrap();
        if number >= VERSIONS - 50 {
            let (locked, usage) = PageUsage::of(check(&mut child)).await;
            assert_eq!(locked, Ok((LockOutcome::Locked, first.clone())));
            assert!(number < VERSIONS - 48 || usage.hits < CONSTANT, "{usage:?}");
        }
    }
    let mut batch = bed.begin();
    for number in 0..VERSIONS {
        change_other_column(&mut batch, number).await;
    }
    check(&mut child).await.unwrap();
    let (locked, usage) = PageUsage::of(check(&mut child)).await;
    assert_eq!(locked, Ok((LockOutcome::Locked, first.clone())));
    assert!(usage.hits < CONSTANT, "beside an open batch: {usage:?}");
    batch.rollback();
    child.rollback_to_savepoint(savepoint);
    table.commit_update(row, &contents(2, SHORT)).await;
    table.commit_update(row, &first).await;
    assert_eq!(check(&mut child).await, Err("40001"), "the key was another in between");
}

#[tokio::test]
async fn keys_are_computed_from_values_that_are_larger_than_the_cache() {
    let Histories { bed, index } = Histories::new(SMALLEST_CACHE).await;
    let key_of =
        |row: &[u8]| Some(IndexKey { bytes: key_of_contents(&rows::decoded(row)[8..]), distinct: true });
    let index = Index { key_of: KeyExtractor::One(Arc::new(key_of)), reads: Arc::new([1]), ..index };
    let (table, len) = (Histories { bed, index }, crate::table::MAX_INDEXED_VALUE_BYTES);
    assert!(len >= table.bed.system.pool().size_bytes());
    let row = table.insert(&contents(0, len)).await;
    let old = table.bed.now();
    for number in 1..4 {
        table.commit_update(row, &contents(number, len)).await;
    }
    assert_eq!(table.vacuum().await.entries_removed, 0);
    drop(old);
    assert_eq!(table.purge().await.entries_removed, 3);
    table.assert_purge_is_complete().await;
}
