//! The contract between a paged engine and its storage.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use sextant_node::BoxFuture;
use sextant_redo::excerpt::Selection;
use sextant_redo::{Lsn, Mtr, Page, PageId};

use crate::{Excerpts, Feed, PageImage, VolumeError, images};

/// The right to append so many bytes of log without exceeding the LSN allocation limit (LAL). Taken before any page is
/// latched, so that an append never waits; given to [`LogStore::append`], or back to [`LogStore::release`].
#[derive(Debug)]
#[must_use = "an unused reservation goes back with `release`, or log space leaks"]
pub struct Reservation {
    /// Bytes of log.
    pub bytes: u64,
}

/// Says that a transaction is open, until it is dropped: when the transaction ends, or begins to wait to be durable.
#[derive(Debug, Default)]
pub struct OpenTransaction(Option<Arc<AtomicUsize>>);

impl OpenTransaction {
    /// One more of those that `open` counts.
    pub(crate) fn count(open: &Arc<AtomicUsize>) -> OpenTransaction {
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

/// A volume as a paged engine sees it: a log to append to, and pages that storage makes from that log.
pub trait LogStore: Send + Sync + 'static {
    /// Volume durable LSN: every mini-transaction at or below it is durable for ever. Never regresses.
    fn vdl(&self) -> Lsn;

    /// LSN of the newest record, durable or not.
    fn last(&self) -> Lsn;

    /// A page of at most this LSN may leave the cache: storage has all of its changes.
    fn storable(&self) -> Lsn {
        self.vdl()
    }

    /// The second that it is (Unix time), if it is to be written down in the volume; 0 where no clock is known, or not every
    /// process that would read it.
    fn second(&self) -> u32 {
        0
    }

    /// Pages up to this LSN are another volume's, from which this one began: storage has none of their log. Who changes such a page logs
    /// all of it. Zero for a volume that began empty.
    fn begins(&self) -> Lsn {
        Lsn::ZERO
    }

    /// Whether this instance is to log all such pages, so that the volume needs its origin no more.
    fn copies_origin(&self) -> bool {
        false
    }

    /// Says that they are all logged.
    fn forget_origin(&self) -> BoxFuture<'_, Result<(), VolumeError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Where another engine's log is applied to cached pages: every one of them has it up to here. No cached page may be
    /// newer when it becomes resident.
    fn replayed(&self) -> Lsn {
        Lsn::MAX
    }

    /// A commit with this LSN changes the catalog: replicas read that before they show the commit. To be said before the VDL can
    /// reach it.
    fn catalog_changes_at(&self, _: Lsn) {}

    /// What replicas follow; `None` where there can be none.
    fn feed(&self) -> Option<Arc<Feed>> {
        None
    }

    /// Takes log space if there is some at once.
    fn try_reserve(&self, bytes: u64) -> Option<Reservation>;

    /// Takes log space, waiting while VDL + LAL is used up.
    fn reserve(&self, bytes: u64) -> BoxFuture<'_, Result<Reservation, VolumeError>>;

    /// Gives back a reservation that was not needed.
    fn release(&self, reservation: Reservation);

    /// Allocates LSNs for the changes of `mtr` (stored in each [`sextant_redo::PageChange`]), links them into the
    /// volume, group and page chains, and queues the records for sending. Returns the LSN of the last record, the MTR's
    /// consistency point. Never waits. `on_lsn` runs with that LSN before any other append gets one and before the VDL
    /// can reach it: a thread that sees that VDL sees what it publishes.
    ///
    /// The caller holds the exclusive latch of every page of the MTR and stamps the pages with the LSNs before it lets
    /// go, so a page's records are appended in the order of its page chain.
    fn append(&self, reservation: Reservation, mtr: &mut Mtr, on_lsn: &mut dyn FnMut(Lsn)) -> Lsn;

    /// Tells of a transaction that may commit. While some are open, one that waits in [`LogStore::durable`] may be kept a
    /// moment for their company. Counts nothing where that plays no role.
    fn open_transaction(&self) -> OpenTransaction {
        OpenTransaction::default()
    }

    /// True while no other instance can have been granted the volume: the newest state that is read here is the volume's newest.
    /// Costs a look at a clock. A statement that finds it false waits for [`LogStore::confirm_epoch`] before it takes its snapshot,
    /// or it might not see what a newer writer has acknowledged. Always true where there is one instance only.
    fn holds_lease(&self) -> bool {
        true
    }

    /// Resolves when storage has confirmed, after the call, that no newer writer had acknowledged anything by then. Costs a round
    /// trip to a read quorum; calls that wait at once share it. Needs no metadata service.
    fn confirm_epoch(&self) -> BoxFuture<'_, Result<(), VolumeError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Resolves when `lsn` <= VDL, or fails when it never will be (fenced, volume lost).
    fn durable(&self, lsn: Lsn) -> BoxFuture<'_, Result<(), VolumeError>>;

    /// What the log with the record `lsn` is called in the logs of storage nodes, for a little while after it was durable.
    fn batches_with(&self, _lsn: Lsn) -> Option<String> {
        None
    }

    /// The newest image of `page` at or below the current VDL; the zero page if it was never written. Only for pages
    /// that are not cached: a dirty page may leave the cache only once its page LSN <= VDL.
    fn read_page(&self, page: PageId) -> BoxFuture<'_, Result<Page, VolumeError>>;

    /// Reads several pages as [`LogStore::read_page`] reads one, by as few requests as that takes. In the order asked for; `None` says no more
    /// of a page than that it is to be read by itself.
    fn read_pages(&self, pages: &[PageId]) -> BoxFuture<'_, Vec<Option<PageImage>>> {
        Box::pin(std::future::ready(vec![None; pages.len()]))
    }

    /// The same for excerpts of leaves, which storage is asked for before the call returns.
    fn read_excerpts(&self, pages: &[PageId], _: &Arc<Selection>) -> Excerpts {
        images::no_excerpts(pages)
    }

    /// Makes sure that every page up to and including `last` has a protection group, adding groups as needed.
    fn ensure_pages(&self, last: PageId) -> BoxFuture<'_, Result<(), VolumeError>>;

    /// Says the lowest LSN that this instance may still read (for the PGMRPL).
    fn set_read_floor(&self, lsn: Lsn);

    /// Resolves when this instance is to hand the volume over to another one: it ends its transactions, and closes the volume.
    /// Never where there is one instance only.
    fn asked_to_hand_over(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::pending())
    }

    /// Resolves when the volume is lost to this instance: fenced by a newer writer, or its lease is gone and cannot be
    /// had back. The engine must stop.
    fn lost(&self) -> BoxFuture<'_, VolumeError>;
}
