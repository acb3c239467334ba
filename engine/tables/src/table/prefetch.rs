//! Prefetching for scans. A scan that misses the cache requests the following leaves before it needs them, in growing numbers. It
//! issues the next request well before the previous one is consumed, so that storage reads overlap with the scan.

use std::collections::VecDeque;
use std::ops::Bound;

use sextant_pages::btree::{Tree, UpcomingLeaves};
use sextant_pages::buffer::{BufferPool, FrameLocation, Step, StepInterruption};

use super::Table;
use crate::txn::{TransactionSystem, TxnError};

/// The initial prefetch distance, in leaves.
const FIRST: usize = 4;
/// The maximum prefetch distance, in leaves.
const MOST: usize = 256;
/// The number of leaves in one request. They become readable when that request completes, independently of other requests.
pub(super) const REQUEST: usize = 64;
/// A bulk read keeps this many of its most recent leaves cached, because an UPDATE or DELETE revisits the
/// rows that its scan found.
const BEHIND: usize = 32;

/// The prefetch state of a scan.
#[derive(Debug, Default)]
pub(super) struct ReadAhead {
    /// The number of leaves to prefetch next. Zero until the first cache miss.
    leaves: usize,
    /// The number of leaves in the last prefetch.
    asked: usize,
    /// The number of prefetched leaves that the scan has not reached yet.
    unread: usize,
    /// The leaves that are cached only for this scan, because it is a bulk read (see `is_bulk_read`).
    bulk_leaves: VecDeque<FrameLocation>,
    /// Whether the scan is a bulk read: it has proved to be long, and its table is too large for the cache.
    pub(super) is_bulk_read: bool,
    /// The first key beyond this scan's range. Later leaves belong to another worker, which may have finished with them.
    pub(super) end: Option<[u8; 8]>,
}

/// Returns at most `most` leaves of a tree, starting at a key bound.
pub(super) fn leaves_from(
    system: &TransactionSystem,
    tree: &Tree,
    (from, end): (&Bound<Vec<u8>>, Option<&[u8]>),
    most: usize,
) -> UpcomingLeaves {
    let key: &[u8] = match from {
        Bound::Included(key) | Bound::Excluded(key) => key,
        Bound::Unbounded => &[],
    };
    // If an inner node is uncached or damaged, prefetch nothing; the scan's own read will fetch the node or
    // report the damage.
    tree.leaves_from(system.pool(), (key, end), most).unwrap_or_default()
}

impl ReadAhead {
    /// Reruns a leaf read that missed the cache, and prefetches the following leaves. The first miss prefetches nothing, because
    /// the scan may need only one row.
    pub(super) async fn read<T>(
        &mut self,
        table: &Table,
        from: &Bound<Vec<u8>>,
        step: impl FnMut() -> Step<T> + Send,
    ) -> Result<T, TxnError> {
        if self.leaves > 0 {
            self.unread = 0;
            self.ask(table, from);
        }
        self.leaves = self.leaves.max(FIRST);
        Ok(table.system.pool().run(step).await?)
    }

    /// Prefetches more leaves if needed. Call this before reading each leaf.
    pub(super) fn next(&mut self, table: &Table, from: &Bound<Vec<u8>>) {
        if self.unread == 0 {
            return;
        }
        self.unread -= 1;
        if self.asked - self.unread >= REQUEST.min(self.asked.div_ceil(2)) {
            self.ask(table, from);
        }
    }

    /// Releases old bulk-read leaves from the cache. Call this after reading each leaf.
    pub(super) fn passed(&mut self, pool: &BufferPool, frame: Option<FrameLocation>) {
        self.bulk_leaves.extend(frame);
        if self.bulk_leaves.len() > BEHIND
            && let Some(first) = self.bulk_leaves.pop_front()
        {
            pool.release_bulk_read_frame(first);
        }
    }

    /// Releases the remaining bulk-read leaves. Call this when the scan ends.
    pub(super) fn end(&mut self, pool: &BufferPool) {
        self.bulk_leaves.drain(..).for_each(|frame| pool.release_bulk_read_frame(frame));
    }

    /// Requests the leaves that follow those already requested.
    fn ask(&mut self, table: &Table, from: &Bound<Vec<u8>>) {
        let keys = (from, self.end.as_ref().map(|end| &end[..]));
        let UpcomingLeaves { pages, in_all, .. } = leaves_from(&table.system, &table.tree, keys, self.leaves);
        for some in pages[self.unread.min(pages.len())..].chunks(REQUEST) {
            table.system.shared_pool().prefetch(some, in_all);
        }
        (self.asked, self.unread) = (pages.len(), pages.len());
        self.is_bulk_read |= self.leaves >= REQUEST && table.system.pool().is_too_small_for(in_all);
        self.leaves = (self.leaves * 2).min(MOST);
    }
}

/// The prefetch state of a pass over a whole tree.
#[derive(Debug, Default)]
pub(super) struct TreePrefetch {
    /// The number of leaves to read before the next request.
    until_next: usize,
}

impl TreePrefetch {
    /// Prefetches more leaves if needed. Call this before reading each leaf.
    pub(super) fn next(&mut self, system: &TransactionSystem, tree: &Tree, from: &Bound<Vec<u8>>) {
        if self.until_next == 0 {
            // These leaves are not fetched as bulk-read pages, because the caller looks the rows up again and needs their leaf to
            // stay cached.
            let pages = leaves_from(system, tree, (from, None), MOST).pages;
            pages.chunks(REQUEST).for_each(|some| system.shared_pool().prefetch(some, 0));
            // A short list ends with its parent node, and the next one can be requested only from there.
            self.until_next = pages.len().clamp(1, REQUEST);
        }
        self.until_next -= 1;
    }
}

/// Prefetches for a pass over ascending keys. It costs nothing while their leaves are cached.
pub(crate) struct SortedPrefetch<'a> {
    system: &'a TransactionSystem,
    tree: Tree,
    /// The number of keys at the end whose leaves have not been requested.
    unrequested: usize,
}

impl<'a> SortedPrefetch<'a> {
    pub(crate) fn new(system: &'a TransactionSystem, tree: Tree) -> SortedPrefetch<'a> {
        SortedPrefetch { system, tree, unrequested: usize::MAX }
    }

    /// Passes on the result of a step for the first of `rest`. If the step missed a page, requests the leaves of the next keys.
    pub(crate) fn on_miss<T>(&mut self, result: Step<T>, rest: &[impl AsRef<[u8]>]) -> Step<T> {
        if !matches!(result, Err(StepInterruption::Missing(_))) || rest.len() > self.unrequested {
            return result;
        }
        let (mut leaves, mut count) = (Vec::new(), 0);
        while leaves.len() < REQUEST
            && let Some(key) = rest.get(count)
            && let Ok(found) = self.tree.leaves_from(self.system.pool(), (key.as_ref(), None), 1)
        {
            if found.pages.first() != leaves.last() {
                leaves.extend(found.pages);
            }
            count += 1;
        }
        self.unrequested = rest.len() - count;
        self.system.shared_pool().prefetch(&leaves, 0);
        result
    }
}
