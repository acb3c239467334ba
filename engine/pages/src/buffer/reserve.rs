//! Stops a volume from growing when its storage nodes are down to their reserves of disk space. The volume's free
//! pages can still be used until they are deallocated, because storage holds them already.

use sextant_redo::PageId;

use super::{BufferPool, StorageError};

tokio::task_local! {
    static MAY_USE_RESERVE: ();
    static MAY_EXCEED_SIZE_LIMIT: ();
}

/// Runs `work` with the right to grow a full volume. This is for work that needs a few pages in order to open
/// the volume or to free many more.
pub fn using_reserve<F: Future>(work: F) -> impl Future<Output = F::Output> {
    MAY_USE_RESERVE.scope((), work)
}

/// Runs `work`, which frees more than it allocates, without the volume's size limit.
pub fn beyond_size_limit<F: Future>(work: F) -> impl Future<Output = F::Output> {
    MAY_EXCEED_SIZE_LIMIT.scope((), work)
}

pub(super) fn may_use_reserve() -> bool {
    MAY_USE_RESERVE.try_with(|()| ()).is_ok()
}

impl BufferPool {
    /// Returns the volume's size limit in bytes, if it has one that binds the current task.
    #[must_use]
    pub fn binding_size_limit(&self) -> Option<u64> {
        self.store
            .size_limit()
            .filter(|_| !may_use_reserve() && MAY_EXCEED_SIZE_LIMIT.try_with(|()| ()).is_err())
    }

    /// Checks that storage may be given a page that it does not hold yet.
    pub(crate) fn check_room_for(&self, page: PageId) -> Result<(), StorageError> {
        let is_allowed = self.store.has_room_for(page) || may_use_reserve();
        if is_allowed { Ok(()) } else { Err(StorageError::VolumeFull) }
    }
}
