//! Deallocates free pages: logs an empty image for each, so that storage and the archive need no space for it.
//!
//! A free page may be overwritten at any time, so no reader depends on its content. The record is an ordinary
//! one, and reads at earlier LSNs still find the earlier versions.
//!
//! The free list is a stack, and is deallocated from the bottom, where pages are reused last. Each trunk counts
//! its deallocated entries in the MTR that empties them, so the next writer continues where this one stops.
//! Invariant: a trunk's count is above zero only if all trunks below it are done.

#[cfg(test)]
mod tests;

use std::mem::ManuallyDrop;
use std::ops::Range;

use sextant_redo::record::MAX_RECORD_OVERHEAD;
use sextant_redo::{Lsn, PAGE_SIZE, PageId};

use crate::buffer::{BufferPool, PageHold, Step, StorageError};
use crate::mtr::MiniTxn;
use crate::space::{
    CONTROL, FREE_AT, PAGE_TYPE, TRUNK_AT, TRUNK_CAPACITY, TRUNK_COUNT_AT, TRUNK_DEALLOCATED_AT,
    TRUNK_NEXT_AT, TRUNK_PAGES_AT, deallocated_entries, page_type, u64_at,
};

/// The most pages in one MTR, which then logs about 4 KiB.
const PAGES_PER_MTR: usize = 256;

/// The header of a trunk page.
#[derive(Clone, Copy)]
struct Trunk {
    next: u64,
    count: usize,
    deallocated: usize,
}

impl Trunk {
    /// Returns `None` if the page is no longer a trunk, because it was allocated.
    fn read(page: &[u8; PAGE_SIZE]) -> Option<Trunk> {
        let count = u64_at(page, TRUNK_COUNT_AT) as usize;
        (page[PAGE_TYPE] == page_type::TRUNK && count <= TRUNK_CAPACITY).then(|| Trunk {
            next: u64_at(page, TRUNK_NEXT_AT),
            count,
            deallocated: deallocated_entries(page).min(count),
        })
    }
}

fn entries(trunk: &[u8; PAGE_SIZE], range: Range<usize>) -> Vec<PageId> {
    range.map(|n| PageId(u64_at(trunk, TRUNK_PAGES_AT + 8 * n))).collect()
}

/// The result of [`Deallocation::step`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    /// This many pages were deallocated, and there may be more.
    Deallocated(usize),
    /// The pass is over. If the free list changed meanwhile, the next pass has more to do.
    Finished,
    /// Storage did not report the page LSNs, or a restore has not copied the pages yet.
    Postponed,
}

/// One pass over the free list.
#[derive(Debug)]
pub struct Deallocation {
    /// The trunks that have work, from the top, each with the end of the entries to deallocate.
    trunks: Vec<(PageId, usize)>,
}

impl Deallocation {
    /// Plans to deallocate the `depth` pages at the bottom of the free list. Reads only the trunks that are not
    /// done yet.
    pub async fn plan(pool: &BufferPool, depth: u64) -> Result<Deallocation, StorageError> {
        let top = || pool.read(CONTROL).map(|page| (u64_at(&page, TRUNK_AT), u64_at(&page, FREE_AT)));
        let (mut next, mut below) = pool.run(top).await?;
        let mut trunks = Vec::new();
        while next != 0 && below > 0 {
            let page = PageId(next);
            let read = || pool.read(page).map(|page| Trunk::read(&page));
            let Some(trunk) = pool.run(read).await? else { break };
            below = below.saturating_sub(trunk.count as u64 + 1);
            let end = trunk.count.min(depth.saturating_sub(below + 1) as usize);
            if trunk.deallocated < end {
                trunks.push((page, end));
            }
            next = if trunk.deallocated == 0 { trunk.next } else { 0 };
            tokio::task::coop::consume_budget().await;
        }
        Ok(Deallocation { trunks })
    }

    /// Deallocates some pages in one MTR, and waits until it is durable. Do not cancel this call while the cache
    /// stays in use, because its pages could then never be read again.
    pub async fn step(&mut self, pool: &BufferPool) -> Result<Progress, StorageError> {
        let Some(&(trunk, end)) = self.trunks.last() else { return Ok(Progress::Finished) };
        let Some(batch) = pool.run(|| Batch::hold(pool, trunk, end)).await? else {
            return Ok(Progress::Finished);
        };
        if batch.entries.end == end {
            self.trunks.pop();
        }
        let mut asked: Vec<PageId> = batch.uncached.iter().map(|hold| hold.page).collect();
        // Always ask for a page, because storage answers only if it can return space.
        if asked.is_empty() {
            asked.push(batch.pages[0]);
        }
        let store = pool.store();
        let Some(lsns) = store.read_page_lsns(&asked).await.filter(|lsns| lsns.len() == asked.len()) else {
            return Ok(Progress::Postponed);
        };
        let bytes = (2 * MAX_RECORD_OVERHEAD * batch.pages.len()) as u64;
        let (progress, lsn) = pool.write_with_reservation(bytes, |mtr| batch.stage(mtr, &lsns)).await?;
        // Leak the holds on cancellation. After an error, no later record can become durable either.
        let holds = ManuallyDrop::new(batch.uncached);
        drop(batch.cached);
        let durable = if lsn == Lsn::ZERO { Ok(()) } else { store.durable(lsn).await };
        drop(ManuallyDrop::into_inner(holds));
        durable?;
        Ok(progress)
    }
}

/// Consecutive entries of a trunk, with a hold on each page.
struct Batch<'a> {
    trunk: PageId,
    entries: Range<usize>,
    pages: Vec<PageId>,
    cached: Vec<PageHold<'a>>,
    /// The uncached pages in page order, in which storage looks them up fastest.
    uncached: Vec<PageHold<'a>>,
}

impl<'a> Batch<'a> {
    /// Holds the next pages of `trunk` before the entry `end`. Returns `None` if there are none.
    fn hold(pool: &'a BufferPool, trunk: PageId, end: usize) -> Step<Option<Batch<'a>>> {
        let page = pool.read(trunk)?;
        let Some(Trunk { count, deallocated: start, .. }) = Trunk::read(&page) else { return Ok(None) };
        let end = end.min(count).min(start + PAGES_PER_MTR.min(pool.holds_max()));
        let mut pages = entries(&page, start..end);
        let (cached, mut uncached): (Vec<_>, Vec<_>) =
            pages.iter().map_while(|page| pool.hold(*page)).partition(PageHold::is_cached);
        drop(page);
        uncached.sort_unstable_by_key(|hold| hold.page);
        pages.truncate(cached.len() + uncached.len());
        let entries = start..start + pages.len();
        Ok((!pages.is_empty()).then_some(Batch { trunk, entries, pages, cached, uncached }))
    }

    /// Stages the records if the pages are still free. `lsns` has the LSNs of the uncached pages.
    fn stage(&self, mtr: &mut MiniTxn<'_>, lsns: &[Lsn]) -> Step<Progress> {
        // A listed page cannot be allocated while its trunk is latched.
        let trunk = mtr.latch(self.trunk)?;
        let Some(header) = Trunk::read(mtr.bytes(trunk)) else { return Ok(Progress::Finished) };
        let is_unchanged = header.deallocated == self.entries.start
            && header.count >= self.entries.end
            && entries(mtr.bytes(trunk), self.entries.clone()) == self.pages;
        if !is_unchanged {
            return Ok(Progress::Finished);
        }
        if header.deallocated == 0 && header.next != 0 {
            let below = mtr.peek(PageId(header.next))?;
            if Trunk::read(&below).is_none_or(|below| below.deallocated < below.count) {
                return Ok(Progress::Finished);
            }
        }
        // A page that a branch has not changed takes no space in it, unless it is about to be copied.
        let begins = mtr.pool().begins();
        let mut cached = self.cached.iter().map(|hold| mtr.latch(hold.page)).collect::<Step<Vec<_>>>()?;
        cached.retain(|page| mtr.page_lsn(*page) > begins);
        let uncached: Vec<_> = self.uncached.iter().zip(lsns).filter(|(_, lsn)| **lsn > begins).collect();
        let count = cached.len() + uncached.len();
        if count < self.pages.len() && mtr.pool().store().copies_origin() {
            return Ok(Progress::Postponed);
        }
        cached.into_iter().for_each(|page| mtr.set_image(page, &[]));
        uncached.into_iter().for_each(|(hold, lsn)| mtr.deallocate_uncached(hold, *lsn));
        mtr.set(trunk, TRUNK_DEALLOCATED_AT, &(self.entries.end as u16).to_le_bytes());
        Ok(Progress::Deallocated(count))
    }
}
