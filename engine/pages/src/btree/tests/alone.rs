//! Tests bulk inserts in which no two entries may share a key prefix, as in a unique index.

use std::collections::{BTreeMap, BTreeSet};

use sextant_volume_interface::memory::MemoryStore;

use super::{fresh, put, random};
use crate::btree::{RunEntry, RunFilter, max_run_log_bytes};
use crate::mtr::MiniTxn;
use crate::testing::check;

/// The number of key bytes after the prefix that must be unique.
const TAIL: usize = 8;

fn entry(stem: u32, row: u64) -> Vec<u8> {
    [&stem.to_be_bytes()[..], &row.to_be_bytes()].concat()
}

#[tokio::test]
async fn no_two_entries_of_a_run_share_a_stem() {
    let (pool, tree) = fresh(MemoryStore::new(), 1024).await;
    let (mut model, mut seed, mut row, mut needless) = (BTreeMap::<u32, u64>::new(), 7, 0, 0);
    for round in 0..60u32 {
        let mut run = BTreeSet::new();
        for n in 0..1 + random(&mut seed) % 900 {
            row += 1;
            // Some rounds insert after all existing keys, and others between them.
            let stem = if round.is_multiple_of(3) {
                round * 1000 + n as u32
            } else {
                random(&mut seed) as u32 % 60_000
            };
            run.insert(entry(stem, row));
        }
        let run: Vec<RunEntry<'_>> = run.iter().map(|key| (&key[..], &[][..])).collect();
        let mut at = 0;
        while at < run.len() {
            let (rest, mut refused) = (&run[at..], Vec::new());
            let step = |mtr: &mut MiniTxn<'_>| {
                refused.clear();
                tree.insert_sorted(mtr, rest, &mut RunFilter::Alone(TAIL, &mut refused))
            };
            let (done, _) = pool.write_with_reservation(max_run_log_bytes(rest), step).await.unwrap();
            assert!(done > 0 && refused.iter().all(|n| *n < done), "{done}: {refused:?}");
            for (n, (key, _)) in rest[..done].iter().enumerate() {
                let (stem, row) = key.split_at(key.len() - TAIL);
                let stem = u32::from_be_bytes(stem.try_into().unwrap());
                let is_free = !model.contains_key(&stem);
                assert!(is_free || refused.contains(&n), "{stem} is there twice");
                if is_free {
                    model.insert(stem, u64::from_be_bytes(row.try_into().unwrap()));
                }
                if is_free && refused.contains(&n) {
                    // An entry may be skipped needlessly, because its neighbours may be in another leaf.
                    needless += 1;
                    put(&pool, tree, key, &[]).await;
                }
            }
            at += done;
        }
    }
    let sound = check(&pool, tree).await;
    let wanted: Vec<Vec<u8>> = model.iter().map(|(stem, row)| entry(*stem, *row)).collect();
    assert_eq!(sound.entries.into_keys().collect::<Vec<_>>(), wanted);
    assert!(needless * 50 < wanted.len(), "{needless} of {} were refused needlessly", wanted.len());
}

#[tokio::test]
async fn a_long_series_between_two_entries_skips_their_stems() {
    let (pool, tree) = fresh(MemoryStore::new(), 1024).await;
    // The old rows have higher ids, so that a duplicate is the last entry of its series.
    let old: BTreeSet<u32> = (0..2000).map(|n| n * 3000).collect();
    for stem in &old {
        put(&pool, tree, &entry(*stem, 9), &[]).await;
    }
    let stems = 600_000..615_000u32;
    let keys: Vec<Vec<u8>> = stems.clone().map(|stem| entry(stem, 1)).collect();
    let run: Vec<RunEntry<'_>> = keys.iter().map(|key| (&key[..], &[][..])).collect();
    let (mut at, mut skipped) = (0_usize, BTreeSet::<u32>::new());
    while at < run.len() {
        let (rest, mut refused) = (&run[at..], Vec::new());
        let step = |mtr: &mut MiniTxn<'_>| {
            refused.clear();
            tree.insert_sorted(mtr, rest, &mut RunFilter::Alone(TAIL, &mut refused))
        };
        let (done, _) = pool.write_with_reservation(max_run_log_bytes(rest), step).await.unwrap();
        skipped.extend(refused.iter().map(|n| stems.start + (at + n) as u32));
        at += done;
    }
    assert!(old.range(stems.clone()).all(|stem| skipped.contains(stem)) && skipped.len() < 50, "{skipped:?}");
    let new = stems.filter(|stem| !skipped.contains(stem)).map(|stem| entry(stem, 1));
    let wanted: BTreeSet<Vec<u8>> = old.iter().map(|stem| entry(*stem, 9)).chain(new).collect();
    assert!(check(&pool, tree).await.entries.keys().eq(&wanted));
}
