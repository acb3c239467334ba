//! The volumes that have clients. The router follows a volume's engines only while it is in use, so idle volumes cost it nothing.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sextant_meta::client::CALL_DEADLINE;
use sextant_meta::{MetaClient, MetaError, VolumeInfo};
use sextant_node::tick;
use sextant_redo::{VolumeEpoch, VolumeId};
use tokio::task::AbortHandle;

use crate::engines::Engines;
use crate::errors::RouterError;
use crate::pool::Pools;
use crate::read_routing::ReadRouting;
use crate::run::RouterConfig;

/// The interval at which volumes without clients are forgotten, and idle pooled connections are closed.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);
/// How long a volume is followed after its last client, if it has a writer and if it has none.
const FOLLOW_WITH_WRITER: Duration = Duration::from_secs(60);
const FOLLOW_WITHOUT_WRITER: Duration = Duration::from_secs(3);

/// How long a new client waits for the metadata group if the volume has a writer.
const LOOKUP_WHILE_SERVING: Duration = Duration::from_millis(300);

/// A volume whose engines are followed until this is dropped.
pub(crate) struct Volume {
    pub(crate) name: String,
    pub(crate) engines: Arc<Engines>,
    pub(crate) pools: Pools,
    pub(crate) reads: ReadRouting,
    /// The LSN of the newest commit acknowledged to any client of this router.
    acknowledged: AtomicU64,
    /// The newest ID and epoch that a lookup of the name has returned.
    last_found: Mutex<(VolumeId, VolumeEpoch)>,
    following: AbortHandle,
}

impl Drop for Volume {
    fn drop(&mut self) {
        self.stop_following();
    }
}

impl Volume {
    pub(crate) fn stop_following(&self) {
        self.following.abort();
    }

    /// Whether `found` is this volume, or has replaced it by a reset or a rewind, which raises the epoch.
    fn is_continued_by(&self, found: &VolumeInfo) -> bool {
        let mut last = self.last_found.lock();
        // A later lookup may have been answered first, and have found a newer volume.
        let continues = found.id <= last.0 || found.epoch > last.1;
        *last = (last.0.max(found.id), last.1.max(found.epoch));
        continues && !self.engines.is_deleted()
    }

    /// Starts to follow a volume. Only the default volume has not been `found`, and is waited for if it does not exist.
    fn follow(meta: &MetaClient, name: &str, lag_max: Duration, found: Option<&VolumeInfo>) -> Arc<Volume> {
        let (can_be_deleted, last_found) = (found.is_some(), found.map(|found| (found.id, found.epoch)));
        let engines = Engines::new(meta.clone(), name.to_owned(), lag_max);
        let followed = Arc::clone(&engines);
        let following = tokio::spawn(async move { followed.follow(can_be_deleted).await }).abort_handle();
        Arc::new(Volume {
            name: name.to_owned(),
            engines,
            pools: Pools::default(),
            reads: ReadRouting::default(),
            acknowledged: AtomicU64::new(0),
            last_found: Mutex::new(last_found.unwrap_or_default()),
            following,
        })
    }

    pub(crate) fn acknowledged(&self) -> u64 {
        self.acknowledged.load(Relaxed)
    }

    /// Records a commit that is about to be acknowledged to a client. `id` is the ID of the engine's volume, if it has given one.
    pub(crate) fn saw_commit(&self, id: Option<u64>, lsn: u64) {
        self.reads.observe(id, lsn);
        self.acknowledged.fetch_max(lsn, Relaxed);
    }
}

pub(crate) struct Volumes {
    meta: MetaClient,
    lag_max: Duration,
    /// The volume for clients that name none.
    pub(crate) default: Arc<Volume>,
    /// The other volumes, each with the last time at which it had a client.
    others: Mutex<BTreeMap<String, (Arc<Volume>, Instant)>>,
}

impl Volumes {
    pub(crate) fn new(config: &RouterConfig) -> Volumes {
        let meta = MetaClient::new(config.meta.clone());
        let default = Volume::follow(&meta, &config.volume, config.lag_max, None);
        Volumes { meta, lag_max: config.lag_max, default, others: Mutex::default() }
    }

    /// Returns a volume by name. One that has a writer is returned even if the metadata group is unreachable.
    pub(crate) async fn get(&self, name: &str) -> Result<Arc<Volume>, RouterError> {
        if name == self.default.name {
            return Ok(Arc::clone(&self.default));
        }
        let followed = self.others.lock().get(name).map(|(volume, _)| Arc::clone(volume));
        let serving = followed.filter(|volume| volume.engines.current_state().writer.is_some());
        let patience = if serving.is_some() { LOOKUP_WHILE_SERVING } else { CALL_DEADLINE };
        let found = match (self.meta.with_call_timeout(patience).volume(name).await, serving) {
            (Ok(found), _) => found,
            (Err(MetaError::UnknownVolume { .. }), _) => {
                return Err(RouterError {
                    code: "3D000",
                    message: format!("volume \"{name}\" does not exist"),
                    hint: "See `sextant volume list`. If the database's own name contains \"--\", give the volume in sextant.volume.",
                });
            }
            (Err(_), Some(serving)) => return Ok(serving),
            (Err(error), None) => {
                return Err(RouterError {
                    code: "57P03",
                    message: format!("cannot look up volume \"{name}\": {error}"),
                    hint: "See `sextant status`, then connect again.",
                });
            }
        };
        let mut others = self.others.lock();
        let volume = match others.remove(name) {
            Some((known, _)) if known.is_continued_by(&found) => known,
            deleted => {
                if let Some((deleted, _)) = deleted {
                    deleted.stop_following();
                    deleted.engines.mark_deleted();
                }
                Volume::follow(&self.meta, name, self.lag_max, Some(&found))
            }
        };
        others.insert(name.to_owned(), (Arc::clone(&volume), Instant::now()));
        Ok(volume)
    }

    /// Forgets the volumes that have had no client for a while. Never returns.
    pub(crate) async fn sweep(&self) {
        loop {
            tick::next(SWEEP_INTERVAL).await;
            for volume in self.all() {
                volume.pools.sweep();
                volume.reads.sweep();
            }
            self.others.lock().retain(|_, (volume, used)| {
                if Arc::strong_count(volume) > 1 {
                    *used = Instant::now();
                }
                let has_writer = volume.engines.current_state().writer.is_some();
                used.elapsed() < if has_writer { FOLLOW_WITH_WRITER } else { FOLLOW_WITHOUT_WRITER }
            });
        }
    }

    /// Returns the volumes that are followed, starting with the default.
    pub(crate) fn all(&self) -> Vec<Arc<Volume>> {
        let others = self.others.lock();
        [&self.default].into_iter().chain(others.values().map(|(volume, _)| volume)).cloned().collect()
    }
}
