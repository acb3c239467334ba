//! Tests that storage nodes repair each other while no engine is running. A node that was down for longer than its peers retain
//! log reaches the same SCLs and identical pages. Flipped bits in a node's files are found and repaired while it serves requests.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use sextant_node::http_get;
use sextant_node::net::{self, FrameReader};
use sextant_redo::wire::{Epochs, PeerKind, Reply, Request, SegmentError, SegmentState};
use sextant_redo::{ClusterId, Lsn, NodeId, PAGE_SIZE, PageId, frame, page};
use sextant_testkit::cluster::{Cluster, Process, StandaloneProcess};
use sextant_testkit::{DEADLINE, by_tier, eventually, eventually_ok, signal, wait_until};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};

const REPAIRED: &str = "sextant_segment_damage_repaired_total";
/// Options that give a node the smallest allowed log.
const SHORT_LOG: [&str; 6] =
    ["--log-budget-bytes", "16777216", "--scrub-period-hours", "0", "--scrub-bytes-per-s", "33554432"];

/// A connection to a storage node.
struct Storage {
    reader: FrameReader<OwnedReadHalf>,
    write: OwnedWriteHalf,
}

impl Storage {
    async fn connect(addr: SocketAddr, cluster: ClusterId, node: NodeId) -> Storage {
        let stream = net::connect(addr, DEADLINE).await.expect("connects");
        let (read, write) = stream.into_split();
        let mut storage = Storage { reader: FrameReader::new(read), write };
        let hello = Request::Hello { cluster, node, peer: PeerKind::Admin };
        assert!(matches!(storage.ask(hello).await, Reply::Hello { .. }));
        storage
    }

    async fn ask(&mut self, request: Request) -> Reply {
        self.ask_all(&[request]).await.remove(0)
    }

    /// Sends the requests together and returns their replies in the same order.
    async fn ask_all(&mut self, requests: &[Request]) -> Vec<Reply> {
        let mut bytes = Vec::new();
        for (id, request) in (1..).zip(requests) {
            frame::encode(&mut bytes, request.kind(), id, &request.payload());
        }
        self.write.write_all(&bytes).await.expect("sent");
        let mut replies = BTreeMap::new();
        while replies.len() < requests.len() {
            let answer = tokio::time::timeout(DEADLINE, self.reader.expect_next()).await;
            let frame = answer.expect("in time").expect("an answer");
            replies.insert(frame.request, Reply::decode(frame.kind, &frame.payload).expect("a reply"));
        }
        replies.into_values().collect()
    }

    async fn state(&mut self) -> SegmentState {
        match self.ask(Request::Status).await {
            Reply::Status(mut states) => states.remove(0),
            other => panic!("{other:?}"),
        }
    }

    /// Every page of the segment, as of its SCL.
    async fn pages(&mut self) -> Vec<(PageId, Vec<u8>)> {
        let state = self.state().await;
        let (segment, epochs): (_, Epochs) = (state.segment, state.epochs);
        let (mut numbers, mut from) = (Vec::new(), Some(PageId(0)));
        while let Some(start) = from {
            let ask =
                || Request::CopyPages { segment, epochs, at: Lsn::ZERO, from: start, max_bytes: 1 << 20 };
            // Unlike a read, a copy does not wait for a repair that is under way.
            let part = eventually_ok("a part without damage", async || match self.ask(ask()).await {
                Reply::Pages(part) => Ok(part),
                Reply::Error(error @ SegmentError::Damaged { .. }) => Err(error),
                other => panic!("no pages: {other:?}"),
            })
            .await;
            for bytes in part.images.chunks_exact(PAGE_SIZE) {
                numbers.push(page::id(bytes.try_into().expect("a page")));
            }
            from = part.next;
        }
        let mut pages = Vec::new();
        let (read_point, required_scl) = (Lsn::MAX, state.scl);
        for numbers in numbers.chunks(64) {
            let read =
                |page: &PageId| Request::ReadPage { segment, epochs, page: *page, read_point, required_scl };
            let replies = self.ask_all(&numbers.iter().map(read).collect::<Vec<_>>()).await;
            for (page, reply) in numbers.iter().zip(replies) {
                match reply {
                    Reply::Page { image } => pages.push((*page, image.to_vec())),
                    other => panic!("page {page}: {other:?}"),
                }
            }
        }
        pages
    }
}

/// SCLs of the copies that answer.
fn scls(cluster: &Cluster) -> Vec<Option<u64>> {
    let status = cluster.status();
    let segments = status["volumes"][0]["pgs"][0]["segments"].as_array().expect("segments").clone();
    segments.iter().map(|segment| segment["scl"].as_u64()).collect()
}

fn all_equal(scls: &[Option<u64>]) -> bool {
    scls.len() == 6 && scls.iter().all(|scl| scl.is_some() && *scl == scls[0])
}

/// The sum of a metric over its labels.
async fn metric(http: SocketAddr, name: &str) -> f64 {
    let mut stream = net::connect(http, DEADLINE).await.expect("connects");
    let ask = format!("GET /metrics HTTP/1.1\r\nHost: {http}\r\nConnection: close\r\n\r\n");
    stream.write_all(ask.as_bytes()).await.expect("sent");
    let mut text = String::new();
    stream.read_to_string(&mut text).await.expect("an answer");
    let of_name = |line: &&str| {
        line.strip_prefix(name).is_some_and(|rest| rest.starts_with(' ') || rest.starts_with('{'))
    };
    let value = |line: &str| line.rsplit(' ').next().and_then(|number| number.parse::<f64>().ok());
    text.lines().filter(of_name).filter_map(value).sum()
}

/// Damaged log files that the node has found since it started.
async fn damage_in_log(node: &Process) -> f64 {
    metric(node.http, r#"sextant_segment_damage_found_total{what="log"}"#).await
}

/// Flips one bit every `every` bytes, `times` times from offset `first`, if the file exists.
fn rot(path: &Path, first: u64, every: u64, times: u64) {
    let file = match std::fs::File::options().read(true).write(true).open(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return,
        opened => opened.expect("opens"),
    };
    let len = file.metadata().expect("metadata").len();
    for at in (0..times).map(|n| first + n * every).filter(|at| *at < len) {
        let mut byte = [0];
        file.read_exact_at(&mut byte, at).expect("read");
        byte[0] ^= 4;
        file.write_all_at(&byte, at).expect("written");
    }
    file.sync_all().expect("flushed");
}

/// Returns the full log files that the node reports as retained. A directory listing would be wrong, because it includes freed
/// files and may miss a preallocated one.
async fn full_log_files(node: &Process) -> Vec<PathBuf> {
    let health = http_get::health(&node.http.to_string(), DEADLINE).await.expect("an answer");
    let number = |name: &str| health["detail"][name].as_u64().expect("a log file's number");
    let full = number("log_first_file")..number("log_active_file");
    full.map(|number| node.data.join(format!("log-{number:06}.sxl"))).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn nodes_heal_without_an_engine() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    let nodes = cluster.role("segment");
    nodes.iter().for_each(Process::kill);
    let mut running: Vec<StandaloneProcess> =
        nodes.iter().map(|node| cluster.start_node(node, &SHORT_LOG)).collect();
    let client = cluster.connect().await;
    client.batch_execute("create table t (id bigint primary key, body text)").await.expect("created");
    wait_until("all copies answer", || scls(&cluster).iter().all(Option::is_some));

    let view = sextant_meta::MetaClient::new(cluster.role("meta").iter().map(|m| m.address).collect());
    let view = view.cluster().await.expect("answers");
    let storage = async |of: &Process| {
        let node = view.nodes.iter().find(|node| node.addr == of.address).expect("registered");
        Storage::connect(of.address, view.cluster, node.id).await
    };

    // While one node is down, write more log than its peers retain.
    let before = scls(&cluster).into_iter().flatten().max().expect("all answer");
    drop(running.pop());
    for chunk in 0..by_tier(240, 240, 400) {
        let insert = format!(
            "insert into t select {chunk} * 100 + n, repeat('x', 1500) from generate_series(0, 99) n"
        );
        client.batch_execute(&insert).await.expect("inserted");
    }
    signal(cluster.engine().pid.expect("runs"), libc::SIGKILL);
    for node in &nodes[..5] {
        eventually("the node frees its oldest log", async || {
            (storage(node).await.state().await.log_start.0 > before).then_some(())
        })
        .await;
    }
    running.push(cluster.start_node(&nodes[5], &SHORT_LOG));
    wait_until("equal SCLs without an engine", || all_equal(&scls(&cluster)));
    assert!(metric(nodes[5].http, "sextant_segment_copies_done_total").await >= 1.0, "pages were copied");

    let pages = storage(&nodes[0]).await.pages().await;
    assert!(pages.len() > 1000, "{} pages", pages.len());
    for node in [&nodes[1], &nodes[5]] {
        assert!(storage(node).await.pages().await == pages, "{} has other pages", node.name);
    }

    // Flip bits in the page store and full log files of running nodes. Read the counters first, because scrubbing may repair the
    // first files before the last is flushed.
    let (pages_of, log_of) = (&nodes[5], &nodes[1]);
    let found_before = damage_in_log(log_of).await;
    let repaired_before = metric(pages_of.http, REPAIRED).await;
    // Any one part of the file may be a hole, so the damage is spread over all of it.
    let store = pages_of.data.join("pages.sxp");
    let slots = std::fs::metadata(&store).expect("a page store").len() / PAGE_SIZE as u64;
    rot(&store, 3000, slots.div_ceil(128) * PAGE_SIZE as u64, 128);
    let mut rotten = BTreeSet::new();
    eventually_ok("the damage is repaired", async || {
        // A damaged file may be freed before scrubbing reaches it, so keep damaging files until damage is found.
        let found = damage_in_log(log_of).await - found_before;
        let full = if found == 0.0 { full_log_files(log_of).await } else { Vec::new() };
        for file in full {
            if rotten.insert(file.clone()) {
                rot(&file, 1 << 20, 1 << 20, 2);
            }
        }
        let repaired = metric(pages_of.http, REPAIRED).await - repaired_before;
        let kept = metric(log_of.http, "sextant_segment_damaged_log_files").await;
        let are_freed = full_log_files(log_of).await.iter().all(|file| !rotten.contains(file));
        if repaired >= 2.0 && found >= 1.0 && kept == 0.0 && are_freed {
            return Ok(());
        }
        Err(format!("{repaired} pages are repaired; {found} of {rotten:?} are damaged, {kept} are kept"))
    })
    .await;
    for node in [pages_of, log_of] {
        assert!(storage(node).await.pages().await == pages, "damage was served, or not repaired");
    }
    assert!(all_equal(&scls(&cluster)));

    // A restart must not encounter the damaged log.
    drop(running.remove(1));
    running.push(cluster.start_node(log_of, &SHORT_LOG));
    wait_until("equal SCLs after a restart", || all_equal(&scls(&cluster)));
    assert!(storage(log_of).await.pages().await == pages, "the node starts with other pages");
}
