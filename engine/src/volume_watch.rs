//! Measures whether the writer's volume commits and reads, for `/health`. It writes no log, so an idle volume
//! stays idle.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use sextant_node::tick;
use sextant_redo::{PageId, PgId};
use sextant_resources::sync::Mutex;
use sextant_volume::progress::{Progress, ProgressWatch};
use sextant_volume::{LogStore, Volume};
use tokio::time::timeout;

use crate::front::DescribeVolume;

const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
/// The pause between two test reads.
const READ_INTERVAL: Duration = Duration::from_secs(5);
/// How long a test read may take. The storage driver gives up sooner, but the archive of a clone may hang.
const READ_LIMIT: Duration = Duration::from_secs(15);

/// An open volume and the measurements of its progress.
pub(crate) struct VolumeWatch {
    volume: Arc<Volume>,
    progress: Mutex<Progress>,
    /// Since when durable log has been waiting for another region.
    region_wait: Mutex<Option<Instant>>,
    read_error: Mutex<Option<String>>,
}

impl VolumeWatch {
    pub(crate) fn new(volume: &Arc<Volume>) -> Arc<VolumeWatch> {
        Arc::new(VolumeWatch {
            volume: Arc::clone(volume),
            progress: Mutex::default(),
            region_wait: Mutex::default(),
            read_error: Mutex::default(),
        })
    }

    /// Measures until it is dropped.
    pub(crate) async fn run(&self) -> Infallible {
        tokio::select! {
            never = self.watch_log() => never,
            never = self.watch_region() => never,
            never = self.watch_reads() => never,
        }
    }

    async fn watch_log(&self) -> Infallible {
        let (began, mut watch) = (Instant::now(), ProgressWatch::default());
        loop {
            tick::next(SAMPLE_INTERVAL).await;
            let progress =
                watch.observe(began.elapsed(), &self.volume.status_of_active_groups(), self.volume.last());
            *self.progress.lock() = progress;
        }
    }

    /// Waits for the bound on loss between regions as the newest commit does.
    async fn watch_region(&self) -> Infallible {
        loop {
            tick::next(SAMPLE_INTERVAL).await;
            let Some(feed) = self.volume.feed() else { continue };
            *self.region_wait.lock() = Some(Instant::now());
            feed.lag_bound().wait_until_within(self.volume.vdl(), || self.volume.vdl()).await;
            *self.region_wait.lock() = None;
        }
    }

    /// Reads one page of each protection group in turn. A page that a statement or a test could not read is
    /// tried until it can be read.
    async fn watch_reads(&self) -> Infallible {
        let (mut pg, mut failed) = (0, None::<PageId>);
        loop {
            tick::next(if failed.is_some() { SAMPLE_INTERVAL } else { READ_INTERVAL }).await;
            pg = (pg + 1) % self.volume.group_count().max(1);
            let page = failed.or_else(|| self.volume.take_unreadable_page());
            let page = page.unwrap_or_else(|| self.volume.geometry().first_page(PgId(pg as u32)));
            let error = match timeout(READ_LIMIT, self.volume.read_page(page)).await {
                Ok(read) => read.err().map(|error| error.to_string()),
                Err(_) => Some(format!("page {page} did not arrive within {READ_LIMIT:?}")),
            };
            failed = error.is_some().then_some(page);
            *self.read_error.lock() = error;
        }
    }
}

impl DescribeVolume for VolumeWatch {
    fn begin_serving(&self) {
        self.volume.enforce_region_bound();
    }

    fn describe(&self) -> Value {
        let mut progress = self.progress.lock().clone();
        progress.region_wait_s = self.region_wait.lock().map_or(0, |since| since.elapsed().as_secs());
        progress.read_error = self.read_error.lock().clone();
        let mut described = serde_json::to_value(self.volume.status()).unwrap_or_default();
        described["progress"] = json!(progress);
        described
    }
}
