//! End-to-end tests of a storage node with a single-member metadata service: registration, restart, and the folders and ports that
//! the node must reject.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::thread::JoinHandle;
use std::time::Duration;

use sextant_meta::{MetaClient, MetaConfig};
use sextant_node::http_get;
use sextant_node::net::{self, FrameReader};
use sextant_node::testing::reserve_address;
use sextant_redo::frame;
use sextant_redo::wire::{Epochs, PeerKind, Reply, Request};
use sextant_redo::{
    AzId, ClusterId, MembershipEpoch, NodeId, PgId, SegmentId, SegmentKind, VolumeEpoch, VolumeId,
};
use sextant_segment_store::{Drives, NodeError, SegmentConfig, run, run_drives};
use sextant_testkit::{Ports, eventually, wait_until};
use tokio::io::AsyncWriteExt;
use tokio::sync::oneshot;

/// A service that runs on its own thread until it is stopped.
struct Running<T> {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<T>,
}

impl<T> Running<T> {
    fn stop(self) -> T {
        // The service may already have exited.
        let _ = self.stop.send(());
        self.thread.join().expect("no panic")
    }
}

fn meta(dir: &Path) -> (Running<()>, SocketAddr) {
    let (listen, http) = (reserve_address(), reserve_address());
    let config = MetaConfig {
        id: 1,
        listen,
        http,
        http_token: None,
        data: dir.to_owned(),
        peers: BTreeMap::from([(1, listen)]),
        lease_ms: 1000,
        replace_after_s: 0,
    };
    let (stop, stopped) = oneshot::channel::<()>();
    let thread = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime");
        let shutdown = async {
            let _ = stopped.await;
        };
        runtime.block_on(sextant_meta::run(config, shutdown)).expect("the metadata service runs");
    });
    (Running { stop, thread }, listen)
}

fn config(dir: &Path, meta: SocketAddr) -> SegmentConfig {
    let (listen, http) = (reserve_address(), reserve_address());
    let mut config = SegmentConfig::new(dir.to_owned(), listen, http, AzId(1), vec![meta]);
    config.log_file_bytes = 8 << 20;
    config
}

fn segment(config: SegmentConfig) -> Running<Result<(), NodeError>> {
    let (stop, stopped) = oneshot::channel::<()>();
    let shutdown = async {
        let _ = stopped.await;
    };
    Running { stop, thread: std::thread::spawn(move || run(config, shutdown)) }
}

/// Waits until the node has ended by itself.
fn ended(node: Running<Result<(), NodeError>>) -> NodeError {
    wait_until("the node ends", || node.thread.is_finished());
    node.stop().expect_err("it failed")
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime").block_on(future)
}

/// Sends one request on a new connection, waiting for the node to start.
async fn ask(addr: SocketAddr, cluster: ClusterId, node: NodeId, request: Request) -> Vec<Reply> {
    let stream =
        eventually("the node listens", async || net::connect(addr, Duration::from_secs(1)).await.ok()).await;
    let (read, mut write) = stream.into_split();
    let hello = Request::Hello { cluster, node, peer: PeerKind::Admin };
    let mut replies = Vec::new();
    let mut reader = FrameReader::new(read);
    for request in [hello, request] {
        let mut out = Vec::new();
        frame::encode(&mut out, request.kind(), 1, &request.payload());
        write.write_all(&out).await.expect("sent");
        let answer = tokio::time::timeout(Duration::from_secs(20), reader.expect_next()).await;
        let frame = answer.expect("in time").expect("an answer");
        replies.push(Reply::decode(frame.kind, &frame.payload).expect("a reply"));
    }
    replies
}

/// The node that registered with this address.
async fn registered(client: &MetaClient, addr: SocketAddr) -> (ClusterId, NodeId) {
    eventually("the node registers", async || {
        let view = client.cluster().await.ok()?;
        let node = view.nodes.iter().find(|node| node.addr == addr && node.alive)?;
        assert_eq!(node.az, AzId(1));
        Some((view.cluster, node.id))
    })
    .await
}

#[test]
fn a_node_registers_serves_and_keeps_its_identity() {
    let root = tempfile::tempdir().expect("folder");
    let (service, meta_addr) = meta(&root.path().join("meta"));
    let client = MetaClient::new(vec![meta_addr]);
    let dir = root.path().join("segment");
    let first = config(&dir, meta_addr);
    let addr = first.listen;
    let node = segment(first);
    let (cluster, id) = block_on(registered(&client, addr));
    let target = SegmentId { volume: VolumeId(1), pg: PgId(0) };
    let epochs = Epochs { volume: VolumeEpoch(1), membership: MembershipEpoch(1) };
    let replies = block_on(ask(
        addr,
        cluster,
        id,
        Request::CreateSegment { segment: target, epochs, kind: SegmentKind::Full },
    ));
    assert_eq!(replies[0], Reply::Hello { cluster, node: id });
    assert!(matches!(&replies[1], Reply::State(state) if state.epochs == epochs));

    let error = ended(segment(config(&dir, meta_addr)));
    assert!(matches!(error, NodeError::Identity(_)), "a folder in use is refused: {error}");
    let mut same_port = config(&root.path().join("other"), meta_addr);
    same_port.listen = addr;
    let error = ended(segment(same_port));
    assert!(matches!(error, NodeError::Bind(_)) && error.to_string().contains(&addr.to_string()), "{error}");
    node.stop().expect("stops when told to");

    // Restart at another address without the metadata service. The data folder alone must be enough to serve.
    service.stop();
    let again = config(&dir, meta_addr);
    let addr = again.listen;
    let node = segment(again);
    let replies = block_on(ask(addr, cluster, id, Request::Status));
    assert!(matches!(&replies[1], Reply::Status(states) if states.len() == 1 && states[0].epochs == epochs));
    node.stop().expect("stops when told to");

    // With another cluster's metadata service, the node must refuse to start and leave the folder unchanged.
    let (service, other_addr) = meta(&root.path().join("meta of another cluster"));
    let before = std::fs::read(dir.join("identity.json")).expect("identity");
    let error = ended(segment(config(&dir, other_addr)));
    assert!(matches!(error, NodeError::Meta(_) | NodeError::Identity(_)), "{error}");
    assert_eq!(std::fs::read(dir.join("identity.json")).expect("identity"), before);
    service.stop();
}

/// Writes and reads back two gigabytes.
#[test]
#[ignore = "long tier"]
fn a_log_file_larger_than_linux_moves_at_once_is_read_back() {
    let root = tempfile::tempdir().expect("folder");
    let (service, meta_addr) = meta(&root.path().join("meta"));
    let client = MetaClient::new(vec![meta_addr]);
    let large = || {
        let mut config = config(&root.path().join("segment"), meta_addr);
        (config.log_file_bytes, config.log_budget_bytes) = (2 << 30, 4 << 30);
        config
    };
    let target = SegmentId { volume: VolumeId(1), pg: PgId(0) };
    let epochs = Epochs { volume: VolumeEpoch(1), membership: MembershipEpoch(1) };
    let create = Request::CreateSegment { segment: target, epochs, kind: SegmentKind::Full };
    let first = large();
    let addr = first.listen;
    let node = segment(first);
    let (cluster, id) = block_on(registered(&client, addr));
    block_on(ask(addr, cluster, id, create));
    node.stop().expect("stops when told to");
    // The metadata service does not know the volume, so it would refuse all requests once the node reports it.
    service.stop();
    let again = large();
    let (addr, http) = (again.listen, again.http.to_string());
    let node = segment(again);
    block_on(eventually("the node has read its log", async || {
        http_get::health(&http, Duration::from_secs(5)).await.ok()?["detail"]["log_active_file"].as_u64()
    }));
    let replies = block_on(ask(addr, cluster, id, Request::Status));
    assert_eq!(replies[0], Reply::Hello { cluster, node: id });
    assert!(matches!(&replies[1], Reply::Status(states) if states.len() == 1 && states[0].epochs == epochs));
    node.stop().expect("stops when told to");
}

/// Copies a data folder, as when moving or restoring a node. A running node renames log files, so the copy restarts if a file
/// disappears.
fn copy(from: &Path, to: &Path) {
    for _ in 0..100 {
        std::fs::create_dir(to).expect("a folder");
        let copied = std::fs::read_dir(from).expect("a folder").try_for_each(|file| {
            let file = file?;
            std::fs::copy(file.path(), to.join(file.file_name())).map(drop)
        });
        match copied {
            Ok(()) => return,
            Err(error) => assert_eq!(error.kind(), std::io::ErrorKind::NotFound, "{error}"),
        }
        std::fs::remove_dir_all(to).expect("removed");
    }
    panic!("files of {} were gone at each of a hundred tries", from.display());
}

#[test]
fn a_copy_of_a_live_nodes_folder_does_not_take_its_place() {
    let root = tempfile::tempdir().expect("folder");
    let (service, meta_addr) = meta(&root.path().join("meta"));
    let client = MetaClient::new(vec![meta_addr]);
    let dir = root.path().join("segment");
    let first = config(&dir, meta_addr);
    let addr = first.listen;
    let node = segment(first);
    let (cluster, id) = block_on(registered(&client, addr));
    // A new node registers before it records its address and opens its files. It is live only once it answers.
    block_on(ask(addr, cluster, id, Request::Status));
    let copied = root.path().join("copy");
    copy(&dir, &copied);
    let error = ended(segment(config(&copied, meta_addr)));
    assert!(matches!(error, NodeError::ServedElsewhere { .. }), "{error}");
    assert!(error.to_string().contains(&addr.to_string()), "{error}");
    assert_eq!(block_on(registered(&client, addr)).1, id, "the node keeps its place");
    node.stop().expect("stops when told to");

    // Once the original node has stopped, the copied folder may be used.
    let moved = config(&copied, meta_addr);
    let addr = moved.listen;
    let node = segment(moved);
    assert_eq!(block_on(registered(&client, addr)).1, id);
    node.stop().expect("stops when told to");
    service.stop();
}

#[test]
fn settings_that_make_no_sense_are_refused() {
    let root = tempfile::tempdir().expect("folder");
    let addr = reserve_address();
    let mut wrong = config(root.path(), addr);
    wrong.log_file_bytes = 4097;
    let error = ended(segment(wrong));
    assert!(error.to_string().contains("log_file_bytes"), "{error}");
}

#[test]
fn drives_are_added_reordered_and_lost_independently() {
    let (root, ports) = (tempfile::tempdir().expect("folder"), Ports::reserve());
    let (service, meta_addr) = meta(&root.path().join("meta"));
    let at = |offset: u16| SocketAddr::from(([127, 0, 0, 1], ports.base + offset));
    let start = |names: &[&str]| {
        let mut folders: Vec<_> = names.iter().map(|name| root.path().join(name)).collect();
        let config = SegmentConfig { listen: at(0), http: at(10), ..config(&folders.remove(0), meta_addr) };
        let (drives, (stop, stopped)) = (Drives { folders, sizes_logs: true }, oneshot::channel::<()>());
        let shutdown = async {
            let _ = stopped.await;
        };
        Running { stop, thread: std::thread::spawn(move || run_drives(&config, &drives, shutdown)) }
    };
    let (http, limit) = (|drive: u16| at(10 + drive).to_string(), Duration::from_secs(5));
    let health = |drive: u16, key: &str| {
        block_on(eventually("the drive reports", async || {
            let health = http_get::health(&http(drive), limit).await.ok()?;
            (!health["detail"][key].is_null()).then_some(health)
        }))
    };
    let detail = |drive: u16, key: &str| health(drive, key)["detail"][key].to_string();
    let process = start(&["a"]);
    let (cluster, a) = block_on(registered(&MetaClient::new(vec![meta_addr]), at(0)));
    let first = detail(0, "node");
    process.stop().expect("stops");

    let process = start(&["a", "b"]);
    assert!(detail(1, "problem").contains("does not exist"));
    assert!(detail(0, "drives_down").contains(&http(1)));
    let is_failed = |drive| health(drive, "takes_log")["process"].to_string().contains("out of service");
    assert_eq!([0, 1].map(is_failed), [false, true]);
    std::fs::create_dir(root.path().join("b")).expect("mounted");
    let second = detail(1, "node");
    assert!(detail(0, "node") == first && second != first && !is_failed(1));
    let segment = SegmentId { volume: VolumeId(1), pg: PgId(0) };
    let epochs = Epochs { volume: VolumeEpoch(1), membership: MembershipEpoch(1) };
    block_on(ask(at(0), cluster, a, Request::CreateSegment { segment, epochs, kind: SegmentKind::Full }));
    let writes = |drive| block_on(http_get::metric(&http(drive), "sextant_segment_log_groups_total", limit));
    assert_eq!([0, 1].map(|drive| writes(drive).expect("metrics")), [Some(1.0), Some(0.0)]);
    process.stop().expect("stops");

    let process = start(&["b", "a"]);
    assert_eq!([detail(0, "node"), detail(1, "node")], [second, first]);
    process.stop().expect("stops");

    std::fs::write(root.path().join("b/identity.json"), "{").expect("damaged");
    let process = start(&["b", "a"]);
    assert!(detail(0, "problem").contains("damaged"));
    let replies = block_on(ask(at(1), cluster, a, Request::Status));
    assert!(matches!(&replies[1], Reply::Status(states) if states.len() == 1));
    process.stop().expect("stops");
    assert!(matches!(ended(start(&["c", "b"])), NodeError::DriveMissing { .. }));
    service.stop();
}
