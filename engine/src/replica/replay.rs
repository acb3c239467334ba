//! Applies the writer's messages to cached pages. It runs synchronously on the replica's own thread.

use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_redo::{Lsn, VolumeId};
use sextant_volume::follow::{DurablePoint, FollowResponse, ReorderBuffer, ReplicaStore, ToReplica};
use sextant_volume::{LogStore, VolumeError};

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
        }
    }

    /// Returns the LSN up to which all log has been received.
    pub(super) fn newest(&self) -> Lsn {
        self.order.received_lsn()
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
        if welcome.epoch != self.welcome.epoch {
            self.order.truncate_after(welcome.begins);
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
        self,
        store: Arc<dyn LogStore>,
        vdl: Lsn,
    ) -> Result<Arc<BufferPool>, String> {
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
    use sextant_redo::{PageId, VolumeEpoch};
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
