//! Starting and stopping a storage node.

use std::future::Future;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use sextant_meta::MetaClient;
use sextant_node::disk_reserve::DiskReserve;
use sextant_node::disk_watch::{self, WriteTimer};
use sextant_node::encryption::DataKey;
use sextant_node::identity::DataDir;
use sextant_node::{cluster_transport, disk_space, drive_scope, http, net, open_files};
use sextant_redo::{ClusterId, NodeId};
use tokio::task::{LocalSet, spawn_local};

use crate::disk::{EncryptedDisk, SharedFlusher};
use crate::folder_witness::MetaWitness;
use crate::health::HealthOptions;
use crate::host::TokioHost;
use crate::log::LogIdentity;
use crate::membership::Registration;
use crate::metrics::METRICS;
use crate::node::Node;
use crate::pages::page_cache::PageCache;
use crate::peers::TcpPeers;
use crate::{
    NodeError, SegmentConfig, disk, folder_key, health, history, server, sole_process, space, status_report,
    witness, writer_reports,
};

/// How long shutdown waits for file operations in progress.
pub(crate) const FILES_TIMEOUT: Duration = Duration::from_secs(2);
/// The most worker threads of one drive. Its serving thread cannot keep more of them busy.
const WORKERS_MAX: usize = 4;

/// What a node shares with the other drives of its process.
#[derive(Clone)]
pub(crate) struct Sharing {
    /// The number of drives that divide the processors and the file descriptors among them.
    pub(crate) drives: usize,
    pub(crate) flusher: Option<SharedFlusher>,
}

impl Sharing {
    pub(crate) const NONE: Sharing = Sharing { drives: 1, flusher: None };
}

/// Runs a storage node until `shutdown` resolves or a fatal error occurs. It creates its own runtime, so the calling thread must
/// not be inside one. On error, the process must exit with a non-zero code.
pub fn run(config: SegmentConfig, shutdown: impl Future<Output = ()>) -> Result<(), NodeError> {
    run_until(&config, &Sharing::NONE, pin!(shutdown))
}

/// This function is not generic, so that the storage node is compiled in this crate rather than in the
/// caller's.
pub(crate) fn run_until(
    config: &SegmentConfig,
    sharing: &Sharing,
    shutdown: Pin<&mut dyn Future<Output = ()>>,
) -> Result<(), NodeError> {
    config.check()?;
    let runtime = runtime()?;
    let until_stopped = async {
        tokio::select! {
            failed = serve(config, sharing) => failed.map(|never| match never {}),
            () = shutdown => Ok(()),
        }
    };
    // A `LocalSet` polls its main future whenever any of its tasks runs. `FuturesUnordered` passes a poll on only to a future
    // that was woken.
    let result = LocalSet::new().block_on(&runtime, async {
        FuturesUnordered::from_iter([until_stopped]).next().await.unwrap_or(Ok(()))
    });
    end(runtime);
    result
}

/// Creates a single-threaded runtime whose blocking threads belong to the caller's drive.
pub(crate) fn runtime() -> Result<tokio::runtime::Runtime, NodeError> {
    let (mut builder, scope) = (tokio::runtime::Builder::new_current_thread(), drive_scope::current());
    builder.enable_all().on_thread_start(move || drive_scope::enter(scope));
    builder.build().map_err(NodeError::Runtime)
}

/// Shuts down the runtime after the blocking threads have finished creating, renaming or deleting files, so that they cannot
/// interfere with a node restarted on the same folder in this process. A stuck device delays this by at most [`FILES_TIMEOUT`],
/// which is safe because none of those files is in use.
fn end(runtime: tokio::runtime::Runtime) {
    runtime.shutdown_timeout(FILES_TIMEOUT);
}

async fn serve(config: &SegmentConfig, sharing: &Sharing) -> Result<std::convert::Infallible, NodeError> {
    let connections_max = config.connections_max(open_files::limit() / sharing.drives as u64)?;
    let mut data = DataDir::open(&config.data, "segment")?;
    let key = folder_key::open(config).await?;
    let reserve = DiskReserve::new(&config.data, space::RESERVE_FILES * config.log_file_bytes);
    if let Err(error) = reserve.adjust() {
        tracing::warn!(%error, "cannot measure the disk, so the node keeps no reserve of space");
    }
    disk_space::register_metrics("data", &config.data);
    let listener = net::bind(config.listen, "storage requests").await?;
    cluster_transport::warn_if_unauthenticated(config.listen);
    let health = status_report::starting();
    let probe = health.clone();
    http::serve(config.http, move || probe.lock().describe()).await.map_err(NodeError::Http)?;
    let registration = Registration {
        meta: MetaClient::new(config.meta.clone()),
        uuid: data.identity().uuid.clone(),
        az: config.az,
        host: config.host_label(),
        addr: config.advertise.unwrap_or_else(|| listener.local_addr().unwrap_or(config.listen)),
        http: config.advertised_http(),
        encrypts: key.is_some(),
    };
    let known = data.identity().cluster.zip(data.identity().node);
    let (cluster, id) = match known {
        Some(known) => known,
        None => {
            let given = registration.register(data.identity().cluster).await?;
            data.bind_to(given.0, Some(given.1))?;
            given
        }
    };
    let identity = LogIdentity { cluster, node: id };
    sole_process::claim(&config.data, identity, registration.addr).await?;
    let node = open(config, sharing, identity, key).await?;
    node.materializer.reader.cache.replace(PageCache::new(config.page_cache_bytes));
    watch_disk(&node, config, reserve)?;
    node.start();
    let peers = TcpPeers::start(cluster, registration.meta.clone());
    let options = HealthOptions {
        copy_bytes_per_s: config.copy_bytes_per_s,
        scrub_bytes_per_s: config.scrub_bytes_per_s,
        scrub_period: Duration::from_secs(config.scrub_period_hours.saturating_mul(3600)),
    };
    let witness = MetaWitness { meta: registration.meta.clone(), identity, addr: registration.addr };
    let admits = health::start_with_witness(&node, peers.clone(), options, Rc::new(witness));
    history::start(&node, config, peers)?;
    let serving = server::serve(node.clone(), listener, connections_max);
    spawn_local(async move {
        if admits.await.is_ok() {
            serving.await;
        }
    });
    spawn_local(witness::run(node.clone(), registration.clone()));
    spawn_local(follow_feature_level(node.clone(), registration.meta.clone()));
    spawn_local(writer_reports::run(node.clone(), registration.meta.clone()));
    spawn_local(status_report::keep_fresh(node.clone(), health, config.listen));
    tracing::info!(node = %id, %cluster, listen = %config.listen, "storage node is accepting connections");
    let error = tokio::select! {
        failed = node.wait_for_failure() => failed,
        refused = stay_registered(&registration, known, &node, &mut data) => refused,
    };
    // The process may go on with its other drives, so it does not close these sockets.
    node.replies.close_all();
    Err(error)
}

/// Passes on the cluster's feature level, which the client learns whenever the peers are refreshed.
async fn follow_feature_level(node: Rc<Node>, meta: MetaClient) {
    loop {
        let level = meta.cluster_level();
        node.set_feature_level(level);
        if level >= sextant_redo::FeatureLevel::CURRENT {
            return;
        }
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
}

/// Starts the tasks that notice a full or a hung disk.
fn watch_disk(node: &Rc<Node>, config: &SegmentConfig, reserve: DiskReserve) -> Result<(), NodeError> {
    let (probes, node) = (WriteTimer::probe(&config.data).map_err(NodeError::Runtime)?, node.clone());
    node.probes.get_or_init(|| probes);
    spawn_local(space::watch(node.clone(), reserve));
    spawn_local(disk_watch::report(move || node.is_disk_hung()));
    Ok(())
}

async fn open(
    config: &SegmentConfig,
    sharing: &Sharing,
    identity: LogIdentity,
    key: Option<DataKey>,
) -> Result<Rc<Node>, NodeError> {
    let place = |doing: &str| format!("{doing} {}", config.data.display());
    let mut disk = disk::open_sharing(&config.data, sharing.flusher.as_ref())
        .map_err(NodeError::disk(place("opening")))?;
    if let Some(key) = &key {
        disk = EncryptedDisk::new(disk, key).map_err(NodeError::disk(place("encrypting")))?;
    }
    let (flush, dsync, linked) =
        disk::choose_flush(&*disk).await.map_err(NodeError::disk(place("timing disk flushes in")))?;
    tracing::info!(
        backend = disk.name(),
        flush = flush.name(),
        dsync_us = dsync.as_micros() as u64,
        write_fdatasync_us = linked.as_micros() as u64,
        "selected the flush method for this device"
    );
    METRICS.backend.with_label_values(&[disk.name(), flush.name()]).set(1);
    let cores = std::thread::available_parallelism().map_or(1, usize::from) / sharing.drives;
    let host = TokioHost::with_workers(cores.saturating_sub(1).clamp(1, WORKERS_MAX));
    Node::open(disk, Rc::new(host), flush, identity, config.options()).await
}

/// Keeps the node registered. Resolves only if the metadata service rejects the node's identity.
async fn stay_registered(
    registration: &Registration,
    known: Option<(ClusterId, NodeId)>,
    node: &Node,
    data: &mut DataDir,
) -> NodeError {
    let LogIdentity { cluster, node: id } = node.identity;
    if known.is_some() {
        // Register again after a restart, because the addresses may have changed.
        match registration.register(Some(cluster)).await {
            Ok((cluster, id)) => {
                if let Err(error) = data.bind_to(cluster, Some(id)) {
                    return error.into();
                }
            }
            Err(error) => return error.into(),
        }
    }
    registration.heartbeats(id, || node.is_disk_hung()).await.into()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::time::Instant;

    use super::*;

    /// Shuts down a runtime while a file creation that takes `time` is running. Returns whether it finished, and how long shutdown
    /// took.
    fn end_while_making(time: Duration) -> (bool, Duration) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        let made = Arc::new(AtomicBool::new(false));
        let (begun, begins) = std::sync::mpsc::channel();
        let by_thread = made.clone();
        runtime.spawn_blocking(move || {
            begun.send(()).expect("it is waited for");
            std::thread::sleep(time);
            by_thread.store(true, Ordering::SeqCst);
        });
        begins.recv().expect("it begins");
        let started = Instant::now();
        end(runtime);
        (made.load(Ordering::SeqCst), started.elapsed())
    }

    #[test]
    fn the_end_waits_for_files_being_made_but_not_for_ever() {
        let (made, _) = end_while_making(Duration::from_millis(100));
        assert!(made, "the next node would meet the thread that makes it");
        let (made, took) = end_while_making(FILES_TIMEOUT + Duration::from_secs(60));
        assert!(!made && took >= FILES_TIMEOUT, "{took:?}");
    }
}
