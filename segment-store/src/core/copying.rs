//! Copying a segment's pages from peers, for a segment that lags so far that no peer still has the log it needs.
//!
//! The first peer contacted chooses the *copy point*: the last record that is durable for the volume, complete on that peer, and
//! at or below every reader's read point. Each image received contains all records of its page up to the copy point and possibly
//! newer ones, but none above the sender's PGMRPL. Images replace the local pages as they arrive, and the segment serves nothing
//! until it has them all. The log above the copy point then supplies the rest.
//!
//! A segment has every live record up to its SCL, so it needs only the pages with a later record. A copy
//! always runs to its end, which raises the SCL to the copy point. If the peers have meanwhile freed the log
//! above that point, the next copy takes only the pages that changed since.
//!
//! Invariants:
//! - Nothing at or below the copy point can become void, because it was declared durable. A copy therefore continues across
//!   epochs.
//! - Progress ([`CopyProgress`]) is recorded only after a durable checkpoint that includes the copied images. After a crash the segment
//!   has either its old state or a copy that resumes from the last recorded progress.
//! - Once the copy is complete, the segment's PGMRPL is at or above every image, so no read can see a page that is too new.

use sextant_redo::wire::Epochs;
use sextant_redo::{Lsn, PAGE_SIZE, PageId, SegmentId};

use super::{MapBlock, PAGES_PER_BLOCK, PagePlan, SegmentSlot};

/// The state of a page copy from peers that is in progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PageCopyState {
    /// The copy point: the incoming images contain all records at or below this LSN.
    pub point: Lsn,
    /// The next page to copy. All earlier pages have been copied.
    pub next: PageId,
}

/// The durable progress of a page copy from peers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CopyProgress {
    /// The copy point: the copied images contain all records at or below this LSN.
    pub point: Lsn,
    /// The highest VDL that the peers reported.
    pub vdl: Lsn,
    /// The highest PGMRPL that the peers reported.
    pub pgmrpl: Lsn,
    /// The first page that is missing; `None` when the copy is complete.
    pub next: Option<PageId>,
}

/// The maximum number of images in one reply (2 MiB).
const PAGES_MAX: usize = 256;

/// The parameters of a `CopyPages` request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CopyRequest {
    pub segment: SegmentId,
    /// The requester's volume and membership epochs.
    pub epochs: Epochs,
    /// The LSN up to which the images must include all records (the copy point). Zero lets this node choose
    /// it.
    pub at: Lsn,
    /// The first page to copy.
    pub from: PageId,
    /// The size limit of the reply, which always has at least one page.
    pub max_bytes: u32,
}

/// The plan for building the reply to a `CopyPages` request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopyPlan {
    /// The copy point: the images contain all records at or below this LSN.
    pub point: Lsn,
    /// The highest VDL that this segment has seen.
    pub vdl: Lsn,
    /// The segment's PGMRPL. No image in the reply is newer.
    pub pgmrpl: Lsn,
    /// The base image and records from which to build each page.
    pub pages: Vec<PagePlan>,
    /// The page at which the next request should start.
    pub next: Option<PageId>,
}

impl CopyPlan {
    /// Plans the pages starting at `from`: as many as fit in `max_bytes`, at least one, and all from one page map block. Returns
    /// that block as the error if it must be loaded first.
    pub fn new(slot: &SegmentSlot, point: Lsn, from: PageId, max_bytes: u32) -> Result<CopyPlan, MapBlock> {
        CopyPlan::of_changes(slot, (Lsn::ZERO, point), from, max_bytes)
    }

    /// Returns how many images a reply of `max_bytes` holds.
    pub(crate) fn images_in(max_bytes: u32) -> usize {
        (max_bytes as usize / PAGE_SIZE).clamp(1, PAGES_MAX)
    }

    /// Like [`CopyPlan::new`], for the pages that have a record above `since`. The block may have none.
    pub(crate) fn of_changes(
        slot: &SegmentSlot,
        (since, point): (Lsn, Lsn),
        from: PageId,
        max_bytes: u32,
    ) -> Result<CopyPlan, MapBlock> {
        let (existing, next_block) = slot.pages.pages_from(from, PAGES_PER_BLOCK as usize)?;
        // This also skips pages created after the copy point, which the receiver builds from the log.
        let has_changed = |plan: &PagePlan| {
            plan.records.last().map(|record| record.lsn).max(plan.base.map(|base| base.lsn)) > Some(since)
        };
        let mut changed = existing.into_iter().map(|page| slot.pages.plan(page, point)).filter(has_changed);
        let pages = changed.by_ref().take(CopyPlan::images_in(max_bytes)).collect();
        let next = changed.next().map(|plan| plan.page).or(next_block);
        let (vdl, pgmrpl) = (slot.segment.vdl(), slot.segment.pgmrpl());
        Ok(CopyPlan { point, vdl, pgmrpl, pages, next })
    }
}
