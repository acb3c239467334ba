//! Modifies a single node with patches that are no larger than the change.
//!
//! Every function reads the page through [`MiniTxn::bytes`] and stages its patches. A function whose steps build on each other
//! first calls [`MiniTxn::track_staged`], so that it reads its own staged changes.

use super::diff::{stage_bytes, stage_value};
use super::node::{
    CELL_HEADER_SIZE, Cell, ENTRY, ENTRY_COUNT_OFFSET, HIGH_FENCE_OFFSET, LOW_FENCE_OFFSET, Node,
    RIGHT_SIBLING_OFFSET, SLOT_SIZE, SLOTS_OFFSET,
};
use crate::mtr::{MiniTxn, PageHandle};
use sextant_redo::{PAGE_SIZE, PageId};

/// The approximate number of log bytes needed to insert one group of adjacent slots by moving the slots after it.
const GROUP_COST: usize = 12;

fn u16_bytes(n: usize) -> [u8; 2] {
    debug_assert!(n <= PAGE_SIZE);
    (n as u16).to_le_bytes()
}

fn slot_at(n: usize) -> usize {
    SLOTS_OFFSET + SLOT_SIZE * n
}

/// Encodes the lengths that precede a cell's key and value.
pub(super) fn cell_header(suffix: usize, value: usize) -> [u8; CELL_HEADER_SIZE] {
    let ([a, b], [c, d]) = (u16_bytes(suffix), u16_bytes(value));
    [a, b, c, d]
}

fn put_cell(out: &mut Vec<u8>, suffix: &[u8], value: &[u8]) {
    out.extend_from_slice(&cell_header(suffix.len(), value.len()));
    out.extend_from_slice(suffix);
    out.extend_from_slice(value);
}

/// Stages the node's entry count, heap offset and garbage size, where they changed.
fn set_counts(mtr: &mut MiniTxn<'_>, h: PageHandle, count: usize, heap: usize, garbage: usize) {
    let mut new = [0; 6];
    for (slot, n) in new.chunks_exact_mut(2).zip([count, heap, garbage]) {
        slot.copy_from_slice(&u16_bytes(n));
    }
    stage_bytes(mtr, h, ENTRY_COUNT_OFFSET, &new);
}

/// Inserts an entry before entry `n`. [`Node::free`] must be at least the entry's size.
pub(super) fn insert(mtr: &mut MiniTxn<'_>, h: PageHandle, n: usize, suffix: &[u8], value: &[u8]) {
    insert_all(mtr, h, n, std::iter::once((suffix, value)));
}

/// Inserts several sorted entries before entry `n`, with one patch for all cells and one for all slots. They must all fit in the
/// node.
pub(super) fn insert_all<'e>(
    mtr: &mut MiniTxn<'_>,
    h: PageHandle,
    n: usize,
    entries: impl Iterator<Item = (&'e [u8], &'e [u8])> + Clone,
) {
    let (mut added, mut cells) = (0, 0);
    for (suffix, value) in entries.clone() {
        added += 1;
        cells += CELL_HEADER_SIZE + suffix.len() + value.len();
    }
    if Node(mtr.bytes(h)).gap() < cells + SLOT_SIZE * added {
        compact(mtr, h);
    }
    let node = Node(mtr.bytes(h));
    let (count, garbage, heap) = (node.count(), node.garbage(), node.heap() - cells);
    // The buffer holds the slots, followed by the cells.
    let (mut bytes, slots) = (mtr.take_scratch(), SLOT_SIZE * added);
    bytes.resize(slots, 0);
    for (at, (suffix, value)) in entries.enumerate() {
        let offset = u16_bytes(heap + bytes.len() - slots);
        bytes[SLOT_SIZE * at..SLOT_SIZE * (at + 1)].copy_from_slice(&offset);
        put_cell(&mut bytes, suffix, value);
    }
    mtr.set(h, heap, &bytes[slots..]);
    if n < count {
        mtr.copy_within(h, slot_at(n), slot_at(n + added), SLOT_SIZE * (count - n));
    }
    mtr.set(h, slot_at(n), &bytes[..slots]);
    mtr.return_scratch(bytes);
    set_counts(mtr, h, count + added, heap, garbage);
}

/// Inserts sorted entries, each before its given position. One patch covers all cells. The slots are moved in groups, or rewritten
/// if that logs less. All entries must fit in the node.
pub(super) fn insert_at<'e>(
    mtr: &mut MiniTxn<'_>,
    h: PageHandle,
    entries: impl Iterator<Item = (usize, (&'e [u8], &'e [u8]))> + Clone,
) {
    let cells: usize =
        entries.clone().map(|(_, (suffix, value))| CELL_HEADER_SIZE + suffix.len() + value.len()).sum();
    let added = entries.clone().count();
    if Node(mtr.bytes(h)).gap() < cells + SLOT_SIZE * added {
        compact(mtr, h);
    }
    let node = Node(mtr.bytes(h));
    let (count, garbage, heap) = (node.count(), node.garbage(), node.heap() - cells);
    let mut bytes = mtr.take_scratch();
    let (mut places, mut slots) = (Vec::with_capacity(added), Vec::with_capacity(SLOT_SIZE * added));
    for (at, (suffix, value)) in entries {
        places.push(at);
        slots.extend_from_slice(&u16_bytes(heap + bytes.len()));
        put_cell(&mut bytes, suffix, value);
    }
    mtr.set(h, heap, &bytes);
    mtr.return_scratch(bytes);
    // Groups of adjacent new entries: the position before which each group goes, and its slots.
    let (mut groups, mut rest) = (Vec::<(usize, &[u8])>::with_capacity(added), &slots[..]);
    for group in places.chunk_by(|a, b| a == b) {
        let (own, later) = rest.split_at(SLOT_SIZE * group.len());
        groups.push((group[0], own));
        rest = later;
    }
    let first = groups.first().map_or(count, |(at, _)| *at);
    if GROUP_COST * groups.len() < SLOT_SIZE * (count - first) {
        move_slots(mtr, h, &groups, (count, added));
    } else {
        write_slots(mtr, h, &groups, (first, count));
    }
    set_counts(mtr, h, count + added, heap, garbage);
}

/// Inserts the new slots group by group, starting at the end, so that no slot is overwritten before it is moved.
fn move_slots(
    mtr: &mut MiniTxn<'_>,
    h: PageHandle,
    groups: &[(usize, &[u8])],
    (count, added): (usize, usize),
) {
    let (mut end, mut shift) = (count, added);
    for (at, slots) in groups.iter().rev() {
        if *at < end {
            mtr.copy_within(h, slot_at(*at), slot_at(at + shift), SLOT_SIZE * (end - at));
        }
        shift -= slots.len() / SLOT_SIZE;
        mtr.set(h, slot_at(at + shift), slots);
        end = *at;
    }
}

/// Rewrites all slots from the first new one on.
fn write_slots(
    mtr: &mut MiniTxn<'_>,
    h: PageHandle,
    groups: &[(usize, &[u8])],
    (first, count): (usize, usize),
) {
    let page = mtr.bytes(h);
    let (mut all, mut from) = (Vec::with_capacity(SLOT_SIZE * (count - first + groups.len())), first);
    for (at, slots) in groups {
        all.extend_from_slice(&page[slot_at(from)..slot_at(*at)]);
        all.extend_from_slice(slots);
        from = *at;
    }
    all.extend_from_slice(&page[slot_at(from)..slot_at(count)]);
    mtr.set(h, slot_at(first), &all);
}

/// Removes entry `n`.
pub(super) fn remove(mtr: &mut MiniTxn<'_>, h: PageHandle, n: usize) {
    remove_all(mtr, h, &[n]);
}

/// Removes the entries at these ascending positions.
pub(super) fn remove_all(mtr: &mut MiniTxn<'_>, h: PageHandle, positions: &[usize]) {
    let node = Node(mtr.bytes(h));
    let removed: usize = positions.iter().map(|n| node.cell(*n).size_bytes()).sum();
    let (count, heap, garbage) = (node.count(), node.heap(), node.garbage() + removed);
    for (earlier, n) in positions.iter().enumerate() {
        let kept = positions.get(earlier + 1).unwrap_or(&count) - n - 1;
        if kept > 0 {
            mtr.copy_within(h, slot_at(n + 1), slot_at(n - earlier), SLOT_SIZE * kept);
        }
    }
    set_counts(mtr, h, count - positions.len(), heap, garbage);
}

/// Replaces the value of entry `n`. Returns false and stages nothing if the new value does not fit.
pub(super) fn replace(mtr: &mut MiniTxn<'_>, h: PageHandle, n: usize, value: &[u8]) -> bool {
    let node = Node(mtr.bytes(h));
    let old = node.cell(n);
    if value.len() <= old.value_len {
        replace_in_place(mtr, h, old, value);
        return true;
    }
    let new = CELL_HEADER_SIZE + old.key_len + value.len();
    if node.gap() >= new {
        replace_elsewhere(mtr, h, n, old, value);
        return true;
    }
    if node.free() + old.size_bytes() < new {
        return false;
    }
    let mut suffix = Vec::with_capacity(old.key_len);
    suffix.extend_from_slice(node.suffix(n));
    mtr.track_staged(h);
    remove(mtr, h, n);
    insert(mtr, h, n, &suffix, value);
    true
}

fn replace_in_place(mtr: &mut MiniTxn<'_>, h: PageHandle, old: Cell, value: &[u8]) {
    stage_value(mtr, h, old.value_offset(), old.value_offset(), old.value_len, value);
    if value.len() < old.value_len {
        let node = Node(mtr.bytes(h));
        let (count, heap, garbage) = (node.count(), node.heap(), node.garbage());
        mtr.set(h, old.header_offset + 2, &u16_bytes(value.len()));
        set_counts(mtr, h, count, heap, garbage + old.value_len - value.len());
    }
}

/// Writes a new cell for the entry below the heap, copying the unchanged bytes from the old cell.
fn replace_elsewhere(mtr: &mut MiniTxn<'_>, h: PageHandle, n: usize, old: Cell, value: &[u8]) {
    let node = Node(mtr.bytes(h));
    let (count, garbage) = (node.count(), node.garbage());
    let new = Cell {
        header_offset: node.heap() - (CELL_HEADER_SIZE + old.key_len + value.len()),
        value_len: value.len(),
        ..old
    };
    mtr.copy_within(h, old.header_offset, new.header_offset, CELL_HEADER_SIZE + old.key_len);
    stage_value(mtr, h, new.value_offset(), old.value_offset(), old.value_len, value);
    mtr.set(h, new.header_offset + 2, &u16_bytes(value.len()));
    mtr.set(h, slot_at(n), &u16_bytes(new.header_offset));
    set_counts(mtr, h, count, new.header_offset, garbage + old.size_bytes());
}

/// Replaces the values of distinct entries by longer ones. [`Node::free`] must be at least the sum of their growth.
pub(super) fn grow_all(mtr: &mut MiniTxn<'_>, h: PageHandle, values: &[(usize, &[u8])]) {
    let node = Node(mtr.bytes(h));
    let sizes: usize =
        values.iter().map(|(n, new)| CELL_HEADER_SIZE + node.cell(*n).key_len + new.len()).sum();
    let growth: usize = values.iter().map(|(n, new)| new.len() - node.cell(*n).value_len).sum();
    let gap = node.gap();
    if sizes <= gap {
        for (n, new) in values {
            mtr.make_staged_visible(h);
            let old = Node(mtr.bytes(h)).cell(*n);
            replace_elsewhere(mtr, h, *n, old, new);
        }
        return;
    }
    if growth > gap {
        compact(mtr, h);
    }
    grow_in_place(mtr, h, values, growth);
}

/// Makes room after each of the entries by moving the heap below it, and writes the new values. The gap must hold their `growth`.
fn grow_in_place(mtr: &mut MiniTxn<'_>, h: PageHandle, values: &[(usize, &[u8])], growth: usize) {
    mtr.track_staged(h);
    let node = Node(mtr.bytes(h));
    let (count, heap, garbage) = (node.count(), node.heap(), node.garbage());
    let mut cells: Vec<(Cell, &[u8])> = values.iter().map(|(n, new)| (node.cell(*n), *new)).collect();
    cells.sort_unstable_by_key(|(cell, _)| cell.header_offset);
    let mut slots = node.0[slot_at(0)..slot_at(count)].to_vec();
    let (low, high) = node.fences();
    // The end of each range of the old heap, and the distance by which that range moves down.
    let mut moves = Vec::with_capacity(cells.len());
    let (mut from, mut distance) = (heap, growth);
    for (cell, new) in cells {
        let (end, at) = (cell.header_offset + cell.size_bytes(), cell.value_offset() - distance);
        mtr.copy_within(h, from, from - distance, end - from);
        mtr.set(h, cell.header_offset - distance + 2, &u16_bytes(new.len()));
        stage_value(mtr, h, at, at, cell.value_len, new);
        moves.push((end, distance));
        (from, distance) = (end, distance - (new.len() - cell.value_len));
    }
    let moved = |offset: usize| {
        let range = moves.get(moves.partition_point(|(end, _)| *end <= offset));
        u16_bytes(offset - range.map_or(0, |(_, distance)| *distance))
    };
    for slot in slots.chunks_exact_mut(SLOT_SIZE) {
        let offset = moved(usize::from(u16::from_le_bytes([slot[0], slot[1]])));
        slot[..2].copy_from_slice(&offset);
    }
    stage_bytes(mtr, h, slot_at(0), &slots);
    for (field, (offset, _)) in [(LOW_FENCE_OFFSET, low), (HIGH_FENCE_OFFSET, high)] {
        if offset != 0 {
            stage_bytes(mtr, h, field, &moved(offset));
        }
    }
    set_counts(mtr, h, count, heap - growth, garbage);
}

/// Moves all cells and fences to the end of the page, so that the free space is contiguous. It logs a few bytes for each run of
/// cells that moves together, instead of a page image.
pub(super) fn compact(mtr: &mut MiniTxn<'_>, h: PageHandle) {
    mtr.track_staged(h);
    let node = Node(mtr.bytes(h));
    let count = node.count();
    // Each piece is (offset, length, index). The index is the entry's, `count` for the low fence, or `count + 1` for the high
    // fence.
    let mut pieces: Vec<(usize, usize, usize)> = Vec::with_capacity(count + 2);
    pieces.extend((0..count).map(|n| (node.cell(n).header_offset, node.cell(n).size_bytes(), n)));
    let (low, high) = node.fences();
    pieces.extend((low.0 != 0).then_some((low.0, low.1, count)));
    pieces.extend((high.0 != 0).then_some((high.0, high.1, count + 1)));
    pieces.sort_unstable_by(|a, b| b.cmp(a));
    let mut slots = node.0[slot_at(0)..slot_at(count)].to_vec();
    let mut fences = [
        node.0[LOW_FENCE_OFFSET],
        node.0[LOW_FENCE_OFFSET + 1],
        node.0[HIGH_FENCE_OFFSET],
        node.0[HIGH_FENCE_OFFSET + 1],
    ];
    let mut to = PAGE_SIZE;
    // The current run of adjacent pieces that move by the same distance: its offset, its length and the distance.
    let mut run = (PAGE_SIZE, 0, 0);
    for (at, len, index) in pieces {
        to -= len;
        if run.2 == to - at && run.0 == at + len {
            run = (at, run.1 + len, run.2);
        } else {
            move_run(mtr, h, run);
            run = (at, len, to - at);
        }
        let place = match index.checked_sub(count) {
            None => &mut slots[SLOT_SIZE * index..SLOT_SIZE * index + 2],
            Some(fence) => &mut fences[2 * fence..2 * fence + 2],
        };
        place.copy_from_slice(&u16_bytes(to));
    }
    move_run(mtr, h, run);
    stage_bytes(mtr, h, slot_at(0), &slots);
    stage_bytes(mtr, h, LOW_FENCE_OFFSET, &fences[..2]);
    stage_bytes(mtr, h, HIGH_FENCE_OFFSET, &fences[2..]);
    set_counts(mtr, h, count, to, 0);
}

fn move_run(mtr: &mut MiniTxn<'_>, h: PageHandle, (at, len, distance): (usize, usize, usize)) {
    if len > 0 && distance > 0 {
        mtr.copy_within(h, at, at + distance, len);
    }
}

/// Removes all but the first `keep` entries.
pub(super) fn truncate(mtr: &mut MiniTxn<'_>, h: PageHandle, keep: usize) {
    let node = Node(mtr.bytes(h));
    let dropped: usize = (keep..node.count()).map(|n| node.cell(n).size_bytes()).sum();
    let (heap, garbage) = (node.heap(), node.garbage());
    set_counts(mtr, h, keep, heap, garbage + dropped);
}

/// Sets the right sibling and the high fence. The new fence must fit once the old one is removed.
pub(super) fn set_right(mtr: &mut MiniTxn<'_>, h: PageHandle, right: PageId, high: &[u8]) {
    mtr.track_staged(h);
    let node = Node(mtr.bytes(h));
    let (count, heap) = (node.count(), node.heap());
    let garbage = node.garbage() + node.high().map_or(0, <[u8]>::len);
    stage_bytes(mtr, h, RIGHT_SIBLING_OFFSET, &right.0.to_le_bytes());
    // Clear the fence first, so that a compaction drops the old one.
    stage_bytes(mtr, h, HIGH_FENCE_OFFSET, &[0; 4]);
    set_counts(mtr, h, count, heap, garbage);
    if Node(mtr.bytes(h)).gap() < high.len() {
        compact(mtr, h);
    }
    let node = Node(mtr.bytes(h));
    let (garbage, at) = (node.garbage(), node.heap() - high.len());
    mtr.set(h, at, high);
    let mut fence = [0; 4];
    fence[..2].copy_from_slice(&u16_bytes(at));
    fence[2..].copy_from_slice(&u16_bytes(high.len()));
    stage_bytes(mtr, h, HIGH_FENCE_OFFSET, &fence);
    set_counts(mtr, h, count, at, garbage);
}

/// Returns the bytes that an entry occupies in a node.
pub(super) fn entry_size(suffix: usize, value: usize) -> usize {
    ENTRY + suffix + value
}
