//! Splits full B+tree nodes. One MTR changes the full node, its new right sibling and the parent's entry, and continues upwards
//! while parents are full. The root keeps its page, and its content moves to two new children.
//!
//! A split first latches all nodes from the leaf upwards and chooses the split points. It then allocates pages, because the
//! control page is last in the latch order, and finally stages the changes.
//!
//! A node is normally split in the middle by bytes. If the new entry goes at its end or start, it is split there instead, so that
//! ascending or descending insertions produce full nodes. Ascending insertions at the end of the tree leave a tenth free
//! ([`super::node::Node::room_at`]). A long sorted run chooses its own split points, for the same purpose.

use sextant_redo::PageId;

use super::Tree;
use super::build::{Entry, NodeHeaderPlan, SplitKey, build, separator};
use super::change::{entry_size, insert, remove, set_right, truncate};
use super::descend::Target;
use super::node::{CAPACITY, Node};
use crate::buffer::{Step, StorageError};
use crate::mtr::{MiniTxn, PageHandle};

/// The new entry that causes a split.
pub(super) struct Incoming {
    /// The position of the existing entry that the new entry is inserted before, or that it replaces.
    pub(super) at: usize,
    pub(super) replaces: bool,
    pub(super) key: Vec<u8>,
    pub(super) value: Vec<u8>,
}

/// A view of a full node as if the incoming entry had been added.
struct Overfull<'a> {
    node: Node<'a>,
    incoming: &'a Incoming,
}

impl<'a> Overfull<'a> {
    fn count(&self) -> usize {
        self.node.count() + usize::from(!self.incoming.replaces)
    }

    fn entry(&self, n: usize) -> Entry<'a> {
        let (node, incoming) = (self.node, self.incoming);
        let prefix = node.prefix();
        if n == incoming.at {
            let suffix = incoming.key.get(prefix.len()..).unwrap_or(&[]);
            return (SplitKey { prefix, suffix }, &incoming.value);
        }
        let n = if n > incoming.at && !incoming.replaces { n - 1 } else { n };
        let suffix = node.suffix(n);
        (SplitKey { prefix, suffix }, node.value(n))
    }

    /// Returns the right node's low fence if `left` entries stay in the left node.
    fn separator(&self, left: usize) -> Vec<u8> {
        separator(self.node.level(), self.entry(left - 1).0, self.entry(left).0)
    }

    /// Returns the number of entries that stay in the left node, and the separator. Returns `None` if no split point works.
    fn decide(&self, preferred: Option<Vec<u8>>) -> Option<(usize, Vec<u8>)> {
        let count = self.count();
        let prefix = self.node.prefix_len();
        let sizes: Vec<usize> = (0..count)
            .map(|n| {
                let (key, value) = self.entry(n);
                entry_size(key.len() - prefix, value.len())
            })
            .collect();
        let total: usize = sizes.iter().sum();
        let (low, high) = (self.node.low().len(), self.node.high().map_or(0, <[u8]>::len));
        let fits_with = |separator: usize, bytes: usize| {
            low + separator + bytes <= CAPACITY && separator + high + total - bytes <= CAPACITY
        };
        let fits = |left: usize, bytes: usize| fits_with(self.separator(left).len(), bytes);
        if let Some(separator) = preferred {
            let left = self.node.search(&separator).unwrap_or_else(|at| at)
                + usize::from(self.incoming.key < separator);
            if (1..count).contains(&left) && fits_with(separator.len(), sizes[..left].iter().sum()) {
                return Some((left, separator));
            }
        }
        // If the new entry is the node's first or last, split next to it. The fallback split point is one
        // entry closer to the middle, in case the first leaves no room for the new fence key.
        let at_edge = match self.incoming.at {
            _ if self.incoming.replaces => [None, None],
            at if at + 1 == count => [count.checked_sub(1), count.checked_sub(2)],
            0 => [Some(1), Some(2)],
            _ => [None, None],
        };
        for left in at_edge.into_iter().flatten().filter(|left| (1..count).contains(left)) {
            if fits(left, sizes[..left].iter().sum()) {
                return Some((left, self.separator(left)));
            }
        }
        // Each split point with its skew and the bytes on its left. Testing one builds a separator, so the best come first.
        let (mut points, mut bytes) = (Vec::<(usize, usize, usize)>::with_capacity(count), 0_usize);
        for left in 1..count {
            bytes += sizes[left - 1];
            points.push((bytes.abs_diff(total - bytes), left, bytes));
        }
        points.sort();
        let best = points.into_iter().find(|(_, left, bytes)| fits(*left, *bytes));
        best.map(|(_, left, _)| (left, self.separator(left)))
    }
}

/// The planned split of one node.
struct PlannedSplit {
    h: PageHandle,
    incoming: Incoming,
    /// The number of entries that stay in the left node, counting the incoming entry if it stays.
    left: usize,
    separator: Vec<u8>,
}

/// The parent that has room for the topmost separator, and the position at which to insert it.
struct ParentInsertion {
    h: PageHandle,
    at: usize,
    separator: Vec<u8>,
}

impl Tree {
    /// Splits the node `h` to make room for the incoming entry.
    pub(super) fn split(&self, mtr: &mut MiniTxn<'_>, h: PageHandle, incoming: Incoming) -> Step<()> {
        self.split_at(mtr, h, incoming, None)
    }

    /// Like [`Tree::split`], for a leaf and an entry that replaces none. It uses the `preferred` separator if both sides then fit.
    pub(super) fn split_at(
        &self,
        mtr: &mut MiniTxn<'_>,
        h: PageHandle,
        incoming: Incoming,
        preferred: Option<Vec<u8>>,
    ) -> Step<()> {
        let (cuts, parent) = self.latch_and_decide(mtr, h, incoming, preferred)?;
        let mut rights = Vec::with_capacity(cuts.len());
        for _ in &cuts {
            rights.push(mtr.allocate_beside(self.root)?);
        }
        let root_left = match parent {
            Some(_) => None,
            None => Some(mtr.allocate_beside(self.root)?),
        };
        // The page number of the new right node, which becomes the value of the parent's new entry.
        let mut child = None;
        for (mut cut, right) in cuts.into_iter().zip(rights) {
            if let Some(page) = child {
                cut.incoming.value = u64::to_le_bytes(page).to_vec();
            }
            child = Some(mtr.page(right).0);
            match root_left {
                Some(left) if mtr.page(cut.h) == self.root => self.cut_root(mtr, &cut, left, right),
                _ => self.cut_node(mtr, &cut, right),
            }
        }
        if let (Some(ParentInsertion { h, at, separator }), Some(child)) = (parent, child) {
            let suffix = separator.get(Node(mtr.bytes(h)).prefix_len()..).unwrap_or(&[]).to_vec();
            insert(mtr, h, at, &suffix, &child.to_le_bytes());
        }
        Ok(())
    }

    /// Latches and plans the splits from `h` upwards. Also returns where the topmost separator goes, or `None` if the root is
    /// split.
    fn latch_and_decide(
        &self,
        mtr: &mut MiniTxn<'_>,
        h: PageHandle,
        incoming: Incoming,
        mut preferred: Option<Vec<u8>>,
    ) -> Step<(Vec<PlannedSplit>, Option<ParentInsertion>)> {
        let (mut h, mut incoming) = (h, incoming);
        let mut cuts = Vec::new();
        loop {
            let node = Node(mtr.bytes(h));
            let level = node.level();
            let overfull = Overfull { node, incoming: &incoming };
            let (left, separator) =
                overfull.decide(preferred.take()).ok_or_else(|| unsplittable_error(&incoming))?;
            cuts.push(PlannedSplit { h, incoming, left, separator: separator.clone() });
            if mtr.page(h) == self.root {
                return Ok((cuts, None));
            }
            h = self.find_to_change(mtr, Target::At(&separator), level + 1, true)?;
            let parent = Node(mtr.bytes(h));
            let at = match parent.search(&separator) {
                Err(at) => at,
                Ok(_) => return Err(self.damaged().into()),
            };
            if entry_size(separator.len() - parent.prefix_len(), 8) <= parent.free() {
                return Ok((cuts, Some(ParentInsertion { h, at, separator })));
            }
            incoming = Incoming { at, replaces: false, key: separator, value: vec![0; 8] };
        }
    }

    /// Moves the upper part of a node's entries to the new page `right`.
    fn cut_node(&self, mtr: &mut MiniTxn<'_>, cut: &PlannedSplit, right: PageHandle) {
        let page = mtr.page(right);
        mtr.track_staged(cut.h);
        let copy = *mtr.bytes(cut.h);
        let node = Node(&copy);
        let overfull = Overfull { node, incoming: &cut.incoming };
        let plan = NodeHeaderPlan {
            root: self.root,
            level: node.level(),
            low: &cut.separator,
            high: node.high(),
            right: node.right(),
        };
        let moved = (cut.left..overfull.count()).map(|n| overfull.entry(n));
        build(mtr, right, &plan, moved);
        self.keep_left(mtr, cut, page, node);
    }

    fn keep_left(&self, mtr: &mut MiniTxn<'_>, cut: &PlannedSplit, right: PageId, node: Node<'_>) {
        let Incoming { at, replaces, ref key, ref value } = cut.incoming;
        let stays = at < cut.left;
        if replaces {
            remove(mtr, cut.h, at);
        }
        truncate(mtr, cut.h, cut.left - usize::from(stays));
        set_right(mtr, cut.h, right, &cut.separator);
        if stays {
            insert(mtr, cut.h, at, key.get(node.prefix_len()..).unwrap_or(&[]), value);
        }
    }

    /// Moves the root's content to two new children.
    fn cut_root(&self, mtr: &mut MiniTxn<'_>, cut: &PlannedSplit, left: PageHandle, right: PageHandle) {
        let copy = *mtr.bytes(cut.h);
        let node = Node(&copy);
        let overfull = Overfull { node, incoming: &cut.incoming };
        let (left_page, right_page) = (mtr.page(left), mtr.page(right));
        let separator = &cut.separator[..];
        let mut plan = NodeHeaderPlan {
            root: self.root,
            level: node.level(),
            low: &[],
            high: Some(separator),
            right: Some(right_page),
        };
        build(mtr, left, &plan, (0..cut.left).map(|n| overfull.entry(n)));
        plan = NodeHeaderPlan { low: separator, high: None, right: None, ..plan };
        build(mtr, right, &plan, (cut.left..overfull.count()).map(|n| overfull.entry(n)));
        plan = NodeHeaderPlan { level: node.level() + 1, low: &[], ..plan };
        let children = [(&[][..], left_page.0.to_le_bytes()), (separator, right_page.0.to_le_bytes())];
        let entries = children.iter().map(|(key, value)| {
            let (prefix, suffix) = (&[][..], *key);
            (SplitKey { prefix, suffix }, &value[..])
        });
        build(mtr, cut.h, &plan, entries);
    }
}

/// Returns the error for a node that cannot be split. Only entries of very different sizes in one tree can cause it: see
/// [`super::max_value`].
fn unsplittable_error(incoming: &Incoming) -> StorageError {
    StorageError::ValueTooLarge { len: incoming.value.len(), limit: super::max_value(super::MAX_KEY) }
}
