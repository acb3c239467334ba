//! A second page cache on the engine's local disk (decision 53).
//!
//! Evicted pages are copied to a write buffer, from which a thread appends them to a ring in a file. The directory is only in memory,
//! so every start begins with an empty cache. Invariants:
//! - An eviction never waits for the disk. If the write buffer is full, the page is not cached.
//! - A page is returned only if its checksum, ID and LSN match the directory. Any failure is a miss, and storage serves the page.

mod direct_io;
mod directory;
mod file;
mod metrics;
#[cfg(test)]
mod tests;

use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_node::BoxFuture;
use sextant_pages::buffer::{BufferPool, SecondaryCache};
use sextant_redo::{Lsn, PAGE_SIZE, Page, PageId, page};
use sextant_resources::sync::{Condvar, Mutex};

use self::direct_io::AlignedBuffer;
use self::directory::{Directory, Entry};
use self::file::CacheFile;
use self::metrics::METRICS;
pub(crate) use self::metrics::register_metrics;
use crate::EngineConfig;

/// The allowed sizes. The file must be larger than the write buffer.
pub(crate) const BYTES: RangeInclusive<u64> = 16 << 20..=16 << 40;
/// The number of pages in one write.
const WRITE_PAGES: u64 = 32;
/// The size of the write buffer, in pages.
const BUFFER_PAGES: u64 = 512;
/// The time after which a read is left to storage.
const READ_TIMEOUT: Duration = Duration::from_secs(if cfg!(test) { 60 } else { 1 });
/// How long the disk is not used after a failure.
const SUSPENSION: Duration = Duration::from_secs(10);
/// A read error this soon after another failure suggests that much of the file is damaged.
const RECURRENCE: Duration = Duration::from_secs(60);

/// Gives a new page cache its local cache, if one is configured. The engine runs without it if the file cannot be created.
pub(crate) fn attach(config: &EngineConfig, pool: &BufferPool) {
    let (bytes, dir) =
        (config.local_cache_bytes, config.local_cache_dir.as_ref().unwrap_or(&config.temp_dir));
    if bytes == 0 {
        return;
    }
    match LocalCache::create(dir, bytes) {
        Ok(cache) => {
            tracing::info!(dir = %dir.display(), bytes, "created the local cache");
            pool.attach_secondary_cache(Box::new(cache));
        }
        Err(error) => {
            METRICS.errors.inc();
            tracing::error!(
                dir = %dir.display(), %error,
                "could not create the local cache; pages are read from storage. Check `local_cache_dir` and `local_cache_bytes`, and restart"
            );
        }
    }
}

/// The local cache of one page cache. Dropping it stops its thread, which frees the file.
struct LocalCache(Arc<Shared>);

struct Shared {
    file: CacheFile,
    state: Mutex<State>,
    /// Notified when there are enough pages for a write, and when the cache is dropped.
    work: Condvar,
}

struct State {
    directory: Directory,
    /// A ring with the pages from position `written` on.
    write_buffer: Vec<Page>,
    written: u64,
    failed_at: Option<Instant>,
    is_closed: bool,
}

impl State {
    fn buffered_pages(&self) -> u64 {
        self.directory.next_position() - self.written
    }

    fn buffer_at(&mut self, position: u64) -> &mut Page {
        &mut self.write_buffer[(position % BUFFER_PAGES) as usize]
    }

    fn is_suspended(&self) -> bool {
        self.failed_at.is_some_and(|at| at.elapsed() < SUSPENSION)
    }

    fn readable(&self, page: PageId) -> Option<Entry> {
        self.directory.get(page).filter(|_| !self.is_suspended())
    }

    fn record_failure(&mut self, operation: &str, error: &io::Error) {
        METRICS.errors.inc();
        if !self.is_suspended() {
            self.failed_at = Some(Instant::now());
            tracing::warn!(
                operation, %error,
                "the local cache failed and is suspended for {SUSPENSION:?}. No data is lost. If this repeats, check its disk and free space"
            );
        }
    }
}

impl LocalCache {
    fn create(dir: &Path, bytes: u64) -> io::Result<LocalCache> {
        let slots = bytes / PAGE_SIZE as u64 / WRITE_PAGES * WRITE_PAGES;
        let file = CacheFile::create(dir, slots)?;
        let state = State {
            directory: Directory::new(slots)?,
            write_buffer: vec![Page::zero(); BUFFER_PAGES as usize],
            written: 0,
            failed_at: None,
            is_closed: false,
        };
        let shared = Arc::new(Shared { file, state: Mutex::new(state), work: Condvar::new() });
        let writer = Arc::clone(&shared);
        std::thread::Builder::new()
            .name("local-cache".to_owned())
            .spawn(move || writer.write_until_closed())?;
        Ok(LocalCache(shared))
    }
}

impl Drop for LocalCache {
    fn drop(&mut self) {
        self.0.state.lock().is_closed = true;
        self.0.work.notify_one();
    }
}

impl Shared {
    fn write_until_closed(&self) {
        let mut buffer = AlignedBuffer::new(WRITE_PAGES as usize * PAGE_SIZE);
        while let Some(first) = self.wait_for_pages() {
            let result =
                self.file.write(first, &mut buffer, |position| self.state.lock().buffer_at(position).clone());
            let mut state = self.state.lock();
            state.written += WRITE_PAGES;
            match result {
                Ok(()) => METRICS.written.inc_by(WRITE_PAGES),
                Err(error) => {
                    (first..state.written).for_each(|position| state.directory.remove_at(position));
                    state.record_failure("write", &error);
                }
            }
        }
    }

    /// Waits until a write is due and returns its first position, or `None` once the cache is closed.
    fn wait_for_pages(&self) -> Option<u64> {
        let mut state = self.state.lock();
        self.work.wait_while(&mut state, |state| !state.is_closed && state.buffered_pages() < WRITE_PAGES);
        (!state.is_closed).then_some(state.written)
    }

    async fn read(&self, page: PageId) -> Option<Page> {
        let entry = {
            let mut state = self.state.lock();
            let entry = state.readable(page)?;
            if entry.position >= state.written {
                return Some(state.buffer_at(entry.position).clone());
            }
            entry
        };
        let result = tokio::time::timeout(READ_TIMEOUT, self.file.read(page, entry)).await;
        let mut state = self.state.lock();
        // If the entry is gone, its slot may have been overwritten during the read.
        if state.directory.get(page) != Some(entry) {
            return None;
        }
        let forget = |error: &io::Error| {
            state.directory.remove_at(entry.position);
            // Otherwise each damaged page would cause a suspension of its own.
            if error.kind() != io::ErrorKind::TimedOut
                && state.failed_at.is_some_and(|at| at.elapsed() < RECURRENCE)
            {
                state.directory.clear();
            }
            state.record_failure("read", error);
        };
        result.unwrap_or_else(|elapsed| Err(elapsed.into())).inspect_err(forget).ok()
    }
}

impl SecondaryCache for LocalCache {
    fn insert(&self, page: PageId, image: &[u8; PAGE_SIZE]) {
        let (mut state, lsn) = (self.0.state.lock(), page::lsn(image));
        if state.directory.retain_current(page, lsn) || lsn == Lsn::ZERO {
            return;
        }
        if state.buffered_pages() == BUFFER_PAGES || state.is_suspended() {
            return METRICS.skipped.inc();
        }
        let position = state.directory.append(page, lsn);
        state.buffer_at(position).0.copy_from_slice(image);
        if state.buffered_pages() == WRITE_PAGES {
            self.0.work.notify_one();
        }
    }

    fn remove_outdated(&self, page: PageId, newest: Lsn) {
        self.0.state.lock().directory.retain_current(page, newest);
    }

    fn contains(&self, page: PageId) -> bool {
        self.0.state.lock().readable(page).is_some()
    }

    fn read(&self, page: PageId) -> BoxFuture<'_, Option<Page>> {
        Box::pin(async move {
            let image = self.0.read(page).await;
            let counter = if image.is_some() { &METRICS.hits } else { &METRICS.misses };
            counter.inc();
            image
        })
    }
}
