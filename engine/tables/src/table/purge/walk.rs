//! A sweep's pass over a whole tree, which merges the sparse leaves that it has passed.

use std::ops::Bound;

use sextant_pages::btree::Tree;

use super::Sweep;
use super::old_garbage::Position;
use crate::table::leaves::{copy_leaf, copy_rows};
use crate::table::prefetch::TreePrefetch;
use crate::txn::TxnError;

/// The number of leaves after which those are merged, and the position is recorded.
const LEAVES_AT_ONCE: usize = 64;

type Entries = Vec<(Vec<u8>, Vec<u8>)>;

pub(in crate::table) struct LeafWalk {
    tree: Tree,
    from: Option<Bound<Vec<u8>>>,
    prefetch: TreePrefetch,
    /// The first and last key of the leaves that have not been merged, and their number.
    passed: (Vec<u8>, Vec<u8>),
    leaves: usize,
    position: Option<Position>,
}

impl LeafWalk {
    /// Starts a pass over the entries of an index, or the rows of a table.
    pub(in crate::table) fn new(tree: Tree) -> LeafWalk {
        let (from, prefetch) = (Some(Bound::Unbounded), TreePrefetch::default());
        LeafWalk { tree, from, prefetch, passed: Default::default(), leaves: 0, position: None }
    }

    /// Continues a pass at `position`, and records its progress in the volume.
    pub(super) fn resumed(tree: Tree, position: Position) -> LeafWalk {
        let key = position.key.to_be_bytes().to_vec();
        let (from, passed) = (Some(Bound::Included(key.clone())), (key.clone(), key));
        LeafWalk { from, passed, position: Some(position), ..LeafWalk::new(tree) }
    }

    /// Returns a copy of the next leaf. The caller must have finished with the previous one.
    pub(in crate::table) async fn next(&mut self, sweep: &Sweep<'_>) -> Result<Option<Entries>, TxnError> {
        if self.from.is_none() || self.leaves == LEAVES_AT_ONCE {
            let (first, last) = &mut self.passed;
            self.tree.merge_sparse(sweep.pool(), first, last).await?;
            if let (Some(position), Some(key)) = (&mut self.position, last.first_chunk()) {
                position.key = u64::from_be_bytes(*key);
                position.store(sweep.pool()).await?;
            }
            first.clone_from(last);
            self.leaves = 0;
        }
        let Some(start) = self.from.take() else { return Ok(None) };
        sweep.step().await?;
        self.prefetch.next(&sweep.table.system, &self.tree, &start);
        if let Bound::Included(key) | Bound::Excluded(key) = &start {
            self.passed.1.clone_from(key);
        }
        let (entries, next) = match self.tree == sweep.table.tree {
            true => copy_rows(sweep.pool(), &self.tree, start).await?,
            false => copy_leaf(sweep.pool(), &self.tree, start).await?,
        };
        (self.from, self.leaves) = (next, self.leaves + 1);
        Ok(Some(entries))
    }
}
