//! The bound on freed memory. The engine's limit and the hook are global, so this test has a process of its own.

use std::alloc::System;
use std::hint::black_box;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use sextant_resources::{CountingAllocator, set_engine_limit, set_purge_hook};

#[global_allocator]
static ALLOCATOR: CountingAllocator<System> = CountingAllocator(System);

static PURGES: AtomicUsize = AtomicUsize::new(0);

extern "C" fn count_purge() {
    PURGES.fetch_add(1, Relaxed);
}

fn allocate(mib: usize) -> Vec<u8> {
    black_box(Vec::with_capacity(mib << 20))
}

#[test]
fn the_heap_grows_only_after_a_purge_once_an_eighth_of_the_limit_was_freed() {
    set_engine_limit(80 << 20);
    set_purge_hook(count_purge);
    drop(allocate(8));
    drop(allocate(8));
    assert_eq!(PURGES.load(Relaxed), 0, "freeing alone needs no purge");
    let mut block = allocate(16);
    assert_eq!(PURGES.load(Relaxed), 1);

    let address = block.as_ptr().addr();
    block.reserve_exact(64 << 20);
    let has_moved = black_box(&block).as_ptr().addr() != address;
    drop(allocate(1));
    assert_eq!(PURGES.load(Relaxed), 1 + usize::from(has_moved), "a block that moves frees its old place");
}
