//! Mini-transactions (MTRs), which change several pages atomically for storage, readers and recovery.
//!
//! Changes are **staged**: patches are recorded, and the pages stay unchanged until commit. Commit appends the records to the log,
//! applies the same encoded patches to the latched frames with the redo code, stamps the page LSNs and releases the latches. A
//! cached page therefore always equals the page that storage builds from its records. Dropping an MTR changes nothing.
//! Changes to local pages are staged and applied in the same way, but are left out of the log.
//!
//! The latch order, which avoids deadlocks between MTRs, is: tree pages from leaf to root and left to right, then other pages,
//! and the control page last. The order matters for speed, not for safety: an MTR that holds a latch waits only a few
//! milliseconds for the next, and then releases all and restarts ([`StepInterruption::Contended`]).

use std::cell::RefCell;
use std::ops::Deref;

use sextant_redo::patch::{Patch, Patches};
use sextant_redo::record::{MAX_RECORD_OVERHEAD, MAX_RECORD_SIZE};
use sextant_redo::{Lsn, Mtr, PAGE_HEADER_SIZE, PAGE_SIZE, PageId, page};

use crate::buffer::{
    BufferPool, DIRTY, Exclusive, LogSpace, PageHold, ReadGuard, Step, StepInterruption, StorageError, Wait,
};
use crate::space::{self, RootSlots, Space, is_local};

/// The maximum total size of the patches in one record, in bytes.
const MAX_PATCHES: usize = MAX_RECORD_SIZE - MAX_RECORD_OVERHEAD;

thread_local! {
    /// The reusable buffers of finished MTRs, so that steps do not allocate for their patches in steady state.
    static SPARE: RefCell<Vec<Buffers>> = const { RefCell::new(Vec::new()) };
}

#[derive(Default)]
struct Buffers {
    redo: Mtr,
    /// The changes to local pages.
    unlogged: Mtr,
    /// The local pages to take back unless the MTR commits.
    allocated: Vec<PageId>,
    /// The local pages to free if the MTR commits.
    freed: Vec<PageId>,
    scratch: Vec<u8>,
}

impl Buffers {
    #[inline]
    fn records_for(&mut self, page: PageId) -> &mut Mtr {
        if is_local(page) { &mut self.unlogged } else { &mut self.redo }
    }
}

/// A handle to a page latched by a [`MiniTxn`]. It is valid only in that mini-transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PageHandle(usize);

/// A page that an MTR has latched.
struct LatchedPage<'a> {
    page: PageId,
    /// The latch, or `None` after it was released.
    latch: Option<Exclusive<'a>>,
    /// The index of the page's record in [`Buffers::records_for`], if it has staged changes.
    record: Option<usize>,
    /// A copy of the page with the staged patches applied, which is created on request.
    current: Option<Box<[u8; PAGE_SIZE]>>,
}

/// A mini-transaction under construction. It is not `Send`, because it lives within one synchronous step.
pub struct MiniTxn<'a> {
    pool: &'a BufferPool,
    buffers: Buffers,
    held: Vec<LatchedPage<'a>>,
    pub(crate) space: Option<Space>,
}

/// A page as an MTR reads it: either one that the MTR has latched, or one under a temporary shared latch.
pub(crate) enum View<'v> {
    Own(&'v [u8; PAGE_SIZE]),
    Other(ReadGuard<'v>),
}

impl Deref for View<'_> {
    type Target = [u8; PAGE_SIZE];

    fn deref(&self) -> &Self::Target {
        match self {
            View::Own(bytes) => bytes,
            View::Other(guard) => guard,
        }
    }
}

impl<'a> MiniTxn<'a> {
    pub(crate) fn new(pool: &'a BufferPool) -> MiniTxn<'a> {
        let buffers = SPARE.with_borrow_mut(Vec::pop).unwrap_or_default();
        MiniTxn { pool, buffers, held: Vec::with_capacity(8), space: None }
    }

    /// Returns the page cache that the MTR works on.
    #[inline]
    #[must_use]
    pub fn pool(&self) -> &'a BufferPool {
        self.pool
    }

    /// Latches a page exclusively until commit or drop. Latching the same page again returns the same handle.
    pub fn latch(&mut self, page: PageId) -> Step<PageHandle> {
        Ok(self.latch_fresh(page)?.0)
    }

    /// Like [`MiniTxn::latch`], but also returns whether this call took the latch.
    pub(crate) fn latch_fresh(&mut self, page: PageId) -> Step<(PageHandle, bool)> {
        self.latch_waiting(page, self.wait())
    }

    /// Like [`MiniTxn::latch`], but never waits.
    pub(crate) fn try_latch(&mut self, page: PageId) -> Step<(PageHandle, bool)> {
        self.latch_waiting(page, Wait::Never)
    }

    fn latch_waiting(&mut self, page: PageId, wait: Wait) -> Step<(PageHandle, bool)> {
        if let Some(h) = self.find(page) {
            return Ok((h, false));
        }
        let latch = self.pool.latch(page, wait)?;
        Ok((self.hold(page, latch), true))
    }

    /// Latches a page that was never written.
    pub(crate) fn latch_new(&mut self, page: PageId) -> Step<PageHandle> {
        if let Some(h) = self.find(page) {
            return Ok(h);
        }
        let latch = self.pool.latch_new(page, self.wait())?;
        Ok(self.hold(page, latch))
    }

    fn wait(&self) -> Wait {
        let holds = self.held.iter().any(|h| h.latch.is_some());
        if holds { Wait::Bounded } else { Wait::Forever }
    }

    fn find(&self, page: PageId) -> Option<PageHandle> {
        let at = self.held.iter().position(|h| h.page == page && h.latch.is_some())?;
        Some(PageHandle(at))
    }

    fn hold(&mut self, page: PageId, latch: Exclusive<'a>) -> PageHandle {
        self.held.push(LatchedPage { page, latch: Some(latch), record: None, current: None });
        PageHandle(self.held.len() - 1)
    }

    /// Releases the latch of a page that turned out not to be needed. A page with staged changes stays latched.
    pub(crate) fn release(&mut self, h: PageHandle) {
        if self.held[h.0].record.is_none() {
            self.held[h.0].latch = None;
        }
    }

    /// Returns a page for a brief read. If this MTR has latched it, the view includes the staged changes. Otherwise it is under a
    /// shared latch.
    pub(crate) fn peek(&mut self, page: PageId) -> Step<View<'_>> {
        if let Some(h) = self.find(page) {
            self.make_staged_visible(h);
            return Ok(View::Own(self.bytes(h)));
        }
        Ok(View::Other(match self.wait() {
            Wait::Forever => self.pool.read(page)?,
            _ => self.pool.read_with_timeout(page)?,
        }))
    }

    fn latched(&self, h: PageHandle) -> &Exclusive<'a> {
        let latch = self.held[h.0].latch.as_ref();
        latch.expect("a page handle is not used after its latch was released")
    }

    /// Returns the page id for a handle.
    #[inline]
    #[must_use]
    pub fn page(&self, h: PageHandle) -> PageId {
        self.held[h.0].page
    }

    /// Returns the page LSN, which is that of the last MTR that changed the page.
    #[inline]
    #[must_use]
    pub fn page_lsn(&self, h: PageHandle) -> Lsn {
        page::lsn(self.latched(h).bytes())
    }

    /// Returns the page's contents as they were when it was latched, without this MTR's staged changes (but see
    /// [`MiniTxn::make_staged_visible`]).
    #[inline]
    #[must_use]
    pub fn bytes(&self, h: PageHandle) -> &[u8; PAGE_SIZE] {
        match &self.held[h.0].current {
            Some(current) => current,
            None => self.latched(h).bytes(),
        }
    }

    /// Makes [`MiniTxn::bytes`] include this page's staged changes from now on. A value staged with [`MiniTxn::stamp_lsn`] reads
    /// as zero. This call copies the page, and is meant for steps that change a page twice.
    pub fn make_staged_visible(&mut self, h: PageHandle) {
        if self.held[h.0].record.is_some() {
            self.track_staged(h);
        }
    }

    /// Like [`MiniTxn::make_staged_visible`], but also takes effect if nothing is staged yet.
    pub(crate) fn track_staged(&mut self, h: PageHandle) {
        if self.held[h.0].current.is_some() {
            return;
        }
        let mut copy = page::Page::from_bytes(self.latched(h).bytes()).0;
        if let Some(record) = self.held[h.0].record {
            let records = self.buffers.records_for(self.held[h.0].page);
            for patch in Patches::new(&records.changes()[record].patches).flatten() {
                patch.apply(&mut copy, Lsn::ZERO);
            }
        }
        self.held[h.0].current = Some(copy);
    }

    /// Stages overwriting the bytes at page offset `offset`.
    ///
    /// # Panics
    /// Like all staging calls, if the patch extends beyond the page body. Every storage node would reject such a record, so it
    /// must not enter the log.
    #[inline]
    pub fn set(&mut self, h: PageHandle, offset: usize, bytes: &[u8]) {
        self.stage(h, Patch::Set { offset, bytes });
    }

    /// Stages copying `len` bytes within the page. The ranges may overlap.
    pub fn copy_within(&mut self, h: PageHandle, from: usize, to: usize, len: usize) {
        let (offset, source) = (to, from);
        self.stage(h, Patch::Move { offset, source, len });
    }

    /// Stages filling `len` bytes with `byte`.
    pub fn fill(&mut self, h: PageHandle, offset: usize, len: usize, byte: u8) {
        self.stage(h, Patch::Fill { offset, len, byte });
    }

    /// Stages replacing the page body with `body`, padded with zeros.
    pub fn set_image(&mut self, h: PageHandle, body: &[u8]) {
        self.stage(h, Patch::Image { body });
    }

    /// Stages writing the LSN of the page's own record at `offset`, as 8 bytes LE.
    pub fn stamp_lsn(&mut self, h: PageHandle, offset: usize) {
        self.stage(h, Patch::Stamp { offset });
    }

    fn stage(&mut self, h: PageHandle, patch: Patch<'_>) {
        assert!(patch.check().is_ok(), "a patch must stay inside the page's body");
        let record = match self.held[h.0].record {
            Some(record) => record,
            None => self.begin_record(h),
        };
        self.buffers.records_for(self.held[h.0].page).patch(record, patch);
        if let Some(current) = &mut self.held[h.0].current {
            patch.apply(current, Lsn::ZERO);
        }
    }

    /// Starts this MTR's redo record for a page. In a branch, storage does not yet have the pages that are unchanged from the
    /// origin volume. The first record of such a page therefore contains its full image, marked as coming from the origin. Reads
    /// at earlier LSNs of the branch then no longer need the origin.
    fn begin_record(&mut self, h: PageHandle) -> usize {
        let (page, before) = (self.held[h.0].page, self.page_lsn(h));
        if is_local(page) {
            return *self.held[h.0].record.insert(self.buffers.unlogged.add_page(page, before));
        }
        let is_of_origin = before <= self.pool.begins() && before != Lsn::ZERO;
        let record = self.buffers.redo.add_page(page, if is_of_origin { Lsn::ZERO } else { before });
        if let Some(latch) = self.held[h.0].latch.as_ref().filter(|_| is_of_origin) {
            let body = &latch.bytes()[PAGE_HEADER_SIZE..];
            let used = body.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
            let image = Patch::Image { body: &body[..used] };
            self.buffers.redo.patch(record, image);
            self.buffers.redo.patch(record, Patch::ORIGIN_IMAGE_MARKER);
        } else if before == Lsn::ZERO && self.pool.begins() != Lsn::ZERO {
            self.buffers.redo.patch(record, Patch::NOT_IN_ORIGIN_MARKER);
        }
        self.held[h.0].record = Some(record);
        record
    }

    /// Stages a full image of a page that is unchanged from the volume's origin, so that this volume's storage has it. A page that
    /// was never written also gets a record, because it would otherwise be indistinguishable from a page that has not been copied
    /// yet.
    pub fn copy_from_origin(&mut self, h: PageHandle) {
        if self.page_lsn(h) <= self.pool.begins() && self.held[h.0].record.is_none() {
            self.begin_record(h);
        }
    }

    /// Allocates and latches a page. Its contents are zeros or left over from an earlier use, so its first change must be a full
    /// page image. The control page stays latched until commit, so allocate only after latching everything else.
    pub fn allocate(&mut self) -> Step<PageHandle> {
        space::allocate(self)
    }

    /// Like [`MiniTxn::allocate`], for the structure that the page `other` belongs to. If that is a local page, so
    /// is the new one.
    pub fn allocate_beside(&mut self, other: PageId) -> Step<PageHandle> {
        if is_local(other) { self.allocate_local(Some(other)) } else { self.allocate() }
    }

    /// Allocates the root of a local tree. The latch of the control page keeps the logged roots in order.
    pub(crate) fn allocate_local_root(&mut self) -> Step<PageHandle> {
        self.latch(space::CONTROL)?;
        let h = self.allocate_local(None)?;
        let root = self.page(h);
        RootSlots::set(self, RootSlots::LAST_LOCAL_ROOT, root.0)?;
        Ok(h)
    }

    fn allocate_local(&mut self, beside: Option<PageId>) -> Step<PageHandle> {
        let page = self.pool.allocate_local(beside)?;
        self.buffers.allocated.push(page);
        self.latch_new(page)
    }

    /// Frees a page. It must be unreachable, or recognizable as dead by any reader that still reaches it.
    pub fn free(&mut self, page: PageId) -> Step<()> {
        if is_local(page) {
            self.buffers.freed.push(page);
            return Ok(());
        }
        space::free(self, page)
    }

    /// Stages emptying an uncached page that this volume last changed at `lsn`. The hold takes the place of a
    /// latch, and must be kept until the MTR is durable.
    pub(crate) fn deallocate_uncached(&mut self, hold: &PageHold<'_>, lsn: Lsn) {
        assert!(!hold.is_cached(), "a cached page is changed under its latch");
        let record = self.buffers.redo.add_page(hold.page, lsn);
        self.buffers.redo.patch(record, Patch::DEALLOCATE);
    }

    /// Takes a reusable buffer for copying a value. Return it with [`MiniTxn::return_scratch`].
    pub(crate) fn take_scratch(&mut self) -> Vec<u8> {
        let mut scratch = std::mem::take(&mut self.buffers.scratch);
        scratch.clear();
        scratch
    }

    pub(crate) fn return_scratch(&mut self, scratch: Vec<u8>) {
        self.buffers.scratch = scratch;
    }

    /// Appends the staged changes to the log, applies them and releases all latches. On failure, nothing is changed.
    pub(crate) fn commit(mut self, log: LogSpace<'_>, on_lsn: &mut dyn FnMut(Lsn)) -> Step<Lsn> {
        space::finish(&mut self);
        if self.buffers.unlogged.changes().iter().any(|change| self.pool.is_foreign(change.page)) {
            return Err(StorageError::LocalTreeGone.into());
        }
        let mut lsn = Lsn::ZERO;
        if !self.buffers.redo.is_empty() {
            lsn = self.append(log, on_lsn)?;
        } else if !self.buffers.unlogged.is_empty() {
            lsn = self.pool.store().last();
            on_lsn(lsn);
        }
        // All pages are changed before any latch is released.
        self.apply();
        self.held.clear();
        self.buffers.allocated.clear();
        self.buffers.freed.iter().for_each(|page| self.pool.free_local(*page));
        Ok(lsn)
    }

    fn append(&mut self, log: LogSpace<'_>, on_lsn: &mut dyn FnMut(Lsn)) -> Step<Lsn> {
        self.check_sizes()?;
        if self.pool.begins() != Lsn::ZERO {
            self.check_room_for_origin_pages()?;
        }
        let needed = self.buffers.redo.max_log_bytes() as u64;
        if needed > log.bytes() {
            return Err(StepInterruption::NeedLog(needed));
        }
        let store = self.pool.store();
        let Some(reservation) = log.take() else {
            return Err(StepInterruption::NeedLog(needed));
        };
        Ok(sextant_resources::unattributed(|| store.append(reservation, &mut self.buffers.redo, on_lsn)))
    }

    /// Checks that storage has room for the pages that a branch changes for the first time.
    fn check_room_for_origin_pages(&self) -> Result<(), StorageError> {
        for held in self.held.iter().filter(|held| held.record.is_some() && !is_local(held.page)) {
            if held.latch.as_ref().is_some_and(|latch| page::lsn(latch.bytes()) <= self.pool.begins()) {
                self.pool.check_room_for(held.page)?;
            }
        }
        Ok(())
    }

    fn check_sizes(&self) -> Result<(), StorageError> {
        for change in self.buffers.redo.changes() {
            let (page, bytes) = (change.page, change.patches.len());
            if bytes > MAX_PATCHES {
                return Err(StorageError::RecordTooLarge { page, bytes });
            }
        }
        Ok(())
    }

    fn apply(&mut self) {
        for held in &mut self.held {
            let (Some(record), Some(latch)) = (held.record, &mut held.latch) else {
                continue;
            };
            let change = &self.buffers.records_for(held.page).changes()[record];
            let target = latch.bytes_mut();
            let lsn = if is_local(held.page) {
                DIRTY
            } else {
                self.pool.undurable.count_change(page::lsn(target));
                change.lsn
            };
            for patch in Patches::new(&change.patches).flatten() {
                patch.apply(target, lsn);
            }
            page::set_lsn_and_id(target, change.page, lsn);
        }
    }
}

impl Drop for MiniTxn<'_> {
    fn drop(&mut self) {
        let mut buffers = std::mem::take(&mut self.buffers);
        self.held.clear();
        while let Some(page) = buffers.allocated.pop() {
            self.pool.cancel_local_allocation(page);
        }
        buffers.freed.clear();
        buffers.unlogged.clear();
        buffers.redo.clear();
        SPARE.with_borrow_mut(|spare| {
            if spare.len() < 4 {
                spare.push(buffers);
            }
        });
    }
}
