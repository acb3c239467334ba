//! B+tree lookups and scans.

use std::ops::{Bound, ControlFlow};

use super::descend::{PositionHint, Target};
use super::node::Node;
use super::{Direction, Resume, ScanCallback, Tree};
use crate::buffer::{BufferPool, ReadGuard, Step};
use sextant_redo::PageId;

impl Tree {
    /// Looks up a key. `f` receives the value under the leaf's shared latch, so it must not access the pool.
    pub fn lookup<R>(&self, pool: &BufferPool, key: &[u8], f: impl FnOnce(Option<&[u8]>) -> R) -> Step<R> {
        self.lookup_near(pool, key, &mut PositionHint::default(), f)
    }

    /// Like [`Tree::lookup`], but starts at the position of the previous lookup, which is faster for nearby keys.
    pub fn lookup_near<R>(
        &self,
        pool: &BufferPool,
        key: &[u8],
        near: &mut PositionHint,
        f: impl FnOnce(Option<&[u8]>) -> R,
    ) -> Step<R> {
        let (leaf, at) = self.find_near(pool, key, near)?;
        Ok(f(at.ok().map(|n| Node(&leaf).value(n))))
    }

    /// Looks for a key that consists of `stem` and `N` more bytes, and returns those. The outer option is `None` if another key
    /// starts with `stem`, or may do so in the next leaf.
    pub fn only_tail_near<const N: usize>(
        &self,
        pool: &BufferPool,
        stem: &[u8],
        near: &mut PositionHint,
    ) -> Step<Option<Option<[u8; N]>>> {
        let (leaf, Ok(at) | Err(at)) = self.find_near(pool, stem, near)?;
        let node = Node(&leaf);
        let (prefix, count) = (node.prefix(), node.count());
        let Some(rest) = stem.strip_prefix(prefix) else { return Ok(None) };
        let tail = |n: usize| if n < count { node.suffix(n).strip_prefix(rest) } else { None };
        if tail(at + 1).is_some() || node.high().is_some_and(|high| high.starts_with(stem)) {
            return Ok(None);
        }
        Ok(match tail(at) {
            None => Some(None),
            Some(tail) => <[u8; N]>::try_from(tail).ok().map(Some),
        })
    }

    /// Calls `f` with each key and value of **one** leaf, starting at `from`, under the leaf's shared latch. `f` must not access
    /// the pool. The returned [`Resume`] specifies how to continue. No latch is held between leaves, so concurrently added or
    /// removed entries may or may not be seen. Every other entry is seen exactly once.
    pub fn scan_leaf(
        &self,
        pool: &BufferPool,
        from: Bound<&[u8]>,
        direction: Direction,
        f: &mut ScanCallback<'_>,
    ) -> Step<Resume> {
        match direction {
            Direction::Forward => self.scan_forward(pool, from, f),
            Direction::Backward => self.scan_backward(pool, from, f),
        }
    }

    /// Like a forward [`Tree::scan_leaf`] from the key `from`, but starts at the position of the previous search.
    pub fn scan_leaf_near(
        &self,
        pool: &BufferPool,
        from: &[u8],
        near: &mut PositionHint,
        f: &mut ScanCallback<'_>,
    ) -> Step<Resume> {
        let (leaf, Ok(first) | Err(first)) = self.find_near(pool, from, near)?;
        let node = Node(&leaf);
        Ok(if show(node, first..node.count(), f).is_break() { Resume::Stopped } else { resume_after(node) })
    }

    fn scan_forward(&self, pool: &BufferPool, from: Bound<&[u8]>, f: &mut ScanCallback<'_>) -> Step<Resume> {
        let (leaf, first) = self.leaf_from(pool, from)?;
        let node = Node(&leaf);
        if show(node, first..node.count(), f).is_break() {
            return Ok(Resume::Stopped);
        }
        Ok(resume_after(node))
    }

    /// Returns the leaf that holds the first key at or after the bound, and that entry's position.
    pub(super) fn leaf_from<'p>(
        &self,
        pool: &'p BufferPool,
        from: Bound<&[u8]>,
    ) -> Step<(ReadGuard<'p>, usize)> {
        let start = match from {
            Bound::Included(key) | Bound::Excluded(key) => key,
            Bound::Unbounded => &[],
        };
        let leaf = self.find_leaf(pool, Target::At(start))?;
        let first = match (Node(&leaf).search(start), from) {
            (Ok(n), Bound::Excluded(_)) => n + 1,
            (Ok(n) | Err(n), _) => n,
        };
        Ok((leaf, first))
    }

    fn scan_backward(&self, pool: &BufferPool, from: Bound<&[u8]>, f: &mut ScanCallback<'_>) -> Step<Resume> {
        let target = match from {
            Bound::Included(key) => Target::At(key),
            Bound::Excluded([]) => return Ok(Resume::Done),
            Bound::Excluded(key) => Target::Below(key),
            Bound::Unbounded => Target::Last,
        };
        let leaf = self.find_leaf(pool, target)?;
        let node = Node(&leaf);
        let behind = match from {
            Bound::Included(key) => node.search(key).map_or_else(|n| n, |n| n + 1),
            Bound::Excluded(key) => node.search(key).unwrap_or_else(|n| n),
            Bound::Unbounded => node.count(),
        };
        if show(node, (0..behind).rev(), f).is_break() {
            return Ok(Resume::Stopped);
        }
        Ok(match node.low() {
            [] => Resume::Done,
            low => Resume::Continue(Bound::Excluded(low.to_vec())),
        })
    }

    /// Like [`Tree::count_pages_from`], but continues at a page, and starts with `None`. The count ends early if that page
    /// has been merged away.
    pub fn count_pages(&self, pool: &BufferPool, from: Option<PageId>) -> Step<(u64, Option<PageId>)> {
        let guard = pool.read(from.unwrap_or(self.root))?;
        if !Node(&guard).is_of(self.root) {
            return Ok((0, None));
        }
        let key = Node(&guard).low().to_vec();
        drop(guard);
        let next = self.find_inner(pool, &key, 1)?.and_then(|parent| Node(&parent.guard).right());
        Ok((self.count_pages_from(pool, &key)?.0, next))
    }

    /// Returns the greatest key below `end`.
    pub fn last_key_below(&self, pool: &BufferPool, end: &[u8]) -> Step<Option<Vec<u8>>> {
        let mut found = None;
        let mut from = Bound::Excluded(end.to_vec());
        loop {
            let mut keep_first = |key: &[u8], _: &[u8]| {
                found = Some(key.to_vec());
                ControlFlow::Break(())
            };
            let bound = from.as_ref().map(Vec::as_slice);
            match self.scan_leaf(pool, bound, Direction::Backward, &mut keep_first)? {
                Resume::Continue(next) => from = next,
                Resume::Done | Resume::Stopped => return Ok(found),
            }
        }
    }
}

/// Returns where a forward scan continues after a fully read leaf.
pub(super) fn resume_after(node: Node<'_>) -> Resume {
    node.high().map_or(Resume::Done, |high| Resume::Continue(Bound::Included(high.to_vec())))
}

fn show(node: Node<'_>, entries: impl Iterator<Item = usize>, f: &mut ScanCallback<'_>) -> ControlFlow<()> {
    let prefix = node.prefix();
    if prefix.is_empty() {
        for n in entries {
            f(node.suffix(n), node.value(n))?;
        }
        return ControlFlow::Continue(());
    }
    let mut key = Vec::with_capacity(prefix.len() + 32);
    key.extend_from_slice(prefix);
    for n in entries {
        key.truncate(prefix.len());
        key.extend_from_slice(node.suffix(n));
        f(&key, node.value(n))?;
    }
    ControlFlow::Continue(())
}
