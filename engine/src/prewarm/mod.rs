//! Cache prewarming: a restarted engine reloads the pages that it had cached, before clients request them.
//!
//! | file | purpose |
//! | --- | --- |
//! | `heat` | tracks which pages are used most |
//! | `list` | the file that lists them |
//!
//! The file holds only page numbers, and the pages are read from storage as usual. So no local state has to be trusted after a
//! crash, and losing the file only means a cold cache ([decision
//! 35](../../../docs/decisions/0035-page-numbers-for-a-warm-start.md)).

mod heat;
mod list;

use std::path::PathBuf;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use heat::Heat;
pub(crate) use list::Identity;
use prometheus::{Gauge, IntCounter, register_gauge, register_int_counter};
use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_redo::PageId;
use sextant_resources::sync::Mutex;
use tokio::task::{JoinSet, spawn_blocking, yield_now};
use tokio::time::sleep;

use crate::capacity::Capacity;
use crate::config::EngineConfig;

/// The minimum interval between writes of the prewarm file.
const EVERY: Duration = Duration::from_secs(5);
/// The write interval grows by one second for this many listed pages, which limits writes to 1 MiB per
/// second.
const PAGES_A_SECOND: u64 = 128 * 1024;
/// The number of concurrent prewarm requests. Client reads are interleaved with them.
const AT_ONCE: usize = 4;
/// The number of pages in one prewarm request.
const TOGETHER: usize = 32;

static READ: LazyLock<IntCounter> = LazyLock::new(|| {
    register_int_counter!("sextant_cache_warmed_pages_total", "Pages read to prewarm the cache after a start")
        .expect("registered once")
});

static SECONDS: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!(
        "sextant_cache_warm_seconds",
        "Time taken to prewarm the cache; 0 until prewarming has finished"
    )
    .expect("registered once")
});

/// Registers the metrics, so that they are exported from startup.
pub(crate) fn register_metrics() {
    LazyLock::force(&READ);
    LazyLock::force(&SECONDS);
}

/// The prewarming state of one page cache.
pub(crate) struct Prewarmer {
    file: PathBuf,
    identity: Identity,
    pool: Arc<BufferPool>,
    capacity: Arc<Capacity>,
    heat: Arc<Mutex<Heat>>,
    /// Whether prewarming has finished, so that the old list may be overwritten.
    is_warm: AtomicBool,
    /// Whether a failure to write the list has already been logged.
    said: AtomicBool,
}

impl Prewarmer {
    /// Creates the prewarming state for a volume's cache. Returns `None` if prewarming is disabled.
    pub(crate) fn new(
        config: &EngineConfig,
        identity: Identity,
        pool: &Arc<BufferPool>,
        capacity: &Arc<Capacity>,
    ) -> Option<Prewarmer> {
        Some(Prewarmer {
            file: config.prewarm_file_path()?,
            identity,
            pool: Arc::clone(pool),
            capacity: Arc::clone(capacity),
            heat: Arc::default(),
            is_warm: AtomicBool::new(false),
            said: AtomicBool::new(false),
        })
    }

    /// Prewarms the cache, then keeps the page list up to date. Never returns.
    async fn tend(&self) {
        let began = Instant::now();
        SECONDS.set(0.0);
        let pages = self.read_ahead().await;
        self.is_warm.store(true, Relaxed);
        SECONDS.set(began.elapsed().as_secs_f64());
        if pages > 0 {
            let ms = began.elapsed().as_millis() as u64;
            tracing::info!(pages, ms, "page cache prewarmed");
        }
        let mut seen = 0;
        loop {
            sleep(EVERY + Duration::from_secs(self.pool.stats().frames_used / PAGES_A_SECOND)).await;
            // Skip the write if no page was accessed.
            let hits = self.pool.stats().hits;
            if hits != std::mem::replace(&mut seen, hits) {
                self.save_list().await;
            }
        }
    }

    /// Writes the current page list, unless prewarming is still in progress.
    pub(crate) async fn save_list(&self) {
        if !self.is_warm.load(Relaxed) {
            return;
        }
        let (file, identity) = (self.file.clone(), self.identity);
        let (pool, heat) = (Arc::clone(&self.pool), Arc::clone(&self.heat));
        let write = spawn_blocking(move || {
            let mut heat = heat.lock();
            heat.sample(pool.page_hit_counts());
            // Drop this reference to the buffer pool early, because promoting a replica waits for exclusive
            // ownership of its cache.
            drop(pool);
            list::write(&file, identity, &heat.hottest())
        });
        if let Ok(Err(error)) = write.await
            && !self.said.swap(true, Relaxed)
        {
            let file = self.file.display();
            tracing::warn!(%file, %error, "the list of cached pages cannot be written: the cache will be empty after a restart");
        }
    }

    /// Reads the listed pages into the cache and returns how many were read.
    async fn read_ahead(&self) -> u64 {
        let (file, identity) = (self.file.clone(), self.identity);
        let pages = match spawn_blocking(move || list::read(&file, identity)).await {
            Ok(Ok(Some(pages))) => Arc::new(pages),
            Ok(Err(why)) => {
                let file = self.file.display();
                tracing::warn!(%file, why, "the list of cached pages is unusable; starting with an empty cache");
                return 0;
            }
            _ => return 0,
        };
        self.capacity.make_room(pages.len(), &self.pool);
        let (next, mut readers, mut read) = (Arc::new(AtomicUsize::new(0)), JoinSet::new(), 0);
        for _ in 0..AT_ONCE {
            readers.spawn(read_some(Arc::clone(&self.pool), Arc::clone(&pages), Arc::clone(&next)));
        }
        let mut failed = None;
        while let Some(reader) = readers.join_next().await {
            match reader {
                Ok(Ok(pages)) => read += pages,
                Ok(Err(error)) => failed = Some(error),
                Err(_) => {}
            }
        }
        if let Some(error) = failed {
            tracing::warn!(%error, "cache prewarming failed; the remaining pages will be read on demand");
        }
        read
    }
}

/// Runs prewarming if it is enabled. Never returns.
pub(crate) async fn run_prewarmer(prewarmer: Option<&Prewarmer>) {
    match prewarmer {
        Some(prewarmer) => prewarmer.tend().await,
        None => std::future::pending().await,
    }
}

/// One prewarm worker: reads batches from the list until it is exhausted or the cache is full.
async fn read_some(
    pool: Arc<BufferPool>,
    pages: Arc<Vec<PageId>>,
    next: Arc<AtomicUsize>,
) -> Result<u64, StorageError> {
    let mut read = 0;
    loop {
        let at = next.fetch_add(TOGETHER, Relaxed).min(pages.len());
        let some = &pages[at..pages.len().min(at + TOGETHER)];
        if some.is_empty() || !pool.has_free_frame() {
            return Ok(read);
        }
        let came = pool.prewarm(some).await? as u64;
        READ.inc_by(came);
        read += came;
        if came == 0 {
            // All pages were already cached and nothing was awaited, so yield explicitly.
            yield_now().await;
        }
    }
}
