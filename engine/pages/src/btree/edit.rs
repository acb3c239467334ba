//! Inserts, updates or removes a single B+tree entry.

use super::append::is_alone;
use super::build::{NodeHeaderPlan, build};
use super::change::{entry_size, insert, remove, replace};
use super::descend::Target;
use super::node::Node;
use super::split::Incoming;
use super::{Edit, MAX_KEY, Tree, max_value};
use crate::buffer::{Step, StorageError};
use crate::mtr::{MiniTxn, PageHandle};

impl Tree {
    /// Creates an empty tree.
    pub fn create(mtr: &mut MiniTxn<'_>) -> Step<Tree> {
        mtr.allocate().map(|h| Tree::create_at(mtr, h))
    }

    /// Creates an empty tree of local pages, which [`crate::buffer::BufferPool::drop_local_tree`] frees.
    pub fn create_local(mtr: &mut MiniTxn<'_>) -> Step<Tree> {
        mtr.allocate_local_root().map(|h| Tree::create_at(mtr, h))
    }

    /// Creates an empty tree whose root comes from [`MiniTxn::allocate_beside`].
    pub fn create_beside(mtr: &mut MiniTxn<'_>, other: sextant_redo::PageId) -> Step<Tree> {
        mtr.allocate_beside(other).map(|h| Tree::create_at(mtr, h))
    }

    /// Whether the tree consists of local pages, as those of temporary tables do.
    #[inline]
    #[must_use]
    pub fn is_local(&self) -> bool {
        crate::space::is_local(self.root)
    }

    fn create_at(mtr: &mut MiniTxn<'_>, h: PageHandle) -> Tree {
        let root = mtr.page(h);
        let plan = NodeHeaderPlan { root, level: 0, low: &[], high: None, right: None };
        build(mtr, h, &plan, std::iter::empty());
        Tree { root }
    }

    /// Changes the entry for `key` under an exclusive latch on its leaf, which is held until the MTR commits. `f` receives the
    /// current value and returns the edit to make. It may latch and stage pages outside this tree.
    ///
    /// # Errors
    /// [`StorageError::KeyTooLarge`] over [`MAX_KEY`], [`StorageError::ValueTooLarge`] over [`max_value`].
    pub fn edit<R>(
        &self,
        mtr: &mut MiniTxn<'_>,
        key: &[u8],
        f: impl FnOnce(Option<&[u8]>, &mut MiniTxn<'_>) -> Step<(Edit, R)>,
    ) -> Step<R> {
        if key.len() > MAX_KEY {
            let (len, limit) = (key.len(), MAX_KEY);
            return Err(StorageError::KeyTooLarge { len, limit }.into());
        }
        let leaf = self.find_to_change(mtr, Target::At(key), 0, true)?;
        let mut old = mtr.take_scratch();
        let node = Node(mtr.bytes(leaf));
        let found = node.search(key);
        if let Ok(n) = found {
            old.extend_from_slice(node.value(n));
        }
        let (edit, answer) = f(found.is_ok().then_some(&old[..]), mtr)?;
        mtr.return_scratch(old);
        match (edit, found) {
            (Edit::Keep, _) | (Edit::Remove, Err(_)) => {}
            (Edit::Remove, Ok(n)) => self.remove_entry(mtr, leaf, n)?,
            (Edit::Put(value), found) => self.put_entry(mtr, leaf, key, &value, found)?,
        }
        Ok(answer)
    }

    /// Inserts a key with an empty value, if its leaf shows that no key of the same length shares its first
    /// `stem` bytes. Otherwise, or if the key is too long, it changes nothing and returns false.
    pub fn insert_if_alone(&self, mtr: &mut MiniTxn<'_>, key: &[u8], stem: usize) -> Step<bool> {
        let Some(stem) = key.get(..stem).filter(|_| key.len() <= MAX_KEY) else { return Ok(false) };
        let leaf = self.find_to_change(mtr, Target::At(key), 0, true)?;
        let node = Node(mtr.bytes(leaf));
        match node.search(key) {
            Err(at) if is_alone(node, at, stem, key.len()) => {
                self.put_entry(mtr, leaf, key, &[], Err(at)).map(|()| true)
            }
            _ => Ok(false),
        }
    }

    fn put_entry(
        &self,
        mtr: &mut MiniTxn<'_>,
        leaf: PageHandle,
        key: &[u8],
        value: &[u8],
        found: Result<usize, usize>,
    ) -> Step<()> {
        let limit = max_value(key.len());
        if value.len() > limit {
            let len = value.len();
            return Err(StorageError::ValueTooLarge { len, limit }.into());
        }
        let node = Node(mtr.bytes(leaf));
        let suffix = key.get(node.prefix_len()..).ok_or_else(|| self.damaged())?;
        let done = match found {
            Ok(n) => replace(mtr, leaf, n, value),
            Err(n) => {
                let fits = entry_size(suffix.len(), value.len()) <= node.room_at(n);
                if fits {
                    insert(mtr, leaf, n, suffix, value);
                }
                fits
            }
        };
        if done {
            return Ok(());
        }
        let incoming = Incoming {
            at: found.unwrap_or_else(|n| n),
            replaces: found.is_ok(),
            key: key.to_vec(),
            value: value.to_vec(),
        };
        self.split(mtr, leaf, incoming)
    }

    fn remove_entry(&self, mtr: &mut MiniTxn<'_>, leaf: PageHandle, n: usize) -> Step<()> {
        if Node(mtr.bytes(leaf)).count() == 1 && self.unlink(mtr, leaf)? {
            return Ok(());
        }
        remove(mtr, leaf, n);
        Ok(())
    }
}
