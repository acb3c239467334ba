//! The page table, which maps pages to frames and tracks fetches in flight. It is sharded by page id. A shard's lock is held only
//! for a lookup or a change of the map, never across a latch, a copy or an await.

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};

use sextant_redo::PageId;
use tokio::sync::watch;

use super::StorageError;
use super::replay::BufferedRecords;
use crate::sync::{Mutex, MutexGuard};

/// A hasher that spreads consecutive page numbers over the bits that the map uses.
#[derive(Default)]
pub(super) struct PageHasher(u64);

impl Hasher for PageHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.write_u64(u64::from(*byte));
        }
    }

    fn write_u64(&mut self, n: u64) {
        self.0 = spread(self.0 ^ n);
    }
}

/// Multiplies by the odd number nearest to 2^64 / golden ratio, and folds the high bits down.
pub(super) fn spread(n: u64) -> u64 {
    let product = n.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    product ^ (product >> 32)
}

type PageMap<V> = HashMap<PageId, V, BuildHasherDefault<PageHasher>>;

/// The value that a fetch's waiters see: `None` while it runs, or its error. On success, the sender is dropped.
pub(super) type Outcome = Option<StorageError>;

/// A fetch in flight.
#[derive(Default)]
pub(super) struct Load {
    /// The channel to the waiters. It is created on first use, because most prefetched pages have no waiter.
    outcome: Option<watch::Sender<Outcome>>,
    /// On a replica, the page's log records that arrived during the fetch.
    pub(super) buffered_records: BufferedRecords,
}

impl Load {
    /// Subscribes to the outcome of the fetch.
    pub(super) fn outcome(&mut self) -> watch::Receiver<Outcome> {
        self.outcome.get_or_insert_with(|| watch::Sender::new(None)).subscribe()
    }

    /// Sends the error to all waiters.
    pub(super) fn fail(&self, error: &StorageError) {
        if let Some(outcome) = &self.outcome {
            outcome.send_replace(Some(error.clone()));
        }
    }
}

/// One shard of the page table.
#[derive(Default)]
pub(super) struct Shard {
    /// The frame of each resident page.
    pub(super) frames: PageMap<u32>,
    /// The pages being fetched. Only its fetcher may make such a page resident.
    pub(super) loading: PageMap<Load>,
    /// The number of cache misses. Counting under the lock is cheaper than a shared counter.
    pub(super) misses: u64,
}

impl Shard {
    /// Whether a page is resident or being fetched.
    pub(super) fn knows(&self, page: PageId) -> bool {
        self.frames.contains_key(&page) || self.loading.contains_key(&page)
    }
}

/// The sharded map from pages to frames.
pub(super) struct PageTable {
    shards: Box<[Mutex<Shard>]>,
}

/// The number of shards: a power of two, and more than twice the hardware threads of a typical machine.
const SHARDS: usize = 128;

impl PageTable {
    pub(super) fn new() -> PageTable {
        PageTable { shards: (0..SHARDS).map(|_| Mutex::default()).collect() }
    }

    /// Locks the shard of `page`.
    pub(super) fn shard(&self, page: PageId) -> MutexGuard<'_, Shard> {
        // Choose the shard from other hash bits than its map uses, so that a shard's pages still spread
        // evenly over that map.
        let at = (spread(page.0) >> 20) as usize % SHARDS;
        self.shards[at].lock()
    }

    /// Returns the total number of cache misses.
    pub(super) fn misses(&self) -> u64 {
        self.shards.iter().map(|shard| shard.lock().misses).sum()
    }
}
