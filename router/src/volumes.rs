//! The volumes that have clients. The router follows a volume's engines only while it is in use, so idle volumes cost it nothing.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;
use sextant_meta::{MetaClient, MetaError};
use tokio::task::AbortHandle;

use crate::engines::Engines;
use crate::packet::RouterError;
use crate::run::RouterConfig;

/// The interval at which volumes without clients are forgotten.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);

/// A volume whose engines are followed until this is dropped.
pub(crate) struct Volume {
    pub(crate) name: String,
    pub(crate) engines: Arc<Engines>,
    /// The LSN of the newest commit acknowledged to any client of this router.
    acknowledged: AtomicU64,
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

    fn follow(meta: &MetaClient, name: &str, lag_max: Duration) -> Arc<Volume> {
        let engines = Engines::new(meta.clone(), name.to_owned(), lag_max);
        let followed = Arc::clone(&engines);
        let following = tokio::spawn(async move { followed.follow().await }).abort_handle();
        Arc::new(Volume { name: name.to_owned(), engines, acknowledged: AtomicU64::new(0), following })
    }

    pub(crate) fn acknowledged(&self) -> u64 {
        self.acknowledged.load(Relaxed)
    }

    /// Records a commit that is about to be acknowledged to a client.
    pub(crate) fn saw_commit(&self, lsn: u64) {
        self.acknowledged.fetch_max(lsn, Relaxed);
    }
}

pub(crate) struct Volumes {
    meta: MetaClient,
    lag_max: Duration,
    /// The volume for clients that name none.
    pub(crate) default: Arc<Volume>,
    /// The other volumes, each with whether it has had a client since the last sweep.
    others: Mutex<BTreeMap<String, (Arc<Volume>, bool)>>,
}

impl Volumes {
    pub(crate) fn new(config: &RouterConfig) -> Volumes {
        let meta = MetaClient::new(config.meta.clone());
        let default = Volume::follow(&meta, &config.volume, config.lag_max);
        Volumes { meta, lag_max: config.lag_max, default, others: Mutex::default() }
    }

    /// Returns a volume by name. One that has a writer is returned even if the metadata group is unreachable.
    pub(crate) async fn get(&self, name: &str) -> Result<Arc<Volume>, RouterError> {
        if name == self.default.name {
            return Ok(Arc::clone(&self.default));
        }
        let has_writer = |(volume, _): &(Arc<Volume>, bool)| volume.engines.current_state().writer.is_some();
        if !self.others.lock().get(name).is_some_and(has_writer) {
            self.meta.volume(name).await.map_err(|error| match error {
                MetaError::UnknownVolume { .. } => RouterError {
                    code: "3D000",
                    message: format!("volume \"{name}\" does not exist"),
                    hint: "See `sextant volume list`. If the database's own name contains \"--\", give the volume in sextant.volume.",
                },
                error => RouterError {
                    code: "57P03",
                    message: format!("cannot look up volume \"{name}\": {error}"),
                    hint: "See `sextant status`, then connect again.",
                },
            })?;
        }
        let mut others = self.others.lock();
        let (volume, is_used) = others
            .entry(name.to_owned())
            .or_insert_with(|| (Volume::follow(&self.meta, name, self.lag_max), true));
        *is_used = true;
        Ok(Arc::clone(volume))
    }

    /// Forgets the volumes that have had no client for a while. Never returns.
    pub(crate) async fn sweep(&self) {
        loop {
            tokio::time::sleep(SWEEP_INTERVAL).await;
            self.others.lock().retain(|_, (volume, is_used)| {
                let has_clients = Arc::strong_count(volume) > 1;
                std::mem::replace(is_used, has_clients) || has_clients
            });
        }
    }

    /// Returns the volumes that are followed, starting with the default.
    pub(crate) fn all(&self) -> Vec<Arc<Volume>> {
        let others = self.others.lock();
        [&self.default].into_iter().chain(others.values().map(|(volume, _)| volume)).cloned().collect()
    }
}
