//! The volume as a replica's page cache and transactions see it. Nothing can be written; pages are read at the point up to which the
//! writer's log is applied here; snapshots see what is *visible*.
//!
//! | point | meaning |
//! | --- | --- |
//! | read point | raised before a mini-transaction is applied to the cache: a page that is fetched from then on has it |
//! | applied | the last mini-transaction whose changes are in every cached page |
//! | visible | what new snapshots see: *applied*, or what came before a change of the catalog that is not read yet |
//!
//! What must hold: visible <= applied <= read point <= VDL, and none of them ever goes back.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::SeqCst};

use parking_lot::Mutex;
use sextant_redo::excerpt::Selection;
use sextant_redo::{Lsn, Mtr, Page, PageId, PgId};
use tokio::sync::watch;

use super::{Durable, Located, PageSource};
use crate::{BoxFuture, Excerpts, LogStore, PageImage, Reservation, VolumeError, images};

/// See the module.
pub struct ReplicaStore {
    source: Arc<dyn PageSource>,
    reads: Mutex<ReadFrom>,
    applied: AtomicU64,
    visible: AtomicU64,
    /// When the writer said how far it was that is visible now, in microseconds of its clock.
    said_at: AtomicI64,
    sight: Mutex<Sight>,
    /// Counts moves of the points above, for those who wait for one.
    moved: watch::Sender<u64>,
    /// Why nothing more comes.
    ended: watch::Sender<Option<VolumeError>>,
}

/// Where pages are read.
struct ReadFrom {
    point: Lsn,
    /// The last record of each protection group at or below it.
    last_of: Vec<Lsn>,
}

/// What the catalog has to do with what is visible.
#[derive(Debug, Clone, Copy)]
struct Sight {
    /// The last commit, applied here, that changed the catalog.
    changed: Lsn,
    /// The catalog that statements use is as of here.
    read: Lsn,
}

impl ReplicaStore {
    /// A replica that begins at `begins`, with an empty cache; `last_of` is each protection group's last record there.
    #[must_use]
    pub fn new(source: Arc<dyn PageSource>, begins: Lsn, last_of: Vec<Lsn>) -> Arc<ReplicaStore> {
        Arc::new(ReplicaStore {
            source,
            reads: Mutex::new(ReadFrom { point: begins, last_of }),
            applied: AtomicU64::new(begins.0),
            visible: AtomicU64::new(begins.0),
            said_at: AtomicI64::new(0),
            sight: Mutex::new(Sight { changed: Lsn::ZERO, read: begins }),
            moved: watch::Sender::new(0),
            ended: watch::Sender::new(None),
        })
    }

    /// Where it reads pages.
    #[must_use]
    pub fn source(&self) -> &dyn PageSource {
        &*self.source
    }

    /// Before a mini-transaction is applied: whoever begins to fetch a page from now on gets it with that.
    pub fn begin(&self, mtr: &[Located]) {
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

    /// Every cached page has what [`ReplicaStore::begin`] was told.
    pub fn applied_to(&self, lsn: Lsn) {
        self.applied.fetch_max(lsn.0, SeqCst);
    }

    /// The last mini-transaction that every cached page has.
    #[must_use]
    pub fn applied(&self) -> Lsn {
        Lsn(self.applied.load(SeqCst))
    }

    /// All that was durable at `said.at` is applied. What is visible stands until the last change of the catalog in it has been read.
    pub fn caught_up(&self, said: Durable) {
        let mut sight = self.sight.lock();
        sight.changed = sight.changed.max(said.catalog);
        if sight.changed <= sight.read {
            self.said_at.store(said.at, SeqCst);
            self.visible.fetch_max(self.applied().0, SeqCst);
        }
        drop(sight);
        self.moved.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// When the writer was where this replica is, in microseconds of its clock.
    #[must_use]
    pub fn said_at(&self) -> i64 {
        self.said_at.load(SeqCst)
    }

    /// The catalog that statements use from now on is as of `lsn`.
    pub fn catalog_read(&self, lsn: Lsn) {
        let mut sight = self.sight.lock();
        sight.read = sight.read.max(lsn);
        let seen = if sight.changed <= sight.read { self.applied() } else { lsn };
        self.visible.fetch_max(seen.0, SeqCst);
        drop(sight);
        self.moved.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// Resolves when the catalog has changed since it was read.
    pub async fn catalog_changed(&self) {
        let mut moved = self.moved.subscribe();
        loop {
            let sight = *self.sight.lock();
            if sight.changed > sight.read {
                return;
            }
            // The sender lives as long as `self`.
            let _ = moved.changed().await;
        }
    }

    /// Nothing more comes: whoever waits is told why.
    pub fn end(&self, why: VolumeError) {
        self.ended.send_replace(Some(why));
    }

    /// At which point a page is read, and the last record of its protection group there.
    fn read_point(&self, page: PageId) -> (Lsn, Lsn) {
        let group = self.source.geometry().pg_of(page).0 as usize;
        let reads = self.reads.lock();
        (reads.point, reads.last_of.get(group).copied().unwrap_or(Lsn::ZERO))
    }

    async fn read(&self, page: PageId) -> Result<Page, VolumeError> {
        let (mut moved, mut ended) = (self.moved.subscribe(), self.ended.subscribe());
        loop {
            moved.mark_unchanged();
            let (point, required) = self.read_point(page);
            match self.source.read(page, point, required).await {
                // Storage gives up nothing above what is durable: log has been applied since, or will be in a moment.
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
    /// What is visible.
    fn vdl(&self) -> Lsn {
        Lsn(self.visible.load(SeqCst))
    }

    fn last(&self) -> Lsn {
        self.applied()
    }

    fn storable(&self) -> Lsn {
        self.applied()
    }

    fn replayed(&self) -> Lsn {
        self.applied()
    }

    fn try_reserve(&self, _: u64) -> Option<Reservation> {
        None
    }

    fn reserve(&self, _: u64) -> BoxFuture<'_, Result<Reservation, VolumeError>> {
        Box::pin(std::future::ready(Err(VolumeError::ReadOnly)))
    }

    fn release(&self, _: Reservation) {}

    fn append(&self, _: Reservation, _: &mut Mtr, _: &mut dyn FnMut(Lsn)) -> Lsn {
        unreachable!("a replica gives no reservations")
    }

    fn durable(&self, lsn: Lsn) -> BoxFuture<'_, Result<(), VolumeError>> {
        Box::pin(self.until_visible(lsn))
    }

    fn read_page(&self, page: PageId) -> BoxFuture<'_, Result<Page, VolumeError>> {
        Box::pin(self.read(page))
    }

    /// What storage does not give at this point, it gives at a later one to who asks for the page alone.
    fn read_pages(&self, pages: &[PageId]) -> BoxFuture<'_, Vec<Option<PageImage>>> {
        let asked: Vec<_> = images::requests(self.source.geometry(), pages)
            .map(|some| {
                let (point, required) = self.read_point(some[0]);
                self.source.read_several(some, point, required)
            })
            .collect();
        Box::pin(images::all(asked))
    }

    fn read_excerpts(&self, pages: &[PageId], selection: &Arc<Selection>) -> Excerpts {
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
