//! The volume as a replica's page cache and transactions see it. It is read-only, pages are read at the LSN up to which the
//! writer's log is applied, and snapshots see the *visible* LSN.
//!
//! | point | meaning |
//! | --- | --- |
//! | read point | raised before a mini-transaction is applied to the cache, so that any page fetched afterwards includes it |
//! | applied | the last mini-transaction whose changes are in every cached page |
//! | visible | what new snapshots see: *applied*, or the LSN before a catalog change that has not been loaded yet |
//!
//! Invariants: visible <= applied <= read point <= VDL, and none of them ever decreases.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::SeqCst};

use parking_lot::Mutex;
use sextant_redo::excerpt::Selection;
use sextant_redo::{ClusterId, Lsn, Mtr, Page, PageId, PgId, VolumeId};
use tokio::sync::watch;

use super::{DurablePoint, EncodedRecord, PageSource};
use crate::{BoxFuture, FilteredPagesFuture, LogStore, PageImage, Reservation, VolumeError, images};

/// The read-only log store of a replica.
pub struct ReplicaStore {
    source: Arc<dyn PageSource>,
    reads: Mutex<ReadFrom>,
    applied_lsn: AtomicU64,
    visible: AtomicU64,
    /// The timestamp of the writer's report for the visible LSN, in microseconds of the writer's clock.
    visible_lsn_time: AtomicI64,
    dml_scope: Mutex<CatalogLsns>,
    /// A counter that wakes waiters when one of the LSNs advances.
    moved: watch::Sender<u64>,
    /// The reason why replication has ended, once it has.
    ended: watch::Sender<Option<VolumeError>>,
}

/// The read point for page fetches.
struct ReadFrom {
    point: Lsn,
    /// The last LSN of each protection group at or below `point`.
    last_of: Vec<Lsn>,
}

/// The catalog LSNs that limit the visible LSN.
#[derive(Debug, Clone, Copy)]
struct CatalogLsns {
    /// The last commit that changed the catalog, or may have.
    changed: Lsn,
    /// The LSN as of which the catalog in use was loaded.
    read: Lsn,
}

impl ReplicaStore {
    /// Creates the store of a replica that starts at `begins` with an empty cache. `last_of` has each protection group's last LSN
    /// at that point.
    #[must_use]
    pub fn new(source: Arc<dyn PageSource>, begins: Lsn, last_of: Vec<Lsn>) -> Arc<ReplicaStore> {
        Arc::new(ReplicaStore {
            source,
            reads: Mutex::new(ReadFrom { point: begins, last_of }),
            applied_lsn: AtomicU64::new(begins.0),
            visible: AtomicU64::new(begins.0),
            visible_lsn_time: AtomicI64::new(0),
            dml_scope: Mutex::new(CatalogLsns { changed: Lsn::ZERO, read: begins }),
            moved: watch::Sender::new(0),
            ended: watch::Sender::new(None),
        })
    }

    /// Returns the source from which pages are read.
    #[must_use]
    pub fn source(&self) -> &dyn PageSource {
        &*self.source
    }

    /// Raises the read point before `mtr` is applied, so that any page fetch that starts afterwards includes it.
    pub fn begin_apply(&self, mtr: &[EncodedRecord]) {
        let mut reads = self.reads.lock();
        for record in mtr {
            let PgId(group) = record.pg;
            let group = group as usize;
            if reads.last_of.len() <= group {
                reads.last_of.resize(group + 1, Lsn::ZERO);
            }
            reads.last_of[group] = record.lsn;
            reads.point = record.lsn;
        }
    }

    /// Records that every cached page has the log up to `lsn`, which was passed to [`ReplicaStore::begin_apply`].
    pub fn mark_applied(&self, lsn: Lsn) {
        self.applied_lsn.fetch_max(lsn.0, SeqCst);
    }

    /// Returns the LSN of the last mini-transaction that is applied to every cached page.
    #[must_use]
    pub fn applied_lsn(&self) -> Lsn {
        Lsn(self.applied_lsn.load(SeqCst))
    }

    /// Records that all log that was durable at `said.at` is applied. The visible LSN advances only once the last catalog change
    /// in that log has been loaded.
    pub fn mark_caught_up(&self, said: DurablePoint) {
        let mut dml_scope = self.dml_scope.lock();
        dml_scope.changed = dml_scope.changed.max(said.catalog);
        if dml_scope.changed <= dml_scope.read {
            self.visible_lsn_time.store(said.at, SeqCst);
            self.visible.fetch_max(self.applied_lsn().0, SeqCst);
        }
        drop(dml_scope);
        self.moved.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// Returns the time at which the writer reported this replica's visible LSN, in microseconds of the writer's clock.
    #[must_use]
    pub fn visible_lsn_time(&self) -> i64 {
        self.visible_lsn_time.load(SeqCst)
    }

    /// Records that the catalog was reloaded as of `lsn`, which lets the visible LSN advance.
    pub fn mark_catalog_loaded(&self, lsn: Lsn) {
        let mut dml_scope = self.dml_scope.lock();
        dml_scope.read = dml_scope.read.max(lsn);
        let seen = if dml_scope.changed <= dml_scope.read { self.applied_lsn() } else { lsn };
        self.visible.fetch_max(seen.0, SeqCst);
        drop(dml_scope);
        self.moved.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// Records that the durable log up to `lsn` may change the catalog without the writer saying so. Call it
    /// before that log is applied.
    pub fn expect_catalog_change(&self, lsn: Lsn) {
        let mut dml_scope = self.dml_scope.lock();
        dml_scope.changed = dml_scope.changed.max(lsn);
    }

    /// Resolves when the catalog has changed since it was last loaded.
    pub async fn wait_for_catalog_change(&self) {
        let mut moved = self.moved.subscribe();
        loop {
            let dml_scope = *self.dml_scope.lock();
            if dml_scope.changed > dml_scope.read && dml_scope.changed <= self.applied_lsn() {
                return;
            }
            // This cannot fail, because `self` owns the sender.
            let _ = moved.changed().await;
        }
    }

    /// Ends replication and wakes all waiters with the error `why`.
    pub fn stop_with_error(&self, why: VolumeError) {
        self.ended.send_replace(Some(why));
    }

    /// Returns the current read point and the last LSN of the page's protection group at that point.
    fn read_point(&self, page: PageId) -> (Lsn, Lsn) {
        let group = self.source.geometry().pg_for_page(page).0 as usize;
        let reads = self.reads.lock();
        (reads.point, reads.last_of.get(group).copied().unwrap_or(Lsn::ZERO))
    }

    async fn read(&self, page: PageId) -> Result<Page, VolumeError> {
        let (mut moved, mut ended) = (self.moved.subscribe(), self.ended.subscribe());
        loop {
            moved.mark_unchanged();
            let (point, required) = self.read_point(page);
            match self.source.read(page, point, required).await {
                // The page version is gone. Storage discards only versions below the VDL, so the replica's
                // read point has advanced or soon will. Retry at the newer read point.
                Err(VolumeError::ReadPointGone { .. }) if ended.borrow().is_none() => {
                    if self.reads.lock().point == point {
                        tokio::select! {
                            biased;
                            _ = ended.changed() => {}
                            _ = moved.changed() => {}
                        }
                    }
                }
                answer => return answer,
            }
        }
    }

    async fn until_visible(&self, lsn: Lsn) -> Result<(), VolumeError> {
        let (mut moved, mut ended) = (self.moved.subscribe(), self.ended.subscribe());
        loop {
            if self.vdl() >= lsn {
                return Ok(());
            }
            if let Some(why) = ended.borrow().clone() {
                return Err(why);
            }
            tokio::select! {
                _ = moved.changed() => {}
                _ = ended.changed() => {}
            }
        }
    }
}

impl LogStore for ReplicaStore {
    /// Returns the visible LSN.
    fn vdl(&self) -> Lsn {
        Lsn(self.visible.load(SeqCst))
    }

    fn last(&self) -> Lsn {
        self.applied_lsn()
    }

    fn storable(&self) -> Lsn {
        self.applied_lsn()
    }

    fn replayed(&self) -> Lsn {
        self.applied_lsn()
    }

    fn identity(&self) -> Option<(ClusterId, VolumeId)> {
        self.source.identity()
    }

    fn try_reserve(&self, _: u64) -> Option<Reservation> {
        None
    }

    fn reserve(&self, _: u64) -> BoxFuture<'_, Result<Reservation, VolumeError>> {
        Box::pin(std::future::ready(Err(VolumeError::ReadOnly)))
    }

    fn release(&self, _: Reservation) {}

    fn append(&self, _: Reservation, _: &mut Mtr, _: &mut dyn FnMut(Lsn)) -> Lsn {
        unreachable!("a replica cannot reserve log space")
    }

    fn durable(&self, lsn: Lsn) -> BoxFuture<'_, Result<(), VolumeError>> {
        Box::pin(self.until_visible(lsn))
    }

    fn read_page(&self, page: PageId) -> BoxFuture<'_, Result<Page, VolumeError>> {
        Box::pin(self.read(page))
    }

    /// Pages that storage cannot return at this read point are left to single-page reads, which retry at a later one.
    fn read_pages(&self, pages: &[PageId]) -> BoxFuture<'_, Vec<Option<PageImage>>> {
        let asked: Vec<_> = images::requests(self.source.geometry(), pages)
            .map(|some| {
                let (point, required) = self.read_point(some[0]);
                self.source.read_several(some, point, required)
            })
            .collect();
        Box::pin(images::all(asked))
    }

    fn read_excerpts(&self, pages: &[PageId], selection: &Arc<Selection>) -> FilteredPagesFuture {
        let ask = |some: &[PageId]| {
            let (point, required) = self.read_point(some[0]);
            self.source.cut_several(some, point, required, selection)
        };
        Box::pin(images::all(images::requests(self.source.geometry(), pages).map(ask).collect()))
    }

    fn ensure_pages(&self, _: PageId) -> BoxFuture<'_, Result<(), VolumeError>> {
        Box::pin(std::future::ready(Err(VolumeError::ReadOnly)))
    }

    fn set_read_floor(&self, _: Lsn) {}

    fn lost(&self) -> BoxFuture<'_, VolumeError> {
        let mut ended = self.ended.subscribe();
        Box::pin(async move {
            match ended.wait_for(Option::is_some).await {
                Ok(why) => why.clone().unwrap_or(VolumeError::Closed),
                Err(_) => VolumeError::Closed,
            }
        })
    }
}
