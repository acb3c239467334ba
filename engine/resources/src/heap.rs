//! Counts the bytes that the process has allocated. Each thread counts for itself, and publishes its count in steps.

use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::sync::atomic::AtomicIsize;
use std::sync::atomic::Ordering::Relaxed;

use crate::retention;

/// A thread publishes its count when it has changed by this many bytes.
const PUBLISH_BYTES: isize = 64 << 10;

static HEAP: AtomicIsize = AtomicIsize::new(0);

thread_local! {
    /// The bytes that this thread has allocated minus those that it has freed, since it last published them.
    static PENDING: Cell<isize> = const { Cell::new(0) };
    /// The sum of all that this thread has published.
    static PUBLISHED: Cell<isize> = const { Cell::new(0) };
}

/// Returns the bytes that the process has allocated. It is 0 unless [`CountingAllocator`] is the global allocator.
#[must_use]
pub fn heap_bytes() -> usize {
    HEAP.load(Relaxed).max(0).unsigned_abs()
}

/// Returns the bytes that the current thread has allocated, less those that it has freed.
#[must_use]
pub fn thread_heap_bytes() -> isize {
    PUBLISHED.get().wrapping_add(PENDING.get())
}

/// Publishes the current thread's count. A thread calls this before it ends.
pub fn flush_thread() {
    let pending = PENDING.replace(0);
    PUBLISHED.set(PUBLISHED.get().wrapping_add(pending));
    HEAP.fetch_add(pending, Relaxed);
    crate::checkpoint::count_allocation(pending.max(0).unsigned_abs());
    match pending < 0 {
        true => retention::record_freed(pending.unsigned_abs()),
        false => retention::purge_if_due(),
    }
}

/// Returns the bytes that the current thread has ever allocated minus those that it has freed.
#[inline(never)]
pub(crate) fn thread_total() -> isize {
    PUBLISHED.get().wrapping_add(PENDING.get())
}

// Crates that are optimised less would make a call for each access to a thread-local variable. The same holds for the other
// functions of this crate that are never inlined. A release build inlines into the allocator's crate.
#[cfg_attr(debug_assertions, inline(never))]
#[cfg_attr(not(debug_assertions), inline)]
fn count(bytes: isize) {
    let pending = PENDING.get() + bytes;
    PENDING.set(pending);
    if !(-PUBLISH_BYTES..PUBLISH_BYTES).contains(&pending) {
        flush_thread();
    }
}

/// A global allocator that counts the requests that it passes to another one.
pub struct CountingAllocator<A>(pub A);

// SAFETY: every request goes unchanged to the inner allocator. Counting does not unwind, and happens outside the inner allocator.
unsafe impl<A: GlobalAlloc> GlobalAlloc for CountingAllocator<A> {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size().cast_signed());
        // SAFETY: the caller meets the requirements of `GlobalAlloc`.
        unsafe { self.0.alloc(layout) }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        count(layout.size().cast_signed());
        // SAFETY: as above.
        unsafe { self.0.alloc_zeroed(layout) }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        count(-layout.size().cast_signed());
        // SAFETY: as above.
        unsafe { self.0.dealloc(block, layout) }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        count(size.cast_signed() - layout.size().cast_signed());
        // SAFETY: as above.
        let resized = unsafe { self.0.realloc(block, layout, size) };
        // The count above covers only the difference in size, but a block that moves frees all of its old place.
        if layout.size() >= PUBLISH_BYTES.unsigned_abs() && resized != block {
            retention::record_freed(layout.size().min(size));
        }
        resized
    }
}
