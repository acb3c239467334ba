//! A harness that runs three members in one test process. Each has its own tokio runtime, so dropping the runtime is as abrupt as
//! a kill: no task runs again, and nothing is flushed or shut down cleanly.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use sextant_meta::witness::{Verdict, WitnessPoll, WitnessReply};
use sextant_meta::{MetaClient, MetaConfig, MetaError};
use sextant_node::testing::reserve_address;
use sextant_redo::{AzId, ClusterId, NodeId};
use tempfile::TempDir;
use tokio::runtime::Runtime;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, timeout};

/// The timeout for every operation in these tests.
pub(crate) const LIMIT: Duration = Duration::from_secs(60);

pub(crate) struct Running {
    runtime: Option<Runtime>,
    ended: oneshot::Receiver<Result<(), MetaError>>,
    stop: Option<oneshot::Sender<()>>,
}

impl Running {
    pub(crate) fn start(config: MetaConfig) -> Running {
        let runtime =
            tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let (end, ended) = oneshot::channel();
        let (stop, stopped) = oneshot::channel::<()>();
        runtime.spawn(async move {
            let shutdown = async { stopped.await.unwrap_or(()) };
            drop(end.send(sextant_meta::run(config, shutdown).await));
        });
        Running { runtime: Some(runtime), ended, stop: Some(stop) }
    }

    /// Kills the member without any cleanup.
    pub(crate) async fn kill(mut self) {
        let runtime = self.runtime.take().unwrap();
        tokio::task::spawn_blocking(move || runtime.shutdown_timeout(Duration::from_secs(10))).await.unwrap();
    }

    /// Freezes the member for `duration`, like a suspended process or a stalled machine, by blocking its only worker thread.
    pub(crate) fn pause(&self, duration: Duration) {
        self.runtime.as_ref().unwrap().spawn(async move { std::thread::sleep(duration) });
    }

    /// Waits for the member to exit on its own, and returns its result.
    pub(crate) async fn outcome(&mut self) -> Result<(), MetaError> {
        timeout(LIMIT, &mut self.ended).await.expect("it ends in time").expect("it says how")
    }

    pub(crate) async fn stop(mut self) -> Result<(), MetaError> {
        drop(self.stop.take());
        self.outcome().await
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

pub(crate) struct Cluster {
    pub(crate) dir: TempDir,
    pub(crate) peers: BTreeMap<u64, SocketAddr>,
    pub(crate) running: BTreeMap<u64, Running>,
    pub(crate) lease_ms: u64,
    pub(crate) replace_after_s: u64,
}

impl Cluster {
    pub(crate) fn new(members: u64) -> Cluster {
        Cluster {
            dir: tempfile::tempdir().unwrap(),
            peers: (1..=members).map(|id| (id, reserve_address())).collect(),
            running: BTreeMap::new(),
            lease_ms: 1000,
            replace_after_s: 0,
        }
    }

    pub(crate) async fn started(members: u64) -> Cluster {
        let mut cluster = Cluster::new(members);
        for id in cluster.ids() {
            cluster.start(id).await;
        }
        cluster
    }

    pub(crate) fn ids(&self) -> Vec<u64> {
        self.peers.keys().copied().collect()
    }

    pub(crate) fn folder(&self, id: u64) -> PathBuf {
        self.dir.path().join(format!("meta-{id}"))
    }

    pub(crate) fn config(&self, id: u64) -> MetaConfig {
        MetaConfig {
            id,
            listen: self.peers[&id],
            http: ([127, 0, 0, 1], 0).into(),
            http_token: None,
            data: self.folder(id),
            peers: self.peers.clone(),
            lease_ms: self.lease_ms,
            replace_after_s: self.replace_after_s,
        }
    }

    /// Starts a member, retrying while a previously killed instance still holds its file.
    pub(crate) async fn start(&mut self, id: u64) {
        let config = self.config(id);
        let running = start_released(config).await;
        self.running.insert(id, running);
    }

    pub(crate) async fn kill(&mut self, id: u64) {
        self.running.remove(&id).unwrap().kill().await;
    }

    pub(crate) fn client(&self) -> MetaClient {
        MetaClient::new(self.peers.values().copied().collect()).with_call_timeout(LIMIT)
    }

    /// Registers two nodes in each zone, and sends their heartbeats until the returned `HeartbeatTask` is dropped.
    pub(crate) async fn with_nodes(&self) -> (ClusterId, Vec<NodeId>, HeartbeatTask) {
        let client = self.client();
        let mut ids = Vec::new();
        let mut named = None;
        for node in 0..6u16 {
            let addr = ([127, 0, 0, 1], 20_000 + node).into();
            let http = ([127, 0, 0, 1], 21_000 + node).into();
            let (cluster, id) = client
                .register_node(&format!("node-{node}"), AzId(node % 3), addr, http, named)
                .await
                .unwrap();
            named = Some(cluster);
            ids.push(id);
        }
        let beats = HeartbeatTask::start(client, ids.clone());
        (named.unwrap(), ids, beats)
    }
}

/// A background task that sends the heartbeats of storage nodes.
pub(crate) struct HeartbeatTask(tokio::task::JoinHandle<()>);

impl HeartbeatTask {
    pub(crate) fn start(client: MetaClient, ids: Vec<NodeId>) -> HeartbeatTask {
        HeartbeatTask(tokio::spawn(async move {
            let mut witnesses = tokio::task::JoinSet::new();
            for id in &ids {
                witnesses.spawn(confirm_every_leader(client.clone(), *id));
            }
            loop {
                for id in &ids {
                    // Ignore errors, because there is no leader during an election.
                    let _ = client.heartbeat(*id).await;
                }
                sleep(Duration::from_millis(200)).await;
            }
        }))
    }
}

/// Plays a storage node that has no objection to any leader's state.
async fn confirm_every_leader(client: MetaClient, node: NodeId) {
    let Ok(cluster) = client.cluster().await.map(|view| view.cluster) else { return };
    let mut verdict = None;
    loop {
        let poll = WitnessPoll { cluster, node, verdict: verdict.clone(), wants_changes: false };
        match client.poll_as_witness(poll).await {
            Ok(WitnessReply::Backup(leader, backup)) => {
                verdict = Some(Verdict { leader, index: backup.position.index, objection: None });
            }
            _ => sleep(Duration::from_millis(50)).await,
        }
    }
}

impl Drop for HeartbeatTask {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Starts a member, retrying while a previous instance still holds its folder or port.
pub(crate) async fn start_released(config: MetaConfig) -> Running {
    let limit = Instant::now() + LIMIT;
    loop {
        let mut running = Running::start(config.clone());
        match timeout(Duration::from_millis(150), &mut running.ended).await {
            Err(_) => return running,
            Ok(Ok(Err(MetaError::Fatal { reason })))
                if reason.contains("in use") || reason.contains("already open") =>
            {
                assert!(Instant::now() < limit, "{reason}");
                sleep(Duration::from_millis(20)).await;
            }
            Ok(other) => panic!("member {} ended at once: {other:?}", config.id),
        }
    }
}
