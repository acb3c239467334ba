//! Tests that page reads are independent of the commit path.

use std::sync::Arc;
use std::time::Duration;

use sextant_redo::{Lsn, PageId, PgId};

use crate::reads::{LogRead, NodeRoute, ReadSetup, Reads};
use crate::testing::{Cluster, PAGES_PER_PG, Writer, eventually, value};
use crate::{LogStore, Tuning};

const NEVER: Duration = Duration::from_secs(3600);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reads_and_commits_do_not_queue_behind_each_other() {
    let cluster = Cluster::start().await;
    let mut opener = cluster.opener("a");
    opener.tuning.stalled_ticks = 3600;
    let (volume, _) = cluster.open_with(opener).await.expect("opens");
    let (mut writer, nodes) = (Writer::new(&volume), &cluster.nodes[..6]);
    writer.commit(&[1], b"one").await.expect("durable");
    // A fake node handles the requests of a connection in order, so a delay blocks that connection.
    nodes[..3].iter().for_each(|node| node.behave(|m| m.read_delay = NEVER));
    let before: Vec<u64> = nodes[..3].iter().map(|node| node.reads()).collect();
    while nodes.iter().zip(&before).any(|(node, before)| node.reads() == *before) {
        assert_eq!(value(&volume, 1, 3).await, b"one");
    }
    writer.commit(&[1], b"two").await.expect("three blocked connections would leave no quorum");
    nodes.iter().for_each(|node| node.behave(|m| m.append_delay = NEVER));
    let last = writer.write(&[1], b"new").await.expect("appended");
    eventually("it has arrived", || cluster.copies_to(0, last) >= 4).await;
    assert_eq!(value(&volume, 1, 3).await, b"two");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn several_lanes_serve_pages_their_lsns_and_log() {
    let cluster = Cluster::start().await;
    let (volume, _) = cluster.open("a").await.expect("opens");
    volume.ensure_pages(PageId(PAGES_PER_PG)).await.expect("grows");
    let (mut writer, pages, mut lsns) = (Writer::new(&volume), [1, 70, 130].map(PageId), Vec::new());
    for page in pages {
        lsns.push(writer.commit(&[page.0], b"x").await.expect("durable"));
    }
    assert_eq!(volume.read_page_lsns(&pages).await.as_ref(), Some(&lsns));
    let setup = ReadSetup {
        tuning: Tuning::default(),
        origin: None,
        lost: Arc::default(),
        refusals: None,
        ..*volume.reads.setup
    };
    let reads = Reads::on_threads(setup, 3).expect("started");
    let nodes = volume.status().nodes.into_iter();
    let nodes = nodes.map(|n| NodeRoute { id: n.node, az: n.az, addr: n.addr, latency_us: Arc::default() });
    reads.set_nodes(&nodes.collect::<Vec<_>>());
    *reads.routes.write() = volume.reads.routes.read().clone();
    for (page, lsn) in pages.iter().zip(&lsns) {
        assert_eq!(reads.page(*page, None).await.expect("read").lsn(), *lsn);
    }
    let log = reads.log(LogRead { pg: PgId(0), after: Lsn::ZERO, up_to: lsns[1], max_bytes: 1 << 20 }).await;
    let first = sextant_redo::Batch::decode(&log.expect("read").expect("retained")).expect("a batch");
    assert_eq!(first.header().last, lsns[0]);
}
