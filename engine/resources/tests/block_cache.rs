//! The cache of freed blocks, installed as the global allocator.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::hint::black_box;

use sextant_resources::{CachingAllocator, cache_freed_blocks, release_cached_blocks};

thread_local! {
    /// The number of blocks that this thread took from the system, less those that it returned.
    static BLOCKS: Cell<isize> = const { Cell::new(0) };
}

struct Counted;

// SAFETY: each call goes to the system's allocator unchanged.
unsafe impl GlobalAlloc for Counted {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        BLOCKS.set(BLOCKS.get() + 1);
        // SAFETY: as above.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        BLOCKS.set(BLOCKS.get() - 1);
        // SAFETY: as above.
        unsafe { System.dealloc(block, layout) }
    }
}

#[global_allocator]
// SAFETY: this is the only instance, and the global allocator.
static ALLOCATOR: CachingAllocator<Counted> = unsafe { CachingAllocator::new(Counted) };

#[test]
fn releasing_frees_every_cached_block_and_stops_caching() {
    let allocate_and_free = || drop(black_box([1, 16, 100, 100, 5000].map(Vec::<u8>::with_capacity)));
    let before = BLOCKS.get();
    cache_freed_blocks();
    allocate_and_free();
    assert_eq!(BLOCKS.get() - before, 5);
    release_cached_blocks();
    allocate_and_free();
    assert_eq!(BLOCKS.get(), before);
}
