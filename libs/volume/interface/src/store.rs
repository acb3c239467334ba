//! The contract between a page-based engine and its storage.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use sextant_node::BoxFuture;
use sextant_redo::excerpt::Selection;
use sextant_redo::{ClusterId, Lsn, Mtr, Page, PageId, VolumeId};

use crate::{Feed, FilteredPagesFuture, PageImage, VolumeError, images};

/// The right to append a number of log bytes without exceeding the LSN allocation limit (LAL). It is taken before any page is
/// latched, so that an append never waits. Pass it to [`LogStore::append`] or [`LogStore::release`].
#[derive(Debug)]
#[must_use = "pass an unused reservation to `release`, or log space leaks"]
pub struct Reservation {
    /// The number of log bytes reserved.
    pub bytes: u64,
}

/// A guard that counts a transaction as open. Drop it when the transaction ends or starts waiting for durability.
#[derive(Debug, Default)]
pub struct OpenTransaction(Option<Arc<AtomicUsize>>);

impl OpenTransaction {
    /// Increments `open` until the returned guard is dropped.
    pub fn count(open: &Arc<AtomicUsize>) -> OpenTransaction {
        open.fetch_add(1, Relaxed);
        OpenTransaction(Some(Arc::clone(open)))
    }
}

impl Drop for OpenTransaction {
    fn drop(&mut self) {
        if let Some(open) = &self.0 {
            open.fetch_sub(1, Relaxed);
        }
    }
}

/// A volume as a page-based engine sees it: a log to append to, and pages that storage builds from that log.
pub trait LogStore: Send + Sync + 'static {
    /// Returns the volume durable LSN. Every mini-transaction at or below it is permanently durable, and it never decreases.
    fn vdl(&self) -> Lsn;

    /// Returns the LSN of the newest record, whether durable or not.
    fn last(&self) -> Lsn;

    /// Returns the highest page LSN at which a page may be evicted, because storage has all of its changes.
    fn storable(&self) -> Lsn {
        self.vdl()
    }

    /// Returns the current Unix time in seconds, to be recorded in the volume. Returns 0 if there is no clock, or if not every
    /// process that would read the timestamp supports it.
    fn second(&self) -> u32 {
        0
    }

    /// Returns the branch point, or zero for a volume that started empty. Pages with an LSN up to it come from the origin and have
    /// no log in storage, so the first change to such a page must log the whole page.
    fn begins(&self) -> Lsn {
        Lsn::ZERO
    }

    /// Whether this instance should log all pages inherited from the origin, so that the volume no longer needs it.
    fn copies_origin(&self) -> bool {
        false
    }

    /// Stops using the origin. Call it once all pages inherited from the origin are logged.
    fn forget_origin(&self) -> BoxFuture<'_, Result<(), VolumeError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// On a replica, returns the LSN up to which the writer's log is applied to all cached pages. A page must not be newer than
    /// this when it enters the cache.
    fn replayed(&self) -> Lsn {
        Lsn::MAX
    }

    /// Records that the commit at this LSN changes the catalog, so that replicas reload it before they make the commit visible.
    /// Must be called before the VDL can reach that LSN.
    fn catalog_changes_at(&self, _: Lsn) {}

    /// Returns the IDs of the cluster and the volume, or `None` for a store that belongs to no cluster.
    fn identity(&self) -> Option<(ClusterId, VolumeId)> {
        self.feed().map(|feed| feed.identity())
    }

    /// Returns the log stream for replicas, or `None` if this store cannot have replicas.
    fn feed(&self) -> Option<Arc<Feed>> {
        None
    }

    /// Reserves log space if it is available immediately.
    fn try_reserve(&self, bytes: u64) -> Option<Reservation>;

    /// Reserves log space, waiting while the space up to VDL + LAL is exhausted.
    fn reserve(&self, bytes: u64) -> BoxFuture<'_, Result<Reservation, VolumeError>>;

    /// Releases an unused reservation.
    fn release(&self, reservation: Reservation);

    /// Allocates LSNs for the changes of `mtr` (stored in each [`sextant_redo::PageChange`]), links them into the volume, group
    /// and page chains, and queues the records for sending. Returns the LSN of the last record, which is the MTR's consistency
    /// point. Never waits. `on_lsn` runs with that LSN before any other append gets an LSN and before the VDL can reach it, so a
    /// thread that sees that VDL also sees whatever `on_lsn` published.
    ///
    /// The caller must hold the exclusive latch on every page of the MTR and stamp the pages with their LSNs before releasing the
    /// latches, so that a page's records are appended in page chain order.
    fn append(&self, reservation: Reservation, mtr: &mut Mtr, on_lsn: &mut dyn FnMut(Lsn)) -> Lsn;

    /// Registers an open transaction that may commit. While transactions are open, group commit may briefly
    /// delay a commit in [`LogStore::durable`] to wait for them. Stores without group commit return a guard
    /// that does nothing.
    fn open_transaction(&self) -> OpenTransaction {
        OpenTransaction::default()
    }

    /// Whether no other instance can have been granted the volume, so that reads here see its latest state. This costs one clock
    /// read. If it is false, a statement must wait for [`LogStore::confirm_epoch`] before taking its snapshot, or it might miss a
    /// newer writer's commits. It is always true for single-instance stores.
    fn holds_lease(&self) -> bool {
        true
    }

    /// Resolves when storage has confirmed that no newer writer had acknowledged anything at the time of the call. This costs a
    /// round trip to a read quorum, which concurrent calls share, and does not need the metadata service.
    fn confirm_epoch(&self) -> BoxFuture<'_, Result<(), VolumeError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Resolves when `lsn` <= VDL, or fails once that can never happen because the writer is fenced or the volume is lost.
    fn durable(&self, lsn: Lsn) -> BoxFuture<'_, Result<(), VolumeError>>;

    /// Returns the names of the batches that were sent together with `lsn`, as they appear in the storage
    /// nodes' logs. The names are available only briefly after `lsn` became durable.
    fn batches_with(&self, _lsn: Lsn) -> Option<String> {
        None
    }

    /// Reads the newest image of `page` at or below the current VDL, or the zero page if it was never written. Use it only for
    /// uncached pages: a dirty page may be evicted only once its page LSN <= VDL.
    fn read_page(&self, page: PageId) -> BoxFuture<'_, Result<Page, VolumeError>>;

    /// Reads several pages like [`LogStore::read_page`], in as few requests as possible. The results are in request order, and
    /// `None` only means that the page must be read individually.
    fn read_pages(&self, pages: &[PageId]) -> BoxFuture<'_, Vec<Option<PageImage>>> {
        Box::pin(std::future::ready(vec![None; pages.len()]))
    }

    /// Like `read_pages`, but storage returns only the selected rows and columns of the leaf pages. The requests are sent before
    /// the call returns.
    fn read_excerpts(&self, pages: &[PageId], _: &Arc<Selection>) -> FilteredPagesFuture {
        images::no_excerpts(pages)
    }

    /// Returns the LSNs of uncached pages without reading the pages. The LSN is zero for a page that this
    /// volume has not written, even if its origin has. Returns `None` if storage cannot tell at present.
    fn read_page_lsns(&self, _pages: &[PageId]) -> BoxFuture<'_, Option<Vec<Lsn>>> {
        Box::pin(std::future::ready(None))
    }

    /// Ensures that every page up to and including `last` has a protection group, adding groups as needed.
    fn ensure_pages(&self, last: PageId) -> BoxFuture<'_, Result<(), VolumeError>>;

    /// Whether storage has disk space for `page`, which it does not hold yet, without using its reserve.
    fn has_room_for(&self, _page: PageId) -> bool {
        true
    }

    /// Returns the limit that an operator has set on the size of the pages in use, in bytes.
    fn size_limit(&self) -> Option<u64> {
        None
    }

    /// Reports the size of the pages in use, for the metrics and findings about [`LogStore::size_limit`].
    fn record_size(&self, _bytes: u64) {}

    /// Sets the lowest LSN that this instance may still read, which determines the PGMRPL.
    fn set_read_floor(&self, lsn: Lsn);

    /// Resolves when this instance must hand the volume over to another one, by ending its transactions and closing the volume.
    /// Never resolves for single-instance stores.
    fn asked_to_hand_over(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::pending())
    }

    /// Resolves when this instance has lost the volume, because a newer writer fenced it or its lease is irrecoverably gone. The
    /// engine must stop.
    fn lost(&self) -> BoxFuture<'_, VolumeError>;
}
