//! Allocates buffers for log write groups from slabs, each of which is one huge page if available. A 1 MiB
//! write needs 256 scatter-gather entries with ordinary pages, but only one with a huge page. A slab can also
//! be registered with io_uring permanently ([`super::registered`]).
//!
//! Buffers are allocated sequentially within a slab. Write groups are freed in allocation order, so a slab becomes free as a whole
//! and is reused.

use std::collections::VecDeque;
use std::ptr::NonNull;
use std::sync::{Arc, OnceLock};

use memmap2::{Advice, MmapMut};

use super::registered::Registration;
use super::{AlignedBuf, align_up};

/// The slab size: one huge page on x86-64, and on arm64 with 4 KiB pages.
pub(crate) const SLAB_BYTES: usize = 2 << 20;
/// The number of unused slabs to keep for reuse.
const SPARE: usize = 2;

/// A huge-page-aligned memory region from which I/O buffers are allocated.
pub(super) struct Slab {
    /// Owns the mapping. Its bytes are accessed only through the slab's buffers, which never overlap.
    _map: MmapMut,
    start: NonNull<u8>,
    /// The slab's io_uring registration, set on first use. `None` if no more memory could be registered.
    pub(super) registration: OnceLock<Option<Registration>>,
}

// SAFETY: the slab owns its memory, and does not itself create references to it.
unsafe impl Send for Slab {}
// SAFETY: as for `Send`.
unsafe impl Sync for Slab {}

impl Slab {
    fn map() -> std::io::Result<Slab> {
        // A mapping of twice the size contains an aligned slab. The rest is never touched, so it uses no memory.
        let mut map = MmapMut::map_anon(2 * SLAB_BYTES)?;
        // If huge pages are unavailable, ordinary pages work too.
        let _ = map.advise(Advice::HugePage);
        let before = map.as_ptr().align_offset(SLAB_BYTES);
        let start = NonNull::from(&mut map[before..before + SLAB_BYTES]).cast();
        Ok(Slab { _map: map, start, registration: OnceLock::new() })
    }

    /// Returns the slab's start address.
    pub(super) fn start(&self) -> *mut u8 {
        self.start.as_ptr()
    }
}

/// A bump allocator for I/O buffers over a pool of slabs.
#[derive(Default)]
pub struct SlabAllocator {
    /// All slabs. New buffers are allocated from the last one.
    slabs: VecDeque<Arc<Slab>>,
    /// The number of bytes allocated from the last slab.
    cut: usize,
}

impl std::fmt::Debug for SlabAllocator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Slabs").field("count", &self.slabs.len()).field("cut", &self.cut).finish()
    }
}

impl SlabAllocator {
    /// Returns a buffer with arbitrary contents of `len` bytes, rounded up to whole blocks. A buffer larger than a slab is
    /// allocated separately.
    pub fn allocate(&mut self, len: usize) -> AlignedBuf {
        let len = align_up(len.max(1));
        let last_has_room = !self.slabs.is_empty() && self.cut + len <= SLAB_BYTES;
        if len > SLAB_BYTES || !last_has_room && !self.switch_slab() {
            return AlignedBuf::for_overwrite(len);
        }
        let at = self.cut;
        self.cut += len;
        // SAFETY: the range is inside the slab, after all buffers allocated since the slab was last unused.
        unsafe { AlignedBuf::cut(self.slabs[self.slabs.len() - 1].clone(), at, len) }
    }

    /// Switches to an unused slab, mapping a new one if necessary. Returns false if that fails.
    fn switch_slab(&mut self) -> bool {
        let mut spare = 0;
        self.slabs.retain_mut(|slab| {
            let free = Arc::get_mut(slab).is_some();
            spare += usize::from(free);
            !free || spare <= SPARE
        });
        let free = self.slabs.iter_mut().position(|slab| Arc::get_mut(slab).is_some());
        let Some(next) = free.and_then(|at| self.slabs.remove(at)).or_else(|| Slab::map().ok().map(Arc::new))
        else {
            return false;
        };
        self.slabs.push_back(next);
        self.cut = 0;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::ALIGN;

    #[test]
    fn slabs_are_used_again_when_everything_in_them_is_given_up() {
        let mut slabs = SlabAllocator::default();
        let third = SLAB_BYTES / 3 / ALIGN * ALIGN;
        let mut all: VecDeque<AlignedBuf> = (0..9).map(|_| slabs.allocate(third - 1)).collect();
        assert_eq!(slabs.slabs.len(), 3);
        for (n, buffer) in all.iter_mut().enumerate() {
            assert_eq!((buffer.as_ptr() as usize % ALIGN, buffer.len()), (0, third));
            buffer.fill(n as u8);
        }
        assert!(all.iter().enumerate().all(|(n, buffer)| buffer.iter().all(|byte| *byte == n as u8)));
        let first = all[0].as_ptr();
        all.drain(..2);
        let fourth = slabs.allocate(third);
        assert_eq!(slabs.slabs.len(), 4, "the third buffer is still in use");
        all.pop_front();
        let rest = (slabs.allocate(third), slabs.allocate(third));
        assert_eq!(slabs.allocate(third).as_ptr(), first);
        drop((all, fourth, rest));
        slabs.allocate(SLAB_BYTES);
        assert!(slabs.slabs.len() <= SPARE + 1, "few are kept for nothing");
    }

    #[test]
    fn what_is_larger_than_a_slab_has_memory_of_its_own() {
        let mut slabs = SlabAllocator::default();
        assert_eq!(slabs.allocate(SLAB_BYTES + 1).len(), SLAB_BYTES + ALIGN);
        assert!(slabs.slabs.is_empty());
        assert_eq!(slabs.allocate(0).len(), ALIGN);
    }
}
