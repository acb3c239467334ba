//! A log store for tests, which adds latency, injected failures and counters to the in-memory store in
//! `sextant_volume_interface::memory`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU32, AtomicU64, Ordering};

use parking_lot::Mutex;
use sextant_redo::{Lsn, Mtr, Page, PageId};
use sextant_volume_interface::memory::MemoryStore;
use sextant_volume_interface::{BoxFuture, LogStore, PageImage, Reservation, VolumeError};
use tokio::sync::Semaphore;

/// An in-memory log store with latency, injected failures and counters.
pub struct TestStore {
    /// The underlying in-memory store.
    pub memory: Arc<MemoryStore>,
    /// The number of page reads started.
    pub reads: AtomicU64,
    /// A semaphore from which each read takes a permit. Without permits, reads block.
    pub gate: Semaphore,
    /// A result that the next read returns instead of the real page.
    pub next_read: Mutex<Option<Result<Page, VolumeError>>>,
    /// The number of multi-page read requests.
    pub reads_of_several: AtomicU64,
    /// Whether the store supports multi-page reads. Pages whose read fails are omitted from the result.
    pub gives_several: AtomicBool,
    /// Selects the reads that fail as if no storage copy responded.
    pub failing: Mutex<ReadFailureMode>,
    /// The number of injected read failures so far.
    pub failed: AtomicU64,
    /// The log bytes that are reserved and neither released nor used.
    pub reserved: AtomicI64,
    /// One more than the highest page passed to `ensure_pages`.
    pub ensured: AtomicU64,
    /// The time in seconds that the store reports.
    pub second: AtomicU32,
}

/// Selects the reads that fail.
#[derive(Debug, Clone, Copy)]
pub enum ReadFailureMode {
    /// No read fails.
    Never,
    /// One read fails, after this many have succeeded.
    After(u64),
    /// About one in this many reads fails.
    OneIn(u64),
}

impl ReadFailureMode {
    /// Whether read number `n` fails.
    fn strikes(&mut self, n: u64) -> bool {
        match self {
            ReadFailureMode::Never => false,
            ReadFailureMode::After(0) => {
                *self = ReadFailureMode::Never;
                true
            }
            ReadFailureMode::After(left) => {
                *left -= 1;
                false
            }
            // Hash the read number (Fibonacci hashing), so that a read which repeats at a fixed period does not fail every time.
            ReadFailureMode::OneIn(many) => {
                (n.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32).is_multiple_of(*many)
            }
        }
    }
}

impl TestStore {
    /// Creates a test store for a new volume.
    pub fn new() -> Arc<TestStore> {
        TestStore::from_memory_store(MemoryStore::new())
    }

    /// Creates a test store for an existing in-memory volume.
    pub fn from_memory_store(memory: Arc<MemoryStore>) -> Arc<TestStore> {
        Arc::new(TestStore {
            memory,
            reads: AtomicU64::new(0),
            gate: Semaphore::new(Semaphore::MAX_PERMITS),
            next_read: Mutex::new(None),
            reads_of_several: AtomicU64::new(0),
            gives_several: AtomicBool::new(true),
            failing: Mutex::new(ReadFailureMode::Never),
            failed: AtomicU64::new(0),
            reserved: AtomicI64::new(0),
            ensured: AtomicU64::new(0),
            second: AtomicU32::new(0),
        })
    }
}

impl LogStore for TestStore {
    fn vdl(&self) -> Lsn {
        self.memory.vdl()
    }

    fn last(&self) -> Lsn {
        self.memory.last()
    }

    fn second(&self) -> u32 {
        self.second.load(Ordering::Relaxed)
    }

    fn try_reserve(&self, bytes: u64) -> Option<Reservation> {
        // Refuse about every third attempt, to exercise the waiting path.
        if self.reserved.fetch_add(bytes as i64, Ordering::Relaxed) % 3 == 0 {
            self.reserved.fetch_sub(bytes as i64, Ordering::Relaxed);
            return None;
        }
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
        for change in mtr.changes() {
            assert!(change.page.0 < self.ensured.load(Ordering::Relaxed), "{:?} has no group", change.page);
        }
        self.reserved.fetch_sub(reservation.bytes as i64, Ordering::Relaxed);
        self.memory.append(reservation, mtr, on_lsn)
    }

    fn durable(&self, lsn: Lsn) -> BoxFuture<'_, Result<(), VolumeError>> {
        self.memory.durable(lsn)
    }

    fn read_page(&self, page: PageId) -> BoxFuture<'_, Result<Page, VolumeError>> {
        let n = self.reads.fetch_add(1, Ordering::Relaxed);
        let fails = self.failing.lock().strikes(n);
        Box::pin(async move {
            let _permit = self.gate.acquire().await.expect("the gate is never closed");
            for _ in 0..n % 5 {
                tokio::task::yield_now().await;
            }
            if fails {
                self.failed.fetch_add(1, Ordering::Relaxed);
                return Err(VolumeError::Unreadable { page, last: "planted".to_owned() });
            }
            let planted = self.next_read.lock().take();
            let image = match planted {
                Some(answer) => answer,
                None => self.memory.read_page(page).await,
            };
            for _ in 0..n % 7 {
                tokio::task::yield_now().await;
            }
            image
        })
    }

    fn read_pages(&self, pages: &[PageId]) -> BoxFuture<'_, Vec<Option<PageImage>>> {
        let pages = pages.to_vec();
        Box::pin(async move {
            if !self.gives_several.load(Ordering::Relaxed) {
                return vec![None; pages.len()];
            }
            self.reads_of_several.fetch_add(1, Ordering::Relaxed);
            let mut images = Vec::with_capacity(pages.len());
            for page in pages {
                images.push(self.read_page(page).await.ok().map(PageImage::from));
            }
            images
        })
    }

    fn ensure_pages(&self, last: PageId) -> BoxFuture<'_, Result<(), VolumeError>> {
        self.ensured.fetch_max(last.0 + 1, Ordering::Relaxed);
        self.memory.ensure_pages(last)
    }

    fn set_read_floor(&self, lsn: Lsn) {
        self.memory.set_read_floor(lsn);
    }

    fn lost(&self) -> BoxFuture<'_, VolumeError> {
        self.memory.lost()
    }
}
