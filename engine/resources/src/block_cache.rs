//! Reuses the small blocks that a thread has freed, newest first, so that short-lived allocations stay in the processor's cache.
//! mimalloc hands out all other free blocks of a page before a block that was just freed, so most of its blocks are cold.

use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::ptr::{self, null_mut};

/// The alignment of every cached block, which is also the smallest size.
const ALIGN: usize = 16;
const CLASSES: usize = 32;
const LARGEST: usize = class_size(CLASSES - 1);

/// Returns the block size of a class. There are four sizes for each power of two, as in mimalloc, so rounding wastes no more.
const fn class_size(class: usize) -> usize {
    if class < 4 { (class + 1) * ALIGN } else { (5 + class % 4) * (ALIGN << (class / 4 - 1)) }
}

/// Returns the class of the blocks that serve a request, or `None` if they are not cached.
#[inline(always)]
fn class_of(layout: Layout) -> Option<usize> {
    let units = layout.size().wrapping_sub(1) / ALIGN;
    if units >= LARGEST / ALIGN || layout.align() > ALIGN {
        return None;
    }
    let shift = (units | 4).ilog2() as usize - 2;
    Some(4 * shift + (units >> shift))
}

#[inline(always)]
fn class_layout(class: usize) -> Layout {
    // SAFETY: the alignment is a power of two, and the size is small.
    unsafe { Layout::from_size_align_unchecked(class_size(class), ALIGN) }
}

/// The free blocks of one class. Each starts with the address of the next.
struct FreeList {
    head: Cell<*mut u8>,
    /// The number of further blocks that the list accepts.
    room: Cell<usize>,
}

thread_local! {
    static LISTS: [FreeList; CLASSES] =
        const { [const { FreeList { head: Cell::new(null_mut()), room: Cell::new(0) } }; CLASSES] };
}

/// Returns the newest free block of a class, or null.
#[cfg_attr(debug_assertions, inline(never))]
#[cfg_attr(not(debug_assertions), inline)]
fn pop(class: usize) -> *mut u8 {
    LISTS.with(|lists| {
        let list = &lists[class % CLASSES];
        let block = list.head.get();
        if !block.is_null() {
            // SAFETY: the list owns the block, and `push` has written the link.
            list.head.set(unsafe { block.cast::<*mut u8>().read() });
            list.room.set(list.room.get() + 1);
        }
        block
    })
}

/// Keeps a block, or returns false if its list is full.
///
/// # Safety
/// The block has the layout of `class`, and the caller no longer uses it.
#[cfg_attr(debug_assertions, inline(never))]
#[cfg_attr(not(debug_assertions), inline)]
unsafe fn push(class: usize, block: *mut u8) -> bool {
    LISTS.with(|lists| {
        let list = &lists[class % CLASSES];
        let Some(room) = list.room.get().checked_sub(1) else { return false };
        list.room.set(room);
        // SAFETY: every class is large and aligned enough for an address.
        unsafe { block.cast::<*mut u8>().write(list.head.replace(block)) };
        true
    })
}

/// Lets the current thread keep up to about 400 KiB of freed blocks. It must call [`release_cached_blocks`] before it ends.
pub fn cache_freed_blocks() {
    LISTS.with(|lists| {
        for (class, list) in lists.iter().enumerate().filter(|(_, list)| list.head.get().is_null()) {
            list.room.set((2 * LARGEST / class_size(class)).min(32));
        }
    });
}

/// Frees the current thread's cached blocks, and stops caching.
pub fn release_cached_blocks() {
    LISTS.with(|lists| {
        for (class, list) in lists.iter().enumerate() {
            while !list.head.get().is_null() {
                // The global allocator takes this block from the list, and frees it because the list has no room.
                let block = std::hint::black_box(Vec::<u8>::with_capacity(class_size(class)));
                list.room.set(0);
                drop(block);
            }
            list.room.set(0);
        }
    });
}

/// An allocator that puts the cache of each thread that called [`cache_freed_blocks`] in front of another one.
pub struct CachingAllocator<A>(A);

impl<A> CachingAllocator<A> {
    /// Wraps an allocator.
    ///
    /// # Safety
    /// The result must be the only instance, and serve the global allocator, because the threads' caches are global.
    pub const unsafe fn new(inner: A) -> CachingAllocator<A> {
        CachingAllocator(inner)
    }
}

// SAFETY: the inner allocator always sees a small block with the layout of its class, which fits every request of that class.
// The caller of each method meets the requirements of `GlobalAlloc`.
unsafe impl<A: GlobalAlloc> GlobalAlloc for CachingAllocator<A> {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let layout = match class_of(layout) {
            Some(class) => match pop(class) {
                block if block.is_null() => class_layout(class),
                block => return block,
            },
            None => layout,
        };
        // SAFETY: as above.
        unsafe { self.0.alloc(layout) }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: as above.
        unsafe { self.0.alloc_zeroed(class_of(layout).map_or(layout, class_layout)) }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: as above.
        unsafe {
            match class_of(layout) {
                Some(class) if push(class, block) => {}
                Some(class) => self.0.dealloc(block, class_layout(class)),
                None => self.0.dealloc(block, layout),
            }
        }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: as above. The copy fits in both blocks.
        unsafe {
            let resized = Layout::from_size_align_unchecked(size, layout.align());
            match (class_of(layout), class_of(resized)) {
                (None, None) => self.0.realloc(block, layout, size),
                (old, new) if old == new => block,
                _ => {
                    let moved = self.alloc(resized);
                    if !moved.is_null() {
                        ptr::copy_nonoverlapping(block, moved, size.min(layout.size()));
                        self.dealloc(block, layout);
                    }
                    moved
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::alloc::System;

    use super::*;

    const ALLOCATOR: CachingAllocator<System> = CachingAllocator(System);

    fn bytes(size: usize) -> Layout {
        Layout::array::<u8>(size).unwrap()
    }

    #[test]
    fn a_request_gets_the_smallest_class_that_fits() {
        for size in 1..2 * LARGEST {
            assert_eq!(
                class_of(bytes(size)),
                (0..CLASSES).find(|class| class_size(*class) >= size),
                "{size}"
            );
        }
        assert_eq!(class_of(bytes(64).align_to(32).unwrap()), None);
    }

    #[test]
    fn a_limited_number_of_blocks_is_reused_newest_first() {
        cache_freed_blocks();
        // SAFETY: each block is freed once, with its layout.
        unsafe {
            let blocks = [(); 3].map(|()| ALLOCATOR.alloc(bytes(LARGEST)));
            blocks.into_iter().for_each(|block| ALLOCATOR.dealloc(block, bytes(LARGEST)));
            assert_eq!([(); 3].map(|()| pop(CLASSES - 1)), [blocks[1], blocks[0], null_mut()]);
        }
    }

    #[test]
    fn resizing_keeps_the_contents() {
        cache_freed_blocks();
        let sizes = [1, 16, 17, 100, LARGEST, LARGEST + 1, 3 * LARGEST];
        for (old, new) in sizes.into_iter().flat_map(|old| sizes.map(|new| (old, new))) {
            let contents: Vec<u8> = (0..old.min(new)).map(|n| (n + old + new) as u8).collect();
            // SAFETY: the contents fit in both sizes, and the block is freed with its last layout.
            unsafe {
                let block = ALLOCATOR.alloc(bytes(old));
                block.copy_from(contents.as_ptr(), contents.len());
                let block = ALLOCATOR.realloc(block, bytes(old), new);
                assert_eq!(std::slice::from_raw_parts(block, contents.len()), contents);
                ALLOCATOR.dealloc(block, bytes(new));
            }
        }
    }
}
