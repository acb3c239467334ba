//! An in-memory log store for engine tests. It implements the [`LogStore`] contract, builds pages from the encoded records with
//! [`sextant_redo::apply()`] as a segment does, and lets a test hold back the VDL.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use sextant_redo::excerpt::{FilteredPage, PageFilter, Selection};
use sextant_redo::{
    Batch, BatchBuilder, Geometry, Lsn, Mtr, Page, PageId, PgId, RecordLinks, SegmentId, VolumeEpoch,
    VolumeId, apply,
};
use tokio::sync::watch;

use crate::follow::PageSource;
use crate::{BoxFuture, FilteredPagesFuture, LogStore, Reservation, VolumeError};

struct Log {
    next: Lsn,
    last: Lsn,
    builder: BatchBuilder,
    batches: Vec<Bytes>,
    pages: BTreeMap<PageId, Vec<Page>>,
    held: bool,
    /// Whether all page versions are retained.
    keeps: bool,
    bytes: u64,
    /// For a branch: the origin's pages, which are returned where the branch has not written.
    origin: BTreeMap<PageId, Page>,
}

/// An in-memory [`LogStore`] for tests.
pub struct MemoryStore {
    log: Mutex<Log>,
    vdl: watch::Sender<Lsn>,
    reads: std::sync::atomic::AtomicU64,
    filtered_page_count: std::sync::atomic::AtomicU64,
    /// The epoch of a newer writer, once there is one.
    newer: Mutex<Option<VolumeEpoch>>,
    /// The LSN after which this volume's own log begins.
    begins: Lsn,
}

impl MemoryStore {
    /// Returns the number of filtered pages requested so far.
    pub fn filtered_page_count(&self) -> u64 {
        self.filtered_page_count.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// Creates an empty volume.
    #[must_use]
    pub fn new() -> Arc<MemoryStore> {
        Arc::new(MemoryStore::above(Lsn::ZERO))
    }

    fn above(begins: Lsn) -> MemoryStore {
        let segment = SegmentId { volume: VolumeId(1), pg: PgId(0) };
        let log = Log {
            next: begins.advance(1),
            last: begins,
            builder: BatchBuilder::new(segment, VolumeEpoch(1)),
            batches: Vec::new(),
            pages: BTreeMap::new(),
            held: false,
            keeps: false,
            bytes: 0,
            origin: BTreeMap::new(),
        };
        let reads = std::sync::atomic::AtomicU64::new(0);
        MemoryStore {
            log: Mutex::new(log),
            vdl: watch::Sender::new(begins),
            reads,
            filtered_page_count: 0.into(),
            newer: Mutex::default(),
            begins,
        }
    }

    /// Creates an independent branch of this volume's current durable state.
    #[must_use]
    pub fn branch(&self) -> Arc<MemoryStore> {
        let (log, vdl) = (self.log.lock(), self.vdl());
        let branch = MemoryStore::above(vdl);
        let mut origin = log.origin.clone();
        for (id, versions) in &log.pages {
            let durable = versions.iter().rfind(|page| page.lsn() <= vdl);
            origin.extend(durable.map(|page| (*id, page.clone())));
        }
        branch.log.lock().origin = origin;
        Arc::new(branch)
    }

    /// Holds or releases the VDL. While it is held, it does not advance and commits wait.
    pub fn hold_vdl(&self, held: bool) {
        let mut log = self.log.lock();
        log.held = held;
        if !held {
            self.vdl.send_replace(log.last);
        }
    }

    /// Retains all page versions from now on, so that replicas can read as of any LSN.
    pub fn retain_page_versions(&self) {
        self.log.lock().keeps = true;
    }

    /// Simulates another engine taking over the volume without this one being notified.
    pub fn simulate_takeover(&self) {
        *self.newer.lock() = Some(VolumeEpoch(2));
    }

    /// Returns a copy of the durable state, as a new engine would find it after this one was killed. Everything above the VDL is
    /// lost.
    #[must_use]
    pub fn crash(&self) -> Arc<MemoryStore> {
        let copy = Arc::new(MemoryStore::above(self.begins));
        // Read the VDL under this lock, or a concurrent append could discard the page versions that it refers to.
        let log = self.log.lock();
        let vdl = self.vdl();
        {
            let mut new = copy.log.lock();
            for (id, versions) in &log.pages {
                let kept: Vec<Page> = versions.iter().filter(|p| p.lsn() <= vdl).cloned().collect();
                new.pages.insert(*id, kept);
            }
            new.origin.clone_from(&log.origin);
            new.last = vdl;
            new.next = log.next;
        }
        copy.vdl.send_replace(vdl);
        copy
    }

    /// Like [`MemoryStore::crash`], but as if exactly the first `count` mini-transactions had been durable.
    #[must_use]
    pub fn crash_after(&self, count: usize) -> Arc<MemoryStore> {
        let copy = MemoryStore::new();
        let (batches, next) = {
            let log = self.log.lock();
            (log.batches[..count].to_vec(), log.next)
        };
        let mut new = copy.log.lock();
        for bytes in &batches {
            new.apply(bytes);
        }
        new.last = batches.last().map_or(Lsn::ZERO, last_lsn);
        new.next = next;
        copy.vdl.send_replace(new.last);
        drop(new);
        copy
    }

    /// Discards a branch's origin pages, leaving only the pages that it has written itself.
    pub fn discard_origin(&self) {
        self.log.lock().origin.clear();
    }

    /// Returns the number of log bytes appended so far.
    #[must_use]
    pub fn log_bytes(&self) -> u64 {
        self.log.lock().bytes
    }

    /// Returns the number of pages read so far.
    #[must_use]
    pub fn page_read_count(&self) -> u64 {
        self.reads.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// Returns all batches so far, one per mini-transaction.
    #[must_use]
    pub fn batches(&self) -> Vec<Bytes> {
        self.log.lock().batches.clone()
    }
}

fn last_lsn(batch: &Bytes) -> Lsn {
    let batch = Batch::decode(batch).expect("the builder makes valid batches");
    batch.records().flatten().last().map_or(Lsn::ZERO, |(_, record)| record.links.lsn)
}

impl Log {
    fn append(&mut self, mtr: &mut Mtr) -> Lsn {
        let count = mtr.changes().len();
        for (n, change) in mtr.changes_mut().iter_mut().enumerate() {
            change.lsn = self.next;
            let links = RecordLinks {
                lsn: self.next,
                prev_volume: self.last,
                prev_pg: self.last,
                is_cpl: n + 1 == count,
            };
            self.last = self.next;
            let len = self.builder.push(links, change) as u64;
            self.next = self.next.advance(len);
            self.bytes += len;
        }
        let (_, bytes) = self.builder.seal(Lsn::ZERO, Lsn::ZERO);
        self.apply(&bytes);
        self.batches.push(bytes);
        self.last
    }

    fn apply(&mut self, bytes: &Bytes) {
        let batch = Batch::decode(bytes).expect("the builder makes valid batches");
        for (_, record) in batch.records().flatten() {
            let versions = self.pages.entry(record.page).or_default();
            let mut page = versions.last().cloned().unwrap_or_else(Page::zero);
            apply(&record, &mut page.0).expect("the engine keeps the page chain");
            if !self.held && !self.keeps {
                versions.clear();
            }
            versions.push(page);
        }
    }
}

impl PageSource for MemoryStore {
    fn geometry(&self) -> Geometry {
        Geometry::DEFAULT
    }

    fn follow(&self, _: VolumeEpoch, _: Vec<sextant_redo::groups::PgInfo>) {}

    fn read(&self, page: PageId, read_point: Lsn, _: Lsn) -> BoxFuture<'_, Result<Page, VolumeError>> {
        self.reads.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        let log = self.log.lock();
        let versions = log.pages.get(&page);
        let image = versions.and_then(|versions| versions.iter().rfind(|page| page.lsn() <= read_point));
        Box::pin(std::future::ready(Ok(image.cloned().unwrap_or_else(Page::zero))))
    }
}

impl LogStore for MemoryStore {
    fn holds_lease(&self) -> bool {
        self.newer.lock().is_none()
    }

    fn confirm_epoch(&self) -> BoxFuture<'_, Result<(), VolumeError>> {
        let newer = *self.newer.lock();
        Box::pin(std::future::ready(
            newer.map_or(Ok(()), |current| Err(VolumeError::Fenced { ours: VolumeEpoch(1), current })),
        ))
    }

    fn vdl(&self) -> Lsn {
        *self.vdl.borrow()
    }

    fn begins(&self) -> Lsn {
        self.begins
    }

    fn last(&self) -> Lsn {
        self.log.lock().last
    }

    fn try_reserve(&self, bytes: u64) -> Option<Reservation> {
        Some(Reservation { bytes })
    }

    fn reserve(&self, bytes: u64) -> BoxFuture<'_, Result<Reservation, VolumeError>> {
        Box::pin(std::future::ready(Ok(Reservation { bytes })))
    }

    fn release(&self, _: Reservation) {}

    fn append(&self, reservation: Reservation, mtr: &mut Mtr, on_lsn: &mut dyn FnMut(Lsn)) -> Lsn {
        assert!(
            mtr.max_log_bytes() as u64 <= reservation.bytes,
            "the reservation covers the mini-transaction"
        );
        let mut log = self.log.lock();
        let lsn = log.append(mtr);
        on_lsn(lsn);
        if !log.held {
            self.vdl.send_replace(lsn);
        }
        lsn
    }

    fn durable(&self, lsn: Lsn) -> BoxFuture<'_, Result<(), VolumeError>> {
        let mut vdl = self.vdl.subscribe();
        Box::pin(
            async move { vdl.wait_for(|v| *v >= lsn).await.map(|_| ()).map_err(|_| VolumeError::Closed) },
        )
    }

    fn read_page(&self, page: PageId) -> BoxFuture<'_, Result<Page, VolumeError>> {
        self.reads.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        let log = self.log.lock();
        let vdl = self.vdl();
        let image = log.pages.get(&page).and_then(|versions| versions.iter().rev().find(|p| p.lsn() <= vdl));
        let image = image.or_else(|| log.origin.get(&page)).cloned();
        Box::pin(std::future::ready(Ok(image.unwrap_or_else(Page::zero))))
    }

    fn read_excerpts(&self, pages: &[PageId], selection: &Arc<Selection>) -> FilteredPagesFuture {
        self.filtered_page_count.fetch_add(pages.len() as u64, std::sync::atomic::Ordering::Relaxed);
        let (log, vdl, mut cutter) = (self.log.lock(), self.vdl(), PageFilter::new(selection));
        let cut = |page| {
            let image = log.pages.get(page)?.iter().rfind(|image| image.lsn() <= vdl)?;
            FilteredPage::decode(&cutter.apply(&image.0)?.into()).ok()
        };
        Box::pin(std::future::ready(pages.iter().map(cut).collect::<Vec<_>>()))
    }

    fn read_page_lsns(&self, pages: &[PageId]) -> BoxFuture<'_, Option<Vec<Lsn>>> {
        let log = self.log.lock();
        let lsn = |page| log.pages.get(page).and_then(|all| all.last()).map_or(Lsn::ZERO, Page::lsn);
        Box::pin(std::future::ready(Some(pages.iter().map(lsn).collect::<Vec<_>>())))
    }

    fn ensure_pages(&self, _: PageId) -> BoxFuture<'_, Result<(), VolumeError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn set_read_floor(&self, _: Lsn) {}

    fn lost(&self) -> BoxFuture<'_, VolumeError> {
        Box::pin(std::future::pending())
    }
}
