//! Applies the writer's messages to cached pages. It runs on the replica's own thread. If the stream starts
//! after the applied log, the log in between is first fetched from storage.

use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_redo::{Lsn, VolumeEpoch, VolumeId};
use sextant_volume::follow::{
    DurablePoint, FollowResponse, GapError, LogGap, ReorderBuffer, ReplicaStore, ToReplica,
};
use sextant_volume::{LogStore, VolumeError};

use crate::metrics::REPLICA_FETCHED_BYTES;

/// How long a promotion waits for the replica's sessions to release the cache.
const LET_GO: Duration = Duration::from_millis(250);

/// A replica's replay state: its page cache and the log received from the writer.
pub(crate) struct Replay {
    volume: VolumeId,
    order: ReorderBuffer,
    pool: Arc<BufferPool>,
    store: Arc<ReplicaStore>,
    welcome: FollowResponse,
    last_durable: DurablePoint,
    /// The missed log, which must be applied before that in `order`.
    gap: Option<LogGap>,
    /// The report that showed the gap to be durable. It takes effect when the gap is closed.
    after_gap: Option<DurablePoint>,
    /// Since when attempts to fetch missed log have failed.
    failing_since: Option<Instant>,
}

impl Replay {
    pub(super) fn new(
        volume: VolumeId,
        welcome: FollowResponse,
        pool: Arc<BufferPool>,
        store: Arc<ReplicaStore>,
    ) -> Replay {
        let heard = DurablePoint { vdl: Lsn::ZERO, catalog: Lsn::ZERO, at: 0 };
        Replay {
            volume,
            order: ReorderBuffer::new(welcome.begins),
            pool,
            store,
            welcome,
            last_durable: heard,
            gap: None,
            after_gap: None,
            failing_since: None,
        }
    }

    /// Returns the LSN up to which all log has been received.
    pub(super) fn newest(&self) -> Lsn {
        if self.gap.is_some() { self.store.applied_lsn() } else { self.order.received_lsn() }
    }

    /// Discards the received log that does not continue the applied log, after the connection has ended.
    pub(super) fn discard_incomplete_log(&mut self) {
        self.after_gap = None;
        match self.gap.take() {
            Some(_) => self.order = ReorderBuffer::new(self.store.applied_lsn()),
            None => self.order.truncate_after(self.order.complete_lsn()),
        }
    }

    /// Whether missed log must be fetched before the next message is taken.
    pub(super) fn must_fetch(&self) -> bool {
        self.after_gap.is_some()
    }

    /// Returns how long attempts to fetch missed log have been failing.
    pub(super) fn failing_for(&self) -> Duration {
        self.failing_since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// Fetches some of the missed log, for [`Replay::apply_fetched`].
    pub(super) async fn fetch(&mut self) -> Result<(), GapError> {
        let Some(gap) = &mut self.gap else { return Ok(()) };
        let fetched = gap.fetch(self.store.source()).await;
        self.failing_since = fetched.is_err().then(|| self.failing_since.unwrap_or_else(Instant::now));
        REPLICA_FETCHED_BYTES.inc_by(fetched? as u64);
        Ok(())
    }

    /// Applies the fetched log and, once it is complete, the stream's. After an error, the cache must be discarded.
    pub(super) fn apply_fetched(&mut self) -> Result<(), StorageError> {
        let (Some(gap), Some(durable)) = (&mut self.gap, self.after_gap) else { return Ok(()) };
        let (order, point) = gap.ready();
        self.pool.replay(&self.store, order, point)?;
        if !gap.is_closed() {
            return Ok(());
        }
        tracing::info!(lsn = %point, "fetched the missed log from storage");
        (self.gap, self.after_gap) = (None, None);
        self.take(ToReplica::Durable(durable))
    }

    /// Returns the epoch of the writer that this replica follows, or followed last.
    pub(super) fn epoch(&self) -> VolumeEpoch {
        self.welcome.epoch
    }

    /// Returns the writer's last reported durable point.
    pub(super) fn last_durable(&self) -> DurablePoint {
        self.last_durable
    }

    /// Rejects a writer with an older epoch, which has been replaced but does not know it yet.
    pub(super) fn accept(&self, welcome: &FollowResponse) -> Result<(), String> {
        match welcome.epoch < self.welcome.epoch {
            true => Err("the engine that answered is a former writer with an outdated epoch".to_owned()),
            false => Ok(()),
        }
    }

    /// Resumes replay on a new connection, possibly to a new writer.
    pub(super) fn resume(&mut self, welcome: FollowResponse) {
        let applied = self.store.applied_lsn();
        if !welcome.goes_on {
            // Log that was received but not applied may have been voided since, so it is fetched too.
            self.gap = Some(LogGap::new(applied, welcome.begins, &welcome.last_of));
            self.order = ReorderBuffer::new(welcome.begins);
        } else if welcome.epoch != self.welcome.epoch {
            self.order.truncate_after(welcome.begins);
            if applied < welcome.begins {
                // A writer reports only its own changes to the catalog.
                self.store.expect_catalog_change(welcome.begins);
            }
        }
        self.store.source().follow(welcome.epoch, welcome.members.groups.clone());
        self.welcome = welcome;
    }

    /// Applies a message from the writer. After an error, the cache must be discarded.
    pub(super) fn take(&mut self, message: ToReplica) -> Result<(), StorageError> {
        match message {
            ToReplica::Batch(batch) => {
                let taken = self.order.push(&batch);
                taken.map_err(|error| StorageError::Volume(VolumeError::Protocol(error.to_string())))?;
            }
            ToReplica::Members(members) => self.store.source().follow(self.welcome.epoch, members.groups),
            ToReplica::Durable(durable) if self.gap.is_some() => {
                if durable.vdl >= self.welcome.begins {
                    self.store.expect_catalog_change(durable.vdl);
                    self.after_gap = Some(durable);
                }
            }
            ToReplica::Durable(durable) => {
                self.pool.replay(&self.store, &mut self.order, durable.vdl)?;
                self.last_durable = durable;
                self.store.mark_caught_up(durable);
            }
            // `Welcome` is valid only as the first message, and the caller handles the other two message
            // kinds in this arm.
            ToReplica::Welcome(_) | ToReplica::Void(_) | ToReplica::Writer(_) => {}
        }
        Ok(())
    }

    /// Converts the replica's cache for use by this engine as the writer of `store`, which was opened at `vdl`. The returned cache
    /// reflects all log up to `vdl` and none after it. An error explains why the cache cannot be reused.
    ///
    /// It is enough to check that the last applied record is at `vdl`, because LSNs are unique and each record links to its
    /// predecessor.
    pub(crate) async fn take_over(
        mut self,
        store: Arc<dyn LogStore>,
        vdl: Lsn,
    ) -> Result<Arc<BufferPool>, String> {
        self.discard_incomplete_log();
        let Replay { volume, mut order, mut pool, store: followed, .. } = self;
        if store.feed().is_some_and(|feed| feed.identity().1 != volume) {
            return Err("the volume's name now refers to another volume".to_owned());
        }
        order.truncate_after(vdl);
        pool.replay(&followed, &mut order, vdl).map_err(|error| error.to_string())?;
        if order.last_returned_lsn() != vdl {
            return Err(format!("the log between {} and {vdl} was not received", order.last_returned_lsn()));
        }
        let began = Instant::now();
        loop {
            pool = match Arc::try_unwrap(pool) {
                Ok(alone) => return Ok(alone.rebind_store(store)),
                Err(shared) => shared,
            };
            if began.elapsed() > LET_GO {
                return Err("timed out waiting for a session to release the page cache".to_owned());
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use sextant_pages::space;
    use sextant_redo::PageId;
    use sextant_volume::follow::Members;
    use sextant_volume::memory::MemoryStore;

    use super::*;

    /// Creates a replica that has received the first `batches` of the log after `begins` and has one page cached.
    async fn replica(memory: &Arc<MemoryStore>, begins: Lsn, page: PageId, batches: usize) -> Replay {
        let store = ReplicaStore::new(memory.clone(), begins, vec![begins]);
        let pool = BufferPool::new(Arc::clone(&store) as Arc<dyn LogStore>, 1 << 20).unwrap();
        drop(pool.fetch(page).await.unwrap());
        let members = Members { groups: Vec::new() };
        let epoch = VolumeEpoch(1);
        let welcome =
            FollowResponse { epoch, goes_on: false, begins, last_of: vec![begins], void: Lsn(0), members };
        let mut replay = Replay::new(VolumeId(1), welcome, pool, store);
        for batch in memory.batches().iter().take(batches) {
            replay.take(ToReplica::Batch(batch.clone())).unwrap();
        }
        replay
    }

    #[tokio::test]
    async fn a_cache_is_taken_over_with_all_log_and_by_one_alone() {
        let memory = MemoryStore::new();
        memory.retain_page_versions();
        let writer = BufferPool::new(memory.clone(), 1 << 20).unwrap();
        space::format_if_new(&writer).await.unwrap();
        let make = writer.write(|mtr| {
            let new = mtr.allocate()?;
            mtr.set_image(new, b"first");
            Ok(mtr.page(new))
        });
        let (page, begins) = make.await.unwrap();
        let change = writer.write(|mtr| {
            let page = mtr.latch(page)?;
            mtr.set_image(page, b"later");
            Ok(())
        });
        let vdl = change.await.unwrap().1;
        let all = memory.batches().len();
        let take_over = async |replay: Replay| replay.take_over(memory.clone(), vdl).await;

        let pool = take_over(replica(&memory, begins, page, all).await).await.unwrap();
        assert!(pool.read(page).unwrap().windows(5).any(|bytes| bytes == b"later"));
        assert_eq!(pool.stats().misses, 1);

        let lacking = take_over(replica(&memory, begins, page, all - 1).await).await;
        assert!(lacking.err().unwrap().contains("was not received"));

        let shared = replica(&memory, begins, page, all).await;
        let _session = Arc::clone(&shared.pool);
        assert!(take_over(shared).await.err().unwrap().contains("release the page cache"));
    }
}
