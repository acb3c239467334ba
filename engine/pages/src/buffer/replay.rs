//! Applies the writer's log to the resident pages of a read replica's cache.
//!
//! A reader sees each mini-transaction (MTR) either completely or not at all, and no page misses a record, because:
//! 1. All resident pages of an MTR are latched before the first one is changed.
//! 2. The read point for fetches is raised before an MTR looks up its pages. A fetch that starts after the lookup gets the record
//!    from storage. For a fetch that started earlier, the record is buffered and applied to the fetched page.
//! 3. A fetched page becomes resident only after every MTR in it has been applied to all other pages
//!    ([`sextant_volume_interface::LogStore::replayed`]).

use sextant_redo::{ApplyError, Lsn, PAGE_SIZE, PageId, Record, RecordLinks, apply, page};
use sextant_volume_interface::VolumeError;
use sextant_volume_interface::follow::{EncodedRecord, ReorderBuffer, ReplicaStore};

use super::frame::Exclusive;
use super::pool::Wait;
use super::{BufferPool, StepInterruption, StorageError};

/// The maximum log bytes buffered for one fetch. Beyond that, the fetch restarts at a later read point.
const BUFFERED_BYTES_MAX: usize = 64 * 1024;

/// The log records for a page that arrived while the page was being fetched.
#[derive(Default)]
pub(super) struct BufferedRecords {
    changes: Vec<Change>,
    bytes: usize,
    is_full: bool,
}

struct Change {
    lsn: Lsn,
    prev_page: Lsn,
    patches: Vec<u8>,
}

/// The state of a fetched page relative to the replica's other pages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fetched {
    /// The page contains every change that the replica has applied and no later one, so it can be installed.
    Ready,
    /// The page contains log records that the replica has not replayed yet, so it cannot be installed until
    /// replay catches up.
    Early,
    /// Too many records arrived to buffer, so the page must be fetched again.
    Again,
}

impl BufferedRecords {
    fn add(&mut self, record: &Record<'_>) {
        self.bytes += record.patches.len();
        if self.is_full || self.bytes > BUFFERED_BYTES_MAX {
            self.is_full = true;
            return self.changes.clear();
        }
        let (lsn, prev_page) = (record.links.lsn, record.prev_page);
        self.changes.push(Change { lsn, prev_page, patches: record.patches.to_vec() });
    }

    /// Applies the buffered records to a fetched page, unless it would then be newer than `replayed`.
    pub(super) fn catch_up(
        &mut self,
        id: PageId,
        target: &mut [u8; PAGE_SIZE],
        replayed: Lsn,
    ) -> Result<Fetched, StorageError> {
        if std::mem::take(&mut self.is_full) {
            self.bytes = 0;
            return Ok(Fetched::Again);
        }
        let newest = self.changes.last().map_or(Lsn::ZERO, |change| change.lsn);
        if newest.max(page::lsn(target)) > replayed {
            return Ok(Fetched::Early);
        }
        for change in self.changes.drain(..) {
            let links = RecordLinks { lsn: change.lsn, ..RecordLinks::default() };
            let record = Record { links, prev_page: change.prev_page, page: id, patches: &change.patches };
            change_page(&record, target)?;
        }
        Ok(Fetched::Ready)
    }
}

/// Applies a record unless the page already contains it.
fn change_page(record: &Record<'_>, target: &mut [u8; PAGE_SIZE]) -> Result<(), StorageError> {
    // In a clone or restored volume, the first record for a page inherited from the origin contains the whole
    // page.
    if record.prev_page == Lsn::ZERO && page::lsn(target) < record.links.lsn {
        target.fill(0);
    }
    match apply(record, target) {
        Ok(()) | Err(ApplyError::AlreadyApplied { .. }) => Ok(()),
        Err(error) => {
            tracing::error!(page = %record.page, %error, "a log record from the writer cannot be applied to a cached page");
            let what = "a log record from the writer cannot be applied to the page";
            Err(StorageError::Corrupt { page: record.page, what })
        }
    }
}

/// Returns the protocol error for received log that does not continue where the applied log ends.
fn unfit(error: impl std::fmt::Display) -> StorageError {
    StorageError::Volume(VolumeError::Protocol(error.to_string()))
}

impl BufferPool {
    /// Applies the writer's log up to `vdl` to the resident pages. `store` must be this cache's store.
    ///
    /// # Errors
    /// Log is missing or does not match a page. The cache can then no longer be trusted.
    pub fn replay(
        &self,
        store: &ReplicaStore,
        order: &mut ReorderBuffer,
        vdl: Lsn,
    ) -> Result<(), StorageError> {
        let mut mtr = Vec::new();
        while order.next_mtr(vdl, &mut mtr).map_err(unfit)? {
            let records =
                mtr.iter().map(EncodedRecord::record).collect::<Result<Vec<_>, _>>().map_err(unfit)?;
            store.begin_apply(&mtr);
            self.replay_mtr(&records)?;
            store.mark_applied(order.last_returned_lsn());
        }
        Ok(())
    }

    fn replay_mtr(&self, records: &[Record<'_>]) -> Result<(), StorageError> {
        let mut latched = loop {
            // This loop retries only briefly, because readers hold a latch for microseconds, and never while they wait for
            // anything else.
            match self.latch_for_replay(records) {
                Ok(latched) => break latched,
                Err(StepInterruption::Failed(error)) => return Err(error),
                Err(_) => {}
            }
        };
        latched.iter_mut().try_for_each(|(record, latch)| change_page(record, latch.bytes_mut()))
    }

    /// Latches the resident pages of an MTR and buffers the records of pages that are being fetched. It may be retried after an
    /// error, because a record that a page already has is skipped.
    fn latch_for_replay<'a, 'r>(
        &'a self,
        records: &'r [Record<'r>],
    ) -> Result<Vec<(&'r Record<'r>, Exclusive<'a>)>, StepInterruption> {
        let mut latched = Vec::with_capacity(records.len());
        for record in records {
            let pinned = {
                let mut shard = self.table.shard(record.page);
                match shard.frames.get(&record.page) {
                    Some(frame) => self.arena.pin(*frame),
                    None => {
                        if let Some(cache) = self.secondary.get() {
                            cache.remove_outdated(record.page, record.links.lsn);
                        }
                        if let Some(load) = shard.loading.get_mut(&record.page) {
                            load.buffered_records.add(record);
                        }
                        continue;
                    }
                }
            };
            latched.push((record, self.latch_pinned(record.page, pinned, Wait::Bounded)?));
        }
        Ok(latched)
    }

    /// Disables or enables leaf hints. They must be disabled while a statement runs on an outdated snapshot, because a hint could
    /// lead into a dropped tree.
    pub fn set_leaf_hints_paused(&self, paused: bool) {
        self.hints.pause(paused);
    }
}
