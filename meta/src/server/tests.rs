//! Tests of members that run on specially prepared stores.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use sextant_node::identity::DataDir;
use sextant_node::testing::reserve_address;
use sextant_redo::AzId;
use sextant_testkit::{assert_within, eventually};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use super::serve;
use crate::raft::tests::{lose_state, slow_store};
use crate::{MetaClient, MetaConfig};

const LIMIT: Duration = Duration::from_secs(60);

/// Returns the configurations of three members on reserved ports.
fn configs(dir: &Path) -> Vec<MetaConfig> {
    let peers: BTreeMap<u64, SocketAddr> = (1..=3).map(|id| (id, reserve_address())).collect();
    let config = |(id, addr): (&u64, &SocketAddr)| MetaConfig {
        id: *id,
        listen: *addr,
        http: ([127, 0, 0, 1], 0).into(),
        http_token: None,
        data: dir.join(id.to_string()),
        peers: peers.clone(),
        lease_ms: 1000,
        replace_after_s: 0,
    };
    peers.iter().map(config).collect()
}

/// A flush that takes longer than both the heartbeat interval and the RPC timeout must not stop the group or cause endless
/// elections. Appends are resent until the follower has flushed, and heartbeats do not wait for the disk.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_disks_slow_the_group_down_and_no_more() {
    let dir = tempfile::tempdir().unwrap();
    let configs = configs(dir.path());
    let peers = configs[0].peers.clone();
    let mut members = tokio::task::JoinSet::new();
    let flushes = Arc::new(AtomicUsize::new(0));
    for config in configs {
        let flushes = flushes.clone();
        members.spawn(async move {
            let mut dir = DataDir::open(&config.data, "meta").unwrap();
            let store = slow_store(config.id, Duration::from_millis(250), flushes).await;
            serve(config, Default::default(), &mut dir, store, Box::pin(std::future::pending())).await
        });
    }
    let client = MetaClient::new(peers.values().copied().collect()).with_call_timeout(LIMIT);
    let before = tokio::select! {
        view = client.cluster() => view.unwrap(),
        ended = members.join_next() => panic!("a member ended while the group was forming: {ended:?}"),
    };
    let address = ([127, 0, 0, 1], 9).into();
    for node in 0..5 {
        let uuid = format!("n{node}");
        let registered = client.register_node(&uuid, AzId(0), address, address, None);
        timeout(LIMIT, registered).await.unwrap().unwrap();
    }
    let (flushed, reads) = (flushes.load(Ordering::SeqCst), 60);
    for _ in 0..reads {
        let asked = Instant::now();
        client.cluster().await.unwrap();
        assert_within(asked.into_std(), Duration::from_secs(1));
        sleep(Duration::from_millis(50)).await;
    }
    assert!(flushes.load(Ordering::SeqCst) - flushed < reads, "reads do not wait for the disk");
    let after = client.cluster().await.unwrap();
    assert_eq!((after.term, after.leader), (before.term, before.leader), "no election for a slow disk");
    assert_eq!(after.nodes.len(), 5);
    members.abort_all();
}

/// A running member that the test can stop.
struct Running {
    stop: oneshot::Sender<()>,
    ended: JoinHandle<crate::Result<()>>,
}

impl Running {
    fn start(config: &MetaConfig) -> Running {
        let (stop, told) = oneshot::channel();
        let config = config.clone();
        Running { stop, ended: tokio::spawn(async { super::run(config, async { drop(told.await) }).await }) }
    }

    async fn stop(self) {
        self.stop.send(()).unwrap();
        timeout(LIMIT, self.ended).await.unwrap().unwrap().unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_whose_state_ends_before_its_log_begins_takes_anothers() {
    let dir = tempfile::tempdir().unwrap();
    let configs = configs(dir.path());
    let mut members: Vec<Running> = configs.iter().map(Running::start).collect();
    let client =
        MetaClient::new(configs.iter().map(|config| config.listen).collect()).with_call_timeout(LIMIT);
    let address = ([127, 0, 0, 1], 9).into();
    for node in 0..5 {
        client.register_node(&format!("n{node}"), AzId(0), address, address, None).await.unwrap();
    }
    let last = &configs[2];
    let full_copy = async || client.state(last.listen).await.ok().filter(|copy| copy.state.nodes.len() >= 5);
    eventually("it has the state", &full_copy).await;
    members.pop().unwrap().stop().await;
    lose_state(&last.data.join(super::FILE)).await;
    members.push(Running::start(last));
    eventually("it has the state again", &full_copy).await;
    // The repaired member can form a quorum with one other member.
    members.remove(0).stop().await;
    client.register_node("later", AzId(0), address, address, None).await.unwrap();
    assert_eq!(client.cluster().await.unwrap().nodes.len(), 6);
}
