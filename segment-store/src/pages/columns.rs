//! A reversible rearrangement of B-tree pages that makes them compress better and faster.
//!
//! The cells of a page begin alike: lengths, key, version header and fixed-size columns. These *heads* are
//! stored by byte position, each byte as the difference from the previous cell's, and positions that never
//! differ are left out. The rest of the page follows unchanged, including its unused bytes.
//! `docs/formats/page-store.md` has the layout.

use sextant_layout::node::{
    CELL_HEADER_SIZE, Cell, ENTRY_COUNT_OFFSET, PAGE_TYPE_BTREE, PAGE_TYPE_OFFSET, SLOT_SIZE, SLOTS_OFFSET,
    u16_at,
};
use sextant_redo::PAGE_SIZE;
use sextant_redo::codec::Reader;

/// An upper bound on the length of a rearranged page.
pub(super) const BYTES_MAX: usize = PAGE_SIZE + 2 + 2 * WIDTH_MAX;
const WIDTH_MAX: usize = u8::MAX as usize;
/// A page with fewer cells gains nothing.
const CELLS_MIN: usize = 4;
/// The number of pairs of neighbouring cells from which the width of the heads is chosen.
const SAMPLES: usize = 16;
/// A rest of a cell up to this length is too short for the compressor to match, so it joins the head.
const REST_MIN: usize = 8;

/// Rearranges a page. Returns `None` unless it is a well-formed B-tree node with several cells.
pub(super) fn split(page: &[u8; PAGE_SIZE]) -> Option<Vec<u8>> {
    let count = u16_at(page, ENTRY_COUNT_OFFSET);
    if page[PAGE_TYPE_OFFSET] != PAGE_TYPE_BTREE || !(CELLS_MIN..PAGE_SIZE / SLOT_SIZE).contains(&count) {
        return None;
    }
    let (mut cells, mut starts) = (Vec::with_capacity(count), Vec::with_capacity(count));
    let (mut gaps, mut before) = (Vec::with_capacity(count), PAGE_SIZE);
    for cell in (0..count).map(|n| Cell::locate(page, n)) {
        let (start, end) = (cell.header_offset, cell.header_offset + cell.size_bytes());
        cells.push(page.get(start..end)?);
        starts.push(start);
        gaps.push((before.wrapping_sub(end) as u16).to_le_bytes());
        before = start;
    }
    let width = head_width(&cells);
    let first = &cells[0][..width];
    let mut differs = [0u8; WIDTH_MAX];
    for cell in &cells {
        for ((bits, one), other) in differs.iter_mut().zip(first).zip(*cell) {
            *bits |= one ^ other;
        }
    }
    let varying: Vec<usize> = (0..width).filter(|at| differs[*at] != 0).collect();
    let mut out = Vec::with_capacity(BYTES_MAX);
    out.extend_from_slice(&page[..SLOTS_OFFSET]);
    out.extend([width as u8, varying.len() as u8]);
    out.extend_from_slice(first);
    out.extend(varying.iter().scan(0, |last, at| Some((at - std::mem::replace(last, *at)) as u8)));
    out.extend(gaps.iter().map(|gap| gap[0]));
    out.extend(gaps.iter().map(|gap| gap[1]));
    for at in varying {
        out.extend(cells.windows(2).map(|two| two[1][at].wrapping_sub(two[0][at])));
    }
    for (from, to) in outside_heads(starts, width) {
        out.extend_from_slice(page.get(from..to)?);
    }
    Some(out)
}

/// Chooses where the heads end: where neighbouring cells stop agreeing, which is usually where text begins.
fn head_width(cells: &[&[u8]]) -> usize {
    let shortest = cells.iter().fold(WIDTH_MAX, |shortest, cell| shortest.min(cell.len()));
    // A position scores above zero if more than two in five pairs agree on it.
    let mut scores = [0i8; WIDTH_MAX];
    for two in cells.windows(2).step_by(cells.len().div_ceil(SAMPLES)) {
        for ((score, one), other) in scores[..shortest].iter_mut().zip(two[0]).zip(two[1]) {
            *score += if one == other { 3 } else { -2 };
        }
    }
    let (mut sum, mut best) = (0, (0, CELL_HEADER_SIZE));
    for (at, score) in scores[..shortest].iter().enumerate().skip(CELL_HEADER_SIZE) {
        sum += i32::from(*score);
        best = best.max((sum, at + 1));
    }
    if shortest - best.1 <= REST_MIN { shortest } else { best.1 }
}

/// Iterates over the ranges after the slot array that no head covers. Overlapping heads give a reversed range.
fn outside_heads(mut starts: Vec<usize>, width: usize) -> impl Iterator<Item = (usize, usize)> {
    let mut from = SLOTS_OFFSET + SLOT_SIZE * starts.len();
    starts.sort_unstable();
    let ranges =
        starts.into_iter().chain([PAGE_SIZE]).map(move |to| (std::mem::replace(&mut from, to + width), to));
    ranges.filter(|(from, to)| from != to)
}

/// Reverses [`split`], overwriting all of `page`. Returns `None` if the bytes are malformed.
pub(super) fn join(bytes: &[u8], page: &mut [u8; PAGE_SIZE]) -> Option<()> {
    let mut reader = Reader::new(bytes);
    let mut take = |len: usize| reader.bytes(len).ok();
    page[..SLOTS_OFFSET].copy_from_slice(take(SLOTS_OFFSET)?);
    let count = u16_at(page, ENTRY_COUNT_OFFSET);
    let (width, varying) = take(2).map(|two| (usize::from(two[0]), usize::from(two[1])))?;
    if count < CELLS_MIN || width < CELL_HEADER_SIZE || SLOTS_OFFSET + count * (SLOT_SIZE + width) > PAGE_SIZE
    {
        return None;
    }
    let mut heads = take(width)?.repeat(count);
    let (steps, low, high) = (take(varying)?, take(count)?, take(count)?);
    let mut at = 0usize;
    for step in steps {
        at += usize::from(*step);
        let mut byte = *heads[..width].get(at)?;
        for (head, difference) in heads[width..].chunks_exact_mut(width).zip(take(count - 1)?) {
            byte = byte.wrapping_add(*difference);
            head[at] = byte;
        }
    }
    let (mut starts, mut start) = (Vec::with_capacity(count), PAGE_SIZE as u16);
    for (n, head) in heads.chunks_exact(width).enumerate() {
        let size = CELL_HEADER_SIZE + u16_at(head, 0) + u16_at(head, 2);
        start = start.wrapping_sub(u16::from_le_bytes([low[n], high[n]])).wrapping_sub(size as u16);
        page[SLOTS_OFFSET + SLOT_SIZE * n..][..SLOT_SIZE].copy_from_slice(&start.to_le_bytes());
        let from = usize::from(start);
        page.get_mut(from..from + width)?.copy_from_slice(head);
        starts.push(from);
    }
    for (from, to) in outside_heads(starts, width) {
        page.get_mut(from..to)?.copy_from_slice(take(to - from)?);
    }
    reader.finish().ok()
}

#[cfg(test)]
pub(super) mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    /// Returns a leaf with ascending keys and the given values.
    pub(in crate::pages) fn leaf(values: &[Vec<u8>]) -> [u8; PAGE_SIZE] {
        let (mut page, mut start) = ([0; PAGE_SIZE], PAGE_SIZE);
        page[PAGE_TYPE_OFFSET] = PAGE_TYPE_BTREE;
        page[ENTRY_COUNT_OFFSET..][..2].copy_from_slice(&(values.len() as u16).to_le_bytes());
        for (n, value) in values.iter().enumerate() {
            let cell =
                [&[2, 0, value.len() as u8, 0][..], &(n as u16).to_be_bytes()[..], &value[..]].concat();
            start -= cell.len();
            page[start..][..cell.len()].copy_from_slice(&cell);
            page[SLOTS_OFFSET + SLOT_SIZE * n..][..2].copy_from_slice(&(start as u16).to_le_bytes());
        }
        page
    }

    proptest! {
        #[test]
        fn every_page_that_is_split_joins_to_the_same_bytes(
            values in vec(vec(0u8..2, 10..60), 4..60),
            damage in vec((prop_oneof![0usize..200, 0..PAGE_SIZE], any::<u8>()), 0..4),
        ) {
            let mut page = leaf(&values);
            page[SLOTS_OFFSET..][..3 * SLOT_SIZE].rotate_left(SLOT_SIZE);
            prop_assert!(split(&page).is_some());
            damage.iter().for_each(|(at, byte)| page[*at] = *byte);
            if let Some(mut bytes) = split(&page) {
                let mut joined = [0xee; PAGE_SIZE];
                prop_assert!(bytes.len() <= BYTES_MAX && join(&bytes, &mut joined).is_some() && joined == page);
                // Malformed bytes must not cause a panic.
                damage.iter().for_each(|(at, byte)| bytes[at % 200] = !byte);
                let _ = join(&bytes, &mut joined);
            }
        }
    }
}
