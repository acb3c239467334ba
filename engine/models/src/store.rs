//! The model volume under the page cache. It wraps `sextant_volume_interface::memory`, makes reads slow and fallible, and checks that the
//! cache uses the volume correctly.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};

use parking_lot::Mutex;
use sextant_redo::{Lsn, Mtr, Page, PageId};
use sextant_volume_interface::memory::MemoryStore;
use sextant_volume_interface::{BoxFuture, LogStore, PageImage, Reservation, VolumeError};

use crate::sync::{one_in, scheduling_point, yield_now};

/// The model volume. Its own state uses ordinary synchronization, so accessing it is not a scheduling point.
pub(crate) struct ModelStore {
    pub(crate) memory: Arc<MemoryStore>,
    /// Whether page reads fail at random.
    pub(crate) failing: AtomicBool,
    /// The number of page reads started.
    pub(crate) reads: AtomicU64,
    under_way: Mutex<BTreeSet<PageId>>,
    reserved: AtomicI64,
}

/// A guard that marks a page read as in flight until it completes or is cancelled.
struct UnderWay<'a>(&'a ModelStore, PageId);

impl Drop for UnderWay<'_> {
    fn drop(&mut self) {
        self.0.under_way.lock().remove(&self.1);
    }
}

impl ModelStore {
    pub(crate) fn new() -> Arc<ModelStore> {
        Arc::new(ModelStore {
            memory: MemoryStore::new(),
            failing: AtomicBool::new(false),
            reads: AtomicU64::new(0),
            under_way: Mutex::new(BTreeSet::new()),
            reserved: AtomicI64::new(0),
        })
    }

    /// Checks that no log reservation or page read is outstanding at the end of a model.
    pub(crate) fn check_ended(&self) {
        assert_eq!(
            self.reserved.load(Ordering::Relaxed),
            0,
            "a log space reservation was leaked or given back twice"
        );
        assert!(self.under_way.lock().is_empty(), "a page read is still in flight at the end of the model");
    }

    fn begin(&self, page: PageId) -> UnderWay<'_> {
        assert!(self.under_way.lock().insert(page), "{page:?} has two storage reads in flight at once");
        self.reads.fetch_add(1, Ordering::Relaxed);
        UnderWay(self, page)
    }

    async fn read(&self, page: PageId) -> Result<Page, VolumeError> {
        let _under_way = self.begin(page);
        yield_now().await;
        if self.failing.load(Ordering::Relaxed) && one_in(3) {
            return Err(VolumeError::Closed);
        }
        let image = self.memory.read_page(page).await;
        // Let other threads run, so that the page image may be stale by the time it is returned.
        yield_now().await;
        image
    }
}

impl LogStore for ModelStore {
    fn vdl(&self) -> Lsn {
        self.memory.vdl()
    }

    fn last(&self) -> Lsn {
        self.memory.last()
    }

    fn try_reserve(&self, bytes: u64) -> Option<Reservation> {
        if one_in(4) {
            return None;
        }
        self.reserved.fetch_add(bytes as i64, Ordering::Relaxed);
        self.memory.try_reserve(bytes)
    }

    fn reserve(&self, bytes: u64) -> BoxFuture<'_, Result<Reservation, VolumeError>> {
        self.reserved.fetch_add(bytes as i64, Ordering::Relaxed);
        self.memory.reserve(bytes)
    }

    fn release(&self, reservation: Reservation) {
        self.reserved.fetch_sub(reservation.bytes as i64, Ordering::Relaxed);
        self.memory.release(reservation);
    }

    fn append(&self, reservation: Reservation, mtr: &mut Mtr, on_lsn: &mut dyn FnMut(Lsn)) -> Lsn {
        self.reserved.fetch_sub(reservation.bytes as i64, Ordering::Relaxed);
        let lsn = self.memory.append(reservation, mtr, on_lsn);
        // Let other threads run while the record is in the log but not yet applied to the cached pages.
        scheduling_point();
        lsn
    }

    fn durable(&self, lsn: Lsn) -> BoxFuture<'_, Result<(), VolumeError>> {
        self.memory.durable(lsn)
    }

    fn read_page(&self, page: PageId) -> BoxFuture<'_, Result<Page, VolumeError>> {
        Box::pin(self.read(page))
    }

    /// Reads several pages and omits some of them at random.
    fn read_pages(&self, pages: &[PageId]) -> BoxFuture<'_, Vec<Option<PageImage>>> {
        let under_way: Vec<_> = pages.iter().map(|page| self.begin(*page)).collect();
        Box::pin(async move {
            yield_now().await;
            let mut images = Vec::with_capacity(under_way.len());
            for read in under_way {
                let image = if one_in(4) { None } else { self.memory.read_page(read.1).await.ok() };
                images.push(image.map(PageImage::from));
            }
            // Let other threads run, so that the page images may be stale by the time they are returned.
            yield_now().await;
            images
        })
    }

    fn ensure_pages(&self, last: PageId) -> BoxFuture<'_, Result<(), VolumeError>> {
        self.memory.ensure_pages(last)
    }

    fn set_read_floor(&self, lsn: Lsn) {
        self.memory.set_read_floor(lsn);
    }

    fn lost(&self) -> BoxFuture<'_, VolumeError> {
        self.memory.lost()
    }
}
