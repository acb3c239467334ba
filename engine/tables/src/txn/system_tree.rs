//! The small B+trees in which the transaction layer keeps unversioned facts about the volume.

use std::ops::{Bound, ControlFlow};
use std::sync::OnceLock;

use sextant_pages::btree::{Direction, Edit, Resume, Tree};
use sextant_pages::buffer::{BufferPool, Step, StorageError};
use sextant_pages::space::RootSlots;
use sextant_redo::PageId;

use super::commit_table::rooted_tree;

/// The copied keys and values of a range.
type Entries = Vec<(Vec<u8>, Vec<u8>)>;

/// A tree in a root slot. It is created with its first entry, and reads as empty before that.
pub(crate) struct SystemTree {
    slot: usize,
    tree: OnceLock<Tree>,
    creating: tokio::sync::Mutex<()>,
}

impl SystemTree {
    pub(crate) fn new(slot: usize) -> SystemTree {
        SystemTree { slot, tree: OnceLock::new(), creating: tokio::sync::Mutex::default() }
    }

    /// Returns the tree, if it exists. Until it has been found, this reads the control page.
    pub(crate) fn find(&self, pool: &BufferPool) -> Step<Option<Tree>> {
        if let Some(tree) = self.tree.get() {
            return Ok(Some(*tree));
        }
        let root = PageId(RootSlots::get(pool, self.slot)?);
        Ok((root.0 != 0).then(|| *self.tree.get_or_init(|| Tree { root })))
    }

    pub(crate) async fn find_or_create(&self, pool: &BufferPool) -> Result<Tree, StorageError> {
        if let Some(tree) = self.tree.get() {
            return Ok(*tree);
        }
        let _one = self.creating.lock().await;
        let tree = rooted_tree(pool, self.slot).await?;
        Ok(*self.tree.get_or_init(|| tree))
    }

    /// Calls `f` with the value of `key`, if there is one. `f` must not access the pool.
    pub(crate) fn get<R>(
        &self,
        pool: &BufferPool,
        key: &[u8],
        f: impl FnOnce(&[u8]) -> R,
    ) -> Step<Option<R>> {
        match self.find(pool)? {
            Some(tree) => tree.lookup(pool, key, |value| value.map(f)),
            None => Ok(None),
        }
    }

    /// Sets or removes an entry. Nothing is logged if that changes nothing.
    pub(crate) async fn set(
        &self,
        pool: &BufferPool,
        key: &[u8],
        value: Option<&[u8]>,
    ) -> Result<(), StorageError> {
        let tree = self.find_or_create(pool).await?;
        let edit = |old: Option<&[u8]>| match value {
            _ if old == value => Edit::Keep,
            Some(value) => Edit::Put(value.to_vec()),
            None => Edit::Remove,
        };
        pool.write(|mtr| tree.edit(mtr, key, |old, _| Ok((edit(old), ())))).await.map(drop)
    }

    /// Copies the first `most` entries whose keys are at or above `first` and below `end`.
    pub(crate) async fn range(
        &self,
        pool: &BufferPool,
        first: &[u8],
        end: &[u8],
        most: usize,
    ) -> Result<Entries, StorageError> {
        let mut entries = Entries::new();
        let Some(tree) = pool.run(|| self.find(pool)).await? else { return Ok(entries) };
        let mut from = Bound::Included(first.to_vec());
        loop {
            let before = entries.len();
            let step = || {
                entries.truncate(before);
                tree.scan_leaf(
                    pool,
                    from.as_ref().map(Vec::as_slice),
                    Direction::Forward,
                    &mut |key, value| {
                        if key >= end || entries.len() == most {
                            return ControlFlow::Break(());
                        }
                        entries.push((key.to_vec(), value.to_vec()));
                        ControlFlow::Continue(())
                    },
                )
            };
            let resume = pool.run(step).await?;
            let Resume::Continue(next) = resume else { return Ok(entries) };
            from = next;
        }
    }

    /// Returns the error for an entry that cannot be decoded.
    pub(crate) fn damaged(&self, what: &'static str) -> StorageError {
        StorageError::Corrupt { page: self.tree.get().map_or(PageId(0), |tree| tree.root), what }
    }
}
