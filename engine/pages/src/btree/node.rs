//! Read-only access to a B+tree node in its page. Leaves and inner nodes have the same format. In an inner node, an entry's value
//! is the page number of the child whose keys start at the entry's key. [`sextant_layout::node`] defines the layout.
//!
//! Reading never fails: in a damaged page, cells that would extend beyond the page are treated as empty.

use std::cmp::Ordering;

pub(crate) use sextant_layout::node::{
    CELL_HEADER_SIZE, Cell, ENTRY_COUNT_OFFSET, GARBAGE_BYTES_OFFSET, HEAP_START_OFFSET, HIGH_FENCE_OFFSET,
    LEVEL_OFFSET, LOW_FENCE_OFFSET, PREFIX_LEN_OFFSET, RIGHT_SIBLING_OFFSET, ROOT_PAGE_OFFSET, SLOT_SIZE,
    SLOTS_OFFSET,
};
use sextant_layout::node::{fence_key, u16_at};
use sextant_redo::{PAGE_SIZE, PageId};

use crate::space::{PAGE_TYPE, page_type};

/// The bytes available in a node for slots, cells and fences.
pub(crate) const CAPACITY: usize = PAGE_SIZE - SLOTS_OFFSET;
/// The bytes that bulk loading leaves free in a node: a tenth, as in PostgreSQL's B-trees. Otherwise later changes would split
/// nearly every node, and each split logs half a page.
pub(crate) const SLACK: usize = CAPACITY / 10;
/// The per-entry overhead in bytes, in addition to the key and value.
pub(crate) const ENTRY: usize = SLOT_SIZE + CELL_HEADER_SIZE;

/// A read-only view of a page as a B+tree node.
#[derive(Clone, Copy)]
pub(crate) struct Node<'a>(pub(crate) &'a [u8; PAGE_SIZE]);

impl<'a> Node<'a> {
    #[inline]
    fn u16_at(&self, at: usize) -> usize {
        u16_at(self.0, at)
    }

    fn u64_at(&self, at: usize) -> u64 {
        let mut raw = [0; 8];
        raw.copy_from_slice(&self.0[at..at + 8]);
        u64::from_le_bytes(raw)
    }

    #[inline]
    fn bytes(&self, at: usize, len: usize) -> &'a [u8] {
        self.0.get(at..at + len).unwrap_or(&[])
    }

    /// Whether this page is a node of the tree rooted at `root`.
    pub(crate) fn is_of(&self, root: PageId) -> bool {
        self.0[PAGE_TYPE] == page_type::TREE && self.u64_at(ROOT_PAGE_OFFSET) == root.0
    }

    pub(crate) fn level(&self) -> u8 {
        self.0[LEVEL_OFFSET]
    }

    #[inline]
    pub(crate) fn count(&self) -> usize {
        self.u16_at(ENTRY_COUNT_OFFSET)
    }

    pub(crate) fn heap(&self) -> usize {
        self.u16_at(HEAP_START_OFFSET)
    }

    pub(crate) fn garbage(&self) -> usize {
        self.u16_at(GARBAGE_BYTES_OFFSET)
    }

    pub(crate) fn prefix_len(&self) -> usize {
        self.u16_at(PREFIX_LEN_OFFSET)
    }

    /// Returns the prefix shared by all keys in the node.
    pub(crate) fn prefix(&self) -> &'a [u8] {
        self.low().get(..self.prefix_len()).unwrap_or(&[])
    }

    pub(crate) fn low(&self) -> &'a [u8] {
        fence_key(self.0, LOW_FENCE_OFFSET).unwrap_or_default()
    }

    pub(crate) fn high(&self) -> Option<&'a [u8]> {
        match self.u16_at(HIGH_FENCE_OFFSET) {
            0 => None,
            _ => Some(fence_key(self.0, HIGH_FENCE_OFFSET).unwrap_or_default()),
        }
    }

    /// Returns the offset and length of the low and high fences. Both are 0 for a missing fence.
    pub(crate) fn fences(&self) -> ((usize, usize), (usize, usize)) {
        let fence = |at: usize| (self.u16_at(at), self.u16_at(at + 2));
        (fence(LOW_FENCE_OFFSET), fence(HIGH_FENCE_OFFSET))
    }

    pub(crate) fn right(&self) -> Option<PageId> {
        match self.u64_at(RIGHT_SIBLING_OFFSET) {
            0 => None,
            page => Some(PageId(page)),
        }
    }

    /// Returns the contiguous free bytes between the slots and the heap.
    pub(crate) fn gap(&self) -> usize {
        self.heap().saturating_sub(SLOTS_OFFSET + SLOT_SIZE * self.count())
    }

    /// Returns the free bytes that the node would have after compaction.
    pub(crate) fn free(&self) -> usize {
        self.gap() + self.garbage()
    }

    /// Returns the bytes available for a new entry before entry `n`. At the end of the tree, where ascending keys are appended,
    /// [`SLACK`] stays reserved.
    pub(crate) fn room_at(&self, n: usize) -> usize {
        let ends_tree = n > 0 && n == self.count() && self.right().is_none();
        self.free().saturating_sub(if ends_tree { SLACK } else { 0 })
    }

    #[inline]
    pub(crate) fn cell(&self, n: usize) -> Cell {
        Cell::locate(self.0, n)
    }

    /// Returns the key of entry `n` without the common prefix.
    #[inline]
    pub(crate) fn suffix(&self, n: usize) -> &'a [u8] {
        let cell = self.cell(n);
        self.bytes(cell.key_offset(), cell.key_len)
    }

    pub(crate) fn value(&self, n: usize) -> &'a [u8] {
        let cell = self.cell(n);
        self.bytes(cell.value_offset(), cell.value_len)
    }

    /// Returns the child page of entry `n` in an inner node, or `None` if the node is damaged.
    pub(crate) fn child(&self, n: usize) -> Option<PageId> {
        let raw = <[u8; 8]>::try_from(self.value(n)).ok()?;
        Some(PageId(u64::from_le_bytes(raw)))
    }

    /// Whether entry `n` exists and has this key.
    pub(crate) fn has_key(&self, n: usize, key: &[u8]) -> bool {
        let prefix = self.prefix();
        let Some((start, rest)) = key.split_at_checked(prefix.len()) else { return false };
        n < self.count() && compare_keys(rest, self.suffix(n)).is_eq() && compare_keys(start, prefix).is_eq()
    }

    /// Returns the position of the entry with this key, or the insertion point as `Err`.
    pub(crate) fn search(&self, key: &[u8]) -> Result<usize, usize> {
        let prefix = self.prefix_len();
        // Every key between the fences starts with the prefix. Other keys occur only with a damaged page or next to the high
        // fence.
        let suffix = match key.get(..prefix).map(|start| compare_keys(start, self.prefix())) {
            Some(Ordering::Equal) => &key[prefix..],
            Some(Ordering::Greater) => return Err(self.count()),
            Some(Ordering::Less) => return Err(0),
            None if key > self.prefix() => return Err(self.count()),
            None => return Err(0),
        };
        if let Some(n) = self.dense_position(key)
            && compare_keys(self.suffix(n), suffix).is_eq()
        {
            return Ok(n);
        }
        let (from, to) = self.bracket(suffix);
        self.search_between(suffix, from, to)
    }

    /// Returns the position that an eight-byte key has if the node holds every number from its low fence on.
    /// Most leaves of tables do, and their searches then read a single cell.
    #[inline]
    fn dense_position(&self, key: &[u8]) -> Option<usize> {
        let distance = u64::from_be_bytes(key.try_into().ok()?).checked_sub(window(self.low(), 0))?;
        usize::try_from(distance).ok().filter(|n| *n < self.count())
    }

    /// Binary-searches the entries `from..to`, given that earlier entries are smaller and later ones are greater.
    fn search_between(&self, suffix: &[u8], mut from: usize, mut to: usize) -> Result<usize, usize> {
        while from < to {
            let middle = (from + to) / 2;
            match compare_keys(self.suffix(middle), suffix) {
                Ordering::Less => from = middle + 1,
                Ordering::Greater => to = middle,
                Ordering::Equal => return Ok(middle),
            }
        }
        Err(from)
    }

    /// Returns a small range of positions that must contain the key. Each probe is likely a CPU cache miss and keys are often
    /// evenly spaced numbers, so the position is interpolated from the first and last key and the range is then widened.
    fn bracket(&self, suffix: &[u8]) -> (usize, usize) {
        let count = self.count();
        if count < 8 {
            return (0, count);
        }
        let (first, last) = (self.suffix(0), self.suffix(count - 1));
        if compare_keys(suffix, last).is_gt() {
            return (count, count);
        }
        if compare_keys(suffix, first).is_le() {
            return (0, 1);
        }
        let skip = first.iter().zip(last).take_while(|(a, b)| a == b).count();
        let (low, high, wanted) = (window(first, skip), window(last, skip), window(suffix, skip));
        // The position is only a first guess, so rounding errors and comparing only eight key bytes do no
        // harm.
        let share = wanted.saturating_sub(low) as f64 / high.saturating_sub(low) as f64;
        let guess = ((share * (count - 1) as f64) as usize).min(count - 1);
        self.widen(suffix, guess)
    }

    /// Searches outwards from `guess` in doubling steps until the range encloses the key.
    fn widen(&self, suffix: &[u8], guess: usize) -> (usize, usize) {
        let (count, mut step) = (self.count(), 1);
        match compare_keys(self.suffix(guess), suffix) {
            Ordering::Equal => (guess, guess + 1),
            Ordering::Less => {
                let mut from = guess + 1;
                while from + step <= count {
                    if compare_keys(self.suffix(from + step - 1), suffix).is_ge() {
                        return (from, from + step);
                    }
                    from += step;
                    step *= 2;
                }
                (from, count)
            }
            Ordering::Greater => {
                let mut to = guess;
                while step <= to {
                    if compare_keys(self.suffix(to - step), suffix).is_le() {
                        return (to - step, to);
                    }
                    to -= step;
                    step *= 2;
                }
                (0, to)
            }
        }
    }
}

/// Compares keys bytewise. Most differ within their first eight bytes, for which a call of `memcmp` costs more than the comparison.
#[inline]
pub(super) fn compare_keys(a: &[u8], b: &[u8]) -> Ordering {
    match (a.split_first_chunk(), b.split_first_chunk()) {
        (Some((x, a)), Some((y, b))) => u64::from_be_bytes(*x)
            .cmp(&u64::from_be_bytes(*y))
            .then_with(|| if a.is_empty() || b.is_empty() { a.len().cmp(&b.len()) } else { a.cmp(b) }),
        _ => a.iter().cmp(b),
    }
}

/// Returns eight bytes of a key, starting at `skip`, as a big-endian number padded with zeros.
pub(super) fn window(key: &[u8], skip: usize) -> u64 {
    let rest = key.get(skip..).unwrap_or(&[]);
    match rest.first_chunk() {
        Some(raw) => u64::from_be_bytes(*raw),
        None => rest.iter().enumerate().map(|(n, byte)| u64::from(*byte) << (56 - 8 * n)).sum(),
    }
}
