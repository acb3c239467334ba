//! Buffers for direct I/O: aligned to 4096 bytes and sized in whole blocks. Each thread keeps a pool of them, because every
//! transfer needs one, the allocator is slow at this alignment, and the kernel zeroes every new page.

use std::alloc::{Layout, alloc_zeroed, dealloc, handle_alloc_error};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::ops::{Deref, DerefMut};
use std::ptr::NonNull;
use std::sync::Arc;

use super::slab::Slab;

/// The alignment and block size for direct I/O. Every block device in use accepts 4096.
pub const ALIGN: usize = 4096;

/// Rounds `n` up to a multiple of [`ALIGN`].
#[must_use]
pub const fn align_up(n: usize) -> usize {
    n.next_multiple_of(ALIGN)
}

/// Rounds `n` down to a multiple of [`ALIGN`].
#[must_use]
pub const fn align_down(n: u64) -> u64 {
    n - n % ALIGN as u64
}

/// The maximum size of a thread's buffer pool: enough for several log write groups and maximum-size batches.
const KEPT_BYTES: usize = 16 << 20;
/// Above this size, a pooled buffer may be up to a quarter larger than requested, because log write groups rarely have the same
/// size.
const EXACT_BYTES: usize = 16 * ALIGN;

thread_local! {
    static KEPT: RefCell<AlignedBufPool> = const { RefCell::new(AlignedBufPool { buffers: VecDeque::new(), bytes: 0 }) };
}

/// A pool of unused buffers with their capacities, the most recently used last.
struct AlignedBufPool {
    buffers: VecDeque<(NonNull<u8>, usize)>,
    bytes: usize,
}

impl AlignedBufPool {
    /// Takes a pooled buffer of `len` bytes (whole blocks), or slightly more.
    fn take(&mut self, len: usize) -> Option<(NonNull<u8>, usize)> {
        let fits = len..=if len > EXACT_BYTES { len + len / 4 } else { len };
        // Search from the end, because the most recently used buffer is the most likely to be in the CPU
        // cache.
        let at = self.buffers.iter().rposition(|(_, capacity)| fits.contains(capacity))?;
        let (memory, capacity) = self.buffers.remove(at)?;
        self.bytes -= capacity;
        Some((memory, capacity))
    }

    /// Adds a buffer to the pool and frees the oldest ones above the size limit, so that unused sizes age out.
    fn put(&mut self, memory: NonNull<u8>, capacity: usize) {
        self.buffers.push_back((memory, capacity));
        self.bytes += capacity;
        while self.bytes > KEPT_BYTES
            && let Some((oldest, capacity)) = self.buffers.pop_front()
        {
            self.bytes -= capacity;
            // SAFETY: the pool owns this memory, which came from `allocate` with this capacity.
            unsafe { free(oldest, capacity) };
        }
    }
}

impl Drop for AlignedBufPool {
    fn drop(&mut self) {
        for (memory, capacity) in self.buffers.drain(..) {
            // SAFETY: as in `put`.
            unsafe { free(memory, capacity) };
        }
    }
}

fn layout(capacity: usize) -> Layout {
    Layout::from_size_align(capacity, ALIGN).expect("a length below isize::MAX, a power of two")
}

/// Allocates `capacity` zeroed, aligned bytes.
fn allocate(capacity: usize) -> NonNull<u8> {
    let layout = layout(capacity);
    // SAFETY: the layout has a size above zero.
    let memory = unsafe { alloc_zeroed(layout) };
    NonNull::new(memory).unwrap_or_else(|| handle_alloc_error(layout))
}

/// Frees a buffer's memory.
///
/// # Safety
/// `memory` must come from [`allocate`] with this capacity, and must no longer be in use.
unsafe fn free(memory: NonNull<u8>, capacity: usize) {
    // SAFETY: guaranteed by the caller.
    unsafe { dealloc(memory.as_ptr(), layout(capacity)) }
}

/// A buffer of whole blocks at an aligned address.
pub struct AlignedBuf {
    memory: NonNull<u8>,
    len: usize,
    owner: Owner,
}

/// The owner of a buffer's memory.
enum Owner {
    /// The buffer owns an allocation of this capacity.
    Buffer(usize),
    /// The buffer is part of a slab, a larger allocation that several buffers share.
    Slab(Arc<Slab>),
}

impl std::fmt::Debug for AlignedBuf {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("AlignedBuf").field("len", &self.len).finish_non_exhaustive()
    }
}

// SAFETY: nothing else points to the buffer's memory.
unsafe impl Send for AlignedBuf {}
// SAFETY: shared access only reads.
unsafe impl Sync for AlignedBuf {}

impl AlignedBuf {
    /// Returns a zeroed buffer of `len` bytes, rounded up to at least one whole block.
    #[must_use]
    pub fn zeroed(len: usize) -> AlignedBuf {
        AlignedBuf::kept(len).map_or_else(
            || AlignedBuf::fresh(len),
            |mut buffer| {
                buffer.fill(0);
                buffer
            },
        )
    }

    /// Returns a buffer with arbitrary contents for the caller to overwrite. `len` is rounded up to at least one whole block.
    #[must_use]
    pub fn for_overwrite(len: usize) -> AlignedBuf {
        let mut buffer = AlignedBuf::kept(len).unwrap_or_else(|| AlignedBuf::fresh(len));
        buffer.spoil();
        buffer
    }

    fn kept(len: usize) -> Option<AlignedBuf> {
        let len = align_up(len.max(1));
        let (memory, capacity) = KEPT.with_borrow_mut(|kept| kept.take(len))?;
        Some(AlignedBuf { memory, len, owner: Owner::Buffer(capacity) })
    }

    fn fresh(len: usize) -> AlignedBuf {
        let len = align_up(len.max(1));
        AlignedBuf { memory: allocate(len), len, owner: Owner::Buffer(len) }
    }

    /// Creates a buffer over the `len` bytes at offset `at` of a slab.
    ///
    /// # Safety
    /// The range must consist of whole blocks within the slab, and must not overlap another buffer while this one lives.
    pub(super) unsafe fn cut(slab: Arc<Slab>, at: usize, len: usize) -> AlignedBuf {
        // SAFETY: the caller guarantees that `at` is inside the slab.
        let memory = unsafe { NonNull::new_unchecked(slab.start().add(at)) };
        let mut buffer = AlignedBuf { memory, len, owner: Owner::Slab(slab) };
        buffer.spoil();
        buffer
    }

    /// Returns the slab that contains this buffer, if any.
    pub(super) fn slab(&self) -> Option<&Slab> {
        match &self.owner {
            Owner::Slab(slab) => Some(slab),
            Owner::Buffer(_) => None,
        }
    }

    /// In debug builds, fills the buffer with garbage to expose code that relies on its old contents.
    fn spoil(&mut self) {
        if cfg!(debug_assertions) {
            self.fill(0xa5);
        }
    }
}

impl Drop for AlignedBuf {
    fn drop(&mut self) {
        let (memory, Owner::Buffer(capacity)) = (self.memory, &self.owner) else { return };
        let capacity = *capacity;
        // If the thread is exiting and its pool is already destroyed, free the buffer directly.
        if KEPT.try_with(|kept| kept.borrow_mut().put(memory, capacity)).is_err() {
            // SAFETY: the memory was allocated with this capacity and was not added to the pool.
            unsafe { free(memory, capacity) }
        }
    }
}

impl Deref for AlignedBuf {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        // SAFETY: this buffer exclusively owns `len` initialised bytes at `memory`.
        unsafe { std::slice::from_raw_parts(self.memory.as_ptr(), self.len) }
    }
}

impl DerefMut for AlignedBuf {
    fn deref_mut(&mut self) -> &mut [u8] {
        // SAFETY: as in `deref`, and `self` is borrowed exclusively.
        unsafe { std::slice::from_raw_parts_mut(self.memory.as_ptr(), self.len) }
    }
}

impl AsRef<[u8]> for AlignedBuf {
    fn as_ref(&self) -> &[u8] {
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buffers_are_aligned_zeroed_and_whole() {
        for len in [0, 1, 4096, 4097, 1 << 20, (1 << 20) + 1, KEPT_BYTES + 1] {
            let mut buffer = AlignedBuf::zeroed(len);
            assert_eq!(buffer.as_ptr() as usize % ALIGN, 0);
            assert_eq!(buffer.len(), align_up(len.max(1)));
            assert!(buffer.iter().all(|byte| *byte == 0));
            buffer.fill(7);
            drop(buffer);
            assert!(AlignedBuf::zeroed(len).iter().all(|byte| *byte == 0), "also when used before");
        }
        assert_eq!((align_down(4095), align_down(4096), align_down(9000)), (0, 4096, 8192));
    }

    #[test]
    fn a_buffer_is_used_again_and_a_thread_keeps_few() {
        for len in [3 * ALIGN, 70 * ALIGN, 1000 * ALIGN] {
            let buffer = AlignedBuf::for_overwrite(len);
            let at = buffer.as_ptr();
            drop(buffer);
            assert_eq!(AlignedBuf::for_overwrite(len).as_ptr(), at);
        }
        let at = AlignedBuf::for_overwrite(1200 * ALIGN).as_ptr();
        let smaller = AlignedBuf::for_overwrite(1100 * ALIGN);
        assert_eq!((smaller.as_ptr(), smaller.len()), (at, 1100 * ALIGN), "a larger one does");
        let small = AlignedBuf::for_overwrite(500 * ALIGN);
        assert!(matches!(small.owner, Owner::Buffer(2_048_000)), "but not one of twice the size");
        drop((smaller, small));
        let many: Vec<_> = (1..40).map(|mib| AlignedBuf::zeroed(mib << 20)).collect();
        drop(many);
        let kept = |kept: &RefCell<AlignedBufPool>| {
            let kept = kept.borrow();
            assert_eq!(kept.bytes, kept.buffers.iter().map(|(_, capacity)| capacity).sum::<usize>());
            kept.bytes
        };
        assert!(KEPT.with(kept) <= KEPT_BYTES);
    }
}
