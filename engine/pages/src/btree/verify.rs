//! Validates B+tree nodes read from storage. Each is checked once, when it enters the cache, so that code that changes nodes can
//! assume that sizes add up and nothing extends beyond the page.

use sextant_redo::PAGE_SIZE;

use super::node::{CAPACITY, Node, SLOT_SIZE, SLOTS_OFFSET};
use crate::space::{PAGE_TYPE, page_type};

/// Checks a page that is marked as a tree node, and returns a description of any damage. Other page types always pass.
pub(crate) fn verify(page: &[u8; PAGE_SIZE]) -> Result<(), &'static str> {
    if page[PAGE_TYPE] != page_type::TREE {
        return Ok(());
    }
    let node = Node(page);
    let count = node.count();
    if SLOT_SIZE * count > CAPACITY
        || node.heap() < SLOTS_OFFSET + SLOT_SIZE * count
        || node.heap() > PAGE_SIZE
    {
        return Err("a tree node's slots overlap its cells");
    }
    let inside = |at: usize, len: usize| at >= node.heap() && at + len <= PAGE_SIZE;
    let (low, high) = node.fences();
    for (at, len) in [low, high] {
        if at != 0 && !inside(at, len) {
            return Err("a tree node's fence key lies outside its cell area");
        }
    }
    if node.prefix_len() > low.1 || (high.0 == 0) != node.right().is_none() {
        return Err(
            "a tree node's fence keys are inconsistent with its key prefix or its right sibling link",
        );
    }
    let mut used = low.1 + high.1;
    for n in 0..count {
        let cell = node.cell(n);
        if !inside(cell.header_offset, cell.size_bytes()) || (node.level() > 0 && cell.value_len != 8) {
            return Err("a tree node's cell lies outside its cell area or is not a valid child pointer");
        }
        used += cell.size_bytes();
    }
    if used + node.garbage() != PAGE_SIZE - node.heap() {
        return Err("a tree node's used and free bytes do not add up to the size of its cell area");
    }
    Ok(())
}
