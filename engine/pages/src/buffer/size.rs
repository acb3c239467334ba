//! Resizes the cache while it is in use.
//!
//! Frames are mapped for the cache's maximum size. Those beyond the current size hold no page, and their memory is released to
//! the operating system. When the cache shrinks, pages in use move to the remaining frames and evict other pages there.

use sextant_redo::{Lsn, PAGE_SIZE};

use super::BufferPool;
use super::frame::Claimed;
use super::pool::{MIN_FRAMES, Sweep};

/// The number of frames that are emptied and released together: 2 MiB, the size of a huge page.
const PART: usize = 256;
/// The maximum number of `PART`-sized chunks released per call: 64 MiB, which take about 20 ms to copy.
const PARTS: usize = 32;

/// The progress of shrinking the cache.
pub(super) struct Size {
    /// The memory of every frame from this number on has been released.
    end: usize,
}

impl Size {
    pub(super) fn of(frames: usize) -> Size {
        Size { end: frames }
    }
}

impl BufferPool {
    /// Returns the cache's current size in bytes.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        self.arena.len() * PAGE_SIZE
    }

    /// Limits the cache to `bytes`, up to the size that it was created with. Returns the number of frames that remain to be
    /// released. If that is not 0, call again with the same size. A call takes at most about 20 ms, and blocks access to a page
    /// only while copying it.
    pub fn resize(&self, bytes: usize) -> usize {
        self.resize_to((bytes / PAGE_SIZE).max(MIN_FRAMES))
    }

    /// Like [`BufferPool::resize`], with the size in frames.
    pub(crate) fn resize_to(&self, frames: usize) -> usize {
        let frames = frames.clamp(1, self.arena.max_frames());
        let mut size = self.size.lock();
        self.arena.set_len(frames);
        self.undurable.set_frames(frames);
        size.end = size.end.max(frames);
        if size.end > frames {
            self.arena.give_back(self.arena.claim_excess_free_frames());
        }
        let storable = self.store.storable();
        let mut parts = 0;
        while size.end > frames && parts < PARTS {
            let part = size.end.saturating_sub(PART).max(frames)..size.end;
            let emptied: Vec<_> = part.clone().filter_map(|n| self.empty(n as u32, storable)).collect();
            parts += usize::from(!emptied.is_empty());
            self.arena.give_back(emptied);
            // Shrinking cannot continue if a frame is still pinned, or if no other frame was free to take its
            // page.
            if part.clone().any(|n| !self.arena.is_given_back(n as u32)) {
                break;
            }
            size.end = part.start;
        }
        size.end - frames
    }

    /// Returns the number of pages used since the last call, and clears their reference bits.
    pub fn take_referenced_page_count(&self) -> usize {
        self.arena.take_references()
    }

    /// Claims a frame that is being removed. Its page moves to another frame if it is in use or not durable yet, and is evicted
    /// otherwise.
    fn empty(&self, n: u32, storable: Lsn) -> Option<Claimed<'_>> {
        let page = self.arena.page_of(n)?;
        if self.arena.is_idle(n)
            && let Ok(claimed @ Some(_)) = self.try_evict(n, storable)
        {
            return claimed;
        }
        // Find a frame before locking the shard, because the sweep locks other shards.
        let Sweep::Found(mut room) = self.sweep() else { return None };
        let mut shard = self.table.shard(page);
        if shard.frames.get(&page) != Some(&n) {
            return None;
        }
        let emptied = self.arena.claim(n)?;
        room.bytes_mut().copy_from_slice(emptied.bytes());
        shard.frames.insert(page, room.number());
        drop(room.holds(page));
        Some(emptied)
    }
}
