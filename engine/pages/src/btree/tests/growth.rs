//! Tests replacing the values of a leaf together by shorter and longer ones.

use std::collections::BTreeMap;

use sextant_volume_interface::memory::MemoryStore;

use super::{fresh, put, random};
use crate::mtr::MiniTxn;
use crate::testing::check;

#[tokio::test]
async fn values_of_any_length_replace_those_of_a_leaf() {
    let (pool, tree) = fresh(MemoryStore::new(), 1024).await;
    let (mut model, mut seed) = (BTreeMap::<Vec<u8>, Vec<u8>>::new(), 7);
    for n in 0..600u64 {
        let (key, value) = ((n * 7 % 600).to_be_bytes(), vec![n as u8; 40]);
        put(&pool, tree, &key, &value).await;
        model.insert(key.to_vec(), value);
    }
    for round in 0..24u64 {
        let mut changes: Vec<([u8; 8], Vec<u8>)> = Vec::new();
        for n in (0..600u64).step_by(1 + round as usize % 4 * 3) {
            let mut value = model[&n.to_be_bytes()[..]].clone();
            let at = random(&mut seed) as usize % (value.len() + 1);
            match random(&mut seed) % 5 {
                0 => value.truncate(at),
                1 => value.reverse(),
                _ => drop(value.splice(at..at, vec![round as u8; 1 + at % 23])),
            }
            changes.push((n.to_be_bytes(), value));
        }
        let mut rest = &changes[..];
        while let Some((key, value)) = rest.first() {
            let step = |mtr: &mut MiniTxn<'_>| {
                let entries = rest.iter().map(|(key, value)| (*key, Some(value.len())));
                tree.replace_in_leaf(mtr, entries, |n, old, new, _| {
                    assert_eq!(old, &model[&rest[n].0[..]][..]);
                    new.extend_from_slice(&rest[n].1);
                    Ok(true)
                })
            };
            let (done, _) = pool.write(step).await.unwrap();
            if done == 0 {
                put(&pool, tree, key, value).await;
            }
            rest = &rest[done.max(1)..];
        }
        model.extend(changes.into_iter().map(|(key, value)| (key.to_vec(), value)));
        assert_eq!(check(&pool, tree).await.entries, model, "round {round}");
    }
}
