//! The global allocator: mimalloc, with its slower aligned path used only where a plain block might be misaligned. Even a short
//! statement allocates dozens of times.
//!
//! The allocation functions are compiled in the crate that declares the allocator. This crate is separate so
//! that they are fully optimised although the binary's crate is not.

use std::alloc::{GlobalAlloc, Layout};

use mimalloc::MiMalloc;
use sextant_resources::{CachingAllocator, CountingAllocator};

/// mimalloc aligns a block according to its size, up to this many bytes.
const NATURAL: usize = 16;

struct Allocator;

#[global_allocator]
static ALLOCATOR: CountingAllocator<CachingAllocator<Allocator>> =
    // SAFETY: this is the only instance.
    CountingAllocator(unsafe { CachingAllocator::new(Allocator) });

// SAFETY: all blocks come from mimalloc, which frees and resizes plain and aligned blocks alike.
unsafe impl GlobalAlloc for Allocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller meets the requirements of `GlobalAlloc`, which are also mimalloc's.
        unsafe {
            match layout.align() <= NATURAL && layout.size() & (layout.align() - 1) == 0 {
                true => libmimalloc_sys::mi_malloc(layout.size()).cast(),
                false => MiMalloc.alloc(layout),
            }
        }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: as above.
        unsafe { MiMalloc.alloc_zeroed(layout) }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: as above.
        unsafe { MiMalloc.dealloc(block, layout) }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: as above.
        unsafe { MiMalloc.realloc(block, layout, size) }
    }
}

/// Makes mimalloc keep freed memory for three seconds, so that the next statements reuse it without page faults. The engine's
/// memory limit bounds how much it keeps (see [`sextant_resources::set_purge_hook`]).
pub fn retain_freed_memory() {
    /// `mi_option_purge_delay` of `mimalloc.h`, for which the crate has no constant.
    const PURGE_DELAY: libmimalloc_sys::mi_option_t = 15;
    const MILLISECONDS: std::ffi::c_long = 3000;
    extern "C" fn purge_all() {
        collect();
    }
    sextant_resources::set_purge_hook(purge_all);
    // SAFETY: the option exists, and no other thread has started yet.
    unsafe { libmimalloc_sys::mi_option_set(PURGE_DELAY, MILLISECONDS) }
}

/// Returns unused memory to the operating system.
pub fn collect() {
    purge(true);
}

/// Returns the freed memory whose delay has expired. By itself, mimalloc does so only while the process allocates.
pub fn purge_expired() {
    purge(false);
}

fn purge(ignores_delay: bool) {
    // SAFETY: `mi_collect` may be called at any time, on any thread.
    unsafe { libmimalloc_sys::mi_collect(ignores_delay) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_of_every_size_are_aligned_as_asked() {
        for (size, align) in (1..=2100).flat_map(|size| [1, 2, 4, 8, 16, 32, 4096].map(|align| (size, align)))
        {
            let layout = Layout::from_size_align(size, align).expect("a layout");
            // SAFETY: no size is zero, and each block is freed once, with the layout that it was allocated with.
            unsafe {
                let blocks = [(); 3].map(|()| Allocator.alloc(layout));
                assert!(
                    blocks.iter().all(|at| !at.is_null() && at.addr().is_multiple_of(align)),
                    "{layout:?}"
                );
                blocks.into_iter().for_each(|block| Allocator.dealloc(block, layout));
            }
        }
    }
}
