//! The interface of a second cache, which receives evicted pages and is consulted before storage.
//!
//! Invariant: if the secondary cache has a page that is not resident, it has the newest version. A page changes only while it is
//! resident, and every eviction replaces or removes an older version. On a replica, a log record for a page that is not resident
//! removes it. Both happen under the lock of the page's shard, so a fetch that is registered afterwards cannot find the old version.

use sextant_redo::{Lsn, PAGE_SIZE, Page, PageId};
use sextant_volume_interface::BoxFuture;

use super::BufferPool;

/// A cache below the page cache. It may lose any page at any time. Only `read` may wait for a device.
pub trait SecondaryCache: Send + Sync {
    /// Offers a page's newest version. An older version must not be returned after this call.
    fn insert(&self, page: PageId, image: &[u8; PAGE_SIZE]);

    /// Removes the page unless its page LSN is `newest`.
    fn remove_outdated(&self, page: PageId, newest: Lsn);

    /// Whether a read of the page is likely to succeed.
    fn contains(&self, page: PageId) -> bool;

    /// Returns the verified page, or `None` if it must be read from storage.
    fn read(&self, page: PageId) -> BoxFuture<'_, Option<Page>>;
}

impl BufferPool {
    /// Adds an empty secondary cache, unless there is one. It stays with the pool when a replica is promoted.
    pub fn attach_secondary_cache(&self, cache: Box<dyn SecondaryCache>) {
        self.secondary.get_or_init(|| cache);
    }

    pub(super) async fn read_secondary(&self, page: PageId) -> Option<Page> {
        self.secondary.get()?.read(page).await
    }
}
