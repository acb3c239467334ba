//! Test support for this crate and the layers above: accounts for every page of a volume.

use std::collections::BTreeSet;
use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::{Direction, Resume, Tree};
use sextant_pages::buffer::{BufferPool, StepInterruption};
use sextant_pages::space::RootSlots;
use sextant_pages::testing::{CheckedTree, check, check_space};
use sextant_redo::PageId;

async fn entries(pool: &BufferPool, tree: Tree) -> Vec<(Vec<u8>, Vec<u8>)> {
    let (mut all, mut from) = (Vec::new(), Bound::Unbounded);
    loop {
        let start = from.clone();
        let step = || {
            let mut some = Vec::new();
            let start = start.as_ref().map(Vec::as_slice);
            let resume = tree.scan_leaf(pool, start, Direction::Forward, &mut |key, value| {
                some.push((key.to_vec(), value.to_vec()));
                ControlFlow::Continue(())
            })?;
            Ok::<_, StepInterruption>((some, resume))
        };
        let (some, resume) = pool.run(step).await.unwrap();
        all.extend(some);
        match resume {
            Resume::Continue(next) => from = next,
            Resume::Done | Resume::Stopped => return all,
        }
    }
}

/// Panics unless every page has exactly one use: free, internal to the transaction layer, or part of one of `trees`. Returns the
/// number of pending drops. There must be no concurrent writes.
pub async fn check_page_accounting(pool: &BufferPool, trees: &[Tree]) -> usize {
    let mut roots = Vec::new();
    let slots = [
        RootSlots::COMMIT_TABLE,
        RootSlots::UNDO,
        RootSlots::PENDING_DROPS,
        RootSlots::SEQUENCES,
        RootSlots::PROPERTIES,
        RootSlots::ABORTED_SET,
        RootSlots::VISIBILITY_MAPS,
    ];
    for slot in slots {
        let root = pool.run(|| RootSlots::get(pool, slot)).await.unwrap();
        roots.push(Tree { root: PageId(root) });
    }
    let number = |raw: &[u8]| u64::from_le_bytes(raw.try_into().unwrap());
    let commits = entries(pool, roots[0]).await;
    let undo = entries(pool, roots[1]).await;
    let mut own: BTreeSet<PageId> = commits.iter().map(|(_, page)| PageId(number(page))).collect();
    own.extend(undo.iter().map(|(page, _)| PageId(number(page).swap_bytes())));
    let mut parts = vec![CheckedTree { pages: own, ..CheckedTree::default() }];
    for tree in roots.iter().chain(trees).filter(|tree| tree.root.0 != 0) {
        parts.push(check(pool, *tree).await);
    }
    check_space(pool, &parts.iter().collect::<Vec<_>>()).await;
    entries(pool, roots[2]).await.len()
}
