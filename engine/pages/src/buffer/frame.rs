//! The memory-mapped arena of cache frames, and the rules for accessing their bytes. All `unsafe` code of the page cache is in
//! this file.
//!
//! Frame `n` is the 8 KiB at `n * PAGE_SIZE` of one mapping. Its descriptor (pin count, latch, page id, reference bit) is in a
//! separate array, so that the search for an eviction victim touches no page.
//!
//! Invariants:
//! - A frame's bytes are accessed in only three ways: under its shared latch ([`Shared`]: read), under its exclusive latch
//!   ([`Exclusive`]: read and write), or while claimed ([`Claimed`]: read and write).
//! - A latch is only taken and held together with a pin. A claim requires a pin count of zero and sets it to [`CLAIMED`], under
//!   which no pin is granted. Claims and latches therefore exclude each other.
//! - A frame that is neither free nor claimed holds the page in its descriptor, and no other frame holds that page.
//! - A frame whose memory was released to the operating system stays claimed, without an owner, until it is reused.

use std::marker::PhantomData;
use std::ops::Deref;
use std::time::Duration;

use memmap2::{Advice, MmapMut, UncheckedAdvice};
use parking_lot::lock_api::{RawRwLock as _, RawRwLockTimed as _};
use sextant_redo::{PAGE_SIZE, PageId};

use super::StorageError;
use super::thread_counter::ThreadCounter;
use crate::sync::{AtomicBool, AtomicU8, AtomicU32, AtomicU64, AtomicUsize, Mutex, Ordering, RawRwLock};

/// The pin count that marks a claimed frame. It is far above any real pin count.
const CLAIMED: u32 = 1 << 31;
/// The page id of a frame that holds no page.
const NO_PAGE: u64 = u64::MAX;
/// The page id of a frame whose memory was released to the operating system.
const GIVEN_BACK: u64 = u64::MAX - 1;
/// A bulk-read page that is pinned more often than this has a reader other than the scan that loaded it. The
/// scan itself pins the page up to twice: when it waits for the page, and when it looks it up.
const PINS_OF_A_SCAN: u8 = 2;

/// The descriptor of one frame, which occupies half a CPU cache line.
#[repr(align(32))]
struct Frame {
    latch: RawRwLock,
    pins: AtomicU32,
    referenced: AtomicBool,
    /// For a bulk-read page (see `bulk_read`), one more than the number of times it was pinned. 0 for an ordinary page.
    bulk_read_pins: AtomicU8,
    page: AtomicU64,
    /// The cumulative number of cache hits in this frame.
    hits: AtomicU64,
}

/// The memory and descriptors of all cache frames.
pub(super) struct Arena {
    /// Keeps the mapping alive. Its bytes are accessed only through `base`.
    map: MmapMut,
    base: *mut u8,
    frames: Box<[Frame]>,
    /// The frames that hold no page and are not claimed.
    free: Mutex<Vec<u32>>,
    /// The current cache size in frames. Frames at higher indexes are being emptied, or their memory was released.
    len: AtomicUsize,
    given_back: AtomicUsize,
    hits: ThreadCounter,
}

// SAFETY: `base` points into the mapping that the arena owns. Access to its bytes is governed by latches and claims (see the
// module documentation), not by thread identity.
unsafe impl Send for Arena {}
// SAFETY: as for `Send`, latches and claims govern all access to the mapping.
unsafe impl Sync for Arena {}

impl Arena {
    /// Maps `frames` frames. The operating system allocates a frame's memory on first use.
    pub(super) fn new(frames: usize) -> Result<Arena, StorageError> {
        let bytes = frames.saturating_mul(PAGE_SIZE);
        let refused = |reason: String| StorageError::Arena { bytes, reason };
        let count = u32::try_from(frames).map_err(|_| refused("too many frames".into()))?;
        let mut map = MmapMut::map_anon(bytes).map_err(|e| refused(e.to_string()))?;
        // With 4 KiB pages, most random lookups in a cache of several gigabytes miss the TLB. This is only a hint: without huge
        // pages the cache works, but more slowly.
        #[cfg(target_os = "linux")]
        if let Err(error) = map.advise(Advice::HugePage) {
            tracing::debug!(%error, "huge pages are not available for the page cache");
        }
        let descriptors = (0..frames).map(|_| Frame {
            latch: RawRwLock::INIT,
            pins: AtomicU32::new(0),
            referenced: AtomicBool::new(false),
            bulk_read_pins: AtomicU8::new(0),
            page: AtomicU64::new(NO_PAGE),
            hits: AtomicU64::new(0),
        });
        Ok(Arena {
            base: map.as_mut_ptr(),
            map,
            frames: descriptors.collect(),
            free: Mutex::new((0..count).rev().collect()),
            len: AtomicUsize::new(frames),
            given_back: AtomicUsize::new(0),
            hits: ThreadCounter::default(),
        })
    }

    /// Returns the number of frames currently available for pages.
    pub(super) fn len(&self) -> usize {
        self.len.load(Ordering::Relaxed)
    }

    /// Returns the maximum number of frames.
    pub(super) fn max_frames(&self) -> usize {
        self.frames.len()
    }

    /// Returns the number of free frames.
    pub(super) fn free(&self) -> usize {
        self.free.lock().len()
    }

    /// Returns the number of frames that hold a page or are about to.
    pub(super) fn used(&self) -> usize {
        let free = self.free.lock().len();
        self.max_frames().saturating_sub(free + self.given_back.load(Ordering::Relaxed))
    }

    /// Clears all reference bits and returns how many were set. Eviction then prefers frames that have not been used since.
    pub(super) fn take_references(&self) -> usize {
        let used = |frame: &&Frame| {
            frame.referenced.load(Ordering::Relaxed) && frame.referenced.swap(false, Ordering::Relaxed)
        };
        self.frames[..self.len()].iter().filter(used).count()
    }

    /// Changes the number of frames available for pages. Calls must not overlap. Added frames are empty. The caller must
    /// [claim](Arena::claim) and [release](Arena::give_back) the removed ones.
    pub(super) fn set_len(&self, len: usize) {
        let before = self.len.swap(len, Ordering::Relaxed);
        for n in before..len {
            let frame = &self.frames[n];
            if frame.page.load(Ordering::Relaxed) == GIVEN_BACK {
                self.given_back.fetch_sub(1, Ordering::Relaxed);
                // Dropping the claim puts the frame on the free list.
                drop(Claimed { arena: self, frame: n as u32 });
            }
        }
    }

    /// Whether the memory of frame `n` was released to the operating system.
    pub(super) fn is_given_back(&self, n: u32) -> bool {
        self.frame(n).page.load(Ordering::Relaxed) == GIVEN_BACK
    }

    /// Claims the free frames beyond the current size.
    pub(super) fn claim_excess_free_frames(&self) -> Vec<Claimed<'_>> {
        let len = self.len();
        let behind: Vec<u32> = self.free.lock().extract_if(.., |n| *n as usize >= len).collect();
        let claim = |n| {
            let claimed = self.claim(n);
            if claimed.is_none() {
                // Put the frame back on the free list: a reader that followed a stale leaf hint has pinned it
                // briefly.
                self.free.lock().push(n);
            }
            claimed
        };
        behind.into_iter().filter_map(claim).collect()
    }

    /// Releases the memory of these frames to the operating system.
    pub(super) fn give_back(&self, mut frames: Vec<Claimed<'_>>) {
        frames.sort_unstable_by_key(Claimed::number);
        for run in frames.chunk_by(|a, b| a.frame + 1 == b.frame) {
            let (from, bytes) = (run[0].frame as usize * PAGE_SIZE, run.len() * PAGE_SIZE);
            // SAFETY: these bytes are not accessed, because the frames are claimed and stay claimed. Their contents are discarded
            // and no longer needed: private memory reads as zeros afterwards.
            if let Err(error) =
                unsafe { self.map.unchecked_advise_range(UncheckedAdvice::DontNeed, from, bytes) }
            {
                tracing::debug!(%error, "could not release unused page cache memory");
            }
        }
        for claimed in frames {
            self.frame(claimed.frame).page.store(GIVEN_BACK, Ordering::Relaxed);
            self.given_back.fetch_add(1, Ordering::Relaxed);
            std::mem::forget(claimed);
        }
    }

    /// Returns each frame's page and its cumulative hit count.
    pub(super) fn uses(&self) -> impl Iterator<Item = (Option<PageId>, u64)> {
        (0..).zip(&self.frames).map(move |(n, frame)| (self.page_of(n), frame.hits.load(Ordering::Relaxed)))
    }

    /// Returns the total number of cache hits.
    pub(super) fn hits(&self) -> u64 {
        self.hits.sum()
    }

    fn frame(&self, n: u32) -> &Frame {
        &self.frames[n as usize]
    }

    fn at(&self, n: u32) -> *mut [u8; PAGE_SIZE] {
        debug_assert!((n as usize) < self.max_frames());
        // SAFETY: every `n` in use indexes `frames`, and the mapping is `frames.len() * PAGE_SIZE` bytes long.
        unsafe { self.base.add(n as usize * PAGE_SIZE).cast() }
    }

    /// Returns the page in frame `n`, if any. The result may be stale unless the page's shard is locked.
    pub(super) fn page_of(&self, n: u32) -> Option<PageId> {
        match self.frame(n).page.load(Ordering::Relaxed) {
            NO_PAGE | GIVEN_BACK => None,
            page => Some(PageId(page)),
        }
    }

    /// Whether frame `n` holds a bulk-read page.
    pub(super) fn is_bulk_read(&self, n: u32) -> bool {
        self.frame(n).bulk_read_pins.load(Ordering::Relaxed) > 0
    }

    /// Whether the frame was used since the clock hand last passed it.
    pub(super) fn is_referenced(&self, n: u32) -> bool {
        self.frame(n).referenced.load(Ordering::Relaxed)
    }

    /// Whether the frame is unpinned and was not used since the clock hand last passed it. Clears the reference bit of an unpinned
    /// frame.
    pub(super) fn is_idle(&self, n: u32) -> bool {
        let frame = self.frame(n);
        frame.pins.load(Ordering::Relaxed) == 0 && !frame.referenced.swap(false, Ordering::Relaxed)
    }

    /// Pins frame `n`. The caller holds the lock of the shard that maps a page to it, so the frame cannot be claimed.
    pub(super) fn pin(&self, n: u32) -> Pinned<'_> {
        let frame = self.frame(n);
        let before = frame.pins.fetch_add(1, Ordering::Acquire);
        assert!(before < CLAIMED - 1, "a claimed frame must not be pinned");
        frame.used();
        self.hits.increment();
        Pinned { arena: self, frame: n }
    }

    /// Pins frame `n` without its shard's lock and returns its page, unless the frame is claimed or empty.
    pub(super) fn pin_unmapped(&self, n: u32) -> Option<(PageId, Pinned<'_>)> {
        let frame = self.frames.get(n as usize)?;
        let mut pins = frame.pins.load(Ordering::Relaxed);
        loop {
            if pins >= CLAIMED - 1 {
                return None;
            }
            // `Acquire` ordering makes the page contents visible, which were written under the claim.
            match frame.pins.compare_exchange_weak(pins, pins + 1, Ordering::Acquire, Ordering::Relaxed) {
                Ok(_) => break,
                Err(now) => pins = now,
            }
        }
        let pinned = Pinned { arena: self, frame: n };
        // Read the page id only after pinning. A pinned frame keeps its page, and a pinned free frame stays free.
        let page = self.page_of(n)?;
        frame.used();
        self.hits.increment();
        Some((page, pinned))
    }

    /// Issues CPU prefetches for the descriptor of frame `n`, the start of its page, and the fences at its end.
    #[inline]
    pub(super) fn prefetch(&self, n: u32) {
        if let Some(frame) = self.frames.get(n as usize) {
            prefetch(std::ptr::from_ref(frame).cast());
            let page = self.at(n).cast::<u8>();
            prefetch(page);
            prefetch(page.wrapping_add(LINE));
            prefetch(page.wrapping_add(2 * LINE));
            prefetch(page.wrapping_add(PAGE_SIZE - LINE));
        }
    }

    /// Like [`Arena::prefetch`], and also for `bytes` bytes from a line on.
    #[inline]
    pub(super) fn prefetch_entry(&self, n: u32, line: u8, bytes: usize) {
        if (n as usize) < self.frames.len() {
            self.prefetch(n);
            let (page, first) = (self.at(n).cast::<u8>(), usize::from(line) * LINE);
            prefetch_range(page.wrapping_add(first), bytes + LINE);
        }
    }

    /// Claims a frame from the free list.
    pub(super) fn claim_free(&self) -> Option<Claimed<'_>> {
        let n = self.free.lock().pop()?;
        let claimed = self.claim(n);
        if claimed.is_none() {
            // Put the frame back on the free list: a reader has pinned it through a stale leaf hint, and will
            // unpin it on seeing that it is empty.
            self.free.lock().push(n);
        }
        claimed
    }

    /// Claims frame `n` if it is not pinned. The caller holds the lock of the shard of the frame's page.
    pub(super) fn claim(&self, n: u32) -> Option<Claimed<'_>> {
        let pins = &self.frame(n).pins;
        // `Acquire` ordering makes the writes of the last pin holder visible.
        pins.compare_exchange(0, CLAIMED, Ordering::Acquire, Ordering::Relaxed).ok()?;
        self.frame(n).bulk_read_pins.store(0, Ordering::Relaxed);
        Some(Claimed { arena: self, frame: n })
    }
}

impl Frame {
    fn used(&self) {
        self.hits.fetch_add(1, Ordering::Relaxed);
        super::usage::count_hit();
        if !self.referenced.load(Ordering::Relaxed) {
            self.referenced.store(true, Ordering::Relaxed);
        }
        // This update is not atomic, so two concurrent pins may count as one. At worst, a page is evicted that could have stayed.
        let pins = self.bulk_read_pins.load(Ordering::Relaxed);
        if pins > 0 {
            self.bulk_read_pins.store(if pins > PINS_OF_A_SCAN { 0 } else { pins + 1 }, Ordering::Relaxed);
        }
    }
}

/// The size of a CPU cache line in bytes.
pub(super) const LINE: usize = 64;

/// Prefetches the CPU cache line at `address`, which need not be valid.
#[inline(always)]
pub(super) fn prefetch(address: *const u8) {
    // SAFETY: a prefetch has no effect that the program can observe, and does not fault at any address.
    #[cfg(target_arch = "x86_64")]
    unsafe {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        _mm_prefetch::<_MM_HINT_T0>(address.cast());
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = address;
}

/// Prefetches all CPU cache lines of a slice.
#[inline]
pub fn prefetch_slice<T>(items: &[T]) {
    prefetch_range(items.as_ptr().cast(), size_of_val(items));
}

#[inline(always)]
fn prefetch_range(start: *const u8, bytes: usize) {
    let mut offset = 0;
    while offset < bytes + start.addr() % LINE {
        prefetch(start.wrapping_add(offset));
        offset += LINE;
    }
}

/// A pin, which keeps a page in its frame but grants no access to its bytes.
pub(super) struct Pinned<'a> {
    arena: &'a Arena,
    frame: u32,
}

impl Drop for Pinned<'_> {
    fn drop(&mut self) {
        // `Release` ordering pairs with the `Acquire` in `Arena::claim`.
        self.arena.frame(self.frame).pins.fetch_sub(1, Ordering::Release);
    }
}

impl<'a> Pinned<'a> {
    fn latch(&self) -> &'a RawRwLock {
        &self.arena.frame(self.frame).latch
    }

    /// Takes the shared latch, waiting indefinitely.
    pub(super) fn read(self) -> Shared<'a> {
        self.latch().lock_shared();
        Shared { pinned: self, not_send: PhantomData }
    }

    /// Takes the shared latch if it is immediately available.
    pub(super) fn try_read(self) -> Option<Shared<'a>> {
        let got = self.latch().try_lock_shared();
        got.then(|| Shared { pinned: self, not_send: PhantomData })
    }

    /// Takes the shared latch with a timeout. `max_wait` is called for the timeout only if the latch is not immediately available.
    pub(super) fn read_within(self, max_wait: impl FnOnce() -> Duration) -> Option<Shared<'a>> {
        let got = self.latch().try_lock_shared() || self.latch().try_lock_shared_for(max_wait());
        got.then(|| Shared { pinned: self, not_send: PhantomData })
    }

    /// Takes the exclusive latch, waiting indefinitely.
    pub(super) fn write(self) -> Exclusive<'a> {
        self.latch().lock_exclusive();
        Exclusive { pinned: self, not_send: PhantomData }
    }

    /// Takes the exclusive latch if it is immediately available.
    pub(super) fn try_write(self) -> Option<Exclusive<'a>> {
        let got = self.latch().try_lock_exclusive();
        got.then(|| Exclusive { pinned: self, not_send: PhantomData })
    }

    /// Takes the exclusive latch with a timeout. `max_wait` is called for the timeout only if the latch is not immediately
    /// available.
    pub(super) fn write_within(self, max_wait: impl FnOnce() -> Duration) -> Option<Exclusive<'a>> {
        let got = self.latch().try_lock_exclusive() || self.latch().try_lock_exclusive_for(max_wait());
        got.then(|| Exclusive { pinned: self, not_send: PhantomData })
    }
}

/// A page under a shared latch.
pub(super) struct Shared<'a> {
    pinned: Pinned<'a>,
    not_send: PhantomData<*const ()>,
}

impl Shared<'_> {
    /// Returns the frame number.
    pub(super) fn frame(&self) -> u32 {
        self.pinned.frame
    }

    /// Returns the page id if this is a bulk-read page.
    pub(super) fn bulk_read_page(&self) -> Option<PageId> {
        let Pinned { arena, frame } = &self.pinned;
        if arena.is_bulk_read(*frame) { arena.page_of(*frame) } else { None }
    }
}

impl Deref for Shared<'_> {
    type Target = [u8; PAGE_SIZE];

    fn deref(&self) -> &Self::Target {
        // SAFETY: the shared latch and the pin are held until `self` is dropped, so there is no writer (see the module
        // documentation).
        unsafe { &*self.pinned.arena.at(self.pinned.frame) }
    }
}

impl Drop for Shared<'_> {
    fn drop(&mut self) {
        // SAFETY: `self` proves that this thread holds the shared latch, which is released exactly once.
        unsafe { self.pinned.latch().unlock_shared() }
    }
}

/// A page under an exclusive latch.
pub(crate) struct Exclusive<'a> {
    pinned: Pinned<'a>,
    not_send: PhantomData<*const ()>,
}

impl Exclusive<'_> {
    pub(crate) fn bytes(&self) -> &[u8; PAGE_SIZE] {
        // SAFETY: the exclusive latch and the pin are held until `self` is dropped; writing needs `&mut self`.
        unsafe { &*self.pinned.arena.at(self.pinned.frame) }
    }

    pub(crate) fn bytes_mut(&mut self) -> &mut [u8; PAGE_SIZE] {
        // SAFETY: the exclusive latch and the pin are held until `self` is dropped, and the returned reference borrows `self`
        // mutably.
        unsafe { &mut *self.pinned.arena.at(self.pinned.frame) }
    }
}

impl Drop for Exclusive<'_> {
    fn drop(&mut self) {
        // SAFETY: `self` proves that this thread holds the exclusive latch, which is released exactly once.
        unsafe { self.pinned.latch().unlock_exclusive() }
    }
}

/// Exclusive ownership of a frame that no other task can reach. Dropping it frees the frame.
pub(super) struct Claimed<'a> {
    arena: &'a Arena,
    frame: u32,
}

impl<'a> Claimed<'a> {
    /// Returns the frame number.
    pub(super) fn number(&self) -> u32 {
        self.frame
    }

    pub(super) fn bytes(&self) -> &[u8; PAGE_SIZE] {
        // SAFETY: the claim excludes every latch and every other claim until `self` is gone; writing needs `&mut self`.
        unsafe { &*self.arena.at(self.frame) }
    }

    pub(super) fn bytes_mut(&mut self) -> &mut [u8; PAGE_SIZE] {
        // SAFETY: the claim excludes all other access, as in `bytes`, and the returned reference borrows `self` mutably.
        unsafe { &mut *self.arena.at(self.frame) }
    }

    /// Marks the frame as holding a bulk-read page.
    pub(super) fn for_bulk_read(self) -> Claimed<'a> {
        self.arena.frame(self.frame).bulk_read_pins.store(1, Ordering::Relaxed);
        self
    }

    /// Gives up exclusive ownership of the frame and leaves its page in the cache.
    pub(super) fn keep(self) {
        self.end(0);
        std::mem::forget(self);
    }

    /// Records that the frame now holds `page`, and converts the exclusive claim into a pin. The caller then
    /// adds the page to the page table.
    pub(super) fn holds(self, page: PageId) -> Pinned<'a> {
        let (arena, frame) = (self.arena, self.frame);
        arena.frame(frame).page.store(page.0, Ordering::Relaxed);
        arena.frame(frame).referenced.store(true, Ordering::Relaxed);
        self.end(1);
        std::mem::forget(self);
        Pinned { arena, frame }
    }

    fn end(&self, pins: u32) {
        // `Release` ordering makes the writes done under the claim visible to the next task that pins or
        // claims the frame.
        self.arena.frame(self.frame).pins.store(pins, Ordering::Release);
    }
}

impl Drop for Claimed<'_> {
    fn drop(&mut self) {
        self.arena.frame(self.frame).page.store(NO_PAGE, Ordering::Relaxed);
        self.end(0);
        self.arena.free.lock().push(self.frame);
    }
}
