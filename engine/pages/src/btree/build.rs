//! Writes a whole B+tree node at once.

use sextant_redo::{PAGE_HEADER_SIZE, PAGE_SIZE, Page, PageId};

use super::change::cell_header;
use super::diff::common_prefix;
use super::node::{
    CELL_HEADER_SIZE, ENTRY, ENTRY_COUNT_OFFSET, HEAP_START_OFFSET, HIGH_FENCE_OFFSET, LEVEL_OFFSET,
    LOW_FENCE_OFFSET, Node, PREFIX_LEN_OFFSET, RIGHT_SIBLING_OFFSET, ROOT_PAGE_OFFSET, SLOT_SIZE,
    SLOTS_OFFSET,
};
use crate::mtr::{MiniTxn, PageHandle};
use crate::space::{PAGE_TYPE, page_type};

/// The header fields and fences of a new node.
pub(super) struct NodeHeaderPlan<'a> {
    pub(super) root: PageId,
    pub(super) level: u8,
    pub(super) low: &'a [u8],
    pub(super) high: Option<&'a [u8]>,
    pub(super) right: Option<PageId>,
}

impl NodeHeaderPlan<'_> {
    /// Returns the length of the prefix shared by all keys between the fences.
    pub(super) fn prefix_len(&self) -> usize {
        self.high.map_or(0, |high| common_prefix(self.low, high))
    }

    /// Returns the total length of the fences in bytes.
    pub(super) fn fences(&self) -> usize {
        self.low.len() + self.high.map_or(0, <[u8]>::len)
    }
}

/// A key as a node stores it, split into the node's common prefix and a suffix.
#[derive(Clone, Copy)]
pub(super) struct SplitKey<'a> {
    pub(super) prefix: &'a [u8],
    pub(super) suffix: &'a [u8],
}

impl SplitKey<'_> {
    pub(super) fn len(&self) -> usize {
        self.prefix.len() + self.suffix.len()
    }

    pub(super) fn to_vec(self) -> Vec<u8> {
        [self.prefix, self.suffix].concat()
    }

    /// Appends the key to `out`, without its first `skip` bytes.
    fn append_after(&self, skip: usize, out: &mut Vec<u8>) {
        if skip < self.prefix.len() {
            out.extend_from_slice(&self.prefix[skip..]);
        }
        out.extend_from_slice(self.suffix.get(skip.saturating_sub(self.prefix.len())..).unwrap_or(&[]));
    }
}

/// A key and value for a new node.
pub(super) type Entry<'a> = (SplitKey<'a>, &'a [u8]);

pub(super) fn entries(node: Node<'_>) -> impl Iterator<Item = Entry<'_>> {
    let prefix = node.prefix();
    (0..node.count()).map(move |n| {
        let suffix = node.suffix(n);
        (SplitKey { prefix, suffix }, node.value(n))
    })
}

/// Returns the low fence of a node that starts with `key`, if its left sibling ends with `before`. For leaves, this is the
/// shortest separating key. An inner node's keys are already separators.
pub(super) fn separator(level: u8, before: SplitKey<'_>, key: SplitKey<'_>) -> Vec<u8> {
    let mut key = key.to_vec();
    if level == 0 {
        key.truncate(common_prefix(&before.to_vec(), &key) + 1);
    }
    key
}

/// Returns how many bytes of [`super::node::CAPACITY`] a node with these entries uses.
pub(super) fn size<'a>(plan: &NodeHeaderPlan<'_>, entries: impl Iterator<Item = Entry<'a>>) -> usize {
    let prefix = plan.prefix_len();
    plan.fences() + entries.map(|(key, value)| ENTRY + key.len() - prefix + value.len()).sum::<usize>()
}

/// Stages the page as a node with these entries, which must be sorted and must fit. Only the used bytes are logged, not the free
/// gap.
pub(super) fn build<'a>(
    mtr: &mut MiniTxn<'_>,
    h: PageHandle,
    plan: &NodeHeaderPlan<'_>,
    entries: impl Iterator<Item = Entry<'a>>,
) {
    let prefix = plan.prefix_len();
    // The header is followed by the slots, which hold offsets into `cells` until the heap's start is known.
    let mut front = Vec::with_capacity(SLOTS_OFFSET + SLOT_SIZE * entries.size_hint().0);
    front.resize(SLOTS_OFFSET, 0_u8);
    // The cells are laid out in entry order, starting at the lowest offset.
    let mut cells = mtr.take_scratch();
    for (key, value) in entries {
        front.extend_from_slice(&(cells.len() as u16).to_le_bytes());
        cells.extend_from_slice(&cell_header(key.len() - prefix, value.len()));
        key.append_after(prefix, &mut cells);
        cells.extend_from_slice(value);
    }
    let fences = cells.len();
    cells.extend_from_slice(plan.low);
    cells.extend_from_slice(plan.high.unwrap_or(&[]));
    assert!(
        front.len() + cells.len() <= PAGE_SIZE,
        "the caller has checked that the entries fit in the node"
    );
    let heap = PAGE_SIZE - cells.len();
    let (header, slots) = front.split_at_mut(SLOTS_OFFSET);
    header.copy_from_slice(&head(plan, slots.len() / SLOT_SIZE, heap, heap + fences));
    for slot in slots.as_chunks_mut::<SLOT_SIZE>().0 {
        *slot = (u16::from_le_bytes(*slot) + heap as u16).to_le_bytes();
    }
    mtr.set_image(h, &front[PAGE_HEADER_SIZE..]);
    if !cells.is_empty() {
        mtr.set(h, heap, &cells);
    }
    mtr.return_scratch(cells);
}

/// Returns the image of the root of an empty tree.
pub(crate) fn empty_root(root: PageId) -> Page {
    let plan = NodeHeaderPlan { root, level: 0, low: &[], high: None, right: None };
    let mut page = Page::zero();
    page.0[..SLOTS_OFFSET].copy_from_slice(&head(&plan, 0, PAGE_SIZE, PAGE_SIZE));
    page
}

/// Returns the node header, from the start of the page up to the slots.
fn head(plan: &NodeHeaderPlan<'_>, count: usize, heap: usize, fences: usize) -> [u8; SLOTS_OFFSET] {
    let mut head = [0; SLOTS_OFFSET];
    head[PAGE_TYPE] = page_type::TREE;
    head[LEVEL_OFFSET] = plan.level;
    let mut put = |at: usize, n: usize| head[at..at + 2].copy_from_slice(&(n as u16).to_le_bytes());
    put(ENTRY_COUNT_OFFSET, count);
    put(HEAP_START_OFFSET, heap);
    put(PREFIX_LEN_OFFSET, plan.prefix_len());
    if !plan.low.is_empty() {
        put(LOW_FENCE_OFFSET, fences);
        put(LOW_FENCE_OFFSET + 2, plan.low.len());
    }
    if let Some(high) = plan.high {
        put(HIGH_FENCE_OFFSET, fences + plan.low.len());
        put(HIGH_FENCE_OFFSET + 2, high.len());
    }
    head[RIGHT_SIBLING_OFFSET..RIGHT_SIBLING_OFFSET + 8]
        .copy_from_slice(&plan.right.map_or(0, |p| p.0).to_le_bytes());
    head[ROOT_PAGE_OFFSET..ROOT_PAGE_OFFSET + 8].copy_from_slice(&plan.root.0.to_le_bytes());
    debug_assert_eq!(CELL_HEADER_SIZE, 4);
    head
}
