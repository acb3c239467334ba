//! Runs several drives in one process. Each drive is a whole storage node, with its own identity, ports,
//! threads, hot log and page store, so the cluster places, repairs and replaces its copies independently.
//!
//! Invariants:
//! - A drive's folder is never created, because a missing one usually means that the drive is not mounted.
//! - A drive that has failed is not opened again by this process, whose earlier writes may still complete.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::pin::{Pin, pin};
use std::sync::OnceLock;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::json;
use sextant_node::conditions::{self, Kind};
use sextant_node::drive_scope::{self, DriveScope};
use sextant_node::http::{self, Health};
use sextant_redo::AzId;
use tokio::sync::{mpsc, watch};

use crate::disk::SharedFlusher;
use crate::run::{FILES_TIMEOUT, Sharing, run_until, runtime};
use crate::{NodeError, SegmentConfig};

/// How often to look for a missing folder.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The stack of a drive's thread is as large as that of a main thread.
const STACK_BYTES: usize = 8 << 20;

/// Why drives of this process are out of service, by their HTTP address. The other drives report it too,
/// because health checks query only the addresses of registered nodes.
pub(crate) static DRIVES_DOWN: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

/// Set if this process keeps all zones on one file system. The value says whether the archive is there too, or missing.
pub(crate) static ONE_DISK_WITH_ARCHIVE: OnceLock<bool> = OnceLock::new();

/// The drives of a process beyond [`SegmentConfig::data`].
#[derive(Debug, Clone, Default)]
pub struct Drives {
    /// One data folder on each further drive. The n-th adds n to every configured port.
    pub folders: Vec<PathBuf>,
    /// Whether each of several drives derives its log budget from the size of its own disk.
    pub sizes_logs: bool,
}

impl Drives {
    /// Validates the settings of a node with these drives.
    pub fn check(&self, all: &SegmentConfig) -> Result<(), NodeError> {
        all.check()?;
        if self.folders.is_empty() { Ok(()) } else { self.configs(all).map(drop) }
    }

    /// Returns the settings of every drive. The drives share the configured memory equally.
    fn configs(&self, all: &SegmentConfig) -> Result<Vec<SegmentConfig>, NodeError> {
        let folders: Vec<&PathBuf> = std::iter::once(&all.data).chain(&self.folders).collect();
        let count = folders.len();
        let wrong = |what: String| NodeError::Config { what: format!("with {count} drives, {what}") };
        let (listen, http) = (all.listen, all.http);
        let same_host = listen.ip() == http.ip() || [listen, http].iter().any(|at| at.ip().is_unspecified());
        if same_host && usize::from(listen.port().abs_diff(http.port())) < count {
            return Err(wrong(format!("the ports of `listen` and `http` must be at least {count} apart")));
        }
        let mut configs = Vec::new();
        for (index, &data) in folders.iter().enumerate() {
            if folders[..index].contains(&data) {
                return Err(wrong(format!("the folder {} is listed twice", data.display())));
            }
            let shift = |mut at: SocketAddr| -> Result<SocketAddr, NodeError> {
                let port = u16::try_from(usize::from(at.port()) + index).ok().filter(|_| at.port() != 0);
                let port = port.ok_or_else(|| wrong(format!("{at} must be the first of {count} ports")))?;
                at.set_port(port);
                Ok(at)
            };
            let config = SegmentConfig {
                data: data.clone(),
                listen: shift(listen)?,
                http: shift(http)?,
                advertise: all.advertise.map(shift).transpose()?,
                advertise_http: all.advertise_http.map(shift).transpose()?,
                memory_bytes: all.memory_bytes / count as u64,
                page_cache_bytes: all.page_cache_bytes / count as u64,
                ..all.clone()
            };
            config.check().map_err(|error| match error {
                NodeError::Config { what } => wrong(format!("each one's {what}")),
                other => other,
            })?;
            configs.push(config);
        }
        Ok(configs)
    }
}

/// Like [`run`](crate::run()), with further drives. A drive that fails stops alone. The process fails when no
/// drive is left, or for a reason that is no fault of a drive, such as a port in use.
pub fn run_drives(
    config: &SegmentConfig,
    drives: &Drives,
    shutdown: impl Future<Output = ()>,
) -> Result<(), NodeError> {
    supervise(config, drives, &[], None, pin!(shutdown))
}

/// Like [`run_drives`], with the zone of each further drive. The process then fails with its first drive, because no other host has
/// the copies that its volumes would lack. With `shares_flushes`, drives on one file system flush their logs together.
pub fn run_drives_in_zones(
    config: &SegmentConfig,
    drives: &Drives,
    zones: &[AzId],
    shares_flushes: bool,
    shutdown: impl Future<Output = ()>,
) -> Result<(), NodeError> {
    if zones.len() != drives.folders.len() {
        return Err(NodeError::Config { what: "`drive_az` must have one zone for each `drive`".to_owned() });
    }
    let device = |path: &Path| path.ancestors().find_map(|path| path.metadata().ok()).map(|file| file.dev());
    let is_shared = |path: &Path| device(path) == device(&config.data);
    let mut flusher = None;
    if drives.folders.iter().all(|folder| is_shared(folder)) {
        let is_local = |archive: &str| !archive.contains("://") && is_shared(Path::new(archive));
        let archive = config.archive.as_deref().map(|archive| archive.trim_start_matches("file://"));
        ONE_DISK_WITH_ARCHIVE.get_or_init(|| archive.is_none_or(is_local));
        // A folder that is missing now may later be mounted from another device.
        if shares_flushes && drives.folders.iter().chain([&config.data]).all(|folder| folder.exists()) {
            let warn = |error: &io::Error| tracing::warn!(%error, "the storage nodes cannot share their flushes, so commits are slower");
            flusher = SharedFlusher::start().inspect_err(warn).ok();
        }
    }
    supervise(config, drives, zones, flusher, pin!(shutdown))
}

fn supervise(
    config: &SegmentConfig,
    drives: &Drives,
    zones: &[AzId],
    flusher: Option<SharedFlusher>,
    mut shutdown: Pin<&mut dyn Future<Output = ()>>,
) -> Result<(), NodeError> {
    if drives.folders.is_empty() {
        return run_until(config, &Sharing::NONE, shutdown);
    }
    config.check()?;
    let (mut configs, runtime) = (drives.configs(config)?, runtime()?);
    configs.iter_mut().skip(1).zip(zones).for_each(|(config, az)| config.az = *az);
    let (count, sizes_log) = (configs.len(), drives.sizes_logs);
    let ((stop, _), (reports, mut reported)) = (watch::channel(false), mpsc::unbounded_channel());
    for (index, config) in configs.into_iter().enumerate() {
        let sharing = Sharing { drives: count, flusher: flusher.clone() };
        let drive =
            Drive { config, index, sharing, sizes_log, stop: stop.subscribe(), reports: reports.clone() };
        let thread = std::thread::Builder::new().name(format!("drive-{index}")).stack_size(STACK_BYTES);
        thread.spawn(move || drive.run()).map_err(NodeError::Runtime)?;
    }
    runtime.block_on(async {
        let mut down = BTreeMap::new();
        let result = loop {
            let (index, failure) = tokio::select! {
                Some(report) = reported.recv() => report,
                () = &mut shutdown => break Ok(()),
            };
            match failure {
                Some(error) if !zones.is_empty() || !is_fault_of_drive(&error) => break Err(error),
                Some(error) => down.insert(index, error),
                None => down.remove(&index),
            };
            if down.len() == count
                && let Some((_, first)) = down.pop_first()
            {
                break Err(first);
            }
        };
        stop.send_replace(true);
        // The thread of a hung drive may never end.
        let _ = tokio::time::timeout(2 * FILES_TIMEOUT, stop.closed()).await;
        result
    })
}

fn is_fault_of_drive(error: &NodeError) -> bool {
    match error {
        NodeError::Disk { .. } => true,
        NodeError::Config { .. } => false,
        other => !other.is_retryable(),
    }
}

/// The state of one drive's thread.
struct Drive {
    config: SegmentConfig,
    index: usize,
    sharing: Sharing,
    sizes_log: bool,
    stop: watch::Receiver<bool>,
    /// Takes the drive's index with the reason why it is out of service, or with `None` when it starts.
    reports: mpsc::UnboundedSender<(usize, Option<NodeError>)>,
}

impl Drive {
    fn run(mut self) {
        let dir = self.config.data.clone();
        drive_scope::enter(Some(DriveScope::create(&dir)));
        let _span = tracing::error_span!("drive", data = %dir.display()).entered();
        let is_missing = || dir.metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound);
        if is_missing() {
            self.stand_by(NodeError::DriveMissing { dir: dir.clone() }, is_missing);
            if is_missing() || *self.stop.borrow() {
                return;
            }
            let _ = self.reports.send((self.index, None));
        }
        if self.sizes_log {
            self.config.log_budget_bytes = self.config.log_budget_for_disk(self.sharing.drives);
        }
        let serve = || run_until(&self.config, &self.sharing, pin!(self.stopped()));
        let ended = catch_unwind(AssertUnwindSafe(serve)).unwrap_or_else(|_| {
            Err(NodeError::disk("serving the drive")(io::Error::other("its thread panicked")))
        });
        if let Err(error) = ended {
            self.stand_by(error, || true);
        }
    }

    async fn stopped(&self) {
        // An error means that the supervisor has already returned.
        let _ = self.stop.clone().wait_for(|stop| *stop).await;
    }

    /// Reports `error` on the drive's /health for as long as it `lasts`, or until the process stops.
    fn stand_by(&self, error: NodeError, lasts: impl Fn() -> bool) {
        let what = format!("the drive {} is out of service: {error}", self.config.data.display());
        tracing::error!("{what}");
        let _ = self.reports.send((self.index, Some(error)));
        let Ok(runtime) = runtime() else { return };
        let address = self.config.advertised_http().to_string();
        DRIVES_DOWN.lock().insert(address.clone(), what.clone());
        conditions::raise(Kind::DiskHung, "", what.as_str());
        let health =
            Health { ok: false, detail: json!({ "state": "failed", "takes_log": false, "problem": what }) };
        runtime.block_on(async {
            if let Err(error) = http::serve(self.config.http, move || health.clone()).await {
                tracing::warn!(%error, "cannot report the drive's failure on /health");
            }
            while lasts() && tokio::time::timeout(POLL_INTERVAL, self.stopped()).await.is_err() {}
        });
        DRIVES_DOWN.lock().remove(&address);
        conditions::clear(Kind::DiskHung, "");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configs(ports: [u16; 2], folders: &[&str]) -> Result<Vec<SegmentConfig>, NodeError> {
        let [listen, http] = ports.map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        let all = SegmentConfig::new("a".into(), listen, http, sextant_redo::AzId(0), vec![listen]);
        Drives { folders: folders.iter().map(PathBuf::from).collect(), sizes_logs: false }.configs(&all)
    }

    #[test]
    fn drives_take_consecutive_ports_and_share_the_memory() {
        let second = configs([10, 12], &["b"]).expect("valid").remove(1);
        assert_eq!((second.listen.port(), second.http.port(), second.memory_bytes), (11, 13, 64 << 20));
        for (ports, folder, why) in
            [([10, 11], "b", "apart"), ([10, 20], "a/", "twice"), ([10, 65_535], "b", "first of 2")]
        {
            let error = configs(ports, &[folder]).expect_err(why).to_string();
            assert!(error.contains(why), "{error}");
        }
    }
}
